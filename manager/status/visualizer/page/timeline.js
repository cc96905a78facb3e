// The timeline of the last hour: one lane for nodes, one for services, and a slider that fetches
// the state at the selected time from the manager.
import { $, fill, h, onClick, patch } from './dom.js';
import { Model } from './model.js';
import { idOf, isOfNode, spanText, subject, tone } from './problems.js';
import { beside } from './stream.js';
import { dotted, time } from './words.js';

const HOUR_MS = 3600000;
const MINUTE_MS = 60000;
const STEP_MS = 10000;
const ASK_MS = 100; // pause between requests while the slider is dragged
const TIMEOUT_MS = 10000;
const NEAR_PX = 4;
const GAP_NOTE = ', according to the Raft log. This manager has no record of the problems at that time.';

const slider = $('slider');
/** @type {{live: () => Model | undefined, show: (past: Model | undefined) => void, draw: () => void}} */
let page;
let wanted = 0; // the selected time; 0 for now
let asked = 0;
let asking = false;
let unanswered = false;

/** @param {import('./model.js').Span} s @param {number} now */
const middle = (s, now) => Math.round((Math.max(s.from, now - HOUR_MS) + (s.to || now)) / 2);
/** @param {Model} live @param {number} at */
const spansAt = (live, at, margin = 0) => live.spans.filter(s => s.from - margin <= at && at < (s.to || Infinity) + margin);

/** Returns the timeline's length and tick interval. A recently started manager gets a shorter timeline.
 * @param {Model} live */
function scale(live) {
  const known = live.clock() - Math.min(live.kept, ...live.spans.map(s => s.from));
  const [length, tick] = known < 6 * MINUTE_MS ? [6, 1] : known < 30 * MINUTE_MS ? [30, 5] : [60, 10];
  return { length: length * MINUTE_MS, tick: tick * MINUTE_MS };
}

/** @param {number} at @returns {Promise<Model | undefined>} */
async function fetchMoment(at) {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), TIMEOUT_MS);
  try {
    const answer = await fetch(beside(`past.json?at=${at}`), { signal: controller.signal });
    return new Model(await answer.json(), true);
  } catch {
    return undefined;
  }
}

/** Sends one request at a time, until the displayed state matches the selected time. */
async function ask() {
  asking = true;
  while (wanted && asked !== wanted) {
    asked = wanted;
    const past = await fetchMoment(asked);
    unanswered = !past;
    if (wanted) page.show(past);
    await new Promise(go => setTimeout(go, ASK_MS));
  }
  asking = false;
}

/** @param {number} at time in ms; now or later selects the live state @returns {boolean} whether it changed */
export function goTo(at) {
  const live = page.live(), was = wanted;
  if (!live) return false;
  const now = live.clock();
  wanted = at > now - 500 ? 0 : Math.round(Math.max(at, live.kept, now - HOUR_MS));
  if (!wanted || unanswered) asked = 0;
  if (!wanted) page.show(undefined); else page.draw();
  if (wanted && !asking) ask();
  return wanted !== was;
}

/** The pointer snaps to problems that are only a few pixels wide.
 * @param {PointerEvent} e */
function onPointer(e) {
  const live = page.live(), box = slider.getBoundingClientRect();
  if (!live) return;
  const now = live.clock(), pixel = scale(live).length / box.width, margin = NEAR_PX * pixel;
  const at = now - (box.right - e.clientX) * pixel;
  const near = spansAt(live, at, margin), brief = near.find(s => s.to && s.to - s.from < 2 * margin);
  slider.title = [time(at), ...near.map(spanText)].join('\n');
  if (e.type === 'pointerdown' && e.button === 0) slider.setPointerCapture(e.pointerId);
  if (slider.hasPointerCapture(e.pointerId)) goTo(brief && at < now ? middle(brief, now) : at);
}

