package trial

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/board"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/examples/treasurehunt/players"
	"github.com/cantus-bus/cantus/examples/treasurehunt/rank"
)

// oracle ranks players in the obvious way: it remembers every event, and sorts.
type oracle struct {
	start  board.Summary // of the world, before the game
	scores map[uint32]standing

	seen   []uint64           // a bit for each ID of the game
	own    uint64             // the bits that are set
	others uint64             // events that somebody else has sent
	lastID rank.Paged[uint64] // by player; tells the repeats among those
	dead   uint64
}

// standing is a score, and the seq at which it was reached.
type standing struct {
	rank.Entry
	seq int64
}

func (o *oracle) add(e game.Event, seq uint64, sent players.Result) {
	switch i := e.ID - sent.FirstID; {
	case i < sent.Events && o.seen[i/64]&(1<<(i%64)) == 0:
		o.seen[i/64] |= 1 << (i % 64)
		o.own++
	case i >= sent.Events && e.ID > *o.lastID.At(e.Player):
		o.others++
	default:
		return
	}
	*o.lastID.At(e.Player) = e.ID
	if e.Points > 0 {
		score := o.scores[e.Player].Score + uint32(e.Points)
		o.scores[e.Player] = standing{rank.Entry{Player: e.Player, Score: score}, int64(seq)}
	}
}

// digests returns the board.Digest of each of game.Scopes.
func (o *oracle) digests() (list []string) {
	all := make([]standing, 0, len(o.scores))
	for _, s := range o.scores {
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b standing) int {
		return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.seq, b.seq))
	})
	for _, scope := range game.Scopes {
		list = append(list, board.Digest(func(yield func(rank.Entry) bool) {
			for _, s := range all {
				if _, ok := scope.Slot(s.Player); ok && !yield(s.Entry) {
					return
				}
			}
		}))
	}
	return list
}

// newOracle returns an oracle that begins with what earlier games have left in the cluster.
func (t *trial) newOracle() (*oracle, error) {
	world, err := t.summary(game.Scopes[0])
	if err != nil {
		return nil, err
	}
	b, err := t.secondInstance(world.Position)
	if err != nil {
		return nil, err
	}
	o := &oracle{start: world, scores: map[uint32]standing{}}
	for e := range b.Ranking() {
		o.scores[e.Player] = standing{e, int64(len(o.scores)) - game.MaxPlayers}
	}
	return o, nil
}

// secondInstance builds the board of the world at a position, beside the one that is running.
func (t *trial) secondInstance(at client.Position) (*board.Board, error) {
	b := board.New(game.Scopes[0])
	return b, t.c.RestoreAt(t.ctx, board.ProcessorName(game.Scopes[0]), at, b.Restorer())
}

// catchUp waits until the boards have all messages so far, and have published a frame with them.
func (t *trial) catchUp() error {
	p, err := t.c.Producer(t.ctx, client.ProducerOptions{})
	if err != nil {
		return err
	}
	defer p.Close(t.ctx)
	for _, scope := range game.Scopes {
		tick, err := p.PublishSync(t.ctx, game.TickTopics+scope.Name, nil)
		if err != nil {
			return err
		}
		err = t.await(func() (string, error) {
			info, err := t.c.DescribeProcessor(t.ctx, board.ProcessorName(scope))
			if at := info.Position.Seq(); at < tick.Seq {
				return fmt.Sprintf("board %s is at seq %d of %d", scope.Name, at, tick.Seq), err
			}
			return "", err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) summary(scope game.Scope) (board.Summary, error) {
	return get[board.Summary](t.board.addr, "/"+scope.Name+"/summary")
}

// read gives the oracle the messages of the game, up to a position.
func (t *trial) read(o *oracle, sent players.Result, to client.Position) error {
	sub, err := t.c.Subscribe(t.ctx, client.SubscribeOptions{From: client.After(o.start.Position),
		Filters: []string{game.Scopes[0].Filter, game.DeadTopic}, Seen: to, SeenWait: patience})
	if err != nil {
		return err
	}
	defer sub.Close()
	o.seen = make([]uint64, sent.Events/64+1)
	for m, err := range sub.ToCaughtUp(t.ctx) {
		if err != nil || m.Seq > to.Seq() {
			return err
		}
		if m.Topic == game.DeadTopic {
			o.dead++
		} else if e, err := game.ParseBytes(m.Payload); err == nil && e.Player < game.MaxPlayers {
			o.add(e, m.Seq, sent)
		}
	}
	return nil
}

// check compares what was sent, what is in the stream, and what the boards have made of it.
func (t *trial) check(r *Result, o *oracle, sent players.Result) error {
	var live []board.Summary
	for _, scope := range game.Scopes {
		s, err := t.summary(scope)
		if err != nil {
			return err
		}
		live = append(live, s)
	}
	world := live[0]
	if err := t.read(o, sent, world.Position); err != nil {
		return err
	}
	second, err := t.secondInstance(world.Position)
	if err != nil {
		return err
	}
	r.compare(o, sent, live)
	r.BoardEqual = r.BoardEqual && second.Summary(world.Position) == world
	return nil
}

// compare fills in the counts, and whether the boards have the rankings of the oracle.
func (r *Result) compare(o *oracle, sent players.Result, live []board.Summary) {
	stored := o.own + o.others
	r.Events, r.Counted = sent.Events+o.others, live[0].Events-o.start.Events
	r.Bad, r.DeadLetters = sent.Bad, o.dead
	r.Lost = r.Events - min(stored, r.Counted) + r.Bad - min(r.Bad, r.DeadLetters)
	r.Doubled = r.Counted - min(stored, r.Counted)
	r.BoardEqual = slices.EqualFunc(live, o.digests(),
		func(s board.Summary, digest string) bool { return s.Ranking == digest })
}
