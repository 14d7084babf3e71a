// Consistency rules: the policy that applies to each key prefix.

import { h } from './dom.js';
import { byName } from './format.js';
import { linkTo } from './routes.js';

const LABELS = {
  strong: 'Strong (linearizable)',
  'becoming-strong': 'Eventual (strong rule pending)',
  siblings: 'Eventual (siblings)',
  'last-write-wins': 'Eventual (last write wins)',
  'keep-concurrent': 'Eventual (keep concurrent)',
};

export const policyLabel = policy => LABELS[policy] ?? policy;

/** Renders the "conflicts" object of the cluster status: the default policy, and the prefixes of each policy. */
export function showRules({ default: defaultPolicy, ...prefixesByPolicy }) {
  const rules = Object.entries(prefixesByPolicy).flatMap(([policy, prefixes]) => prefixes.map(prefix => ({ prefix, policy })));
  rules.sort((one, other) => byName(one.prefix, other.prefix));
  const row = (keys, policy) => h('tr', {}, h('th', { scope: 'row' }, keys), h('td', {}, policyLabel(policy)));
  return [
    h('h2', {}, 'Consistency rules'),
    h('table', {}, h('tbody', {},
      rules.map(({ prefix, policy }) => row(h('a', { class: 'mono', href: linkTo('keys', { prefix }) }, prefix), policy)),
      row(rules.length === 0 ? 'All keys' : 'All other keys', defaultPolicy))),
  ];
}
