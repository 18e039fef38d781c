// The screen of one topic, with its tabs.
import {changeButton} from './change.js';
import {Chart} from './chart.js';
import {Rates, describeTopic} from './cluster.js';
import {el, update} from './dom.js';
import {address, cli, count, size, sum} from './format.js';
import {groupList} from './groups.js';
import {produce} from './produce.js';
import {createQueue} from './queue_changes.js';
import {queueCard} from './queues.js';
import {records} from './records.js';
import {subjectList} from './schemas.js';
import {settingList} from './settings.js';
import {firstQuery} from './sql.js';
import {Table, numbers} from './table.js';
import {addPartitions, deleteTopic} from './topic_changes.js';
import {badge, banner, button, card, command, heading, link, poll, slot, stats} from './widgets.js';

const tierTable = () => new Table([
  numbers('Partition', each => each.partition.partition, String),
  numbers('First offset on disk', each => each.localStart),
  numbers('Uploaded up to', each => each.remoteEnd),
  numbers('Size in the store', each => each.remoteBytes, size),
], '');

const partitionTable = () => new Table([
  numbers('Partition', each => each.partition.partition, String),
  {name: 'Leader', show: each => each.partition.leader ?? badge('none', 'bad')},
  {name: 'Replicas', show: ({partition}) => partition.replicas.map((/** @type {number} */ id) =>
    partition.isr.includes(id) ? badge(id, 'good') : badge(`${id} not in sync`, 'bad'))},
  numbers('First offset', each => each.logStart),
  numbers('High watermark', each => each.highWatermark),
  numbers('Size', each => each.sizeBytes, size),
  {name: 'Open transaction', show: each => each.blockingProducerId ?
    link({view: 'transactions'}, `from offset ${each.lastStableOffset}`) : '–'},
], '');

/** @param {string} mirror */
const readOnlyNote = mirror => banner({message: ['This topic is read-only until it is promoted, because the mirror ',
  link({view: 'mirror', mirror}, mirror), ' copies it from another cluster.']}, 'warn');

/** @type {import('./widgets.js').Screen} */
const settings = (route, signal) => settingList({kind: 'SCOPE_KIND_TOPIC', name: route.topic}, route, signal);

/** @type {import('./widgets.js').Screen} */
export function topic(route, signal) {
  const {topic: name = '', tab = 'records'} = route;
  const [totals, rates, table, chart] = [slot(), new Rates(), partitionTable(), new Chart('Records per second')];
  const produceButton = changeButton('Produce', () => produce(route), 'primary');
  const tiers = tierTable();
  const tiersCard = el('div', {hidden: true}, card('Object store', tiers.node));
  const errors = poll(signal, async () => {
    const {partitions, replicationFactor, mirror} = await describeTopic(name, signal);
    if (produceButton) produceButton.hidden = Boolean(mirror);
    const ends = partitions.map(each => each.highWatermark);
    const known = !ends.includes(undefined);
    chart.add(rates.note(name, ends));
    if (tab === 'partitions') table.set(partitions);
    const tiered = partitions.filter(each => each.remoteEnd);
    tiersCard.hidden = !tiered.length;
    if (tab === 'partitions' && tiered.length) tiers.set(tiered);
    update(totals, mirror && readOnlyNote(mirror), stats({
      // Compaction and the markers of transactions leave offsets without records.
      'Records, at most': count(known ? sum(ends) - sum(partitions.map(each => each.logStart)) : undefined),
      'Size': size(known ? sum(partitions.map(each => each.sizeBytes)) : undefined),
      ...tiered.length ? {'In the store': size(sum(tiered.map(each => each.remoteBytes)))} : {},
      'Records/s': count(rates.of(name)), 'Partitions': count(partitions.length), 'Replicas': replicationFactor,
    }));
  }, () => [totals, table.node, tiers.node].forEach(each => update(each)));
  /** @type {import('./widgets.js').Screen} */
  const partitions = () =>
    [chart.node, card('', table.node), tiersCard, command(cli('topic describe', [name], {'-p': true}))];
  const tabs = new Map(Object.entries({records, partitions, settings, groups: groupList, schemas: subjectList}));
  return [
    heading([link({view: 'topics'}, 'Topics'), name],
      tab === 'partitions' && changeButton('Add partitions', () => addPartitions(name)),
      tab === 'groups' && changeButton('Create queue', () => createQueue(name)),
      tab === 'settings' && changeButton('Delete topic', () => deleteTopic(name), 'danger'),
      button('Query with SQL', () => location.assign(address(firstQuery(name)))),
      produceButton),
    errors, totals, queueCard(signal, name),
    el('nav.tabs', {'aria-label': 'Topic'}, [...tabs.keys()].map(each => el('a',
      {'href': address({view: 'topic', topic: name, tab: each}), 'aria-current': each === tab && 'page'},
      each[0].toUpperCase() + each.slice(1)))),
    el('div.stack', {}, (tabs.get(tab) ?? records)(route, signal))];
}