/** @param {KeyboardEvent} e */
function onKey(e) {
  const live = page.live();
  if (!live || e.altKey || e.metaKey) return;
  const now = live.clock(), at = wanted || now, step = e.shiftKey ? 6 * STEP_MS : STEP_MS;
  const marks = live.spans.map(s => middle({ ...s, to: s.to || s.from + 2000 }, now));
  /** @type {Record<string, number>} */
  const targets = {
    ArrowLeft: at - step, ArrowDown: at - step, ArrowRight: at + step, ArrowUp: at + step, Home: 0, End: now,
    PageDown: Math.max(...marks.filter(m => m < at)), PageUp: Math.min(...marks.filter(m => m > at)),
  };
  if (!(e.key in targets)) return;
  e.preventDefault();
  goTo(targets[e.key]);
}

/** @param {typeof page} owner */
export function start(owner) {
  page = owner;
  slider.addEventListener('pointerdown', onPointer);
  slider.addEventListener('pointermove', onPointer);
  slider.addEventListener('keydown', onKey);
  onClick('moment', at => { slider.focus(); goTo(Number(at)); });
}

/** Returns the labels of one lane. Severe spans that overlap share a label.
 * @param {Model} live @param {boolean} ofNode @param {number} begin the time at the left edge */
function labels(live, ofNode, begin) {
  /** @type {{from: number, to: number, names: Set<string>}[]} */
  const all = [];
  for (const s of [...live.spans].sort((a, b) => a.from - b.from)) {
    const to = s.to || live.clock(), last = all[all.length - 1];
    if (tone(s) !== 'bad' || isOfNode(s) !== ofNode || to <= begin) continue;
    if (last && s.from < last.to) {
      last.to = Math.max(last.to, to);
      last.names.add(subject(s));
    } else {
      all.push({ from: Math.max(s.from, begin), to, names: new Set([subject(s)]) });
    }
  }
  return all;
}

/** @param {Model} live @param {Model} shown */
export function draw(live, shown) {
  const now = live.clock(), { length, tick } = scale(live), begin = now - length;
  /** @param {number} ms */
  const share = ms => `${Math.max(0, Math.min(100, ms / length * 100)).toFixed(1)}%`;
  const ticks = [0, 1, 2, 3, 4, 5].map(i => now - now % tick - i * tick).filter(at => at > begin + tick / 2);
  patch(slider, [
    h('span', { class: 'kept', style: `width: ${share(now - live.kept)}` }),
    wanted && h('span', { class: 'thumb', style: `right: ${share(now - wanted)}` }),
    ...ticks.map(at => h('span', { key: at, class: 'tick', style: `right: ${share(now - at)}` }, time(at).slice(0, 5))),
    ...live.spans.filter(s => (s.to || now) > begin).map(s => h('span', {
      key: `${idOf(s)} ${s.from}`, class: `span ${isOfNode(s) ? 'of-node' : 'of-service'} ${tone(s)}`,
      style: `right: ${share(now - (s.to || now))}; width: ${share((s.to || now) - Math.max(s.from, begin))}`,
    }, s.kind === 'gap' && (s.to || now) - s.from > tick / 3 && 'no record')),
    ...[true, false].flatMap(ofNode => labels(live, ofNode, begin).filter(l => l.to - l.from > tick / 3).map(l => h('span', {
      class: `span-label ${ofNode ? 'of-node' : 'of-service'}`, style: `right: ${share(now - l.to)}; width: ${share(l.to - l.from)}`,
    }, [...l.names].join(', ')))),
  ]);
  const text = wanted ? dotted(time(wanted), ...spansAt(live, wanted).map(spanText)) : 'now';
  if (slider.getAttribute('aria-valuetext') !== text) {
    slider.setAttribute('aria-valuetext', text);
    slider.setAttribute('aria-valuenow', String(wanted && Math.round((wanted - now) / 1000)));
  }
  const inGap = spansAt(live, wanted).some(s => s.kind === 'gap');
  fill('then', wanted && h('p', '', shown.moment ? `As it was at ${time(shown.moment)}${inGap ? GAP_NOTE : ''}`
    : unanswered ? 'The manager does not answer. This is the latest that is known.' : 'Asking the manager…'),
  wanted && h('button', { class: 'small', 'data-moment': Infinity }, 'Back to now'));
}
