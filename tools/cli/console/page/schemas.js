// The screen Schemas, and the tab Schemas of a topic.
import {call} from './api.js';
import {el, update} from './dom.js';
import {cli, counted, words} from './format.js';
import {ignoreRefusal, listVersions, registryBanner, typeOf} from './registry.js';
import {Table, numbers} from './table.js';
import {badge, card, command, heading, link, nameFilter, poll, remember, slot} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

/**
 * Returns the latest version of each subject, with the level and the mode that apply to it.
 * @param {boolean} includeDeleted @param {AbortSignal} signal @returns {Promise<Message[]>}
 */
async function listSubjects(includeDeleted, signal) {
  /** @type {{effective: Message, subjects: Message[]}} */
  const {effective, subjects} = await call('Schemas/GetSchemaSettings', {withSubjects: true}, signal);
  const own = new Map(subjects.map(each => [each.subject, each]));
  /** @param {string} subject @param {string} name */
  const setting = (subject, name) => {
    const value = own.get(subject)?.[name];
    return words(!value || words(value) === 'unspecified' ? effective[name] : value);
  };
  return (await listVersions({latestOnly: true, includeDeleted}, signal))
    .map(each => ({...each, level: setting(each.subject, 'level'), mode: setting(each.subject, 'mode')}));
}

/** @param {string} topic @param {AbortSignal} signal */
async function subjectsOfTopic(topic, signal) {
  /** @type {{settings: Message[]} | undefined} */
  const config = await call('ConfigAdmin/DescribeConfig', {scope: {kind: 'SCOPE_KIND_TOPIC', name: topic}}, signal).catch(ignoreRefusal);
  /** @type {string} */
  const further = config?.settings.find(each => each.key === 'schema.subjects')?.value ?? '';
  return [`${topic}-key`, `${topic}-value`, ...further.split(',').map(each => each.trim())];
}

/**
 * Lists all subjects, or those of the route's topic.
 * @type {import('./widgets.js').Screen}
 */
export function subjectList(route, signal) {
  const {topic} = route;
  /** @type {Message[] | undefined} */
  let all;
  /** @type {string[] | undefined} */
  let names;
  const [errors, total] = [slot(), el('span.dim')];
  const table = new Table([
    {name: 'Subject', order: each => each.subject, show: ({subject, deleted}) =>
      [link({view: 'subject', subject}, subject), deleted && [' ', badge('deleted', 'warn')]]},
    {name: 'Type', order: each => each.schema.type, show: each => typeOf(each.schema).label},
    numbers('Latest version', each => each.version, String),
    numbers('Id', each => each.id, String),
    {name: 'Compatibility level', order: each => each.level, show: ({level, mode}) => [level, mode !== 'readwrite' && [' ', badge(mode, 'warn')]]},
  ], '', {sortBy: 'Subject', opens: true});
  const draw = () => {
    if (!all) return;
    const text = filter.value.trim().toLowerCase();
    const rows = all.filter(each => (deleted.checked || !each.deleted) && each.subject.toLowerCase().includes(text));
    table.empty = text ? 'No name of a subject contains this text.' :
      topic ? `There is no subject ${topic}-key or ${topic}-value that you can see.` : 'There are no subjects that you can see.';
    table.set(rows);
    update(total, counted(rows.length, 'subject'));
  };
  const oninput = () => {
    remember(route, {deleted: deleted.checked ? '1' : ''});
    draw();
  };
  const filter = nameFilter(route, draw);
  const deleted = el('input', {type: 'checkbox', checked: !!route.deleted, oninput});
  const body = el('div.stack', {},
    card('', el('div.row.pad', {}, filter, el('label.check', {}, deleted, 'Deleted subjects'), total), table.node),
    command(cli('schema list')));
  poll(signal, async () => {
    try {
      if (topic) names ??= await subjectsOfTopic(topic, signal);
      all = (await listSubjects(deleted.checked, signal)).filter(each => !names || names.includes(each.subject));
      update(errors);
    } catch (error) {
      all = undefined;
      update(errors, registryBanner(error));
    }
    body.hidden = !all;
    draw();
  });
  return [errors, body];
}

/** @type {import('./widgets.js').Screen} */
export const schemas = (route, signal) => [heading('Schemas'), el('div.stack', {}, subjectList(route, signal))];
