// SPDX-License-Identifier: Apache-2.0
// The settings of single sign-on: the identity provider, trust rules and sessions.
import { action, fileTextField, flags, raw } from '../actions/action.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { known, need } from '../base/state.js';
import { moment } from '../base/words.js';
import { publicOrigin } from '../network/routes.js';
import { copyable, facts, headerBar, small } from '../widgets/parts.js';
import { buttons, live, loaded, NAME_COLUMN, SCOPE_COLUMN, section } from '../widgets/views.js';
import { revoke, roleFields, withoutField } from './tokens.js';

const mayEdit = () => !known.me?.session;
const pick = (object, names) => Object.fromEntries(Object.keys(names).map(name => [name, object?.[name]]));
const issuerFields = { ca: { label: 'CA certificate of the issuer', ...fileTextField, hint: 'In PEM format.', advanced: true }, allow_http: { label: 'Allow an issuer without TLS', hint: 'Only for a trusted network.', advanced: true } };
const issuerFlags = values => ({ issuer: values.issuer, 'ca-file': values.ca && 'ca.pem', 'allow-http': values.allow_http, ttl: values.ttl });

const providerFields = current => ({
  issuer: { label: 'Issuer', mono: true, placeholder: 'https://login.example.com', hint: '' }, client_id: { label: 'Client ID', test: 'client-id', hint: '' },
  client_secret: { label: 'Client secret', widget: 'secret', placeholder: current?.has_secret ? 'unchanged' : 'none', hint: '' },
  mappings: { label: 'Groups', required: true, add: 'Add a group', test: 'groups', hint: 'A change ends the current sessions.', item: { fields: { group: { label: 'Group', required: true, short: true, hint: '' }, ...roleFields } } },
  device_client_id: { label: 'Device client ID', advanced: true, hint: 'Only if the provider needs another client for the login of the CLI.' },
  device_client_secret: { label: 'Device client secret', widget: 'secret', placeholder: current?.has_device_secret ? 'unchanged' : 'none', hint: '', advanced: true },
  scopes: { label: 'Scopes', hint: 'By default `openid`, `profile` and `email`.', advanced: true }, username_claim: { label: 'Username claim', placeholder: 'preferred_username', short: true, hint: '', advanced: true },
  groups_claim: { label: 'Groups claim', placeholder: 'groups', short: true, hint: '', advanced: true }, ttl: { label: 'Session lifetime', widget: 'duration', placeholder: '8h', hint: '', advanced: true }, ...issuerFields,
});

const setProvider = action({
  label: provider => (provider ? 'Edit' : 'Set up'), title: 'Identity provider', test: 'edit-oidc', formTest: 'oidc-form', endpoint: 'PUT /v1/oidc/provider', edits: true, when: mayEdit, renew: ['sso', '/v1/tokens'],
  fields: (_, current) => providerFields(current), values: (_, current) => ({ ...pick(current, providerFields()), mappings: current?.mappings ?? [{}] }),
  command: values => ['auth', 'oidc', 'set', flags({ ...issuerFlags(values), 'client-id': values.client_id, 'device-client-id': values.device_client_id, 'device-client-secret-file': values.device_client_secret && 'device-secret.txt',
    group: values.mappings?.map(({ group = '', role, namespace }) => `${group}=${[role, namespace].filter(Boolean).join(':')}`), scope: values.scopes, 'username-claim': values.username_claim, 'groups-claim': values.groups_claim }),
  values.client_secret && ['--client-secret-stdin', raw('< secret.txt')]],
});

const removeProvider = action({
  label: 'Remove', title: 'Remove the identity provider?', test: 'remove-oidc', endpoint: 'DELETE /v1/oidc/provider', when: Boolean, renew: ['sso', '/v1/tokens'],
  loses: 'Its sessions end immediately. API tokens keep working.', command: () => ['auth', 'oidc', 'set', '--off'],
});

