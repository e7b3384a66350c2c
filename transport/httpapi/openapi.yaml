openapi: 3.1.0
info:
  title: Cantus
  version: "1"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    Every node serves every route. It forwards requests that only the leader can handle.

    Errors are JSON: `{"error":{"code","message","detail","line","nodes"}}`. `code` never changes, and
    `message` is for people. If a node was removed from the cluster (`removed`), is shutting down
    (`shutting_down`) or has not caught up since it started (`not_ready`), it refuses requests for the
    stream with status 503. Such a request was not executed: send it to one of `nodes`, or to another
    node that you know. Unknown query parameters and fields are refused.

    Sequence numbers (seqs) start at 1, have no gaps, and are the same on every node. Times are text in
    RFC 3339, with nanoseconds. No number in a request or an answer is above 2^53 - 1, so programs that
    read numbers as floats, such as browsers, read all of them exactly.

    A *position* is a short text that identifies the place of a message. Store positions instead of
    seqs: when the stream is restored from a backup, the seqs after the backup are used for other
    messages. A position of a message that is gone is refused with `forked`. `detail` is then the last
    seq that did not change, and is absent if the stream is another one. Every parameter that accepts a
    seq also accepts a position.

    A node refuses requests of web pages from other origins (`cross_origin`), and requests for a host
    name that is not its own or in `http.hosts` (`unknown_host`). To use it from your own page, put a
    proxy in front of both, which passes the Host header on.

    Examples:

        curl http://127.0.0.1:4791/v1/publish -d '{"topic":"shop/berlin/orders","payload":"1"}'
        curl -N 'http://127.0.0.1:4791/v1/subscribe?filter=shop/**&from=first'
servers:
  - {url: "http://127.0.0.1:4791", description: A node on this machine}
security: []
tags:
  - {name: stream, description: Publish and read messages}
  - {name: processors, description: "Exactly-once processors and their checkpoints. Programs create and run them with the binary protocol"}
  - {name: groups, description: "Groups of workers and their dead letters. Programs join them with the binary protocol"}
  - {name: cluster, description: "Status, members and leader"}
  - {name: storage, description: "Topics, history, snapshots and checks"}
  - {name: lab, description: "Ways to split topics into stores, side by side. `cantus lab` serves these routes for recorded streams"}
