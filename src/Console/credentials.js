// The token or password of this tab. It is kept until the user signs out or the tab closes.
//
// Credentials travel in custom headers and never in Authorization or a cookie. The browser therefore does not cache them, and cannot attach
// them to a request from another site. Authorization also stays free for a proxy's own authentication.

const STORED = 'akkakv-credentials';

export const hasCredentials = () => sessionStorage.getItem(STORED) !== null;
export const dropCredentials = () => sessionStorage.removeItem(STORED);

export const tokenHeaders = token => ({ 'X-AkkaKv-Token': token });

export const passwordHeaders = (user, password) =>
  ({ 'X-AkkaKv-Authorization': `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}` });

/** Uses the result of tokenHeaders or passwordHeaders for all later requests. */
export const keepCredentials = headers => sessionStorage.setItem(STORED, JSON.stringify(headers));

export const credentialHeaders = () => JSON.parse(sessionStorage.getItem(STORED) ?? '{}');
