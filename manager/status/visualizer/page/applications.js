// A card for each stack: whether it works, its addresses, its revision, its services and its data.
import * as choice from './choice.js';
import { command, fill, glyph, h, link } from './dom.js';
import * as full from './full.js';
import { amount, hasFailed, mark, rank, worstFirst } from './health.js';
import { serviceName } from './model.js';
import * as routes from './routes.js';
import { location, nameOf } from './volumes.js';
import { lines } from './why.js';
import { dotted, duration, imageOf, plural, time } from './words.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {import('./model.js').Service} Service */
/** @typedef {import('./model.js').Stack} Stack */
/** @typedef {import('./scene.js').Scene} Scene */

const SQUARES_MAX = 12; // for the tasks of one service
const DATA_MAX = 6;
const IN_PROGRESS = ['applying', 'verifying', 'removing', 'withdrawing'];

/** @param {Scene} scene @param {number} at */
const ago = (scene, at) => `${duration(scene.model.clock() - at)} ago`;

/** Returns "revision 7 · 2 h ago", with full access also its commit and its author.
 * @param {Scene} scene @param {Stack} stack @param {full.Stack | undefined} record */
function revision(scene, stack, record) {
  const r = record?.Revisions.find(one => one.Number === stack.revision);
  return stack.revision && h('p', { class: 'revision', title: stack.time && new Date(stack.time).toLocaleString() }, dotted(
    `revision ${stack.revision}${stack.restores ? `, a rollback to ${stack.restores}` : ''}`,
    r?.Commit?.replace(/^(\w{7})\w+/, '$1'), stack.time && ago(scene, stack.time), r?.Author));
}

/** Describes a deploy that is in progress or has failed.
 * @param {Scene} scene @param {Stack} stack @param {full.Stack | undefined} record @returns {Child} */
function deploy(scene, stack, record) {
  const { state, revision: now, requested } = stack, isCurrent = record?.Revision === now;
  const failure = isCurrent && !IN_PROGRESS.slice(0, 3).includes(state) ? record?.Failure : undefined;
  const doing = !now ? 'Removing the stack' : stack.restores ? `Rolling back to revision ${stack.restores}` : `Deploying revision ${now}`;
  const [tone, text] = {
    done: ['', ''],
    withdrawing: ['mild', `Revision ${requested} has failed. Returning to revision ${now}.`],
    withdrawn: ['mild', `Revision ${requested} failed and was withdrawn ${ago(scene, stack.since)}.`],
    failed: ['bad', stack.worked ? `Revision ${stack.worked} works, but another service does not.`
      : `Revision ${requested} failed ${ago(scene, stack.since)}.`],
  }[state] || ['busy', isCurrent && record?.State === 'paused' ? `Revision ${now} awaits its promotion.` : `${doing}, since ${time(stack.since)}.`];
  return text && h('div', `deploy ${tone}`, h('b', '', text),
    failure && h('p', '', [failure.Service, failure.Text].filter(Boolean).join(': ')), lines('Last lines', failure?.Output));
}

/** @param {Scene} scene @param {Service} s */
function row(scene, s) {
  const name = serviceName(s.key), health = scene.health(s), cards = scene.byService.get(s.key) || [];
  const prefix = s.stack && name.startsWith(`${s.stack}_`) ? `${s.stack}_` : '', images = scene.images(s);
  const isMixed = images.some(i => i.version);
  return h('li', { key: s.key }, health ? mark(health) : h('span', ''),
    h('span', 'name', link(`service ${s.key}`, h('span', 'prefix', prefix), name.slice(prefix.length))),
    h('span', hasFailed(health) ? `amount health is-${health}` : 'amount',
      dotted(amount(scene, s), rank(health) > rank('working') && health !== 'unknown' && health)),
    h('span', { class: 'squares', 'aria-hidden': true }, ...cards.length > SQUARES_MAX ? []
      : cards.map(c => h('span', { key: c.id, class: `${c.look} ${c.version}`, title: dotted(c.name, c.state, c.version, scene.model.nodeName(c.node)) }))),
    h('span', isMixed ? 'images mixed' : 'images', ...images.length ? images.map(i => h('span', i.version, isMixed ? `${i.n} × ${i.image}` : i.image))
      : [h('span', '', imageOf(s))]));
}

/** Returns where each volume and folder is, and what protects it.
 * @param {Scene} scene @param {Service[]} services */
