// SPDX-License-Identifier: Apache-2.0
// Single sign-on: the login through the identity provider, and its settings.
import { ask, at, get, refuseKnown } from './api.js';
import { draw, h } from './dom.js';
import { area, askFirst, button, choice, copyable, facts, field, input, open, refused, small, waiting } from './parts.js';
import { known, need, renew } from './state.js';
import { moment } from './words.js';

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

const optional = text => text.trim() || undefined;

/** Lines of NAME=VALUE. `find` returns the position of the sign. */
const pairs = (text, find, example) => text.split('\n').map(line => line.trim()).filter(Boolean).map(line => {
  const sign = find(line);
  if (sign < 1) throw new Error(`Invalid line \`${line}\`. Write it like \`${example}\`.`);
  return [line.slice(0, sign), line.slice(sign + 1)];
});

const editProvider = old => open({
  title: 'Identity provider', action: 'Save', test: 'oidc-form', ready: form => form.issuer.trim() && form.client.trim() && form.groups.trim(),
  form: { issuer: old.issuer ?? '', client: old.client_id ?? '', secret: '', device: old.device_client_id ?? '', deviceSecret: '', scopes: old.scopes?.join(' ') ?? '', username: old.username_claim ?? '', claim: old.groups_claim ?? '', ttl: old.ttl ?? '', ca: old.ca ?? '',
    groups: (old.mappings ?? []).map(({ group, role, namespace }) => `${group}=${role}${namespace ? `:${namespace}` : ''}`).join('\n') },
  body: form => [field('Issuer', input(form, 'issuer', { autofocus: true, placeholder: 'https://login.example.com', 'data-test': 'issuer' })), field('Client ID', input(form, 'client', { 'data-test': 'client-id' })),
    field('Client secret', input(form, 'secret', { type: 'password', placeholder: old.has_secret ? 'unchanged' : 'none' })),
    field('Device client ID', input(form, 'device', { placeholder: 'optional' }), 'Only if the provider needs another client for the login of the CLI.'),
    field('Device client secret', input(form, 'deviceSecret', { type: 'password', placeholder: old.has_device_secret ? 'unchanged' : 'none' })),
    field('Groups', area(form, 'groups', { rows: 3, placeholder: 'platform=admin\nshop-team=operator:shop', 'data-test': 'groups' }), 'One `GROUP=ROLE` or `GROUP=ROLE:NAMESPACE` per line. A change ends the current sessions.'),
    field('Scopes', input(form, 'scopes', { placeholder: 'openid profile email' })), field('Username claim', input(form, 'username', { placeholder: 'preferred_username' })), field('Groups claim', input(form, 'claim', { placeholder: 'groups' })),
    field('Session lifetime', input(form, 'ttl', { placeholder: '8h' })), field('CA certificate', area(form, 'ca', { rows: 2, placeholder: 'optional, in PEM format' }))],
  submit: async form => {
    const mappings = pairs(form.groups, line => line.lastIndexOf('='), 'shop-team=operator:shop').map(([group, grant]) => ({ group, role: grant.split(':')[0], namespace: grant.includes(':') ? grant.slice(grant.indexOf(':') + 1) : undefined }));
    const issuer = form.issuer.trim();
    await ask('PUT', '/v1/oidc/provider', { body: { issuer, client_id: form.client.trim(), client_secret: optional(form.secret), mappings, scopes: optional(form.scopes)?.split(/[\s,]+/), username_claim: optional(form.username),
      device_client_id: optional(form.device), device_client_secret: optional(form.deviceSecret),
      groups_claim: optional(form.claim), ttl: optional(form.ttl), ca: form.ca.trim() ? form.ca : undefined, allow_http: issuer === old.issuer ? old.allow_http : undefined } });
    renew('sso');
  },
});

const addRule = () => open({
  title: 'Add trust rule', action: 'Add', test: 'trust-form', form: { name: '', issuer: '', audience: '', conditions: '', role: 'viewer', namespace: '', ttl: '' }, ready: form => ['name', 'issuer', 'audience', 'conditions'].every(name => form[name].trim()),
  body: form => [field('Name', input(form, 'name', { autofocus: true, 'data-test': 'name' })), field('Issuer', input(form, 'issuer', { placeholder: 'https://token.actions.githubusercontent.com', 'data-test': 'issuer' })),
    field('Audience', input(form, 'audience', { placeholder: 'hivemind-prod', 'data-test': 'audience' })),
    field('Conditions', area(form, 'conditions', { rows: 3, placeholder: 'repository=acme/shop\nref=refs/heads/main', 'data-test': 'conditions' }), 'One `CLAIM=PATTERN` per line. All must match, and `*` matches any text.'),
    field('Role', choice(form, 'role', ['viewer', 'operator', 'admin'].map(role => [role, role]))), field('Namespace', input(form, 'namespace', { placeholder: 'all' })), field('Token lifetime', input(form, 'ttl', { placeholder: '15m' }))],
  submit: async form => {
    const name = form.name.trim(), conditions = pairs(form.conditions, line => line.indexOf('='), 'ref=main'), { sub: subject, ...claims } = Object.fromEntries(conditions);
    if (new Set(conditions.map(([claim]) => claim)).size < conditions.length) throw new Error('Each claim can have only one pattern.');
    await refuseKnown('trust rule', name, async () => (await get('/v1/oidc/trust-rules')).items.find(rule => rule.name === name));
    await ask('PUT', at('oidc/trust-rules', name), { body: { issuer: form.issuer.trim(), audience: form.audience.trim(), subject, claims, role: form.role, namespace: optional(form.namespace), ttl: optional(form.ttl) } });
    renew('sso');
  },
});

