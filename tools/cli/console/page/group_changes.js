// The dialogs that change a group.
import {call} from './api.js';
import {change} from './change.js';
import {el} from './dom.js';
import {cli, counted} from './format.js';
import {Table, numbers} from './table.js';
import {banner, card, choice, field} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

/**
 * Reads what `group seek --to` takes.
 * @param {string} to
 */
function targetOf(to) {
  if (to === 'start' || to === 'end') return {position: {[to]: true}};
  if (/^\d+$/.test(to)) return {position: {offset: to}};
  if (/^[+-]\d+$/.test(to)) return {shift: to.replace('+', '')};
  const [, amount, unit] = /^-(\d+)([smhd])$/.exec(to) ?? [];
  if (unit) return {position: {timestampMs: Date.now() - +amount * [1e3, 60e3, 3600e3, 86400e3]['smhd'.indexOf(unit)]}};
  const [, day, time = '00:00'] = /^@(\d{4}-\d\d-\d\d)(?:T([\d:.]+)Z?)?$/.exec(to) ?? [];
  const date = new Date(`${day}T${time}Z`);
  if (day && date.toJSON()?.startsWith(day)) return {position: {timestampMs: +date}};
  throw {message: `"${to}" is no position`, hint: 'start, end, 1200, +10, -10, -1h or 2026-01-31T12:00'};
}

/** @param {string} group @param {string[]} topics */
export function moveOffsets(group, topics) {
  change('Move the offsets', [
    field('To: start, end, an offset, +N or -N records, -1h, or a time in UTC', 'to', '', {required: true}),
    el('div.fields', {}, choice('Topic', 'topic', [['', 'All'], ...topics.map(each => [each])]),
      field('Partitions', 'partitions', '', {placeholder: 'all, or 0,2', pattern: '\\d+(,\\d+)*'})),
  ], async values => {
    const to = values.to.trim().replace(/^\d{4}-/, '@$&').replace(' ', 'T');
    const chosen = values.topic ? [values.topic] : topics;
    const partitions = values.partitions.split(',').filter(Boolean);
    /** @type {{changes: Message[]}} */
    const {changes} = await call('Groups/ResetOffsets',
      {group, dryRun: true, resets: chosen.map(topic => ({partitions: {topic, partitions}, ...targetOf(to)}))});
    const {members} = await call('Groups/DescribeGroup', {group});
    // These are the offsets of the preview, although the end may have moved.
    const resets = changes.map(each =>
      ({partitions: {topic: each.topic, partitions: [each.partition]}, position: {offset: each.newOffset}}));
    return {
      preview: card('', members.length > 0 &&
        banner({message: `The group has ${counted(members.length, 'member')}. Stop its consumers first.`}, 'warn'),
      /^\d/.test(to) && changes.some(each => each.newOffset !== to) &&
        banner({message: `${to} is taken as an offset, and is limited to the log.`}, 'warn'),
      new Table([
        {name: 'Topic', show: each => each.topic}, numbers('Partition', each => each.partition, String),
        numbers('From', each => each.oldOffset), numbers('To', each => each.newOffset),
        numbers('New lag', each => BigInt(each.highWatermark) - BigInt(each.newOffset)),
      ], 'No offset changes.').set(changes).node),
      command: cli('group seek', [group],
        {'--to': to, '--topics': chosen.map(topic => partitions.length ? `${topic}:${partitions}` : topic), '--yes': true}),
      apply: () => call('Groups/ResetOffsets', {group, resets}).then(() => `Moved ${counted(resets.length, 'offset')}`),
    };
  });
}

/** @param {string} group @param {string} member */
export function removeMember(group, member) {
  change('Remove the member', [], async () => ({
    preview: `The other members get the partitions of ${member}.`,
    command: cli('group remove-member', [group, member], {'--yes': true}),
    apply: () => call('Groups/RemoveMember', {group, member}).then(() => 'Removed the member'),
  }));
}

/** @param {string} group */
export function deleteGroup(group) {
  change('Delete the group', [], async () => {
    const {members} = await call('Groups/DescribeGroup', {group});
    if (members.length) throw {message: `the group has ${counted(members.length, 'member')}`, hint: 'stop its consumers first'};
    return {
      preview: `${group} is deleted with its committed offsets. This cannot be undone.`,
      command: cli('group delete', [group], {'--yes': true}),
      apply: () => call('Groups/DeleteGroup', {group}).then(() => `Deleted ${group}`),
      next: {view: 'groups'},
    };
  }, group);
}
