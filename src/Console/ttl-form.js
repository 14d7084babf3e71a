// The form that sets or removes the TTL of a value.

import { h, show } from './dom.js';
import { guardedWrite } from './guard.js';

/** The longest TTL that a write accepts, in seconds. */
const LONGEST = 36_500 * 24 * 60 * 60;

/** The remaining TTL, so that an edit keeps the expiry time. Redis commands can set one beyond the longest TTL. */
export const secondsUntil = end => end ? Math.min(LONGEST, Math.max(0.001, (new Date(end) - Date.now()) / 1000)).toFixed(3) : null;

export class TtlForm {
  element = h('div');
  #key;
  #onSave;

  /** @param onSave Called with the TTL in seconds, or with null to remove it. */
  constructor(key, onSave) {
    [this.#key, this.#onSave] = [key, onSave];
  }

  open({ ttl }, { canRemove = true } = {}) {
    const value = ttl === undefined ? '' : Math.min(LONGEST, Math.ceil(ttl));
    const seconds = h('input', { type: 'number', min: 0.001, max: LONGEST, step: 0.001, required: true, value });
    const onsubmit = event => {
      event.preventDefault();
      this.#onSave(seconds.valueAsNumber.toFixed(3));
    };
    show(this.element, h('form', { class: 'ttl', onsubmit }, guardedWrite(this.#key, h('div', { class: 'row' },
      h('label', { class: 'row' }, 'TTL in seconds', seconds),
      h('button', { class: 'main' }, 'Set TTL'),
      canRemove && h('button', { type: 'button', onclick: () => this.#onSave(null) }, 'Never expire'),
      h('button', { type: 'button', onclick: () => this.close() }, 'Cancel')))));
    seconds.focus();
    seconds.select();
  }

  close() {
    show(this.element);
  }
}
