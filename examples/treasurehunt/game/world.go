// Package game has what all parts of the treasure hunt agree on: events, cities, topics, and the
// frames of a leaderboard. It does no I/O.
package game

import (
	"fmt"
	"strconv"
)

// MaxPlayers is the highest number of players of a game. Players have numbers from 0.
const MaxPlayers = 1 << 24

// Regions and Cities are the places of the game. They stand for a database of accounts: player p
// lives in city p%20, which is in region p%5.
var (
	Regions = [...]string{"europe", "asia", "america", "africa", "oceania"}
	Cities  = [...]string{
		"berlin", "tokyo", "new-york", "cairo", "sydney",
		"london", "mumbai", "sao-paulo", "lagos", "auckland",
		"madrid", "singapore", "mexico-city", "nairobi", "perth",
		"stockholm", "seoul", "vancouver", "cape-town", "suva",
	}
)

// The topics beside those of the players.
const (
	TickTopics  = "hunt-tick/"  // and the name of a board: asks it for a frame
	FrameTopics = "hunt-frame/" // and the name of a board: its frames
	DeadTopic   = "hunt-dead"   // bad events; the header "reason" says what is wrong
)

// playerTopics limits the topics of players. A stream never removes a topic, and a game gets new
// players for ever. So players whose numbers end in the same five digits share one. They live in
// the same city.
const playerTopics = 100_000

// AppendTopic appends the topic of a player's events, such as "hunt/europe/berlin/player-4700".
func AppendTopic(b []byte, player uint32) []byte {
	b = append(b, cityPrefixes[int(player)%len(Cities)]...)
	return strconv.AppendUint(b, uint64(player%playerTopics), 10)
}

var cityPrefixes = func() (prefixes [len(Cities)]string) {
	for i, city := range Cities {
		prefixes[i] = "hunt/" + Regions[i%len(Regions)] + "/" + city + "/player-"
	}
	return prefixes
}()

// Scope is the part of the game that one board ranks: the world or a region.
type Scope struct {
	Name   string
	Filter string // matches the events of its players

	first, step uint32 // its players are first, first+step, and so on
}

// Scopes lists the world and then the regions.
var Scopes = func() []Scope {
	list := []Scope{{"world", "hunt/**", 0, 1}}
	for i, region := range Regions {
		filter := "hunt/" + region + "/**"
		list = append(list, Scope{region, filter, uint32(i), uint32(len(Regions))})
	}
	return list
}()

// ScopeNamed returns the scope with a name.
func ScopeNamed(name string) (Scope, error) {
	for _, s := range Scopes {
		if s.Name == name {
			return s, nil
		}
	}
	return Scope{}, fmt.Errorf("there is no board %q: use world or one of %v", name, Regions)
}

// Slot numbers the players of the scope without gaps, so that they can index an array. ok is false
// for other players.
func (s Scope) Slot(player uint32) (slot uint32, ok bool) {
	return player / s.step, player%s.step == s.first && player < MaxPlayers
}

// Player is the inverse of Slot.
func (s Scope) Player(slot uint32) uint32 { return slot*s.step + s.first }
