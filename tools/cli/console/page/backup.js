// The screen Backup: the object store, its restore points, and the tiered topics.
import {call} from './api.js';
import {el, update} from './dom.js';
import {cli, count, size, sum, utc} from './format.js';
import {Table, numbers} from './table.js';
import {badge, banner, card, command, heading, link, poll, slot, stats} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

const NAMED_TOPICS_MAX = 100;

/** @param {Message | undefined} event */
const when = event => event ? `${utc(event.timeMs).slice(0, -4)} UTC` : 'none';

/** @param {string[]} names */
const withoutBackup = names => names.length > 0 && el('p', {}, 'Topics without a backup: ',
  names.slice(0, NAMED_TOPICS_MAX).join(', '),
  names.length > NAMED_TOPICS_MAX && ` and ${count(names.length - NAMED_TOPICS_MAX)} more`);

/** @type {import('./widgets.js').Screen} */
export function backup(_, signal) {
  const summary = slot();
  let known = false;
  const table = new Table([
    {name: 'Topic', show: each => link({view: 'topic', topic: each.name, tab: 'partitions'}, each.name)},
    {name: 'Backup', show: each => each.backedUp ? badge('on', 'good') : badge('stopped', 'warn')},
    {name: 'Old records', show: each => each.evicts ? 'only in the store' : 'also on the brokers'},
    numbers('Chunks', each => each.sizeBytes, size),
    {name: 'Restore point', show: each => known ? when(each.point) : 'unknown'},
  ], 'No topic has remote.storage.enable=true.');
  const points = new Table([
    {name: 'Time', show: when},
    {name: 'State', show: each => each.complete ? badge('complete', 'good') : badge('partial', 'warn')},
    numbers('Version', each => each.version),
  ], 'The store has no restore point.');
  let listed = '';
  const errors = poll(signal, async () => {
    const {url, error, readOnly, point, topics, verification, topicsHavePoints, topicsWithoutBackup} =
      await call('Remote/DescribeRemote', {}, signal);
    known = topicsHavePoints;
    update(summary, error && banner(error, 'warn'),
      readOnly && banner({message: 'This cluster was restored with --read-only, and has no backup.'}, 'warn'),
      point && !point.complete &&
        banner({message: 'The newest restore point lacks records.', hint: cli('cluster health')}, 'warn'),
      stats({
        'Newest restore point': when(point),
        'Last verified': verification ? when(verification) : 'not yet',
        'Tiered topics': count(topics.length),
        'Chunks': size(sum(topics.map((/** @type {Message} */ each) => each.sizeBytes))),
      }), el('p.dim', {}, 'Store: ', el('code', {}, url)), withoutBackup(topicsWithoutBackup));
    table.set(topics);
    // A listing costs requests to the store.
    if (error || listed === (point?.version ?? 'none')) return;
    points.set(point ? (await call('Remote/ListPoints', {}, signal)).points.reverse() : []);
    listed = point?.version ?? 'none';
  }, () => {
    listed = '';
    [summary, table.node, points.node].forEach(each => update(each));
  });
  return [heading('Backup'), errors, summary, card('', table.node), card('Restore points', points.node),
    command(cli('remote status'))];
}
