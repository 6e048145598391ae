// SPDX-License-Identifier: Apache-2.0
// Who may enter, what vouches for the nodes, and who did what.
import { ask, at, get } from './api.js';
import { timeline } from './app.js';
import { h } from './dom.js';
import { askFirst, attempt, button, choice, copyable, empty, facts, field, input, note, open, refused, small, tabs, waiting } from './parts.js';
import { addNode } from './nodes.js';
import { known, may, need, renew } from './state.js';
import { plural, state, when } from './words.js';

const roles = { viewer: 'looks', operator: 'looks, and runs apps', admin: 'may do everything' };

const newToken = () => open({
  title: 'New token', action: 'Create', test: 'token-form', form: { name: '', role: 'viewer', namespace: '', ttl: '90d' },
  body: form => [field('Whose', input(form, 'name', { autofocus: true, placeholder: 'anna', 'data-test': 'name' })), h('div.fields',
    field('May', choice(form, 'role', Object.entries(roles).map(([role, text]) => [role, `${role}: ${text}`]), { 'data-test': 'role' })),
    field('Until', choice(form, 'ttl', [['1d', 'tomorrow'], ['30d', 'in 30 days'], ['90d', 'in 90 days'], ['365d', 'in a year']]))),
  form.role !== 'admin' && field('Only in the namespace', input(form, 'namespace', { placeholder: 'all' }))],
  submit: async form => {
    const token = await ask('POST', '/v1/tokens', { body: { name: form.name.trim() || undefined, role: form.role, namespace: form.role === 'admin' ? undefined : form.namespace.trim() || undefined, ttl: form.ttl } });
    renew('tokens');
    return () => [note('warn', h('p', 'It is shown this once. Whoever has it may enter.')), copyable(token.token, 'new-token'),
      token.addresses?.length > 0 && [h('p', 'For the command line on another machine:'), copyable(`hivemind context add ${token.name || 'cluster'} ${token.addresses.map(address => `--address ${address}`).join(' ')} --ca-digest ${token.authority_digest} --token ${token.token}`)]];
  },
});

function tokens() {
  const found = need('tokens', () => get('/v1/tokens', { consistency: 'local' }), { every: 30_000, isLive: true });
  return [h('header.split', h('p.dim', 'A token opens this page and the API, with one role, until its end.'), button('New token', { icon: 'plus', kind: 'primary', 'data-test': 'new-token-button', onclick: newToken })),
    refused(found.error), !found.value && !found.error && waiting(), found.value && (found.value.items.length ? small(['Whose', 'Role', 'Namespace', 'Made', 'Ends', ''], found.value.items.map(token => ({ key: token.id, cells: [
      [h('b', token.name || 'nobody named'), h('small.mono', token.id)], token.role, token.namespace ?? 'all', when(token.created_at), when(token.expires_at),
      button('Revoke', { kind: 'quiet', 'data-test': 'revoke', onclick: () => askFirst({ title: `Revoke the token of ${token.name || token.id}?`, action: 'Revoke', kind: 'danger', text: 'Whoever uses it is refused from now on.',
        run: async () => { await ask('DELETE', at('tokens', token.id)); renew('tokens'); } }) })] }))) : empty('There are no tokens yet: only root on a node gets in.')), joinTokens()];
}

/** What lets machines in, beside what lets people in. */
function joinTokens() {
  const found = need('join-tokens', () => get('/v1/cluster/tokens', { consistency: 'local' }), { every: 30_000, isLive: true });
  return h('section', { 'data-test': 'join-tokens' }, h('header.split', h('h2', 'For new nodes'), button('Add a node', { icon: 'plus', onclick: addNode })), refused(found.error), found.value && (found.value.items.length ? small(['Token', 'Lets in', 'Machines left', 'Made', 'Ends', ''], found.value.items.map(token => ({ key: token.id, cells: [
    h('code', token.id), { voter: 'voters', observer: 'observers' }[token.role] ?? 'any node', token.uses_left ?? 'any number', when(token.created_at), when(token.expires_at),
    button('Revoke', { kind: 'quiet', 'data-test': 'revoke-join', onclick: () => askFirst({ title: `Revoke ${token.id}?`, action: 'Revoke', kind: 'danger', text: 'No machine joins with it any more. Nodes that did stay.',
      run: async () => { await ask('DELETE', at('cluster/tokens', token.id)); renew('join-tokens'); } }) })] })), { label: 'Tokens for new nodes' }) : h('p.dim', 'No machine can join now.')));
}

