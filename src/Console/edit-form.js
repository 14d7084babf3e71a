// The form that stages a ring change.

import { h, patch } from './dom.js';
import { live } from './live.js';

/** What can be staged: the fields that it takes, and what the node is told. */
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

const standingOf = name => live.status.members.find(member => member.name === name)?.state;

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

  /** @param onStage Called with the kind of an edit and its parameters. @param onFault Called with what keeps it from being staged. */
  constructor(onStage, onFault) {
    const stage = event => {
      event.preventDefault();
      const { fields, parameters } = EDITS[this.#kind.value];
      const { member, waiting, weight } = this.#fields;
      if (fields.includes('waiting') && waiting.value === '') {
        onFault('No nodes are waiting to join. Start a new node with the seed nodes of this cluster and it will appear here.');
      } else {
        onStage(this.#kind.value, parameters({ member: member.value, waiting: waiting.value, weight: weight.value, isLost: this.#isLost.checked }));
      }
    };
    // It is shown when there is something to choose from.
    this.element = h('form', { class: 'row stage', hidden: true, onsubmit: stage }, this.#kind, Object.values(this.#fields), h('button', {}, 'Stage'));
  }

  /** Offers the members of the ring, and the nodes that wait outside of it. */
  offer(waiting) {
    this.#waiting = waiting;
    this.#fit(false);
    this.element.hidden = false;
  }

  /** Proposes what fits a node: to let it in, to replace it if it is away, or to change its weight. */
  propose(node) {
    const isWaiting = this.#waiting.includes(node);
    // It may be staged already, or gone.
    if (!isWaiting && live.ring.placeOf(node) < 0) return;
    this.#kind.value = isWaiting ? 'join' : standingOf(node) === 'up' ? 'weight' : 'replace';
    this.#fields[isWaiting ? 'waiting' : 'member'].value = node;
    this.#fit(true);
  }

  /** Shows the fields of the chosen kind. @param isNew True if the reader has chosen another kind or node. */
  #fit(isNew) {
    choices(this.#fields.member, live.ring.present.map(({ name }) => name));
    choices(this.#fields.waiting, this.#waiting);
    for (const [name, field] of Object.entries(this.#fields)) field.hidden = !EDITS[this.#kind.value].fields.includes(name);
    if (isNew) this.#isLost.checked = standingOf(this.#fields.member.value) === 'down';
  }
}

/** Offers names, and keeps the one that is chosen if it is still among them. */
function choices(select, names) {
  const chosen = select.value;
  patch(select, names.length === 0 ? h('option', { value: '' }, 'no nodes waiting') : names.map(name => h('option', { value: name }, name)));
  if (names.includes(chosen)) select.value = chosen;
}
