// The dialog that confirms the deletion of a prefix, and shows its progress and its result.

import { nameOf } from './api.js';
import { announce, h, show } from './dom.js';
import { count, number } from './format.js';
import { PrefixDeletion } from './prefix-deletion.js';

const SHOWN_KEYS = 10;

export class PrefixDialog {
  #prefix;
  #onDeleted;
  #deletion;
  #stop = new AbortController();
  #title = h('h2', { id: 'question' });
  #body = h('div', { class: 'dim' });
  #buttons = h('div', { class: 'row' });
  #dialog = h('dialog', { 'aria-labelledby': 'question', onclose: () => this.#remove() }, this.#title, this.#body, this.#buttons);

  /** @param onDeleted Called after a deletion has ended, whether or not it is complete. */
  constructor(prefix, onDeleted) {
    [this.#prefix, this.#onDeleted, this.#deletion] = [prefix, onDeleted, new PrefixDeletion(prefix)];
  }

  async open() {
    const { rows } = this.#deletion;
    const prefix = ['"', h('span', { class: 'mono prefix' }, this.#prefix), '"'];
    document.body.append(this.#dialog);
    this.#dialog.showModal();
    this.#show(['Listing the keys with the prefix ', prefix], [], this.#closeButton('Cancel'));
    try {
      await this.#deletion.list(() => show(this.#body, `${count(rows.length, 'key')} so far`), this.#stop.signal);
    } catch (error) {
      return this.#show('Nothing was deleted', h('p', { class: 'bad', role: 'alert' }, error.message), this.#closeButton('Close'));
    }

    if (rows.length === 0) return this.#show(['No keys to delete with the prefix ', prefix], this.#remarks(), this.#closeButton('Close'));
    this.#show(
      [`Delete ${count(rows.length, 'key')} with the prefix `, prefix, '?'],
      [
        h('ul', { class: 'mono sample' },
          rows.slice(0, SHOWN_KEYS).map(({ key }) => h('li', {}, nameOf(key))),
          rows.length > SHOWN_KEYS && h('li', {}, `and ${number(rows.length - SHOWN_KEYS)} more`)),
        h('p', {}, 'This cannot be undone. Held locks, and keys that are written from now on, are kept.'),
      ],
      h('button', { class: 'main', type: 'button', onclick: () => this.#delete() }, `Delete ${count(rows.length, 'key')}`),
      this.#closeButton('Cancel'));
  }

  async #delete() {
    const deletion = this.#deletion;
    const progress = () => `Deleted ${number(deletion.deleted)} of ${count(deletion.rows.length, 'key')}`;
    this.#show('Deleting keys', progress(), h('button', { type: 'button', onclick: () => this.#stop.abort() }, 'Stop'));
    await deletion.run(() => show(this.#body, progress()), this.#stop.signal);
    const result = deletion.isComplete ? `Deleted ${count(deletion.deleted, 'key')}` : progress();
    const nextStep = !deletion.isComplete && h('p', {}, 'Delete the prefix again to remove the rest.');
    this.#show(result, [this.#remarks(), nextStep], this.#closeButton('Close'));
    // Escape stops the deletion and closes the dialog, so the result is also shown on the page.
    announce([`${result}.`, ...deletion.remarks].join(' '));
    this.#onDeleted();
  }

  /** The last button is the harmless one, and gets the focus. */
  #show(title, body, ...buttons) {
    show(this.#title, title);
    show(this.#body, body);
    show(this.#buttons, buttons);
    buttons.at(-1).focus();
  }

  #remarks() {
    return this.#deletion.remarks.map(remark => h('p', { class: 'warn' }, remark));
  }

  #closeButton(text) {
    return h('button', { type: 'button', onclick: () => this.#dialog.close() }, text);
  }

  #remove() {
    this.#stop.abort();
    this.#dialog.remove();
  }
}
