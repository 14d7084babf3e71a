// The HTTP API of the node that served this page. The console contacts no other host.

/** The node may stand behind a proxy, below a path of its own. */
const ROOT = new URL('.', location.href);
const TIMEOUT = 15_000;
const TOKEN = 'akkakv-admin-token';

/** The node has answered, and refuses. The message names the next step. */
export class Refusal extends Error {
  constructor(status, { error, message }) {
    super(message ?? `The node returned HTTP ${status}.`);
    this.status = status;
    this.error = error;
  }
}

/** There is no answer. A write may have taken effect. */
export class Silence extends Error {
  constructor() {
    super('The node is not responding.');
  }
}

/** The token is kept until the tab is closed. It goes as a header, which no page of another site can make a browser send. */
export const hasToken = () => sessionStorage.getItem(TOKEN) !== null;
export const setToken = token => sessionStorage.setItem(TOKEN, token);
export const dropToken = () => sessionStorage.removeItem(TOKEN);

/** Sends a request. Returns the answer if its status is one of those expected, and throws a Refusal or Silence otherwise. */
async function send(method, path, { query = {}, headers = {}, body, signal, timeout = TIMEOUT, expect = [200, 204] } = {}) {
  // Without the dot, "kv:get" would be an address with a scheme of its own.
  const url = new URL(`./${path}`, ROOT);
  // Not URLSearchParams: a node reads a plus as a plus, not as a space.
  url.search = Object.entries(query).filter(([, value]) => value != null).map(([name, value]) => `${name}=${value}`).join('&');
  // Not Authorization: the browser may need that header for a proxy's basic authentication.
  if (path.startsWith('cluster/') && hasToken()) headers = { ...headers, 'X-AkkaKv-Token': sessionStorage.getItem(TOKEN) };
  const limit = AbortSignal.timeout(timeout);
  let answer;
  try {
    answer = await fetch(url, { method, headers, body, cache: 'no-cache', signal: signal ? AbortSignal.any([signal, limit]) : limit });
  } catch (fault) {
    if (signal?.aborted) throw fault;
    throw new Silence();
  }

  if (expect.includes(answer.status)) return answer;
  throw new Refusal(answer.status, await answer.json().catch(() => ({})));
}

const text = value => encodeURIComponent(String(value).toWellFormed());
const texts = query => Object.fromEntries(Object.entries(query).map(([name, value]) => [name, value == null ? null : text(value)]));
const ask = async (path, query = {}) => (await send('GET', path, { query: texts(query) })).json();
const order = async (path, query = {}, timeout) => (await send('POST', path, { query: texts(query), timeout })).json();

/** How the cluster is, with what each member says of itself. While there is no ring, the answer names what the node waits for. */
export async function status(figures) {
  const answer = await send('GET', 'cluster/status', { query: { figures }, timeout: 5000, expect: [200, 503] });
  const status = await answer.json();
  if (status.error) throw new Refusal(answer.status, status);
  return status;
}

export const ring = () => ask('cluster/ring', { form: 'short' });

/** What has happened lately, as the node saw it; the latest first. */
export const events = async () => (await ask('cluster/events')).events;

export const plan = () => ask('cluster/plan', { ring: true });
export const stage = (edit, parameters) => order(`cluster/plan:${edit}`, { ...parameters, ring: true });

/** The members vote, and the node gives up after fifteen seconds without a majority. */
const VOTE = 2 * TIMEOUT;
export const commit = () => order('cluster/commit', {}, VOTE);
export const cancelMoves = () => order('cluster/moves:cancel', {}, VOTE);

/** Keys are bytes. One that is text is written as text, any other as base64. */
const keyOf = row => row.key64 === undefined ? { text: row.key } : { base64: row.key64 };
export const nameOf = key => key.text ?? `base64 ${key.base64}`;

/** Tells keys apart. Two may have the same name: one may be called as the bytes of the other are written. */
export const idOf = key => key === null ? '' : JSON.stringify([key.text, key.base64]);
const encoded = key => key.text !== undefined ? text(key.text) : [...atob(key.base64)].map(byte => `%${hex(byte.charCodeAt(0))}`).join('');
const hex = byte => byte.toString(16).padStart(2, '0');

export const explain = async key => (await send('GET', 'cluster/explain', { query: { key: encoded(key) } })).json();

/** A page of keys, each with the number of its versions, and the cursor of the next page; null behind the last. */
export async function list(prefix, cursor, signal) {
  const answer = await send('GET', 'kv', { query: { prefix: prefix ? text(prefix) : null, values: false, cursor, limit: 1000 }, signal });
  const lines = (await answer.text()).split('\n').filter(line => line !== '');
  const rows = lines.map(line => JSON.parse(line)).map(row => ({ key: keyOf(row), versions: row.siblings?.length ?? 1 }));
  return { rows, cursor: answer.headers.get('X-AkkaKv-Cursor') };
}

/** The versions of a key, and the context with which a write supersedes exactly them. Unlike GET, this route tells the content types, too. */
export async function read(key) {
  const name = key.text === undefined ? { key64: key.base64 } : { key: key.text };
  const answer = await send('POST', 'kv:get', { headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ keys: [name] }) });
  const [found] = (await answer.json()).replies;
  if (found.error) throw new Refusal(found.status, found);
  return { versions: found.status === 404 ? [] : found.siblings ?? [found], context: found.context };
}

/** Writes bytes in the place of what was read. Returns the new version. (For a string, the browser would name a content type of its own.) */
export async function write(key, value, { context, contentType, ttl }) {
  const headers = { ...contentType && { 'Content-Type': contentType }, ...context && { 'X-AkkaKv-Context': context } };
  const answer = await send('PUT', 'kv', { query: { key: encoded(key), ttl }, headers, body: value });
  return answer.headers.get('X-AkkaKv-Version');
}

export const remove = (key, { context }) =>
  send('DELETE', 'kv', { query: { key: encoded(key) }, headers: context ? { 'X-AkkaKv-Context': context } : {} });
