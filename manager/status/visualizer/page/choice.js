// The user's search, service filter and view mode. They are kept in the URL:
// ?q=words&service=name&view=cards. Every view but the default one shows the placement.
import { $, onClick, within } from './dom.js';
import { serviceName } from './model.js';
import { cause, fullImage } from './words.js';

/** @typedef {import('./scene.js').Scene} Scene */

const OVERVIEW_ABOVE = 100; // number of cards
const search = /** @type {HTMLInputElement} */ ($('search'));
const address = new URLSearchParams(location.search);
export const phone = matchMedia('(max-width: 40rem)');
export const services = new Set(address.getAll('service')); // service names; empty means all
let view = address.get('view') || '';
/** @type {string[]} */
let words = [];
let redraw = () => {};

export const isPlacement = () => view !== '';
export const isSearching = () => words.length > 0;
export const isNarrowed = () => isSearching() || services.size > 0;
/** @param {number} service */
export const isChosen = service => !services.size || services.has(serviceName(service));
/** @param {Scene} scene */
export const isOverview = scene => !phone.matches &&
  (view === 'placement' ? scene.cards.length > OVERVIEW_ABOVE : view === 'overview');

/** Returns true if every search term occurs in one of the texts.
 * @param {(string | undefined)[]} texts */
export function finds(...texts) {
  const all = texts.join(' ').toLowerCase();
  // A trailing number must match completely: node1 does not match node10.
  return words.every(word => /\d$/.test(word) ? all.split(word).slice(1).some(rest => !/^\d/.test(rest)) : all.includes(word));
}

/** Returns the names and addresses by which a service is found.
 * @param {import('./model.js').Service | undefined} s */
export const termsOf = s => !s ? [] : [s.name, s.stack, ...s.ports || [],
  ...(s.routes || []).map(r => `http${r.plain ? '' : 's'}://${r.name}/`), ...(s.volumes || []).map(v => v.name)];

/** @param {Scene} scene @param {import('./scene.js').Card} c */
export function wants(scene, c) {
  if (!isChosen(c.task.service)) return false;
  const node = scene.model.nodes.get(c.node);
  return !isSearching() || finds(c.name, node?.name, node?.state === 'down' ? 'down' : '',
    fullImage(c.task), c.phase, c.state, c.version, c.error, cause(c), ...termsOf(scene.model.services.get(c.task.service)));
}

/** @param {Scene} scene @param {import('./model.js').Service} s */
export const wantsService = (scene, s) => !isSearching() || finds(...termsOf(s), fullImage(s), scene.health(s)) ||
  (scene.byService.get(s.key) || []).some(c => wants(scene, c));

function readWords() {
  words = [...search.value.toLowerCase().matchAll(/["“„]([^"“”]+)|[^\s"“”„]+/g)].map(m => (m[1] ?? m[0]).trim());
}

function changed() {
  const query = new URLSearchParams([...services].map(name => ['service', name]));
  if (search.value) query.set('q', search.value);
  if (view) query.set('view', view);
  const url = new URL(document.URL);
  url.search = String(query);
  readWords();
  redraw();
  history.replaceState(null, '', url);
}

export function clear() {
  services.clear();
  search.value = '';
  changed();
}

/** @param {string} name @returns {boolean} whether the service is now selected */
export function toggle(name) {
  if (!services.delete(name)) services.add(name);
  changed();
  return services.has(name);
}

/** @param {() => void} draw */
export function start(draw) {
  redraw = draw;
  search.value = address.get('q') || '';
  readWords();
  search.addEventListener('input', changed);
  search.addEventListener('keydown', e => {
    const first = document.querySelector('#board .task:not(.unlit), #stacks [data-show^=service]');
    if (e.key === 'Enter' && isSearching() && first instanceof HTMLElement && first.ariaExpanded !== 'true') first.click();
  });
  phone.addEventListener('change', draw);
  onClick('view', wanted => {
    view = wanted;
    if (!view) services.clear(); // only the placement has this filter
    changed();
  });
  document.addEventListener('keydown', e => {
    if (e.key !== '/' || e.ctrlKey || e.metaKey || within(e, '#search')) return;
    e.preventDefault();
    search.focus();
    search.select();
  });
}
