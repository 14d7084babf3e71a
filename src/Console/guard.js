// Disables controls that make changes when changes are not possible, and shows the reason below them.

import { h, patch } from './dom.js';
import { whyNoChange, whyNoWrite } from './live.js';

/** For each fieldset, the function that returns why it is disabled. */
const obstacles = new WeakMap();

/** Wraps controls in a fieldset that is disabled when the cluster cannot be changed. */
export const guarded = (...controls) => fieldset(whyNoChange, controls);

/** Wraps controls in a fieldset that is disabled when a key cannot be written. */
export const guardedWrite = (key, ...controls) => fieldset(() => whyNoWrite(key), controls);

function fieldset(obstacle, controls) {
  const set = h('fieldset', { class: 'guarded' }, controls, h('p', { class: 'dim' }));
  obstacles.set(set, obstacle);
  guard(set);
  return set;
}

/** Enables or disables a page's guarded controls according to the current status. */
export const guardAll = page => page.querySelectorAll('.guarded').forEach(guard);

function guard(set) {
  const obstacle = obstacles.get(set)();
  set.disabled = obstacle !== '';
  patch(set.lastChild, obstacle);
}
