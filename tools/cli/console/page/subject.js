// The screen of one subject: a version, its references, and its difference from another version.
import {call} from './api.js';
import {el, textNodes} from './dom.js';
import {cli, counted, words} from './format.js';
import {coloured} from './record.js';
import {ignoreRefusal, listVersions, registryBanner, typeOf} from './registry.js';
import {Table, numbers} from './table.js';
import {badge, banner, button, card, choice, command, copy, heading, link, remember, save, slot, stats} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */
/** @typedef {import('./widgets.js').Route} Route */

// The equal lines that stay visible on each side of a change.
const CONTEXT_LINES = 6;

/**
 * A route with an id prefers its subject, because several subjects may have that id.
 * @param {Route} route @param {AbortSignal} signal @returns {Promise<Message>}
 */
async function findVersion({id, subject = '', version}, signal) {
  if (!/^\d*$/.test(id ?? version ?? '')) throw {message: 'the address has no valid version or id'};
  if (!version) {
    const all = (await listVersions({...id ? {id} : {subject}, includeDeleted: true}, signal)).reverse();
    const own = all.filter(each => each.subject === subject);
    version = (own.find(each => !each.deleted) ?? own[0])?.version;
  }
  const key = id && !version ? {id} : {subject, version};
  return (await call('Schemas/GetSchema', {...key, includeDeleted: true, format: 'SCHEMA_FORMAT_SOURCE'}, signal)).found;
}

/** @param {string[]} lines Each begins with " ", "-" or "+". */
function difference(lines) {
  /** @type {string[][]} */
  const runs = [];
  lines.forEach((line, i) => line[0] === lines[i - 1]?.[0] ? runs[runs.length - 1].push(line) : runs.push([line]));
  if (runs.length === 1) return el('p.empty', {}, 'The two versions are equal.');
  /** @param {string} selector @param {string[]} run */
  const block = (selector, run) => el(selector, {}, textNodes(run.join('\n'), true));
  return el('pre.difference', {}, runs.map((run, i) => {
    if (run[0][0] !== ' ') return block(run[0][0] === '+' ? 'ins.good' : 'del.bad', run);
    const [begin, end] = [i === 0 ? 0 : CONTEXT_LINES, run.length - (i === runs.length - 1 ? 0 : CONTEXT_LINES)];
    if (end - begin < CONTEXT_LINES) return block('span', run);
    return [block('span', run.slice(0, begin)),
      el('details', {}, el('summary.dim', {}, counted(end - begin, 'equal line')), block('span', run.slice(begin, end))),
      block('span', run.slice(end))];
  }));
}

/**
 * Shows the text of a version, or the changes from the earlier to the later of two versions.
 * @param {Message} found @param {Message[]} versions @param {Route} route @param {AbortSignal} signal
 */
function schemaText({subject, version, deleted, schema}, versions, route, signal) {
  const [title, content, footer] = [el('h2', {}, 'Schema'), el('div'), slot()];
  const others = versions.filter(each => each.version !== version).map(each => [String(each.version), `Version ${each.version}`]);
  const compare = choice('Compare with', 'compare', [['', 'Nothing'], ...others], route.compare);
  const draw = async () => {
    const other = compare.control.value;
    const [from, to] = [other || version, version].sort((a, b) => a - b).map(String);
    // The server also indents a single version, because JSON.parse would round its numbers.
    const node = await call('schema-diff', {subject, from, to}, signal).then((/** @type {{lines: string[]}} */ {lines}) => {
      if (other) return difference(lines);
      const text = lines.slice(0, lines.length - schema.references.length).map(line => line.slice(1)).join('\n');
      return el('pre', {}, schema.type === 'SCHEMA_TYPE_PROTOBUF' ? textNodes(text, true) : coloured(text, true));
    }, error => el('div.pad', {}, banner(error)));
    if (other !== compare.control.value) return;
    title.textContent = other ? `Changes from version ${from} to ${to}` : 'Schema';
    content.replaceChildren(node);
    footer.replaceChildren(command(other ? cli('schema diff', [subject, from, to]) : cli('schema get', [subject, to], {'--deleted': deleted})));
  };
  compare.onchange = () => {
    remember(route, {compare: compare.control.value});
    draw();
  };
  draw();
  return [card('', el('header', {}, title, others.length > 0 && el('div.formats', {}, compare),
    button('Copy schema', () => copy(schema.text)),
    button('Download schema', () => save(`${subject}-${version}.${typeOf(schema).extension}`, [schema.text]))), content), footer];
}

/** @param {string} title @param {Message[]} rows @param {...import('./table.js').Column} columns */
const relatedVersions = (title, rows, ...columns) => rows.length > 0 && card(title, new Table([...columns,
  {name: 'Subject', show: ({subject, version, deleted}) =>
    [link({view: 'subject', subject, version}, subject), deleted && [' ', badge('deleted', 'warn')]]},
  numbers('Version', each => each.version, String),
], '', {opens: true}).set(rows).node);

/** @param {Message[]} versions The latest one comes first. @param {number} shown */
const versionTable = (versions, shown) => new Table([
  {name: 'Version', show: ({subject, version, deleted}) => [link({view: 'subject', subject, version}, `Version ${version}`), ' ',
    version === shown && badge('shown', 'name'), deleted && badge('deleted', 'warn')]},
  numbers('Id', each => each.id, String),
  {name: 'Type', style: 'minor', show: each => typeOf(each.schema).label},
  {name: 'GUID', style: 'dim.minor', show: each => el('code', {}, each.guid)},
  {name: 'Changes', show: ({subject, version, compare}) =>
    compare ? link({view: 'subject', subject, version, compare}, `since version ${compare}`) : '–'},
], '', {opens: true}).set(versions.map((each, i) => ({...each, compare: versions[i + 1]?.version}))).node;

/** @type {import('./widgets.js').Screen} */
export function subject(route, signal) {
  const name = el('span', {}, route.id ? `Id ${route.id}` : route.subject);
  const body = el('div', {}, el('p.empty', {}, 'Loading…'));
  findVersion(route, signal).then(async found => {
    const {subject, version, schema} = found;
    // A user may read a version to which their schema refers, but not the rest of its subject.
    const [versions, settings, referrers] = await Promise.all([
      listVersions({subject, includeDeleted: true}, signal).then(all => all.reverse(), ignoreRefusal),
      call('Schemas/GetSchemaSettings', {subject}, signal).catch(ignoreRefusal),
      listVersions({referringTo: {subject, version}, includeDeleted: true}, signal)]);
    if (signal.aborted) return;
    // A copied address then shows this version, also after the subject has got a new one.
    remember(route, {id: '', subject, version: String(version)});
    name.replaceChildren(textNodes(subject));
    body.replaceChildren(el('div.stack', {},
      found.deleted && banner({message: 'This version is deleted. Its records stay readable.'}, 'warn'),
      !versions && banner({message: 'You may read this version because another schema refers to it, but not the rest of its subject.'}, 'name'),
      stats({Version: version, Id: found.id, Type: typeOf(schema).label,
        ...settings && {'Compatibility level': words(settings.effective.level), Mode: words(settings.effective.mode)}}),
      schemaText(found, versions ?? [], route, signal),
      relatedVersions('Refers to', schema.references, {name: 'Name', show: each => el('code', {}, each.name)}),
      relatedVersions('Used by', referrers),
      versions && card('Versions', versionTable(versions, version))));
  }).catch(error => body.replaceChildren(registryBanner(error)));
  return [heading([link({view: 'schemas'}, 'Schemas'), name]), body];
}
