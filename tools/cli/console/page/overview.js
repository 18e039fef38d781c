// The screen Overview: health, rates, queues, brokers and controllers.
import {call} from './api.js';
import {Chart} from './chart.js';
import {Rates, addLags, lagOf, listGroups, listTopics} from './cluster.js';
import {el, update} from './dom.js';
import {cli, count, counted, size, sum, words} from './format.js';
import {queueCard} from './queues.js';
import {Table} from './table.js';
import {badge, banner, bar, card, command, heading, link, poll, slot, stats} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */

// Each topic and each group of a chart costs one call in each poll.
const CHARTED_MAX = 20;

/** @param {Message} broker */
const runs = broker => broker.state === 'BROKER_STATE_RUNNING';

/** @param {Message} broker @param {number} scale The replicas for each square; 0 if they are hidden. */
function brokerCard(broker, scale) {
  const [used, free] = [Number(broker.diskUsedBytes), Number(broker.diskFreeBytes)];
  const [endpoint] = broker.endpoints;
  return el(runs(broker) ? 'section.card.broker' : 'section.card.broker.down', {},
    el('header', {}, el('h2', {}, link({view: 'settings', broker: broker.id}, `Broker ${broker.id}`)), broker.draining && badge(broker.leaving ? 'leaving' : 'draining', 'warn'),
      badge(words(broker.state), runs(broker) ? 'good' : 'bad')),
    el('div.stack', {},
      el('p.dim', {}, [endpoint && `${endpoint.host}:${endpoint.port}`, broker.rack, broker.version].filter(Boolean).join(' · ')),
      scale > 0 && el('div.replicas', {'aria-hidden': true}, Array.from({length: Math.ceil(broker.replicas / scale)},
        (_, i) => el(i * scale < broker.leaders ? 'i.leads' : 'i'))),
      scale > 0 && el('p', {}, el('span.name', {}, '■ '), counted(broker.leaders, 'leader'), el('span.name', {}, '\u2003□ '),
        counted(broker.replicas - broker.leaders, 'follower'), scale > 1 && ` (${scale} in a square)`),
      bar(used / (used + free)),
      el('p.dim', {}, used + free ? `Disk: ${size(used)} used, ${size(free)} free` : 'Disk: unknown')));
}

/** @param {AbortSignal} signal @param {HTMLElement} state */
function health(signal, state) {
  const table = new Table([
    {name: 'Level', show: each => badge(words(each.level), each.level.endsWith('CRITICAL') ? 'bad' : 'warn')},
    {name: 'Finding', style: 'wrap.wide', show: each =>
      [el('strong', {}, each.subject, ': '), each.message, el('p.dim', {}, el('code', {}, each.hint))]},
  ], '');
  const findings = el('section.card.findings', {hidden: true}, table.node);
  return [findings, poll(signal, async () => {
    const reply = await call('ClusterAdmin/CheckHealth', {}, signal).catch(error =>
      error.code === 'PERMISSION_DENIED' ? undefined : Promise.reject(error));
    delete state.dataset.failed;
    findings.hidden = !reply || reply.healthy;
    if (!reply) return update(state, badge('Health needs the right to describe the cluster'));
    table.set(reply.findings);
    update(state, reply.healthy ? badge('Healthy', 'good') :
      badge(counted(reply.findings.length + reply.unlisted, 'finding'), 'bad'));
  }, () => {
    state.dataset.failed = 'yes';
    findings.hidden = true;
    update(state, badge('Health unknown', 'bad'));
  })];
}

/** @param {AbortSignal} signal */
function charts(signal) {
  const [written, lag, rates, errors] = [new Chart('Records per second'), new Chart('Lag of groups'), new Rates(), slot()];
  return [el('div.columns', {}, written.node, lag.node), errors, poll(signal, async () => {
    const topics = await listTopics(signal);
    const largest = topics.sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, CHARTED_MAX);
    await rates.measure(largest, signal);
    const all = largest.map(topic => rates.of(topic.name));
    written.add(all.includes(undefined) ? undefined : sum(all), topics.length > CHARTED_MAX ? `${CHARTED_MAX} largest topics` : '');
    const listed = await listGroups(signal);
    const groups = listed.groups.sort((a, b) => b.members - a.members).slice(0, CHARTED_MAX);
    await addLags(groups, signal);
    const lags = groups.map(group => lagOf(group.partitions));
    lag.add(lags.includes(undefined) || listed.errors.length ? undefined : sum(lags),
      listed.groups.length > CHARTED_MAX ? `${CHARTED_MAX} largest groups` : '');
    update(errors, listed.errors[0] && banner(listed.errors[0], 'warn'));
  }, () => [written, lag].forEach(chart => chart.add(undefined)))];
}

/** @type {import('./widgets.js').Screen} */
export function overview(_, signal) {
  const [state, totals, nodes] = [el('span', {role: 'status'}), slot(), slot()];
  const body = el('div.stack', {}, health(signal, state), totals, charts(signal), queueCard(signal), nodes);
  const errors = poll(signal, async () => {
    /** @type {{brokers: Message[], controllers: Message[], topics: number, partitions: number}} */
    const {brokers, controllers, topics, partitions} = await call('Discovery/DescribeCluster', {}, signal);
    body.hidden = false;
    const fullest = Math.max(0, ...brokers.map(each => each.diskUsedBytes / (+each.diskUsedBytes + +each.diskFreeBytes) || 0));
    // Without the right to describe the cluster, all these numbers are 0.
    const known = partitions > 0 || fullest > 0;
    update(totals, stats({
      'Brokers running': `${brokers.filter(runs).length} of ${brokers.length}`,
      ...known && {
        'Topics, with internal ones': count(topics), 'Partitions': count(partitions),
        'Replicas': count(sum(brokers.map(each => each.replicas))),
        'Fullest disk': fullest ? `${Math.round(100 * fullest)} %` : '–',
      },
    }));
    const scale = Math.ceil(Math.max(1, ...brokers.map(each => each.replicas)) / 100);
    update(nodes, el('div.columns', {}, brokers.map(each => brokerCard(each, known ? scale : 0))),
      controllers.length > 0 && card('', new Table([
        {name: 'Controller', show: each => each.id},
        {name: 'Address', show: each => `${each.host}:${each.port}`},
        {name: 'Role', show: each => state.dataset.failed ? badge('unknown', 'bad') :
          each.active ? badge('active', 'name') : badge('not active')},
      ], '').set(controllers).node));
  }, () => body.toggleAttribute('hidden', true));
  return [heading('Overview', state), errors, body, command(cli('cluster health'))];
}
