// Disables controls that make changes when changes are not possible, and shows the reason below them.

import { h, patch } from './dom.js';
import { whyNoChange } from './live.js';

/** Wraps controls in a fieldset that is disabled when changes are not possible. */
export function guarded(...controls) {
  const set = h('fieldset', { class: 'guarded' }, controls, h('p', { class: 'dim' }));
  guard(set);
  return set;
}

/** Enables or disables a page's guarded controls according to the current status. */
export const guardAll = page => page.querySelectorAll('.guarded').forEach(guard);

function guard(set) {
  const obstacle = whyNoChange();
  set.disabled = obstacle !== '';
  patch(set.lastChild, obstacle);
}
