// Texts for numbers, times, addresses and commands. Offsets are strings or
// BigInt, because a Number would round them.
import {session} from './api.js';
import {UNSEEN} from './dom.js';

/** @typedef {string | number | bigint} Integer */

const GROUPED = new Intl.NumberFormat('en');

/** @param {Integer | undefined} value */
export const count = value => value === undefined ? '–' : GROUPED.format(BigInt(value));

/** @param {Integer} value @param {string} noun */
export const counted = (value, noun) => `${count(value)} ${noun}${value == 1 ? '' : 's'}`;

/** @param {(Integer | undefined)[]} values */
export const sum = values => values.map(each => BigInt(each ?? 0)).reduce((a, b) => a + b, 0n);

/** @param {Integer | undefined} value */
export function size(value) {
  if (value === undefined) return '–';
  const power = Math.min(5, Math.floor(Math.log2(Math.max(1, Number(value))) / 10));
  return power ? `${(Number(value) / 1024 ** power).toFixed(1)} ${' KMGTP'[power]}iB` : `${value} B`;
}

/** @param {number} ms */
export function duration(ms) {
  const units = Object.entries({d: 86400e3, h: 3600e3, min: 60e3});
  const [unit, length] = units.find(each => ms >= each[1]) ?? ['s', 1000];
  return `${+(Math.max(0, ms) / length).toFixed(unit === 's' ? 0 : 1)} ${unit}`;
}

/** @param {string} ms */
export function utc(ms) {
  const date = new Date(Number(ms));
  if (ms === '-1') return 'none';
  return isNaN(+date) ? `${ms} ms` : date.toISOString().replace('T', ' ').slice(0, -1);
}

/**
 * Turns GROUP_STATE_STABLE into "stable".
 * @param {string} name @param {number} prefixWords
 */
export const words = (name, prefixWords = 2) =>
  String(name).split('_').slice(prefixWords).join(' ').toLowerCase();

/**
 * The address of a view.
 * @param {Record<string, any>} route
 */
export const address = route => '#' + new URLSearchParams(
  Object.entries(route).filter(([, value]) => value !== '' && value !== undefined));

/**
 * Quotes a word for bash and zsh.
 * @param {string} word
 */
export function quoted(word) {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  if (word.search(UNSEEN) < 0) return `'${word.replaceAll('\'', '\'\\\'\'')}'`;
  return `$'${word.replace(/['\\]/g, '\\$&').replaceAll('\n', '\\n').replace(
    UNSEEN, run => encodeURIComponent(run).replaceAll('%', '\\x'))}'`;
}

/**
 * @param {string} command
 * @param {string[]} names Its arguments.
 * @param {Record<string, any>} flags Empty values are left out, and a list repeats its flag.
 */
export function cli(command, names = [], flags = {}) {
  const options = Object.entries(flags).flatMap(([flag, values]) => [values].flat().flatMap(value => {
    if (value === true) return [flag];
    if (!value && value !== 0) return [];
    return flag.startsWith('--') && /^-/.test(value) ? [`${flag}=${value}`] : [flag, String(value)];
  })).concat(session.flags);
  const all = names.some(name => name.startsWith('-')) ?
    [...options, '--', ...names] : [...names, ...options];
  return ['barnabas', command, ...all.map(quoted)].join(' ');
}
