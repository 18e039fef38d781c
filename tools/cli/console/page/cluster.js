// Reads that several screens share.
import {call, forEach, stream} from './api.js';
import {sum} from './format.js';

/** @typedef {import('./api.js').Message} Message */

/**
 * @param {AbortSignal} signal
 * @param {(first: Message[]) => void} [onFirst] Gets the first topics by name, if more follow.
 * @returns {Promise<Message[]>}
 */
export async function listTopics(signal, includeInternal = false, onFirst) {
  const pages = [];
  let pageToken = '';
  do {
    const page = await call('TopicAdmin/ListTopics', {includeInternal, pageToken}, signal);
    pages.push(page.topics);
    pageToken = page.nextPageToken;
    if (pageToken && pages.length === 1) onFirst?.(page.topics);
  } while (pageToken);
  return pages.flat();
}

/**
 * @param {string} name @param {AbortSignal} [signal]
 * @returns {Promise<{partitions: Message[], [field: string]: any}>}
 */
export const describeTopic = (name, signal) =>
  call('TopicAdmin/DescribeTopic', {topic: {name}, includeOffsets: true}, signal);

/** @param {AbortSignal} signal @returns {Promise<{groups: Message[], errors: Message[]}>} */
export async function listGroups(signal) {
  /** @type {Message[]} */
  const pages = [];
  do {
    pages.push(await call('Groups/ListGroups', {after: pages.at(-1)?.groups.at(-1)?.group}, signal));
  } while (pages.at(-1).more && pages.at(-1).groups.length);
  return {groups: pages.flatMap(page => page.groups), errors: pages.flatMap(page => page.errors)};
}

/**
 * Sets `partitions` or `error` of each group.
 * @param {Message[]} groups @param {AbortSignal} signal
 */
export const addLags = (groups, signal) => forEach(groups, async each => {
  try {
    ({partitions: each.partitions} = await call('Groups/DescribeGroup', {group: each.group, includeLag: true}, signal));
  } catch (error) {
    if (signal.aborted) throw error;
    each.error = error;
  }
});

/**
 * Unknown if a partition has not answered.
 * @param {Message[] | undefined} partitions
 */
export const lagOf = partitions =>
  !partitions || partitions.some(each => each.error) ? undefined : sum(partitions.map(each => each.lag));

/** @param {Message} partition */
export const isBeyondEnd = ({committedOffset, highWatermark}) =>
  committedOffset && highWatermark && BigInt(committedOffset) > BigInt(highWatermark);

/**
 * Returns the lines of /api/records that have records. Each partition must be readable.
 * @param {object} request @param {AbortSignal} [signal]
 */
export async function readLines(request, signal) {
  /** @type {string[]} */
  const lines = [];
  await stream('records', request, signal, (line, text) => {
    if (line.problem) throw line.problem;
    if (line.record || line.topic) lines.push(text + '\n');
  });
  return lines;
}

/** Computes rates from the offsets of consecutive polls. */
export class Rates {
  /** @type {Map<string, {at: number, total: bigint, rate?: number}>} */
  #last = new Map();

  /** @param {string} name @param {(string | undefined)[]} offsets */
  note(name, offsets) {
    const [before, at, total] = [this.#last.get(name), performance.now(), sum(offsets)];
    const rate = before && total >= before.total ? 1000 * Number(total - before.total) / (at - before.at) : undefined;
    if (offsets.includes(undefined)) this.#last.delete(name);
    else this.#last.set(name, {at, total, rate});
    return this.of(name);
  }

  /** @param {string} name */
  of(name) {
    const last = this.#last.get(name);
    return last?.rate === undefined || performance.now() - last.at > 15000 ? undefined : Math.ceil(last.rate);
  }

  /** @param {Message[]} topics @param {AbortSignal} signal */
  measure(topics, signal) {
    return forEach(topics, async ({name}) => {
      // A topic may have been deleted. The next list shows that.
      const topic = await describeTopic(name, signal).catch(error =>
        error.code === 'UNKNOWN_TOPIC' ? {partitions: [{}]} : Promise.reject(error));
      this.note(name, topic.partitions.map((/** @type {Message} */ each) => each.highWatermark));
    });
  }
}
