// SPDX-License-Identifier: Apache-2.0
// The network's page: its check, its addresses, and names for services outside the cluster.
import { action, commandOn, flags, inNamespace, inOwnNamespace, namespaceChoice } from '../actions/action.js';
import { appAnchor } from '../apps/apps.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, can, keyOf, need } from '../base/state.js';
import { plural, prose, when } from '../base/words.js';
import { attempt, button, facts, note, refused, small, why } from '../widgets/parts.js';
import { NAME_COLUMN, section } from '../widgets/views.js';
import { exposure } from './exposure.js';
import { policies } from './policies.js';
import { networkTabs } from './routes.js';

const external = { endpoint: 'PUT /v1/external-services/{name}', renew: '/v1/external-services',
  command: (values, service) => ['service', 'create', values.name ?? service.name, flags({ external: values.external }), inNamespace(values.name ? values : service)] };
const destination = { label: 'Host and port', mono: true, placeholder: 'db.example.org:5432', hint: '' };

const addExternal = action({ ...external, label: 'Add an external service', icon: 'plus', submit: 'Add', test: 'add-external', creates: true, values: inOwnNamespace,
  fields: { name: { label: 'Name', placeholder: 'db' }, namespace: namespaceChoice, external: destination } });

const editExternal = action({ ...external, label: 'Edit', title: service => `External service ${service.name}`, test: 'edit-external', edits: true,
  values: (_, current) => ({ external: current?.external }), fields: { external: destination } });

const deleteExternal = action({
  label: 'Delete', title: service => `Delete external service ${service.name}?`, test: 'delete-external', endpoint: 'DELETE /v1/external-services/{name}', renew: '/v1/external-services',
  loses: service => `Apps can no longer reach \`${service.external}\` by the name \`${service.name}\`.`, command: commandOn('service', 'rm'),
});

const externalServices = () => section({
  title: 'External services', text: 'Apps reach these hosts by a name in the cluster.', test: 'external-services', path: '/v1/external-services', actions: [addExternal], rowActions: [editExternal, deleteExternal],
  columns: [NAME_COLUMN, ['Name in the cluster', service => h('code', service.hostname)], ['Destination', service => h('code', service.external)]],
});

let doctor;
const SHOWN = 200;

export function network() {
  const canLook = can('GET /v1/networks'), networks = canLook ? need('networks', () => get('/v1/networks'), { stamp: all('node').length, every: 60_000 }) : {};
  const look = () => attempt('doctor', async () => {
    const [paths, addresses] = await Promise.all([get('/v1/network/doctor'), get('/v1/network/addresses')]);
    doctor = { paths, addresses, at: new Date().toISOString() };
  });
  return [networkTabs('network'), h('div.page', h('header.split', h('h1', 'Network'), canLook && button('Run network check', { icon: 'check', kind: 'primary', busy: 'doctor', 'data-test': 'doctor', onclick: look })),
    doctor && findings(doctor),
    exposure(),
    h('section', h('h2', 'Services'), refused(networks.error), small(['Service', 'App', 'Address', 'Endpoints'], all('app').flatMap(app => app.services.filter(service => service.vip || service.endpoints.length).map(service => ({
      key: `${keyOf(app)}/${service.name}`, cells: [service.name, appAnchor(app), h('code', service.vip ?? 'replica addresses'), plural(service.endpoints.length, 'replica')] }))).slice(0, SHOWN), 'Services')),
    externalServices(), policies(),
    (networks.value?.items ?? []).map(item => h('section', { key: item.name }, h('h2', { containers: 'Container addresses', services: 'Service addresses' }[item.name] ?? item.name),
      facts([['Range', h('code', item.subnet)], ['In use', item.used], ['Traffic between nodes', item.encryption === 'none' ? 'not encrypted' : item.encryption], ...item.nodes.map(node => [node.name, h('code', node.subnet), ` ${node.used} in use`])]))))];
}

function findings({ paths, addresses, at: time }) {
  const faults = paths.paths.filter(path => path.finding !== 'healthy'), silent = [...paths.silent, ...addresses.silent];
  const isWell = paths.healthy && addresses.healthy;
  return h('section', { 'data-test': 'findings' }, note(isWell ? 'good' : 'bad', h('p', isWell ? `No problems found. Checked ${paths.paths.length ? `${plural(paths.paths.length, 'path')} between nodes and ` : ''}${plural(addresses.compared, 'address', 'addresses')}.` : 'The network check found problems.', ' ', when(time))),
    faults.map(path => note('bad', h('p', h('b', `${path.from} → ${path.to}: `), prose(path.reason?.message ?? path.finding.replaceAll('_', ' '))), path.reason?.hint && h('p.dim', prose(path.reason.hint)))),
    (paths.nodes ?? []).flatMap(node => node.findings.map(reason => why({ ...reason, message: `${node.node}: ${reason.message}` }, 'bad'))),
    addresses.findings.map(finding => why(finding)), silent.map(node => note('warn', h('p', h('b', node.node), ' could not be checked: ', prose(node.why)))));
}
