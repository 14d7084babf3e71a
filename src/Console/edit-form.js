// The form that stages a ring change.

import { h, patch } from './dom.js';
import { live } from './live.js';

/** The changes that can be staged, with their form fields and request parameters. */
const EDITS = {
  join: { text: 'Add node', fields: ['waiting'], parameters: ({ waiting }) => ({ node: waiting }) },
  leave: { text: 'Decommission node', fields: ['member'], parameters: ({ member }) => ({ node: member }) },
  weight: { text: 'Change weight', fields: ['member', 'weight'], parameters: ({ member, weight }) => ({ node: member, weight }) },
  replace: {
    text: 'Replace node',
    fields: ['member', 'with', 'waiting', 'lost'],
    parameters: ({ member, waiting, isLost }) => ({ node: member, with: waiting, lost: isLost ? true : null }),
  },
  remove: { text: 'Remove lost node', fields: ['member'], parameters: ({ member }) => ({ node: member }) },
};

const stateOf = name => live.status.members.find(member => member.name === name)?.state;

export class EditForm {
  #waiting = [];
  #isLost = h('input', { type: 'checkbox' });
  #kind = h('select', { 'aria-label': 'Change', onchange: () => this.#fit(true) },
    Object.entries(EDITS).map(([value, { text }]) => h('option', { value }, text)));
  #fields = {
    member: h('select', { 'aria-label': 'Node', onchange: () => this.#fit(true) }),
    with: h('span', {}, 'with'),
    waiting: h('select', { 'aria-label': 'New node' }),
    weight: h('input', { type: 'number', min: 1, max: 100, value: 2, 'aria-label': 'Weight' }),
    lost: h('label', { class: 'row' }, this.#isLost, 'its data is permanently lost'),
  };

  /** @param onStage Called with an edit's kind and parameters. @param onError Called with a validation error. */
  constructor(onStage, onError) {
    const stage = event => {
      event.preventDefault();
      const { fields, parameters } = EDITS[this.#kind.value];
      const { member, waiting, weight } = this.#fields;
      if (fields.includes('waiting') && waiting.value === '') {
        onError('No nodes are waiting to join. Start a new node with the seed nodes of this cluster and it will appear here.');
      } else {
        const values = { member: member.value, waiting: waiting.value, weight: weight.value, isLost: this.#isLost.checked };
        onStage(this.#kind.value, parameters(values));
      }
    };
    // The form stays hidden until its options are loaded.
    this.element = h('form', { class: 'row stage', hidden: true, onsubmit: stage },
      this.#kind, Object.values(this.#fields), h('button', {}, 'Stage'));
  }

  /** Fills the menus with the ring's members and the nodes waiting to join. */
  offer(waiting) {
    this.#waiting = waiting;
    this.#fit(false);
    this.element.hidden = false;
  }

  /** Preselects a change for a node: add it if it is waiting, replace it if it is down, or otherwise change its weight. */
  propose(node) {
    const isWaiting = this.#waiting.includes(node);
    // The node may already be staged or removed.
    if (!isWaiting && live.ring.indexOf(node) < 0) return;
    this.#kind.value = isWaiting ? 'join' : stateOf(node) === 'up' ? 'weight' : 'replace';
    this.#fields[isWaiting ? 'waiting' : 'member'].value = node;
    this.#fit(true);
  }

  /** Shows the fields for the selected change. @param isNew True if the user selected another change or node. */
  #fit(isNew) {
    choices(this.#fields.member, live.ring.present.map(({ name }) => name));
    choices(this.#fields.waiting, this.#waiting);
    for (const [name, field] of Object.entries(this.#fields)) field.hidden = !EDITS[this.#kind.value].fields.includes(name);
    if (isNew) this.#isLost.checked = stateOf(this.#fields.member.value) === 'down';
  }
}

/** Replaces a menu's options, keeping the selection if it is still available. */
function choices(select, names) {
  const chosen = select.value;
  const option = (value, text = value) => h('option', { value }, text);
  patch(select, names.length === 0 ? option('', 'no nodes waiting') : names.map(name => option(name)));
  if (names.includes(chosen)) select.value = chosen;
}
