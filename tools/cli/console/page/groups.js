// The screen Groups, and the tab with the groups of a topic.
import {addLags, isBeyondEnd, lagOf, listGroups} from './cluster.js';
import {el, update} from './dom.js';
import {cli, words} from './format.js';
import {Table, numbers} from './table.js';
import {badge, banner, bar, card, command, heading, link, nameFilter, poll, slot} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

/** @param {string} state */
export const stateBadge = state =>
  badge(words(state), state.endsWith('STABLE') ? 'good' : state.endsWith('EMPTY') ? 'dim' : 'warn');

/** @param {string[]} protocols */
export const protocolText = protocols =>
  protocols.map(each => words(each).replace('grpc', 'gRPC').replace('kafka', 'Kafka')).join(', ') || '–';

/** @type {import('./widgets.js').Screen} */
export function groupList(route, signal) {
  /** @type {Message[]} */
  let all = [];
  let highest = 0;
  const table = new Table([
    {name: 'Group', order: each => each.group, show: each => link({view: 'group', group: each.group}, each.group)},
    numbers('Lag', each => each.lag),
    {name: '', show: each => each.fault ? badge(each.fault, 'bad') : bar(Number(each.lag) / highest)},
    {name: 'State', order: each => each.state, show: each => stateBadge(each.state)},
    numbers('Members', each => each.members),
    {name: 'Protocol', show: each => protocolText(each.protocols)},
    {name: 'Topics', show: each => each.topics.join(', ')},
  ], route.topic ? 'No such group reads this topic.' : 'There are no such groups. A group appears when a consumer joins it.',
  {sortBy: 'Lag', opens: true});
  const draw = () => {
    const rows = all.filter(each => each.group.toLowerCase().includes(filter.value.toLowerCase())).map(each => {
      /** @type {Message[] | undefined} */
      const partitions = each.partitions?.filter((/** @type {Message} */ one) => !route.topic || one.topic === route.topic);
      const beyond = partitions?.some(isBeyondEnd);
      const fault = each.error?.code || (beyond && 'an offset is beyond the end') ||
        (partitions?.some(one => one.error) && 'or more: a partition is unreadable');
      const lag = beyond ? undefined : lagOf(partitions?.filter(one => !one.error));
      return {...each, fault, lag, topics: [...new Set(partitions?.map(one => one.topic))]};
    }).filter(each => !route.topic || each.topics.length || each.error);
    highest = rows.reduce((most, each) => Math.max(most, Number(each.lag ?? 0)), 0);
    table.set(rows);
  };
  const filter = nameFilter(route, draw);
  const missing = slot();
  return [poll(signal, async () => {
    const listed = await listGroups(signal);
    update(missing, listed.errors[0] && banner({...listed.errors[0], code: 'Some groups are missing'}, 'warn'));
    // The names appear before the lags, which need a call for each group.
    if (!all.length && !route.topic) {
      all = listed.groups;
      draw();
    }
    await addLags(listed.groups, signal);
    all = listed.groups;
    draw();
  }, () => update(table.node)), missing, card('', el('div.row.pad', {}, filter), table.node), command(cli('group list'))];
}

/** @type {import('./widgets.js').Screen} */
export const groups = (route, signal) => [heading('Groups'), el('div.stack', {}, groupList(route, signal))];
