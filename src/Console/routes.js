// The URL identifies what a page shows, so links, reloads and browser history work as expected.

export const PAGES = { cluster: 'Cluster', nodes: 'Nodes', usage: 'Usage', keys: 'Keys', changes: 'Changes', users: 'Users' };

/** A page that is not in the navigation. */
export const SIGN_IN = 'sign-in';

/** Builds a link to a console page with its parameters. */
export function linkTo(page, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value != null && value !== ''));
  return `#/${page}${query.size > 0 ? `?${query}` : ''}`;
}

/** Parses the page and its parameters from the URL. */
export function route() {
  const [page, query] = location.hash.replace(/^#\/?/, '').split(/\?(.*)/s);
  const isKnown = Object.hasOwn(PAGES, page) || page === SIGN_IN;
  return { page: isKnown ? page : 'cluster', parameters: Object.fromEntries(new URLSearchParams(query ?? '')) };
}

/** Returns the console URL for another node's advertised address, or null if that is not an HTTP or HTTPS URL. */
export const consoleAt = address =>
  URL.canParse(address ?? '') && ['http:', 'https:'].includes(new URL(address).protocol) ? new URL('console', address).href : null;
