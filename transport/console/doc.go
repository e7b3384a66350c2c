// Package console serves the web console of a node: a page, and the modules and styles that it
// loads.
//
// The package promises:
//   - The console is a client of the public HTTP API, and has no other way to the node.
//   - It loads nothing from elsewhere, and all its URLs are relative.
//   - A browser never uses a file of another version of the binary.
//
// The package has no authentication, as the API has none.
package console
