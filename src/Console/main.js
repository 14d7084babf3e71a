// The application shell: page routing and the connection indicator.

import { ChangesPage } from './changes-page.js';
import { ClusterPage } from './cluster-page.js';
import { dropCredentials, hasCredentials } from './credentials.js';
import { h, patch, announce, show } from './dom.js';
import { time } from './format.js';
import { guardAll } from './guard.js';
import { KeysPage } from './keys-page.js';
import { follow, live, refresh } from './live.js';
import { NodesPage } from './nodes-page.js';
import { formingPage, refusedPage, waitingPage } from './other-pages.js';
import { consoleAt, linkTo, PAGES, route, SIGN_IN } from './routes.js';
import { signInPage } from './sign-in-page.js';
import { UsagePage } from './usage-page.js';
import { UsersPage } from './users-page.js';

const PAGE_TYPES = { cluster: ClusterPage, nodes: NodesPage, usage: UsagePage, keys: KeysPage, changes: ChangesPage, users: UsersPage };
const OTHERS = { [SIGN_IN]: signInPage, refused: refusedPage, forming: formingPage, waiting: waitingPage };

const main = document.getElementById('main');

/** The current page, and the route or state and the rights that it was created for. */
let page = null;
let madeFor = '';

/** The pages that the user has the rights for. The first one is the default. */
const offeredPages = () => live.identity?.isKeysOnly ? ['keys', 'users'] : Object.keys(PAGES);

/** The entry of OTHERS to show instead of a page; empty if the page is available. */
function substituteFor(name) {
  const { httpError, identity, ring, status } = live;
  if (identity === null) return httpError ? 'refused' : 'waiting';
  if (name === SIGN_IN || identity.mustSignIn) return SIGN_IN;
  // Keys do not depend on the cluster status, which may require a token.
  if (name === 'keys' || identity.isKeysOnly) return '';
  if (httpError) return httpError.status === 401 || (httpError.status === 403 && canSignIn()) ? SIGN_IN : 'refused';
  return status && !status.ringEpoch ? 'forming' : ring ? '' : 'waiting';
}

const canSignIn = () => live.identity.mode !== 'off' && live.identity.isAnonymous;

/** Shows the page in the URL, or the reason that it is unavailable. */
function update({ hasMoved = false } = {}) {
  const { page: wanted, parameters } = route();
  const name = wanted === SIGN_IN || offeredPages().includes(wanted) ? wanted : offeredPages()[0];
  const other = substituteFor(name);
  const purpose = JSON.stringify([other || name, live.identity]);
  if (purpose !== madeFor) {
    madeFor = purpose;
    page?.close?.();
    page = other ? OTHERS[other]() : new PAGE_TYPES[name](parameters);
    show(main, page.element);
    document.title = `${other === SIGN_IN ? 'Sign in' : PAGES[name]} – AkkaKv`;
    if (hasMoved) {
      scrollTo(0, 0);
      main.focus({ preventScroll: true });
    }
  } else if (hasMoved && !other) {
    page.go(parameters);
  } else {
    page.update();
  }

  guardAll(main);
  document.body.classList.toggle('silent', live.unresponsiveSince !== null);
  patch(document.getElementById('nav'), !live.identity?.mustSignIn && offeredPages().map(key =>
    h('a', { href: linkTo(key), 'aria-current': key === name ? 'page' : null }, PAGES[key])));
  patch(document.getElementById('who'), connection(), other !== SIGN_IN && account());
}

/** The signed-in user, and the control to sign in or out. */
function account() {
  const { identity } = live;
  if (identity === null) return [];
  if (!hasCredentials()) return canSignIn() && h('a', { href: linkTo(SIGN_IN) }, 'Sign in');
  return [
    identity.user && h('span', { class: 'user' }, identity.user),
    h('button', { class: 'plain', type: 'button', 'data-sign-out': true }, 'Sign out'),
  ];
}

/** The connection indicator: the cluster, the connected node and whether it is responding. */
function connection() {
  const { unresponsiveSince, status } = live;
  if (!status) return unresponsiveSince !== null && h('span', { class: 'beat bad', role: 'alert' }, h('i'), 'The node is not responding');
  if (unresponsiveSince === null) {
    return [
      status.clusterId && h('span', { class: 'wide' }, `Cluster ${status.clusterId.slice(0, 8)}`),
      h('span', { class: 'roomy' }, `Connected to ${status.node}`),
      h('span', { class: 'beat' }, h('i'), `status as of ${time(live.respondedAt)}`),
    ];
  }

  const others = status.members.filter(member => !member.isSelf && consoleAt(member.figures?.http)).slice(0, 3);
  return [
    h('span', { class: 'beat bad', role: 'alert' }, h('i'), `${status.node} has not responded since ${time(unresponsiveSince)}`),
    others.length > 0 && h('span', {}, 'Open ', others.map(({ figures, name }, index) =>
      [index > 0 && ' or ', h('a', { href: consoleAt(figures.http) }, name)])),
  ];
}

document.getElementById('who').addEventListener('click', ({ target }) => {
  if (!target.hasAttribute('data-sign-out')) return;
  dropCredentials();
  // Reloading also discards the keys, drafts and status that the page holds.
  location.reload();
});
addEventListener('hashchange', () => {
  announce('');
  update({ hasMoved: true });
});
follow(() => update());
update();
refresh();
