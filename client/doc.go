// Package client publishes messages to a Cantus cluster and reads them.
//
// Cantus keeps one totally ordered stream of messages. Each message has a topic, which is a path
// such as "app/orders/new", and a sequence number, the seq. A reader subscribes to topics or to
// whole subtrees such as "app/orders/**" and receives their messages in stream order.
//
// A topic has 1 to 32 segments with slashes between them, and at most 512 bytes of UTF-8. It does
// not have to be created: the first message does that.
//
// # Publishing
//
//	c, err := client.Connect(ctx, client.Options{Servers: []string{"localhost:4790"}})
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	p, err := c.Producer(ctx, client.ProducerOptions{})
//	if err != nil {
//		return err
//	}
//	ack, err := p.PublishSync(ctx, "app/orders/new", []byte(`{"id":1}`))
//	if err != nil {
//		return err
//	}
//	fmt.Println("published with seq", ack.Seq)
//
// A Producer has four ways to publish:
//
//   - PublishSync waits until a majority of the cluster has the message on disk.
//   - Publish does not wait for the outcome. It gathers messages into batches and keeps many
//     batches in flight. ProducerOptions.OnAck reports the outcome of each batch, and Flush waits
//     for all of them.
//   - PublishAsync is like Publish, with a callback for the one message. PublishBytes takes the
//     topic from a buffer.
//   - PublishAtomic publishes several messages together or not at all. Preconditions can make it
//     depend on the last messages of some topics.
//
// A producer publishes each message exactly once. When a server fails, the producer sends all
// unacknowledged messages again to the next leader, and the cluster drops those that it has
// already. After RetryTimeout the producer gives up. The error then says whether the message was
// not published (ErrUnavailable) or may have been published (ErrUnknownFate).
//
// # Reading
//
//	sub, err := c.Subscribe(ctx, client.SubscribeOptions{
//		Filters: []string{"app/orders/**"},
//		From:    client.Now(),
//	})
//	if err != nil {
//		return err
//	}
//	defer sub.Close()
//	for msg, err := range sub.Messages(ctx) {
//		if err != nil {
//			return err
//		}
//		fmt.Println(msg.Seq, msg.Topic, string(msg.Payload))
//	}
//
// Messages arrive in seq order, without gaps or duplicates. A lost connection is not an error: the
// subscription continues on another node after the last message. ToCaughtUp ends when everything
// has been read that was in the stream when the subscription was opened.
//
// To resume later, store Subscription.Position and start the next subscription with After.
//
// # Restored clusters
//
// When a cluster is restored from a backup, the messages published after the backup are lost, and
// new messages get their seqs. The restored stream is a new branch of the old one. A Position
// contains the branch as well as the seq, so the cluster notices when a position refers to a lost
// message. Subscriptions, reads and preconditions then fail with ErrForked, and Error.Detail is the
// last seq that both branches share. SubscribeOptions.OnFork lets a subscription continue instead.
// Producers fail with ErrForked too and must be opened again.
//
// A client stays with the stream of the first server that it reached. If it later finds an
// unrelated stream at the same addresses, it returns ErrWrongCluster.
//
// # Single messages
//
//	msg, err := c.Get(ctx, "app/config/limits")  // the last message of a topic
//	msg, err := c.GetAt(ctx, ack.Position())     // the message at a position
//	for msg, err := range c.GetAll(ctx, filters) { // the last message of each matching topic
//		...
//	}
//
// Any node answers with the messages that it has, and a follower may lag behind. The option Seen
// waits until the node has a given position. Linearizable includes every message that was
// acknowledged before the call.
//
// To keep a local copy of the last values up to date, call GetAll with the option Snapshot, then
// subscribe After the position that it returns.
//
// # Processors and groups
//
// A Processor reads messages and commits its outputs together with its position, so each output is
// published exactly once. Client.Processor opens one, and fences the instance before it.
//
// Client.Join makes a Member of a group of workers. The group leases each matching message, a Job,
// to one member at a time, until one acknowledges it or it becomes a dead letter.
//
// # Testing
//
// Package fake contains an in-memory broker that speaks the same protocol and can lose connections,
// acks and frames on demand. Package conformance contains the tests that the fake broker and the
// real server both pass.
//
// # Limitations
//
// The package stores nothing on disk. If the process ends, the fate of its unacknowledged messages
// is unknown. A program that must know can open its producer with a fixed id (NamedProducer) and
// compare its own records with the stream.
package client
