// The screen Balance: the goals of automatic moves, the moves, and what blocks them.
import {call} from './api.js';
import {el, update} from './dom.js';
import {cli, counted, size, words} from './format.js';
import {Table, numbers} from './table.js';
import {badge, banner, bar, card, command, heading, link, poll, slot} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

const TONES = new Map([['met', 'good'], ['moving', 'name'], ['blocked', 'warn']]);

/** @param {Message} each */
const goalOf = each => each.goal.endsWith('UNSPECIFIED') ? 'manual' : words(each.goal);

/** @param {number} share */
const part = share => [`${Math.round(100 * share)} %`, bar(share)];

/** @type {import('./widgets.js').Screen} */
export function balance(_, signal) {
  const [mode, notes, rest] = [el('span', {role: 'status'}), slot(), slot()];
  const goals = new Table([
    {name: 'Goal', show: goalOf},
    {name: 'State', show: each => badge(words(each.state), TONES.get(words(each.state)))},
    numbers('Running', each => each.runningMoves),
    numbers('Planned', each => each.plannedMoves),
    numbers('To copy', each => each.remainingBytes, size),
    {name: 'Detail', style: 'wrap.wide', show: each => each.detail},
  ], '');
  const obstacles = new Table([
    {name: 'Goal', show: goalOf},
    {name: 'Obstacle', style: 'wrap.wide', show: each =>
      [el('strong', {}, each.subject, ': '), each.message, el('p.dim', {}, el('code', {}, each.hint))]},
  ], '');
  const brokers = new Table([
    {name: 'Broker', show: each => each.brokerId},
    numbers('Replicas', each => each.replicas),
    numbers('Preferred leaders', each => each.preferredLeaders),
    numbers('Load', each => each.bytesPerSecond, value => `${size(value)}/s`),
    {name: 'Disk', show: each => each.diskPercent === undefined ? 'unknown' : part(each.diskPercent / 100)},
  ], 'No broker has registered.');
  const moves = new Table([
    {name: 'Partition', show: ({partition: {topic, partition}}) => link({view: 'topic', topic}, `${topic}:${partition}`)},
    {name: 'Goal', show: goalOf},
    {name: 'From', show: each => each.removing.join(', ') || '–'},
    {name: 'To', show: each => each.adding.join(', ') || '–'},
    numbers('Size', each => each.bytes, size),
    {name: 'Copied', show: each => each.running ? part(each.copiedBytes / each.bytes || 0) : badge('planned')},
    {name: 'Reason', style: 'wrap.wide', show: each => each.reason},
  ], 'No move runs or is planned.');
  const blocked = card('Obstacles', obstacles.node);
  const body = el('div.stack', {hidden: true}, notes, card('', goals.node), blocked, card('Brokers', brokers.node),
    card('Moves', moves.node), rest);
  const errors = poll(signal, async () => {
    const reply = await call('ClusterAdmin/DescribeBalance', {}, signal);
    body.hidden = false;
    blocked.hidden = !reply.obstacles.length;
    update(mode, badge(`Mode: ${reply.mode}`));
    update(notes, reply.mode === 'off' &&
      banner({message: 'The planned moves do not begin.', hint: cli('config set cluster balance.mode=full')}, 'warn'));
    goals.set(reply.goals);
    obstacles.set(reply.obstacles);
    brokers.set(reply.brokers);
    moves.set(reply.moves);
    update(rest, reply.unlistedMoves > 0 && el('p.dim', {}, `And ${counted(reply.unlistedMoves, 'further move')}.`));
  }, () => {
    body.hidden = true;
    update(mode);
  });
  return [heading('Balance', mode), errors, body, command(cli('cluster balance'))];
}
