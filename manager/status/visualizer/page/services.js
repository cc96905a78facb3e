// The summary line, and a filter button for each service.
import * as backups from './backups.js';
import * as choice from './choice.js';
import { fill, h, onClick } from './dom.js';
import { amount, hasFailed, worstFirst } from './health.js';
import { colour, serviceName } from './model.js';
import * as panel from './panel.js';
import * as routes from './routes.js';
import { count, isBad, tally } from './scene.js';
import { holderName } from './volumes.js';
import { dotted, imageOf, plural } from './words.js';

/** @typedef {import('./scene.js').Scene} Scene */

/** Returns "data on node2", or '' if no volume of the service belongs to one node.
 * @param {Scene} scene @param {import('./model.js').Service} s */
function dataText({ model }, s) {
  const held = (s.volumes || []).filter(v => v.node), nodes = new Set(held.map(v => v.node)).size;
  return nodes ? `data on ${nodes > 1 ? plural(nodes, 'node') : holderName(model, held[0])}` : '';
}

/** @param {Scene} scene @param {import('./model.js').Service} s */
function chip(scene, s) {
  const name = serviceName(s.key), cards = scene.byService.get(s.key) || [], pressed = choice.services.has(name);
  if (!pressed && !choice.wantsService(scene, s)) return null;
  const bad = dotted(tally(cards.filter(c => isBad(c) && c.look === c.phase)),
    scene.diverged.has(s.key) && 'data left behind');
  const failed = bad || scene.isUnavailable(s.key) || hasFailed(scene.health(s));
  const progress = scene.progress(s);
  const n = dotted(amount(scene, s), bad);
  const data = dataText(scene, s);
  const ports = dotted(routes.summary(s), (s.ports || []).map(p => p.replace('/tcp', '')).join(' '));
  const update = progress && dotted(s.canary ? 'awaits promotion' : s.update, progress, imageOf(s));
  return h('button', {
    key: s.key, class: `chip ${colour(s.key)}${failed ? ' failed' : ''}${s.stopped ? ' stopped' : ''}`, 'data-service': `service ${s.key}`,
    'aria-pressed': pressed, 'aria-label': dotted(name, n, ports, data, update),
  }, h('span', 'swatch'), h('span', 'name', name), h('span', 'n', n), ports && h('span', 'ports', ports),
  data && h('span', 'data', data), update && h('span', s.update?.endsWith('paused') && !s.canary ? 'update mild' : 'update', update));
}

/** Returns the buttons of each stack. Stacks and services that have failed come first.
 * @param {Scene} scene */
function chips(scene) {
  return worstFirst(scene).map(([stack, services]) => {
    const list = services.map(s => chip(scene, s));
    return list.some(Boolean) && h('span', { key: stack, class: 'chips' }, stack && h('span', 'group', stack), ...list);
  });
}

/** @param {Scene} scene */
function drawEmpty(scene) {
  if (!scene.services.length && !scene.blind) {
    fill('empty', 'No services yet. In a directory with a Compose file, run ', h('code', '', 'swarm deploy'),
      '. Or start one with ', h('code', '', 'swarm service create --name web --publish 8081:80 IMAGE'));
  } else if (choice.isNarrowed() && !(choice.isPlacement() ? scene.cards.some(c => choice.wants(scene, c))
    : scene.services.some(s => choice.wantsService(scene, s)))) {
    fill('empty', `No ${choice.isPlacement() ? 'task' : 'service'} matches. `, h('button', { class: 'link', 'data-all': '' }, 'Show all'));
  } else {
    fill('empty');
  }
}

/** @param {Scene} scene */
export function draw(scene) {
  const { model, cards, services } = scene, overview = choice.isOverview(scene);
  const down = [...model.nodes.values()].filter(n => n.state === 'down').length;
  const backup = backups.summary(model);
  fill('summary', plural(model.nodes.size, 'node'), down && ', ', down && h('b', 'bad', `${down} down`), ' · ',
    dotted(plural(services.length, 'service'), !scene.blind && `${plural(count(cards, 'running'), 'task')} running`,
      tally(cards.filter(c => c.phase !== 'running' && c.phase !== 'lost')),
      model.hidden && `${plural(model.hidden, 'more task')} not shown`), backup && ' · ', backup);
  fill('tabs', h('button', { 'data-view': '', 'aria-pressed': !choice.isPlacement() }, 'Applications'),
    h('button', { 'data-view': 'placement', 'aria-pressed': choice.isPlacement() }, 'Placement'));
  drawEmpty(scene);
  if (!choice.isPlacement()) {
    fill('views');
    return fill('filters');
  }
  fill('views', h('button', { 'data-view': 'cards', 'aria-pressed': !overview }, 'Cards'),
    h('button', { 'data-view': 'overview', 'aria-pressed': overview }, 'Overview'));
  fill('filters', services.length &&
    h('button', { id: 'all', class: 'chip', 'data-all': '', 'aria-pressed': !choice.isNarrowed() }, 'All services'),
  ...chips(scene));
}

onClick('all', choice.clear);
onClick('service', (what, button) => {
  if (choice.toggle(serviceName(Number(what.split(' ')[1])))) panel.show(what, button);
  else if (panel.shown === what) panel.close();
});
