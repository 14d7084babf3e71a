// The HTTP API of the node that served this page. The console contacts no other host.

import { credentialHeaders } from './credentials.js';

/** The node may be behind a proxy that adds a path prefix. */
const ROOT = new URL('.', location.href);
const TIMEOUT = 15_000;

/** The content type that marks a held lock in a listing. */
const LOCK_TYPE = 'text/vnd.akkakv.lease';

/** The node returned an error response. The message includes the next step. */
export class HttpError extends Error {
  constructor(status, { error, message }) {
    super(message ?? `The node returned HTTP ${status}.`);
    this.status = status;
    this.error = error;
  }
}

/** No response arrived. A write may still have taken effect. */
export class NoResponseError extends Error {
  constructor() {
    super('The node is not responding.');
  }
}

/**
 * Sends a request and returns the response. Throws HttpError for an unexpected status, or NoResponseError if there is no response. The
 * timeout includes reading the body; with null, only the signal ends the request.
 */
async function send(method, path, options = {}) {
  const { query = {}, body, signal, timeout = TIMEOUT, expect = [200, 204], credentials = credentialHeaders() } = options;
  // Without the leading dot, "kv:get" would be parsed as a URL with the scheme "kv".
  const url = new URL(`./${path}`, ROOT);
  // The values are already percent-encoded, because URLSearchParams cannot encode a binary key.
  url.search = Object.entries(query).filter(([, value]) => value != null).map(([name, value]) => `${name}=${value}`).join('&');
  // With X-Requested-With, a 401 has no Basic challenge, so the browser does not show its own dialog.
  const headers = { ...options.headers, ...credentials, 'X-Requested-With': 'akkakv-console' };
  const limits = [signal, timeout && AbortSignal.timeout(timeout)].filter(Boolean);
  let response;
  try {
    response = await fetch(url, { method, headers, body, cache: 'no-cache', signal: AbortSignal.any(limits) });
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new NoResponseError();
  }

  if (expect.includes(response.status)) return response;
  throw new HttpError(response.status, await response.json().catch(() => ({})));
}

const text = value => encodeURIComponent(String(value).toWellFormed());
const texts = query => Object.fromEntries(Object.entries(query).map(([name, value]) => [name, value == null ? null : text(value)]));
const get = async (path, query = {}) => (await send('GET', path, { query: texts(query) })).json();
const post = async (path, query = {}, timeout) => (await send('POST', path, { query: texts(query), timeout })).json();

/** The access control mode and the caller's rights. Empty while the node is starting. */
export async function whoami(credentials) {
  const response = await send('GET', 'whoami', { timeout: 5000, expect: [200, 503], credentials });
  return response.ok ? response.json() : {};
}

/** Checks credentials without storing them. */
export async function accepts(credentials) {
  try {
    const { kind } = await whoami(credentials);
    if (kind === undefined) await send('GET', 'cluster/status', { expect: [200, 503], credentials });
    return kind !== 'anonymous';
  } catch (error) {
    if (error.status === 401) return false;
    throw error;
  }
}

/** The cluster status, including each member's statistics. Until the ring forms, it says what the node is waiting for. */
export async function status(figures) {
  const response = await send('GET', 'cluster/status', { query: { figures }, timeout: 5000, expect: [200, 503] });
  const status = await response.json();
  if (status.error) throw new HttpError(response.status, status);
  return status;
}

export const ring = () => get('cluster/ring', { form: 'short' });

/** The recent events that this node observed, newest first. */
export const events = async () => (await get('cluster/events')).events;

export const users = () => get('cluster/users');

export const clients = () => get('cluster/clients');
export const slowLog = limit => get('cluster/slowlog', { limit });
export const sizes = prefix => get('cluster/sizes', { prefix });
export const disconnect = id => post('cluster/clients:disconnect', { id });

export const plan = () => get('cluster/plan', { ring: true });
export const moves = () => get('cluster/moves');
export const stage = (edit, parameters) => post(`cluster/plan:${edit}`, { ...parameters, ring: true });

/** The members vote on a change, and the node times out after 15 seconds without a majority. */
const VOTE = 2 * TIMEOUT;
export const commit = () => post('cluster/commit', {}, VOTE);
export const cancelMoves = () => post('cluster/moves:cancel', {}, VOTE);

/** Keys are bytes. Text keys are represented as text, and binary keys as base64. */
const keyOf = row => row.key64 === undefined ? { text: row.key } : { base64: row.key64 };
export const nameOf = key => key.text ?? `base64 ${key.base64}`;

/** A unique ID for a key. Display names can collide, because a text key may look like the name of a binary key. */
export const idOf = key => key === null ? '' : JSON.stringify([key.text, key.base64]);
const encoded = key => key.text !== undefined ? text(key.text) : [...atob(key.base64)].map(byte => `%${hex(byte.charCodeAt(0))}`).join('');
const hex = byte => byte.toString(16).padStart(2, '0');

export const explain = async key => (await send('GET', 'cluster/explain', { query: { key: encoded(key) } })).json();

/**
 * Returns a page of keys with their version counts and ETags, and the next page's cursor (null after the last page).
 * @param position The previous page's cursor. In key order, also the key from which the listing started.
 */
