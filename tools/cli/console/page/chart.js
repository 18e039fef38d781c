// A chart of the values since the screen was opened, for up to five minutes.
import {el, update} from './dom.js';
import {count, duration} from './format.js';

const COMPACT = new Intl.NumberFormat('en', {notation: 'compact'});

export class Chart {
  node = el('section.card');
  /** @type {{at: number, value?: number}[]} */
  #points = [];

  /** @param {string} title */
  constructor(title) {
    this.title = title;
    this.add(undefined);
  }

  /** @param {number | bigint | undefined} value An unknown value leaves a gap. */
  add(value, remark = '') {
    const now = performance.now();
    const points = this.#points = this.#points.filter(point => now - point.at < 300e3);
    if (points.length || value !== undefined) points.push({at: now, value: value === undefined ? value : Number(value)});
    const span = Math.max(4000, now - (points[0]?.at ?? now));
    const highest = Math.max(2, ...points.map(point => point.value ?? 0));
    const step = 2 * 10 ** Math.floor(Math.log10(highest));
    const top = Math.ceil(highest / step) * step;
    /** @type {number[][][]} */
    const runs = [[]];
    for (const point of points) {
      if (point.value === undefined) runs.push([]);
      else runs[runs.length - 1].push([100 - 100 * (now - point.at) / span, 100 - 100 * point.value / top]);
    }
    update(this.node,
      el('header', {}, el('h2', {}, this.title), el('small.dim', {}, remark), el('strong', {}, count(value))),
      el('div.chart', {'role': 'img', 'aria-label': `${this.title} over the last ${duration(span)}`},
        el('div', {}, [top, top / 2, 0].map(mark => el('span', {}, COMPACT.format(mark)))),
        el('svg', {viewBox: '0 0 100 100', preserveAspectRatio: 'none'},
          el('path', {d: 'M0 0H100M0 50H100M0 100H100'}),
          runs.filter(run => run.length).map(run => [
            el('path.area', {d: `M${run[0][0]} 100L${run.join(' ')}V100`}),
            el('path.line', {d: `M${run.join(' ')}h0`})])),
        el('div', {}, el('span', {}, duration(span), ' ago'), el('span', {}, 'now'))));
  }
}
