// Pages shown when the cluster status is unavailable: sign-in required, no ring yet, or no response.

import { hasToken, setToken, dropToken } from './api.js';
import { h, icon, patch, show } from './dom.js';
import { list } from './format.js';
import { live, refresh } from './live.js';

const INVALID_TOKEN = 'Invalid token.';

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
  const title = live.httpError.status === 403 ? 'Access denied' : 'The node is not ready';
  return page('warning', title, () => live.httpError?.message ?? '');
}

export function signInPage() {
  const wasRefused = hasToken();
  if (wasRefused) dropToken();
  const token = h('input', { id: 'token', type: 'password', class: 'mono', autocomplete: 'off' });
  const error = h('p', { class: 'bad', role: 'alert' }, wasRefused && INVALID_TOKEN);
  const signIn = async event => {
    event.preventDefault();
    if (token.value === '') return;
    setToken(token.value);
    await refresh();
    if (live.httpError?.status !== 401) return;
    dropToken();
    show(error, INVALID_TOKEN);
    token.select();
  };
  return page('note', 'Sign in', () => 'A token is required to view this cluster.',
    h('form', { class: 'sign-in', onsubmit: signIn },
      h('label', { for: 'token' }, 'Token'), token, error, h('button', { class: 'main' }, 'Sign in'),
      h('p', { class: 'dim' }, 'The token is kept until you close this tab and is sent only to this node. Use the value of ',
        h('code', { class: 'command' }, 'akkakv.http.admin-token'), ', or ', h('code', { class: 'command' }, 'akkakv.http.viewer-token'),
        ' for read-only access.')));
}

export function formingPage() {
  const members = h('tbody');
  const settings = ['akkakv.cluster.seed-nodes', 'akkakv.remote.public-host'].map(name => h('code', { class: 'command' }, name));
  const reason = () => `${live.status.node} is waiting for ${live.status.waitingFor}. Keys are unavailable until the ring forms.`;
  const { element, update } = page('note', 'No ring yet', reason,
    h('table', {},
      h('thead', {}, h('tr', {}, h('th', { scope: 'col' }, 'Connected nodes'), h('th', { scope: 'col' }, 'Address'))), members),
    h('section', {},
      h('h2', {}, 'If nodes are missing'),
      h('p', { class: 'dim' },
        'Check ', settings[0], ' and ', settings[1], ' on every node. ',
        'Each node must be reachable from all the others at the address it advertises.')));
  const fill = () => patch(members, (live.status.members ?? []).map(({ name, address }) =>
    h('tr', {}, h('th', { scope: 'row' }, name), h('td', { class: 'mono' }, address.replace(/^.*@/, '')))));
  fill();
  return {
    element,
    update() {
      update();
      fill();
    },
  };
}
