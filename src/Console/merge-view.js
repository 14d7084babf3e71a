// The sibling merge editor. The user picks a value for each field and previews the result. Two siblings appear side by side, more as rows.

import { h, patch } from './dom.js';
import { some, time } from './format.js';
import { checkJson, fieldsOf, isStructure, itemsOf, objectOf } from './json-text.js';
import { bytesOf, draftOf, readable } from './value.js';
import { letter, writtenAt } from './versions.js';

const ALL = 'all';
const WHOLE = 'value';
const MAX_COLUMNS = 2;

export class MergeView {
  #versions;

  /** When each version was written; null if unknown. */
  #times;

  /** The selection for each field: the index of a version, or ALL for the union of its arrays. */
  #taken = new Map();

  /** Each version's fields as text, by name; null for a tombstone. A value that is not an object has the single field WHOLE. */
  #fields;
  #names;
  #isWhole;

  /** The combined items of each field whose versions are all arrays. */
  #unions;

  /** The editable text and its conversion back to a value; null if the value cannot be edited. */
  #draft = null;
  #table = h('table', { class: 'merge', onchange: ({ target }) => this.#take(target.dataset.field, target.value) });
  #text = h('textarea', { rows: 12, 'aria-label': 'Merged value', spellcheck: 'false' });
  #note = h('p', { class: 'dim' });
  #warning = h('p', { class: 'warn', role: 'status' });

