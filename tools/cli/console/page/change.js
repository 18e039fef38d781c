// The dialog of every change: first a preview with the equal command, then the change.
import {session} from './api.js';
import {el, escaped} from './dom.js';
import {address} from './format.js';
import {banner, button, command, field, form, showDialog, slot, toast} from './widgets.js';

/**
 * @typedef {object} Plan
 * @property {string | Node} preview
 * @property {string} command
 * @property {() => Promise<string>} apply Returns what was done.
 * @property {boolean} [deletes] Whether stored records may be lost as a side effect.
 * @property {Record<string, string>} [next] The route to open afterwards.
 */

/**
 * A button that a console without changes leaves out.
 * @type {typeof button}
 */
export const changeButton = (...parts) => session.changes && button(...parts);

/**
 * @param {string} title
 * @param {import('./dom.js').Leaf[]} fields
 * @param {(values: Record<string, string>) => Promise<Plan>} prepare It must change nothing.
 * @param {string} [typedName] The name that the user must type, for a deletion.
 */
export function change(title, fields, prepare, typedName) {
  /** @type {Plan | undefined} */
  let plan;
  let edits = 0;
  let busy = false;
  const result = slot();
  const submit = el(typedName ? 'button.primary.danger' : 'button.primary', {}, 'Preview');
  /** @param {Plan | undefined} next @param {Node[]} content */
  const show = (next, ...content) => {
    plan = next;
    submit.textContent = !plan ? 'Preview' : typedName ? 'Delete' : 'Apply';
    submit.classList.toggle('danger', !!(typedName || plan?.deletes));
    result.replaceChildren(...content);
  };
  /** @param {Record<string, string>} values */
  const advance = async values => {
    if (plan) {
      const {apply, next} = plan;
      const done = await apply();
      dialog.close();
      if (next) location.hash = address(next);
      dispatchEvent(new Event('changed'));
      return toast(done);
    }
    if (typedName && values.typed.trim() !== escaped(typedName).trim()) {
      throw {message: 'the name differs', hint: 'type ' + escaped(typedName)};
    }
    const [before, made] = [edits, await prepare(values)];
    // The preview must belong to what the form shows.
    if (before !== edits) return;
    show(made, typeof made.preview === 'string' ? banner({message: made.preview}, typedName ? 'warn' : 'name') :
      made.preview, command(made.command));
  };
  const body = form('stack', async values => {
    if (busy) return;
    busy = body.ariaBusy = true;
    await advance(values).catch(error =>
      dialog.open ? show(undefined, banner(error)) : toast(`${title}: ${error.message}`));
    busy = body.ariaBusy = false;
  }, fields, typedName && field(`Type ${typedName} to confirm`, 'typed'), result,
  el('footer', {}, button('Cancel', () => dialog.close()), submit));
  // The second click of a double click must not apply an unread preview.
  submit.onclick = (/** @type {MouseEvent} */ event) => event.detail < 2;
  body.oninput = () => {
    edits++;
    show(undefined);
  };
  const dialog = showDialog(title, body);
  if (!fields.length && !typedName) body.requestSubmit();
}
