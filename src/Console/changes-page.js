// The Changes page: stage a ring change, preview it, then commit it.

import * as api from './api.js';
import { showLosses } from './data-centers.js';
import { confirmed, h, patch, announce, show } from './dom.js';
import { EditForm } from './edit-form.js';
import { bytes, count, duration, list, number } from './format.js';
import { guarded } from './guard.js';
import { downMembers, isResponding, live, near, refresh } from './live.js';
import { moveProgress, shares, survival } from './plan-figures.js';
import { Ring } from './ring.js';
import { RingView } from './ring-view.js';

const VIEWS = { before: 'Before', moves: 'Moves', after: 'After' };
const LEGENDS = {
  moves: [['first', 'incoming'], ['stays', 'unchanged'], ['leaves', 'outgoing']],
  other: [['first', 'first replica'], ['further', 'other replica']],
};

export class ChangesPage {
  /** The staged changes and their effect. */
  #plan = null;
  #loaded = Promise.resolve();

  /** The ring with the planned moves, or with the moves in progress. */
  #ring = live.ring;

  /** The progress of the moves across the cluster; null until it has been loaded. */
  #moves = null;
  #view = 'moves';
  #sentence = h('div');
  #commit = h('button', { class: 'main', type: 'button', onclick: () => this.#commitPlan() }, 'Commit');
  #decision = h('div', { hidden: true }, guarded(this.#commit));
  #ringView = new RingView(live.ring, {}, () => this.#middle());
  #legend = h('div', { class: 'legend' });
  #views = h('fieldset', { class: 'views', onchange: ({ target }) => this.#setView(target.value) },
    h('legend', { class: 'sr' }, 'Ring'),
    Object.entries(VIEWS).map(([value, text]) =>
      h('label', {}, h('input', { type: 'radio', name: 'view', value, checked: value === this.#view }), text)));
  #progress = h('div');
  #cancel = h('button', { class: 'after', type: 'button', onclick: () => this.#cancelMoves() }, 'Cancel remaining moves');
  #moving = h('section', { hidden: true }, this.#progress, guarded(this.#cancel));
  #staged = h('div', { onclick: ({ target }) => target.dataset.edit && this.#stage('clear', { edit: target.dataset.edit }) });
  #form = new EditForm((kind, parameters) => this.#stage(kind, parameters), error => show(this.#error, error));
  #error = h('p', { class: 'bad', role: 'alert' });
  #survival = h('section', { hidden: true });
  #losses = h('section', { 'aria-label': 'Data centers', hidden: true });
  #shares = h('section');

  constructor(parameters) {
    this.element = h('div', {},
      h('header', { class: 'verdict' }, this.#sentence, this.#decision),
      h('div', { class: 'two' },
        h('section', { 'aria-label': 'Ring' }, this.#ringView.element, this.#legend, this.#views),
        h('div', { class: 'right' },
          this.#moving,
          h('section', {}, h('h2', {}, 'Changes'), guarded(this.#staged, this.#form.element), this.#error),
          this.#survival,
          this.#losses,
          this.#shares)));
    this.#load(api.plan).then(() => this.go(parameters));
  }

  /** Suggests a change for the node in the URL. */
  go({ node }) {
    if (node && this.#plan) this.#form.propose(node);
  }

  update() {
    // Reload if the ring changed, its moves progressed, or the first request failed.
    if (isResponding() && live.ring.epoch !== this.#plan?.ringEpoch) this.#load(api.plan);
    if (isResponding() && live.ring.isMoving) this.#loadProgress();
    else this.#moves = null;
  }

  async #loadProgress() {
    try {
      this.#moves = (await api.moves()).progress ?? null;
    } catch {
      // The status poll reports an unresponsive node. The next poll retries.
      return;
    }

    if (this.#plan) this.#showProgress();
  }

  get #isStaged() {
    return this.#plan.edits.length > 0;
  }

  #stage(kind, parameters) {
    return this.#load(() => api.stage(kind, parameters));
  }

  /** Serializes requests, so that a late response cannot overwrite a newer plan. */
  #load(request) {
    this.#loaded = this.#loaded.then(() => this.#take(request));
    return this.#loaded;
  }

  /** Shows the plan that a request returns. If the request fails, shows the error and keeps the current plan. */
  async #take(request) {
    try {
      this.#plan = await request();
      show(this.#error);
    } catch (error) {
      show(this.#error, error.message);
      return;
    }

    this.#ring = new Ring(this.#plan.ring);
    this.#draw();
  }

  #setView(view) {
    this.#view = view;
    this.#drawRing();
  }

  #draw() {
    const { dataCenterLosses, edits, waiting } = this.#plan;
    const isStaged = this.#isStaged;
    this.#drawRing();
    patch(this.#sentence, this.#describe());
    this.#decision.hidden = !isStaged;
    patch(this.#staged, edits.map(edit => h('div', { class: 'edit' },
      h('strong', {}, edit), h('button', { class: 'plain', type: 'button', 'data-edit': edit }, 'Discard'))));
    this.#form.offer(waiting.filter(name => this.#ring.indexOf(name) < 0));
    this.#showProgress();
    this.#survival.hidden = !isStaged;
    patch(this.#survival, isStaged && survival(this.#ring, downMembers(), near()));
    this.#losses.hidden = !isStaged || !dataCenterLosses;
    patch(this.#losses, dataCenterLosses && showLosses(dataCenterLosses));
    patch(this.#shares, shares(this.#ring));
  }

  #drawRing() {
    const { isMoving } = this.#ring;
    const view = isMoving ? this.#view : 'now';
    // The member list is append-only, so member indexes are the same in every ring.
    this.#ringView.draw(this.#ring, { view, down: downMembers(), near: near() });
    patch(this.#legend, (LEGENDS[view] ?? LEGENDS.other).map(([sign, text]) => h('span', {}, h('i', { class: `sign ${sign}` }), text)));
    this.#views.hidden = !isMoving;
  }

  #describe() {
    const { bytes: size, edits, moves, seconds, warning } = this.#plan;
    const meanwhile = 'Reads and writes continue during the move.';
    const cost = `Moving ${count(moves, 'partition replica')} (${bytes(size)}) will take about ${duration(seconds)}. ${meanwhile}`;
    const [title, text] = this.#isStaged ? [list(edits), warning ?? (moves === 0 ? 'No data needs to move.' : cost)]
      : this.#ring.isMoving ? ['Partitions are moving', meanwhile]
      : ['Grow, shrink, rebalance', 'Stage a change to preview its effect before you commit it.'];
    return [h('h1', {}, title), h('p', {}, text)];
  }

  #middle() {
    if (this.#plan === null) return [];
    const { arrivals, before } = this.#ring;
    if (arrivals === 0) return h('div', { class: 'caption' }, this.#isStaged ? 'No data to move' : 'No staged changes');
    const all = before.reduce((sum, owners) => sum + owners.length, 0);
    return [
      h('div', { class: 'big' }, number(arrivals)),
      h('div', { class: 'caption' }, `of ${number(all)} replicas ${this.#isStaged ? 'will move' : 'left to move'}`),
    ];
  }

  #showProgress() {
    this.#moving.hidden = !this.#ring.isMoving || this.#isStaged;
    if (!this.#moving.hidden) patch(this.#progress, h('h2', {}, 'Progress'), this.#moves && moveProgress(this.#moves));
  }

  async #commitPlan() {
    const { edits, moves } = this.#plan;
    const explanation = `${list(edits)}. ${moves === 0 ? 'No data needs to move.' : 'You can cancel unfinished moves later.'}`;
    if (!await confirmed('Commit the change?', explanation, 'Commit')) return;
    await this.#decide(api.commit, ({ pendingRules = [] }) => {
      if (pendingRules.length === 0) return 'Change committed. It continues in the background.';
      const prefixes = list(pendingRules.map(prefix => `'${prefix}'`));
      return `Change committed, but the rules for ${prefixes} are not in effect yet. They need every node to be up.`;
    });
  }

  async #cancelMoves() {
    const explanation = 'Completed moves are kept. All other partitions stay with their current owners.';
    if (!await confirmed('Cancel remaining moves?', explanation, 'Cancel moves')) return;
    await this.#decide(api.cancelMoves, () => 'Remaining moves canceled.');
  }

  /** Submits a change to a vote of the members, which may take seconds. */
  async #decide(submit, describe) {
    this.#commit.disabled = true;
    try {
      announce(describe(await submit()));
    } catch (error) {
      const hasNoResponse = error instanceof api.NoResponseError;
      announce(hasNoResponse ? 'No response. The change may have been committed; check the ring before retrying.' : error.message);
    }

    await refresh();
    await this.#load(api.plan);
    this.#commit.disabled = false;
  }
}