paths:
  /v1/health/live:
    get:
      operationId: getLive
      tags: [cluster]
      summary: Check that the process runs
      responses:
        "200": {description: The process runs, content: {application/json: {schema: {$ref: "#/components/schemas/Live"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/health/ready:
    get:
      operationId: getReady
      tags: [cluster]
      summary: Check that the node is a member, knows a leader, and has applied everything that was committed before it started
      responses:
        "200": {description: The node is ready. Otherwise the status is 503, content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/status:
    get:
      operationId: getStatus
      tags: [cluster]
      summary: Get the status of the cluster, as this node sees it
      responses:
        "200": {description: "Leader, term, indexes, health with reasons, and every node with its lag", content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/watch:
    get:
      operationId: watch
      tags: [cluster]
      summary: "Watch the status and the newest seq with server-sent events"
      description: |
        The events are `status`, every second, or less often while another node hangs; `head`, at once and
        when the newest seq has changed, at most ten times a second; and `error`, when the node shuts down.
        They have no ids, because each replaces the last one of its kind.
      responses:
        "200": {description: "The events", content: {text/event-stream: {schema: {anyOf: [{$ref: "#/components/schemas/Status"}, {$ref: "#/components/schemas/Head"}, {$ref: "#/components/schemas/ProblemBody"}]}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/charts:
    get:
      operationId: getCharts
      tags: [cluster]
      summary: "Get the main metrics of a node over the last hour"
      parameters:
        - {name: after, in: query, schema: {type: string, format: date-time}, description: "Only the points after this time"}
        - {$ref: "#/components/parameters/OnNode"}
      responses:
        "200": {description: "The points since the node started, for at most an hour", content: {application/json: {schema: {$ref: "#/components/schemas/Charts"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/nodes:
    get:
      operationId: listNodes
      tags: [cluster]
      summary: List the nodes
      responses:
        "200": {description: "The nodes, as in the status", content: {application/json: {schema: {$ref: "#/components/schemas/Nodes"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
    post:
      operationId: addNode
      tags: [cluster]
      summary: Add a node as a voter or as a read replica
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NewNode"}}}
      responses:
        "200": {$ref: "#/components/responses/LeaderChange"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/nodes/{id}:
    delete:
      operationId: removeNode
      tags: [cluster]
      summary: Remove a node from the cluster
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: "Id, name or address of the node, as in the status. `to` of a transfer takes the same"}
      responses:
        "200": {$ref: "#/components/responses/LeaderChange"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/leader/transfer:
    post:
      operationId: transferLeader
      tags: [cluster]
      summary: Transfer the leadership to another voter
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/Transfer"}}}
      responses:
        "200": {$ref: "#/components/responses/LeaderChange"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/topics:
    get:
      operationId: listTopics
      tags: [storage]
      summary: Get a page of the topic tree, with message counts
      description: |
        The pages have each row once that existed at the first one, however the tree changes. If they are
        sorted by a count, each has the greatest of the rows that were not shown yet. Then only the same
        node knows `next`, and only for a while. After that it answers `cursor_expired`.
      parameters:
        - {name: filter, in: query, schema: {type: string, default: "**"}, description: A topic or a subtree}
        - {name: depth, in: query, schema: {type: integer, default: 0}, description: "0 lists topics. n lists the subtrees n segments below the filter, with the sums of their topics"}
        - {name: sort, in: query, schema: {type: string, enum: [name, bytes, messages, rate], default: name}, description: Order of the rows}
        - {name: contains, in: query, schema: {type: string}, description: "Only rows whose name has this text"}
        - {name: limit, in: query, schema: {type: integer, default: 100, minimum: 1, maximum: 10000}, description: Rows of the page}
        - {name: after, in: query, schema: {type: string}, description: "`next` of the previous page"}
      responses:
        "200": {description: A page of topics or subtrees, content: {application/json: {schema: {$ref: "#/components/schemas/TopicPage"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/config:
    get:
      operationId: getConfig
      tags: [cluster]
      summary: "Get the configuration in force, without secrets"
      parameters:
        - {$ref: "#/components/parameters/OnNode"}
      responses:
        "200": {description: Every key with its value and its source, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/ConfigEntry"}}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/retention:
    get:
      operationId: getRetention
      tags: [storage]
      summary: "Get how much of the stream the cluster keeps"
      responses:
        "200": {description: "The limits in force, which the leader has set", content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/plan:
    get:
      operationId: getPlan
      tags: [storage]
      summary: Get how history is split into stores on this node
      parameters:
        - {name: partition, in: query, schema: {type: string}, description: "A partition, or a topic in it, to get its stores in all generations. Without it, the answer has the partitions with more than one store in the newest generation, sorted by name"}
        - {name: limit, in: query, schema: {type: integer, default: 100, minimum: 1, maximum: 1000}, description: "Entries of the page, each one partition in one generation. A page also ends with the entry that brings it to 10,000 prefixes"}
        - {name: after, in: query, schema: {type: string}, description: "`next` of the previous page. If a plan was made in the meantime, the page is of the new generation"}
      responses:
        "200": {description: The stores of each partition, content: {application/json: {schema: {$ref: "#/components/schemas/PlanList"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
    post:
      operationId: planNow
      tags: [storage]
      summary: "Plan the sealed windows that are not planned yet. Every node then rewrites them in the background"
      responses:
        "200": {description: The new generations. The list is empty if there was nothing to plan, content: {application/json: {schema: {$ref: "#/components/schemas/PlanRun"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/snapshot:
    post:
      operationId: takeSnapshot
      tags: [storage]
      summary: Take a snapshot of this node and truncate its log. The request waits until history is written up to the snapshot
      description: The snapshot has every message that was acknowledged before the request. A node that cannot be sure of that refuses with `stale`.
      parameters:
        - {$ref: "#/components/parameters/AllowStale"}
        - {$ref: "#/components/parameters/OnNode"}
      responses:
        "200": {description: The snapshot, content: {application/json: {schema: {$ref: "#/components/schemas/TakenSnapshot"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/snapshots:
    get:
      operationId: listSnapshots
      tags: [storage]
      summary: "List the snapshots from which this node could be restored, newest first"
      parameters:
        - {$ref: "#/components/parameters/OnNode"}
      responses:
        "200": {description: The snapshots, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotList"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/files:
    get:
      operationId: listFiles
      tags: [storage]
      summary: List the files of this node's history and its snapshots, with their hashes. Backups use this route
      parameters:
        - {$ref: "#/components/parameters/AllowStale"}
        - {name: past, in: query, schema: {type: integer}, description: "Index of a log entry. If no snapshot includes this entry and this node has applied it, a snapshot is taken first"}
      responses:
        "200": {description: The files, content: {application/json: {schema: {$ref: "#/components/schemas/FileList"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/files/{sha256}:
    get:
      operationId: getFile
      tags: [storage]
      summary: "Get a file of history, or the state of a snapshot. Ranges are supported, so a download can be resumed"
      parameters:
        - {name: sha256, in: path, required: true, schema: {type: string, pattern: "^[0-9a-f]{64}$"}}
        - {$ref: "#/components/parameters/AllowStale"}
      responses:
        "200": {description: The file, content: {application/octet-stream: {schema: {type: string, contentMediaType: application/octet-stream}}}}
        "206": {description: The requested range, content: {application/octet-stream: {schema: {type: string, contentMediaType: application/octet-stream}}}}
        "404": {description: "This node does not have the file, or no longer has it", content: {text/plain: {schema: {type: string}}}}
        "410": {description: "The file is damaged on this node, which will fetch it from another node", content: {text/plain: {schema: {type: string}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/checkpoint:
    post:
      operationId: commitCheckpoint
      tags: [storage]
      summary: Commit a checkpoint. Every node computes a digest of its state there
      responses:
        "200": {description: The id of the checkpoint, content: {application/json: {schema: {$ref: "#/components/schemas/Checkpoint"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/checkpoint/{id}:
    get:
      operationId: getCheckpoint
      tags: [storage]
      summary: Get this node's digest at a checkpoint. The request waits until the checkpoint is applied
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "200": {description: The digest, content: {application/json: {schema: {$ref: "#/components/schemas/NodeDigest"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/verify:
    get:
      operationId: verify
      tags: [storage]
      summary: "Compare the state of all nodes at one seq, and the hashes of their files of history"
      description: The request waits a limited time for nodes that are still writing files. After that, a node that lacks a sealed window is one of the differences. A node that has not rewritten its windows into stores is listed in `behind`.
      parameters:
        - {name: progress, in: query, schema: {type: boolean, default: false}, description: "Answer with a line for each step as it begins, and a last one with the result or an error"}
      responses:
        "200": {description: "The result, also if there are differences", content: {application/json: {schema: {$ref: "#/components/schemas/Verification"}}, application/x-ndjson: {schema: {$ref: "#/components/schemas/VerifyLine"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
    post:
      operationId: verifyByPost
      tags: [storage]
      summary: "The same as GET, for web pages"
      description: A verification commits a checkpoint. So GET is refused if a browser does not say which page has sent it.
      parameters:
        - {name: progress, in: query, schema: {type: boolean, default: false}, description: "Answer with a line for each step as it begins, and a last one with the result or an error"}
      responses:
        "200": {description: "The result, also if there are differences", content: {application/json: {schema: {$ref: "#/components/schemas/Verification"}}, application/x-ndjson: {schema: {$ref: "#/components/schemas/VerifyLine"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/producers:
    post:
      operationId: openProducer
      tags: [stream]
      summary: "Open a producer, so that publishes can be repeated without duplicates"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NewProducer"}}}
      responses:
        "200": {description: Publish with this branch and epoch. The number of the next message is last_number + 1, content: {application/json: {schema: {$ref: "#/components/schemas/Producer"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/publish:
    post:
      operationId: publish
      tags: [stream]
      summary: "Publish messages, one JSON object per line"
      description: |
        The server reads the whole body and checks every line before it publishes anything. A body may have
        32 MiB. Send more in several requests.

        The status is 200 only if all messages were published. Otherwise the answer has an error, and `results`
        with the outcome of each message. Messages are published in order. After one that fails, no later one
        is tried (`not_executed`).

        If the status is 503, send the same request again: without a producer, nothing was published, and with a
        producer, nothing is published twice. Without a producer, the status is 500 if some messages were
        published (`partly_published`), or if that is not known (`unknown`).

        With a producer, `precondition_failed`, `too_many_topics` and `invalid` use up the numbers of the messages
        that have this error: the same numbers get the same answer again. Send corrected messages with the next
        numbers.
      parameters:
        - {name: producer, in: query, schema: {type: string, pattern: "^[0-9a-f]{32}$"}, description: "Producer id. With branch, epoch and number, a repeated request publishes nothing twice"}
        - {name: epoch, in: query, schema: {type: integer}, description: The epoch from the answer of POST /v1/producers}
        - {name: branch, in: query, schema: {type: string}, description: "The branch on which the producer was opened. If the stream is on another one, the request is refused with `forked`, because epoch and number are not valid there"}
        - {name: number, in: query, schema: {type: integer, minimum: 1}, description: Number of the first message. The others get the next numbers}
        - {name: atomic, in: query, schema: {type: boolean, default: false}, description: "Publish all lines as one batch with consecutive seqs, or none of them"}
        - {name: if_last, in: query, schema: {type: array, items: {type: string}}, description: "`TOPIC@POSITION`: publish only if the last message of the topic has this position. 0 means that the topic has no message. Needs atomic"}
      requestBody:
        required: true
        content: {application/x-ndjson: {schema: {$ref: "#/components/schemas/PublishLine"}, examples: {text: {value: {topic: shop/berlin/orders, payload: "{\"id\":1}", headers: {from: web}}}, binary: {value: {topic: shop/berlin/photos, payload_base64: /9j/4A==}}}}}
      responses:
        "200": {description: "All messages were published. The body has one line per message, in their order", content: {application/x-ndjson: {schema: {$ref: "#/components/schemas/PublishAnswer"}}}}
        "4XX": {$ref: "#/components/responses/NotPublished"}
        "5XX": {$ref: "#/components/responses/NotPublished"}
  /v1/subscribe:
    get:
      operationId: subscribe
      tags: [stream]
      summary: Subscribe to topics and subtrees with server-sent events
      parameters:
        - {name: filter, in: query, required: true, schema: {type: array, items: {type: string}}, description: "Topics and subtrees (`a/b/**`). A message that matches several of them is sent once"}
        - {name: from, in: query, schema: {type: string, default: now}, description: "`first`, `now`, a position after which to start, a seq, an RFC 3339 time, or a duration before the newest message such as `-5m`"}
        - {name: to, in: query, schema: {type: string, enum: [forever, caught-up], default: forever}, description: When to end the stream}
        - {name: count, in: query, schema: {type: integer, minimum: 1}, description: End after this many messages}
        - {name: future, in: query, schema: {type: boolean, default: false}, description: "Accept a seq in `from` that does not exist yet. Otherwise it is refused with `not_yet`"}
        - {name: on_fork, in: query, schema: {type: string, enum: [stop, resume, restart], default: stop}, description: "What to do if the stream was restored and no longer has the position: `stop` refuses with `forked`, `resume` continues with the first message that differs, `restart` begins with the oldest message"}
        - {name: min_seq, in: query, schema: {type: string}, description: Wait a limited time until this node has this seq or position}
        - {name: Last-Event-ID, in: header, schema: {type: string}, description: "Continue after this event. It replaces `from`, but if `from` is a time, no earlier messages are sent"}
      responses:
        "200":
          description: |
            The events are:
            - `message`, with a `Message` as data;
            - `progress`, with a `Mark`: there are no further matches up to this seq;
            - `caught-up`, once, with a `Mark`: everything was sent that this node had when the subscription
              was opened. A node that has lost the others may lack newer messages;
            - `end`, with a `Mark`: everything was sent that `to` or `count` ask for;
            - `error`, with a `ProblemBody`. It ends the stream.

            The id of an event is a position. Clients can resume after it, on this node or on one of
            the `nodes` of the error. To continue within 30 s after `end`, use its id as `from`.
          content:
            text/event-stream:
              schema:
                description: The data of one event
                anyOf: [{$ref: "#/components/schemas/Message"}, {$ref: "#/components/schemas/Mark"}, {$ref: "#/components/schemas/ProblemBody"}]
        "204": {description: "The stream has ended. This answers a browser that repeats its request within 30 s after `end`, and makes its EventSource stop. To read on, pass the last id as `from`"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/messages/{seq}:
    get:
      operationId: getMessage
      tags: [stream]
      summary: Get the message at a seq or position
      parameters:
        - {name: seq, in: path, required: true, schema: {type: string}}
        - {name: wait_ms, in: query, schema: {type: integer, default: 0}, description: How long to wait for a message that does not exist yet. The server limits this time}
      responses:
        "200": {description: The message, content: {application/json: {schema: {$ref: "#/components/schemas/Message"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/last:
    get:
      operationId: listLast
      tags: [stream]
      summary: "Get a page with the last message of each topic, as of one seq"
      description: |
        Topics without a message, and topics whose last message is no longer kept, are left out. To get the
        next page, pass `position` of the answer as `seq` and `next` as `after`, to any node. All pages show
        the same snapshot, even if messages are published in the meantime. A page may be short or empty and
        not be the last one. The topics are not sorted by name.
      parameters:
        - {name: filter, in: query, required: true, schema: {type: array, items: {type: string}}, description: "Topics and subtrees (`a/b/**`)"}
        - {name: seq, in: query, schema: {type: string}, description: "Ignore messages after this seq or position. The default is the newest message that this node has"}
        - {name: min_seq, in: query, schema: {type: string}, description: Wait a limited time until this node has this seq or position}
        - {name: linearizable, in: query, schema: {type: boolean, default: false}, description: Include every message that was acknowledged to any client before the request. This needs a leader}
        - {name: limit, in: query, schema: {type: integer, default: 100, minimum: 1, maximum: 1024}, description: Messages of the page}
        - {name: after, in: query, schema: {type: integer, default: 0}, description: "`next` of the previous page"}
        - {name: by_seq, in: query, schema: {type: boolean, default: false}, description: "Order the messages by seq. The first page takes longer, but many pages take much less time. It must be the same for all pages"}
      responses:
        "200": {description: The messages, content: {application/json: {schema: {$ref: "#/components/schemas/LastPage"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/tail:
    get:
      operationId: getTail
      tags: [stream]
      summary: "Get the newest messages, and how many before them were skipped"
      description: |
        This is for people who watch a stream that may be faster than they can read. To get every message,
        subscribe.
      parameters:
        - {name: filter, in: query, required: true, schema: {type: array, items: {type: string}}, description: "Topics and subtrees (`a/b/**`)"}
        - {name: after, in: query, schema: {type: string}, description: "Only messages after this seq or position, such as `position` of the previous answer"}
        - {name: limit, in: query, schema: {type: integer, default: 100, minimum: 1, maximum: 1000}, description: "Most messages of the answer. It also ends at about 4 MiB of messages"}
        - {name: preview, in: query, schema: {type: integer, minimum: 0}, description: "Send only so many bytes of each payload"}
      responses:
        "200": {description: "The messages", content: {application/json: {schema: {$ref: "#/components/schemas/Tail"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/search:
    get:
      operationId: search
      tags: [stream]
      summary: "Search messages, a little at a time"
      description: |
        A request searches for about 200 ms, and answers with what it has found, which may be nothing. Repeat it
        with `after`, on any node, until `next` is absent. The node keeps nothing between requests. A match has
        all terms. Upper and lower case differ. Messages that retention drops meanwhile are left out.
      parameters:
        - {name: filter, in: query, required: true, schema: {type: array, items: {type: string}}, description: "Topics and subtrees (`a/b/**`)"}
        - {name: from, in: query, schema: {type: string, default: first}, description: "The oldest message to search: `first`, a seq, a position, an RFC 3339 time, or a duration before the newest message such as `-5m`"}
        - {name: to, in: query, schema: {type: string, default: now}, description: "The newest message to search, in the same way"}
        - {name: order, in: query, schema: {type: string, enum: [newest, oldest], default: newest}, description: "Which matches come first"}
        - {name: topic, in: query, schema: {type: string}, description: "The topic has this text"}
        - {name: text, in: query, schema: {type: string}, description: "The payload or a header has this text"}
        - {name: key, in: query, schema: {type: string}, description: "The payload is JSON and has this path of at most 16 parts, such as `items.0.sku`"}
        - {name: value, in: query, schema: {type: string}, description: "The value at `key`: a string without quotes, or other JSON as it is written in the payload"}
        - {name: limit, in: query, schema: {type: integer, default: 100, minimum: 1, maximum: 1000}, description: "Most messages of the answer. It also ends at about 4 MiB of messages"}
        - {name: preview, in: query, schema: {type: integer, minimum: 0}, description: "Send only so many bytes of each payload"}
        - {name: after, in: query, schema: {type: string}, description: "`next` of the previous answer. It replaces `from` and `to`"}
      responses:
        "200": {description: "The matches that this request has found", content: {application/json: {schema: {$ref: "#/components/schemas/SearchPage"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/readers:
    get:
      operationId: listReaders
      tags: [stream]
      summary: "List the subscriptions that are open on a node, the slowest first"
      parameters:
        - {name: limit, in: query, schema: {type: integer, default: 100, minimum: 1, maximum: 10000}, description: "Most readers of the answer"}
        - {$ref: "#/components/parameters/OnNode"}
      responses:
        "200": {description: "The readers", content: {application/json: {schema: {$ref: "#/components/schemas/ReaderList"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/processors:
    get:
      operationId: listProcessors
      tags: [processors]
      summary: "List the processors, sorted by name"
      description: The list has every change that was acknowledged before the request. A node that cannot be sure of that refuses with `stale`.
      parameters:
        - {$ref: "#/components/parameters/AllowStale"}
      responses:
        "200": {description: All processors. There are at most 4096, content: {application/json: {schema: {$ref: "#/components/schemas/ProcessorList"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/processors/{name}:
    get:
      operationId: getProcessor
      tags: [processors]
      summary: "Get a processor, with every change that was acknowledged before the request"
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "200": {description: The processor, content: {application/json: {schema: {$ref: "#/components/schemas/Processor"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
    delete:
      operationId: removeProcessor
      tags: [processors]
      summary: Remove a processor with its position and its checkpoints. Its outputs stay
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - {name: epoch, in: query, schema: {type: integer, minimum: 1}, description: "Remove it only if it has this epoch. Then a repeated request cannot remove a new processor of the same name"}
      responses:
        "200": {description: The processor as it was just before, content: {application/json: {schema: {$ref: "#/components/schemas/Processor"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/processors/{name}/rewind:
    post:
      operationId: rewindProcessor
      tags: [processors]
      summary: Set the position of a processor
      description: |
        A rewind begins a new epoch, which fences the instance that runs. It drops the checkpoints after the
        new position. Outputs that were published stay in the stream.

        To repeat a request safely, send `epoch`. A repeat then changes nothing. It is answered with
        `executed: false` if the processor is still as the rewind left it, and otherwise refused with
        `taken_over`. Without `epoch`, a repeat rewinds again if an instance has started meanwhile. The error
        `unknown` has the epoch to send in `detail`.

        A position of another branch is refused with `forked`, one whose next message is no longer kept with
        `not_retained`, and a seq or time after the newest message with `not_yet`.
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RewindRequest"}}}
      responses:
        "200": {description: The old and the new position, content: {application/json: {schema: {$ref: "#/components/schemas/Rewound"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/processors/{name}/checkpoints/{sha256}:
    get:
      operationId: getProcessorState
      tags: [processors]
      summary: "Get the state of a checkpoint. Ranges are supported, so a download can be resumed"
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - {name: sha256, in: path, required: true, schema: {type: string, pattern: "^[0-9a-f]{64}$"}, description: "As in the processor's `checkpoints`. Compare it with that of the download"}
      responses:
        "200": {description: The state as the application saved it, content: {application/octet-stream: {schema: {type: string, contentMediaType: application/octet-stream}}}}
        "206": {description: The requested range, content: {application/octet-stream: {schema: {type: string, contentMediaType: application/octet-stream}}}}
        "416": {description: The range is not in the state, content: {text/plain: {schema: {type: string}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/groups:
    get:
      operationId: listGroups
      tags: [groups]
      summary: "List the groups, sorted by name"
      description: The list has every change that was acknowledged before the request. A node that cannot be sure of that refuses with `stale`.
      parameters:
        - {$ref: "#/components/parameters/AllowStale"}
      responses:
        "200": {description: All groups. There are at most 4096, content: {application/json: {schema: {$ref: "#/components/schemas/GroupList"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/groups/{name}:
    get:
      operationId: getGroup
      tags: [groups]
      summary: "Get a group with its oldest job, its stuck jobs and its dead letters"
      description: The answer has every change that was acknowledged before the request. The parts of a busy group are read a moment apart.
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "200": {description: The group, content: {application/json: {schema: {$ref: "#/components/schemas/GroupDetail"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
    delete:
      operationId: removeGroup
      tags: [groups]
      summary: Remove a group with its unfinished jobs. Messages and dead letters stay in the stream
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "200": {description: The group as it was at its end, content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/groups/{name}/rewind:
    post:
      operationId: rewindGroup
      tags: [groups]
      summary: "Set the position of a group, backwards or forwards"
      description: |
        The group drops its unfinished jobs and delivers all matches after the new position. Members keep
        running, but their leases are over. Outputs and dead letters stay, and a redriven job that is
        unfinished becomes a dead letter again.

        Each request rewinds, so a repeat delivers the jobs once more. After the error `unknown`, look at the
        group first. `to` is refused as for a processor. Until all nodes run a build that can rewind groups,
        the error is `unavailable`.
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/GroupRewind"}}}
      responses:
        "200": {description: The old and the new position, content: {application/json: {schema: {$ref: "#/components/schemas/GroupRewound"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/groups/{name}/redrive:
    post:
      operationId: redriveGroup
      tags: [groups]
      summary: Make jobs of dead letters again
      description: |
        Members get the original message, with all its deliveries anew. A dead letter is redriven at most once.
        If one of `letters` is no dead letter of the group, or was redriven before, nothing is executed, and the
        error `not_found` names it. So a request with `letters` can be repeated safely. A repeat with `all` also
        redrives the jobs that have died again meanwhile.
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RedriveRequest"}}}
      responses:
        "200": {description: How many were redriven, content: {application/json: {schema: {$ref: "#/components/schemas/Redriven"}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/lab:
    get:
      operationId: getLab
      tags: [lab]
      summary: Get the figures of all ways to split the topics into stores, as far as they are computed
      description: The first request below /v1/lab copies the counts of all topics, and begins to plan at a low priority. The node forgets all that five minutes after the last request.
      parameters:
        - {name: source, in: query, schema: {type: integer, default: 0, minimum: 0}, description: "An index of `sources`. A node has one"}
      responses:
        "200": {description: The source and its figures, content: {application/json: {schema: {$ref: "#/components/schemas/LabOverview"}}}}
        "202": {$ref: "#/components/responses/StillComputing"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/lab/cells:
    get:
      operationId: getLabCells
      tags: [lab]
      summary: Get a part of the topic tree, cut into cells that are wide enough to be seen
      parameters:
        - {name: source, in: query, schema: {type: integer, default: 0, minimum: 0}, description: "An index of `sources`. A node has one"}
        - {name: filter, in: query, schema: {type: string, default: "**"}, description: A subtree or a topic}
        - {name: skip, in: query, schema: {type: integer, default: 0, minimum: 0}, description: Children to leave out before those of `count`}
        - {name: count, in: query, schema: {type: integer, minimum: 1}, description: "Only so many children of the subtree, as in a cell for a run of siblings"}
      responses:
        "200": {description: The cells, content: {application/json: {schema: {$ref: "#/components/schemas/LabCut"}}}}
        "202": {$ref: "#/components/responses/StillComputing"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/lab/stores:
    get:
      operationId: getLabStores
      tags: [lab]
      summary: Get the stores of those cells in one plan
      parameters:
        - {name: source, in: query, schema: {type: integer, default: 0, minimum: 0}, description: "An index of `sources`. A node has one"}
        - {name: filter, in: query, schema: {type: string, default: "**"}, description: A subtree or a topic}
        - {name: skip, in: query, schema: {type: integer, default: 0, minimum: 0}, description: Children to leave out before those of `count`}
        - {name: count, in: query, schema: {type: integer, minimum: 1}, description: "Only so many children of the subtree, as in a cell for a run of siblings"}
        - {name: algorithm, in: query, schema: {type: string, default: adaptive}, description: "One of `algorithms`, or `lens`"}
        - {name: budget, in: query, schema: {type: integer, default: 16}, description: One of `budgets`}
        - {name: mark, in: query, schema: {type: array, maxItems: 32, items: {type: string}}, description: "For the lens: how often each topic of a filter is read, such as `100:a/b/**`. The narrowest mark counts. Other topics are read once"}
      responses:
        "200": {description: The stores of each cell, content: {application/json: {schema: {$ref: "#/components/schemas/LabPaint"}}}}
        "202": {$ref: "#/components/responses/StillComputing"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/lab/reading:
    get:
      operationId: getLabReading
      tags: [lab]
      summary: Get what a reader of a filter wants, and what it reads with each plan
      parameters:
        - {name: source, in: query, schema: {type: integer, default: 0, minimum: 0}, description: "An index of `sources`. A node has one"}
        - {name: filter, in: query, schema: {type: string, default: "**"}, description: A subtree or a topic}
        - {name: budget, in: query, schema: {type: integer, default: 16}, description: One of `budgets`}
        - {name: mark, in: query, schema: {type: array, maxItems: 32, items: {type: string}}, description: "For the lens: how often each topic of a filter is read, such as `100:a/b/**`. The narrowest mark counts. Other topics are read once"}
      responses:
        "200": {description: The bytes for each algorithm, content: {application/json: {schema: {$ref: "#/components/schemas/LabReading"}}}}
        "202": {$ref: "#/components/responses/StillComputing"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/lab/lens:
    get:
      operationId: getLabLens
      tags: [lab]
      summary: Plan for topics that are not read equally often, and compare that with the adaptive plan
      parameters:
        - {name: source, in: query, schema: {type: integer, default: 0, minimum: 0}, description: "An index of `sources`. A node has one"}
        - {name: budget, in: query, schema: {type: integer, default: 16}, description: One of `budgets`}
        - {name: mark, in: query, schema: {type: array, maxItems: 32, items: {type: string}}, description: "For the lens: how often each topic of a filter is read, such as `100:a/b/**`. The narrowest mark counts. Other topics are read once"}
      responses:
        "200": {description: The cost before and after, content: {application/json: {schema: {$ref: "#/components/schemas/LabWeighed"}}}}
        "202": {$ref: "#/components/responses/StillComputing"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/lab/search:
    get:
      operationId: searchLab
      tags: [lab]
      summary: Find the largest topics and subtrees whose name contains a text
      parameters:
        - {name: source, in: query, schema: {type: integer, default: 0, minimum: 0}, description: "An index of `sources`. A node has one"}
        - {name: contains, in: query, schema: {type: string}, description: Case matters}
      responses:
        "200": {description: At most 20 matches, content: {application/json: {schema: {$ref: "#/components/schemas/LabMatches"}}}}
        "202": {$ref: "#/components/responses/StillComputing"}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/lab/refresh:
    post:
      operationId: refreshLab
      tags: [lab]
      summary: Forget the copy of the counts and all plans. The next request begins anew
      responses:
        "200": {description: The lab is empty, content: {application/json: {schema: {type: object}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /v1/openapi.yaml:
    get:
      operationId: getOpenAPI
      tags: [cluster]
      summary: Get this document
      responses:
        "200": {description: OpenAPI 3.1, content: {application/yaml: {schema: {type: string}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
  /metrics:
    get:
      operationId: getMetrics
      tags: [cluster]
      summary: Get the Prometheus metrics `cantus_*` and those of the Go runtime
      parameters:
        - {name: "name[]", in: query, schema: {type: array, items: {type: string}}, description: Only these metrics}
      responses:
        "200": {description: Text exposition, content: {text/plain: {schema: {type: string}}}}
        "4XX": {$ref: "#/components/responses/Refusal"}
        "5XX": {$ref: "#/components/responses/Refusal"}
components:
  parameters:
    OnNode:
      name: node
      in: query
      schema: {type: string}
      description: Id of the node that shall answer. The request is forwarded to it
    AllowStale:
      name: allow_stale
      in: query
      schema: {type: boolean, default: false}
      description: Accept the data of this node even if it was removed from the cluster or may lack acknowledged messages
  schemas:
    Live:
      type: object
      required: [live, node_id, removed]
      properties:
        live: {type: boolean}
        node_id: {type: string}
        removed: {type: boolean, description: Whether the node was removed from the cluster}
    Ready:
      type: object
      required: [ready, node_id]
      properties:
        ready: {type: boolean}
        node_id: {type: string}
    Nodes:
      type: object
      required: [nodes]
      properties:
        nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
    NewNode:
      type: object
      required: [id, raft_addr]
      properties:
        id: {type: string, description: The id in the status of the new node}
        raft_addr: {type: string, examples: ["127.0.0.1:4792"]}
        voter: {type: boolean, default: false}
    Transfer:
      type: object
      properties:
        to: {type: string, description: "Node id. If it is empty, the most advanced follower becomes the leader"}
    Changed:
      type: object
      required: [ok, leader, term]
      properties:
        ok: {type: boolean}
        leader: {type: string, description: Node id}
        term: {type: integer}
    Status:
      type: object
      required: [cluster_id, node_id, state, healthy, leader, term, cluster_version, branch, commit_index, applied_index, first_seq, applied_seq, nodes, failure_tolerance, summary, time, topics, log_first_index, log_known_bytes]
      properties:
        cluster_id: {type: string}
        node_id: {type: string, description: The node that answers}
        state: {type: string, enum: [healthy, degraded, down, waiting], description: "degraded: publishes work, but something is wrong or not finished, such as a node that has no vote yet. down: there is no leader or no quorum. waiting: the node that answers belongs to no cluster yet"}
        healthy: {type: boolean, description: Whether the state is healthy}
        problems: {type: array, items: {type: string}, description: Why the state is not healthy}
        warnings: {type: array, items: {type: string}, description: "Problems without effect so far, such as a wrong clock of a node, a jump in the times of the log, or a processor or group that holds retention up"}
        leader: {type: string, description: "Node id. Empty if no leader is known"}
        term: {type: integer}
        cluster_version: {type: integer, description: "The version that all nodes support. It is raised when the last node is upgraded. After that, older builds cannot join"}
        branch: {type: string, description: "The branch of the stream, as in positions. Each restore begins a new one. Empty while the node does not know its stream"}
        commit_index: {type: integer}
        applied_index: {type: integer}
        first_seq: {type: integer, description: Oldest message that this node keeps}
        applied_seq: {type: integer, description: Newest message that this node has applied}
        nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
        failure_tolerance: {type: integer, description: Number of voters that may fail now without losing the quorum}
        summary: {type: array, items: {$ref: "#/components/schemas/Line"}, description: "The lines that `cantus status` prints"}
        damaged_folders: {type: array, items: {type: string}, description: "Which nodes have moved damaged files away, why, and where to"}
        time: {type: string, format: date-time, description: The clock of the node that answers}
        topics: {type: integer}
        log_first_index: {type: integer, description: "Oldest entry in the log of this node. 0 if the log is empty"}
        log_known_bytes: {type: integer, description: Size of the log entries that were stored since the node started}
        snapshot: {$ref: "#/components/schemas/Snapshot"}
        catch_up: {$ref: "#/components/schemas/CatchUp"}
        stepped_aside: {$ref: "#/components/schemas/SteppedAside"}
        history: {$ref: "#/components/schemas/History"}
    Node:
      type: object
      required: [id, name, role, raft_addr, client_addr, http_addr, alive, healthy, health, applied_index, applied_seq, lag_entries, last_contact_ms, version]
      properties:
        id: {type: string}
        name: {type: string}
        role: {type: string, enum: [leader, follower, non-voter, replica, new, left], description: "non-voter: is joining, and will vote when it is stable. replica: never votes. new: belongs to no cluster yet. left: known, but not in the cluster"}
        raft_addr: {type: string}
        client_addr: {type: string}
        http_addr: {type: string}
        alive: {type: boolean, description: Whether gossip sees the node}
        healthy: {type: boolean, description: "Whether the node answers, has no problem, and has its vote if it should have one"}
        applied_index: {type: integer}
        applied_seq: {type: integer}
        lag_entries: {type: integer, description: Number of log entries by which the node is behind the leader}
        last_contact_ms: {type: integer, description: "Time since the node last heard from the leader. -1 if unknown"}
        version: {type: string}
        problem: {type: string}
        health: {type: string, enum: [ok, bad, waiting, not a member]}
        disk_free_bytes: {type: integer, description: Absent if it is not known}
        history_bytes: {type: integer, description: Size of the files of history. Absent if it has none or is not known}
        absence: {type: string, description: "Why the node does not answer, such as `connection refused`. Absent if it answers"}
        stepped_aside: {$ref: "#/components/schemas/SteppedAside"}
    Snapshot:
      description: The newest snapshot of the node that answers. Absent if it has none
      type: object
      required: [id, index, term, seq, first_seq, state_bytes, history_bytes, history_files, time]
      properties:
        id: {type: string}
        index: {type: integer, description: Last log entry in the snapshot}
        term: {type: integer}
        seq: {type: integer, description: "Newest message in the snapshot. 0 if there is none"}
        first_seq: {type: integer, description: Oldest message that was kept at the time of the snapshot}
        state_bytes: {type: integer}
        history_bytes: {type: integer, description: Size of the files of history at the time of the snapshot}
        history_files: {type: integer}
        time: {type: string, format: date-time}
    CatchUp:
      description: The snapshot and history that the node that answers is fetching. Absent if it fetches nothing
      type: object
      required: [index, seq, files, files_done, bytes, bytes_done]
      properties:
        index: {type: integer, description: Last log entry in the snapshot}
        seq: {type: integer, description: Newest message in the snapshot}
        files: {type: integer, description: Number of files to fetch}
        files_done: {type: integer}
        bytes: {type: integer, description: "Size of these files and of the snapshot's state"}
        bytes_done: {type: integer}
        peer: {type: string, description: The node from which it fetches now}
        problem: {type: string, description: Why the last attempt failed}
    SteppedAside:
      description: "Why a node gave up its id, and where its damaged files are. In a status it describes the node that answers. Absent if the node never gave up its id, or if the folder was removed. In the list of nodes, a long reason is shortened"
      type: object
      required: [at, part, reason, folder, history]
      properties:
        was: {type: string, description: "The old id. Absent if it was lost"}
        at: {type: string, format: date-time}
        part: {type: string, enum: [identity, raft, snapshot, history manifest], description: What was damaged}
        reason: {type: string, description: "The error, with file, offset and cause"}
        folder: {type: string, description: Folder to which the files were moved}
        history: {type: string, description: What happened to the files of history}
    History:
      description: The history that the node that answers keeps on disk. Absent if it keeps none
      type: object
      required: [first_seq, last_seq, windows, pending_windows, dropped_windows, generations, pending_generations, files, bytes, read_messages, read_disk_bytes, read_record_bytes, scrubbed_bytes, repaired]
      properties:
        first_seq: {type: integer}
        last_seq: {type: integer}
        windows: {type: integer, description: "Number of windows sealed so far, including dropped ones"}
        pending_windows: {type: integer, description: "Number of these windows that this node has not archived yet"}
        dropped_windows: {type: integer, description: "Number of these windows that are no longer kept"}
        generations: {type: integer, description: Number of generations in force}
        pending_generations: {type: integer, description: "Number of these generations that this node has not written yet"}
        files: {type: integer}
        bytes: {type: integer}
        read_messages: {type: integer, description: Messages that were read from history since the node started}
        read_disk_bytes: {type: integer, description: "Bytes that were read from files for these messages, compressed and with indexes"}
        read_record_bytes: {type: integer, description: "Bytes of records that were decompressed for these messages"}
        scrubbed_bytes: {type: integer, description: Bytes that were checked by scrubs since the node started}
        scrubbed_at: {type: string, format: date-time, description: "When the last scrub ended. Absent if none has ended since the node started"}
        repaired: {type: integer, description: Damaged files that were replaced by copies from other nodes since the node started}
        damaged: {type: array, items: {type: string}}
        problem: {type: string}
    TopicPage:
      type: object
      required: [topics, total]
      properties:
        topics: {type: array, items: {$ref: "#/components/schemas/TopicRow"}}
        total: {type: integer, description: Rows of all pages}
        next: {type: string, description: "`after` of the next page. Absent on the last page"}
    TopicRow:
      type: object
      required: [topic, messages, bytes, last_seq, rate, children, topics, is_topic]
      properties:
        topic: {type: string, description: "A topic, or a subtree if the page has a depth"}
        messages: {type: integer}
        bytes: {type: integer, description: Size of the payloads}
        last_seq: {type: integer}
        rate: {type: number, description: Messages per second over the last seconds. 0 until it was measured}
        children: {type: integer, description: Nodes one segment below}
        topics: {type: integer, description: Topics at or below}
        is_topic: {type: boolean, description: Whether messages were published to this very name}
    ConfigEntry:
      type: object
      required: [key, value, origin, env]
      properties:
        key: {type: string, examples: [tip.size]}
        value: {type: string}
        origin: {type: string, description: "Where the value comes from: the file, the environment, or the defaults"}
        env: {type: string, description: The environment variable that sets it}
    PlanList:
      type: object
      required: [partitions]
      properties:
        partitions: {type: array, items: {$ref: "#/components/schemas/Partition"}}
        next: {type: string, description: "`after` for the next page. Absent on the last page"}
    Partition:
      description: How one partition is split into stores in one generation
      type: object
      required: [partition, generation, first_window, last_window, first_seq, last_seq, written, stores]
      properties:
        partition: {type: string}
        generation: {type: integer}
        first_window: {type: integer}
        last_window: {type: integer}
        first_seq: {type: integer}
        last_seq: {type: integer}
        written: {type: boolean, description: Whether this node has written the generation}
        stores: {type: array, items: {$ref: "#/components/schemas/Store"}}
    Store:
      type: object
      required: [store, prefixes, messages, bytes]
      properties:
        store: {type: integer}
        prefixes: {type: array, items: {type: string}, description: A topic belongs to the store with the longest match}
        messages: {type: integer}
        bytes: {type: integer}
    PlanRun:
      type: object
      required: [generations]
      properties:
        generations: {type: array, items: {$ref: "#/components/schemas/Generation"}}
    Generation:
      description: Windows that every node rewrites into stores
      type: object
      required: [generation, first_window, last_window, split_partitions]
      properties:
        generation: {type: integer}
        first_window: {type: integer}
        last_window: {type: integer}
        split_partitions: {type: integer, description: Number of partitions with more than one store}
    TakenSnapshot:
      allOf:
        - {$ref: "#/components/schemas/Snapshot"}
        - type: object
          properties:
            stale: {type: string, description: What may be missing and why. Absent if nothing is missing}
    SnapshotList:
      type: object
      required: [node_id, snapshots]
      properties:
        node_id: {type: string}
        snapshots: {type: array, items: {$ref: "#/components/schemas/Snapshot"}}
    FileList:
      type: object
      required: [node, cluster, first, last, files, snapshots]
      properties:
        node: {type: string, description: Node id}
        cluster: {type: string, description: Cluster id}
        first: {type: integer, description: Oldest seq in history}
        last: {type: integer, description: Newest seq in history. first - 1 if there is none}
        files: {type: array, items: {$ref: "#/components/schemas/File"}}
        snapshots: {type: array, items: {$ref: "#/components/schemas/ListedSnapshot"}}
        checkpoints: {type: array, items: {$ref: "#/components/schemas/File"}, description: "The files that checkpoints of processors name, even those that the node lacks"}
    File:
      type: object
      required: [kind, name, size, sha256]
      properties:
        kind: {type: string, enum: [window, generation, state, checkpoint]}
        name: {type: string}
        size: {type: integer}
        sha256: {type: string}
        first_seq: {type: integer}
        last_seq: {type: integer}
        damaged: {type: boolean, description: Whether the file failed a check. It is not sent}
        missing: {type: boolean, description: "For a checkpoint: whether the node has yet to fetch it"}
        row: {type: string, contentEncoding: base64, description: The entry of the file in the manifest of history}
    ListedSnapshot:
      type: object
      required: [id, index, term, seq, state, manifest]
      properties:
        id: {type: string}
        index: {type: integer}
        term: {type: integer}
        seq: {type: integer}
        state: {$ref: "#/components/schemas/File"}
        manifest: {type: string, contentEncoding: base64}
    Checkpoint:
      type: object
      required: [id]
      properties:
        id: {type: string}
    NodeDigest:
      description: "The digest of one node's state at a checkpoint, or the error why there is none"
      type: object
      required: [id, seq, keeps_history]
      properties:
        id: {type: string, description: Node id}
        index: {type: integer, description: Log entry of the checkpoint}
        seq: {type: integer, description: Newest message at the checkpoint}
        parts: {type: object, additionalProperties: {type: string}, description: Digest of each part of the state}
        keeps_history: {type: boolean}
        error: {type: string}
    Verification:
      type: object
      required: [seq, equal, differences, nodes, files, checkpoint_files]
      properties:
        seq: {type: integer}
        equal: {type: boolean, description: Whether every node answered and there are no differences}
        differences: {type: array, items: {type: string}}
        nodes: {type: array, items: {$ref: "#/components/schemas/NodeDigest"}}
        files: {type: integer, description: Number of files of history that were compared}
        checkpoint_files: {type: integer, description: Number of files of checkpoints that every node must have}
        behind: {type: array, items: {type: string}, description: Generations that nodes have not written yet}
    NewProducer:
      type: object
      required: [id]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{32}$", description: Choose a random one and keep it}
    Producer:
      type: object
      required: [id, branch, epoch, last_number, last_seq]
      properties:
        id: {type: string}
        branch: {type: string}
        epoch: {type: integer}
        last_number: {type: integer, description: The last number that the producer has used. 0 if there is none}
        last_seq: {type: integer, description: Seq of that message. 0 if it was refused}
    PublishLine:
      description: "One message. Either payload or payload_base64 is required: for an empty message, set `payload` to an empty text"
      type: object
      required: [topic]
      properties:
        topic: {type: string}
        payload: {type: string}
        payload_base64: {type: string, contentEncoding: base64}
        headers: {type: object, additionalProperties: {type: string}}
        headers_base64: {type: object, additionalProperties: {type: string, contentEncoding: base64}, description: Headers whose values are not UTF-8}
    PublishAnswer:
      description: The answer to a message that was published
      type: object
      required: [seq, position]
      properties:
        seq: {type: integer}
        position: {type: string}
        time: {type: string, format: date-time, description: Absent for a duplicate}
        duplicate: {type: boolean, description: "Whether the message was published before. Then seq is 0 if it is no longer known"}
    PublishFailure:
      type: object
      required: [error]
      properties:
        error: {$ref: "#/components/schemas/Problem"}
        results:
          type: array
          items: {anyOf: [{$ref: "#/components/schemas/PublishAnswer"}, {$ref: "#/components/schemas/ProblemBody"}]}
          description: The outcome of each message. Absent if the request was refused before all of it was read. Then nothing was published
    Message:
      description: The payload is in payload if it is UTF-8, and otherwise in payload_base64
      type: object
      required: [seq, position, time, topic, size]
      properties:
        seq: {type: integer}
        position: {type: string}
        time: {type: string, format: date-time}
        topic: {type: string}
        size: {type: integer, description: "Size of the payload, in bytes"}
        payload: {type: string}
        payload_base64: {type: string, contentEncoding: base64}
        truncated: {type: boolean, description: "Whether `preview` has cut the payload"}
        headers: {type: object, additionalProperties: {type: string}}
        headers_base64: {type: object, additionalProperties: {type: string, contentEncoding: base64}, description: Headers whose values are not UTF-8}
    Mark:
      description: A place in the stream
      type: object
      required: [seq, position]
      properties:
        seq: {type: integer}
        position: {type: string}
    LastPage:
      type: object
      required: [seq, position, messages]
      properties:
        seq: {type: integer, description: All messages are as of this seq}
        position: {type: string, description: "The same as a position, from which a subscription can start"}
        messages: {type: array, items: {$ref: "#/components/schemas/Message"}}
        next: {type: integer, description: "`after` of the next page. Absent on the last page"}
    Tail:
      type: object
      required: [messages, seq, position, skipped, skipped_more]
      properties:
        messages: {type: array, items: {$ref: "#/components/schemas/Message"}, description: "Oldest first"}
        seq: {type: integer, description: "Newest message that was considered"}
        position: {type: string, description: "The same as a position: `after` of the next request"}
        skipped: {type: integer, description: "Matches between `after` and the first of `messages`. 0 without `after`"}
        skipped_more: {type: boolean, description: "Whether there may be further older matches, which the node had no time to count or no longer keeps"}
    SearchPage:
      type: object
      required: [messages, first_seq, last_seq, left, scanned_messages, scanned_bytes]
      properties:
        messages: {type: array, items: {$ref: "#/components/schemas/Message"}}
        first_seq: {type: integer, description: "Oldest seq of the whole search"}
        last_seq: {type: integer, description: "Newest seq of the whole search"}
        left: {type: integer, description: "Number of these seqs that are still to be searched"}
        scanned_messages: {type: integer, description: "Messages that this request has looked at. Some are looked at more than once"}
        scanned_bytes: {type: integer}
        next: {type: string, description: "`after` of the next request. Absent at the end"}
    ReaderList:
      type: object
      required: [node_id, total, readers]
      properties:
        node_id: {type: string}
        total: {type: integer, description: "All readers of the node"}
        readers: {type: array, items: {$ref: "#/components/schemas/Reader"}}
    Reader:
      type: object
      required: [client, protocol, filters, filter_count, position, seq, lag]
      properties:
        client: {type: string, description: "Its address"}
        protocol: {type: string, enum: [binary, http]}
        filters: {type: array, items: {type: string}, description: "At most 8"}
        filter_count: {type: integer}
        position: {type: string, description: "The node has read all matches up to here for it"}
        seq: {type: integer}
        lag: {type: integer, description: "Messages after the position, also those that do not match"}
    Head:
      type: object
      required: [seq]
      properties:
        seq: {type: integer, description: "Newest message of the node"}
    Line:
      type: object
      required: [name, text]
      properties:
        name: {type: string}
        text: {type: string}
    Charts:
      type: object
      required: [node_id, step_ms, times, series]
      properties:
        node_id: {type: string}
        step_ms: {type: integer, description: "Time between two points"}
        times: {type: array, items: {type: string, format: date-time}}
        series: {type: array, items: {$ref: "#/components/schemas/Series"}}
    Series:
      type: object
      required: [name, title, unit, values]
      properties:
        name: {type: string}
        title: {type: string}
        unit: {type: string, enum: [per_second, bytes_per_second, bytes, seconds, count]}
        values: {type: array, items: {type: [number, "null"]}, description: "One for each time. null if it is not known"}
    Retention:
      type: object
      required: [age_ms, bytes, count, first_seq, last_seq, holders]
      properties:
        age_ms: {type: integer, description: "0 means no limit"}
        bytes: {type: integer, description: "0 means no limit"}
        count: {type: integer, description: "0 means no limit"}
        first_seq: {type: integer, description: "Oldest message that is kept"}
        last_seq: {type: integer}
        holders: {type: array, items: {$ref: "#/components/schemas/Holder"}, description: "Those for which messages beyond the limits are kept"}
    Holder:
      type: object
      required: [kind, name]
      properties:
        kind: {type: string, enum: [processor, group]}
        name: {type: string}
    VerifyLine:
      type: object
      properties:
        step: {type: string, description: "What begins now"}
        done: {type: integer, description: "Steps before it"}
        steps: {type: integer}
        result: {$ref: "#/components/schemas/Verification"}
        error: {$ref: "#/components/schemas/Problem"}
    ProcessorList:
      type: object
      required: [processors]
      properties:
        processors: {type: array, items: {$ref: "#/components/schemas/Processor"}}
    Processor:
      type: object
      required: [name, filters, position, seq, lag, epoch, changed, holds_retention, keep, checkpoints]
      properties:
        name: {type: string}
        filters: {type: array, items: {type: string}}
        position: {type: string, description: All matching messages up to here are processed}
        seq: {type: integer, description: Seq of the position}
        lag: {type: integer, description: "Messages after the position, also those that do not match"}
        epoch: {type: integer, description: It grows with each new instance and each rewind}
        changed: {type: string, format: date-time}
        holds_retention: {type: boolean, description: "Whether messages beyond retention are kept for it. It needs all after its newest checkpoint, or after its position if it has none"}
        keep: {type: integer, description: Number of checkpoints that are kept at most}
        checkpoints: {type: array, items: {$ref: "#/components/schemas/SavedState"}, description: Oldest first}
    SavedState:
      description: A checkpoint of a processor
      type: object
      required: [position, seq, epoch, time, sha256, size, version]
      properties:
        position: {type: string, description: "The state includes all matching messages up to here, and no others"}
        seq: {type: integer}
        epoch: {type: integer, description: Epoch of the instance that saved it}
        time: {type: string, format: date-time}
        sha256: {type: string}
        size: {type: integer, description: "Size of the state, in bytes"}
        version: {type: string, description: Version of the application. It may be empty}
    RewindRequest:
      type: object
      required: [to]
      properties:
        to: {type: string, description: "A position or seq after which the processor continues, `first`, `now`, an RFC 3339 time from which it continues, or a duration before the newest message such as `-5m`"}
        epoch: {type: integer, description: Rewind only if the processor has this epoch}
        dry_run: {type: boolean, default: false, description: Only answer what would change}
    Rewound:
      description: "`old` and `dropped_checkpoints` are as of the moment before the rewind. An instance that was running may have got a little further"
      type: object
      required: [name, executed, old, new, dropped_checkpoints]
      properties:
        name: {type: string}
        executed: {type: boolean, description: "False after a dry run, and if an earlier request has made the same rewind. In that case `old` equals `new`"}
        old: {$ref: "#/components/schemas/ProcessorPlace"}
        new: {$ref: "#/components/schemas/ProcessorPlace"}
        dropped_checkpoints: {type: array, items: {$ref: "#/components/schemas/SavedState"}}
    ProcessorPlace:
      type: object
      required: [position, seq, epoch]
      properties:
        position: {type: string}
        seq: {type: integer}
        epoch: {type: integer}
    GroupList:
      type: object
      required: [groups]
      properties:
        groups: {type: array, items: {$ref: "#/components/schemas/Group"}}
    Group:
      type: object
      required: [name, settings, position, seq, lag, jobs, in_flight, ready, delayed, dead, acked, full, holds_retention, members]
      properties:
        name: {type: string}
        settings: {$ref: "#/components/schemas/GroupSettings"}
        position: {type: string, description: "All jobs up to here are finished. Later ones may be, too"}
        seq: {type: integer, description: That of the position}
        lag: {type: integer, description: "Messages from the oldest one that the group needs, also those that are finished or do not match"}
        jobs: {type: integer, description: "Unfinished jobs that the group has read. Those that are not in flight, ready or delayed wait for their key or their dead letter"}
        in_flight: {type: integer, description: Jobs that members hold}
        ready: {type: integer, description: Jobs that a fetch can get}
        delayed: {type: integer, description: Jobs that wait for a back-off or their time of delivery}
        dead: {type: integer, description: Dead letters that can be redriven}
        acked: {type: integer, description: Jobs that were acknowledged so far}
        full: {type: boolean, description: Whether it reads no further until some jobs end}
        holds_retention: {type: boolean, description: Whether messages beyond retention are kept for it}
        members: {type: array, items: {$ref: "#/components/schemas/GroupMember"}, description: "Those that hold jobs, or got some in the last ten minutes"}
    GroupDetail:
      description: A Group with the jobs that an operator looks for
      type: object
      required: [name, settings, position, seq, lag, jobs, in_flight, ready, delayed, dead, acked, full, holds_retention, members, stuck, dead_letters]
      properties:
        name: {type: string}
        settings: {$ref: "#/components/schemas/GroupSettings"}
        position: {type: string, description: "All jobs up to here are finished. Later ones may be, too"}
        seq: {type: integer, description: That of the position}
        lag: {type: integer, description: "Messages from the oldest one that the group needs, also those that are finished or do not match"}
        jobs: {type: integer, description: "Unfinished jobs that the group has read. Those that are not in flight, ready or delayed wait for their key or their dead letter"}
        in_flight: {type: integer, description: Jobs that members hold}
        ready: {type: integer, description: Jobs that a fetch can get}
        delayed: {type: integer, description: Jobs that wait for a back-off or their time of delivery}
        dead: {type: integer, description: Dead letters that can be redriven}
        acked: {type: integer, description: Jobs that were acknowledged so far}
        full: {type: boolean, description: Whether it reads no further until some jobs end}
        holds_retention: {type: boolean, description: Whether messages beyond retention are kept for it}
        members: {type: array, items: {$ref: "#/components/schemas/GroupMember"}, description: "Those that hold jobs, or got some in the last ten minutes"}
        oldest: {$ref: "#/components/schemas/GroupJob"}
        stuck: {type: array, items: {$ref: "#/components/schemas/GroupJob"}, description: "Up to 20 old jobs that have failed before, and the oldest job if it is in flight and its key is parked. In a large group, only a sample of old jobs is searched"}
        dead_letters: {type: array, items: {$ref: "#/components/schemas/DeadLetter"}, description: The oldest 20 that can be redriven}
    GroupRewind:
      type: object
      required: [to]
      properties:
        to: {type: string, description: As in a RewindRequest}
        dry_run: {type: boolean, default: false, description: Only answer what would change}
    GroupRewound:
      description: "`old` is as of the moment before the rewind. Members may have got a little further"
      type: object
      required: [name, executed, old, new, dropped_jobs]
      properties:
        name: {type: string}
        executed: {type: boolean, description: False after a dry run}
        old: {$ref: "#/components/schemas/GroupPlace"}
        new: {$ref: "#/components/schemas/GroupPlace"}
        dropped_jobs: {type: integer, description: Unfinished jobs that the group had read. Those after the new position come again}
    GroupPlace:
      type: object
      required: [position, seq]
      properties:
        position: {type: string}
        seq: {type: integer}
    GroupSettings:
      type: object
      required: [filters, order_by, lease_ms, deliveries, backoff_ms, max_backoff_ms, max_in_flight, max_per_member, dead_letters]
      properties:
        filters: {type: array, items: {type: string}}
        order_by: {type: integer, description: "Number of segments of a topic that are its key. 0: no order. 32: the whole topic"}
        lease_ms: {type: integer}
        deliveries: {type: integer, description: "After so many, a job becomes a dead letter"}
        backoff_ms: {type: integer, description: The pause after the first failure. It doubles with each one}
        max_backoff_ms: {type: integer}
        max_in_flight: {type: integer}
        max_per_member: {type: integer}
        dead_letters: {type: string, description: Their topic}
    GroupMember:
      type: object
      required: [name, in_flight, last_lease]
      properties:
        name: {type: string}
        in_flight: {type: integer}
        last_lease: {type: string, format: date-time}
    GroupJob:
      description: An unfinished job. `topic` and `age_ms` are absent if the node cannot read its message
      type: object
      required: [position, seq, attempts, behind, parked]
      properties:
        position: {type: string, description: "Of the message, or of its dead letter after a redrive"}
        seq: {type: integer}
        key: {type: string, description: Absent if the group has no order}
        topic: {type: string}
        age_ms: {type: integer, description: Age of the message at the position}
        attempts: {type: integer, description: Deliveries so far}
        member: {type: string, description: Who holds it. Absent if nobody does}
        behind: {type: integer, description: Jobs of its key that wait for it}
        parked: {type: boolean, description: Whether further jobs of its key were left in the stream. They are not counted}
    DeadLetter:
      description: "`topic` and `reason` are absent if the node cannot read it"
      type: object
      required: [position, seq]
      properties:
        position: {type: string}
        seq: {type: integer}
        topic: {type: string, description: Of the original message}
        reason: {type: string}
    RedriveRequest:
      description: It has one of its two fields
      type: object
      properties:
        letters: {type: array, items: {type: string}, description: "Seqs or positions of dead letters, not of the original messages"}
        all: {type: boolean, default: false}
    Redriven:
      type: object
      required: [name, redriven, skipped]
      properties:
        name: {type: string}
        redriven: {type: integer, description: Dead letters that have become jobs}
        skipped: {type: integer, description: "Those for which the group had no room, or that another request has redriven meanwhile"}
    LabOverview:
      type: object
      required: [sources, version, topics, partitions, bytes, algorithms, budgets, default_budget, max_reads, rows, progress]
      properties:
        sources: {type: array, items: {type: string}}
        version: {type: integer, description: "It changes when the counts are copied again. Answers of two versions do not fit together"}
        taken: {type: string, format: date-time, description: "When a node copied its counts. A recording has none, and only a recording has churn"}
        topics: {type: integer}
        partitions: {type: integer}
        bytes: {type: integer}
        algorithms: {type: array, items: {type: string}}
        budgets: {type: array, items: {type: integer}}
        default_budget: {type: integer}
        max_reads: {type: integer, description: "Of a mark"}
        rows: {type: array, items: {$ref: "#/components/schemas/LabRow"}}
        progress: {$ref: "#/components/schemas/LabProgress"}
    LabProgress:
      type: object
      required: [done, steps]
      properties:
        done: {type: integer}
        steps: {type: integer}
        doing: {type: string, description: "Absent when all is done"}
    LabPending:
      type: object
      required: [pending]
      properties:
        pending: {$ref: "#/components/schemas/LabProgress"}
    LabRow:
      description: "The figures of a plan, as `cantus bench split` prints them"
      type: object
      required: [algorithm, budget, stores, read_cost, amplification, subtree_amplification, all_amplification, max_store_bytes, fan_in_mean, fan_in_max, plan_ms]
      properties:
        algorithm: {type: string}
        budget: {type: integer, description: "0 if the algorithm has none"}
        stores: {type: integer}
        read_cost: {type: number, description: "Bytes that are read if every topic is read once. A float, which may be above 2^53"}
        amplification: {type: number, description: "`read_cost` divided by the bytes of all topics"}
        subtree_amplification: {type: number, description: "If every subtree is read once"}
        all_amplification: {type: number, description: "If every topic and every subtree is read once"}
        max_store_bytes: {type: integer}
        fan_in_mean: {type: number, description: "Stores that the read of a subtree merges"}
        fan_in_max: {type: integer}
        plan_ms: {type: number}
        churn: {type: number, description: "The share of bytes that change their store from day to day. Absent if it is not known"}
        problem: {type: string, description: "Why there is no such plan. Then all figures are 0"}
    LabCut:
      type: object
      required: [version, cells]
      properties:
        version: {type: integer}
        cells: {type: array, items: {$ref: "#/components/schemas/LabCell"}, description: "Each is followed by its parts, which cover it from left to right, or it has none"}
    LabCell:
      description: "A topic, a subtree, or a run of siblings that are too thin"
      type: object
      required: [filter, level, bytes, topics]
      properties:
        filter: {type: string, description: "A run has that of its parent"}
        skip: {type: integer, description: "The siblings before a run"}
        count: {type: integer, description: "The siblings in a run"}
        first: {type: string, description: "The filter of the first of them"}
        last: {type: string}
        level: {type: integer, description: "0 for the first cell, 1 for its parts, and so on"}
        bytes: {type: integer}
        topics: {type: integer}
    LabPaint:
      description: "All lists but `stores` have an item for each cell"
      type: object
      required: [version, stores, main, counts, read_bytes]
      properties:
        version: {type: integer}
        stores: {type: array, items: {$ref: "#/components/schemas/LabStore"}, description: "Those of `main`, and the 400 largest of the first cell"}
        main: {type: array, items: {type: integer}, description: "The index of the store that has most bytes of the cell, or -1"}
        counts: {type: array, items: {type: integer}, description: "The number of stores"}
        read_bytes: {type: array, items: {type: integer}, description: "Their size"}
    LabStore:
      type: object
      required: [rank, bytes, topics]
      properties:
        rank: {type: integer, description: "The place of its largest topic among all topics by size, from 0"}
        bytes: {type: integer}
        topics: {type: integer}
    LabReading:
      type: object
      required: [wanted_bytes, topics, costs]
      properties:
        wanted_bytes: {type: integer}
        topics: {type: integer}
        costs: {type: array, items: {$ref: "#/components/schemas/LabCost"}, description: "For the plans that are computed so far"}
    LabCost:
      type: object
      required: [algorithm, stores, read_bytes]
      properties:
        algorithm: {type: string}
        stores: {type: integer}
        read_bytes: {type: integer}
    LabWeighed:
      description: "The bytes count each topic as often as it is read. They are floats, which may be above 2^53"
      type: object
      required: [row, wanted_bytes, before_bytes, after_bytes]
      properties:
        row: {$ref: "#/components/schemas/LabRow"}
        wanted_bytes: {type: number}
        before_bytes: {type: number, description: "Read with the adaptive plan"}
        after_bytes: {type: number, description: "Read with the plan for the marks"}
    LabMatches:
      type: object
      required: [matches, total]
      properties:
        matches: {type: array, items: {$ref: "#/components/schemas/LabMatch"}, description: "The largest first"}
        total: {type: integer}
    LabMatch:
      type: object
      required: [filter, bytes, topics]
      properties:
        filter: {type: string}
        bytes: {type: integer}
        topics: {type: integer}
    ProblemBody:
      type: object
      required: [error]
      properties:
        error: {$ref: "#/components/schemas/Problem"}
    Problem:
      description: "What failed, why, and what to do"
      type: object
      required: [code, message]
      properties:
        code: {type: string, description: A word for programs. It never changes}
        message: {type: string}
        detail: {type: integer, description: "A number that some codes have, such as the oldest seq that is kept for `gone`"}
        line: {type: integer, description: "The line of the body that caused the error, from 1"}
        nodes: {type: array, items: {type: string}, description: HTTP addresses of other nodes to use instead}
  responses:
    Refusal:
      description: "What failed, why, and what to do"
      content: {application/json: {schema: {$ref: "#/components/schemas/ProblemBody"}}}
    StillComputing:
      description: The lab has not computed this yet. Ask again
      content: {application/json: {schema: {$ref: "#/components/schemas/LabPending"}}}
    NotPublished:
      description: Not all messages were published
      content: {application/json: {schema: {$ref: "#/components/schemas/PublishFailure"}}}
    LeaderChange:
      description: The leader and the term after the change
      content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}
