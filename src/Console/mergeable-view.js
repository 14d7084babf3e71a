// Shows a counter, set or map, and changes it with updates that the cluster merges. Numbers stay text, because parsing would round them.

import { h, show } from './dom.js';
import { guardedWrite } from './guard.js';
import { fieldsOf, isJson } from './json-text.js';

const SHOWN_ROWS = 500;

const input = (label, attributes) => h('label', { class: 'row' }, label, h('input', { class: 'mono', spellcheck: 'false', ...attributes }));

/**
 * For each type: "parse" returns the rows of a value, or null if it is invalid. "change" takes the form's inputs, and returns the body of
 * the update and a message for the user. "nothing" is an update that changes only the TTL.
 */
const TYPES = {
  counter: {
    label: 'Counter',
    parse: text => /^\s*-?\d+\s*$/.test(text) ? [] : null,
    inputs: () => [input('Amount', { required: true, value: '1' })],
    verb: 'Add',
    change(amount) {
      if (!/^\s*[+-]?\d+\s*$/.test(amount)) throw new Error('Nothing was added. The amount must be an integer, such as 5 or -5.');
      return [`{"counter":{"add":${BigInt(amount)}}}`, `Added ${BigInt(amount)}.`];
    },
    nothing: '{"counter":{"add":0}}',
  },
  set: {
    label: 'Set',
    columns: ['Member'],
    parse(text) {
      const members = isJson(text) && JSON.parse(text);
      return Array.isArray(members) && members.every(member => typeof member === 'string') ? members.map(member => [member]) : null;
    },
    inputs: () => [input('Member', { required: true })],
    verb: 'Add member',
    change: member => [JSON.stringify({ set: { add: [member] } }), `Added ${member}.`],
    nothing: '{"set":{}}',
  },
  map: {
    label: 'Map',
    columns: ['Field', 'Value'],
    parse(text) {
      const fields = fieldsOf(text);
      return fields && [...fields];
    },
    inputs: () => [input('Field', { required: true }), input('JSON value', { required: true })],
    verb: 'Put field',
    change(name, value) {
      if (!isJson(value)) throw new Error('Nothing was changed. The value must be JSON; text needs double quotes, as in "red".');
      return [`{"map":{"put":{${JSON.stringify(name)}:${value}}}}`, `Put ${name}.`];
    },
    nothing: '{"map":{}}',
  },
};

/** The type and rows of a counter, set or map; null for any other value. */
export function mergeableOf(version) {
  const type = Object.keys(TYPES).find(name => version?.contentType === `application/vnd.akkakv.${name}+json`);
  const rows = type && version.value !== undefined && TYPES[type].parse(version.value);
  return rows ? { type, rows, text: version.value } : null;
}

export const mergeableFacts = ({ type, rows }) =>
  [['Type', TYPES[type].label], TYPES[type].columns && [`${TYPES[type].columns[0]}s`, rows.length.toLocaleString('en-US')]];

export const emptyUpdate = ({ type }) => TYPES[type].nothing;

/** The form outlives redraws of the value, so that a live update does not disturb typing. */
export class MergeableView {
  #key;
  #onUpdate;
  #showsAll = false;
  #value = h('div');
  #facts = h('div');

  /** @param onUpdate Called with a function that returns an update's body, message and context. Resolves to true if it was applied. */
  constructor(key, type, onUpdate) {
    [this.#key, this.type, this.#onUpdate] = [key, type, onUpdate];
    const { inputs, verb, change } = TYPES[type];
    const onsubmit = async event => {
      event.preventDefault();
      const fields = [...event.target.querySelectorAll('input')];
      const typed = fields.map(field => field.value);
      const isApplied = await onUpdate(() => change(...typed));
      if (isApplied && type !== 'counter' && fields.every((field, index) => field.value === typed[index])) form.reset();
    };
    const controls = h('div', { class: 'row' }, inputs(), h('button', { class: 'main' }, verb));
    const form = h('form', { class: 'update', onsubmit }, guardedWrite(key, controls));
    this.element = h('div', {}, form, this.#value, this.#facts);
  }

  /** @param context That of the displayed value, so that a removal spares what was added since. */
  draw(value, context, facts) {
    show(this.#facts, facts);
    this.#drawValue(value, context);
  }

  #drawValue(value, context) {
    const { label, columns } = TYPES[this.type];
    if (!columns) return show(this.#value, h('pre', { tabindex: 0 }, value.text));
    const { rows } = value;
    const shown = this.#showsAll ? rows : rows.slice(0, SHOWN_ROWS);
    const showAll = () => {
      this.#showsAll = true;
      this.#drawValue(value, context);
    };
    const actions = h('th', { scope: 'col' }, h('span', { class: 'sr' }, 'Actions'));
    const table = h('table', { 'aria-label': label },
      h('thead', {}, h('tr', {}, columns.map(name => h('th', { scope: 'col' }, name)), actions)),
      h('tbody', {}, shown.map(cells => this.#row(cells, context))));
    show(this.#value,
      rows.length === 0 ? h('p', { class: 'dim' }, `This ${this.type} is empty.`) : guardedWrite(this.#key, table),
      shown.length < rows.length && h('button', { class: 'after', type: 'button', onclick: showAll }, 'Show all'));
  }

  #row(cells, context) {
    const [name] = cells;
    const onclick = () => this.#onUpdate(() => [JSON.stringify({ [this.type]: { remove: [name] } }), `Removed ${name}.`, context]);
    return h('tr', {},
      cells.map(text => h('td', { class: 'mono element' }, text)),
      h('td', {}, h('button', { type: 'button', 'aria-label': `Remove ${name}`, onclick }, 'Remove')));
  }
}
