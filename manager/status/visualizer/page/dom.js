// A minimal virtual DOM. Modules describe their content with h(), and patch() applies the
// differences. Elements are reused, which preserves focus, selection and scrolling. A string is
// always text, never markup.

/** @typedef {Record<string, string | number | boolean | undefined>} Attributes */
/** @typedef {{tag: string, attributes: Attributes, children: Child[]}} Shape */
/** @typedef {Shape | string | false | 0 | null | undefined} Child falsy values are omitted */

/** @type {WeakMap<Node, {key: string, attributes: Attributes}>} */
const written = new WeakMap();

/** @param {string} id */
export const $ = id => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * @param {string} tag
 * @param {Attributes | string} attributes or just the class; `key` distinguishes siblings
 * @param {Child[]} children
 * @returns {Shape}
 */
export function h(tag, attributes, ...children) {
  if (typeof attributes === 'string') attributes = { class: attributes || undefined };
  return { tag, attributes, children };
}

/** @param {Shape | string} shape */
function create(shape) {
  if (typeof shape === 'string') return document.createTextNode(shape);
  if (shape.tag !== 'svg' && shape.tag !== 'use') return document.createElement(shape.tag);
  return document.createElementNS('http://www.w3.org/2000/svg', shape.tag);
}

/** @param {HTMLElement} e @param {Attributes} was @param {Attributes} is */
function setAttributes(e, was, is) {
  for (const name in was) if (is[name] === undefined && was[name] !== undefined) e.removeAttribute(name);
  for (const name in is) {
    if (name === 'key' || is[name] === was[name] || is[name] === undefined) continue;
    // the Content-Security-Policy forbids the style attribute
    if (name === 'style') e.style.cssText = String(is[name]);
    else e.setAttribute(name, String(is[name]));
  }
}

/** @param {Child} child @param {number} place */
function keyOf(child, place) {
  if (!child) return '';
  if (typeof child === 'string') return `@${place}`;
  return `${child.tag} ${child.attributes.key ?? `@${place}`}`;
}

/** Makes these the children of parent.
 * @param {Element} parent @param {Child[]} children */
export function patch(parent, children) {
  const keys = children.map(keyOf);
  /** @type {Map<string | undefined, ChildNode | null>} */
  const kept = new Map(keys.map(key => [key, null]));
  for (let node = parent.firstChild; node;) {
    const key = written.get(node)?.key, after = node.nextSibling;
    if (kept.has(key)) kept.set(key, node); else node.remove();
    node = after;
  }
  let next = parent.firstChild;
  children.forEach((child, i) => {
    if (!child) return;
    const node = kept.get(keys[i]) || create(child);
    if (node === next) next = node.nextSibling; else parent.insertBefore(node, next);
    if (typeof child !== 'string') {
      const e = /** @type {HTMLElement} */ (node);
      setAttributes(e, written.get(node)?.attributes || {}, child.attributes);
      if (child.children.length || e.firstChild) patch(e, child.children);
    } else if (node.nodeValue !== child) {
      node.nodeValue = child;
    }
    written.set(node, { key: keys[i], attributes: typeof child === 'string' ? {} : child.attributes });
  });
}

/** Like patch(), for the element with this id. The element is hidden while it is empty.
 * @param {string} id @param {Child[]} children */
export function fill(id, ...children) {
  patch($(id), children);
  $(id).toggleAttribute('hidden', !children.some(Boolean));
}

/** Returns the closest ancestor of the event's target that matches the selector.
 * @param {Event} e @param {string} selector @returns {HTMLElement | null} */
export const within = (e, selector) => e.target instanceof Element ? e.target.closest(selector) : null;

/** @param {string} name of a data attribute @param {(value: string, e: HTMLElement) => void} act */
export function onClick(name, act) {
  document.addEventListener('click', event => {
    const e = within(event, `[data-${name}]`);
    if (e) act(e.dataset[name] || '', e);
  });
}

/** @param {string} name of a symbol in index.html */
export const glyph = name => h('svg', { class: `glyph ${name}`, 'aria-hidden': true }, h('use', { href: `#g-${name}` }));

/** @param {string} what an item of the details panel @param {Child[]} text */
export const link = (what, ...text) => h('button', { class: 'link', 'data-show': what }, ...text);

/** @param {string} text */
export const command = text => h('p', 'command', h('code', '', text),
  h('button', { class: 'small', 'data-copy': '', 'aria-label': 'Copy the command' }, 'Copy'));
