package game

import "time"

// Tick is the time between two frames.
const Tick = 250 * time.Millisecond

// TopSize is the number of players in a frame.
const TopSize = 100

// Status is what a frame says about the whole board.
type Status struct {
	Version string `json:"version"` // the position of the tick in the stream
	Time    int64  `json:"time"`    // of the newest event that was counted, as in Event
	Events  uint64 `json:"events"`  // counted since the game began
	Players int    `json:"players"` // with points

	Finds [][4]uint32 `json:"finds"` // the last few since the tick before: player, x, y, points
}

// Frame is the top of a board at a tick. A board publishes it as JSON.
type Frame struct {
	Status
	Top [][2]uint32 `json:"top"` // player and score, best first
}
