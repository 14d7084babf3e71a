// Shows one key: its value, its versions and the state of each replica.

import * as api from './api.js';
import { elementTable, summaryFacts, summaryOf } from './collection.js';
import { confirmed, h, patch, announce, show } from './dom.js';
import { bytes, time } from './format.js';
import { guardedWrite } from './guard.js';
import { checkJson } from './json-text.js';
import { downMembers, live } from './live.js';
import { MergeView } from './merge-view.js';
import { RingView } from './ring-view.js';
import { policyLabel } from './rules.js';
import { bytesOf, draftOf, readable } from './value.js';
import { writtenAt } from './versions.js';

const SHOWN = 100_000;

/**
 * Unsaved edits by key, with the versions they were based on. A draft survives navigation and is saved with its original context, so it
 * never overwrites a concurrent write.
 */
const drafts = new Map();

export class KeyView {
  #key;
  #onChange;
  #found = null;
  #isLock = false;

  /** The explain response, or the reason that it is unavailable. */
  #explained = null;
  #obstacle = '';
  #ringView = null;
  #title = h('h1', { class: 'mono' });
  #actions = h('div', { class: 'row' });
  #error = h('p', { class: 'bad', role: 'alert' });
  #body = h('div');
  #side = h('div');

  /** @param onChange Called with the key's version count after a write or delete. */
  constructor(key, onChange) {
    [this.#key, this.#onChange] = [key, onChange];
    show(this.#title, api.nameOf(key));
    const refresh = h('button', { type: 'button', onclick: () => this.#load() }, 'Refresh key');
    this.element = h('div', {},
      h('header', { class: 'key-head' }, this.#title, h('div', { class: 'row' }, this.#actions, refresh)), this.#error,
      h('div', { class: 'key-grid' }, this.#body, this.#side));
    this.#load();
  }

  /** Reads the key again. An unsaved edit is kept. */
  async #load() {
    if (!live.identity.canRead(this.#key)) {
      show(this.#error, 'You do not have read access to this key.');
      return;
    }

    // The explain route requires access to the cluster status. The value is shown even without it.
    const explaining = live.identity.isKeysOnly ? null : api.explain(this.#key).catch(error => {
      const isLocked = error.status === 401;
      this.#obstacle = isLocked ? 'Sign in on the Cluster page to see the replicas of this key.' : error.message;
      return null;
    });
    try {
      this.#found = await api.read(this.#key);
    } catch (error) {
      show(this.#error, error.message);
      return;
    }

    const { versions } = this.#found;
    this.#isLock = versions.length === 1 && !versions[0].contentType && await api.isLock(this.#key);
    this.#explained = await explaining;
    this.#draw();
  }

  #draw() {
    const { versions } = this.#found;
    show(this.#error);
    if (versions.length > 1) this.#merge();
    else if (summaryOf(versions[0])) this.#showCollection();
    else if (!this.#isLock && (drafts.has(api.idOf(this.#key)) || versions.length === 0)) this.#edit();
    else this.#showValue();
    this.#showSide();
  }

  #showCollection() {
    const [version] = this.#found.versions;
    show(this.#actions, guardedWrite(this.#key, h('button', { type: 'button', onclick: () => this.#delete() }, 'Delete')));
    show(this.#body,
      elementTable(summaryOf(version)),
      h('p', { class: 'dim after' }, 'Only the first elements are shown, and long ones are shortened. Use a Redis client to change them.'),
      this.#facts(version));
  }

  #showValue() {
    const [version] = this.#found.versions;
    const text = readable(version);
    const value = h('pre', { tabindex: 0, class: version.value64 === undefined ? null : 'bytes' }, text.slice(0, SHOWN));
    const showAll = ({ target }) => {
      show(value, text);
      target.remove();
    };
    const obstacle = this.#isLock ? 'This key is a held lock, and its value names the holder. Editing it would make the lock unusable.'
      : draftOf(version) ? '' : version.value64 === undefined
      ? 'This value cannot be edited here, because the editor would change its line endings.'
      : 'Binary values cannot be edited here.';
    show(this.#actions, guardedWrite(this.#key, h('div', { class: 'row' },
      h('button', { type: 'button', disabled: obstacle !== '', onclick: () => this.#edit() }, 'Edit'),
      h('button', { type: 'button', onclick: () => this.#delete() }, 'Delete'))));
    show(this.#body,
      value,
      text.length > SHOWN && h('button', { class: 'after', type: 'button', onclick: showAll }, `Show all ${bytes(text.length)}`),
      h('p', { class: 'dim after' }, obstacle),
      this.#facts(version));
  }

  #facts(version) {
    const at = writtenAt(version.version, this.#explained);
    const summary = summaryOf(version);
    const facts = [
      ['Version', h('span', { class: 'mono' }, version.version)],
      this.#explained && ['Consistency', policyLabel(this.#explained.conflicts)],
      ...summary ? summaryFacts(summary) : [['Content type', version.contentType || 'not set'], ['Size', bytes(bytesOf(version).length)]],
      at && ['Written', `${time(at)} UTC`],
      version.expiresAt && ['Expires', `${time(version.expiresAt)} UTC`],
    ].filter(Boolean);
    return h('dl', { class: 'facts' }, facts.map(([name, fact]) => [h('dt', {}, name), h('dd', {}, fact)]));
  }

  /** Opens the editor for an existing or new value. */
  #edit() {
    const id = api.idOf(this.#key);
    const { found, typed } = drafts.get(id) ?? { found: this.#found };
    const [version] = found.versions;
    const { text, restore } = version ? draftOf(version) : { text: '', restore: value => value };
    const field = h('textarea', {
      rows: 16, 'aria-label': 'Value', spellcheck: 'false', value: typed ?? text,
      oninput: () => drafts.set(id, { found, typed: field.value }),
    });
    const save = () => this.#change(async () => {
      checkJson(field.value, version?.contentType);
      const value = new TextEncoder().encode(restore(field.value));
      const options = { ...found, contentType: version?.contentType, ttl: secondsUntil(version?.expiresAt) };
      const written = await api.write(this.#key, value, options);
      drafts.delete(id);
      return `Saved as version ${written}.`;
    });
    const cancel = () => {
      drafts.delete(id);
      this.#draw();
    };
    show(this.#actions,
      guardedWrite(this.#key, h('button', { class: 'main', type: 'button', onclick: save }, 'Save')),
      version && h('button', { type: 'button', onclick: cancel }, 'Cancel'));
    show(this.#body,
      !version && h('p', { class: 'notice' }, 'This key does not exist. Saving creates it.'),
      field,
      version?.expiresAt && h('p', { class: 'dim after' }, `The value will still expire at ${time(version.expiresAt)} UTC.`));
    if (version) field.focus();
  }

  #merge() {
    const { versions } = this.#found;
    const merge = new MergeView(versions, this.#explained);
    const save = () => this.#change(async () => {
      const { deleted, value, contentType, expiresAt } = merge.result;
      if (deleted) {
        await api.remove(this.#key, this.#found);
        return 'Siblings resolved: the key was deleted.';
      }

      const written = await api.write(this.#key, value, { ...this.#found, contentType, ttl: secondsUntil(expiresAt) });
      return `Siblings merged into version ${written}.`;
    });
    show(this.#actions);
    show(this.#body,
      h('p', { class: 'notice' },
        h('strong', {}, `This key has ${versions.length} concurrent versions (siblings). `),
        versions.length === 2 ? "A lacks B's write, and B lacks A's write. " : 'Each version lacks the writes of all the others. ',
        'Saving replaces them all, so check that the merged value has everything you want to keep.'),
      merge.element,
      guardedWrite(this.#key, h('button', { class: 'main after', type: 'button', onclick: save }, 'Save merged value')));
  }

  async #delete() {
    const name = api.nameOf(this.#key);
    const effect = this.#isLock
      ? 'This breaks the lock. Its holder only notices at the next renewal, and may run alongside the next holder until then.'
      : 'The value will be deleted from all replicas. This cannot be undone.';
    if (!await confirmed(`Delete ${name}?`, effect, 'Delete')) return;
    await this.#change(async () => {
      await api.remove(this.#key, this.#found);
      return `Deleted ${name}.`;
    });
  }

  /** Applies a change with the buttons disabled, then reloads the key to pick up concurrent writes. */
  async #change(make) {
    const buttons = [...this.#actions.querySelectorAll('button'), ...this.#body.querySelectorAll('button')];
    for (const button of buttons) button.disabled = true;
    try {
      announce(await make());
    } catch (error) {
      const hasNoResponse = error instanceof api.NoResponseError;
      show(this.#error, hasNoResponse ? 'No response. The change may have been applied; reload the key before retrying.' : error.message);
      for (const button of buttons) button.disabled = false;
      return;
    }

    await this.#load();
    this.#onChange(this.#found.versions.length);
  }

  #showSide() {
    show(this.#side, this.#where());
  }

  /** The key's position on the ring and the state of its replicas. */
  #where() {
    if (!this.#explained) return h('p', { class: 'dim' }, this.#obstacle);
    const { replicas, partition, token } = this.#explained;
    const others = replicas.filter(({ role, state, hintsFor }) => role !== 'owner' && (state === 'held' || hintsFor?.length > 0));
    if (live.ring) this.#ringView ??= new RingView(live.ring);
    this.#ringView?.draw(live.ring, { pin: partition, isQuiet: true, down: downMembers() });
    return h('section', { class: 'where' },
      h('h2', {}, agreement(this.#explained)),
      this.#ringView?.element,
      h('div', {},
        h('table', {},
          h('thead', {}, h('tr', {}, h('th', { scope: 'col' }, 'Replica'), h('th', { scope: 'col' }, 'Version'))),
          h('tbody', {},
            ownersOf(this.#explained).map((owner, index) => replicaRow(owner, h('span', { class: 'badge' }, index + 1), ' ', owner.name)),
            others.map(other => replicaRow(other, other.name, h('span', { class: 'dim' }, ' (fallback)'))))),
        h('p', { class: 'dim after' }, `Partition ${partition}, token `, h('span', { class: 'mono' }, token))));
  }

  /** Refreshes the ring, which may have loaded late or changed membership. */
  update() {
    if (!live.ring || !this.#explained) return;
    if (this.#ringView) this.#ringView.draw(live.ring, { down: downMembers() });
    else this.#showSide();
  }
}

const ownersOf = ({ replicas }) => replicas.filter(({ role }) => role === 'owner');

function agreement(explained) {
  const owners = ownersOf(explained);
  const responding = owners.filter(({ state }) => state === 'held' || state === 'nothing').length;
  return explained.ownersAgree ? 'All replicas are in sync'
    : responding < owners.length ? `${responding} of ${owners.length} replicas responded`
    : 'Replicas are out of sync until the next repair';
}

/** A table row with one replica's state. */
function replicaRow({ state, vector, reason }, ...name) {
  const [className, text] = state === 'held' ? ['mono', vector]
    : state === 'nothing' ? ['dim', 'no data']
    : ['bad', `no response${reason ? `: ${reason}` : ''}`];
  return h('tr', {}, h('th', { scope: 'row' }, name), h('td', { class: className }, text));
}

/** The remaining TTL, so that an edit keeps the expiry time. */
function secondsUntil(end) {
  // Redis commands can set an expiry time beyond the longest TTL that a write accepts.
  const longest = 36_500 * 24 * 60 * 60;
  return end ? Math.min(longest, Math.max(0.001, (new Date(end) - Date.now()) / 1000)).toFixed(3) : null;
}
