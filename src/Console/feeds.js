// Feeds: the size of each one's log, and the lag of its consumers.

import { h } from './dom.js';
import { bytes, duration } from './format.js';

const describe = ({ name, lagSeconds, listingRanges }) =>
  `${name}: ${lagSeconds === undefined ? 'no checkpoint' : `${duration(lagSeconds)} behind`}${listingRanges > 0 ? ', listing' : ''}`;

/** Renders the "feeds" of the cluster status. */
export function showFeeds({ feeds, node }) {
  return [
    h('h2', {}, 'Feeds'),
    h('table', {},
      h('thead', {}, h('tr', {}, ['Keys', 'Kept for', `Size on ${node}`, 'Consumers'].map(title => h('th', { scope: 'col' }, title)))),
      h('tbody', {}, feeds.map(feed => h('tr', {},
        h('th', { scope: 'row' }, feed.prefix ? h('span', { class: 'mono' }, feed.prefix) : 'All keys'),
        h('td', {}, duration(feed.coveredSeconds)),
        h('td', {}, bytes(feed.bytes)),
        h('td', {}, feed.consumers.map(consumer => h('div', {}, describe(consumer)))))))),
  ];
}
