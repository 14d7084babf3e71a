// Line charts with a zero baseline. The scale changes only when necessary, so movement in a line reflects a change in load.

import { h, svg } from './dom.js';
import { number } from './format.js';

const STEPS = [1, 1.2, 1.5, 2, 2.5, 3, 4, 5, 6, 8, 10];

/** The upper bound of a chart: a round number that is kept while the data fits. */
export class Scale {
  #top = 0;

  fit(points) {
    const most = 1.08 * Math.max(0, ...points.map(point => point.y ?? 0));
    if (this.#top === 0 || most > this.#top || most < this.#top * 0.4) this.#top = roundUp(Math.max(1, most));
    return this.#top;
  }
}

function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * (STEPS.find(step => step * power >= value) ?? 10);
}

/** @param points Each has an x from 0 to 1 and a y, which is null for missing data. */
export function line(points, top, className) {
  const shown = points.filter(point => point.x >= 0);
  const at = ({ x, y }) => `${(x * 100).toFixed(2)} ${(97 - y / top * 94).toFixed(2)}`;
  const command = index => index > 0 && shown[index - 1].y !== null ? 'L' : 'M';
  const path = shown.map((point, index) => point.y === null ? '' : command(index) + at(point)).join('');
  const [first, last] = [shown.find(point => point.y !== null), shown.findLast(point => point.y !== null)];
  return svg('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none', class: className, 'aria-hidden': 'true' },
    svg('path', { class: 'area', d: first ? `${path}L${last.x * 100} 100L${first.x * 100} 100Z` : '' }),
    svg('path', { d: path }));
}

/** A metric with its label, unit and recent history. */
export function chart(label, unit, points, scale) {
  const top = scale.fit(points);
  const last = points.at(-1)?.y ?? null;
  const value = last === null ? '–' : number(last, top > 100 ? 0 : 1);
  return h('div', { class: 'chart', role: 'img', 'aria-label': `${label}: ${value} ${unit}` },
    h('div', { class: 'chart-head' }, h('span', {}, label), h('span', {}, `0–${number(top, top < 10 && top % 1 ? 1 : 0)}`)),
    h('div', {}, h('b', {}, value), h('span', { class: 'dim' }, ` ${unit}`)),
    line(points, top, 'chart-line'));
}