const removal = (action, what, text, path, test) => button(action, { kind: 'quiet', 'data-test': test,
  onclick: () => askFirst({ title: `${action} ${what}?`, action, kind: 'danger', text, run: async () => { await ask('DELETE', path); renew('sso'); } }) });

async function load() {
  const [status, rules, tokens] = await Promise.all([get('/v1/oidc'), get('/v1/oidc/trust-rules'), get('/v1/tokens')]);
  return { provider: status.enabled ? await get('/v1/oidc/provider') : null, rules: rules.items, sessions: tokens.items.filter(token => token.session) };
}

const providerFacts = provider => [
  facts([['Issuer', provider.issuer], ['Client ID', provider.client_id], ['Client secret', provider.has_secret ? 'stored' : 'none'], ['Scopes', provider.scopes.join(' ')], ['Username claim', provider.username_claim], ['Groups claim', provider.groups_claim], ['Session lifetime', provider.ttl],
    ['Redirect URI', copyable(`${location.origin}/oidc/callback`)]]),
  small(['Group', 'Role', 'Namespace'], provider.mappings.map((mapping, index) => ({ key: index, cells: [h('b', mapping.group), mapping.role, mapping.namespace ?? 'all'] })), { label: 'Group mappings' })];

const ruleRow = rule => ({ key: rule.name, cells: [h('b', rule.name), rule.issuer, rule.audience, [...(rule.subject ? [['sub', rule.subject]] : []), ...Object.entries(rule.claims ?? {})].map(pair => h('div', h('code', pair.join('=')))), rule.role, rule.namespace ?? 'all', rule.ttl,
  removal('Delete', `trust rule ${rule.name}`, 'Its sessions end immediately.', at('oidc/trust-rules', rule), 'delete-trust')] });

const sessionRow = token => ({ key: token.id, cells: [h('b', token.name), token.session, token.role, token.namespace ?? 'all', moment(token.expires_at),
  removal('Revoke', `the session of ${token.name}`, 'This does not prevent a new login.', at('tokens', token.id), 'revoke-session')] });

/** A part of the settings. */
export function signOnSettings() {
  const found = need('sso', load, { every: 15_000 });
  if (!found.value) return refused(found.error) || waiting();
  const { provider, rules, sessions } = found.value, mayEdit = !known.me?.session;
  return [refused(found.error),
    h('section', { 'data-test': 'oidc-provider' }, h('header.split', h('h2', 'Identity provider'), h('span.tools', mayEdit && button(provider ? 'Edit' : 'Set up', { 'data-test': 'edit-oidc', onclick: () => editProvider(provider ?? {}) }),
      provider && removal('Remove', 'the identity provider', 'Its sessions end immediately. API tokens keep working.', '/v1/oidc/provider', 'remove-oidc'))),
    provider ? providerFacts(provider) : h('p.dim', 'No identity provider. People log in with API tokens.'),
    !mayEdit && h('p.dim', 'A single sign-on session cannot change these settings. Use an API token, or ', h('code', 'hivemind ui'), ' on a node.')),
    h('section', { 'data-test': 'trust-rules' }, h('header.split', h('h2', 'Trust rules'), mayEdit && button('Add trust rule', { icon: 'plus', 'data-test': 'add-trust', onclick: addRule })),
      rules.length ? small(['Name', 'Issuer', 'Audience', 'Conditions', 'Role', 'Namespace', 'Lifetime', ''], rules.map(ruleRow), { label: 'Trust rules' }) : h('p.dim', 'No trust rules. They let CI jobs log in without a stored secret.')),
    h('section', { 'data-test': 'sessions' }, h('header.split', h('h2', 'Sessions')),
      sessions.length ? small(['Name', 'Source', 'Role', 'Namespace', 'Expires', ''], sessions.map(sessionRow), { label: 'Sessions' }) : h('p.dim', 'No sessions.'))];
}
