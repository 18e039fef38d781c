// The tab Dead letters of a queue, and the dialogs that send them back.
import {call, stream} from './api.js';
import {change, changeButton} from './change.js';
import {el, update} from './dom.js';
import {cli, count, counted, utc} from './format.js';
import {totalOf} from './queues.js';
import {Listing, cell} from './records.js';
import {badge, banner, button, card, choice, field, form, link, remember, slot} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

/** @param {string} queue @param {Message} letter */
function requeue(queue, {topic, topicId, partition, offset}) {
  const request = {queue, topic: {name: topic, id: topicId}, partition, offsets: [offset]};
  change('Requeue the record', [], async () => ({
    preview: `${queue} delivers offset ${offset} of ${topic}[${partition}] again. ` +
      'The dead letter stays in the list, so a redrive that reaches it retries the record once more.',
    command: cli('rpc', ['Queues/Requeue'], {'-d': JSON.stringify(request)}),
    apply: async () => {
      const {results: [result]} = await call('Queues/Requeue', request);
      if (result.error) throw result.error;
      return result.alreadyUnfinished ? 'The record was already in the queue' : 'Requeued the record';
    },
  }));
}

/**
 * Returns the counts as a text, and in `rest` why letters are left behind.
 * @param {object} request
 */
async function runRedrive(request) {
  /** @type {Message} */
  const last = {};
  await stream('redrive', request, undefined, line => Object.assign(last, line));
  const {requeued, alreadyUnfinished, republished, skipped, timedOut, wait} = last.progress;
  const counts = Object.entries({requeued, 'already unfinished': alreadyUnfinished, republished, skipped})
    .filter(([, number]) => number > 0).map(([what, number]) => `${count(number)} ${what}`).join(', ');
  return {counts, wait, rest: last.problem ?? (timedOut && {message: 'the console ends a redrive after 60 s', hint: 'repeat it, or use the command'})};
}

/** @param {string} queue */
export function redrive(queue) {
  change('Redrive the dead letters', [
    el('p.dim', {}, 'The queue delivers the original records again, and other readers of the topics see nothing new. ' +
      'This covers all dead letters that no redrive has handled yet, even if the list does not show them.'),
    choice('If a topic no longer has the record', 'republish', [['', 'Do not use the copy'], ['yes', 'Append the copy, for all readers of the topic']]),
    choice('If a dead letter cannot be sent back', 'skip', [['', 'Stop at it'], ['yes', 'Skip it']]),
  ], async values => {
    const request = {queue, republish: !!values.republish, skip: !!values.skip};
    const planned = await runRedrive({...request, dryRun: true});
    if (!planned.counts) throw planned.rest || {message: 'no dead letter waits for a redrive'};
    return {
      preview: el('div.stack', {}, banner({message: `Expected: ${planned.counts}.`}, 'name'),
        planned.wait && banner({message: planned.wait}, 'warn'),
        planned.rest && banner({...planned.rest, code: 'Some dead letters may remain'}, 'warn')),
      command: cli('queue redrive', [queue], {'--republish': request.republish, '--skip': request.skip}),
      apply: async () => {
        const {counts, rest} = await runRedrive(request);
        if (!rest) return `Redrive: ${counts || 'no dead letter was left'}`;
        dispatchEvent(new Event('changed'));
        throw {...rest, message: `${counts || 'nothing requeued'}; other dead letters remain: ${rest.message}`};
      },
    };
  });
}

class Letters extends Listing {
  /** @param {import('./widgets.js').Route} route @param {string} topic The dead-letter topic. */
  constructor({queue, all, search}, topic) {
    super({topic, search});
    this.queue = queue;
    this.all = !!all;
    this.emptyText = all ? 'The topic has no dead letter of this queue.' : 'No dead letter waits for a redrive.';
    Object.assign(this.request, {queue, waiting: !all});
    this.table.opens = false;
    this.table.columns = [
      {name: 'Dead letter (UTC)', show: ({partition, offset, timestampMs}) =>
        link({view: 'record', topic, partition, offset}, el('code', {}, utc(timestampMs).replace(/\.\d+$/, '')))},
      {name: 'Original', show: ({letter: at}) => !at ? '–' :
        link({view: 'record', topic: at.topic, topicId: at.topicId, partition: at.partition, offset: at.offset},
          `${at.topic}[${at.partition}] ${at.offset}`)},
      {name: 'Cause', style: 'wrap', show: ({letter, malformed}) => letter ?
        [badge(letter.cause, 'bad'), ' ', el('small.dim', {}, 'at delivery ', letter.deliveryCount), el('p', {}, letter.reason)] :
        [badge('invalid', 'warn'), el('p', {}, malformed || 'its headers do not name a record')]},
      {name: 'Key and value', style: 'wide', show: ({letter, key, value, malformed}) => !malformed && (letter?.omitted === undefined ?
        [el('div', {}, cell(key, 'no key', letter?.topic + '-key')), ...cell(value, 'tombstone', letter?.topic + '-value')].flat() :
        [badge('no copy', 'warn'), el('p.lines', {}, letter.omitted)])},
      {name: '', show: ({letter}) => letter && changeButton('Requeue', () => requeue(queue, letter))},
    ];
  }

  commandText() {
    return cli('queue dead', [this.queue], {'--all': this.all});
  }
}

/** @type {import('./queue.js').Tab} */
export function deadLetters(route, signal) {
  const [news, result] = [slot(), slot()];
  /** @type {Letters | undefined} */
  let listing;
  /** @type {string | undefined} */
  let topic;
  // The total of the queue: now, and when the list was read.
  /** @type {(bigint | undefined)[]} */
  let [total, listed] = [];
  const load = () => {
    listing?.stop();
    listed = total;
    update(news);
    listing = topic ? new Letters(route, topic) : undefined;
    result.replaceChildren(...listing?.nodes ?? [card('', el('p.empty', {},
      'The queue has no dead-letter topic, so it only counts the records that it stops retrying.'))]);
    listing?.start();
  };
  const which = choice('Show', 'all', [['', 'Waiting for a redrive'], ['1', 'All']], route.all);
  const controls = form('fields', values => {
    remember(route, values);
    load();
  }, which, field('Search', 'search', route.search, {type: 'search', placeholder: 'Reason, cause, key or value'}), el('button', {}, 'Search'));
  which.onchange = () => controls.requestSubmit();
  addEventListener('changed', load, {signal});
  signal.addEventListener('abort', () => listing?.stop());
  return {
    nodes: [controls, news, result],
    show({queue, partitions}) {
      total = totalOf(partitions, 'deadLetters') ?? total;
      listed ??= total;
      if (topic !== queue.deadLetterTopic) {
        topic = queue.deadLetterTopic;
        load();
      }
      // The list does not change by itself, because a row must not move away under the pointer.
      const added = (total ?? 0n) - (listed ?? 0n);
      update(news, listing && added > 0 && el('div.row', {role: 'status'},
        el('span.warn', {}, `The queue has given up ${counted(added, 'more record')}.`), button('Load again', load)));
    },
  };
}
