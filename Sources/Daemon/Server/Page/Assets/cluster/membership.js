// SPDX-License-Identifier: Apache-2.0
// Founding, joining and leaving a cluster, and the tokens that admit nodes.
import { action, addition, flags, raw, then } from '../actions/action.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, can, known, need, renew } from '../base/state.js';
import { plural, when } from '../base/words.js';
import { busyNote, copyable, facts, headerBar, note, proseNote, refused, tabs, why } from '../widgets/parts.js';
import { buttons, CREATED_COLUMN, loaded, section } from '../widgets/views.js';

const RESTART_MILLISECONDS = 60_000, INIT = 'POST /v1/cluster/init';

export const nodeTabs = here => tabs([['nodes', 'Nodes', '#/nodes'], can('GET /v1/cluster/tokens') && ['membership', 'Membership', '#/cluster/membership'],
  can('GET /v1/cluster/upgrade') && ['upgrade', 'Upgrade', '#/cluster/upgrade'], can('GET /v1/snapshots') && ['state', 'State', '#/cluster/state']], here, 'Nodes and cluster');

const isStandalone = authority => !authority?.cluster_id;
const pause = milliseconds => new Promise(done => { setTimeout(done, milliseconds); });

/** Repeats a request while the node restarts. */
async function afterRestart(request) {
  for (const end = Date.now() + RESTART_MILLISECONDS; ; await pause(500)) {
    try { return await request(); } catch (error) {
      if (![0, 409, 503].includes(error.status) || Date.now() > end) throw error;
    }
  }
}

export const recoveryCode = code => [proseNote('warn', 'Store this recovery code outside the cluster. No backup of the cluster can be restored without it.'), copyable(code, 'recovery-code')];

const joinLine = (token, flag = '') => [h('p', 'Install Hivemind on the new machine, and run this there:'), copyable(`sudo hivemind cluster join ${token.token}${flag}`, 'join-line'),
  h('p.dim', 'This command is shown only once. Anyone who has it can join the cluster. It expires ', when(token.expires_at), '.')];

const roles = [['voter', 'Voter'], ['observer', 'Observer (only runs apps)']];
const role = { label: 'Role', short: true, hint: '', placeholder: 'Automatic', options: roles };
const addressFields = { advertise: { label: 'Address of this node', mono: true, placeholder: 'automatic', hint: 'The IPv4 address at which the other machines reach it, also through NAT.' },
  peer_port: { label: 'Port for other nodes', widget: 'integer', placeholder: '4484', hint: '', advanced: true }, api_port: { label: 'Port of the API', widget: 'integer', placeholder: '4483', hint: '', advanced: true } };
const unencrypted = { encrypt: { label: 'Encryption', advanced: true, placeholder: 'Required on public addresses', options: [[false, 'Not required']], hint: 'Without it, others on the path can read and forge container traffic.' } };
const encryptFlags = values => ({ encrypt: values.encrypt === true, 'no-encrypt': values.encrypt === false });
const addressFlags = values => ({ advertise: values.advertise, 'peer-port': values.peer_port, 'api-port': values.api_port, ...encryptFlags(values) });

export const addNode = action({
  label: 'Add a node', ...addition, submit: 'Create join command', test: 'add-node', formTest: 'join-form', endpoint: 'POST /v1/cluster/tokens', also: [INIT], edits: () => '/v1/authority', renew: '/v1/cluster/tokens',
  text: (_, authority) => isStandalone(authority) && 'This node is standalone, so it first becomes a cluster. Its apps keep running.',
  fields: (_, authority) => ({
    ...isStandalone(authority) && { ...addressFields, encrypt: { label: 'Encrypt the traffic between nodes', placeholder: 'On a public address', options: [[true, 'Yes'], [false, 'No']], hint: 'It uses WireGuard, and cannot be turned off.' } },
    ttl: { label: 'Valid for', value: '24h', short: true, hint: '', options: [['1h', '1 hour'], ['24h', '1 day'], ['7d', '1 week']] },
    uses: { label: 'Number of machines', value: 1, short: true, hint: '', options: [[1, '1'], [5, '5'], ['', 'Unlimited']] }, role }),
  async run(values, _, request, authority) {
    const { advertise, peer_port, api_port, encrypt, ttl, uses } = values, create = () => request({ body: { ttl, uses, role: values.role } });
    if (!isStandalone(authority)) return { token: await create() };
    const outcome = { cluster: await request({ endpoint: INIT, body: { advertise, peer_port, api_port, encrypt } }) };
    // The recovery code must appear at once, whatever becomes of the token.
    afterRestart(create).then(token => { outcome.token = token; }, error => { outcome.error = error; }).finally(() => { renew('/v1/cluster/tokens'); renew('authority'); });
    return outcome;
  },
  result: ({ cluster, token, error }) => [cluster && recoveryCode(cluster.recovery_code), cluster?.address.startsWith('127.') && note('warn', h('p', `Other machines cannot reach ${cluster.address}. Change the address under Membership.`)),
    token ? joinLine(token, cluster?.warning && ' --no-encrypt') : refused(error) || busyNote('The node is restarting. If your browser does not trust its new certificate, store the code and reload the page.')],
  command: (values, _, authority) => [isStandalone(authority) && ['cluster', 'init', flags(addressFlags(values)), then],
    'cluster', 'token', 'create', flags({ role: values.role, ttl: values.ttl, uses: values.uses })],
});

