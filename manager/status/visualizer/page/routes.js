// The HTTPS routes of a service and their certificates. The fields are explained in state.c.
import { h } from './dom.js';
import { plural } from './words.js';

/** @typedef {{name: string, issuer?: string, expires?: number, problem?: string, plain?: number}} Route */
/** @typedef {import('./model.js').Model} Model */
/** @typedef {import('./model.js').Service} Service */

/** @type {Record<string, string>} */
const ISSUERS = {
  acme: 'Certificate by ACME',
  cluster: 'Certificate of the cluster’s CA',
  added: 'Added certificate',
  removed: 'Removed certificate',
};

/** @param {Model} model @param {Route} r */
function certificate(model, { issuer = '', expires }) {
  if (issuer === 'temporary') return 'Temporary certificate, which browsers reject';
  if (issuer === 'default') return 'An added or wildcard certificate, or else one that browsers reject';
  if (!expires) return 'No certificate';
  const date = new Date(expires).toISOString().slice(0, 10);
  return `${ISSUERS[issuer] || issuer}, ${expires > model.clock() ? 'valid until' : 'expired on'} ${date}`;
}

/** Returns a link, unless the name has a wildcard or is that of an invalid label.
 * @param {Route} r */
export const address = r => /^[\w.-]+(\/|$)/.test(r.name) && !r.name.startsWith('swarm.route')
  ? outward(`http${r.plain ? '' : 's'}://${r.name}`) : h('span', '', r.name);
/** @param {string} href */
const outward = href => h('a', { href, target: '_blank', rel: 'noreferrer' }, href);

/** Returns the published ports. A TCP port that other machines can reach is a link to a node that has a task.
 * @param {import('./scene.js').Scene} scene @param {Service} s */
export function ports(scene, s) {
  const task = scene.byService.get(s.key)?.find(c => c.phase === 'running');
  const addr = scene.model.nodes.get(task?.node || 0)?.addr || '';
  return (s.ports || []).map(text => {
    const [, ip, port] = /^(?:([\d.]+|\[[\da-f:]+\]):)?([1-9]\d*)→\d+\/tcp$/.exec(text) || [];
    const host = ip && ip !== '0.0.0.0' && ip !== '[::]' ? ip : addr.includes(':') ? `[${addr}]` : addr;
    const isLink = port && /^(?!127\.|\[::1\])[\da-f.:[\]]+$/.test(host);
    return isLink ? outward(port === '443' ? `https://${host}` : `http://${host}:${port}`) : h('span', 'hint', `port ${text}`);
  });
}

/** Returns "shop.example.com +2", or '' for a service without routes.
 * @param {Service} s */
export const summary = ({ routes, routeCount = 0 }) =>
  routes ? routes[0].name + (routeCount > 1 ? ` +${routeCount - 1}` : '') : '';

/** @param {Model} model @param {Service} s */
export const ofService = (model, { routes = [], routeCount = 0 }) => routeCount > 0 &&
  h('div', '', h('h3', '', 'Routes'), h('ul', 'routes',
    ...routes.map(r => h('li', '', h('b', '', address(r)),
      (r.expires || !r.problem) && h('span', 'certificate', certificate(model, r)),
      r.problem && h('span', 'bad', r.problem))),
    routeCount > routes.length && h('li', '', `${plural(routeCount - routes.length, 'more route')} in “swarm route ls”`)));
