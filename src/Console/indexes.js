// Indexes: whether each one is ready, and its size.

import { h } from './dom.js';
import { bytes } from './format.js';

const stateOf = ({ isReady, progress }) => isReady ? 'Ready' : `Building, ${Math.floor(100 * progress)}%`;

/** Renders the "indexes" of the cluster status. */
export function showIndexes({ indexes }) {
  return [
    h('h2', {}, 'Indexes'),
    h('table', {},
      h('thead', {}, h('tr', {}, ['Name', 'Keys', 'Field', 'State', 'In tables'].map(title => h('th', { scope: 'col' }, title)))),
      h('tbody', {}, indexes.map(index => h('tr', {},
        h('th', { scope: 'row' }, index.name),
        h('td', {}, index.prefix ? h('span', { class: 'mono' }, index.prefix) : 'All keys'),
        h('td', {}, h('span', { class: 'mono' }, index.path)),
        h('td', {}, stateOf(index)),
        h('td', {}, bytes(index.bytes)))))),
  ];
}
