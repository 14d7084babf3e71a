// The Cluster page: health summary, findings, ring and statistics.

import * as api from './api.js';
import { chart, Scale } from './charts.js';
import { showLosses } from './data-centers.js';
import { h, icon, patch, announce, show } from './dom.js';
import { showFeeds } from './feeds.js';
import { showFindings } from './findings.js';
import { byName, bytes, count, duration, list, number, time } from './format.js';
import { greatest, sum } from './history.js';
import { showIndexes } from './indexes.js';
import { downMembers, live, near } from './live.js';
import { NodeTable } from './node-table.js';
import { rackOf } from './ring.js';
import { RingView } from './ring-view.js';
import { showRules } from './rules.js';

const EVENTS = 20;

export class ClusterPage {
  /** The simulated failure: "node n1", "rack r1", or empty for none. */
  #simulated = '';

  /** The ring that the failure menu was built from, and the cluster's health under the simulated failure. */
  #offered = null;
  #health = null;
  #scales = { reads: new Scale(), writes: new Scale(), p99: new Scale() };
  #sentence = h('div');
  #charts = h('div', { class: 'charts' });
  #findings = h('section', { class: 'findings', 'aria-label': 'Findings' });
  #losses = h('section', { 'aria-label': 'Data centers', hidden: true });
  #maintenance = h('dl', { class: 'maintenance' });
  #autoscaler = h('section', { 'aria-label': 'Autoscaler', hidden: true });
  #feeds = h('section', { class: 'rules', 'aria-label': 'Feeds', hidden: true });
  #indexes = h('section', { class: 'rules', 'aria-label': 'Indexes', hidden: true });
  #rules = h('section', { class: 'rules', 'aria-label': 'Consistency rules' });
  #events = h('section', { class: 'events', hidden: true });
  #legend = h('div', { class: 'legend' });
  #simulate = h('select', { onchange: ({ target }) => this.#simulateFailure(target.value) });
  #find = h('input', { type: 'search', class: 'mono', autocomplete: 'off', spellcheck: 'false' });
  #table = new NodeTable(() => this.update(), name => this.#simulateFailure(name && `node ${name}`));
  #view = new RingView(live.ring, {}, () => this.#middle());

