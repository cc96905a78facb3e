// The first part of the view of the applications: what fails, each with its reason and its remedy.
import * as choice from './choice.js';
import { command, fill, glyph, h, link } from './dom.js';
import * as full from './full.js';
import { amount } from './health.js';
import { serviceName } from './model.js';
import { earlyFailures, idOf, kindOf, predicate, remedy, sorted, subject, target, toneIn } from './problems.js';
import { groups } from './scene.js';
import * as why from './why.js';
import { dotted, quoted } from './words.js';

/** @typedef {import('./model.js').Problem} Problem */
/** @typedef {import('./scene.js').Scene} Scene */

const IN_FULL = 4; // each needs a report of the manager; the others have one line

/** @param {Scene} scene @param {number} key @param {Problem[]} list empty for a service without a problem
 * @param {boolean} inFull */
function item(scene, key, list, inFull) {
  const { model } = scene, s = model.services.get(key), [first] = list;
  const tone = (first ? list.some(p => toneIn(scene, p) === 'bad') : scene.isUnavailable(key)) ? 'bad' : 'mild';
  const route = s?.routes?.find(r => r.problem), isOver = first && list.every(p => scene.hasRecovered(p));
  const says = first ? list.map(p => h('span', { key: idOf(p) }, predicate(model, p)))
    : [s && h('span', '', dotted(s.health, `${amount(scene, s)} running`, route && `${route.name}: ${route.problem}`))];
  return h('li', { key, class: tone },
    h('p', 'headline', glyph(first ? kindOf(first).glyph : 'failed'),
      h('b', '', s ? link(`service ${key}`, serviceName(key)) : link(target(model, first), subject(first))),
      h('span', 'what', ...says)),
    inFull && !isOver && h('div', 'explained',
      s && !scene.blind && why.brief(model, key),
      first && h('p', 'remedy', remedy(first)),
      s && !full.isGranted() && command(`swarm service why ${quoted(serviceName(key))}`)));
}

/** @param {Scene} scene */
export function draw(scene) {
  if (choice.isPlacement()) return fill('attention');
  const { model } = scene, byObject = groups(sorted(scene), p => p.key);
  for (const s of earlyFailures(model)) byObject.set(s.key, []);
  /** @param {[number, Problem[]]} entry */
  const weight = ([key, [p]]) => p?.kind === 'cut' || p?.kind === 'down' ? 2 : Number(scene.isUnavailable(key));
  const wanted = [...byObject].filter(([key, list]) => {
    const s = model.services.get(key);
    return s ? choice.wantsService(scene, s) : choice.finds(subject(list[0]), predicate(model, list[0]));
  }).sort((a, b) => weight(b) - weight(a));
  fill('attention', ...wanted.map(([key, list], i) => item(scene, key, list, i < (choice.phone.matches ? 1 : IN_FULL))));
}