function data(scene, services) {
  const { model } = scene, names = new Set(services.map(s => s.name));
  const folders = (full.at(scene)?.places || [])
    .filter(p => p.Type === 'bind' && p.Content === 'data' && !p.Unchanged && p.Services.some(name => names.has(name)));
  /** @param {number | undefined} at */
  const saved = at => at ? `backed up ${ago(scene, at)}` : 'no backup';
  const found = new Map(services.flatMap(s => s.volumes || []).filter(v => v.name || !folders.length).map(v => {
    const backups = [v.node, v.standby].flatMap(key => model.nodes.get(key || 0)?.backups || [])
      .filter(b => b.name === v.name && !b.excluded);
    const text = dotted((v.node ? 'on ' : '') + location(model, v), v.name && v.node && saved(Math.max(0, ...backups.map(b => b.saved || 0))),
      backups.some(b => b.failed) && 'the last backup failed');
    return [`${v.name} ${v.node}`, [nameOf(v), text]];
  }));
  const all = [...found.values(), ...folders.map(p => [p.Name, dotted(`on ${p.Hostname}`, saved(Date.parse(p.SavedAt || '')))])];
  return all.length > 0 && h('ul', 'data', ...all.slice(0, choice.isSearching() ? Infinity : DATA_MAX).map(([name, text]) =>
    h('li', '', glyph('data'), h('span', '', h('span', 'name', name), ' ', h('span', 'hint', text)))),
  all.length > DATA_MAX && !choice.isSearching() && h('li', '', h('span', ''), h('span', 'hint', `and ${all.length - DATA_MAX} more`)));
}

/** @param {full.Survival | undefined} s @returns {Child} */
function survival(s) {
  if (!s) return undefined;
  const [cause, ...others] = s.Causes, verb = !cause ? 'Survives' : cause.Kind === 'unknown' ? 'May not survive' : 'Does not survive';
  return h('div', 'survival', h('span', `health is-${cause ? 'degraded' : 'working'}`, glyph(cause ? 'unknown' : 'complete')),
    h('div', '', `${verb} the loss of one machine`,
      h('span', 'hint', cause ? `: ${cause.Text}${others.length ? `, and ${plural(others.length, 'more cause')}` : ''}`
        : s.Unwritten.length > 0 && `, until a task writes to ${s.Unwritten.join(', ')}`),
      cause?.Command && command(cause.Command)));
}

/** @param {Scene} scene @param {string} name '' for the services without a stack @param {Service[]} services */
function card(scene, name, services) {
  const wanted = services.filter(s => choice.wantsService(scene, s));
  if (!wanted.length && (services.length || !choice.finds(name))) return null;
  const stack = scene.stacks.get(name), known = full.at(scene), record = known?.stacks.find(s => s.Name === name);
  const worst = services.map(s => scene.health(s)).reduce((a, b) => rank(b) > rank(a) ? b : a, scene.blind ? 'unknown' : 'idle');
  const isDeploying = IN_PROGRESS.includes(stack?.state || '') && rank(worst) <= rank('starting');
  const health = isDeploying ? 'updating' : stack?.state === 'failed' && rank(worst) <= rank('working') ? 'degraded' : worst;
  const word = isDeploying ? 'deploying' : health === 'idle' && services.every(s => s.stopped) ? 'stopped' : health;
  const addresses = wanted.flatMap(s => [...(s.routes || []).map(routes.address), ...routes.ports(scene, s)]);
  const footer = [data(scene, wanted), survival(known?.survival.find(s => s.Name === name))];
  return h('section', { key: name, class: `stack is-${scene.model.moment ? 'past' : health}`, 'aria-label': name || 'Without a stack' },
    h('div', 'heading', h('h2', '', name || 'Without a stack'),
      !scene.model.moment && h('b', `verdict health is-${health}`, mark(health), word), stack && revision(scene, stack, record)),
    addresses.length > 0 && h('ul', 'addresses', ...addresses.map(address => h('li', '', address))),
    stack && !scene.blind && deploy(scene, stack, record),
    record?.Modified.length && h('p', 'hint', `Modified by hand: ${record.Modified.join(', ')}`),
    h('ul', 'services', ...wanted.map(s => row(scene, s))),
    footer.some(Boolean) && h('div', 'footer', ...footer));
}

/** @param {Scene} scene */
export function draw(scene) {
  fill('stacks', ...choice.isPlacement() ? [] : worstFirst(scene).map(([name, services]) => card(scene, name, services)));
}