  constructor(parameters) {
    this.element = h('div', {},
      h('header', { class: 'verdict' }, this.#sentence, this.#charts),
      h('div', { class: 'two' },
        h('section', { 'aria-label': 'Ring' },
          this.#view.element,
          this.#legend,
          h('div', { class: 'tools' },
            h('form', { onsubmit: event => this.#findKey(event) }, h('label', {}, 'Find key ', this.#find)),
            h('label', {}, 'Simulate failure ', this.#simulate))),
        h('div', { class: 'right' },
          this.#findings,
          h('section', {}, this.#table.element),
          this.#losses,
          h('section', { 'aria-label': 'Maintenance' }, this.#maintenance),
          this.#autoscaler,
          this.#rules,
          this.#feeds,
          this.#indexes,
          this.#events)));
    this.go(parameters);
  }

  /** Expands the row of the member in the URL. */
  go({ node = '' }) {
    this.#table.chosen = node;
    this.update();
  }

  /** Shows the latest status. */
  update() {
    const { status } = live;
    this.#drawRing();
    patch(this.#sentence, this.#verdict());
    patch(this.#charts, this.#load());
    patch(this.#findings, showFindings(status));
    this.#findings.hidden = !this.#findings.hasChildNodes();
    this.#table.update(this.#simulated.replace(/^node /, ''));
    this.#losses.hidden = !status.dataCenterLosses;
    patch(this.#losses, status.dataCenterLosses && showLosses(status.dataCenterLosses));
    patch(this.#maintenance, maintenance(status).map(([name, fact]) => h('div', {}, h('dt', {}, name), h('dd', {}, fact))));
    this.#autoscaler.hidden = !status.autoscaler;
    patch(this.#autoscaler, status.autoscaler && autoscaler(status.autoscaler));
    patch(this.#rules, status.conflicts && showRules(status.conflicts));
    this.#feeds.hidden = !status.feeds;
    patch(this.#feeds, status.feeds && showFeeds(status));
    this.#indexes.hidden = !status.indexes;
    patch(this.#indexes, status.indexes && showIndexes(status));
    this.#events.hidden = live.events.length === 0;
    patch(this.#events, h('h2', {}, 'Recent events'),
      h('ol', {}, live.events.slice(0, EVENTS).map(({ at, text }) => h('li', {}, h('time', {}, time(at)), text))));
  }

  #drawRing() {
    const { ring } = live;
    if (this.#offered !== ring) this.#offerFailures();
    const down = downMembers();
    const isFailing = member => this.#simulated === `node ${member.name}` || this.#simulated === `rack ${rackOf(member)}`;
    const simulated = new Set(ring.present.filter(member => isFailing(member) && !down.has(member.index)).map(({ index }) => index));
    const all = new Set([...down, ...simulated]);
    this.#health = ring.health(all, near(), live.status.partitionsWithoutMajority !== undefined);
    this.#view.draw(ring, { down: all, simulated, chosen: ring.indexOf(this.#table.chosen), near: near() });
    patch(this.#legend, this.#legendItems());
  }

  #legendItems() {
    const { present, racks } = live.ring;
    const sign = (className, text) => h('span', {}, h('i', { class: `sign ${className}` }), text);
    const hueOf = rack => live.ring.hueOf(present.find(member => rackOf(member) === rack));
    return [
      racks.length > 1 && racks.length <= 6 && racks.map(rack => sign(`hue${hueOf(rack)}`, rack)),
      sign('first', 'first replica'),
      sign('further', 'other replica'),
      this.#health.degraded > this.#health.unavailable && sign('missing', 'under-replicated'),
      this.#health.unavailable > 0 && sign('unavailable', 'unavailable'),
    ];
  }

  /** How many more failures the cluster tolerates, after the simulated one. */
  #middle() {
    if (this.#health === null) return [];
    const isSimulated = this.#simulated !== '';
    const [figure, className, caption] = tolerance(this.#health, isSimulated);
    return [
      isSimulated && h('div', { class: 'title' }, `Without ${this.#simulated.replace(/^\w+ /, '')}`),
      h('div', { class: `big ${className}` }, number(figure)),
      h('div', { class: 'caption' }, caption),
    ];
  }

  #verdict() {
    const [kind, sentence, reason] = verdict(live);
    return [h('h1', {}, icon(kind), sentence), h('p', {}, reason)];
  }

  #load() {
    const names = live.status.members.map(member => member.name);
    const lineOf = combine => live.history.line(names, combine);
    return [
      chart('Reads', '/s', lineOf(sum(load => load.reads)), this.#scales.reads),
      chart('Writes', '/s', lineOf(sum(load => load.writes)), this.#scales.writes),
      chart('Slowest p99', 'ms', lineOf(greatest(load => load.p99)), this.#scales.p99),
    ];
  }

  #offerFailures() {
    this.#offered = live.ring;
    const { present, racks } = live.ring;
    const option = (value, text) => h('option', { value }, text);
    show(this.#simulate,
      option('', 'none'),
      racks.length > 1 && h('optgroup', { label: 'Racks' }, racks.map(rack => option(`rack ${rack}`, rack))),
      h('optgroup', { label: 'Nodes' }, present.map(member => member.name).sort(byName).map(name => option(`node ${name}`, name))));
    this.#simulate.value = this.#simulated;
    // The selected node or rack may have left the ring.
    if (this.#simulate.selectedIndex < 0) this.#simulate.value = this.#simulated = '';
  }

  #simulateFailure(target) {
    this.#simulate.value = this.#simulated = target;
    this.update();
  }

  async #findKey(event) {
    event.preventDefault();
    const key = this.#find.value;
    if (key === '') return;
    try {
      const { partition, replicas } = await api.explain({ text: key });
      const owners = replicas.filter(({ role }) => role === 'owner').map(({ name }) => name);
      this.#view.draw(live.ring, { pin: partition, pinName: key });
      announce(`${key} is replicated on ${list(owners)}.`);
    } catch (error) {
      announce(error.message);
    }
  }
}

/** The health summary: icon, headline and explanation. The node decides it, so that `akkakv status` gives the same one. */
function verdict({ unresponsiveSince, status }) {
  if (unresponsiveSince !== null) {
    return ['warning', 'Cluster status unknown', `Showing the last status from ${status.node}. Retrying every two seconds.`];
  }

  return [status.health.level, status.health.headline, status.health.detail];
}

/** The figure in the middle of the ring, its class and its caption. Unless a failure is simulated, the node's own counts apply. */
function tolerance(health, isSimulated) {
  const { ring, status } = live;
  const partitions = `of ${number(ring.partitions)} partitions`;
  const reported = isSimulated ? {} : status;
  const withoutMajority = reported.partitionsWithoutMajority ?? health.withoutMajority;
  const spare = reported.failuresSurvivable ?? health.spare;
  if (health.unavailable > 0) return [health.unavailable, 'bad', `${partitions} unavailable`];
  if (withoutMajority > 0) return [withoutMajority, 'bad', `${partitions} with unavailable strong keys`];
  const caption = `more node failure${spare === 1 ? '' : 's'} tolerated${isSimulated ? '; all keys still available' : ''}`;
  return [spare, spare === 0 ? 'warn' : '', caption];
}

/** Background maintenance across all members. */
function maintenance({ members, moving, estimatedKeys, lastBackup, dataCenters }) {
  const reporting = members.filter(member => member.figures?.repair);
  if (reporting.length === 0) return [];
  const compared = Math.max(...reporting.map(({ figures }) => figures.repair.oldestExchangeSeconds));
  const free = member => member.figures.space.freeBytes ?? Infinity;
  const fullest = reporting.reduce((least, member) => free(member) < free(least) ? member : least);
  const clocks = Math.max(1, ...reporting.map(({ figures }) => Math.abs(figures.clock.leadMilliseconds)));
  const partitions = moving.pending + moving.moved;
  return [
    ...dataCenters.filter(({ inboundLagSeconds }) => inboundLagSeconds !== undefined).flatMap(lag),
    ['Last anti-entropy', reporting.some(({ figures }) => figures.repair.enabled) ? `within ${duration(compared)}` : 'disabled'],
    ['Partition moves', partitions === 0 ? 'none' : count(partitions, 'partition')],
    ['Lowest free space', free(fullest) === Infinity ? 'unknown' : `${bytes(free(fullest))} on ${fullest.name}`],
    ...reclamation(reporting.map(({ figures }) => figures.space), estimatedKeys),
    ['Clock skew', `within ${number(clocks)} ms`],
    ['Last backup', lastBackup ? backup(lastBackup) : 'none recorded'],
  ];
}

const lag = ({ name, inboundLagSeconds, outboundLagSeconds, isLagMeasured }) => [
  [`Lag from ${name}`, isLagMeasured === false ? 'unknown' : `up to ${duration(inboundLagSeconds)}`],
  [`Lag to ${name}`, isLagMeasured === false ? 'unknown' : `up to ${duration(outboundLagSeconds)}`],
];

const autoscaler = ({ node, isDryRun, reason, desiredNodes, moveSeconds, lastAction, lastActionAt }) => [
  h('h2', {}, isDryRun ? 'Autoscaler (dry run)' : 'Autoscaler'),
  h('p', {}, `Target of ${count(desiredNodes, 'node')}: ${reason}.`),
  lastAction && h('p', {}, `Last action, at ${time(lastActionAt)}: ${lastAction}.`),
  h('p', { class: 'dim' }, `Runs on ${node}. Filling a new node takes about ${duration(Math.max(1, moveSeconds))}.`),
];

const backup = ({ id, ageSeconds, keys, isIncremental }) => [
  `${duration(ageSeconds)} ago, ${count(keys, 'key')}`,
  h('small', { class: 'dim' }, `${isIncremental ? 'Incremental' : 'Full'}, ${id}`),
];

/** Key and garbage estimates. */
function reclamation(spaces, estimatedKeys) {
  if (estimatedKeys === undefined) return [];
  const blocker = spaces.find(space => space.purgeBlockedBy)?.purgeBlockedBy;
  return [
    ['Live keys', `about ${number(estimatedKeys)}`],
    ['Reclaimable space', bytes(spaces.reduce((sum, space) => sum + (space.reclaimableBytes ?? 0), 0))],
    ...blocker ? [['Purges blocked', blocker]] : [],
  ];
}
