// The Users page: the access control mode, and the users with their grants.

import * as api from './api.js';
import { h, icon, patch } from './dom.js';
import { byName } from './format.js';
import { isResponding, live } from './live.js';
import { linkTo } from './routes.js';

const MODES = {
  off: ['note', 'Access control is off', 'Anyone who can reach a node can read and write every key.'],
  permissive: ['warning', 'Access control is permissive', 'Grants limit users, but anonymous clients can still read and write every key.'],
  enforced: ['ok', 'Access control is enforced', 'Every client must sign in, and is limited to its grants.'],
};

const RIGHTS = { read: 'Read', write: 'Read and write', admin: 'Read, write and view the cluster' };

const COMMANDS = [
  ['Add a user', 'akkakv user add NAME'],
  ['Grant a right', 'akkakv user grant NAME read|write|admin PREFIX|--all'],
  ['Change the mode', 'akkakv user mode off|permissive|enforced'],
];

export class UsersPage {
  /** The response of /cluster/users; null until it is loaded. */
  #policy = null;
  #isLoading = false;
  #error = '';
  element = h('div', { class: 'users' });

  constructor() {
    this.update();
  }

  go() {}

  update() {
    // Users are part of the ring, so they change only with its epoch.
    if (isResponding() && !this.#isLoading && live.status.ringEpoch !== this.#policy?.ringEpoch) this.#load();
    this.#draw();
  }

  async #load() {
    this.#isLoading = true;
    try {
      [this.#policy, this.#error] = [await api.users(), ''];
    } catch (error) {
      this.#error = error.message;
    }

    this.#isLoading = false;
    this.#draw();
  }

  #draw() {
    const { mode, user, grants, isKeysOnly } = live.identity;
    const [kind, title, text] = MODES[mode] ?? ['note', `Access control is ${mode}`, ''];
    const users = isKeysOnly ? [{ name: user, grants }] : this.#policy?.users;
    patch(this.element,
      h('header', { class: 'verdict' }, h('div', {}, h('h1', {}, icon(kind), title), h('p', {}, text))),
      h('p', { class: 'bad', role: 'alert' }, this.#error),
      users && h('section', {}, users.length === 0 ? h('p', { class: 'dim' }, 'There are no users.') : table(users)),
      isKeysOnly
        ? h('p', { class: 'dim after' }, 'Only administrators can see other users and the cluster status.')
        : h('section', {},
          h('h2', {}, 'Manage users'),
          h('dl', { class: 'facts' },
            COMMANDS.map(([task, command]) => [h('dt', {}, task), h('dd', {}, h('code', { class: 'command' }, command))]))));
  }
}

const table = users => h('table', {},
  h('caption', { class: 'sr' }, 'Users'),
  h('thead', {}, h('tr', {}, ['User', 'Keys', 'Rights'].map(title => h('th', { scope: 'col' }, title)))),
  users.toSorted((one, other) => byName(one.name, other.name)).map(rows));

function rows({ name, grants }) {
  const heading = h('th', { scope: 'rowgroup', rowspan: Math.max(1, grants.length) },
    name, name === live.identity.user && h('span', { class: 'dim' }, ' (you)'));
  const cells = grants.length === 0
    ? [h('td', { class: 'dim', colspan: 2 }, 'No grants')]
    : grants.map(grant => [h('td', {}, keysOf(grant)), h('td', {}, rightsOf(grant))]);
  return h('tbody', {}, cells.map((row, index) => h('tr', {}, index === 0 && heading, row)));
}

function keysOf({ prefix, prefix64 }) {
  if (prefix64 !== undefined) return ['base64 ', h('span', { class: 'mono' }, prefix64)];
  if (prefix === '') return 'All keys';
  return live.identity.canRead({ text: prefix })
    ? h('a', { class: 'mono', href: linkTo('keys', { prefix }) }, prefix)
    : h('span', { class: 'mono' }, prefix);
}

const rightsOf = ({ right, prefix }) => right === 'admin' && prefix === '' ? 'Cluster administrator' : RIGHTS[right] ?? right;
