// The Keys page: a key list beside the selected key.

import { idOf } from './api.js';
import { h, show } from './dom.js';
import { KeyList } from './key-list.js';
import { KeyView } from './key-view.js';
import { linkTo } from './routes.js';

export class KeysPage {
  #list = new KeyList();
  #detail = h('section', { class: 'key-detail', 'aria-label': 'Key' });
  #view = null;
  #shown = null;

  constructor(parameters) {
    this.element = h('div', { class: 'keys' }, this.#list.element, this.#detail);
    this.go(parameters);
  }

  /** Applies the prefix and selected key from the URL. */
  go({ prefix = '', key, base64 }) {
    const chosen = base64 !== undefined ? { base64 } : key !== undefined ? { text: key } : null;
    this.#list.show(prefix, idOf(chosen));
    this.element.classList.toggle('open', chosen !== null);
    if (idOf(chosen) === this.#shown) return;
    this.#shown = idOf(chosen);
    // On a phone, the key replaces the list.
    if (matchMedia('(max-width: 800px)').matches) scrollTo(0, 0);
    this.#view?.close();
    this.#view = chosen && new KeyView(chosen, versions => this.#list.note(chosen, versions));
    show(this.#detail, chosen
      ? [h('a', { class: 'back', href: linkTo('keys', { prefix }) }, 'Back to keys'), this.#view.element]
      : [
        h('h1', {}, 'Select a key'),
        h('p', { class: 'dim' }, 'Its value, versions and replicas appear here.'),
        h('p', { class: 'dim' }, 'To open or create a key, type its name and press Enter.'),
      ]);
  }

  update() {
    this.#view?.update();
  }

  close() {
    this.#view?.close();
  }
}
