// The HTTPS routes of a service and their certificates. The fields are explained in routes.h.
import { cuttable, h } from './dom.js';
import { plural } from './words.js';

/** @typedef {{name: string, issuer?: string, expires?: number, problem?: string}} Route */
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

/** Returns "shop.example.com +2", or '' for a service without routes.
 * @param {Service} s */
export const summary = ({ routes, routeCount = 0 }) =>
  routes ? routes[0].name + (routeCount > 1 ? ` +${routeCount - 1}` : '') : '';

/** @param {Model} model @param {Service} s */
export const ofService = (model, { routes = [], routeCount = 0 }) => routeCount > 0 &&
  h('div', '', h('h3', '', 'Routes'), h('ul', 'routes',
    ...routes.map(r => h('li', '', h('b', '', cuttable(r.name)),
      (r.expires || !r.problem) && h('span', 'certificate', certificate(model, r)),
      r.problem && h('span', 'bad', r.problem))),
    routeCount > routes.length && h('li', '', `${plural(routeCount - routes.length, 'more route')} in “swarm route ls”`)));
