// Formatting of times, amounts and names.

export const order = new Intl.Collator('en', { numeric: true, sensitivity: 'base' });
const TIME = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' });

/** "14:05:09", local time.
 * @param {number} ms */
export const time = ms => TIME.format(ms);
/** @param {number} n @param {string} one */
export const plural = (n, one) => `${n} ${one}${n === 1 ? '' : 's'}`;
/** Joins the parts that are not falsy.
 * @param {unknown[]} parts */
export const dotted = (...parts) => parts.filter(Boolean).join(' · ');
/** @param {number} n billionths of a CPU */
export const cpus = n => `${+(n / 1e9).toFixed(n < 1e8 ? 2 : 1)}`;
/** Returns the name of the image of a task or service, with the beginning of its digest: a build keeps its tag.
 * @param {{image?: string, digest?: string}} owner */
export const fullImage = ({ image = 'no image', digest }) =>
  (digest ? `${image}@${digest}` : image).replace(/@sha256:(\w{7})\w*/, '@$1');
/** Likewise with only the last path component.
 * @param {{image?: string, digest?: string}} owner */
export const imageOf = owner => fullImage(owner).replace(/.*\//, '');
/** Quotes a string as one shell argument.
 * @param {string} s */
export const quoted = s => /^[\w.-]+$/.test(s) ? s : `'${s.replaceAll("'", "'\\''")}'`;

/** @param {number} ms */
export function duration(ms) {
  const s = Math.max(0, Math.floor(ms / 1000));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 172800) return `${Math.floor(s / 3600)} h`;
  return `${Math.floor(s / 86400)} d`;
}

/** Returns a unit that suits the total, and a function that formats amounts in it.
 * @param {number} all bytes */
export function memory(all) {
  const [unit, by] = all >= 2 ** 40 ? ['TiB', 2 ** 40] : all >= 2 ** 30 ? ['GiB', 2 ** 30] : ['MiB', 2 ** 20];
  /** @param {number} n */
  const show = n => `${+(n / by).toFixed(n / by < 1 ? 2 : n / by < 100 ? 1 : 0)}`;
  return { unit: ` ${unit}`, show };
}

/** @param {number} bytes */
export const size = bytes => memory(bytes).show(bytes) + memory(bytes).unit;

/** Why an attempt ended, in short: "exit 137: out of memory".
 * @param {{error?: string}} attempt */
export const cause = ({ error = '' }) =>
  error.replace(/^task: non-zero exit \((\d+)\)/, 'exit $1').replace(/^task: /, '');

/** Strips terminal control sequences (ECMA-48 section 5.4) from a program's output.
 * @param {string} s */
export const plain = s => s.replace(/\x1b\[[0-?]*[ -/]*[@-~]/g, '').replace(/\r\n?/g, '\n').trimEnd();