const ruleFields = {
  issuer: { label: 'Issuer', mono: true, placeholder: 'https://token.actions.githubusercontent.com', hint: '' }, audience: { label: 'Audience', placeholder: 'hivemind-prod', hint: 'Use a different one for each cluster.' },
  subject: { label: 'Subject', mono: true, placeholder: 'repo:acme@ID/shop@ID:*', hint: '`*` matches any text.' }, claims: { label: 'Other claims', keyLabel: 'Claim', hint: 'All must match.', item: { placeholder: 'Pattern' } },
  ...roleFields, without: withoutField, ttl: { label: 'Token lifetime', widget: 'duration', placeholder: '15m', hint: '', advanced: true }, ...issuerFields,
};
const trusting = {
  formTest: 'trust-form', endpoint: 'PUT /v1/oidc/trust-rules/{name}', when: mayEdit, renew: '/v1/oidc/trust-rules',
  command: (values, rule) => ['auth', 'oidc', 'trust', 'set', values.name ?? rule.name,
    flags({ ...issuerFlags(values), audience: values.audience, subject: values.subject, claim: values.claims, role: values.role, namespace: values.namespace, without: values.without })],
};
const addRule = action({ ...trusting, label: 'Add trust rule', icon: 'plus', submit: 'Add', test: 'add-trust', creates: true, fields: { name: { label: 'Name', hint: '' }, ...ruleFields } });
const editRule = action({ ...trusting, label: 'Edit', title: rule => `Trust rule ${rule.name}`, test: 'edit-trust', edits: true, fields: ruleFields, values: (_, current) => pick(current, ruleFields) });

const deleteRule = action({
  label: 'Delete', title: rule => `Delete trust rule ${rule.name}?`, test: 'delete-trust', endpoint: 'DELETE /v1/oidc/trust-rules/{name}', renew: ['/v1/oidc/trust-rules', '/v1/tokens'],
  loses: 'Its sessions end immediately.', command: (_, rule) => ['auth', 'oidc', 'trust', 'rm', rule.name],
});

const providerFacts = provider => [
  facts([['Issuer', provider.issuer], ['Client ID', provider.client_id], ['Client secret', provider.has_secret ? 'stored' : 'none'], ['Scopes', provider.scopes.join(' ')], ['Username claim', provider.username_claim], ['Groups claim', provider.groups_claim], ['Session lifetime', provider.ttl],
    ['Redirect URI', [...new Set([publicOrigin(), location.origin])].map(origin => copyable(`${origin}/oidc/callback`))]]),
  small(['Group', 'Role', 'Namespace'], provider.mappings.map((mapping, index) => ({ key: index, cells: [h('b', mapping.group), mapping.role, mapping.namespace ?? 'all'] })), 'Group mappings')];

const conditions = rule => Object.entries({ ...rule.subject && { sub: rule.subject }, ...rule.claims }).map(pair => h('div', h('code', pair.join('='))));

/** A part of the settings. */
export const signOnSettings = () => [
  loaded(need('sso', async () => ((await get('/v1/oidc')).enabled ? get('/v1/oidc/provider') : null), { every: 15_000 }), provider => h('section', { 'data-test': 'oidc-provider' },
    headerBar(h('h2', 'Identity provider'), buttons([setProvider, removeProvider], provider)), provider ? providerFacts(provider) : h('p.dim', 'No identity provider. People log in with API tokens.'),
    !mayEdit() && h('p.dim', 'A single sign-on session cannot change these settings. Use an API token, or ', h('code', 'hivemind ui'), ' on a node.'))),
  section({ title: 'Trust rules', test: 'trust-rules', path: '/v1/oidc/trust-rules', key: rule => rule.name, actions: [addRule], rowActions: [editRule, deleteRule], none: 'No trust rules. They let CI jobs log in without a stored secret.',
    columns: [NAME_COLUMN, ['Issuer', rule => rule.issuer], ['Audience', rule => rule.audience], ['Conditions', conditions], ['Role', rule => rule.role], SCOPE_COLUMN, ['Lifetime', rule => rule.ttl]] }),
  section({ title: 'Sessions', test: 'sessions', items: live('/v1/tokens').value?.items.filter(token => token.session), rowActions: [revoke],
    columns: [NAME_COLUMN, ['Source', token => token.session], ['Role', token => token.role], SCOPE_COLUMN, ['Expires', token => moment(token.expires_at)]] })];