const rotateToken = action({
  label: 'Rotate', title: token => `Rotate join token ${token.id}?`, test: 'rotate-join', endpoint: 'POST /v1/cluster/tokens/{id}/rotate', renew: '/v1/cluster/tokens', when: token => token.uses_left !== 0,
  text: 'A new token replaces this one. Nodes that have already joined are not affected.', result: token => joinLine(token), command: (_, token) => ['cluster', 'token', 'rotate', token.id],
});

const revokeToken = action({
  label: 'Revoke', title: token => `Revoke ${token.id}?`, test: 'revoke-join', endpoint: 'DELETE /v1/cluster/tokens/{id}', renew: '/v1/cluster/tokens',
  loses: 'No other machine can join with this token. Nodes that have already joined are not affected.', command: (_, token) => ['cluster', 'token', 'revoke', token.id],
});

/** Everything that the page knows belongs to the former cluster. */
async function reloadIn(isNew) {
  await afterRestart(async () => { if (!isNew(await get('/v1/authority'))) throw Object.assign(new Error('The node has not restarted.'), { status: 503 }); }).catch(() => { /* The new page shows the fault. */ });
  location.reload();
}

const CHECK = 'POST /v1/cluster/join/check';
const join = action({
  label: 'Join a cluster', submit: 'Join', test: 'join-cluster', endpoint: 'POST /v1/cluster/join', also: [CHECK], when: isStandalone,
  text: 'This node must have no apps, volumes or configs. It then has the state, the users and the tokens of the other cluster.',
  fields: { token: { label: 'Join token', widget: 'secret', required: true, placeholder: 'hmj_…', hint: 'From "Add a node" in the other cluster.' }, role, ...addressFields, ...unencrypted },
  run: (values, _, request) => (request.isDryRun ? request({ endpoint: CHECK, body: values, query: { dry_run: undefined } }) : request()),
  preview: ({ findings, nodes }) => (findings.length ? findings.map(finding => why(finding, 'bad')) : note('good', h('p', `This node can join. It has reached ${plural(nodes.length, 'node')}.`))),
  done: () => { reloadIn(authority => !isStandalone(authority)); return 'Joining the cluster…'; }, command: values => ['cluster', 'join', raw('TOKEN'), flags({ role: values.role, ...addressFlags(values) })],
});

const leave = action({
  label: 'Leave the cluster', test: 'leave-cluster', endpoint: 'POST /v1/cluster/leave', when: authority => !isStandalone(authority), confirm: () => known.status?.node,
  loses: () => `Node \`${known.status?.node}\` becomes standalone, without the cluster's apps, secrets and tokens. ${all('node').length > 1 ? 'Drain it and move its volumes first.' : 'It is the last node, so the cluster\'s state is lost.'}`,
  done: () => { reloadIn(isStandalone); return 'Leaving the cluster…'; }, command: () => ['cluster', 'leave'],
});

const setAddress = action({
  label: 'Change the address', title: 'Change the address of this node', test: 'set-address', endpoint: 'PUT /v1/cluster/address', when: authority => !isStandalone(authority),
  text: 'The machine must already have the new address. The node restarts, and its apps keep running.',
  fields: { address: { label: 'New IPv4 address', mono: true, hint: '' }, peers: { label: 'New addresses of other nodes', advanced: true, keyLabel: 'Node', hint: 'For nodes that have moved at the same time.' },
    force: { label: 'Continue although other nodes cannot reach the address', advanced: true, hint: '' }, ...unencrypted },
  done: ({ address }) => `This node is moving to \`${address}\`.`, command: values => ['node', 'set-address', values.address, flags({ peer: values.peers, force: values.force, ...encryptFlags(values) })],
});

export const membership = () => loaded(need('authority', () => get('/v1/authority'), { every: 10_000 }), authority => [
  h('section', { 'data-test': 'membership' }, headerBar(h('h2', 'This node'), buttons([join, setAddress, leave], authority)),
    facts([['Name', known.status?.node], ['Cluster', isStandalone(authority) ? 'none: it is standalone' : h('code', authority.cluster_id)]])),
  section({ title: 'Join tokens', test: 'join-tokens', ...isStandalone(authority) ? { items: [] } : { path: '/v1/cluster/tokens' }, actions: [addNode], rowActions: [rotateToken, revokeToken], none: 'No valid join tokens.',
    columns: [['Token', token => h('code', token.id)], ['Admits', token => ({ voter: 'voters', observer: 'observers' })[token.role] ?? 'any node'], ['Uses left', token => token.uses_left ?? 'unlimited'],
      CREATED_COLUMN, ['Expires', token => when(token.expires_at)]] })]);
