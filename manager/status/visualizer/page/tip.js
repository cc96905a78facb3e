// The tooltip of a task's card or square, shown on hover or keyboard focus.
import { taskFacts } from './details.js';
import { $, fill, h, within } from './dom.js';
import { colour } from './model.js';
import { cause, dotted } from './words.js';

const tip = $('details'), board = $('board');
/** @type {import('./scene.js').Scene | undefined} */
let scene;
/** @type {HTMLElement | null} */
let owner = null;
let timer = 0;

/** @param {HTMLElement} near */
function place(near) {
  const r = near.getBoundingClientRect(), { width, height } = tip.getBoundingClientRect();
  const { clientWidth, clientHeight } = document.documentElement;
  tip.style.left = `${Math.max(8, Math.min(r.left, clientWidth - width - 8))}px`;
  tip.style.top = `${r.bottom + height + 6 <= clientHeight ? r.bottom + 6 : Math.max(8, r.top - height - 6)}px`;
}

/** @param {import('./scene.js').Scene | undefined} latest */
export function draw(latest) {
  scene = latest;
  const id = owner?.isConnected && owner.getAttribute('aria-expanded') !== 'true' && owner.dataset.stop;
  const c = id && scene?.cards.find(card => card.id === id);
  if (!scene || !owner || !c) return fill('details');
  const brief = tip.classList.toggle('brief', board.classList.contains('overview'));
  fill('details', h('p', 'title', h('span', `swatch ${colour(c.task.service)}`), h('b', '', c.name)),
    brief ? h('p', '', dotted(c.state, scene.model.nodeName(c.node), cause(c))) : taskFacts(scene, c.task, c.state, false));
  place(owner);
}

/** @param {HTMLElement | null} task */
function show(task) {
  clearTimeout(timer);
  owner = task;
  draw(scene);
}

/** @param {HTMLElement | null} task @param {number} ms */
function showSoon(task, ms) {
  clearTimeout(timer);
  timer = setTimeout(() => show(task), ms);
}

/** @returns {boolean} whether the tooltip was visible */
export function hide() {
  const was = !tip.hidden;
  show(null);
  return was;
}

document.addEventListener('pointerover', e => {
  const task = within(e, '.task');
  if (e.pointerType === 'touch' || within(e, '#details')) clearTimeout(timer);
  else if (task || !owner?.matches(':focus-visible')) showSoon(task, task && owner ? 40 : 200);
});
board.addEventListener('focusin', e => show(within(e, '.task:focus-visible')));
board.addEventListener('focusout', hide);
board.addEventListener('click', hide);
addEventListener('scroll', () => draw(scene), { passive: true });