function certificates() {
  const found = need('certificates', () => get('/v1/security/certificates'), { every: 15_000 });
  if (found.error?.status === 409) return note('idle', h('p', 'This node is alone and needs no certificates. A cluster makes its own: ', h('code', 'hivemind cluster init')));
  if (!found.value) return refused(found.error) || waiting();
  const { items, authorities, exchange } = found.value;
  const soon = items.filter(item => item.days_left !== undefined && item.days_left < 7);
  return [h('header.split', h('p', soon.length ? `${plural(soon.length, 'certificate ends', 'certificates end')} within a week.` : 'Nodes renew their certificates by themselves.'), h('div.tools',
    button('Renew all now', { icon: 'restart', busy: 'renew', onclick: () => attempt('renew', async () => { await ask('POST', '/v1/security/certificates/renew', { body: {} }); renew('certificates'); }, 'All nodes get new certificates.') }),
    !exchange && button('New authority', { onclick: () => askFirst({ title: 'Make a new authority?', action: 'Make it', text: 'Every node comes to believe the new one, then gets a certificate of it. Nothing is interrupted. Clients that pin the old one need the new digest.',
      run: async () => { await ask('POST', '/v1/security/authority/rotate'); renew('certificates'); } }) }))),
  exchange && note('busy', h('p', exchange.step === 'spreading' ? 'A new authority is being made known' : 'Nodes get certificates of the new authority', exchange.waiting_for.length > 0 && `; it waits for ${exchange.waiting_for.join(', ')}`, '.')),
  small(['Node', 'State', 'Ends', 'Renewed'], items.map(item => ({ key: item.node, cells: [h('b', item.node), item.is_renewing ? state({ tone: 'busy', word: 'Renewing' }) : item.not_after === undefined ? h('span.dim', 'not known yet') : state(item.days_left < 0 ? { tone: 'bad', word: 'Expired' } : item.days_left < 7 ? { tone: 'warn', word: 'Ends soon' } : { tone: 'good', word: 'Valid' }),
    when(item.not_after), when(item.renews_at)] }))),
  h('h2', 'Authorities'), facts(authorities.map(authority => [{ issuing: 'In use', coming: 'Coming', going: 'Going' }[authority.phase] ?? authority.phase, h('code', authority.id), ' ', when(authority.created_at)]))];
}

function audit() {
  const found = need('audit', () => get('/v1/audit', { limit: 300 }), { every: 10_000 });
  return [refused(found.error), found.value ? found.value.items.length ? timeline(found.value.items) : empty('Nobody changed anything yet.') : !found.error && waiting()];
}

export function security(tab = 'tokens') {
  if (!may('admin')) {
    return h('div.page', h('h1', 'Security'), note('idle', h('p', 'Tokens, certificates and the audit are for admins.')), facts([['You are', known.me.name || 'a token'], ['Your role', `${known.me.role}: ${roles[known.me.role]}`],
      ['Namespace', known.me.namespace ?? 'all'], known.me.expires_at && ['Your token ends', when(known.me.expires_at)]]));
  }
  const views = { tokens, certificates, audit }, here = views[tab] ? tab : 'tokens';
  return h('div.page', h('h1', 'Security'), tabs([['tokens', 'Tokens', '#/security'], ['certificates', 'Certificates', '#/security/certificates'], ['audit', 'Audit', '#/security/audit']], here, 'Security'), h('section', { key: here }, views[here]()));
}
