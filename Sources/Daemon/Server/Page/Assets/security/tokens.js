// SPDX-License-Identifier: Apache-2.0
// API tokens, and the fields for a role that single sign-on uses too.
import { action, addition, flags } from '../actions/action.js';
import { h } from '../base/dom.js';
import { when } from '../base/words.js';
import { copyable, proseNote } from '../widgets/parts.js';
import { CREATED_COLUMN, SCOPE_COLUMN, section } from '../widgets/views.js';

export const roles = { viewer: 'read-only', operator: 'view and manage apps', admin: 'full access' };
const isLimited = values => values.role !== 'admin';

export const roleFields = {
  role: { label: 'Role', value: 'viewer', short: true, hint: '', options: Object.entries(roles).map(([role, text]) => [role, `${role}: ${text}`]) },
  namespace: { label: 'Limit to namespace', pick: 'namespace', short: true, placeholder: 'all', hint: '', when: isLimited },
};
export const withoutField = { label: 'Remove permissions', hint: '', advanced: true, when: isLimited,
  item: { options: [['exec', 'Run commands in containers'], ['secret', 'Use secrets'], ['forward', 'Forward ports']] } };

const shownOnce = token => [proseNote('warn', 'This token is shown only once. Anyone who has it can log in.'), copyable(token.token, 'new-token'),
  token.addresses?.length > 0 && [h('p', 'To use the CLI from another machine, run:'),
    copyable(`hivemind context create ${/^[\w.-]+$/.test(token.name ?? '') ? token.name : 'cluster'} ${token.addresses.map(address => `--address ${address}`).join(' ')} --ca-digest ${token.authority_digest} --token ${token.token}`)]];

const create = action({
  label: 'New token', ...addition, submit: 'Create', test: 'new-token-button', formTest: 'token-form', endpoint: 'POST /v1/tokens', renew: '/v1/tokens', result: shownOnce,
  fields: { name: { label: 'Name', placeholder: 'anna', hint: '' }, ...roleFields, ttl: { label: 'Expires', value: '90d', short: false, hint: '', options: [['1d', 'Tomorrow'], ['30d', 'In 30 days'], ['90d', 'In 90 days'], ['365d', 'In a year']] },
    without: withoutField, rotate: { label: 'The CLI renews its secret every', widget: 'duration', placeholder: 'never', hint: '', advanced: true } },
  command: values => ['auth', 'token', 'create', flags({ ...values, without: values.without?.join(',') })],
});

const rotate = action({
  label: 'Rotate', title: token => `Rotate token ${token.name || token.id}`, submit: 'Rotate', test: 'rotate-token', endpoint: 'POST /v1/tokens/{id}/rotate', when: token => !token.session, renew: '/v1/tokens', result: shownOnce,
  text: 'The token gets a new secret and keeps its role.', fields: { grace: { label: 'The old secret stays valid for', widget: 'duration', value: '1h', hint: '' } },
  command: (values, token) => ['auth', 'token', 'rotate', token.id, flags(values)],
});

export const revoke = action({
  label: 'Revoke', title: token => `Revoke token ${token.name || token.id}?`, test: 'revoke', endpoint: 'DELETE /v1/tokens/{id}', renew: '/v1/tokens',
  loses: token => `Requests with this token will be denied, and schedules that it stored will pause.${token.session ? ' This does not prevent a new login.' : ''}`, command: (_, token) => ['auth', 'token', 'revoke', token.id],
});

export const tokens = () => section({
  label: 'Tokens', text: 'A token grants access to the web UI and the API, with one role, until it expires.', path: '/v1/tokens', actions: [create], rowActions: [rotate, revoke], none: 'No tokens yet. Only root on a node has access.',
  columns: [['Name', token => [h('b', token.name || 'unnamed'), h('small.mono', token.id)]], ['Role', token => [token.role, token.without?.length > 0 && h('small', `without ${token.without.join(', ')}`)]],
    SCOPE_COLUMN, CREATED_COLUMN, ['Expires', token => when(token.expires_at)]],
});
