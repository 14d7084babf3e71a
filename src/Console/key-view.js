// Shows one key: its value, its versions and the state of each replica. It follows the key's changes, except while the user edits it.
// Every write uses the versions that the user saw when starting it, never those of a later read.

import * as api from './api.js';
import { elementTable, summaryFacts, summaryOf } from './collection.js';
import { dataCenterLabel } from './data-centers.js';
import { confirmed, h, patch, announce, show } from './dom.js';
import { bytes, time } from './format.js';
import { guardedWrite } from './guard.js';
import { checkJson } from './json-text.js';
import { KeyWatch } from './key-watch.js';
import { downMembers, live } from './live.js';
import { MergeView } from './merge-view.js';
import { emptyUpdate, mergeableFacts, mergeableOf, MergeableView } from './mergeable-view.js';
import { RingView } from './ring-view.js';
import { policyLabel } from './rules.js';
import { secondsUntil, TtlForm } from './ttl-form.js';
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
  #watch;
  #ttlForm;

  /** The latest read, and the one that the page shows. They differ if the key has changed during an edit. */
  #found = null;
  #shown = null;
  #isLock = false;
  #isEditing = false;
  #isSaving = false;

  /** Reads run one at a time, so that an older result cannot replace a newer one. */
  #reading = Promise.resolve();

  /** Identifies the buttons on the page. A live update keeps them, so that it does not take the focus or lose a click. */
  #actionsFor = null;

  /** The explain response, or the reason that it is unavailable. */
  #explained = null;
  #obstacle = '';
  #canExplain = !live.identity.isKeysOnly;
  #ringView = null;
  #mergeableView = null;
  #title = h('h1', { class: 'mono' });
  #actions = h('div', { class: 'row' });
  #error = h('p', { class: 'bad', role: 'alert' });
  #paused = h('div', { role: 'status' });
  #outdated = h('div', { role: 'status' });
  #body = h('div');
  #side = h('div');

  /** @param onChange Called with the key's version count when that changes. */
  constructor(key, onChange) {
    [this.#key, this.#onChange] = [key, onChange];
    this.#watch = new KeyWatch(key, () => this.#follow(), error => this.#showWatchState(error));
    this.#ttlForm = new TtlForm(key, seconds => this.#setTtl(seconds));
    show(this.#title, api.nameOf(key));
    const refresh = h('button', { type: 'button', onclick: () => this.#load() }, 'Refresh key');
    this.element = h('div', {},
      h('header', { class: 'key-head' }, this.#title, h('div', { class: 'row' }, this.#actions, refresh)),
      this.#error, this.#paused, this.#outdated, this.#ttlForm.element,
      h('div', { class: 'key-grid' }, this.#body, this.#side));
    if (live.identity.canRead(key)) this.#watch.resume();
    this.#load();
  }

  /** Reads the key again and redraws it. An unsaved edit is kept. */
  async #load() {
    if (!live.identity.canRead(this.#key)) {
      show(this.#error, 'You do not have read access to this key.');
      return;
    }

    try {
      await this.#read();
    } catch (error) {
      show(this.#error, error.message);
      return;
    }

    this.#draw();
  }

  /** Reads the key after its watch has reported a change, and redraws it unless that would disturb the user. */
  async #follow() {
    await this.#read();
    if (this.#isSaving) return;
    if (!this.#isEditing && !isSame(this.#shown, this.#found)) return this.#draw({ keepsError: this.#shown !== null });
    this.#showIfOutdated();
    this.#showSide();
  }

  #read() {
    const read = async () => {
      const explaining = this.#explain();
      const found = await api.read(this.#key);
      const { versions } = found;
      const isLock = versions.length === 1 && !versions[0].contentType && await api.isLock(this.#key);
      const explained = await explaining;
      if (this.#found && this.#found.versions.length !== versions.length) this.#onChange(versions.length);
      [this.#found, this.#isLock, this.#explained] = [found, isLock, explained];
    };
    return this.#reading = this.#reading.then(read, read);
  }

  /** The explain route requires access to the cluster status. The value is shown even without it. */
  async #explain() {
    try {
      return this.#canExplain ? await api.explain(this.#key) : null;
    } catch (error) {
      // Repeating a denied request would fill the audit log.
      this.#canExplain = ![401, 403].includes(error.status);
      this.#obstacle = error.status === 401 ? 'Sign in on the Cluster page to see the replicas of this key.' : error.message;
      return null;
    }
  }

  #showWatchState(error) {
    patch(this.#paused, error &&
      h('p', { class: 'notice' }, 'Live updates are paused, so this value may be out of date. ', error.message));
  }

  #showIfOutdated() {
    patch(this.#outdated, !isSame(this.#shown, this.#found) && h('p', { class: 'notice' },
      'This key has changed since you started editing. Your edit is based on the earlier value. ',
      h('button', { class: 'plain', type: 'button', onclick: () => this.#discard() }, 'Discard the edit and show the current value')));
  }

  #draw({ keepsError = false } = {}) {
    const { versions } = this.#found;
    [this.#shown, this.#isEditing] = [this.#found, false];
    show(this.#outdated);
    if (!keepsError) show(this.#error);
    if (!this.#hasPlainValue) this.#ttlForm.close();
    const mergeable = mergeableOf(versions[0]);
    if (versions.length > 1) this.#merge();
    else if (mergeable) this.#showMergeable(mergeable);
    else if (summaryOf(versions[0])) this.#showCollection();
    else if (!this.#isLock && (drafts.has(api.idOf(this.#key)) || versions.length === 0)) this.#edit();
    else this.#showValue();
    this.#showSide();
  }

  get #hasPlainValue() {
    const { versions } = this.#found;
    return versions.length === 1 && !summaryOf(versions[0]) && !this.#isLock;
  }

  /** @param purpose Equal for buttons that behave the same; null to always replace them. */
  #showActions(purpose, ...buttons) {
    if (purpose === null || purpose !== this.#actionsFor) show(this.#actions, buttons);
    this.#actionsFor = purpose;
  }

  #showCollection() {
    const [version] = this.#found.versions;
    this.#showActions('collection', guardedWrite(this.#key, h('button', { type: 'button', onclick: () => this.#delete() }, 'Delete')));
    show(this.#body,
      elementTable(summaryOf(version)),
      h('p', { class: 'dim after' }, 'Only the first elements are shown, and long ones are shortened. Use a Redis client to change them.'),
      this.#facts(version));
  }

  #showMergeable(value) {
    const { versions: [version], context } = this.#found;
    const editTtl = () => this.#ttlForm.open(this.#shown.versions[0], { canRemove: false });
    this.#showActions('mergeable', guardedWrite(this.#key, h('div', { class: 'row' },
      h('button', { type: 'button', onclick: editTtl }, 'Edit TTL'),
      h('button', { type: 'button', onclick: () => this.#delete() }, 'Delete'))));
    if (this.#mergeableView?.type !== value.type) {
      this.#mergeableView = new MergeableView(this.#key, value.type, describe => this.#update(describe));
    }

    this.#mergeableView.draw(value, context, this.#facts(version, mergeableFacts(value)));
    if (!this.#body.contains(this.#mergeableView.element)) show(this.#body, this.#mergeableView.element);
  }

  #update(describe) {
    return this.#change(async () => {
      const [body, message, context] = describe();
      await api.update(this.#key, body, { context });
      return message;
    });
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
    this.#showActions(`value ${obstacle}`, guardedWrite(this.#key, h('div', { class: 'row' },
      h('button', { type: 'button', disabled: obstacle !== '', onclick: () => this.#edit() }, 'Edit'),
      h('button', { type: 'button', disabled: this.#isLock, onclick: () => this.#ttlForm.open(this.#shown.versions[0]) }, 'Edit TTL'),
      h('button', { type: 'button', onclick: () => this.#delete() }, 'Delete'))));
    show(this.#body,
      value,
      text.length > SHOWN && h('button', { class: 'after', type: 'button', onclick: showAll }, `Show all ${bytes(text.length)}`),
      h('p', { class: 'dim after' }, obstacle),
      this.#facts(version));
  }

  #facts(version, typeFacts = []) {
    const at = writtenAt(version.version, this.#explained);
    const summary = summaryOf(version);
    const facts = [
      ['Version', h('span', { class: 'mono' }, version.version)],
      this.#explained && ['Consistency', policyLabel(this.#explained.conflicts)],
      ...typeFacts,
      ...summary ? summaryFacts(summary) : [['Content type', version.contentType || 'not set'], ['Size', bytes(bytesOf(version).length)]],
      at && ['Written', `${time(at)} UTC`],
      version.expiresAt && ['Expires', `${time(version.expiresAt)} UTC`],
    ].filter(Boolean);
    return h('dl', { class: 'facts' }, facts.map(([name, fact]) => [h('dt', {}, name), h('dd', {}, fact)]));
  }

  /** Opens the editor for an existing or new value. */
  #edit() {
    const id = api.idOf(this.#key);
    const { found, typed } = drafts.get(id) ?? { found: this.#shown };
    const [version] = found.versions;
    // The empty editor of a missing key gives way to a new value until the user types.
    [this.#shown, this.#isEditing] = [found, version !== undefined || typed !== undefined];
    this.#showIfOutdated();
    this.#ttlForm.close();
    const { text, restore } = version ? draftOf(version) : { text: '', restore: value => value };
    const field = h('textarea', {
      rows: 16, 'aria-label': 'Value', spellcheck: 'false', value: typed ?? text,
      oninput: () => {
        drafts.set(id, { found, typed: field.value });
        this.#isEditing = true;
      },
    });
    const save = () => this.#change(async () => {
      checkJson(field.value, version?.contentType);
      const value = new TextEncoder().encode(restore(field.value));
      const options = { ...found, contentType: version?.contentType, ttl: secondsUntil(version?.expiresAt) };
      const written = await api.write(this.#key, value, options);
      drafts.delete(id);
      return `Saved as version ${written}.`;
    });
    this.#showActions(null,
      guardedWrite(this.#key, h('button', { class: 'main', type: 'button', onclick: save }, 'Save')),
      version && h('button', { type: 'button', onclick: () => this.#discard() }, 'Cancel'));
    show(this.#body,
      !version && h('p', { class: 'notice' }, 'This key does not exist. Saving creates it.'),
      field,
      version?.expiresAt && h('p', { class: 'dim after' }, `The value will still expire at ${time(version.expiresAt)} UTC.`));
    if (version) field.focus();
  }

  #discard() {
    drafts.delete(api.idOf(this.#key));
    this.#draw();
  }

  /** Writes the displayed value again with another TTL, if it is still the current one. A counter, set or map gets an empty update. */
  #setTtl(ttl) {
    const { versions: [version], etag } = this.#shown;
    const mergeable = mergeableOf(version);
    return this.#change(async () => {
      try {
        if (mergeable && ttl !== null) await api.update(this.#key, emptyUpdate(mergeable), { ttl });
        else await api.write(this.#key, bytesOf(version), { ifMatch: etag, contentType: version.contentType, ttl });
      } catch (error) {
        if (error.status !== 412) throw error;
        throw new Error('The TTL was not changed, because the key has just changed. Check its current value and try again.');
      }

      this.#ttlForm.close();
      return ttl === null ? 'The value no longer expires.' : `The value expires in ${Number(ttl)} s.`;
    });
  }

  #merge() {
    const found = this.#found;
    const { versions } = found;
    const merge = new MergeView(versions, this.#explained);
    merge.element.addEventListener('input', () => this.#isEditing = true);
    const save = () => this.#change(async () => {
      const { deleted, value, contentType, expiresAt } = merge.result;
      if (deleted) {
        await api.remove(this.#key, found);
        return 'Siblings resolved: the key was deleted.';
      }

      const written = await api.write(this.#key, value, { ...found, contentType, ttl: secondsUntil(expiresAt) });
      return `Siblings merged into version ${written}.`;
    });
    this.#showActions(null);
    show(this.#body,
      h('p', { class: 'notice' },
        h('strong', {}, `This key has ${versions.length} concurrent versions (siblings). `),
        versions.length === 2 ? "A lacks B's write, and B lacks A's write. " : 'Each version lacks the writes of all the others. ',
        'Saving replaces them all, so check that the merged value has everything you want to keep.'),
      merge.element,
      guardedWrite(this.#key, h('button', { class: 'main after', type: 'button', onclick: save }, 'Save merged value')));
  }

  async #delete() {
    const [name, found] = [api.nameOf(this.#key), this.#shown];
    const effect = this.#isLock
      ? 'This breaks the lock. Its holder only notices at the next renewal, and may run alongside the next holder until then.'
      : 'The value will be deleted from all replicas. This cannot be undone.';
    if (!await confirmed(`Delete ${name}?`, effect, 'Delete')) return;
    await this.#change(async () => {
      await api.remove(this.#key, found);
      return `Deleted ${name}.`;
    });
  }

  /** Applies a change with the buttons disabled, then reloads the key to pick up concurrent writes. Resolves to true on success. */
  async #change(make) {
    const buttons = [...this.element.querySelectorAll('button')].filter(button => !button.disabled);
    for (const button of buttons) button.disabled = true;
    this.#isSaving = true;
    try {
      announce(await make());
      await this.#load();
      return true;
    } catch (error) {
      if (this.#isEditing) this.#showIfOutdated();
      else await this.#load();
      const hasNoResponse = error instanceof api.NoResponseError;
      show(this.#error, hasNoResponse ? 'No response. The change may have been applied; reload the key before retrying.' : error.message);
      return false;
    } finally {
      this.#isSaving = false;
      for (const button of buttons) button.disabled = false;
    }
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

  /** Reconnects the watch if necessary, and refreshes the ring, which may have loaded late or changed membership. */
  update() {
    if (live.identity.canRead(this.#key)) this.#watch.resume();
    if (!live.ring || !this.#explained) return;
    if (this.#ringView) this.#ringView.draw(live.ring, { down: downMembers() });
    else this.#showSide();
  }

  close() {
    this.#watch.stop();
  }
}

/** True if two reads found the same versions. */
const isSame = (one, other) => one !== null && one.etag === other.etag && one.versions.length === other.versions.length;

const ownersOf = ({ replicas }) => replicas.filter(({ role }) => role === 'owner');

function agreement(explained) {
  const owners = ownersOf(explained);
  const responding = owners.filter(({ state }) => state === 'held' || state === 'nothing').length;
  return explained.ownersAgree ? 'All replicas are in sync'
    : responding < owners.length ? `${responding} of ${owners.length} replicas responded`
    : 'Replicas are out of sync until the next repair';
}

/** A table row with one replica's state. */
function replicaRow({ dataCenter, state, vector, reason }, ...name) {
  const [className, text] = state === 'held' ? ['mono', vector]
    : state === 'nothing' ? ['dim', 'no data']
    : ['bad', `no response${reason ? `: ${reason}` : ''}`];
  return h('tr', {}, h('th', { scope: 'row' }, name, dataCenterLabel(dataCenter)), h('td', { class: className }, text));
}
