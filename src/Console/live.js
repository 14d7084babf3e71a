// Polls the cluster status every two seconds while the tab is visible, one request at a time, and reloads the ring when it changes.

import * as api from './api.js';
import { History } from './history.js';
import { Ring } from './ring.js';

const INTERVAL = 2000;
const MISSES = 2;

/** The latest cluster state. Pages read it, and only this module writes it. */
export const live = {
  status: null,
  ring: null,
  history: new History(),

  /** Recent events, newest first. */
  events: [],
  respondedAt: 0,

  /** When the node stopped responding; null while it responds. */
  unresponsiveSince: null,

  /** The api.HttpError from the last status request, if it was rejected. */
  httpError: null,
};

const listeners = new Set();
let missed = [];
let timer = null;
let isPolling = false;

/** The ring indexes of the members that this node cannot reach. */
export function downMembers() {
  const down = new Set(live.status?.members?.filter(({ state }) => state !== 'up').map(({ name }) => name));
  return new Set(live.ring.present.filter(({ name }) => down.has(name)).map(({ index }) => index));
}

/** The connected node's data center, whose replicas form the quorum for its requests; empty with a single data center. */
export const near = () => live.status.dataCenters.length > 0 ? live.status.members.find(({ isSelf }) => isSelf)?.dataCenter ?? '' : '';

/** Calls a listener after each poll, successful or not. */
export const follow = listener => listeners.add(listener);

/** True if the node is returning the cluster status. */
export const isResponding = () => live.status !== null && live.unresponsiveSince === null && live.httpError === null;

/** True if the user's token is read-only. */
export const isViewer = () => live.httpError === null && live.status?.access === 'viewer';

/** The reason that the user cannot make changes; empty if changes are possible. */
export const whyNoChange = () =>
  live.unresponsiveSince !== null ? 'The node is not responding.'
  : isViewer() ? 'Your token is read-only.'
  : '';

/** Polls immediately, for example after the user makes a change. */
export async function refresh() {
  clearTimeout(timer);
  if (isPolling) return;
  isPolling = true;
  try {
    take(await api.status(Date.now() - live.respondedAt > 5 * INTERVAL ? 'history' : 'now'));
    if (live.status.latestEvent !== live.events[0]?.at) live.events = await api.events();
    if (live.status.ringEpoch && live.status.ringEpoch !== live.ring?.epoch) live.ring = new Ring(await api.ring());
  } catch (error) {
    miss(error);
  } finally {
    isPolling = false;
  }

  const isWaitingForToken = live.httpError !== null && live.httpError.status !== 503;
  if (!document.hidden && !isWaitingForToken) timer = setTimeout(refresh, INTERVAL);
  for (const listener of listeners) listener();
}

document.addEventListener('visibilitychange', () => document.hidden ? clearTimeout(timer) : refresh());

function take(status) {
  [live.status, live.respondedAt, live.unresponsiveSince, live.httpError, missed] = [status, Date.now(), null, null, []];
  if (status.ringEpoch) live.history.take(status, live.respondedAt);
}

function miss(error) {
  if (error instanceof api.HttpError) {
    live.httpError = error;
    live.unresponsiveSince = null;
  } else {
    // A malformed response, such as a proxy's error page, also counts as no response.
    if (!(error instanceof api.NoResponseError)) console.warn(error);
    missed.push(Date.now());
    if (missed.length >= MISSES) live.unresponsiveSince = missed[0];
  }
}