  constructor(versions, explained) {
    this.#versions = versions;
    this.#times = versions.map(({ version }) => writtenAt(version, explained));
    this.#table.classList.toggle('stacked', versions.length > MAX_COLUMNS || matchMedia('(max-width: 800px)').matches);
    const objects = versions.map(version => version.deleted || version.value === undefined ? null : fieldsOf(version.value));
    this.#isWhole = versions.some((version, index) => !version.deleted && objects[index] === null);
    const whole = version => version.deleted ? null : new Map([[WHOLE, version.value ?? readable(version)]]);
    this.#fields = this.#isWhole ? versions.map(whole) : objects;
    this.#names = [...new Set(this.#fields.flatMap(fields => [...fields?.keys() ?? []]))];
    this.#unions = new Map(this.#names.filter(field => this.#isList(field)).map(field => [field, this.#union(field)]));
    for (const field of this.#names) this.#taken.set(field, this.#unions.has(field) ? ALL : this.#defaultChoice(field));
    this.element = h('div', {},
      h('section', {}, this.#table),
      h('section', {}, h('h2', {}, 'Merged value'), this.#text, this.#note, this.#warning));
    this.#show();
  }

  /** The merged value with its content type and expiry, or a delete. Throws if the value is invalid JSON. */
  get result() {
    const taken = this.#wholeTaken ? [this.#wholeTaken] : this.#versions.filter(version => !version.deleted);
    if (taken[0].deleted) return { deleted: true };
    if (this.#draft) checkJson(this.#text.value, taken[0].contentType);
    const value = this.#draft ? new TextEncoder().encode(this.#draft.restore(this.#text.value)) : bytesOf(taken[0]);
    // The result expires with the last of its sources, and never if any source has no TTL.
    const ends = taken.map(({ expiresAt }) => expiresAt);
    return { value, contentType: taken[0].contentType, expiresAt: ends.includes(undefined) ? undefined : ends.sort().at(-1) };
  }

  /** The version selected as a whole; null if the result combines several. */
  get #wholeTaken() {
    return this.#isWhole && this.#taken.get(WHOLE) !== ALL ? this.#versions[this.#taken.get(WHOLE)] : null;
  }

  #take(field, choice) {
    this.#taken.set(field, choice === ALL ? ALL : Number(choice));
    this.#show();
  }

  #show() {
    patch(this.#table, this.#head(), h('tbody', {}, this.#names.map(field => this.#row(field))));
    for (const input of this.#table.querySelectorAll('input')) {
      input.checked = String(this.#taken.get(input.dataset.field)) === input.value;
    }
    const whole = this.#wholeTaken;
    this.#draft = whole?.deleted ? null : draftOf(whole ?? { value: this.#merged() });
    this.#text.value = this.#draft?.text ?? (whole.deleted ? '' : readable(whole));
    this.#text.disabled = this.#draft === null;
    this.#text.rows = Math.max(4, Math.min(24, this.#text.value.split('\n').length + 1));
    patch(this.#note, whole?.deleted ? 'The key will be deleted.' : this.#draft === null && 'This value will be saved unchanged.');
    const discarded = [...this.#versions.keys()].filter(index => this.#discardsFrom(index)).map(letter);
    patch(this.#warning, discarded.length > 0 && `This selection discards data from ${some(discarded)}.`);
  }

  /** True if the selection omits a value or an array item of a version. */
  #discardsFrom(index) {
    return [...this.#fields[index] ?? []].some(([field, text]) => {
      if (this.#taken.get(field) === ALL) {
        const items = itemsOf(text);
        return new Set(items).size < items.length || items.some(item => !this.#unions.get(field).has(item));
      }

      // The text of a binary value is only a preview.
      const isOtherBinary = this.#isWhole && this.#wholeTaken.value64 !== this.#versions[index].value64;
      return isOtherBinary || this.#selected(field) !== text;
    });
  }

  #selected(field) {
    return this.#taken.get(field) === ALL ? this.#unionText(field) : this.#fields[this.#taken.get(field)]?.get(field);
  }

  #unionText(field) {
    return `[${[...this.#unions.get(field)].join(',')}]`;
  }

  /** The JSON text of the selection. */
  #merged() {
    if (this.#isWhole) return this.#selected(WHOLE);
    return objectOf(this.#names.map(field => [field, this.#selected(field)]).filter(([, value]) => value !== undefined));
  }

  #isSame(field) {
    if (this.#versions.some(({ value64 }) => value64 !== this.#versions[0].value64)) return false;
    return this.#fields.every(fields => fields?.has(field) && fields.get(field) === this.#fields[0].get(field));
  }

  /** True if the field is an array in every version and the arrays differ. */
  #isList(field) {
    const isArray = text => text !== undefined && isStructure(text) && itemsOf(text) !== null;
    return !this.#isSame(field) && this.#fields.every(fields => isArray(fields?.get(field)));
  }

  /** The indexes of the versions, oldest first. */
  get #inOrder() {
    const at = index => this.#times[index] ?? '';
    return [...this.#versions.keys()].sort((one, other) => at(one).localeCompare(at(other)));
  }

  /** The default selection: the latest non-null value, or else any version that has the field. */
  #defaultChoice(field) {
    const indexes = this.#inOrder.filter(index => this.#fields[index]?.has(field));
    return indexes.findLast(index => this.#fields[index].get(field) !== 'null') ?? indexes[0];
  }

  /** The distinct items of all versions. Among items with the same "id", the latest wins. */
  #union(field) {
    const items = new Map();
    for (const index of this.#inOrder) {
      for (const item of itemsOf(this.#fields[index].get(field))) items.set(fieldsOf(item)?.get('id') ?? item, item);
    }
    return new Set(items.values());
  }

  get #hasLists() {
    return this.#unions.size > 0;
  }

  /** The label of the union. */
  get #all() {
    return this.#versions.length === 2 ? 'Both' : 'All';
  }

  #head() {
    const column = (title, text) => h('th', { scope: 'col' }, title, h('small', {}, text));
    return h('thead', {}, h('tr', {},
      h('th', { scope: 'col' }, h('span', { class: 'sr' }, 'Field')),
      this.#versions.map(({ version }, index) => {
        const at = this.#times[index];
        return column(`Version ${letter(index)}`, at ? `written ${time(at)}` : version);
      }),
      this.#hasLists && column(this.#all, 'union of the items')));
  }

  #row(field) {
    const name = h('th', { scope: 'row', class: 'mono' }, this.#isWhole ? 'Value' : field);
    if (this.#isSame(field)) {
      const width = this.#versions.length + (this.#hasLists ? 1 : 0);
      const value = h('code', {}, this.#fields[0].get(field));
      return h('tr', {}, name, h('td', { colspan: width }, h('div', { class: 'same' }, value, ' (same in all versions)')));
    }

    const textIn = ({ deleted }, index) => deleted ? '(deleted)' : this.#fields[index].get(field) ?? '(absent)';
    return h('tr', {}, name,
      this.#versions.map((version, index) => h('td', {}, this.#choice(field, index, letter(index), textIn(version, index)))),
      this.#hasLists && h('td', {}, this.#unions.has(field) && this.#choice(field, ALL, this.#all, this.#unionText(field))));
  }

  #choice(field, value, column, text) {
    const items = isStructure(text) ? itemsOf(text) : null;
    const name = `field ${this.#names.indexOf(field)}`;
    return h('label', { class: 'choice' },
      h('input', { type: 'radio', name, value, 'data-field': field, 'aria-label': `${field} from ${column}` }),
      h('span', { class: 'column' }, column),
      h('code', {}, items?.length > 0 ? items.join(this.#table.matches('.stacked') ? ', ' : '\n') : text),
      this.#times[value] && h('small', {}, time(this.#times[value])));
  }
}
