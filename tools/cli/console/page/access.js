// The screen Access: the user, the ACLs, and `security can` as a form.
import {call} from './api.js';
import {el, update} from './dom.js';
import {cli, utc, words} from './format.js';
import {Table} from './table.js';
import {badge, banner, card, choice, command, field, form, heading, poll, slot, stats} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

const OPERATIONS = ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe-configs', 'alter-configs'];

/** @param {AbortSignal} signal */
function checkForm(signal) {
  const answer = slot();
  /** @param {string} word */
  const constant = word => word.toUpperCase().replace('-', '_');
  /** @param {Record<string, string>} values */
  const check = async ({principal, operation, type, resource}) => {
    const name = type === 'cluster' ? '' : resource;
    const reply = await call('Security/CheckAccess',
      {principal, name, operation: 'OPERATION_' + constant(operation), resourceType: 'RESOURCE_TYPE_' + constant(type)}, signal);
    update(answer, banner({
      code: reply.allowed ? 'Allowed' : 'Not allowed', hint: reply.hint,
      message: `${reply.principal}: ${reply.reason}` + (words(reply.mode) === 'on' ? '' : '. The rules apply only when authorization is on.'),
    }, reply.allowed && !reply.uncertain ? 'good' : 'warn'),
    command(cli('security can', [principal, operation, name ? `${type}/${name}` : type].filter(Boolean))));
  };
  return card('Check a right', el('div.stack.pad', {},
    form('fields', values => check(values).catch(error => update(answer, banner(error))),
      field('Principal', 'principal', '', {placeholder: 'you, or User:NAME'}),
      choice('Operation', 'operation', OPERATIONS.map(each => [each])),
      choice('Resource', 'type', [['topic'], ['group'], ['transactional-id'], ['subject'], ['cluster']]),
      field('Name', 'resource'), el('button.primary', {}, 'Check')), answer));
}

/** @param {AbortSignal} signal */
function aclList(signal) {
  /** @type {Message[]} */
  const acls = [];
  const table = new Table([
    {name: 'Principal', order: each => each.principal, show: each => each.principal},
    {name: 'Permission', show: each => badge(words(each.permission, 1), each.permission.endsWith('DENY') ? 'bad' : 'good')},
    {name: 'Operation', order: each => each.operation, show: each => words(each.operation, 1)},
    {name: 'Resource', order: each => each.resourceType + each.name, show: each =>
      [words(each.resourceType), ' ', el('code', {}, each.name), ' ', each.pattern.endsWith('PREFIXED') && badge('prefix')]},
    {name: 'Host', show: each => each.host},
  ], 'There are no such ACLs.');
  const filter = el('input', {'type': 'search', 'aria-label': 'Filter the ACLs', 'placeholder': 'Principal or resource'});
  filter.oninput = () => table.set(acls.filter(each => `${each.principal} ${each.name}`.includes(filter.value)));
  (async () => {
    for (let more = true; more;) {
      const page = await call('Security/DescribeAccess', {acls: {}, after: acls.at(-1)}, signal);
      acls.push(...page.acls);
      ({more} = page);
    }
    filter.oninput();
  })().catch(error => {
    filter.hidden = true;
    update(table.node, el('div.pad', {}, banner(error, 'warn')));
  });
  return card('', el('header', {}, el('h2', {}, 'ACLs'), filter), table.node);
}

/** @type {import('./widgets.js').Screen} */
export function access(_, signal) {
  const user = slot();
  return [heading('Access'), poll(signal, async () => {
    const who = await call('Security/WhoAmI', {}, signal);
    update(user, stats({
      'You are': who.principal,
      'Roles and groups': el('small', {}, [...who.roles, ...who.groups].join(', ') || 'none'),
      'Authorization': badge(words(who.mode), words(who.mode) === 'on' ? 'good' : 'warn'),
      ...who.expiryTimeMs && {'Token expires (UTC)': el('small', {}, utc(who.expiryTimeMs))},
    }));
  }), user, checkForm(signal), aclList(signal), command(cli('security acl list'))];
}
