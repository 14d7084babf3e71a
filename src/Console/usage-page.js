// The Usage page: the busiest clients and keys, the slow log, and the sizes of prefixes.

import * as api from './api.js';
import { announce, confirmed, h, patch } from './dom.js';
import { bytes, count, list, number, time } from './format.js';
import { isResponding, live } from './live.js';
import { linkTo } from './routes.js';

const ROWS = 10;
const RATES = ['Requests/s', 'Bytes/s', 'Errors/s', 'Throttled/s', 'In flight'];

export class UsagePage {
  #prefix = '';
  #isLoading = false;
  #clients = h('div', { onclick: ({ target }) => target.dataset.connection && disconnect(target.dataset.connection) });
  #slowLog = h('div');
  #sizes = h('div');
  element = h('div', { class: 'usage' },
    h('header', { class: 'verdict' }, h('div', {}, h('h1', {}, 'Usage'))),
    h('section', { id: 'clients' }, h('h2', {}, 'Busiest clients'), this.#clients),
    h('section', { id: 'slow-log' }, h('h2', {}, 'Slow requests'), this.#slowLog),
    h('section', { id: 'sizes' },
      h('h2', {}, 'Prefix sizes'),
      this.#sizes,
      h('button', { type: 'button', onclick: () => this.#loadSizes() }, 'Sample again')));

  constructor(parameters) {
    this.#prefix = parameters.prefix ?? firstPrefix();
    this.#loadSizes();
    this.update();
  }

  go({ prefix = '' }) {
    this.#prefix = prefix;
    this.#loadSizes();
  }

  async update() {
    if (!isResponding() || this.#isLoading) return;
    this.#isLoading = true;
    await Promise.all([
      api.clients().then(clientTables, failure).then(content => patch(this.#clients, content)),
      api.slowLog(ROWS).then(slowRequests, failure).then(content => patch(this.#slowLog, content)),
    ]);
    this.#isLoading = false;
  }

  /** Sampling takes a second of every node's time, so it is not repeated with the status. */
  async #loadSizes() {
    const prefix = this.#prefix;
    patch(this.#sizes, note('Sampling…'));
    const content = live.identity.canRead({ text: prefix }) ? await api.sizes(prefix).then(prefixSizes, failure) : grantsBelow(prefix);
    if (prefix === this.#prefix) patch(this.#sizes, prefix !== '' && parents(prefix), content);
  }
}

async function disconnect(id) {
  if (!await confirmed(`Close ${id}?`, 'Its requests in flight may still take effect, and the client may reconnect.', 'Close')) return;
  announce(await api.disconnect(id).then(() => `Closed ${id}.`, error => error.message));
}

const note = (...content) => h('p', { class: 'dim after' }, content);
const failure = error => h('p', { class: 'bad', role: 'alert' }, error.message);
const missing = nodes => nodes.length > 0 && h('p', { class: 'bad' }, `Not included: ${list(nodes)}.`);
const nameOf = (text, base64) => text ?? (base64 === undefined ? '' : `base64 ${base64}`);
const figure = text => h('td', { class: 'number' }, text);

/** A table whose columns of text are followed by columns of figures. */
const table = (caption, texts, figures, rows) => h('div', { class: 'scroll', tabindex: 0, role: 'group', 'aria-label': caption },
  h('table', {},
    h('thead', {}, h('tr', {},
      texts.map(title => h('th', { scope: 'col' }, title)),
      figures.map(title => h('th', { scope: 'col', class: 'number' }, title)))),
    h('tbody', {}, rows.map(cells => h('tr', {}, cells)))));

const rate = value => number(value, value > 0 && value < 10 ? 1 : 0);
const rates = usage =>
  [rate(usage.requests), bytes(usage.bytes), rate(usage.errors), rate(usage.throttled), rate(usage.inFlight)].map(figure);

function clientTables({ tenants, connections, hotKeys, missingNodes }) {
  const tenantRow = ({ user, address, perSecond }) => [h('th', { scope: 'row' }, user ?? address), rates(perSecond)];
  const keyRow = ({ key, key64, perSecond }) => [h('th', { scope: 'row', class: 'mono' }, nameOf(key, key64)), figure(rate(perSecond))];
  return [
    tenants.length === 0
      ? note('No requests in the last five seconds.')
      : table('Users', ['User or address'], RATES, tenants.slice(0, ROWS).map(tenantRow)),
    connections.length > 0 && table('Connections', ['Connection', 'Client'], RATES, connections.slice(0, ROWS).map(connectionRow)),
    hotKeys.length > 0 && table('Hot keys', ['Hot key'], ['Requests/s'], hotKeys.slice(0, ROWS).map(keyRow)),
    missing(missingNodes),
  ];
}

function connectionRow({ id, protocol, address, user, name, perSecond }) {
  const canClose = live.status.access === 'admin' && ['http', 'lane', 'redis'].includes(protocol);
  const close = h('button', { class: 'plain', type: 'button', 'data-connection': id, 'aria-label': `Close ${id}` }, 'Close');
  return [
    h('th', { scope: 'row' }, id, ' ', canClose && close),
    h('td', {}, [user, name, address, protocol].filter(Boolean).join(', ')),
    rates(perSecond),
  ];
}

function slowRequests({ thresholdMilliseconds, requests, slowDisks, missingNodes }) {
  return [
    requests.length === 0
      ? note(`No request has taken ${number(thresholdMilliseconds)} ms.`)
      : table('Slow requests', ['Time', 'Client', 'Request', 'Where the time went'], ['Duration'], requests.map(slowRow)),
    slowDisks.map(({ node, operations, medianMilliseconds }) =>
      note(`${node} had ${count(operations, 'slow disk operation')} in the last minute (median ${number(medianMilliseconds)} ms).`)),
    missing(missingNodes),
  ];
}

const slowRow = ({ at, user, address, operation, key, key64, error, causes, milliseconds }) => [
  h('th', { scope: 'row' }, time(at)),
  h('td', {}, [user, address].filter(Boolean).join(', ')),
  h('td', {}, operation, ' ', h('span', { class: 'mono' }, nameOf(key, key64)), error && h('span', { class: 'bad' }, ` ${error}`)),
  h('td', {}, causes.map(cause => [cause.kind, cause.node, `${number(cause.milliseconds)} ms`].filter(Boolean).join(' ')).join(', ')),
  figure(`${number(milliseconds)} ms`),
];

const firstPrefix = () => live.identity.canRead({ text: '' }) ? '' : live.identity.prefixesBelow('')[0] ?? '';

/** A node measures a prefix only if one grant covers all of it. */
const grantsBelow = start => note('You can see the sizes of your own prefixes.',
  live.identity.prefixesBelow(start).map(prefix => [' ', h('a', { class: 'mono', href: linkTo('usage', { prefix }) }, prefix)]));

/** Links to the prefixes that contain one. */
function parents(prefix) {
  const parts = prefix.split(/(?<=[/:])/);
  return h('p', {},
    h('a', { href: linkTo('usage') }, 'All keys'),
    parts.map((part, index) =>
      [' ', h('a', { class: 'mono', href: linkTo('usage', { prefix: parts.slice(0, index + 1).join('') }) }, part)]));
}

function prefixSizes(total) {
  const row = ({ prefix, prefix64, isKey, keys, bytes: size }) => [
    h('th', { scope: 'row', class: 'mono' },
      isKey || prefix === undefined ? nameOf(prefix, prefix64) : h('a', { href: linkTo('usage', { prefix }) }, prefix)),
    [number(keys), bytes(size), `${number(100 * size / total.bytes)}%`].map(figure),
  ];
  return [
    total.children.length > 0 && table('Prefixes', ['Prefix'], ['Keys', 'Size', 'Share'], total.children.slice(0, 2 * ROWS).map(row)),
    note(total.sampledShare < 1 && 'About ', `${count(total.keys, 'key')} and ${bytes(total.bytes)} per replica, before compression.`),
    total.missingPartitions > 0 && missing([count(total.missingPartitions, 'partition')]),
  ];
}
