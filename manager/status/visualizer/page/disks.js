// The meters of a node's file systems. The fields are explained in state.h.
import { h } from './dom.js';
import { size } from './words.js';

/** @typedef {{path: string, size?: number, free?: number, inodes?: number, freeInodes?: number}} Disk */

const NEARLY_FULL = 90; // percent; the default of disk-warning-threshold

/** Rounds up, as df(1) does. */
const percent = (all = 0, free = 0) => all ? 100 - Math.floor(free * 100 / all) : 0;
/** @param {Disk} d */
const fullness = d => Math.max(percent(d.size, d.free), percent(d.inodes, d.freeInodes));

/** @param {Disk} d */
function text(d) {
  if (!d.size) return 'cannot be measured';
  if (fullness(d) > percent(d.size, d.free)) return `${fullness(d)}% of the inodes used`;
  return `${fullness(d)}% used, ${size(d.free || 0)} free of ${size(d.size)}`;
}

/** @param {Disk} d @param {boolean} named */
const meter = (d, named) => h('div', !d.size || fullness(d) >= NEARLY_FULL ? 'meter disk over' : 'meter disk',
  h('span', 'label', named ? `Disk ${d.path}` : 'Disk'), h('span', 'value', text(d)),
  h('span', { class: 'bar', 'aria-hidden': true }, h('span', { class: 'used', style: `width: ${fullness(d)}%` })));

/** @param {Disk[]} disks */
export const all = disks => disks.map(d => meter(d, true));

/** The meter of a file system that cannot be measured, or else of the fullest.
 * @param {Disk[]} disks */
export const worst = disks => [...disks].sort((a, b) => Number(!b.size) - Number(!a.size) || fullness(b) - fullness(a))
  .slice(0, 1).map(d => meter(d, false));
