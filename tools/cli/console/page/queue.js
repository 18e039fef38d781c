// The screen of one queue: its progress, unfinished records, dead letters and settings.
import {call} from './api.js';
import {changeButton} from './change.js';
import {Chart} from './chart.js';
import {Rates} from './cluster.js';
import {deadLetters, redrive} from './dead_letters.js';
import {el, update} from './dom.js';
import {address, cli, count, counted, duration, sum, words} from './format.js';
import {pauseQueue, retryText} from './queue_changes.js';
import {ageOf, ageText, queueState, queues, totalOf} from './queues.js';
import {settingList} from './settings.js';
import {Table, numbers} from './table.js';
import {badge, banner, card, command, heading, link, poll, slot, stats} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */
/** @typedef {{queue: Message, settings: object, partitions: Message[], members: Message[]}} Described */
/**
 * A tab is made from the first description of the queue, and `show` gets each one.
 * @typedef {(route: import('./widgets.js').Route, signal: AbortSignal, first: Described) =>
 *   {nodes: import('./dom.js').Child, show?: (described: Described) => void}} Tab
 */

// For each partition.
const RECORDS_MAX = 100;
const OBSTACLES_SHOWN_MAX = 5;
const TONES = new Map([['leased', 'good'], ['delayed', 'warn'], ['dead', 'bad']]);

/** @param {Message[]} partitions */
function obstacles(partitions) {
  const held = partitions.filter(each => each.error || each.obstacle);
  const removed = sum(partitions.map(each => each.removed));
  return [
    ...held.slice(0, OBSTACLES_SHOWN_MAX).map(({topic, partition, error, obstacle: cause = error}) =>
      banner({...cause, message: `${topic}[${partition}]: ${cause.message}`})),
    held.length > OBSTACLES_SHOWN_MAX && banner({message: `${counted(held.length, 'partition')} are affected.`}),
    removed > 0 && banner({message: `Retention or a trim has removed ${counted(removed, 'unfinished record')} since the queue began.`}, 'warn'),
  ];
}

/** @type {Tab} */
function progress({queue: name}) {
  const [backlog, speed, rates] = [new Chart('Backlog'), new Chart('Accepted records per second'), new Rates()];
  /** @param {string} title @param {string} field */
  const known = (title, field) => numbers(title, each => totalOf([each], field));
  const table = new Table([
    {name: 'Topic', order: each => each.topic, show: each => link({view: 'topic', topic: each.topic}, each.topic)},
    numbers('Partition', each => each.partition, String),
    {name: 'State', show: each => queueState({partitions: [each]})},
    known('Backlog', 'backlog'), known('Leased', 'leased'), known('Delayed', 'delayed'), known('Dead letters', 'deadLetters'),
    {name: 'Oldest', show: each => ageOf([each]) === undefined ? '–' :
      link({view: 'record', topic: each.topic, partition: each.partition, offset: each.startOffset}, ageText(ageOf([each])))},
    known('End', 'endOffset'),
  ], 'The queue has no topics that you can see.', {sortBy: 'Backlog'});
  const consumers = new Table([
    {name: 'Member', show: each => each.id}, {name: 'Client', show: each => each.clientName},
    {name: 'Host', show: each => each.host}, {name: 'Topics', style: 'wrap', show: each => each.topics.join(', ')},
  ], 'No share consumer of Kafka has joined. Other workers appear only with the records that they hold.');
  return {
    nodes: [el('div.columns', {}, backlog.node, speed.node), card('Partitions', table.node),
      card('Kafka\'s members', consumers.node), command(cli('queue describe', [name]))],
    show({partitions, members}) {
      backlog.add(totalOf(partitions, 'backlog'));
      speed.add(rates.note(name, partitions.map(each => each.error ? undefined : each.accepted)));
      table.set(partitions);
      consumers.set(members);
    },
  };
}

