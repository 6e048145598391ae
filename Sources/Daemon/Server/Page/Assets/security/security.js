// SPDX-License-Identifier: Apache-2.0
// The security pages: tokens, certificates, policies, stored work, and the audit log.
import { action, flags, inNamespace } from '../actions/action.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { can, known, need } from '../base/state.js';
import { plural, prose, state, when } from '../base/words.js';
import { timeline } from '../monitoring/timeline.js';
import { anchor, empty, facts, headerBar, note, proseNote, refused, small, tabs, waiting } from '../widgets/parts.js';
import { buttons, loaded, section } from '../widgets/views.js';
import { admissionPolicies } from './admission.js';
import { auditExport, compliance } from './compliance.js';
import { roles, tokens } from './tokens.js';

export const renewCertificates = action({ label: 'Renew all now', icon: 'restart', test: 'renew-certificates', endpoint: 'POST /v1/security/certificates/renew', renew: 'certificates',
  done: 'Renewing the certificates of all nodes.', command: () => ['security', 'certs', 'renew'] });

const rotateAuthority = action({
  label: 'Rotate CA', title: 'Rotate the certificate authority?', test: 'rotate-ca', endpoint: 'POST /v1/security/authority/rotate', when: view => !view.exchange, renew: 'certificates',
  text: 'Every node first trusts the new CA and then gets a certificate from it, without downtime. Clients that pin the old CA need the new digest.', command: () => ['security', 'certs', 'rotate-ca'],
});

const takeOver = action({
  label: 'Take over', title: work => `Take over ${work.kind} ${work.name}?`, test: 'take-over', endpoint: 'POST /v1/grants/take', renew: '/v1/grants', example: { subject: { kind: 'schedule', name: 'report', namespace: 'shop' } },
  text: 'From now on it runs with your permissions, and pauses when your access ends.', body: (_, { kind, name, part }) => ({ kind, name, part }),
  command: (_, work) => ['auth', 'grant', 'take', `${work.kind}/${work.name}`, flags({ part: work.part }), inNamespace(work)],
});

const grants = () => section({
  label: 'Stored work', text: 'Schedules, hooks, backups and git sources run with the permissions of the user who stored them.', test: 'grants', path: '/v1/grants', none: 'No stored work.',
  key: work => [work.kind, work.namespace, work.name, work.part].join('/'), rowActions: [takeOver],
  columns: [['Name', work => [h('b', work.name), h('small', [work.namespace !== 'default' && work.namespace, work.part].filter(Boolean).join(', '))]], ['Kind', work => work.kind], ['Stored by', work => work.stored_by ?? '–'],
    ['State', work => [state({ tone: { active: 'good', paused: 'bad' }[work.state] ?? 'warn', word: work.state }), work.reason && h('span.wrap', prose(work.reason.message))]]],
});

function certificates() {
  const found = need('certificates', () => get('/v1/security/certificates'), { every: 15_000 });
  if (found.error?.status === 409) return note('idle', h('p', 'This node is standalone and needs no certificates. It gets them when you ', anchor('#/nodes', 'add a node'), '.'));
  if (!found.value) return refused(found.error) || waiting();
  const { items, authorities, exchange } = found.value;
  const soon = items.filter(item => item.days_left !== undefined && item.days_left < 7);
  return [headerBar(h('p', soon.length ? `${plural(soon.length, 'certificate expires', 'certificates expire')} within a week.` : 'Nodes renew their certificates automatically.'), buttons([renewCertificates, rotateAuthority], found.value)),
  exchange && note('busy', h('p', exchange.step === 'spreading' ? 'Distributing the new CA to all nodes' : 'Issuing node certificates from the new CA', exchange.waiting_for.length > 0 && `; waiting for ${exchange.waiting_for.join(', ')}`, '.')),
  small(['Node', 'State', 'Expires', 'Renewed'], items.map(item => ({ key: item.node, cells: [h('b', item.node), item.is_renewing ? state({ tone: 'busy', word: 'Renewing' }) : item.not_after === undefined ? h('span.dim', 'unknown') : state(item.days_left < 0 ? { tone: 'bad', word: 'Expired' } : item.days_left < 7 ? { tone: 'warn', word: 'Expires soon' } : { tone: 'good', word: 'Valid' }),
    when(item.not_after), when(item.renews_at)] }))),
  h('h2', 'Certificate authorities'), facts(authorities.map(authority => [{ issuing: 'In use', coming: 'Next', going: 'Retiring' }[authority.phase] ?? authority.phase, h('code', authority.id), ' ', when(authority.created_at)]))];
}

function audit() {
  const found = need('audit', () => get('/v1/audit', { limit: 300 }), { every: 10_000 });
  return [auditExport(), loaded(found, ({ items }) => (items.length ? timeline(items) : empty('The audit log is empty.')))];
}

const access = () => [proseNote('idle', 'Tokens, certificates and the audit log require the admin role.'),
  facts([['Logged in as', known.me.name || 'a token'], ['Your role', `${known.me.role}: ${roles[known.me.role]}`], ['Namespace', known.me.namespace ?? 'all'], known.me.expires_at && ['Token expires', when(known.me.expires_at)]])];

export function security(tab) {
  const parts = [can('GET /v1/tokens') ? ['tokens', 'Tokens', tokens] : ['access', 'Your access', access], can('GET /v1/security/certificates') && ['certificates', 'Certificates', certificates],
    ['policies', 'Admission policies', admissionPolicies], ['grants', 'Stored work', grants], can('GET /v1/audit') && ['audit', 'Audit log', audit], can('GET /v1/compliance') && ['compliance', 'Compliance', compliance]].filter(Boolean);
  const [here, , body] = parts.find(([id]) => id === tab) ?? parts[0];
  return h('div.page', h('h1.unseen', 'Security'), tabs(parts.map(([id, name]) => [id, name, `#/security/${id}`]), here, 'Security'), h('section', { key: here }, body()));
}
