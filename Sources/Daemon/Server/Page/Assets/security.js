// SPDX-License-Identifier: Apache-2.0
// Who may enter, what vouches for the nodes, and who did what.
import { ask, at, get } from './api.js';
import { timeline } from './timeline.js';
import { auditExport, compliance } from './compliance.js';
import { h } from './dom.js';
import { askFirst, attempt, button, choice, copyable, empty, facts, field, input, note, open, refused, small, tabs, waiting } from './parts.js';
import { addNode } from './nodes.js';
import { known, may, need, renew } from './state.js';
import { plural, state, when } from './words.js';

const roles = { viewer: 'read-only', operator: 'view and manage apps', admin: 'full access' };

const newToken = () => open({
  title: 'New token', action: 'Create', test: 'token-form', form: { name: '', role: 'viewer', namespace: '', ttl: '90d' },
  body: form => [field('Name', input(form, 'name', { autofocus: true, placeholder: 'anna', 'data-test': 'name' })), h('div.fields',
    field('Role', choice(form, 'role', Object.entries(roles).map(([role, text]) => [role, `${role}: ${text}`]), { 'data-test': 'role' })),
    field('Expires', choice(form, 'ttl', [['1d', 'tomorrow'], ['30d', 'in 30 days'], ['90d', 'in 90 days'], ['365d', 'in a year']]))),
  form.role !== 'admin' && field('Limit to namespace', input(form, 'namespace', { placeholder: 'all' }))],
  submit: async form => {
    const token = await ask('POST', '/v1/tokens', { body: { name: form.name.trim() || undefined, role: form.role, namespace: form.role === 'admin' ? undefined : form.namespace.trim() || undefined, ttl: form.ttl } });
    renew('tokens');
    return () => [note('warn', h('p', 'This token is shown only once. Anyone who has it can log in.')), copyable(token.token, 'new-token'),
      token.addresses?.length > 0 && [h('p', 'To use the CLI from another machine, run:'), copyable(`hivemind context add ${token.name || 'cluster'} ${token.addresses.map(address => `--address ${address}`).join(' ')} --ca-digest ${token.authority_digest} --token ${token.token}`)]];
  },
});

function tokens() {
  const found = need('tokens', () => get('/v1/tokens', { consistency: 'local' }), { every: 30_000, isLive: true });
  return [h('header.split', h('p.dim', 'A token grants access to the web UI and the API, with one role, until it expires.'), button('New token', { icon: 'plus', kind: 'primary', 'data-test': 'new-token-button', onclick: newToken })),
    refused(found.error), !found.value && !found.error && waiting(), found.value && (found.value.items.length ? small(['Name', 'Role', 'Namespace', 'Created', 'Expires', ''], found.value.items.map(token => ({ key: token.id, cells: [
      [h('b', token.name || 'unnamed'), h('small.mono', token.id)], token.role, token.namespace ?? 'all', when(token.created_at), when(token.expires_at),
      button('Revoke', { kind: 'quiet', 'data-test': 'revoke', onclick: () => askFirst({ title: `Revoke token ${token.name || token.id}?`, action: 'Revoke', kind: 'danger', text: 'Requests with this token will be denied.',
        run: async () => { await ask('DELETE', at('tokens', token.id)); renew('tokens'); } }) })] }))) : empty('No tokens yet. Only root on a node has access.')), joinTokens()];
}

/** What lets machines in, beside what lets people in. */
function joinTokens() {
  const found = need('join-tokens', () => get('/v1/cluster/tokens', { consistency: 'local' }), { every: 30_000, isLive: true });
  return h('section', { 'data-test': 'join-tokens' }, h('header.split', h('h2', 'Join tokens'), button('Add a node', { icon: 'plus', onclick: addNode })), refused(found.error), found.value && (found.value.items.length ? small(['Token', 'Admits', 'Uses left', 'Created', 'Expires', ''], found.value.items.map(token => ({ key: token.id, cells: [
    h('code', token.id), { voter: 'voters', observer: 'observers' }[token.role] ?? 'any node', token.uses_left ?? 'unlimited', when(token.created_at), when(token.expires_at),
    button('Revoke', { kind: 'quiet', 'data-test': 'revoke-join', onclick: () => askFirst({ title: `Revoke ${token.id}?`, action: 'Revoke', kind: 'danger', text: 'No other machine can join with this token. Nodes that have already joined are not affected.',
      run: async () => { await ask('DELETE', at('cluster/tokens', token.id)); renew('join-tokens'); } }) })] })), { label: 'Join tokens' }) : h('p.dim', 'No valid join tokens.')));
}

