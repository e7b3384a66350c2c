// Package page holds the web page of the treasure hunt.
//
// The page is plain HTML, CSS and ES modules, with no build step. Start
// reading at feed.js, which keeps a leaderboard in step with the server.
package page

import "embed"

// Files holds index.html and all that it loads. The page uses only relative
// URLs, so it can be served under any path that ends in a slash.
//
//go:embed *.html *.css *.js
var Files embed.FS
