// Pages shown when the cluster status is unavailable: access denied, no ring yet, or no response.

import { dataCenterLabel, hasDataCenters } from './data-centers.js';
import { h, icon, patch } from './dom.js';
import { live } from './live.js';

const page = (kind, title, text, ...rest) => {
  const reason = h('p', {}, text());
  return {
    element: h('div', { class: 'other' }, h('header', { class: 'verdict' }, h('div', {}, h('h1', {}, icon(kind), title), reason)), rest),
    update: () => patch(reason, text()),
  };
};

export const waitingPage = () => page('note', 'Connecting', () =>
  live.unresponsiveSince === null ? 'One moment.' : 'The node is not responding. Retrying every two seconds.');

/** Shown when the node denies access or is not ready. */
export function refusedPage() {
  const title = [401, 403, 429].includes(live.httpError.status) ? 'Access denied' : 'The node is not ready';
  return page('warning', title, () => live.httpError?.message ?? '');
}

export function formingPage() {
  const members = h('tbody');
  const settings = ['akkakv.cluster.seed-nodes', 'akkakv.remote.public-host'].map(name => h('code', { class: 'command' }, name));
  const reason = () => `${live.status.node} is waiting for ${live.status.waitingFor}. Keys are unavailable until the ring forms.`;
  const { element, update } = page('note', live.status?.health?.headline ?? 'No ring yet', reason,
    h('table', {},
      h('thead', {}, h('tr', {}, h('th', { scope: 'col' }, 'Connected nodes'), h('th', { scope: 'col' }, 'Address'))), members),
    h('section', {},
      h('h2', {}, 'If nodes are missing'),
      h('p', { class: 'dim' },
        'Check ', settings[0], ' and ', settings[1], ' on every node. ',
        'Each node must be reachable from all the others at the address it advertises.')));
  const fill = () => patch(members, (live.status.members ?? []).map(({ name, address, dataCenter }) =>
    h('tr', {},
      h('th', { scope: 'row' }, name, hasDataCenters(live.status.members) && dataCenterLabel(dataCenter)),
      h('td', { class: 'mono' }, address.replace(/^.*@/, '')))));
  fill();
  return {
    element,
    update() {
      update();
      fill();
    },
  };
}
