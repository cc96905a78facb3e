// Draws the nodes and their tasks: as cards, as squares when there are many, or collapsed on a
// phone.
import * as choice from './choice.js';
import * as disks from './disks.js';
import { $, glyph, h, onClick, patch } from './dom.js';
import { colour } from './model.js';
import { groups, isBad, isLive, tally } from './scene.js';
import { withTimeLeft } from './volumes.js';
import { cause, cpus, dotted, duration, imageOf, memory, order } from './words.js';

/** @typedef {import('./scene.js').Scene} Scene */
/** @typedef {import('./scene.js').Card} Card */
/** @typedef {import('./model.js').Node} Node */
/** @typedef {{scene: Scene, overview: boolean, shown: string}} View shown: the item in the details panel */

/** @type {Map<number, boolean>} nodes that the user has expanded (true) or collapsed (false) */
export const unfolded = new Map();

/** @param {View} view @param {Card} c */
function task({ scene, overview, shown }, c) {
  const lit = !overview || !choice.isNarrowed() ? '' : choice.wants(scene, c) ? ' lit' : ' unlit';
  const attributes = {
    class: `task ${c.look} ${colour(c.task.service)} ${c.version}${lit}`, tabindex: -1, 'data-stop': c.id,
    'data-show': `replica ${c.replica}`, 'aria-expanded': shown === `replica ${c.replica}`,
    'aria-label': dotted(c.name, c.phase === 'restarting' ? 'crash loop' : c.state, c.version, c.error),
  };
  return h('li', { key: c.id }, overview ? h('button', attributes) : h('button', attributes,
    h('span', 'top', h('b', '', c.name), c.version && h('span', 'version', c.version),
      h('span', 'age', duration(scene.model.clock() - c.task.since))),
    h('span', 'line', glyph(c.look), h('span', 'state', c.state), h('span', 'image', imageOf(c.task))),
    c.error && h('span', 'error', withTimeLeft(scene.model, cause(c)))));
}

/**
 * @param {string} label
 * @param {number[]} amounts used, reserved, total
 * @param {{show: (n: number) => string, unit: string}} words
 */
function meter(label, [used, reserved, all], { show, unit }) {
  /** @param {number} n */
  const width = n => `width: ${all && n ? Math.min(100, Math.max(1, n / all * 100)).toFixed(1) : 0}%`;
  // high CPU usage is not a problem
  const over = all && (reserved > all || (unit && used > all * 0.95));
  return h('div', over ? 'meter over' : 'meter', h('span', 'label', label),
    h('span', 'value', `${used ? `${show(used)} used, ` : ''}${reserved ? show(reserved) : 'none'} reserved of ${show(all)}${unit}`),
    h('span', { class: 'bar', 'aria-hidden': true },
      h('span', { class: 'reserved', style: width(reserved) }), h('span', { class: 'used', style: width(used) })));
}

/** @param {Scene} scene @param {Node} n @param {typeof disks.all} diskMeters */
export function meters(scene, n, diskMeters = disks.all) {
  const live = (scene.byNode.get(n.key) || []).map(c => c.task).filter(isLive);
  const heard = n.state !== 'down' && n.state !== 'disconnected' && !scene.blind;
  /** @param {'cpus' | 'memory'} what */
  const amounts = (what, used = 0) => [heard ? used : 0, live.reduce((sum, t) => sum + (t[what] || 0), 0), n[what] || 0];
  return h('div', 'meters', meter('CPU', amounts('cpus', n.usedCpus), { show: cpus, unit: '' }),
    meter('Memory', amounts('memory', n.usedMemory), memory(n.memory || 0)),
    ...diskMeters(heard && n.disks ? n.disks : []));
}

/** @param {Scene} scene @param {Node} n */
export function nodeState({ blind, model }, n) {
  if (blind) return `was ${n.state}`;
  return n.state !== 'ready' && n.since ? `${n.state} for ${duration(model.clock() - n.since)}` : n.state;
}

