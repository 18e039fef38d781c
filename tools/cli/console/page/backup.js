// The screen Backup: the object store, its newest point, and the tiered topics.
import {call} from './api.js';
import {el, update} from './dom.js';
import {cli, count, size, sum} from './format.js';
import {Table, numbers} from './table.js';
import {badge, banner, card, command, heading, link, poll, slot, stats} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

/** @type {import('./widgets.js').Screen} */
export function backup(_, signal) {
  const summary = slot();
  const table = new Table([
    {name: 'Topic', show: each => link({view: 'topic', topic: each.name, tab: 'partitions'}, each.name)},
    {name: 'Backup', show: each => each.backedUp ? badge('on', 'good') : badge('stopped', 'warn')},
    {name: 'Old records', show: each => each.evicts ? 'only in the store' : 'also on the brokers'},
    numbers('Chunks', each => each.sizeBytes, size),
  ], 'No topic has remote.storage.enable=true.');
  const errors = poll(signal, async () => {
    const {url, error, readOnly, point, topics} = await call('Remote/DescribeRemote', {}, signal);
    update(summary, error && banner(error, 'warn'),
      readOnly && banner({message: 'This cluster was restored with --read-only, and has no backup.'}, 'warn'),
      point && !point.complete &&
        banner({message: 'The newest restore point lacks records.', hint: cli('cluster health')}, 'warn'),
      stats({
        'Newest restore point': point ? new Date(Number(point.timeMs)).toLocaleString() : 'none',
        'Tiered topics': count(topics.length),
        'Chunks': size(sum(topics.map((/** @type {Message} */ each) => each.sizeBytes))),
      }), el('p.dim', {}, 'Store: ', el('code', {}, url)));
    table.set(topics);
  }, () => [summary, table.node].forEach(each => update(each)));
  return [heading('Backup'), errors, summary, card('', table.node), command(cli('remote status'))];
}
