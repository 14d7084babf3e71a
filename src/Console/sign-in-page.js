// The sign-in page: a user name and password if access control is on, and a token in any mode.

import * as api from './api.js';
import { keepCredentials, passwordHeaders, tokenHeaders } from './credentials.js';
import { h, icon, show } from './dom.js';
import { live, restart } from './live.js';
import { linkTo, route, SIGN_IN } from './routes.js';

const INVALID_TOKEN = 'Invalid token.';
const INVALID_PASSWORD = 'Invalid user name or password.';

const code = text => h('code', { class: 'command' }, text);

export function signInPage() {
  const hasUsers = live.identity.mode !== 'off';
  const reason = live.wasSignedOut ? 'The node no longer accepts your credentials. Sign in again.'
    : hasUsers ? 'This cluster uses access control.'
    : 'A token is required to view this cluster.';
  const element = h('div', { class: 'other' },
    h('header', { class: 'verdict' }, h('div', {}, h('h1', {}, icon('note'), 'Sign in'), h('p', {}, reason))),
    hasUsers ? [passwordForm(), h('details', {}, h('summary', {}, 'Use a token instead'), tokenForm())] : tokenForm(),
    h('p', { class: 'dim after' }, 'Your credentials are kept until you sign out or close this tab, and are sent only to this node.'),
    !isSecureContext && h('p', { class: 'warn after' }, 'This page does not use HTTPS, so your credentials are sent unencrypted.'));
  return { element, update() {} };
}

function passwordForm() {
  const user = h('input', { id: 'user', required: true, autocomplete: 'username', autocapitalize: 'none', spellcheck: 'false' });
  const password = h('input', { id: 'password', type: 'password', required: true, autocomplete: 'current-password' });
  // Basic authentication would treat the rest of a name with a colon as part of the password.
  const headers = () => user.value.includes(':') ? null : passwordHeaders(user.value.trim(), password.value);
  return form(headers, INVALID_PASSWORD, password,
    [h('label', { for: 'user' }, 'User name'), user, h('label', { for: 'password' }, 'Password'), password]);
}

function tokenForm() {
  const token = h('input', { id: 'token', type: 'password', required: true, class: 'mono', autocomplete: 'off' });
  // Other characters are not valid in a header.
  const headers = () => /^[!-~]+$/.test(token.value.trim()) ? tokenHeaders(token.value.trim()) : null;
  return form(headers, INVALID_TOKEN, token,
    [h('label', { for: 'token' }, 'Token'), token],
    h('p', { class: 'dim' },
      'Use the value of ', code('akkakv.http.admin-token'), ', or ', code('akkakv.http.viewer-token'), ' for read-only access.'));
}

/**
 * Credentials are stored only after the node has accepted them, so that polling never repeats a failed login.
 * @param headersOf Returns the headers for the entered credentials; null if they are malformed.
 */
function form(headersOf, invalid, secret, fields, help) {
  const error = h('p', { class: 'bad', role: 'alert' });
  const button = h('button', { class: 'main' }, 'Sign in');
  const signIn = async event => {
    event.preventDefault();
    const headers = headersOf();
    show(error);
    button.disabled = true;
    try {
      if (headers !== null && await api.accepts(headers)) {
        keepCredentials(headers);
        await restart();
        if (route().page === SIGN_IN) location.replace(linkTo('cluster'));
      } else {
        show(error, invalid);
        secret.select();
      }
    } catch (failure) {
      show(error, failure.message);
    } finally {
      button.disabled = false;
    }
  };
  return h('form', { class: 'sign-in', onsubmit: signIn }, fields, error, button, help);
}
