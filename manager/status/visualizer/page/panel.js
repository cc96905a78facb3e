// The details panel. It shows one item until it is closed, and does not take the focus when it
// opens.
import { unfolded } from './board.js';
import * as choice from './choice.js';
import { details } from './details.js';
import { $, fill, h, onClick } from './dom.js';
import { say } from './notice.js';
import * as why from './why.js';

const COPIED_MS = 1500;
/** "replica 7/1", "node 3", "service 7"; '' if the panel is closed */
export let shown = '';
let name = '';
/** @type {HTMLElement | undefined} */
let opener;
let redraw = () => {};

/** @returns {HTMLElement | null} */
const onBoard = () => document.querySelector(`#board [data-show="${shown}"], #filters [data-service="${shown}"]`);

/** @param {string} what @param {HTMLElement} by */
export function show(what, by) {
  const inside = $('panel').contains(by);
  if (!inside) opener = by;
  shown = what;
  name = what.split(' ')[0];
  redraw();
  $('panel').scrollTop = 0;
  if (inside) $('panel').focus(); // the link that had the focus has been removed
}

/** @returns {boolean} whether the panel was open */
export function close() {
  if (!shown) return false;
  if ($('panel').contains(document.activeElement)) (opener?.isConnected ? opener : onBoard())?.focus();
  shown = '';
  redraw();
  return true;
}

/** Copies through the selection, because navigator.clipboard needs HTTPS.
 * @param {HTMLElement} button */
function copy(button) {
  getSelection()?.selectAllChildren(button.previousSibling || button);
  if (!document.execCommand('copy')) return; // the text stays selected for manual copying
  say('Copied');
  button.classList.add('done');
  setTimeout(() => button.classList.remove('done'), COPIED_MS);
}

/** Scrolls the board to the item that the panel shows.
 * @param {import('./scene.js').Scene | undefined} scene */
function reveal(scene) {
  const card = scene?.cards.find(c => `replica ${c.id}` === shown);
  if (card) unfolded.set(card.node, true);
  redraw();
  if (!onBoard()) choice.clear();
  onBoard()?.scrollIntoView({ block: 'center', inline: 'nearest' });
}

/** @param {() => void} draw @param {() => import('./scene.js').Scene | undefined} scene */
export function start(draw, scene) {
  redraw = draw;
  why.start(draw);
  onClick('show', (what, button) => {
    if (button.getAttribute('aria-expanded') === 'true') close(); else show(what, button);
    if ('reveal' in button.dataset) reveal(scene());
  });
  onClick('close', close);
  onClick('copy', (_, button) => copy(button));
}

/** @param {import('./scene.js').Scene} scene */
export function draw(scene) {
  const found = shown ? details(scene, shown) : undefined;
  name = found?.name || name;
  document.body.classList.toggle('with-panel', !!shown);
  fill('panel',
    shown && h('div', 'title', h('span', `swatch ${found?.colour || 'c-none'}`), h('h2', { id: 'panel-title' }, name),
      h('button', { class: 'small', 'data-close': '' }, 'Close')),
    shown && h('div', { key: shown }, ...found?.body ||
      [h('p', 'hint', scene.model.moment ? 'It did not exist at that time.' : 'It is not there any more.')]));
}
