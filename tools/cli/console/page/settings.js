// The settings of the cluster, of a broker, of a topic or of a queue, and the dialog that changes one.
import {call} from './api.js';
import {change, changeButton} from './change.js';
import {el, update} from './dom.js';
import {address, cli, counted, duration, size, words} from './format.js';
import {Table} from './table.js';
import {badge, banner, card, command, field, heading, poll, remember} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */
/** @typedef {{kind: string, name?: string}} Scope */

const FORECASTS_SHOWN_MAX = 20;

/**
 * The scope as `barnabas config` takes it.
 * @param {Scope} scope
 */
const scopeText = ({kind, name}) => words(kind) + (name ? '/' + name : '');

/**
 * Returns a number of milliseconds or bytes in a suitable unit, and "" for any other value.
 * @param {string} value @param {string} unit
 */
function withUnit(value, unit) {
  if (!/^[1-9]\d{0,14}$/.test(value)) return '';
  if (unit === 'UNIT_MILLISECONDS') return +value < 60e3 && +value % 1000 ? `${value} ms` : duration(+value);
  return unit === 'UNIT_BYTES' ? size(value) : '';
}

/** @param {Scope} scope @param {Message} setting */
function changeSetting(scope, {key, doc, unit, choices, value: shown}) {
  const target = scopeText(scope);
  const fallback = ['cluster', 'group'].includes(words(scope.kind)) ? 'the default' : 'the value of the cluster';
  /** @param {string} value */
  const explained = value => withUnit(value, unit) ? `${value} (${withUnit(value, unit)})` : value || '""';
  change('Change ' + key, [
    el('p.dim', {}, doc, choices.length > 0 && ` Values: ${choices.join(' | ')}`,
      unit === 'UNIT_MILLISECONDS' && ' Enter milliseconds, or a time such as 30s or 7d.',
      unit === 'UNIT_BYTES' && ' Enter bytes, or a size such as 64MiB.'),
    field(`Value; empty for ${fallback}`, 'value', shown),
  ], async values => {
    const value = values.value.trim() || undefined;
    const {version, settings: [now]} = await call('ConfigAdmin/DescribeConfig', {scope, keys: [key]});
    const wanted = {scope, settings: [{key, value}], expectedVersion: version};
    /** @param {boolean} validateOnly */
    const send = async validateOnly => {
      const {results: [result]} = await call('ConfigAdmin/AlterConfig', {changes: [wanted], validateOnly});
      if (result.error) throw result.error;
      return `Changed ${key}`;
    };
    await send(true);
    /** @type {{deletions: Message[]}} */
    const {deletions} = await call('deletions', wanted);
    const unlisted = deletions.length - FORECASTS_SHOWN_MAX;
    return {
      apply: () => send(false),
      deletes: deletions.length > 0,
      preview: el('div.stack', {},
        banner({message: `${key} of ${scope.name ? target.replace('/', ' ') : 'the cluster'} changes from ` +
          `${explained(now.value)} to ${value ? explained(value) : fallback}.`}, 'name'),
        deletions.slice(0, FORECASTS_SHOWN_MAX).map(({message}) => banner({message})),
        unlisted > 0 && banner({
          message: `${counted(unlisted, 'more topic')} may lose records.`, hint: 'run the command below with --dry-run -o json',
        })),
      command: value ? cli('config set', [target, `${key}=${value}`]) : cli('config unset', [target, key]),
    };
  });
}

/**
 * Lists first what the scope itself has set, and last what has no effect.
 * @param {Scope} scope @param {import('./widgets.js').Route} route @param {AbortSignal} signal
 * @param {string[]} [keys] Limits the list to these settings.
 */
export function settingList(scope, route, signal, keys) {
  /** @param {Message} each */
  const own = each => words(each.origin, 1) === words(scope.kind);
  /** @param {Message} each */
  const rank = each => own(each) ? 0 : each.doc.startsWith('No effect') ? 2 : 1;
  const table = new Table([
    {name: 'Setting', style: 'wrap', show: each => [el('code', {}, each.key), el('p.dim.minor', {}, el('small', {}, each.doc))]},
    {name: 'Value', show: ({value, unit}) => [el('code', {}, value), ' ', withUnit(value, unit) && badge(withUnit(value, unit))]},
    {name: 'From', show: each => badge(words(each.origin, 1), own(each) ? 'name' : 'dim')},
    {name: '', show: each => changeButton('Change', () => changeSetting(scope, each))},
  ], 'No setting has this name.');
  /** @type {Message[] | undefined} */
  let all;
  const filter = field('Filter', 'filter', route.filter, {type: 'search', placeholder: 'Part of a name'});
  const draw = () => all ? table.set(all.filter(each => each.key.includes(filter.control.value.trim().toLowerCase()))
    .sort((a, b) => rank(a) - rank(b))) : update(table.node);
  filter.oninput = () => {
    remember(route, {filter: filter.control.value});
    draw();
  };
  const errors = poll(signal, async () => {
    ({settings: all} = await call('ConfigAdmin/DescribeConfig', {scope, keys}, signal));
    draw();
  }, () => {
    all = undefined;
    draw();
  });
  return [errors, filter, card('', table.node), command(cli('config describe', [scopeText(scope)]))];
}

/** @type {import('./widgets.js').Screen} */
export function settings(route, signal) {
  const {broker = ''} = route;
  const tabs = el('nav.tabs', {'aria-label': 'Scope'});
  /** @param {string} id */
  const tab = id => el('a', {'href': address({view: 'settings', broker: id}), 'aria-current': id === broker && 'page'},
    id ? `Broker ${id}` : 'Cluster');
  const errors = poll(signal, async () => {
    /** @type {{brokers: Message[]}} */
    const {brokers} = await call('Discovery/DescribeCluster', {}, signal);
    update(tabs, tab(''), brokers.map(each => tab(String(each.id))));
  });
  return [heading('Cluster settings'), errors, tabs,
    el('p.dim', {}, broker ? 'A value that you set here applies only to this broker, and overrides the value of the cluster.' :
      'These values also apply to each topic and each broker that has no value of its own.'),
    settingList({kind: broker ? 'SCOPE_KIND_BROKER' : 'SCOPE_KIND_CLUSTER', name: broker}, route, signal)];
}
