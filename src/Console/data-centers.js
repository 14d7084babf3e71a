// Data centers: the label beside a node's name, and what the loss of each one would stop.

import { h, icon } from './dom.js';
import { list } from './format.js';

/** True if the members are spread over several data centers. A single one is not worth showing. */
export const hasDataCenters = members => new Set(members.map(({ dataCenter }) => dataCenter)).size > 1;

/** The label that follows a node's name; nothing if there is no data center to show. */
export const dataCenterLabel = dataCenter => dataCenter ? h('span', { class: 'dim' }, ` ${dataCenter}`) : null;

/** Renders the "dataCenterLosses" of a status or a plan, in the words of `akkakv status`. */
export const showLosses = losses => [
  h('h2', {}, 'If a data center fails'),
  losses.map(({ name, stopsOrdinaryKeys, stopsStrongKeys, stopsRingChanges }) => {
    const stopped = [
      stopsOrdinaryKeys && 'ordinary keys', stopsStrongKeys && 'strong keys', ...stopsRingChanges ? ['ring changes', 'user changes'] : [],
    ].filter(Boolean);
    return stopped.length === 0
      ? h('p', { class: 'loss' }, icon('ok'), `Losing only ${name} leaves all keys, ring changes and user changes available.`)
      : h('p', { class: 'loss' }, icon('warning'), `Losing ${name} stops ${list(stopped)}.`);
  }),
];
