// The dialogs that create, change and delete topics.
import {call} from './api.js';
import {change} from './change.js';
import {describeTopic} from './cluster.js';
import {el} from './dom.js';
import {cli, counted, size, sum} from './format.js';
import {describeQueues, totalOf} from './queues.js';
import {field} from './widgets.js';

/**
 * Validates a change. Returns its result, and the function that carries it out.
 * @param {string} method @param {object} topic @param {string} done
 */
async function validated(method, topic, done) {
  /** @param {boolean} validateOnly */
  const send = async validateOnly => {
    const {results: [result]} = await call('TopicAdmin/' + method, {topics: [topic], validateOnly});
    if (result.error) throw result.error;
    return result;
  };
  return {result: await send(true), apply: () => send(false).then(() => done)};
}

export function createTopic() {
  const number = {type: 'number', min: 1, placeholder: 'default'};
  change('Create a topic', [
    field('Name', 'topic', '', {required: true}),
    el('div.fields', {}, field('Partitions', 'partitions', '', number), field('Replicas', 'replicas', '', number)),
    field('Settings, one KEY=VALUE in each line', 'settings', '', {rows: 3, placeholder: 'cleanup.policy=compact'}),
  ], async values => {
    const name = values.topic.trim();
    const settings = values.settings.split('\n').filter(line => line.trim()).map(line => {
      const [key, ...value] = line.split('=');
      return {key: key.trim(), value: value.join('=').trim()};
    });
    const {result, apply} = await validated('CreateTopics', {
      name, settings, partitions: values.partitions || undefined, replicationFactor: values.replicas || undefined,
    }, `Created ${name}`);
    return {
      apply, next: {view: 'topic', topic: name},
      preview: `${name} gets ${counted(result.partitions, 'partition')} with ` +
        `${counted(result.replicationFactor, 'replica')}. ${result.warning}`,
      command: cli('topic create', [name], {
        '-p': values.partitions, '--replicas': values.replicas, '-c': settings.map(each => `${each.key}=${each.value}`),
      }),
    };
  });
}

/** @param {string} name */
export function addPartitions(name) {
  change('Add partitions', [
    field('New number of partitions', 'total', '', {type: 'number', min: 1, required: true}),
  ], async ({total}) => {
    const {version, partitions} = await describeTopic(name);
    const {apply} = await validated('AddPartitions', {name, total, expectedVersion: version}, `${name} has ${total} partitions`);
    return {
      apply,
      preview: `${name} grows from ${partitions.length} to ${total} partitions, and cannot shrink again. ` +
        'New records of a key may go to another partition.',
      command: cli('topic alter', [name], {'-p': total}),
    };
  });
}

/**
 * Says which jobs the deletion of a topic removes.
 * @param {string} name
 */
async function lostJobs(name) {
  const unknown = ' Queues may have unfinished jobs in it.';
  const found = await describeQueues(undefined, name).catch(() => undefined);
  if (!found) return unknown;
  return found.shown.map(queue => {
    const counts = ['backlog', 'leased', 'delayed', 'dead'].map(each => totalOf(queue.partitions, each));
    const hidden = queue.partitions?.some((/** @type {import('./api.js').Message} */ each) => each.obstacle?.code.endsWith('TRANSACTION_BUSY'));
    if (hidden || counts.includes(undefined)) return ` Queue ${queue.name} may have unfinished jobs in it.`;
    return sum(counts) ? ` Queue ${queue.name} loses ${counted(sum(counts), 'unfinished job')}.` : '';
  }).join('') + (found.errors.length || found.total > found.shown.length ? unknown : '');
}

/** @param {string} name */
export function deleteTopic(name) {
  change('Delete the topic', [], async () => {
    const {version, partitions} = await describeTopic(name);
    const {apply} = await validated('DeleteTopics', {topic: {name}, expectedVersion: version}, `Deleted ${name}`);
    const sizes = partitions.map(each => each.sizeBytes);
    const stored = sum(partitions.map(each => each.remoteBytes));
    return {
      apply, next: {view: 'topics'},
      preview: `${name} is deleted with all its records (${sizes.includes(undefined) ? 'size unknown' : size(sum(sizes))}` +
        (stored ? ` on the brokers, and ${size(stored)} in the object store). ` +
          'Only a restore point can bring it back.' : '). This cannot be undone.') + await lostJobs(name),
      command: cli('topic delete', [name], {'--yes': true}),
    };
  }, name);
}
