// The screen of one group: its lag and the reasons, members and rebalances.
import {call} from './api.js';
import {changeButton} from './change.js';
import {Chart} from './chart.js';
import {Rates, isBeyondEnd, lagOf, readLines} from './cluster.js';
import {el, update} from './dom.js';
import {cli, count, duration, utc} from './format.js';
import {deleteGroup, moveOffsets, removeMember} from './group_changes.js';
import {protocolText, stateBadge} from './groups.js';
import {Table, numbers} from './table.js';
import {badge, banner, card, command, heading, link, poll, slot, stats} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

// Each age costs a read.
const AGES_PER_POLL = 8;

/** @param {Message} each */
const placeOf = each => `${each.topic} ${each.partition} ${each.committedOffset} ${each.logStart} ${each.blockingProducerId}`;

/** @param {Message} each @param {Message} found Its oldest unread record or an error, if known. */
function oldestUnread({topic, partition, committedOffset, lag, error}, found) {
  if (error) return badge(error.message, 'bad');
  if (!(lag > 0)) return '–';
  if (found?.offset) {
    return link({view: 'record', topic, partition, offset: found.offset},
      found.timestampMs < 0 ? 'show' : duration(Date.now() - found.timestampMs) + ' old');
  }
  return link({view: 'topic', topic, partitions: partition, from: 'offset', at: committedOffset}, found?.code ?? 'show');
}

/** @param {Message[]} partitions @param {Message[]} members */
function reasons(partitions, members) {
  const blocked = partitions.find(each => each.blockingProducerId && each.committedOffset === each.lastStableOffset);
  const lost = partitions.find(each => each.committedOffset && BigInt(each.committedOffset) < BigInt(each.logStart ?? 0));
  const beyond = partitions.find(isBeyondEnd);
  return [
    !members.length && partitions.some(each => each.lag > 0) && 'The group has unread records and no members.',
    members.some(each => !each.connected) && 'A member is not connected. It keeps its partitions until its session ends.',
    blocked && [link({view: 'transactions'}, 'An open transaction'),
      ` of producer ${blocked.blockingProducerId} holds back ${blocked.topic}[${blocked.partition}].`],
    beyond && `The committed offset of ${beyond.topic}[${beyond.partition}] lies beyond the end, so the partition ` +
      'may have lost records. Move the offset, or the group may skip new ones.',
    lost && `Records of ${lost.topic}[${lost.partition}] were deleted before the group committed them.`,
  ].filter(Boolean).map(message => banner({message}, 'warn'));
}

/** @param {string} name */
const memberTable = name => new Table([
  {name: 'Member', show: each => [each.instanceId || each.memberId, ' ', !each.connected && badge('not connected', 'warn')]},
  {name: 'Client', show: each => each.clientName},
  {name: 'Host', show: each => each.host},
  {name: 'Partitions', style: 'wrap', show: each =>
    each.assigned.map((/** @type {Message} */ one) => `${one.topic}[${one.partitions}]`).join(' ')},
  {name: '', show: each => changeButton('Remove', () => removeMember(name, each.memberId))},
], 'The group has no members.');

/** @type {import('./widgets.js').Screen} */
export function group({group: name = ''}, signal) {
  /** @type {Message[]} */
  let partitions = [];
  /** @type {Map<string, Message>} */
  let unread = new Map();
  const [totals, lag, speed, rates] = [slot(), new Chart('Lag'), new Chart('Committed records per second'), new Rates()];
  const offsets = new Table([
    {name: 'Topic', order: each => each.topic, show: each => link({view: 'topic', topic: each.topic}, each.topic)},
    numbers('Partition', each => each.partition, String), numbers('Lag', each => each.lag),
    {name: 'Oldest unread record', show: each => oldestUnread(each, unread.get(placeOf(each)))},
    numbers('Committed', each => each.committedOffset), numbers('End', each => each.highWatermark),
    {name: 'Member', show: each => each.memberId || '–'},
  ], 'The group has no offsets in topics that you can see.', {sortBy: 'Lag'});
  const members = memberTable(name);
  const rebalances = new Table([
    {name: 'Time (UTC)', style: 'dim', show: each => el('code', {}, utc(each.timeMs))},
    numbers('Epoch', each => each.groupEpoch), {name: 'Reason', style: 'wrap', show: each => each.reason},
    numbers('Moved partitions', each => each.movedCount),
  ], 'No rebalance is known.', {sortBy: 'Epoch'});
  const body = el('div.stack', {hidden: true}, totals, el('div.columns', {}, lag.node, speed.node),
    card('Partitions', offsets.node), card('Members', members.node), card('Last rebalances', rebalances.node));
  const errors = poll(signal, async () => {
    const reply = await call('Groups/DescribeGroup', {group: name, includeLag: true}, signal);
    ({partitions} = reply);
    body.hidden = false;
    update(totals, reasons(partitions, reply.members), stats({
      State: stateBadge(reply.state), Lag: count(lagOf(partitions)), Members: reply.members.length,
      Protocol: protocolText(reply.protocols), Coordinator: reply.coordinatorId,
    }));
    lag.add(lagOf(partitions));
    speed.add(rates.note(name, partitions.map(each => each.committedOffset ?? each.logStart)));
    members.set(reply.members);
    rebalances.set(reply.rebalances);
    unread = new Map(offsets.set(partitions).shown.map(each => [placeOf(each), unread.get(placeOf(each))]));
    for (const each of offsets.shown.filter(one => one.lag > 0 && !unread.get(placeOf(one))).slice(0, AGES_PER_POLL)) {
      const request = {topic: each.topic, partitions: each.partition, begin: each.committedOffset, mode: 'oldest', limit: 1};
      unread.set(placeOf(each), await readLines(request, signal).then(([line]) => line && JSON.parse(line).record, error => error));
    }
    offsets.set();
  }, () => body.toggleAttribute('hidden', true));
  return [
    heading([link({view: 'groups'}, 'Groups'), name], changeButton('Delete group', () => deleteGroup(name), 'danger'),
      changeButton('Move offsets', () => moveOffsets(name, [...new Set(partitions.map(each => each.topic))]), 'primary')),
    errors, body, command(cli('group describe', [name]))];
}
