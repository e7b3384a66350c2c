// Lists of players whose rows glide to their new places.

import { count, playerName } from './names.js';

const template = document.querySelector('#row').content.firstElementChild;
const calm = matchMedia('(prefers-reduced-motion: reduce)');

// showRows makes an <ol> show rows of [player, score], from the rank first on.
// A player keeps their <li> for as long as they are in the list.
export function showRows(list, rows, { first = 1, animate = true } = {}) {
  const before = new Map([...list.children].map((li, i) => [Number(li.dataset.player), [li, i]]));
  const staying = new Set(rows.map(([player]) => player));
  const focused = document.activeElement;
  for (const [player, [li]] of before) if (!staying.has(player)) li.remove();

  rows.forEach(([player, score], index) => {
    // A new row comes in from just below its place.
    const [li, from] = before.get(player) ?? [newRow(player), index + 1];
    if (list.children[index] !== li) list.insertBefore(li, list.children[index] ?? null);
    if (li.dataset.rank !== String(first + index)) {
      li.dataset.rank = first + index;
      li.querySelector('.rank').textContent = count(first + index);
    }
    const scored = li.dataset.score !== String(score);
    if (scored) {
      li.dataset.score = score;
      li.querySelector('.score').textContent = count(score);
    }
    if (!animate || before.size === 0 || calm.matches || document.hidden) return;
    if (from !== index) glide(li, from - index);
    if (scored) flash(li.querySelector('.score'));
  });
  // An element loses the focus when it is moved.
  if (list.contains(focused)) focused.focus({ preventScroll: true });
}

// markRow highlights the row of a player, and no other.
export function markRow(list, player) {
  for (const li of list.children) li.classList.toggle('you', li.dataset.player === String(player));
}

function newRow(player) {
  const li = template.cloneNode(true);
  li.dataset.player = player;
  li.querySelector('.name').textContent = playerName(player);
  li.querySelector('.number').textContent = `#${player}`;
  return li;
}

// glide slides a row, which is already in its new place, from its old one.
// Glides add up, so a row that moves again on its way does not jump.
function glide(li, rows) {
  const transform = [`translateY(${rows * 100}%)`, 'translateY(0)'];
  li.animate({ transform }, { duration: 400, easing: 'ease-in-out', composite: 'add' });
}

function flash(score) {
  score.animate({ offset: 0, color: '#fff', background: '#f2c46680' }, 700);
}
