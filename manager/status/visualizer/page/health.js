// How the manager's word for the health of a service is displayed. The words are explained in health.h.
import { glyph, h } from './dom.js';
import { dotted, duration } from './words.js';

/** @typedef {import('./model.js').Service} Service */
/** @typedef {import('./scene.js').Scene} Scene */

/** From good to bad, as in health.h, each with its symbol.
 * @type {Record<string, string>} */
const GLYPHS = {
  idle: 'stopping', complete: 'complete', working: 'running', updating: 'starting', starting: 'starting',
  unknown: 'unknown', degraded: 'failed', failing: 'failed',
};
export const HEALTHS = Object.keys(GLYPHS);

export const rank = (health = 'unknown') => HEALTHS.indexOf(health);
export const hasFailed = (health = '') => rank(health) >= rank('degraded');
export const isSettled = (health = 'unknown') => rank(health) <= rank('working');
export const mark = (health = 'unknown') => h('span', `health is-${health}`, glyph(GLYPHS[health] || 'unknown'));

/** @param {import('./model.js').Model} model @param {number} key of a job with a schedule */
export function lastSuccess(model, key) {
  const at = model.services.get(key)?.succeeded;
  return at ? `last success ${duration(model.clock() - at)} ago` : 'no success yet';
}

/** Returns "2/3" or "stopped". A past state has no health, so its running tasks are counted.
 * @param {Scene} scene @param {Service} s */
export function amount(scene, s) {
  const health = scene.health(s), isJob = s.mode.endsWith('-job');
  if (s.stopped) return 'stopped';
  if (health === 'complete') return 'completed';
  if (s.schedule) return dotted(scene.running(s) && `${scene.running(s)} running`, lastSuccess(scene.model, s.key));
  if (isJob || (!s.health && s.mode === 'global')) return `${scene.running(s)} running`;
  return `${scene.blind ? '?' : scene.running(s)}/${s.wanted ?? s.replicas ?? 0}`;
}

/** Returns the stacks with their services. In both lists, those that have failed come first.
 * @param {Scene} scene @returns {[string, Service[]][]} */
export function worstFirst(scene) {
  /** @param {Service | undefined} s */
  const weight = s => s?.health && hasFailed(s.health) ? rank(s.health) : 0;
  /** @type {[string, Service[]][]} */
  const stacks = [...scene.byStack].map(([name, list]) => [name, [...list].sort((a, b) => weight(b) - weight(a))]);
  /** @param {string} name */
  const deployFailed = name => Number(/^(failed|withdraw)/.test(scene.stacks.get(name)?.state || ''));
  return stacks.sort(([x, [a]], [y, [b]]) => weight(b) - weight(a) || deployFailed(y) - deployFailed(x));
}
