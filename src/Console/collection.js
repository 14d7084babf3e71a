// Shows the summary that a read of a Redis collection returns.

import { h } from './dom.js';
import { bytes } from './format.js';

const TYPES = {
  list: { name: 'list', columns: ['Element'] },
  set: { name: 'set', columns: ['Member'] },
  zset: { name: 'sorted set', columns: ['Member', 'Score'] },
  stream: { name: 'stream', columns: ['ID', 'Fields and values'] },
  hash: { name: 'hash', columns: ['Field', 'Value'] },
};

const CONTENT_TYPES = Object.keys(TYPES).map(type => `application/vnd.akkakv.collection.${type}.summary+json`);

/** The parsed summary; null for any other value. */
export const summaryOf = version => CONTENT_TYPES.includes(version?.contentType) ? JSON.parse(version.value) : null;

export const summaryFacts = summary =>
  [['Type', `Redis ${TYPES[summary.type].name}`], ['Elements', summary.size.toLocaleString('en-US')], ['Size', bytes(summary.bytes)]];

export const elementTable = ({ type, first }) => h('table', { 'aria-label': 'First elements' },
  h('thead', {}, h('tr', {}, TYPES[type].columns.map(name => h('th', { scope: 'col' }, name)))),
  h('tbody', {}, first.map(([head, ...rest]) => h('tr', {}, cell([head]), rest.length > 0 && cell(rest)))));

const cell = strings =>
  h('td', { class: 'mono element' }, strings.map(text => typeof text === 'string' ? text : `base64:${text.base64}`).join(' '));
