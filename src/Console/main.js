// The application shell: page routing and the connection indicator.

import { dropToken } from './api.js';
import { ChangesPage } from './changes-page.js';
import { ClusterPage } from './cluster-page.js';
import { h, patch, announce, show } from './dom.js';
import { time } from './format.js';
import { guardAll } from './guard.js';
import { KeysPage } from './keys-page.js';
import { follow, isViewer, live, refresh } from './live.js';
import { formingPage, refusedPage, signInPage, waitingPage } from './other-pages.js';
import { consoleAt, linkTo, PAGES, route } from './routes.js';

const PAGE_TYPES = { cluster: ClusterPage, keys: KeysPage, changes: ChangesPage };

const main = document.getElementById('main');

/** The current page, and the route or state that it was created for. */
let page = null;
let madeFor = '';

/** Shows the page in the URL, or the reason that it is unavailable. */
function update({ hasMoved = false } = {}) {
  const { page: name, parameters } = route();
  const { httpError, ring, status } = live;
  // Key routes are open to any client that can reach the node. Only cluster routes require a token.
  const other = name === 'keys' ? ''
    : httpError ? (httpError.status === 401 ? 'sign in' : 'refused')
    : status && !status.ringEpoch ? 'forming'
    : ring ? '' : 'waiting';
  if ((other || name) !== madeFor) {
    madeFor = other || name;
    page = other ? OTHERS[other]() : new PAGE_TYPES[name](parameters);
    show(main, page.element);
    document.title = `${PAGES[name]} – AkkaKv`;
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
  patch(document.getElementById('nav'), Object.entries(PAGES).map(([key, title]) =>
    h('a', { href: linkTo(key), 'aria-current': key === name ? 'page' : null }, title)));
  patch(document.getElementById('who'), who());
}

const OTHERS = { 'sign in': signInPage, refused: refusedPage, forming: formingPage, waiting: waitingPage };

/** The connection indicator: the cluster, the connected node and whether it is responding. */
function who() {
  const { unresponsiveSince, status } = live;
  if (!status) return [];
  if (unresponsiveSince === null) {
    return [
      status.clusterId && h('span', { class: 'roomy' }, `Cluster ${status.clusterId.slice(0, 8)}`),
      h('span', { class: 'roomy' }, `Connected to ${status.node}`),
      h('span', { class: 'beat' }, h('i'), `live ${time(live.respondedAt)}`),
      isViewer() && h('button', { class: 'plain', type: 'button', 'data-sign-out': true }, 'Use another token'),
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
  dropToken();
  refresh();
});
addEventListener('hashchange', () => {
  announce('');
  update({ hasMoved: true });
});
follow(() => update());
update();
refresh();
