// A copy of one leaderboard, kept in step with the server.

const size = 100;

// apply returns the rows, as [player, score], that an update leads to.
// A keyframe has no base: it is a delta from the empty list.
export function apply(rows, update) {
  const moved = new Set(update.rows.map(([, player]) => player));
  const next = update.base ? rows.filter(([player]) => !moved.has(player)) : [];
  for (const [index, player, score] of update.rows) next.splice(index, 0, [player, score]);
  return next.slice(0, size);
}

// A Feed reports to its listener's state, update and place methods.
export class Feed {
  #listener;
  #board;
  #player;
  #rows = [];
  #version = '';
  #source; // an EventSource or a WebSocket
  #timer;
  #failures = 0;

  constructor(listener) {
    this.#listener = listener;
    // A page that the browser keeps for its Back button should hold no connection.
    addEventListener('pagehide', () => this.#close());
    addEventListener('pageshow', (event) => event.persisted && this.#retry());
  }

  // watch switches to a board, as a player or, with null, as a spectator.
  watch(board, player) {
    if (board !== this.#board) this.#version = ''; // A version belongs to one board.
    this.#board = board;
    this.#player = player;
    this.#failures = 0;
    this.#close();
    this.#listener.state('connecting');
    this.#open();
  }

  // open passes the version that we have, so the server sends only what we lack.
  #open() {
    const spectator = this.#player === null;
    const url = new URL(spectator ? 'events' : 'play', location.href);
    url.searchParams.set('board', this.#board);
    if (!spectator) url.searchParams.set('player', this.#player);
    if (this.#version) url.searchParams.set('version', this.#version);

    const source = spectator ? new EventSource(url) : new WebSocket(url.href.replace('http', 'ws'));
    source.onopen = () => {
      this.#failures = 0;
      this.#listener.state('live');
    };
    source.onmessage = (event) => this.#receive(JSON.parse(event.data));
    // An EventSource can retry by itself, but it gives up after an answer such
    // as 502. So we close it at the first error and treat both kinds alike.
    source[spectator ? 'onerror' : 'onclose'] = () => this.#retry();
    this.#source = source;
  }

  #receive(message) {
    if ('rank' in message) {
      this.#listener.place(message);
    } else if (message.base && message.base !== this.#version) {
      this.#version = ''; // The delta does not fit our rows. Ask for a keyframe.
      this.#retry();
    } else {
      this.#rows = apply(this.#rows, message);
      this.#version = message.version;
      this.#listener.update(this.#rows, message);
    }
  }

  // retry waits longer after each failure. The jitter keeps the pages that
  // lost a server together from all coming back at the same moment.
  #retry() {
    this.#close();
    this.#listener.state('lost');
    const limit = Math.min(400 * 2 ** this.#failures++, 5000);
    this.#timer = setTimeout(() => this.#open(), limit * (0.5 + Math.random() / 2));
  }

  #close() {
    clearTimeout(this.#timer);
    const source = this.#source;
    if (!source) return;
    this.#source = null;
    source.onopen = source.onmessage = source.onerror = source.onclose = null;
    // Browsers log a warning if a WebSocket is closed during its handshake.
    if (source instanceof WebSocket && source.readyState === WebSocket.CONNECTING) {
      source.onopen = () => source.close();
    } else {
      source.close();
    }
  }
}
