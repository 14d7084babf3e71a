// The effect of a ring change: fault tolerance, each node's ownership before and after, and the progress of its moves.

import { dataCenterLabel, hasDataCenters } from './data-centers.js';
import { h, svg } from './dom.js';
import { bytes, count, duration, number } from './format.js';
import { rackOf } from './ring.js';

/** The most racks to simulate individually, and the most nodes in the two-node failure matrix. */
const MOST = 48;
const FEW = 16;

/** The impact of further failures during and after the change. @param down The members that are already down. */
export function survival(ring, down, near) {
  const indexes = new Set([...ring.before, ...ring.after].flat());
  const owners = ring.present.filter(({ index }) => indexes.has(index) && !down.has(index));
  const unavailable = ring.failures(down, near);
  const pairs = owners.flatMap((one, at) => owners.slice(at + 1).map(other => [one, other]));
  const worst = tried => tried.reduce((most, [one, other]) => Math.max(most, unavailable(one.index, other.index)), 0);
  const isSameRack = ([one, other]) => rackOf(one) === rackOf(other);
  const hasRacks = ring.racks.length > 1;
  const scenarios = [
    ['Any one node', worst(owners.map(owner => [owner, owner]))],
    hasRacks && ring.racks.length <= MOST && ['Any one rack', worstRack(ring, owners, down, near)],
    hasRacks && pairs.some(isSameRack) && ['Two nodes in the same rack', worst(pairs.filter(isSameRack))],
    hasRacks ? ['Two nodes in different racks', worst(pairs.filter(pair => !isSameRack(pair)))] : ['Any two nodes', worst(pairs)],
  ];
  const describe = partitions => partitions === 0
    ? h('strong', {}, 'all keys stay available')
    : `up to ${number(partitions)} of ${number(ring.partitions)} partitions unavailable`;
  return [
    h('h2', {}, `Impact of ${down.size > 0 ? 'another' : 'a'} failure during or after the move`),
    h('div', { class: 'survival' },
      h('table', {}, h('tbody', {}, scenarios.filter(Boolean).map(([who, partitions]) =>
        h('tr', {}, h('th', { scope: 'row' }, who), h('td', {}, describe(partitions)))))),
      owners.length <= MOST && picture(ring, owners, unavailable, worst(pairs))),
  ];
}

const worstRack = (ring, owners, down, near) => Math.max(...ring.racks.map(rack =>
  ring.health(new Set([...down, ...owners.filter(owner => rackOf(owner) === rack).map(({ index }) => index)]), near).unavailable));

/** A matrix with one cell per pair of nodes. Darker cells mean that more partitions are unavailable if both fail. */
function picture(ring, owners, unavailable, most) {
  const size = Math.min(24, Math.max(3, 136 / owners.length));
  const edge = 6;
  const side = size * owners.length + edge;
  const square = (x, y, width, height, attributes, ...children) => svg('rect', { x, y, width, height, ...attributes }, children);
  const shade = (one, other, partitions) => one === other ? 0 : partitions === 0 ? 0.05 : 0.18 + 0.5 * partitions / most;
  return h('figure', {},
    svg('svg', { class: 'pairs', width: side, height: side, viewBox: `${-edge} ${-edge} ${side} ${side}`, 'aria-hidden': 'true' },
      owners.map((one, row) => [
        square(-edge, row * size, 3, size - 1, { class: `hue${ring.hueOf(one)}` }),
        square(row * size, -edge, size - 1, 3, { class: `hue${ring.hueOf(one)}` }),
        owners.map((other, column) => {
          const partitions = unavailable(one.index, other.index);
          return square(column * size, row * size, size - 1, size - 1, { 'fill-opacity': shade(one, other, partitions) },
            svg('title', {}, `${one.name} and ${other.name}: ${count(partitions, 'partition')}`));
        }),
      ])),
    h('figcaption', { class: 'dim' }, 'two-node failures'));
}

/** The progress of the moves across the cluster, and the nodes that are paused or failing. */
export function moveProgress({ partitionsDone, partitionsLeft, bytesDone, bytesLeft, bytesPerSecond, secondsLeft, members }) {
  const partitions = partitionsDone + partitionsLeft;
  const share = bytesDone + bytesLeft > 0 ? bytesDone / (bytesDone + bytesLeft) : partitionsDone / Math.max(1, partitions);
  const bar = (className, width) => svg('rect', { class: className, width, height: 1 });
  const timeLeft = secondsLeft === undefined ? 'time left unknown' : `about ${duration(secondsLeft)} left`;
  return [
    svg('svg', { class: 'progress', viewBox: '0 0 100 1', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      bar('track', 100), bar('done', 100 * share)),
    h('p', {}, `${number(partitionsDone)} of ${count(partitions, 'replica')}, ${bytes(bytesDone)} of ${bytes(bytesDone + bytesLeft)}`),
    h('p', { class: 'dim' }, `${bytes(bytesPerSecond)}/s, ${timeLeft}`),
    members.filter(({ paused, error }) => paused || error).slice(0, FEW).map(({ name, paused, error }) =>
      h('p', { class: paused ? 'dim' : 'bad' }, `${name}: ${paused ? 'paused' : error}`)),
  ];
}

/** Partition counts per node. In a large cluster, only nodes whose count changes are listed. */
export function shares(ring) {
  const [before, after] = [ring.before, ring.after].map(lists => ring.owned(lists).all);
  const most = Math.max(...before, ...after);
  const shown = ring.present.filter(({ index }) => !ring.isMoving || ring.present.length <= FEW || before[index] !== after[index]);
  const isSpread = hasDataCenters(ring.present);
  const column = text => h('th', { scope: 'col', class: 'number' }, text);
  const figure = (text, className = '') => h('td', { class: `number ${className}` }, text);
  const bar = (owned, y, className) => svg('rect', { class: className, y, width: 100 * owned / most, height: 5 });
  const change = difference => difference === 0 ? '0' : `${difference > 0 ? '+' : '−'}${number(Math.abs(difference))}`;
  return [
    h('h2', {}, 'Partitions per node'),
    h('table', {},
      h('thead', {}, h('tr', {},
        h('th', { scope: 'col' }, 'Node'), h('th', { scope: 'col', class: 'roomy' }, h('span', { class: 'sr' }, 'Chart')), column('Weight'),
        ring.isMoving ? [column('Before'), column('After'), column('Change')] : column('Owns'))),
      h('tbody', {}, shown.map(member => {
        const [was, is] = [before[member.index], after[member.index]];
        const hue = `hue${ring.hueOf(member)}`;
        return h('tr', {},
          h('th', { scope: 'row' }, h('i', { class: `dot ${hue}` }), member.name, isSpread && dataCenterLabel(member.dataCenter)),
          h('td', { class: 'roomy' },
            svg('svg', { class: `bars ${hue}`, viewBox: '0 0 100 12', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
              ring.isMoving && bar(was, 0, 'was'), bar(is, ring.isMoving ? 7 : 3))),
          figure(member.weight, 'dim'), figure(number(was)),
          ring.isMoving && [figure(number(is)), figure(change(is - was), is === was ? 'dim' : '')]);
      }))),
    shown.length < ring.present.length && h('p', { class: 'dim after' }, `${count(ring.present.length - shown.length, 'node')} unchanged.`),
  ];
}
