// The node table: state, load and pending hints.

import { line, Scale } from './charts.js';
import { h, patch } from './dom.js';
import { hintsFor } from './findings.js';
import { bytes, count, number } from './format.js';
import { greatest, sum } from './history.js';
import { live } from './live.js';
import { rackOf } from './ring.js';
import { consoleAt, linkTo } from './routes.js';

/** Clusters up to this size get taller rows. */
const FEW = 6;

export class NodeTable {
  /** The member whose row is expanded. */
  chosen = '';

  /** The expanded group; null until the user chooses one. A sole group is expanded by default. */
  #open = null;

  /** The member whose failure is simulated. */
  #simulated = '';

  /** Member statuses by name, and partition counts by ring index. */
  #standing = new Map();
  #owned = null;
  #scales = new Map();
  #rows = h('tbody');

  /**
   * @param onChange Called when the user expands or collapses a row.
   * @param onSimulate Called with the name of the member whose failure to simulate; empty for none.
   */
  constructor(onChange, onSimulate) {
    this.#rows.addEventListener('click', ({ target }) => {
      const { group, node, simulate } = target.closest('button')?.dataset ?? {};
      if (group !== undefined) this.#open = this.#isOpen(group) ? '' : group;
      if (node !== undefined) this.chosen = this.chosen === node ? '' : node;
      if (simulate !== undefined) onSimulate(simulate);
      else onChange();
    });
    const column = (text, className) => h('th', { scope: 'col', class: className }, text);
    this.element = h('table', {},
      h('caption', { class: 'sr' }, 'Nodes'),
      h('thead', {}, h('tr', {},
        column('Node'), column('State'), column('Last 4 min', 'roomy line'), column('Requests/s', 'number'), column('p99 (ms)', 'number'),
        column('Owns', 'number wide'), column('Pending hints', 'number roomy'))),
      this.#rows);
  }

  update(simulated) {
    this.#simulated = simulated;
    this.#standing = new Map(live.status.members.map(member => [member.name, member]));
    this.#owned = live.ring.owned();
    this.element.className = live.ring.present.length <= FEW ? 'tall' : '';
    const groups = live.ring.groups();
    patch(this.#rows, groups.some(group => group.members.length > 1) ? this.#grouped(groups) : this.#single(groups));
  }

  #isOpen(group) {
    return this.#open === null ? live.ring.groups().length === 1 : this.#open === group;
  }

  #isUp({ name }) {
    return this.#standing.get(name)?.state === 'up';
  }

  /** A row for each member, below the name of its rack. */
  #single(groups) {
    const { present, racks } = live.ring;
    return groups.map((group, index) => [
      racks.length > 1 && group.rack !== groups[index - 1]?.rack && h('tr', { class: 'rack' },
        h('th', { scope: 'rowgroup', colspan: 7 },
          `${group.rack}, ${this.#howMany(present.filter(member => rackOf(member) === group.rack))}`)),
      this.#memberRows(group.members[0]),
    ]);
  }

  /** An expandable row for each group. Members that are down are always shown. */
  #grouped(groups) {
    return groups.map(group => {
      const isOpen = this.#isOpen(group.name);
      const isShown = member => isOpen || this.chosen === member.name || !this.#isUp(member);
      return [this.#groupRow(group), group.members.filter(isShown).map(member => this.#memberRows(member, 'inner'))];
    });
  }

  #howMany(members) {
    const up = members.filter(member => this.#isUp(member)).length;
    return up === members.length ? count(up, 'node') : `${up} of ${count(members.length, 'node')} up`;
  }

  #groupRow({ name, members, hue }) {
    const up = members.filter(member => this.#isUp(member)).length;
    const isWhole = up === members.length;
    return h('tr', { class: 'group' },
      h('th', { scope: 'row' },
        h('i', { class: `dot hue${hue}` }),
        h('button', { class: 'plain', type: 'button', 'data-group': name, 'aria-expanded': String(this.#isOpen(name)) }, name)),
      h('td', { class: isWhole ? 'dim' : 'bad' }, isWhole ? `${up} up` : `${up} of ${members.length} up`),
      this.#figures(members, `group ${name}`));
  }

  #memberRows(member, className = null) {
    const { name, state } = member;
    const standing = this.#standing.get(name);
    const isUp = this.#isUp(member);
    const isChosen = this.chosen === name;
    const row = h('tr', { class: isChosen ? 'chosen' : null },
      h('th', { scope: 'row', class: className },
        h('i', { class: `dot hue${live.ring.hueOf(member)} ${isUp ? '' : 'down'}` }),
        h('button', { class: 'plain', type: 'button', 'data-node': name, 'aria-expanded': String(isChosen) }, name),
        standing?.isSelf && live.unresponsiveSince === null && h('span', { class: 'dim' }, ' (local)')),
      h('td', { class: isUp ? 'dim' : 'bad' }, isUp && state !== 'member' ? state : standing?.state ?? 'unknown'),
      this.#figures([member], name));
    return [row, isChosen && this.#details(member, standing)];
  }

  #figures(members, scale) {
    const names = members.map(({ name }) => name);
    const requests = live.history.line(names, sum(load => load.reads + load.writes));
    const last = requests.at(-1)?.y ?? null;
    const p99 = live.history.line(names, greatest(load => load.p99)).at(-1)?.y ?? null;
    const owned = members.length === 1 ? this.#owned.all[members[0].index] : live.ring.ownedByAny(members);
    const waiting = names.reduce((total, name) => total + hintsFor(name, live.status).hints, 0);
    if (!this.#scales.has(scale)) this.#scales.set(scale, new Scale());
    return [
      // Leave headroom above the line so that increases are visible.
      h('td', { class: 'roomy' }, line(requests, this.#scales.get(scale).fit(requests) * 1.4, 'spark')),
      h('td', { class: 'number' }, last === null ? '–' : number(last, last < 100 ? 1 : 0)),
      h('td', { class: 'number' }, p99 === null ? '–' : number(p99, 1)),
      h('td', { class: 'number wide' }, `${number(100 * owned / live.ring.partitions, 1)} %`),
      h('td', { class: `number roomy ${waiting === 0 ? 'dim' : ''}` }, number(waiting)),
    ];
  }

  #details({ name, index }, { address = '', figures, isSelf, reason, state } = {}) {
    const { all, first } = this.#owned;
    const console = isSelf ? null : consoleAt(figures?.http);
    const isSimulated = this.#simulated === name;
    const owns = `Owns ${number(all[index])} of ${number(live.ring.partitions)} partitions (${number(first[index])} as first replica).`;
    return h('tr', { class: 'details' }, h('td', { colspan: 7 },
      h('p', {}, `${address.replace(/^.*@/, '')}. ${owns} `, figures?.space && spaceOf(figures.space)),
      figures?.space?.liveKeys !== undefined && h('p', {}, keysOf(figures.space)),
      state !== 'up' && reason && h('p', {}, `Marked ${state}: ${reason}.`),
      h('p', { class: 'links' },
        h('button', { class: 'plain', type: 'button', 'data-simulate': isSimulated ? '' : name },
          isSimulated ? 'End simulation' : 'Simulate failure'),
        h('a', { href: linkTo('changes', { node: name }) }, 'Reweight or replace'),
        console && h('a', { href: console }, 'Open its console'))));
  }
}

const spaceOf = ({ tableBytes, memtableBytes, freeBytes }) =>
  `${bytes(tableBytes + memtableBytes)} on disk${freeBytes === undefined ? '' : `, ${bytes(freeBytes)} free`}.`;

const keysOf = ({ liveKeys, tombstones, expiredKeys, reclaimableBytes, purgeBlockedBy }) =>
  `About ${number(liveKeys)} live or recently expired keys and ${number(tombstones + expiredKeys)} to purge; `
  + `${bytes(reclaimableBytes)} reclaimable.`
  + (purgeBlockedBy ? ` Purges are blocked: ${purgeBlockedBy}.` : '');
