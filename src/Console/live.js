// Polls the cluster status every two seconds while the tab is visible, one request at a time, and reloads the ring when it changes.

import * as api from './api.js';
import { History } from './history.js';
import { Ring } from './ring.js';

const INTERVAL = 2000;
const MISSES = 2;

/** What is known now. Pages read it, and only this module writes it. */
export const live = {
  status: null,
  ring: null,
  history: new History(),

  /** What has happened lately, the latest first. */
  events: [],
  answeredAt: 0,

  /** Since when the node is silent; null while it answers. */
  silentSince: null,

  /** Why the node does not show its cluster: an api.Refusal. */
  refusal: null,
};

const listeners = new Set();
let missed = [];
let timer = null;
let isAsking = false;

/** The places in the ring of the members that this node does not reach. */
export function awayNow() {
  const away = new Set(live.status?.members?.filter(({ state }) => state !== 'up').map(({ name }) => name));
  return new Set(live.ring.present.filter(({ name }) => away.has(name)).map(({ place }) => place));
}

/** The data centre of the node that answers, whose owners decide over its requests; empty where the cluster is one. */
export const near = () => live.status.dataCenters.length > 0 ? live.status.members.find(({ isSelf }) => isSelf)?.dataCenter ?? '' : '';

/** Calls a function after each answer, or its absence. */
export const follow = listener => listeners.add(listener);

/** True if the node shows its cluster now. */
export const isAnswering = () => live.status !== null && live.silentSince === null && live.refusal === null;

/** True if the token of the reader opens everything and changes nothing. */
export const isViewer = () => live.refusal === null && live.status?.access === 'viewer';

/** Why the reader can change nothing now; empty if there is no obstacle. */
export const whyNoChange = () =>
  live.silentSince !== null ? 'The node is not responding.'
  : isViewer() ? 'Your token is read-only.'
  : '';

/** Asks at once, as after a change that the reader has made. */
export async function refresh() {
  clearTimeout(timer);
  if (isAsking) return;
  isAsking = true;
  try {
    take(await api.status(Date.now() - live.answeredAt > 5 * INTERVAL ? 'history' : 'now'));
    if (live.status.latestEvent !== live.events[0]?.at) live.events = await api.events();
    if (live.status.ringEpoch && live.status.ringEpoch !== live.ring?.epoch) live.ring = new Ring(await api.ring());
  } catch (fault) {
    miss(fault);
  } finally {
    isAsking = false;
  }

  const isWaitingForToken = live.refusal !== null && live.refusal.status !== 503;
  if (!document.hidden && !isWaitingForToken) timer = setTimeout(refresh, INTERVAL);
  for (const listener of listeners) listener();
}

document.addEventListener('visibilitychange', () => document.hidden ? clearTimeout(timer) : refresh());

function take(status) {
  [live.status, live.answeredAt, live.silentSince, live.refusal, missed] = [status, Date.now(), null, null, []];
  if (status.ringEpoch) live.history.take(status, live.answeredAt);
}

function miss(fault) {
  if (fault instanceof api.Refusal) {
    live.refusal = fault;
    live.silentSince = null;
  } else {
    // Also an answer that makes no sense, as that of a proxy without its node.
    if (!(fault instanceof api.Silence)) console.warn(fault);
    missed.push(Date.now());
    if (missed.length >= MISSES) live.silentSince = missed[0];
  }
}
