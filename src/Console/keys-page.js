// The Keys page: a key list or the results of an index query, beside the selected key.

import { idOf } from './api.js';
import { h, show } from './dom.js';
import { IndexSearch } from './index-search.js';
import { KeyList } from './key-list.js';
import { KeyView } from './key-view.js';
import { linkTo } from './routes.js';

export class KeysPage {
  #byPrefix = new KeyList();
  #byIndex = new IndexSearch();
  #list = this.#byPrefix;
  #detail = h('section', { class: 'key-detail', 'aria-label': 'Key' });
  #view = null;
  #shown = null;

  constructor(parameters) {
    this.element = h('div', { class: 'keys' }, this.#list.element, this.#detail);
    this.go(parameters);
  }

  /** Applies the prefix or query, and the selected key, from the URL. */
  go({ key, base64, ...selection }) {
    const chosen = base64 !== undefined ? { base64 } : key !== undefined ? { text: key } : null;
    const list = selection.by === 'index' ? this.#byIndex : this.#byPrefix;
    if (list !== this.#list) this.#list.element.replaceWith(list.element);
    this.#list = list;
    if (list === this.#byIndex) list.show(selection, idOf(chosen));
    else list.show(selection.prefix ?? '', idOf(chosen));
    this.element.classList.toggle('open', chosen !== null);
    if (idOf(chosen) === this.#shown) return;
    this.#shown = idOf(chosen);
    // On a phone, the key replaces the list.
    if (matchMedia('(max-width: 800px)').matches) scrollTo(0, 0);
    this.#view?.close();
    this.#view = chosen && new KeyView(chosen, versions => this.#list.note(chosen, versions));
    show(this.#detail, chosen
      ? [h('a', { class: 'back', href: linkTo('keys', selection) }, 'Back to keys'), this.#view.element]
      : [
        h('h1', {}, 'Select a key'),
        h('p', { class: 'dim' }, 'Its value, versions and replicas appear here.'),
        h('p', { class: 'dim' }, 'To open or create a key, type its name and press Enter.'),
      ]);
  }

  update() {
    this.#byIndex.update();
    this.#view?.update();
  }

  close() {
    this.#view?.close();
  }
}
