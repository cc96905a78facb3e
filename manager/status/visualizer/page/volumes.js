// The lists of volumes in the panels of a service and of a node. The fields are explained in volumes.h.
import { h } from './dom.js';
import { serviceName } from './model.js';
import { duration } from './words.js';

/** @typedef {import('./model.js').Model} Model */
/** @typedef {import('./model.js').Volume} Volume */

/** @param {Volume} v */
export const nameOf = v => v.name || 'a folder of the host';

/** The name of the node that holds a volume, with a note if its data cannot be reached.
 * @param {Model} model @param {Volume} v */
export function holderName(model, v) {
  const n = model.nodes.get(v.node || 0);
  if (!n) return `${v.hostname} (removed)`;
  return model.nodeName(v.node) + (v.lost ? ' (missing)' : n.state === 'down' ? ' (down)' : '');
}

/** Replaces the whole limit in the error of a task that waits for the node of its volume by what is left of it.
 * The error is that of manager/volume/claims.c, and the limit counts from when the node went down.
 * @param {Model} model */
export const withTimeLeft = (model, error = '') => error.replace(
  /( on (\S+), which is down; )after (?:(\d+)h)?(?:(\d+)m)?([\d.]+)s(?= the task may start)/,
  (whole, before, name, hours = 0, minutes = 0, seconds) => {
    const down = [...model.nodes.values()].filter(n => n.name === name && n.state === 'down');
    if (down.length !== 1 || !down[0].since) return whole;
    const left = down[0].since + (hours * 3600 + minutes * 60 + Number(seconds)) * 1000 - model.clock();
    return before + (left < 60000 ? 'soon' : `in ${duration(left)}`);
  });

/** @param {Model} model @param {Volume} v */
export function location(model, v) {
  if (!v.node) return v.state || 'one on each node';
  const standby = v.standby && model.nodes.has(v.standby) ? `, standby ${model.nodeName(v.standby)}` : '';
  return holderName(model, v) + (v.state ? `${standby} (${v.state})` : '');
}

/** @param {Volume} v @param {string} text @param {string | false} what the panel that the text opens */
const row = (v, text, what) => h('li', '', h('span', '', nameOf(v)),
  what ? h('button', { class: 'link', 'data-show': what }, text) : h('span', '', text));

/** @param {import('./dom.js').Child[]} rows */
const section = rows => rows.length > 0 && h('div', '', h('h3', '', 'Volumes'), h('ul', 'volumes', ...rows));

/** @param {Model} model @param {import('./model.js').Service} s */
export const ofService = (model, s) => section((s.volumes || []).map(v =>
  row(v, location(model, v), model.nodes.has(v.node || 0) && `node ${v.node}`)));

/** @param {Model} model @param {number} node */
export const ofNode = (model, node) => section([...model.services.values()].flatMap(s =>
  (s.volumes || []).filter(v => (v.node === node || v.standby === node) && !v.lost).map(v =>
    row(v, serviceName(s.key) + (v.standby === node ? ' (standby)' : ''), `service ${s.key}`))));
