// Notifications for users who are not looking at the page: the tab's title and icon, screen reader
// announcements, and a summary of what happened while the tab was hidden.
import { $, fill, h, onClick } from './dom.js';
import { earlyFailures, idOf, kindOf, predicate, spanText, subject, tone } from './problems.js';
import { FAILED } from './scene.js';
import { cause, dotted, duration, plural } from './words.js';

/** @typedef {import('./model.js').Model} Model */

const SPEAK_MS = 2000; // announcements within this interval are combined
const SPOKEN_MAX = 4;
const MISSED_MAX = 6;

/** @type {Map<string, import('./model.js').Problem>} */
let announced = new Map();
/** @type {string[]} */
let unsaid = [];
let speaking = false;
let wasLost = false;
let leftAt = 0; // when the tab was hidden, by the manager's clock; 0 while it is visible
/** @type {Map<number, string>} the last change or failure of each node and service since then */
const missed = new Map();

function speak() {
  speaking = unsaid.length > 0;
  if (!speaking) return;
  const more = unsaid.splice(SPOKEN_MAX).length;
  $('live').textContent = unsaid.join('. ') + (more ? `. And ${more} more` : '');
  unsaid = [];
  setTimeout(speak, SPEAK_MS);
}

/** @param {string[]} sentences */
export function say(...sentences) {
  unsaid.push(...sentences);
  if (!speaking) speak();
}

/** @param {string} mark the number of problems, "?" if disconnected, or '' if there are none */
function setTab(mark) {
  const title = mark ? `(${mark}) swarm` : 'swarm';
  if (document.title === title) return;
  document.title = title;
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">
    <rect width="32" height="32" rx="8" fill="${mark === '?' ? '#545d69' : '#d92d20'}"/>
    <text x="16" y="24" font-family="sans-serif" font-size="22" font-weight="700" text-anchor="middle"
      fill="#fff">${mark.length > 2 ? '99' : mark}</text></svg>`;
  $('icon').setAttribute('href', mark ? `data:image/svg+xml,${encodeURIComponent(svg)}` : 'icon.svg');
}

/** @param {Model} model */
function showMissed(model) {
  const spans = model.spans.filter(s => (s.to || s.from) >= leftAt).reverse();
  const items = [
    ...spans.map(s => h('button', { class: `link ${tone(s)}`, 'data-moment': (s.from + (s.to || model.clock())) / 2 },
      spanText(s))),
    ...[...missed].filter(([key]) => !spans.some(s => s.key === key)).map(([, text]) => text),
  ];
  if (!items.length) return;
  const more = items.splice(MISSED_MAX).length;
  fill('away', h('b', '', `While you were away (${duration(model.clock() - leftAt)})`),
    h('ul', '', ...items.map(item => h('li', '', item)), more && h('li', '', plural(more, 'other'))),
    h('button', { class: 'small', 'data-dismiss': '' }, 'Dismiss'));
}

/** Called after each message, and when the tab is hidden or shown.
 * @param {Model} model @param {boolean} lost */
export function update(model, lost) {
  const now = new Map(model.problems.map(p => [idOf(p), p]));
  if (lost !== wasLost) say(lost ? 'Connection lost' : 'Connected again');
  say(...[...now].filter(([id]) => !announced.has(id)).map(([, p]) => `${subject(p)} ${predicate(model, p)}`),
    ...[...announced].filter(([id]) => !now.has(id)).map(([, p]) => `${subject(p)} ${kindOf(p).over}`));
  announced = now;
  wasLost = lost;
  setTab(lost ? '?' : String(model.problems.filter(p => !p.until).length + earlyFailures(model).length || ''));

  if (document.hidden) leftAt ||= model.clock();
  if (!leftAt) return;
  for (const c of [...model.log].reverse()) {
    if (c.at < leftAt || (c.kind === 'task' && !FAILED.has(c.to))) continue;
    missed.set(c.service || c.key, dotted(`${c.name || c.kind} ${c.to}`, cause(c)));
  }
  if (!document.hidden) showMissed(model);
}

/** Called when a message arrives while the tab is visible. By then even a suspended tab has caught up. */
export function caughtUp() {
  leftAt = 0;
  missed.clear();
}

onClick('dismiss', () => { caughtUp(); fill('away'); });
