// The Nodes page: each member's data center, version, uptime, CPU, memory and certificates.

import { hasDataCenters } from './data-centers.js';
import { h, patch } from './dom.js';
import { byName, bytes, count, duration, list, number } from './format.js';
import { live } from './live.js';
import { linkTo } from './routes.js';

const MISSING = '–';
const PROCESS_COLUMNS = [['Version'], ['Uptime', 'number'], ['CPUs in use', 'number'], ['Memory', 'number']];

export class NodesPage {
  element = h('div', { class: 'nodes' });

  constructor() {
    this.update();
  }

  go() {}

  update() {
    const isSpread = hasDataCenters(live.status.members);
    const members = live.status.members.toSorted((one, other) =>
      (isSpread && byName(one.dataCenter, other.dataCenter)) || byName(one.name, other.name));
    const hasTls = members.some(member => certificatesOf(member).length > 0);
    const up = members.filter(({ state }) => state === 'up').length;
    const reported = hasTls ? [...PROCESS_COLUMNS, ['Certificate expires', 'number']] : PROCESS_COLUMNS;
    const columns = [['Node'], ...isSpread ? [['Data center']] : [], ...reported];
    patch(this.element,
      h('header', { class: 'verdict' }, h('div', {},
        h('h1', {}, up === members.length ? `${count(up, 'node')} up` : `${number(up)} of ${count(members.length, 'node')} up`),
        h('p', {}, versions(members)))),
      h('div', { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': 'Nodes' }, h('table', {},
        h('thead', {}, h('tr', {}, columns.map(([title, className]) => h('th', { scope: 'col', class: className }, title)))),
        h('tbody', {}, members.map(member => h('tr', {},
          h('th', { scope: 'row' }, h('a', { href: linkTo('cluster', { node: member.name }) }, member.name)),
          isSpread && h('td', {}, member.dataCenter),
          member.figures?.process
            ? [processCells(member.figures.process), hasTls && expiryCell(member)]
            : h('td', { class: member.state === 'up' ? 'dim' : 'bad', colspan: reported.length }, whyMissing(member))))))),
      h('p', { class: 'dim after' }, 'CPU and memory cover the whole process. Resident memory is compared with the memory budget.'));
  }
}

/** Splits "1.2.0+commit" into the release and the abbreviated commit. */
function partsOf(version) {
  const [release, build = ''] = version.split('+');
  return [release, build.slice(0, 7)];
}

function versions(members) {
  const processes = members.map(({ figures }) => figures?.process).filter(Boolean);
  const releases = [...new Set(processes.map(({ version }) => partsOf(version)[0]))];
  const names = releases.sort(byName).map(release => `version ${release}`);
  return names.length === 0 ? '' : `Running ${list(names)}.`;
}

const whyMissing = ({ state }) => state === 'up' ? 'No report' : state;

function processCells({ version, uptimeSeconds, cpuCores, cpuCount, cpuAllowance = cpuCount, memoryBytes, memoryLimitBytes }) {
  const [release, build] = partsOf(version);
  const share = (used, total) => h('td', { class: 'number' }, used, h('span', { class: 'dim' }, ` of ${total}`));
  return [
    h('td', {}, release, build && h('span', { class: 'dim mono roomy' }, ` ${build}`)),
    h('td', { class: 'number' }, duration(uptimeSeconds)),
    share(cpuCores === undefined ? MISSING : number(cpuCores, 2), number(cpuAllowance, Number.isInteger(cpuAllowance) ? 0 : 2)),
    share(bytes(memoryBytes), bytes(memoryLimitBytes)),
  ];
}

const certificatesOf = ({ figures }) => figures?.security?.certificates ?? [];

function expiryCell(member) {
  const first = Math.min(...certificatesOf(member).map(({ notAfter }) => Date.parse(notAfter)));
  const hasFinding = live.status.allFindings.some(({ kind, subject }) => subject === member.name && kind.startsWith('certificate-expir'));
  return h('td', { class: hasFinding ? 'number bad' : 'number' },
    first === Infinity ? MISSING : `${new Date(first).toISOString().slice(0, 16).replace('T', ' ')} UTC`);
}
