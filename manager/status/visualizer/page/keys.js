// Keyboard navigation on the board: one Tab stop, arrow keys within it, and a focus that follows
// its replica.
import { $, within } from './dom.js';

const board = $('board');
/** @type {Record<string, number[]>} */
const ARROWS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
/** @type {HTMLElement | undefined} the board's Tab stop */
let current;

/** @param {Element} root */
const stops = (root, selector = '[data-stop]') => /** @type {HTMLElement[]} */ (Array.from(root.querySelectorAll(selector)));

/** @param {HTMLElement | undefined} stop */
function makeCurrent(stop) {
  if (current) current.tabIndex = -1;
  current = stop;
  if (current) current.tabIndex = 0;
}

/** Returns the nearest focusable item in the given direction, by screen position.
 * @param {Element} stop @param {number[]} way */
function toward(stop, [dx, dy]) {
  const from = stop.getBoundingClientRect(), section = stop.closest('section');
  let best, least = Infinity;
  for (const other of stops(board)) {
    const to = other.getBoundingClientRect(), x = to.left - from.left, y = to.top - from.top;
    const beyond = dx > 0 ? to.left - from.right : dx < 0 ? from.left - to.right
      : dy > 0 ? to.top - from.bottom : from.top - to.bottom;
    const cost = dx ? x * dx + Math.abs(y) * 4 : y * dy * 2 + Math.abs(x) * (section?.contains(other) ? 0.1 : 1);
    if (beyond > -2 && cost < least) [best, least] = [other, cost];
  }
  return best;
}

/** Calls draw() and then restores the focus to the same item, or to a neighbour if the item is gone.
 * @param {() => void} draw */
export function keepFocus(draw) {
  const had = document.activeElement, before = had === current ? stops(board) : [];
  draw();
  if (current && had === current && document.activeElement !== had) {
    const at = before.indexOf(current), id = current.dataset.stop;
    const candidates = [...stops(board).filter(s => s.dataset.stop === id), ...before.slice(at), ...before.slice(0, at).reverse()];
    candidates.find(s => s.isConnected)?.focus({ preventScroll: true });
  }
  if (!current?.isConnected) makeCurrent(stops(board)[0]);
}

board.addEventListener('focusin', e => makeCurrent(within(e, '[data-stop]') || current));
board.addEventListener('keydown', e => {
  const stop = within(e, '[data-stop]');
  if (!stop || e.altKey || e.metaKey) return;
  const tasks = stops((!e.ctrlKey && stop.closest('section')) || board, '.task');
  if (e.key === 'Home') tasks[0]?.focus();
  else if (e.key === 'End') tasks.pop()?.focus();
  else if (e.key in ARROWS && !e.ctrlKey) toward(stop, ARROWS[e.key])?.focus();
  else return;
  e.preventDefault();
});
