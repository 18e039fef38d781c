// The screen Queues, and what it shares with other screens.
import {call, forEach} from './api.js';
import {changeButton} from './change.js';
import {el, update} from './dom.js';
import {cli, duration, sum} from './format.js';
import {createQueue} from './queue_changes.js';
import {Table, numbers} from './table.js';
import {badge, banner, card, command, heading, link, nameFilter, poll, slot} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

// On other screens, each queue costs one call in each poll.
const SHOWN_MAX = 20;

/**
 * Unknown if a partition has not answered.
 * @param {Message[] | undefined} partitions @param {string} name
 */
export const totalOf = (partitions, name) =>
  !partitions || partitions.some(each => each.error) ? undefined : sum(partitions.map(each => each[name]));

/**
 * The age of the oldest unfinished record in milliseconds, if it is known.
 * @param {Message[]} partitions
 */
export function ageOf(partitions = []) {
  const times = partitions.map(each => Number(each.oldestTimestampMs)).filter(time => time >= 0);
  return !times.length || partitions.some(each => each.error) ? undefined : Math.max(0, Date.now() - Math.min(...times));
}

/** @param {number | undefined} ms */
export const ageText = ms => ms === undefined ? '–' : duration(ms);

/** @param {{partitions?: Message[], error?: Message, paused?: boolean}} queue */
export function queueState({partitions, error, paused}) {
  if (error) return badge(error.code, 'bad');
  if (paused) return badge('paused', 'warn');
  if (!partitions) return '–';
  if (partitions.some(each => each.error)) return badge('a partition is unavailable', 'bad');
  if (partitions.some(each => each.obstacle)) return badge('held back', 'bad');
  if (totalOf(partitions, 'leased')) return badge('working', 'good');
  return ['backlog', 'delayed', 'dead'].some(name => totalOf(partitions, name)) ? badge('waiting', 'name') : badge('empty');
}

/** @param {AbortSignal | undefined} signal @returns {Promise<{listed: Message[], errors: Message[]}>} */
async function listQueues(signal) {
  /** @type {Message[]} */
  const pages = [];
  do {
    pages.push(await call('Queues/ListQueues', {after: pages.at(-1)?.queues.at(-1)?.name}, signal));
  } while (pages.at(-1).more && pages.at(-1).queues.length);
  return {listed: pages.flatMap(page => page.queues), errors: pages.flatMap(page => page.errors)};
}

/**
 * Gives each queue its `partitions` or its `error`.
 * @param {Message[]} listed @param {AbortSignal | undefined} signal @param {string} [topic]
 */
const addProgress = (listed, signal, topic) => forEach(listed, each => call('Queues/DescribeQueue', {queue: each.name}, signal).then(
  reply => each.partitions = reply.partitions.filter((/** @type {Message} */ one) => !topic || one.topic === topic),
  error => signal?.aborted ? Promise.reject(error) : each.error = error));

/**
 * Up to SHOWN_MAX queues with their progress, of one topic or of all.
 * @param {AbortSignal | undefined} signal @param {string} [topic]
 */
export async function describeQueues(signal, topic) {
  // A cluster at an earlier feature level has no queues.
  const {listed, errors} = await listQueues(signal).catch(error =>
    error.code === 'UNSUPPORTED_FEATURE' ? {listed: [], errors: []} : Promise.reject(error));
  const all = listed.filter(each => !topic || each.topics.includes(topic));
  const shown = all.slice(0, SHOWN_MAX);
  await addProgress(shown, signal, topic);
  return {shown, total: all.length, errors};
}

function queueTable() {
  /** @param {string} title @param {string} name */
  const total = (title, name) => numbers(title, each => totalOf(each.partitions, name));
  return new Table([
    {name: 'Queue', order: each => each.name, show: each => link({view: 'queue', queue: each.name}, each.name)},
    {name: 'State', show: queueState},
    total('Backlog', 'backlog'), total('Leased', 'leased'), total('Delayed', 'delayed'), total('Dead letters', 'deadLetters'),
    numbers('Oldest', each => ageOf(each.partitions), ageText),
    {name: 'Topics', show: each => each.topics.join(', ')},
  ], 'There are no such queues. "barnabas queue create" makes one.', {sortBy: 'Backlog', opens: true});
}

/**
 * The queues of one topic or of all, for another screen.
 * @param {AbortSignal} signal @param {string} [topic]
 */
export function queueCard(signal, topic) {
  const [place, table] = [slot(), queueTable()];
  const box = card('Queues', table.node);
  const more = el('p.dim.pad');
  box.append(more);
  return [place, poll(signal, async () => {
    const {shown, total, errors} = await describeQueues(signal, topic);
    if (!total) return place.replaceChildren();
    table.set(shown);
    more.hidden = total === shown.length && !errors.length;
    update(more, 'Some queues are missing here. ', link({view: 'queues'}, 'Show all queues'));
    if (!box.isConnected) place.append(box);
  }, () => place.replaceChildren())];
}

/** @type {import('./widgets.js').Screen} */
export function queues(route, signal) {
  /** @type {Message[] | undefined} */
  let all;
  const table = queueTable();
  const draw = () => all ? table.set(all.filter(each => each.name.toLowerCase().includes(filter.value.toLowerCase()))) : update(table.node);
  const filter = nameFilter(route, draw);
  const missing = slot();
  return [heading('Queues', changeButton('Create queue', () => createQueue(), 'primary')), poll(signal, async () => {
    const {listed, errors} = await listQueues(signal);
    update(missing, errors[0] && banner({...errors[0], code: 'Some queues are missing'}, 'warn'));
    // The names appear before the numbers, which need a call for each queue.
    all ??= listed;
    draw();
    await addProgress(listed, signal);
    all = listed;
    draw();
  }, () => {
    all = undefined;
    draw();
  }), missing, card('', el('div.row.pad', {}, filter), table.node), command(cli('queue list'))];
}
