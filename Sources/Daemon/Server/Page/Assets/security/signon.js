// SPDX-License-Identifier: Apache-2.0
// Single sign-on: the login through the identity provider.
import { ask, get } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { known } from '../base/state.js';
import { field, input, refused } from '../widgets/parts.js';

const login = { isEnabled: undefined, namespace: '', error: null, isBusy: false };

async function start() {
  Object.assign(login, { isBusy: true, error: null });
  draw();
  try {
    const { url, flow } = await ask('POST', '/oidc/start', { body: { origin: location.origin } });
    // Only this tab can complete the login.
    sessionStorage.setItem('sso', JSON.stringify({ flow, namespace: login.namespace.trim() || undefined, view: location.hash }));
    location.assign(url);
  } catch (error) {
    Object.assign(login, { error });
  }
  Object.assign(login, { isBusy: false });
  draw();
}

/** The part of the login form, if the cluster has an identity provider. */
export function signOnButton() {
  if (login.isEnabled === undefined) {
    login.isEnabled = false;
    get('/v1/oidc').then(status => { login.isEnabled = status.enabled; draw(); }, () => { /* The token field still works. */ });
  }
  const onkeydown = event => { if (event.key === 'Enter') { event.preventDefault(); start(); } };
  return h('div.sso', { key: 'sso', hidden: !login.isEnabled && !login.error }, refused(login.error), login.isEnabled && [
    h('button.primary', { type: 'button', disabled: login.isBusy, 'data-test': 'sso-login', onclick: start }, 'Log in with single sign-on'),
    field('Namespace', input(login, 'namespace', { placeholder: 'optional', 'data-test': 'sso-namespace', onkeydown }), 'Only if your groups have roles in several namespaces.'),
    h('p.dim', 'Or use an API token.')]);
}

/** Completes a login if the provider has just sent the browser back, and then calls `begin`. */
export async function finishSignOn(begin) {
  if (!location.hash.startsWith('#sso?')) return begin();
  const reply = new URLSearchParams(location.hash.slice(5));
  history.replaceState(null, '', location.pathname);
  try {
    const { view, ...started } = JSON.parse(sessionStorage.getItem('sso')) ?? {};
    sessionStorage.removeItem('sso');
    if (!started.flow) throw new Error('This login was not started in this browser tab.');
    if (!reply.has('code')) throw new Error(`The identity provider rejected the login: \`${(reply.get('error') ?? 'no code').slice(0, 60)}\`.`);
    await ask('POST', '/oidc/finish', { body: { ...started, origin: location.origin, state: reply.get('state') ?? '', code: reply.get('code') } });
    history.replaceState(null, '', location.pathname + view);
    // The first requests of this page were sent before the login.
    return location.reload();
  } catch (error) {
    login.error = error;
  }
  return begin();
}

/** Logging out also revokes the token of a session. Without a leader that fails, but the browser's login still ends. */
export const endSession = () => known.me?.session && ask('DELETE', '/v1/oidc/session').catch(() => {});
