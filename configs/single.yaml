# A single node that keeps its data. No other node has a copy, so data that this disk loses is lost.
# Start it with: cantus serve --config configs/single.yaml
node:
  name: solo
  data: /var/lib/cantus

cluster:
  name: solo
  bootstrap_expect: 1

listen: # all interfaces for clients, loopback for everything else
  client: 0.0.0.0:4790
  http: 127.0.0.1:4791
  raft: 127.0.0.1:4792
  gossip: 127.0.0.1:4793

tip: # large enough for the last few minutes of the stream, which most readers want
  size: 1GiB

log:
  codec: lz4 # s2, lz4, zstd or none
  min_free: 1GiB # refuse publishes while the disk has less free space

raft: # shorter timeouts than for several nodes, because no other node can take over
  heartbeat_timeout: 300ms
  election_timeout: 300ms
  lease_timeout: 300ms

# retention: # without limits, the whole stream stays on disk
#   age: 30d
#   bytes: 500GiB
