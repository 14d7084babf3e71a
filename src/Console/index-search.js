// Finds keys by an indexed field, a bounded number at a time. The URL holds the query.

import * as api from './api.js';
import { h, patch } from './dom.js';
import { count } from './format.js';
import { entry } from './key-list.js';
import { live } from './live.js';
import { linkTo } from './routes.js';

const KEYS_AT_ONCE = 500;
const PAGES_AT_ONCE = 10;

export class IndexSearch {
  /** The parameters of the URL that define the query; null before the first call of show. */
  #query = null;
  #chosen = '';

  /** The loaded keys by their IDs, in the order of the index. A key that matches several times is shown once. */
  #rows = new Map();
  #cursor = null;
  #isIncomplete = false;
  #isReading = false;
  #error = '';
  #reading = new AbortController();
  #fields = { index: field({ required: true, list: 'index-names' }), equals: field(), from: field(), until: field() };
  #allowsIncomplete = h('input', { type: 'checkbox' });
  #names = h('datalist', { id: 'index-names' });
  #summary = h('div', { class: 'crumb', role: 'status' });
  #list = h('ul');
  #more = h('button', { type: 'button', hidden: true, onclick: () => this.#read() }, 'Load more keys');

  constructor() {
    const { index, equals, from, until } = this.#fields;
    this.element = h('section', { class: 'key-list', 'aria-label': 'Index query' },
      h('form', { class: 'index-query', onsubmit: event => this.#submit(event) },
        h('label', {}, 'Index', index), this.#names,
        h('label', {}, 'Equals', equals),
        h('div', { class: 'bounds' }, h('label', {}, 'From', from), h('label', {}, 'Until (exclusive)', until)),
        h('p', { class: 'dim' }, 'Enter a value or a range. Quotes make a value a string, as in "42".'),
        h('label', { class: 'row' }, this.#allowsIncomplete, 'Allow incomplete results'),
        h('div', { class: 'row' }, h('button', { class: 'main' }, 'Find'), h('a', { href: linkTo('keys') }, 'Browse by prefix'))),
      this.#summary, this.#list, h('div', { class: 'row after' }, this.#more));
  }

  /** Runs the query in the URL's parameters unless it is already shown. @param chosen The selected key's ID. */
  show({ index, equals, from, until, incomplete }, chosen) {
    const query = { by: 'index', index, equals, from, until, incomplete };
    this.#chosen = chosen;
    this.update();
    if (this.#query !== null && linkTo('keys', query) === linkTo('keys', this.#query)) return this.#draw();
    this.#query = query;
    for (const [name, input] of Object.entries(this.#fields)) input.value = query[name] ?? '';
    this.#allowsIncomplete.checked = incomplete === 'true';
    this.#reload();
  }

  /** Suggests the declared indexes. A user who may not see the cluster status types the name. */
  update() {
    patch(this.#names, (live.status?.indexes ?? []).map(({ name }) => h('option', {}, name)));
  }

  /** Updates a key's version count after a change, without repeating the query. */
  note(changed, versions) {
    const id = api.idOf(changed);
    if (versions === 0) this.#rows.delete(id);
    else if (this.#rows.has(id)) this.#rows.set(id, { key: changed, versions });
    this.#draw();
  }

  #submit(event) {
    event.preventDefault();
    const values = Object.fromEntries(Object.entries(this.#fields).map(([name, input]) => [name, input.value]));
    const address = linkTo('keys', { by: 'index', ...values, incomplete: this.#allowsIncomplete.checked ? 'true' : null });
    if (address === linkTo('keys', this.#query)) this.#reload();
    else location.hash = address;
  }

  #reload() {
    this.#reading.abort();
    this.#rows = new Map();
    this.#cursor = null;
    this.#isIncomplete = false;
    if (this.#query.index === undefined) this.#draw();
    else this.#read();
  }

  async #read() {
    const { signal } = this.#reading = new AbortController();
    const limit = this.#rows.size + KEYS_AT_ONCE;
    this.#isReading = true;
    this.#error = '';
    try {
      for (let pages = 0; pages < PAGES_AT_ONCE && this.#rows.size < limit; pages++) {
        this.#draw();
        const page = await api.find(this.#query, this.#cursor, KEYS_AT_ONCE, signal);
        if (signal.aborted) return;
        for (const row of page.rows) this.#rows.set(api.idOf(row.key), row);
        this.#isIncomplete ||= page.isIncomplete;
        this.#cursor = page.cursor;
        if (page.cursor === null) break;
      }
    } catch (error) {
      if (signal.aborted) return;
      this.#error = error.message;
    }

    this.#isReading = false;
    this.#draw();
  }

  #draw() {
    patch(this.#summary, this.#query.index !== undefined && this.#describe());
    patch(this.#list, [...this.#rows].map(([id, { key, versions }]) => {
      const address = linkTo('keys', { ...this.#query, key: key.text, base64: key.base64 });
      return entry(address, api.nameOf(key), id === this.#chosen, versions > 1 && `${versions} versions`);
    }));
    this.#more.hidden = this.#cursor === null || this.#isReading;
  }

  #describe() {
    if (this.#error !== '') return h('span', { class: 'warn' }, this.#error);
    const keys = count(this.#rows.size, 'key');
    return [
      h('span', {}, this.#isReading ? `${keys} so far` : this.#cursor === null ? keys : `${keys} loaded`),
      this.#isIncomplete && h('span', { class: 'warn' }, 'Incomplete: a partition lacks its quorum.'),
    ];
  }
}

const field = attributes => h('input', { class: 'mono', autocomplete: 'off', spellcheck: 'false', ...attributes });
