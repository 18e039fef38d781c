// The parts of which screens consist.
import {rest} from './api.js';
import {el, update} from './dom.js';
import {address} from './format.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {Record<string, string>} Route The fields of the address. */
/** @typedef {(route: Route, signal: AbortSignal) => Child} Screen The signal ends its work. */

/** A place for content that changes. */
export const slot = () => el('div.slot');

/** @param {Record<string, any>} route @param {Child} text */
export const link = (route, text) => el('a', {href: address(route)}, text);

/** @param {Child} title @param {...Child} actions */
export const heading = (title, ...actions) => el('header', {}, el('h1', {}, title), ...actions);

/** @param {string} title @param {...Child} content */
export const card = (title, ...content) =>
  el('section.card', {}, title && el('header', {}, el('h2', {}, title)), ...content);

/** @param {Child} text @param {string} tone good, warn, bad, name or dim */
export const badge = (text, tone = 'dim') => el('span.badge.' + tone, {}, text);

/** @param {Record<string, Child>} values */
export const stats = values => el('dl.card.stats', {}, Object.entries(values).map(
  ([name, value]) => el('div', {}, el('dt', {}, name), el('dd', {}, value))));

/** @param {number} share From 0 to 1. */
export const bar = share => el('svg.bar', {'aria-hidden': true},
  el('rect', {height: '100%', width: `${Math.ceil(100 * (share || 0))}%`}));

/** @param {any} error An error of the API, or anything with a message. */
export function banner(error, tone = 'bad') {
  // An exception is a mistake of the page.
  if (error instanceof Error) console.error(error);
  return el('div.banner.' + tone, {role: tone === 'bad' ? 'alert' : 'status'},
    error.code && el('strong', {}, String(error.code).replace('ERROR_CODE_', '')),
    el('p', {}, error.message), error.hint && el('p', {}, 'Try: ', error.hint));
}

/** @param {string} text */
export function toast(text) {
  const node = el('div.toast', {role: 'status'}, text);
  document.querySelector('.toast')?.remove();
  (document.querySelector('dialog[open]') ?? document.body).append(node);
  setTimeout(() => node.remove(), 6000);
}

/** @param {string} text @param {() => any} action */
export const button = (text, action, classes = '') => el('button.' + classes, {
  type: 'button',
  onclick: async () => {
    try {
      await action();
    } catch (error) {
      showDialog(text, banner(error), el('form', {method: 'dialog'}, el('footer', {}, el('button', {}, 'Close'))));
    }
  },
}, text);

/** @param {string} title @param {...Child} content */
export function showDialog(title, ...content) {
  const dialog = el('dialog', {'aria-label': title, 'onclose': () => dialog.remove()},
    el('div.stack', {}, el('h2', {}, title), ...content));
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** @param {string} text */
export async function copy(text) {
  if (!navigator.clipboard) throw {message: 'browsers copy only on HTTPS and localhost', hint: 'select the text'};
  await navigator.clipboard.writeText(text);
  toast('Copied');
}

/** @param {string} text */
export const command = text => el('div.command', {}, el('code', {}, text), button('Copy', () => copy(text)));

/** @param {string} name @param {BlobPart[]} parts */
export function save(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, {type: 'application/octet-stream'}));
  el('a', {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

/**
 * @param {string} label @param {string} name @param {string | undefined} value
 * @param {Record<string, any>} attributes With `rows`, the field has several lines.
 */
export function field(label, name, value = '', attributes = {}) {
  const control = el(attributes.rows ? 'textarea' : 'input',
    {name, autocomplete: 'off', spellcheck: 'false', ...attributes});
  control.value = value;
  return el('label', {}, el('span', {}, label), control);
}

/** @param {string} label @param {string} name @param {string[][]} options Values and texts. */
export const choice = (label, name, options, chosen = '') => el('label', {}, el('span', {}, label),
  el('select', {name}, options.map(
    ([value, text = value]) => el('option', {value, selected: value === chosen}, text))));

/** @param {string} classes @param {(values: Route) => any} submit @param {...Child} content */
export function form(classes, submit, ...content) {
  const node = el('form.' + classes, {}, ...content);
  node.onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    submit(Object.fromEntries([...node.elements].filter(each => each.name).map(each => [each.name, each.value])));
  };
  return node;
}

/**
 * Changes the address without drawing the screen again.
 * @param {Route} route @param {Route} changes
 */
export function remember(route, changes) {
  history.replaceState(null, '', address(Object.assign(route, changes)));
}

/**
 * A search field that keeps its text in the address.
 * @param {Route} route @param {() => any} draw
 */
export function nameFilter(route, draw) {
  const filter = el('input.grow', {'type': 'search', 'aria-label': 'Filter by name', 'placeholder': 'Filter by name', 'value': route.filter});
  filter.oninput = () => {
    remember(route, {filter: filter.value});
    draw();
  };
  return filter;
}

/**
 * Repeats `load` with pauses of 2 s. Returns the place in which its error appears.
 * @param {AbortSignal} signal @param {() => Promise<any>} load
 * @param {() => void} [onError] Removes what is not known any more.
 */
export function poll(signal, load, onError) {
  const errors = slot();
  (async () => {
    while (!signal.aborted) {
      await load().then(() => update(errors), error => {
        if (signal.aborted) return;
        update(errors, banner(error));
        onError?.();
      });
      await rest(2000);
    }
  })();
  return errors;
}
