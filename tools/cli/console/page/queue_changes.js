// The dialogs that create, pause and resume queues.
import {call} from './api.js';
import {change} from './change.js';
import {el} from './dom.js';
import {cli, counted, duration} from './format.js';
import {choice, field} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

const RETRY_TIMES = new Map([['', 0], ['10m', 600e3], ['1h', 3600e3], ['24h', 86400e3]]);

/** @param {Message | undefined} retries */
export const retryText = retries => !retries ? '–' : retries.deliveries > 1 ? duration(+retries.durationMs) : 'no retry';

/** @param {string} [topic] */
export function createQueue(topic = '') {
  change('Create a queue', [
    field('Name', 'queue', '', {required: true}),
    field('Topics, separated by commas', 'topics', topic, {required: true}),
    el('div.fields', {},
      choice('Retry a failing job for', 'retry', [['', 'The default time'], ['10m', '10 minutes'], ['1h', 'An hour'], ['24h', 'A day']]),
      choice('Order', 'order', [['', 'None'], ['key', 'By key']])),
  ], async values => {
    const queue = values.queue.trim();
    const topics = values.topics.split(',').map(each => each.trim()).filter(Boolean);
    const request = {
      queue, topics, settings: values.order ? {'queue.order': values.order} : {}, retryMs: RETRY_TIMES.get(values.retry) || undefined,
    };
    // The call would change a queue that exists.
    const validate = async () => {
      const planned = await call('Queues/CreateQueue', {...request, dryRun: true});
      if (!planned.created) throw {message: `queue ${queue} already exists`, hint: 'choose another name'};
      return planned;
    };
    const {deadLetterTopic, retries, warnings} = await validate();
    // Only the command keeps a redrive from the letters of a deleted queue with this name.
    const reused = deadLetterTopic && await call('TopicAdmin/DescribeTopic', {topic: {name: deadLetterTopic}}).then(
      () => true, error => error.code === 'UNKNOWN_TOPIC' ? false : Promise.reject(error));
    return {
      next: {view: 'queue', queue},
      preview: `${queue} delivers the records of ${topics.join(', ')}. A failing job gets ${counted(retries.deliveries, 'attempt')} ` +
        `(${retryText(retries)})${deadLetterTopic ? `, and then goes to ${deadLetterTopic}` : ''}. ${warnings.join(' ')}` +
        (reused ? ` ${deadLetterTopic} exists. If it has dead letters of a deleted queue with this name, use the command instead.` : ''),
      command: cli('queue create', [queue], {'--topic': topics.join(','), '--retry-for': values.retry, '--order': values.order}),
      apply: () => validate().then(() => call('Queues/CreateQueue', request)).then(() => `Created ${queue}`),
    };
  });
}

/** @param {string} queue @param {boolean} paused */
export function pauseQueue(queue, paused) {
  /** @param {boolean} validateOnly */
  const send = async validateOnly => {
    const {results: [result]} = await call('ConfigAdmin/AlterConfig', {validateOnly, changes: [
      {scope: {kind: 'SCOPE_KIND_GROUP', name: queue}, settings: [{key: 'queue.paused', value: String(paused)}]},
    ]});
    if (result.error) throw result.error;
  };
  change(paused ? 'Pause the queue' : 'Resume the queue', [], async () => {
    await send(true);
    return {
      preview: paused ? `${queue} delivers no further record. Workers finish those that they have, and retention still applies.` :
        `${queue} delivers its records again.`,
      command: cli(paused ? 'queue pause' : 'queue resume', [queue]),
      apply: () => send(false).then(() => `${paused ? 'Paused' : 'Resumed'} ${queue}`),
    };
  });
}
