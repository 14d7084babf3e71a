// Lists keys by prefix, a bounded number at a time. It reads them in key order, or scans the cluster if the key indexes are unavailable.

import * as api from './api.js';
import { h, patch, show } from './dom.js';
import { byName, count, number } from './format.js';
import { guardedWrite } from './guard.js';
import { live } from './live.js';
import { PrefixDialog } from './prefix-dialog.js';
import { linkTo } from './routes.js';

const PAUSE = 300;
const KEYS_AT_ONCE = 2000;
const PAGES_AT_ONCE = 10;

/** In key order, the rest of a folder with this many keys is skipped, so that it cannot hide the entries after it. */
const FOLDER_KEYS = 1000;
const SEPARATOR = /[/:]/;

export class KeyList {
  #prefix = null;
  #chosen = '';

  /** The loaded keys, each with its version count. */
  #rows = [];

  /** Where the next page starts; null after the last page. */
  #next = null;
  #order = 'key';

  /** The folders whose remaining keys were skipped. */
  #skipped = new Set();
  #isReading = false;
  #error = '';
  #reading = new AbortController();
  #timer = null;
  #input = h('input', {
    type: 'search', class: 'mono', placeholder: 'Key or prefix…', 'aria-label': 'Key prefix', autocomplete: 'off', spellcheck: 'false',
    oninput: () => this.#type(),
  });
  #crumb = h('div', { class: 'crumb' });
  #list = h('ul');
  #more = h('button', { type: 'button', hidden: true, onclick: () => this.#read() }, 'Load more keys');
  #refresh = h('button', { type: 'button', onclick: () => this.#reload() }, 'Refresh list');
  #deletion = h('div');

  constructor() {
    const open = event => {
      event.preventDefault();
      if (this.#input.value !== '') location.hash = linkTo('keys', { prefix: this.#input.value, key: this.#input.value });
    };
    this.element = h('section', { class: 'key-list', 'aria-label': 'Keys' },
      h('form', { onsubmit: open }, this.#input),
      h('a', { class: 'by-index', href: linkTo('keys', { by: 'index' }) }, 'Find by index'), this.#crumb, this.#list,
      h('div', { class: 'row after' }, this.#more, this.#refresh, this.#deletion));
  }

  /** Lists the keys with a prefix and highlights the selected key. @param chosen The selected key's ID. */
  show(prefix, chosen) {
    this.#chosen = chosen;
    if (prefix === this.#prefix) {
      this.#draw();
      return;
    }

    // A complete listing of a shorter prefix already contains these keys.
    const isKnown = this.#prefix !== null && this.#isComplete && prefix.startsWith(this.#prefix);
    this.#prefix = prefix;
    if (this.#input.value !== prefix) this.#input.value = prefix;
    this.#offerDeletion(prefix);
    if (isKnown) {
      this.#rows = this.#rows.filter(({ key }) => key.text?.startsWith(prefix));
      this.#draw();
    } else {
      this.#reload();
    }
  }

  /** Updates a key's version count after a change, without reloading the list. */
  note(changed, versions) {
    this.#rows = this.#rows.filter(({ key }) => api.idOf(key) !== api.idOf(changed));
    if (versions > 0 && (changed.text ?? '').startsWith(this.#prefix)) this.#rows.push({ key: changed, versions });
    this.#draw();
  }

  /** Deleting every key is left to the CLI. */
  #offerDeletion(prefix) {
    const onclick = () => new PrefixDialog(prefix, () => this.#reload()).open();
    const isOffered = prefix !== '' && live.identity.canWrite({ text: prefix });
    show(this.#deletion, isOffered && guardedWrite({ text: prefix }, h('button', { type: 'button', onclick }, 'Delete prefix')));
  }

  #type() {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => location.replace(linkTo('keys', { prefix: this.#input.value })), PAUSE);
  }

  #reload() {
    this.#restart('key');
    this.#read();
  }

  #restart(order) {
    [this.#rows, this.#next, this.#order, this.#skipped] = [[], {}, order, new Set()];
  }

  async #read() {
    this.#reading.abort();
    if (!this.#isReadable) {
      [this.#isReading, this.#error] = [false, ''];
      return this.#draw();
    }

    const { signal } = this.#reading = new AbortController();
    [this.#isReading, this.#error] = [true, ''];
    const limit = this.#unskipped + KEYS_AT_ONCE;
    try {
      // A scan can return many empty pages before it finds a key.
      const isEnough = pages => this.#unskipped >= limit || (this.#order === 'key' && pages >= PAGES_AT_ONCE);
      for (let pages = 0; this.#next !== null && !isEnough(pages); pages++) {
        this.#draw();
        const page = await api.list(this.#prefix, this.#order, this.#next, signal);
        if (signal.aborted) return;
        this.#rows.push(...page.rows);
        this.#next = page.cursor === null ? null : this.#skipFolder(page.rows.at(-1)) ?? { ...this.#next, cursor: page.cursor };
      }
    } catch (error) {
      if (signal.aborted) return;
      if (this.#order === 'key' && api.isOrderUnavailable(error)) {
        this.#restart('token');
        return this.#read();
      }

      this.#error = error.message;
    }

    this.#isReading = false;
    this.#draw();
  }

  /** If a page ends inside a large folder, returns the position after that folder; otherwise null. */
  #skipFolder(last) {
    const name = this.#order === 'key' && last ? this.#folderOf(last.key) : null;
    if (name === null || this.#rows.filter(({ key }) => key.text?.startsWith(name)).length < FOLDER_KEYS) return null;
    this.#skipped.add(name);
    return { from: name.slice(0, -1) + String.fromCharCode(name.charCodeAt(name.length - 1) + 1) };
  }

  /** The number of loaded keys outside the skipped folders. */
  get #unskipped() {
    return this.#rows.filter(({ key }) => !this.#skipped.has(this.#folderOf(key))).length;
  }

  /** A node lists a prefix only if one grant covers all of it. */
  get #isReadable() {
    return live.identity.canRead({ text: this.#prefix });
  }

  /** Offers the user's granted prefixes in place of a listing. */
  #drawGrants() {
    const prefixes = live.identity.prefixesBelow(this.#prefix).sort(byName);
    const none = this.#prefix === '' ? 'You do not have access to any keys.' : 'You do not have access to keys with this prefix.';
    patch(this.#crumb, this.#home());
    patch(this.#list,
      prefixes.map(prefix => entry(linkTo('keys', { prefix }), prefix, false, null,
        live.identity.canWrite({ text: prefix }) ? 'read and write' : 'read-only')),
      prefixes.length === 0 && h('li', { class: 'dim' }, none));
    this.#more.hidden = true;
  }

  #home() {
    const title = live.identity.canRead({ text: '' }) ? 'All keys' : 'Your prefixes';
    return this.#prefix === '' ? h('span', {}, title) : h('a', { href: linkTo('keys') }, title);
  }

  #draw() {
    if (!this.#isReadable) return this.#drawGrants();
    const [folders, keys] = this.#sorted();
    const tally = (amount, isExact) => `${number(amount)}${isExact ? '' : '+'}`;
    // In key order, only a skipped folder and the last one can have more keys. In token order, any folder can.
    const open = this.#isAtEnd || this.#rows.length === 0 ? null : this.#folderOf(this.#rows.at(-1).key);
    const isWhole = name => !this.#skipped.has(name) && (this.#order === 'key' ? name !== open : this.#isAtEnd);
    patch(this.#crumb, this.#home(), h('span', {}, this.#howMany()));
    patch(this.#list,
      folders.map(([name, { total, toMerge }]) => entry(linkTo('keys', { prefix: name }), name, false,
        toMerge > 0 && `${tally(toMerge, isWhole(name))} to merge`, tally(total, isWhole(name)))),
      keys.map(({ key, versions }) => {
        const address = linkTo('keys', { prefix: this.#prefix, key: key.text, base64: key.base64 });
        return entry(address, api.nameOf(key), api.idOf(key) === this.#chosen, versions > 1 && `${versions} versions`);
      }),
      this.#isEmpty && h('li', { class: 'dim' }, this.#prefix === '' ? 'No keys yet.' : 'No keys match this prefix.'));
    this.#more.hidden = this.#next === null || this.#isReading;
  }

  get #isAtEnd() {
    return this.#next === null && !this.#isReading && this.#error === '';
  }

  get #isComplete() {
    return this.#isAtEnd && this.#skipped.size === 0;
  }

  get #isEmpty() {
    return this.#rows.length === 0 && this.#isAtEnd;
  }

  #howMany() {
    const keys = count(this.#rows.length, 'key');
    return this.#error || (this.#isReading ? `${keys} so far` : this.#isComplete ? keys : `${keys} loaded`);
  }

  /** Groups keys into folders by their prefix up to the next separator. */
  #sorted() {
    const folders = new Map();
    for (const { key, versions } of this.#rows) {
      const name = this.#folderOf(key);
      if (name === null) continue;
      const folder = folders.get(name) ?? { total: 0, toMerge: 0 };
      folders.set(name, { total: folder.total + 1, toMerge: folder.toMerge + (versions > 1 ? 1 : 0) });
    }

    for (const [name, { total }] of folders) if (total === 1 && this.#next === null) folders.delete(name);
    const keys = this.#rows.filter(({ key }) => !folders.has(this.#folderOf(key)));
    return [
      [...folders].sort(([one], [other]) => byName(one, other)),
      keys.sort((one, other) => byName(api.nameOf(one.key), api.nameOf(other.key))),
    ];
  }

  #folderOf({ text }) {
    const end = text === undefined ? -1 : text.slice(this.#prefix.length).search(SEPARATOR);
    return end < 0 ? null : text.slice(0, this.#prefix.length + end + 1);
  }
}

/** A row of a key list. */
export const entry = (address, name, isChosen, warning, figure) => h('li', {},
  h('a', { href: address, 'aria-current': isChosen ? 'true' : null },
    h('span', { class: 'name' }, name), warning && h('span', { class: 'warn' }, warning), figure && h('span', {}, figure)));