/** @type {Tab} */
function unfinished({queue: name}) {
  const table = new Table([
    {name: 'Record', show: ({topic, partition, offset}) =>
      link({view: 'record', topic, partition, offset}, `${topic}[${partition}] ${offset}`)},
    {name: 'State', order: each => each.state, show: each => badge(words(each.state), TONES.get(words(each.state)))},
    numbers('Deliveries', each => each.deliveryCount),
    {name: 'Worker', order: each => each.workerName, show: each => each.workerName || '–'},
    numbers('Time left', each => /LEASED|DELAYED/.test(each.state) ? each.remainingMs : undefined, ms => ms ? duration(+ms) : '–'),
    {name: 'Reason', style: 'wrap.wide', show: each => each.reason},
  ], 'The queue has finished every record that it has read.');
  return {
    nodes: [el('p.dim', {}, `Up to ${RECORDS_MAX} of the oldest records of each partition, without those that the queue has not read yet. ` +
      'The time shows how long the lease or the retry delay still lasts.'),
    card('', table.node), command(cli('queue describe', [name], {'--records': RECORDS_MAX}))],
    show: ({partitions}) => table.set(partitions.flatMap(({topic, partition, records}) =>
      records.map((/** @type {Message} */ each) => ({...each, topic, partition})))),
  };
}

/** @type {Tab} */
const settings = (route, signal, first) =>
  ({nodes: settingList({kind: 'SCOPE_KIND_GROUP', name: route.queue}, route, signal, Object.keys(first.settings).sort())});

const TABS = new Map([
  ['', {title: 'Progress', make: progress}], ['unfinished', {title: 'Unfinished records', make: unfinished}],
  ['dead', {title: 'Dead letters', make: deadLetters}], ['settings', {title: 'Settings', make: settings}],
]);

/** @type {import('./widgets.js').Screen} */
export function queue(route, signal) {
  const name = route.queue;
  if (!name) return queues(route, signal);
  const chosen = TABS.has(route.tab) ? route.tab : '';
  /** @type {ReturnType<Tab> | undefined} */
  let tab;
  const [state, totals] = [el('span', {role: 'status'}), slot()];
  const body = el('div.stack', {hidden: true}, totals, el('nav.tabs', {'aria-label': 'Queue'}, [...TABS].map(([id, {title}]) =>
    el('a', {'href': address({view: 'queue', queue: name, tab: id}), 'aria-current': id === chosen && 'page'}, title))));
  let paused = false;
  const pause = changeButton('Pause', () => pauseQueue(name, !paused));
  const errors = poll(signal, async () => {
    /** @type {Described} */
    const described = await call('Queues/DescribeQueue', {queue: name, recordsMax: chosen === 'unfinished' ? RECORDS_MAX : 0}, signal);
    const {partitions} = described;
    /** @param {string} field */
    const total = field => count(totalOf(partitions, field));
    body.hidden = false;
    ({paused} = described.queue);
    if (pause) pause.textContent = paused ? 'Resume' : 'Pause';
    update(state, queueState({partitions, paused}));
    const hidden = described.queue.topicsHidden && banner({message: 'The numbers leave out topics of the queue that you may not describe.'}, 'warn');
    update(totals, hidden, obstacles(partitions), stats({
      'Backlog': total('backlog'), 'Leased': total('leased'), 'Delayed': total('delayed'), 'Oldest': ageText(ageOf(partitions)),
      'Accepted': total('accepted'), 'Dead letters': total('deadLetters'), 'Retries for': retryText(described.queue.retries),
      ...totalOf(partitions, 'dead') ? {'Dead letters to write': total('dead')} : {},
    }));
    if (!tab) {
      tab = TABS.get(chosen)?.make(route, signal, described);
      body.append(el('div.stack', {}, tab?.nodes));
    }
    tab?.show?.(described);
  }, () => {
    body.hidden = true;
    update(state);
  });
  return [heading([link({view: 'queues'}, 'Queues'), name], state, pause, chosen === 'dead' && changeButton('Redrive', () => redrive(name), 'primary')),
    errors, body];
}
