// Creates elements. Every string becomes a text node, never markup.

/** @typedef {Node | string | number | null | undefined | false} Leaf */
/** @typedef {Leaf | Leaf[] | (Leaf | Leaf[])[]} Child */

const DRAWN = ['svg', 'path', 'rect'];
// Control characters, and those that are invisible or reorder text.
export const UNSEEN = /([\p{Cc}\p{Bidi_Control}\u00ad\u200b\u2028\u2029\u2060\ufeff]+)/gu;
/** @type {Record<string, string>} */
const ESCAPES = {'\n': '\\n', '\r': '\\r', '\t': '\\t'};

/** @param {string} text */
export function escaped(text) {
  return text.replace(UNSEEN, run => [...run].map(each => ESCAPES[each] ??
    '\\u' + each.charCodeAt(0).toString(16).padStart(4, '0')).join(''));
}

/**
 * @param {string} text
 * @param {boolean} lines Whether line feeds and tabs keep their effect.
 */
export function textNodes(text, lines = false) {
  const nodes = new DocumentFragment();
  const parts = text.split(UNSEEN);
  /** @param {string} part */
  const shown = part => lines ? part.replace(/[^\n\t]+/g, escaped) : escaped(part);
  // Too many elements would stall the page.
  if (parts.length > 5000) return new Text(shown(text));
  for (const part of parts) {
    nodes.append(shown(part) === part ? part : el('span.escape', {}, new Text(shown(part))));
  }
  return nodes;
}

/**
 * @param {string} selector A tag and its classes, such as "div.card".
 * @param {Record<string, any>} attributes Functions are event handlers.
 * @param {...Child} children
 * @returns {any}
 */
export function el(selector, attributes = {}, ...children) {
  const [tag, ...classes] = selector.split('.');
  const node = DRAWN.includes(tag) ?
    document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
  node.classList.add(...classes.filter(Boolean));
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') Object.assign(node, {[name]: value});
    else if (value !== false && value != null) node.setAttribute(name, value);
  }
  for (const child of children.flat(2)) {
    if (child instanceof Node) node.append(child);
    else if (child !== false && child != null && child !== '') node.append(textNodes(String(child)));
  }
  return node;
}

/** @param {any} old @param {any} fresh */
function patchChildren(old, fresh) {
  const [before, after] = [[...old.childNodes], [...fresh.childNodes]];
  before.slice(after.length).forEach(node => node.remove());
  after.forEach((node, i) => {
    const kept = before[i];
    if (!kept) return old.append(node);
    if (!kept.cloneNode().isEqualNode(node.cloneNode())) return kept.replaceWith(node);
    kept.onclick = node.onclick;
    patchChildren(kept, node);
  });
}

/**
 * Replaces the children but keeps equal nodes, so that a poll takes neither the
 * focus nor the selection. Do not use the given nodes afterwards.
 * @param {Element} parent @param {...Child} children
 */
export function update(parent, ...children) {
  patchChildren(parent, el('div', {}, ...children));
}
