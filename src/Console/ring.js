// Partition ownership and fault tolerance. This module does not use the DOM or the network.

import { byName } from './format.js';

/** The most members or groups that a chart can distinguish. */
const SEVERAL = 16;
const HUES = 6;

export class Ring {
  /** @param response The node's short form of the ring, in which owners are indexes into the member list. */
  constructor({ ringEpoch, members, owners, next, moved, writeQuorums, readQuorums }) {
    this.epoch = ringEpoch;
    this.members = members;
    this.partitions = owners.length;

    /** Each partition's owners before and after the moves in progress. They are the same if nothing is moving. */
    this.before = owners;
    this.after = Object.keys(next).length === 0 ? owners : owners.map((list, partition) => next[partition] ?? list);
    this.isMoving = this.after !== owners;

    /** The owners that serve reads. */
    this.readers = moved.length === 0 ? owners : owners.slice();
    for (const partition of moved) this.readers[partition] = this.after[partition];

    /** The number of responses needed for both reads and writes, indexed by replica count. */
    this.quorums = writeQuorums.map((write, count) => Math.max(write, readQuorums[count]));
    const present = members.map((member, index) => ({ ...member, index })).filter(member => !['removed', 'lost'].includes(member.state));
    this.present = present.sort((one, other) => byName(rackOf(one), rackOf(other)) || byName(one.name, other.name));
    this.racks = [...new Set(this.present.map(rackOf))];
  }

  /** Returns a current member's index, or -1 if there is no member with this name. */
  indexOf(name) {
    return this.present.find(member => member.name === name)?.index ?? -1;
  }

  /** Colors distinguish racks, or members if there is only one rack. */
  hueOf(member) {
    const index = this.racks.length > 1
      ? this.racks.indexOf(rackOf(member))
      : this.present.findIndex(({ index }) => index === member.index);
    return index % HUES;
  }

  /** Groups the members for display: individually if there are few, otherwise by rack or by data center. */
  groups() {
    if (this.present.length <= SEVERAL) return this.present.map(member => this.#group(member.name, rackOf(member), [member]));
    for (const locationOf of [rackOf, member => member.dataCenter]) {
      const names = [...new Set(this.present.map(locationOf))];
      const membersIn = name => this.present.filter(member => locationOf(member) === name);
      if (names.length <= SEVERAL) return names.map(name => this.#group(name || 'all nodes', name, membersIn(name)));
    }

    return [this.#group('all nodes', '', this.present)];
  }

  #group(name, rack, members) {
    return { name, rack, members, hue: this.hueOf(members[0]), indexes: new Set(members.map(member => member.index)) };
  }

  /** Counts the partitions that each member owns, in total and as the first replica. */
  owned(lists = this.readers) {
    const [all, first] = [new Array(this.members.length).fill(0), new Array(this.members.length).fill(0)];
    for (const owners of lists) {
      first[owners[0]]++;
      for (const owner of owners) all[owner]++;
    }

    return { all, first };
  }

  /** Counts the partitions of which at least one of these members has a replica. */
  ownedByAny(members) {
    const isIncluded = new Uint8Array(this.members.length);
    for (const { index } of members) isIncluded[index] = 1;
    return this.readers.reduce((sum, owners) => sum + (owners.some(owner => isIncluded[owner]) ? 1 : 0), 0);
  }

  /**
   * How many more replicas of a partition can fail before its requests are rejected; negative if they already are. While a partition
   * is moving, a write needs a quorum of both its old and its new owners.
   * @param down The indexes of the members that are down.
   * @param near The data center that receives the requests. Only its replicas count, unless it has none.
   */
  spare(partition, down, near = '') {
    const [before, after] = [this.before[partition], this.after[partition]];
    const now = this.#spare(before, down, near);
    return before === after ? now : Math.min(now, this.#spare(after, down, near));
  }

  #spare(owners, down, near) {
    let [count, left] = [0, 0];
    for (const owner of owners) {
      if (near !== '' && this.members[owner].dataCenter !== near) continue;
      count++;
      if (!down.has(owner)) left++;
    }

    return count > 0 || near === '' ? left - this.quorums[count] : this.#spare(owners, down, '');
  }

  isUnderReplicated(partition, down) {
    return this.readers[partition].some(owner => down.has(owner));
  }

  /** How many more owners can fail before a partition's strong keys lose their majority; negative if they have none. */
  #beyondMajority(partition, down) {
    const beyond = owners => owners.filter(owner => !down.has(owner)).length - (Math.floor(owners.length / 2) + 1);
    return Math.min(beyond(this.before[partition]), beyond(this.after[partition]));
  }

  /**
   * Counts the partitions that are under-replicated, unavailable, or without a majority for their strong keys, and the further failures
   * that can be tolerated.
   */
  health(down, near, hasStrongKeys = false) {
    let [degraded, unavailable, withoutMajority, spare] = [0, 0, 0, Infinity];
    for (let partition = 0; partition < this.partitions; partition++) {
      const left = this.spare(partition, down, near);
      const beyondMajority = hasStrongKeys ? this.#beyondMajority(partition, down) : Infinity;
      if (left < 0) unavailable++;
      if (beyondMajority < 0) withoutMajority++;
      spare = Math.min(spare, left, beyondMajority);
      if (down.size > 0 && this.isUnderReplicated(partition, down)) degraded++;
    }

    return { degraded, unavailable, withoutMajority, spare: Math.max(0, spare) };
  }

  /**
   * Computes how many partitions would be unavailable if two members failed. Pass the same index twice for a single failure.
   * @returns A function of two member indexes.
   */
  failures(down, near) {
    const size = this.members.length;
    const counts = new Int32Array(size * size);
    let unavailable = 0;
    for (let partition = 0; partition < this.partitions; partition++) {
      const lists = this.#tight(partition, down, near);
      if (lists.some(({ spare }) => spare < 0)) unavailable++;
      else if (lists.length > 0) countFailures(lists, down, (one, other, more) => { counts[one * size + other] += more; });
    }

    const alone = index => counts[index * size + index];
    return (one, other) => unavailable + alone(one) + (one === other ? 0 : alone(other) + counts[one * size + other]);
  }

  /** A partition's old and new owner lists that cannot tolerate two failures. */
  #tight(partition, down, near) {
    const [before, after] = [this.before[partition], this.after[partition]];
    const lists = before === after ? [before] : [before, after];
    return lists.map(owners => ({ owners, spare: this.#spare(owners, down, near) })).filter(({ spare }) => spare < 2);
  }

  /** The number of replicas that the moves in progress transfer to other members. */
  get arrivals() {
    if (!this.isMoving) return 0;
    return this.after.reduce((sum, owners, partition) => sum + owners.filter(owner => !this.before[partition].includes(owner)).length, 0);
  }
}

/** Counts the effect of each owner failing alone, and the additional effect of each pair failing together. */
function countFailures(lists, down, count) {
  const isUnavailable = (...failed) =>
    lists.some(({ owners, spare }) => failed.filter(owner => owners.includes(owner)).length > spare) ? 1 : 0;
  const left = [...new Set(lists.flatMap(({ owners }) => owners))].filter(owner => !down.has(owner));
  const alone = left.map(owner => isUnavailable(owner));
  left.forEach((one, at) => left.forEach((other, index) =>
    count(one, other, one === other ? alone[at] : isUnavailable(one, other) - alone[at] - alone[index])));
}

/** Racks in different data centers can have the same name. */
export const rackOf = ({ dataCenter, rack }) => dataCenter ? `${dataCenter}/${rack}` : rack;
