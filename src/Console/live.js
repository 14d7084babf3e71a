// Polls the user's rights and the cluster status every two seconds while the tab is visible, one request at a time, and reloads the ring
// when it changes.

import * as api from './api.js';
import { dropCredentials, hasCredentials } from './credentials.js';
import { History } from './history.js';
import { Identity } from './identity.js';
import { Ring } from './ring.js';

const INTERVAL = 2000;
const MISSES = 2;

/** The latest cluster state. Pages read it, and only this module writes it. */
export const live = {
  /** The user and their rights; null until the node has responded. */
  identity: null,

  /** True if the node has stopped accepting the stored credentials. */
  wasSignedOut: false,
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

/** The poll in progress; null between polls. */
let polling = null;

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

const isViewer = () => live.httpError === null && live.status?.access === 'viewer';

/** The reason that the user cannot change the cluster; empty if changes are possible. */
export const whyNoChange = () =>
  live.unresponsiveSince !== null ? 'The node is not responding.'
  : !isViewer() ? ''
  : live.identity.kind === 'user' ? 'Only cluster administrators can make changes.'
  : 'Your token is read-only.';

/** The reason that the user cannot write a key; empty if writes are possible. */
export const whyNoWrite = key =>
  live.unresponsiveSince !== null || !live.identity.isRestricted ? whyNoChange()
  : live.identity.canWrite(key) ? ''
  : 'You do not have write access to this key.';

/** Polls immediately, for example after the user makes a change. */
export function refresh() {
  clearTimeout(timer);
  return polling ??= poll();
}

/** Polls with new credentials. A poll in progress still uses the old ones. */
export async function restart() {
  await polling;
  live.wasSignedOut = false;
  await refresh();
}

async function poll() {
  try {
    live.identity = await identify();
    // Requests that are certain to be denied would fill the audit log.
    if (live.identity.mustSignIn || live.identity.isKeysOnly) forgetCluster();
    else await loadCluster();
  } catch (error) {
    miss(error);
  } finally {
    polling = null;
  }

  if (!document.hidden && !isWaitingForUser()) timer = setTimeout(refresh, INTERVAL);
  for (const listener of listeners) listener();
}

/** A 401 despite credentials means that they were just revoked, which the next poll detects. */
const isWaitingForUser = () =>
  live.httpError === null ? live.identity?.mustSignIn : [401, 403].includes(live.httpError.status) && !hasCredentials();

/** Drops credentials that the node rejects, because repeating a failed login would trigger its rate limit. */
async function identify() {
  try {
    const identity = await api.whoami();
    if (identity.kind !== 'anonymous' || !hasCredentials()) return new Identity(identity);
  } catch (error) {
    if (error.status !== 401 || !hasCredentials()) throw error;
  }

  dropCredentials();
  live.wasSignedOut = true;
  return new Identity(await api.whoami());
}

async function loadCluster() {
  take(await api.status(live.status === null || Date.now() - live.respondedAt > 5 * INTERVAL ? 'history' : 'now'));
  if (live.status.latestEvent !== live.events[0]?.at) live.events = await api.events();
  if (live.status.ringEpoch && live.status.ringEpoch !== live.ring?.epoch) live.ring = new Ring(await api.ring());
}

function forgetCluster() {
  take(null);
  [live.ring, live.events] = [null, []];
}

document.addEventListener('visibilitychange', () => document.hidden ? clearTimeout(timer) : refresh());

function take(status) {
  [live.status, live.respondedAt, live.unresponsiveSince, live.httpError, missed] = [status, Date.now(), null, null, []];
  if (status?.ringEpoch) live.history.take(status, live.respondedAt);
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
