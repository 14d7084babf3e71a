// The form that sets or removes the TTL of a value.

import { h } from './dom.js';
import { guardedWrite } from './guard.js';

/** The longest TTL that a write accepts, in seconds. */
const LONGEST = 36_500 * 24 * 60 * 60;

/** The remaining TTL, so that an edit keeps the expiry time. Redis commands can set one beyond the longest TTL. */
export const secondsUntil = end => end ? Math.min(LONGEST, Math.max(0.001, (new Date(end) - Date.now()) / 1000)).toFixed(3) : null;

export class TtlForm {
  #seconds = h('input', { type: 'number', min: 0.001, max: LONGEST, step: 0.001, required: true });

  /** @param onSave Called with the TTL in seconds, or with null to remove it. */
  constructor(key, onSave) {
    const onsubmit = event => {
      event.preventDefault();
      onSave(this.#seconds.valueAsNumber.toFixed(3));
    };
    this.element = h('form', { class: 'ttl', hidden: true, onsubmit }, guardedWrite(key, h('div', { class: 'row' },
      h('label', { class: 'row' }, 'TTL in seconds', this.#seconds),
      h('button', { class: 'main' }, 'Set TTL'),
      h('button', { type: 'button', onclick: () => onSave(null) }, 'Never expire'),
      h('button', { type: 'button', onclick: () => this.close() }, 'Cancel'))));
  }

  open({ ttl }) {
    this.#seconds.value = ttl === undefined ? '' : Math.min(LONGEST, Math.ceil(ttl));
    this.element.hidden = false;
    this.#seconds.select();
    this.#seconds.focus();
  }

  close() {
    this.element.hidden = true;
  }
}
