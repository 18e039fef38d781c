// The screen with the unfinished transactions.
import {call} from './api.js';
import {el, update} from './dom.js';
import {cli, duration, words} from './format.js';
import {Table, numbers} from './table.js';
import {badge, banner, card, command, heading, poll, slot} from './widgets.js';

/** @type {import('./widgets.js').Screen} */
export function transactions(_, signal) {
  const notes = slot();
  const table = new Table([
    {name: 'Transactional id', order: each => each.transactionalId, show: each => each.transactionalId},
    {name: 'State', show: each => badge(words(each.state), 'name')},
    numbers('Open for', each => each.startTimeMs && Date.now() - each.startTimeMs, ms => ms ? duration(ms) : '–'),
    numbers('Timeout', each => each.timeoutMs, duration),
    numbers('Producer', each => each.producerId, String),
    numbers('Coordinator', each => each.coordinatorId, String),
  ], 'No transaction is open.', {sortBy: 'Open for'});
  const errors = poll(signal, async () => {
    const reply = await call('Transactions/ListTransactions', {unfinishedOnly: true, transactionsMax: 10000}, signal);
    table.set(reply.transactions);
    update(notes, reply.errors[0] && banner({...reply.errors[0], code: 'Some transactions are missing'}, 'warn'),
      reply.more && banner({message: 'These are the first 10,000. The command lists all.'}, 'warn'));
  }, () => update(table.node));
  return [heading('Open transactions'),
    el('p.dim', {}, 'Consumers, SQL and this console read a partition only up to its oldest open transaction.'),
    errors, notes, card('', table.node), command(cli('txn list --open'))];
}
