// Package lab lays ways to split topics side by side. It runs the algorithms of package compare for
// a range of budgets, and cuts the topic tree into cells that a page can draw.
//
// A Lab does nothing until it is asked. Then it computes one plan at a time, at a low priority. No
// call waits long: it returns ErrPending instead. The package knows nothing of HTTP or of drawing.
package lab
