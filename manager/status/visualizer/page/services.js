// The summary line, and a filter button for each service.
import * as backups from './backups.js';
import * as choice from './choice.js';
import { cuttable, fill, h, onClick } from './dom.js';
import { colour, serviceName } from './model.js';
import * as panel from './panel.js';
import { lastSuccess } from './problems.js';
import * as routes from './routes.js';
import { count, isBad, isJob, tally } from './scene.js';
import { holderName } from './volumes.js';
import { dotted, plural, shortImage } from './words.js';

/** @typedef {import('./scene.js').Scene} Scene */

/** Returns "data on node2", or '' if no volume of the service belongs to one node.
 * @param {Scene} scene @param {import('./model.js').Service} s */
function dataText({ model }, s) {
  const held = (s.volumes || []).filter(v => v.node), nodes = new Set(held.map(v => v.node)).size;
  return nodes ? `data on ${nodes > 1 ? plural(nodes, 'node') : holderName(model, held[0])}` : '';
}

/** @param {Scene} scene @param {import('./model.js').Service} s */
function countText(scene, s) {
  const cards = scene.byService.get(s.key) || [], running = count(cards, 'running');
  if (s.stopped) return 'stopped';
  const completed = cards.length > 0 && count(cards, 'complete') === cards.length;
  if (!isJob(s) && !completed) return `${scene.blind ? '?' : running}/${scene.wanted(s)}`;
  return dotted(running && `${running} running`,
    s.schedule ? lastSuccess(scene.model, s.key) : `${count(cards, 'complete')}/${scene.wanted(s)} completed`);
}

/** @param {Scene} scene @param {import('./model.js').Service} s */
function chip(scene, s) {
  const name = serviceName(s.key), cards = scene.byService.get(s.key) || [], pressed = choice.services.has(name);
  if (!pressed && !choice.finds(name) && !cards.some(c => choice.wants(scene, c))) return null;
  const bad = dotted(tally(cards.filter(c => isBad(c) && c.look === c.phase)),
    scene.diverged.has(s.key) && 'data left behind');
  const failed = bad || scene.isUnavailable(s.key);
  const progress = scene.progress(s);
  const n = dotted(countText(scene, s), bad);
  const data = dataText(scene, s);
  const ports = dotted(routes.summary(s), (s.ports || []).map(p => p.replace('/tcp', '')).join(' '));
  const update = progress && dotted(s.canary ? 'awaits promotion' : s.update, progress, shortImage(s.image));
  return h('button', {
    key: s.key, class: `chip ${colour(s.key)}${failed ? ' failed' : ''}${s.stopped ? ' stopped' : ''}`, 'data-service': `service ${s.key}`,
    'aria-pressed': pressed, 'aria-label': dotted(name, n, ports, data, update),
  }, h('span', 'swatch'), h('span', 'name', cuttable(name)), h('span', 'n', n), ports && h('span', 'ports', ports),
  data && h('span', 'data', data), update && h('span', s.update?.endsWith('paused') && !s.canary ? 'update mild' : 'update', update));
}

/** @param {Scene} scene */
function drawEmpty(scene) {
  if (!scene.services.length && !scene.blind) {
    fill('empty', 'No services yet. Start one: ',
      h('code', '', 'swarm service create --name web --replicas 3 --publish 8081:80 IMAGE'));
  } else if (choice.isNarrowed() && !scene.cards.some(c => choice.wants(scene, c))) {
    fill('empty', 'No task matches. ', h('button', { class: 'link', 'data-all': '' }, 'Show all'));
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
  fill('views', h('button', { 'data-view': 'cards', 'aria-pressed': !overview }, 'Cards'),
    h('button', { 'data-view': 'overview', 'aria-pressed': overview }, 'Overview'));
  fill('filters', services.length &&
    h('button', { id: 'all', class: 'chip', 'data-all': '', 'aria-pressed': !choice.isNarrowed() }, 'All services'),
  ...services.map(s => chip(scene, s)));
  drawEmpty(scene);
}

onClick('all', choice.clear);
onClick('service', (what, button) => {
  if (choice.toggle(serviceName(Number(what.split(' ')[1])))) panel.show(what, button);
  else if (panel.shown === what) panel.close();
});