export async function list(prefix, order, { cursor, from }, signal) {
  const query = texts({ order, prefix: prefix || null, from, values: false, cursor, limit: 1000 });
  return pageOf(await send('GET', 'kv', { query, signal }));
}

/** Returns a page of the keys whose indexed field has a value or is in a range, like list. */
export async function find({ index, equals, from, until, incomplete }, cursor, limit, signal) {
  const query = texts({ index, equals, from, until, incomplete, values: false, cursor, limit });
  return pageOf(await send('GET', 'kv', { query, signal }));
}

async function pageOf(response) {
  const lines = (await response.text()).split('\n').filter(line => line !== '');
  const rows = lines.map(line => JSON.parse(line))
    .map(row => ({ key: keyOf(row), versions: row.siblings?.length ?? 1, etag: row.etag, isLock: row.contentType === LOCK_TYPE }));
  return { rows, cursor: response.headers.get('X-AkkaKv-Cursor'), isIncomplete: response.headers.has('X-AkkaKv-Incomplete') };
}

/** True if a listing failed only because key order is unavailable while the indexes are being built. */
export const isOrderUnavailable = error => error.error === 'IndexNotReady';

/** Returns a key's versions, their ETag and the context that supersedes them. Unlike GET, this route includes content types. */
export async function read(key) {
  const name = key.text === undefined ? { key64: key.base64 } : { key: key.text };
  const body = JSON.stringify({ keys: [name] });
  const response = await send('POST', 'kv:get', { headers: { 'Content-Type': 'application/json' }, body });
  const [found] = (await response.json()).replies;
  if (found.error) throw new HttpError(found.status, found);
  return { versions: found.status === 404 ? [] : found.siblings ?? [found], context: found.context, etag: found.etag };
}

/** True if a key is a held lock. A read shows a lock as plain text, and only a listing marks it. False if listing is unavailable. */
export async function isLock(key) {
  try {
    const response = await send('GET', 'kv', { query: { order: 'key', prefix: encoded(key), limit: 1 } });
    const row = JSON.parse((await response.text()).split('\n')[0]);
    return idOf(keyOf(row)) === idOf(key) && row.contentType === LOCK_TYPE;
  } catch {
    return false;
  }
}

/** Replaces the versions that were read and returns the new version. Takes bytes, because fetch adds a content type for a string. */
export async function write(key, value, { context, ifMatch, contentType, ttl }) {
  const headers = {
    ...contentType && { 'Content-Type': contentType },
    ...context && { 'X-AkkaKv-Context': context },
    ...ifMatch && { 'If-Match': `"${ifMatch}"` },
  };
  const response = await send('PUT', 'kv', { query: { key: encoded(key), ttl }, headers, body: value });
  return response.headers.get('X-AkkaKv-Version');
}

/** Changes a counter, set or map. The body is JSON text. */
export function update(key, body, { context, ttl }) {
  const headers = { 'Content-Type': 'application/json', ...context && { 'X-AkkaKv-Context': context } };
  return send('POST', 'kv:update', { query: { key: encoded(key), ttl, extend: true }, headers, body });
}

export const remove = (key, { context }) =>
  send('DELETE', 'kv', { query: { key: encoded(key) }, headers: context ? { 'X-AkkaKv-Context': context } : {} });

/** Deletes a key from the listing of a prefix, which the node records in its audit log. Returns false if the key has changed since. */
export async function removeListed({ key, etag }, prefix) {
  const headers = { 'If-Match': `"${etag}"`, 'X-AkkaKv-Prefix-Length': new TextEncoder().encode(prefix).length };
  const response = await send('DELETE', 'kv', { query: { key: encoded(key) }, headers, expect: [204, 412, 423] });
  if (response.ok) return true;
  // A failed condition without an ETag means that the key no longer has a value.
  const { error } = await response.json().catch(() => ({}));
  return error === 'PreconditionFailed' && !response.headers.has('ETag');
}

/** Calls a listener when a watch is established, and after each change of the key. Throws when the watch ends. */
export async function watch(key, onEvent, signal) {
  const silence = new AbortController();
  let timer = setTimeout(() => silence.abort(), TIMEOUT);
  try {
    // EventSource cannot send credentials. A watch reports the expiry only of values that it has delivered, hence "existing".
    const query = { key: encoded(key), existing: true, values: false };
    const response = await send('GET', 'kv:watch', { query, signal: AbortSignal.any([signal, silence.signal]), timeout: null });
    const silenceLimit = 2 * (Number(response.headers.get('X-AkkaKv-Keep-Alive')) || TIMEOUT);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = ''; ;) {
      clearTimeout(timer);
      timer = setTimeout(() => silence.abort(), silenceLimit);
      const { value, done } = await reader.read();
      if (done) throw new NoResponseError();
      const events = (rest + value).split('\n\n');
      rest = events.pop();
      const failure = events.find(event => /^event: failure$/m.test(event));
      if (failure) throw new HttpError(503, JSON.parse(failure.match(/^data: (.*)$/m)[1]));
      if (events.some(event => /^event: /m.test(event))) onEvent();
    }
  } catch (error) {
    throw error instanceof HttpError ? error : new NoResponseError();
  } finally {
    clearTimeout(timer);
  }
}