/** @param {Scene} scene @param {Node} n */
function badges({ model, blind }, n) {
  return h('span', 'badges',
    n.raft && n.raft === model.leader && !blind ? h('span', 'badge leader', '★ leader') : h('span', `badge ${n.role}`, n.role),
    n.availability !== 'active' && h('span', 'badge held', n.availability === 'drain' ? 'drained' : 'paused'),
    n.raft && n.raft === model.self && h('span', 'badge own', 'this page'));
}

/** A node is expanded when the focused or selected replica moves to it.
 * @param {View} view @param {number} node @param {Card[]} cards */
function isUnfolded({ shown }, node, cards) {
  const focused = document.activeElement?.getAttribute('data-stop');
  if (cards.some(c => c.id === focused)) unfolded.set(node, true);
  return unfolded.get(node) ?? cards.some(c => choice.isNarrowed() || shown === `replica ${c.id}`);
}

/** The cards are sorted by stack already. Squares have no headings.
 * @param {View} view @param {Card[]} cards */
function byStack(view, cards) {
  const { model, byStack: stacks } = view.scene, named = !view.overview && (stacks.size > 1 || !stacks.has(''));
  return [...groups(cards, c => model.services.get(c.task.service)?.stack || '')].flatMap(([stack, list]) =>
    [named && h('li', { key: `stack ${stack}`, class: 'group' }, stack || 'Without a stack'), ...list.map(c => task(view, c))]);
}

/** @param {View} view @param {Node | undefined} n undefined for the column of unscheduled tasks */
function column(view, n) {
  const { scene, overview } = view, key = n?.key || 0, all = scene.byNode.get(key) || [];
  const name = n ? scene.model.nodeName(key) : 'Waiting for a node';
  const cards = overview ? all : all.filter(c => choice.wants(scene, c));
  if (!cards.length && !(n && (overview || choice.finds(name, n.state, n.availability, n.addr, n.message)))) return null;
  const open = !choice.phone.matches || isUnfolded(view, key, cards);
  const state = !n ? 'waiting' : scene.blind ? 'unknown' : n.state;
  const mark = { waiting: 'pending', ready: 'running', down: 'failed' }[state] || 'unknown';
  return h('section', { key, class: `node ${state}${open ? '' : ' folded'}`, 'aria-labelledby': `n${key}` },
    h('div', 'head', glyph(mark),
      h('h2', { id: `n${key}` }, n ? h('button', {
        tabindex: -1, 'data-stop': `node ${key}`, 'data-show': `node ${key}`, 'aria-label': name,
        'aria-expanded': view.shown === `node ${key}`,
      }, name) : name),
      n && badges(scene, n),
      choice.phone.matches && h('button', {
        class: 'fold', tabindex: -1, 'data-stop': `fold ${key}`, 'data-fold': key, 'aria-expanded': open,
        'aria-label': `Tasks: ${name}`,
      }, glyph('chevron'))),
    h('p', 'meta', n && h('span', 'word', nodeState(scene, n)), n && h('span', 'addr', n.addr),
      h('span', all.some(isBad) ? 'count bad' : 'count', tally(all))),
    n && n.state !== 'ready' && n.message && h('p', 'why', n.message),
    open && n && n.state !== 'down' && meters(scene, n, disks.worst),
    open && (cards.length ? h('ul', { role: 'list' }, ...byStack(view, cards))
      : h('p', 'none', all.length ? 'None of the chosen tasks' : 'No tasks')));
}

/** @param {Scene} scene @param {string} shown the item in the details panel */
export function draw(scene, shown) {
  const view = { scene, shown, overview: choice.isOverview(scene) }, { model } = scene;
  const nodes = [...model.nodes.values()]
    .sort((a, b) => order.compare(model.nodeName(a.key), model.nodeName(b.key)) || a.key - b.key);
  const columns = [...nodes.filter(n => n.state === 'down'), undefined, ...nodes.filter(n => n.state !== 'down')];
  $('board').classList.toggle('overview', view.overview);
  patch($('board'), columns.map(n => column(view, n)));
}

/** @param {() => void} redraw */
export function start(redraw) {
  onClick('fold', (key, button) => {
    unfolded.set(Number(key), button.getAttribute('aria-expanded') !== 'true');
    redraw();
  });
}
