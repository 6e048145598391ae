// SPDX-License-Identifier: Apache-2.0
// The settings of the cluster and of this browser.
import { action, fileTextField, flags, raw } from '../actions/action.js';
import { h } from '../base/dom.js';
import { can, known } from '../base/state.js';
import { state, when } from '../base/words.js';
import { gpus, hubSettings } from '../models/hub.js';
import { logTargets } from '../monitoring/targets.js';
import { signOnSettings } from '../security/sso.js';
import { facts, headerBar, tabs, waiting, why } from '../widgets/parts.js';
import { buttons, live, loaded } from '../widgets/views.js';
import { browserSettings } from './appearance.js';
import { quotas } from './quotas.js';

/** Only changed values are sent: setting the port again would be rejected while a node is too old for it. */
const changed = (values, current) => Object.fromEntries(Object.entries(values).filter(([name, value]) => value !== current[name]));

const changeCluster = action({
  label: 'Edit', kind: 'primary', title: 'Cluster settings', test: 'change-cluster', formTest: 'cluster-form', endpoint: 'PATCH /v1/cluster', edits: true,
  values: (_, { down_after, overlay_port }) => ({ down_after, overlay_port }),
  fields: { down_after: { label: 'Mark an unreachable node as down after', widget: 'text', required: true, test: 'down-after', hint: 'From `3s` to `1h`. Its replicas are then started on other nodes.' },
    overlay_port: { label: 'Overlay UDP port', required: true, short: false, min: 1, max: 65_535, test: 'overlay-port', hint: 'Carries container traffic between nodes.' } },
  view: values => values.overlay_port !== known.cluster?.overlay_port && why({ message: 'All nodes switch to the new port at the same time, which briefly interrupts traffic between them. Open the port in your firewalls first.' }),
  body: (values, _, current) => ({ down_after: values.down_after, ...changed(values, current) }), done: now => { known.cluster = now; return 'Cluster settings saved.'; },
  command: (values, _, current) => ['cluster', 'set', flags({ 'down-after': values.down_after, 'overlay-port': changed(values, current).overlay_port })],
});

const encryptTraffic = action({
  label: 'Encrypt traffic', title: 'Encrypt the traffic between nodes?', submit: 'Encrypt', test: 'encrypt-traffic', endpoint: 'PATCH /v1/cluster', when: now => now.encryption === 'none' && !now.encryption_stage,
  text: 'Open UDP port 4486 between all nodes first. Apps keep running, and nothing changes if a node fails the test. Encryption cannot be turned off.',
  body: () => ({ encrypt: true }), done: now => { known.cluster = now; }, command: () => ['cluster', 'set', '--encrypt'],
});

const traffic = now => (now.encryption_stage ? 'turning on encryption' : now.encryption === 'none' ? 'not encrypted' : now.encryption);

function cluster() {
  const now = known.cluster;
  if (!now) return waiting();
  return [headerBar(h('p.dim', 'These settings apply to all nodes.'), buttons([encryptTraffic], now), changeCluster.button()), why(now.encryption_failure, 'bad'),
    facts([['Node down timeout', now.down_after], ['Overlay UDP port', now.overlay_port], ['Traffic between nodes', traffic(now)], ['Feature level', now.feature_level]])];
}

const connectFleet = action({
  label: link => (link.url ? 'Edit' : 'Connect'), title: 'Connect to a fleet hub', submit: 'Connect', test: 'connect-fleet', endpoint: 'PUT /v1/fleet', edits: true, renew: '/v1/fleet',
  values: (_, { url, name, role = 'viewer', namespace, labels } = {}) => ({ url, name, role, namespace, labels }),
  fields: { url: { label: 'URL of the hub', mono: true, hint: '' }, name: { label: 'Name of this cluster in the hub', hint: '' }, token: { label: 'Enrollment token', widget: 'secret', required: true, hint: '' },
    role: { label: 'Role of the hub', required: true, short: true, hint: '', options: [['viewer', 'Viewer'], ['operator', 'Operator']] }, namespace: { label: 'Limit to namespace', pick: 'namespace', short: true, placeholder: 'all', hint: '' },
    labels: { label: 'Labels', hint: '', advanced: true }, ca: { label: 'CA certificate of the hub', ...fileTextField, hint: 'In PEM format.', advanced: true }, allow_http: { label: 'Allow a hub without TLS', hint: '', advanced: true } },
  command: values => ['fleet', 'connect', values.url, flags({ name: values.name, role: values.role, namespace: values.namespace, label: values.labels, 'ca-file': values.ca && 'ca.pem', 'allow-http': values.allow_http, 'token-stdin': true }), raw('< token.txt')],
});

const disconnectFleet = action({
  label: 'Disconnect', title: 'Disconnect from the fleet hub?', test: 'disconnect-fleet', endpoint: 'DELETE /v1/fleet', when: link => link.url, renew: '/v1/fleet',
  loses: 'The hub loses its access to this cluster, and its token is deleted. Apps keep running.', command: () => ['fleet', 'disconnect'],
});

const fleet = () => loaded(live('/v1/fleet'), link => [
  headerBar(h('p.dim', 'A fleet hub shows and manages several clusters.'), buttons([connectFleet, disconnectFleet], link)), link.error && why({ message: link.error, hint: link.hint, actions: link.actions }, 'bad'),
  facts([['State', state({ tone: { connected: 'good', connecting: 'busy', error: 'bad' }[link.state] ?? 'idle', word: link.state })], ['Hub', link.url], ['Name', link.name], ['Role of the hub', link.role], ['Namespace', link.namespace],
    link.last_contact_at && ['Last contact', when(link.last_contact_at)]])]);

export function settingsPage(tab) {
  const parts = [!known.me.namespace && ['cluster', 'Cluster', cluster], ['quotas', 'Quotas', quotas], ['hub', 'Model hub', hubSettings], !known.me.namespace && ['gpus', 'GPUs', gpus],
    can('GET /v1/log-targets') && ['logs', 'Log targets', logTargets], can('GET /v1/oidc/provider') && ['sso', 'Single sign-on', signOnSettings], can('GET /v1/fleet') && ['fleet', 'Fleet', fleet], ['browser', 'This browser', browserSettings]].filter(Boolean);
  const [here, , body] = parts.find(([id]) => id === tab) ?? parts[0];
  return h('div.page', h('h1', 'Settings'), tabs(parts.map(([id, name]) => [id, name, `#/settings/${id}`]), here, 'Settings'), h('section', { key: here, 'data-test': `settings-${here}` }, body()));
}
