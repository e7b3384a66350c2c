// Ties the URL, the controls and the feed to what the page shows.

import { markRow, showRows } from './board.js';
import { cityOf, regionOf, regions } from './cities.js';
import { Feed } from './feed.js';
import { showMap, sparkle } from './map.js';
import { count, playerName, title } from './names.js';

const $ = (id) => document.getElementById(id);
const say = (id, text) => { $(id).textContent = text; };
const tabs = document.querySelectorAll('button[data-board]');
const states = { connecting: 'Connecting', live: 'Live', lost: 'Reconnecting' };

let board, player; // The player is null for a spectator.
let samples = [], idle;

const feed = new Feed({
  state(state) {
    document.body.dataset.state = state;
    say('state', states[state]);
  },
  update(rows, update) {
    showRows($('top'), rows);
    markRow($('top'), player);
    showRate(update);
    sparkle(update.finds);
    say('empty', rows.length ? '' : 'Nobody has found anything yet.');
    say('events', count(update.events));
    say('players', count(update.players));
    document.body.dataset.version = update.version;
  },
  place: showPlace,
});

// showRate shows the events per second over the last few updates.
function showRate({ events, time }) {
  if (events < samples.at(-1)?.events) samples = []; // The game has begun anew.
  samples = [...samples.slice(-8), { events, time }];
  const seconds = (time - samples[0].time) / 1000;
  if (seconds > 0) say('rate', count((events - samples[0].events) / seconds));
  clearTimeout(idle);
  idle = setTimeout(() => {
    samples = [];
    say('rate', document.body.dataset.state === 'live' ? '0' : '–');
  }, 3000);
}

// showPlace shows where the player stands. Without a rank, that is not known.
function showPlace({ rank, first, near }) {
  if (rank === undefined) delete $('rank').dataset.rank;
  else $('rank').dataset.rank = rank;
  // In a crowd the neighbours change with every update. Gliding would only blur them.
  showRows($('near'), rank ? near : [], { first, animate: false });
  markRow($('near'), player);
  say('rank', rank ? `Rank ${count(rank)}` : '');
  if (rank) say('score', `${count(near[rank - first][1])} points`);
  else if (rank === undefined) say('score', '');
  else if (board === 'world' || board === regionOf(player)) say('score', 'No points yet.');
  else say('score', `Does not hunt in ${title(board)}.`);
}

// choose switches the page to a board and a player.
function choose(newBoard, newPlayer) {
  if (newBoard === board && newPlayer === player) return;
  if (newBoard !== board) {
    samples = [];
    showRows($('top'), []);
    say('empty', 'Waiting for the game…');
    for (const id of ['events', 'rate', 'players']) say(id, '–');
    document.body.dataset.version = '';
  }
  [board, player] = [newBoard, newPlayer];
  const spectator = player === null;
  history.replaceState(null, '', `?board=${board}${spectator ? '' : `&player=${player}`}`);

  for (const tab of tabs) tab.setAttribute('aria-pressed', tab.dataset.board === board);
  say('board', title(board));
  say('name', spectator ? 'You are watching' : `${playerName(player)} #${player}`);
  say('home', spectator
    ? 'Enter a number or pick a row to follow a player on their way up.'
    : `${title(cityOf(player).name)}, ${title(regionOf(player))}`);
  $('player').value = player ?? '';
  $('leave').hidden = spectator;
  showPlace({});
  markRow($('top'), player);
  showMap(board, player);
  feed.watch(board, player);
}

// parsePlayer returns the player that a text names, or null.
const parsePlayer = (text) => (/^\d+$/.test(text) && Number(text) < 2 ** 24 ? Number(text) : null);

for (const tab of tabs) tab.onclick = () => choose(tab.dataset.board, player);
$('leave').onclick = () => choose(board, null);
$('follow').onsubmit = (event) => {
  event.preventDefault();
  choose(board, parsePlayer($('player').valueAsNumber));
};
$('top').onclick = $('near').onclick = (event) => {
  const row = event.target.closest('li');
  if (row) choose(board, Number(row.dataset.player));
};

const query = new URLSearchParams(location.search);
choose(regions.find((r) => r === query.get('board')) ?? 'world', parsePlayer(query.get('player')));