function certificates() {
  const found = need('certificates', () => get('/v1/security/certificates'), { every: 15_000 });
  if (found.error?.status === 409) return note('idle', h('p', 'This node is standalone and needs no certificates. A cluster issues its own; to create one, run ', h('code', 'hivemind cluster init')));
  if (!found.value) return refused(found.error) || waiting();
  const { items, authorities, exchange } = found.value;
  const soon = items.filter(item => item.days_left !== undefined && item.days_left < 7);
  return [h('header.split', h('p', soon.length ? `${plural(soon.length, 'certificate expires', 'certificates expire')} within a week.` : 'Nodes renew their certificates automatically.'), h('div.tools',
    button('Renew all now', { icon: 'restart', busy: 'renew', onclick: () => attempt('renew', async () => { await ask('POST', '/v1/security/certificates/renew', { body: {} }); renew('certificates'); }, 'Renewing the certificates of all nodes.') }),
    !exchange && button('Rotate CA', { onclick: () => askFirst({ title: 'Rotate the certificate authority?', action: 'Rotate', text: 'Every node first trusts the new CA and then gets a certificate from it, without downtime. Clients that pin the old CA need the new digest.',
      run: async () => { await ask('POST', '/v1/security/authority/rotate'); renew('certificates'); } }) }))),
  exchange && note('busy', h('p', exchange.step === 'spreading' ? 'Distributing the new CA to all nodes' : 'Issuing node certificates from the new CA', exchange.waiting_for.length > 0 && `; waiting for ${exchange.waiting_for.join(', ')}`, '.')),
  small(['Node', 'State', 'Expires', 'Renewed'], items.map(item => ({ key: item.node, cells: [h('b', item.node), item.is_renewing ? state({ tone: 'busy', word: 'Renewing' }) : item.not_after === undefined ? h('span.dim', 'unknown') : state(item.days_left < 0 ? { tone: 'bad', word: 'Expired' } : item.days_left < 7 ? { tone: 'warn', word: 'Expires soon' } : { tone: 'good', word: 'Valid' }),
    when(item.not_after), when(item.renews_at)] }))),
  h('h2', 'Certificate authorities'), facts(authorities.map(authority => [{ issuing: 'In use', coming: 'Next', going: 'Retiring' }[authority.phase] ?? authority.phase, h('code', authority.id), ' ', when(authority.created_at)]))];
}

function audit() {
  const found = need('audit', () => get('/v1/audit', { limit: 300 }), { every: 10_000 });
  return [auditExport(), refused(found.error), found.value ? found.value.items.length ? timeline(found.value.items) : empty('The audit log is empty.') : !found.error && waiting()];
}

export function security(tab = 'tokens') {
  if (!may('admin')) {
    return h('div.page', h('h1', 'Security'), note('idle', h('p', 'Tokens, certificates and the audit log require the admin role.')), facts([['Logged in as', known.me.name || 'a token'], ['Your role', `${known.me.role}: ${roles[known.me.role]}`],
      ['Namespace', known.me.namespace ?? 'all'], known.me.expires_at && ['Token expires', when(known.me.expires_at)]]));
  }
  const views = { tokens, certificates, audit, compliance }, here = views[tab] ? tab : 'tokens';
  return h('div.page', h('h1', 'Security'), tabs([['tokens', 'Tokens', '#/security'], ['certificates', 'Certificates', '#/security/certificates'], ['audit', 'Audit log', '#/security/audit'], ['compliance', 'Compliance', '#/security/compliance']], here, 'Security'), h('section', { key: here }, views[here]()));
}
