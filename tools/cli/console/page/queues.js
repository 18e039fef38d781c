// The screen Queues, and the numbers that it shares with the screen of one queue.
import {call, forEach} from './api.js';
import {el, update} from './dom.js';
import {cli, duration, sum} from './format.js';
import {Table, numbers} from './table.js';
import {badge, banner, card, command, heading, link, poll, remember, slot} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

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

/** @param {{partitions?: Message[], error?: Message}} queue */
export function queueState({partitions, error}) {
  if (error) return badge(error.code, 'bad');
  if (!partitions) return '–';
  if (partitions.some(each => each.error)) return badge('a partition is unavailable', 'bad');
  if (partitions.some(each => each.obstacle)) return badge('held back', 'bad');
  if (totalOf(partitions, 'leased')) return badge('working', 'good');
  return ['backlog', 'delayed', 'dead'].some(name => totalOf(partitions, name)) ? badge('waiting', 'name') : badge('empty');
}

/** @param {AbortSignal} signal @returns {Promise<{listed: Message[], errors: Message[]}>} */
async function listQueues(signal) {
  /** @type {Message[]} */
  const pages = [];
  do {
    pages.push(await call('Queues/ListQueues', {after: pages.at(-1)?.queues.at(-1)?.name}, signal));
  } while (pages.at(-1).more && pages.at(-1).queues.length);
  return {listed: pages.flatMap(page => page.queues), errors: pages.flatMap(page => page.errors)};
}

/** @type {import('./widgets.js').Screen} */
export function queues(route, signal) {
  /** @type {Message[] | undefined} */
  let all;
  /** @param {string} title @param {string} name */
  const total = (title, name) => numbers(title, each => totalOf(each.partitions, name));
  const table = new Table([
    {name: 'Queue', order: each => each.name, show: each => link({view: 'queue', queue: each.name}, each.name)},
    {name: 'State', show: queueState},
    total('Backlog', 'backlog'), total('Leased', 'leased'), total('Delayed', 'delayed'), total('Dead letters', 'deadLetters'),
    numbers('Oldest', each => ageOf(each.partitions), ageText),
    {name: 'Topics', show: each => each.topics.join(', ')},
  ], 'There are no such queues. "barnabas queue create" makes one.', {sortBy: 'Backlog', opens: true});
  const draw = () => all ? table.set(all.filter(each => each.name.toLowerCase().includes(filter.value.toLowerCase()))) : update(table.node);
  const filter = el('input.grow', {'type': 'search', 'aria-label': 'Filter by name', 'placeholder': 'Filter by name', 'value': route.filter});
  filter.oninput = () => {
    remember(route, {filter: filter.value});
    draw();
  };
  const missing = slot();
  return [heading('Queues'), poll(signal, async () => {
    const {listed, errors} = await listQueues(signal);
    update(missing, errors[0] && banner({...errors[0], code: 'Some queues are missing'}, 'warn'));
    // The names appear before the numbers, which need a call for each queue.
    all ??= listed;
    draw();
    await forEach(listed, each => call('Queues/DescribeQueue', {queue: each.name}, signal).then(
      reply => each.partitions = reply.partitions, error => signal.aborted ? Promise.reject(error) : each.error = error));
    all = listed;
    draw();
  }, () => {
    all = undefined;
    draw();
  }), missing, card('', el('div.row.pad', {}, filter), table.node), command(cli('queue list'))];
}
