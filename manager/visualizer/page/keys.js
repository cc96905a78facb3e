// The keyboard on the board: one stop for Tab, arrows inside, and a focus that stays with its replica.
import { $, within } from './dom.js';

const board = $('board');
/** @type {Record<string, number[]>} */
const ARROWS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
/** @type {HTMLElement | undefined} what Tab reaches */
let current;

/** @param {Element} root */
const stops = (root, selector = '[data-stop]') => /** @type {HTMLElement[]} */ (Array.from(root.querySelectorAll(selector)));

/** @param {HTMLElement | undefined} stop */
function makeCurrent(stop) {
  if (current) current.tabIndex = -1;
  current = stop;
  if (current) current.tabIndex = 0;
}

/** The nearest stop that way, by where they are on the screen.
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

/** Whatever draw() moves or removes, the focus is on the same thing afterwards, or on its neighbour.
 * @param {() => void} draw */
export function keepFocus(draw) {
  const had = document.activeElement, before = had === current ? stops(board) : [];
  draw();
  if (current && had === current && document.activeElement !== had) {
    const at = before.indexOf(current), id = current.dataset.stop;
    const heirs = [...stops(board).filter(s => s.dataset.stop === id), ...before.slice(at), ...before.slice(0, at).reverse()];
    heirs.find(s => s.isConnected)?.focus({ preventScroll: true });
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
