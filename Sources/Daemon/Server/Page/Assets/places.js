// SPDX-License-Identifier: Apache-2.0
// Volumes and the network.
import { ask, at, get } from './api.js';
import { appLink } from './apps.js';
import { backups } from './backups.js';
import { h } from './dom.js';
import { exposure } from './exposure.js';
import { files, volumeLink } from './files.js';
import { askDelete, askName, attempt, button, choice, empty, facts, field, input, note, open, refused, small, waiting, why } from './parts.js';
import { networkTabs } from './routes.js';
import { policies } from './policies.js';
import { dataTabs } from './secrets.js';
import { follow } from './shell.js';
import { all, forget, isRead, keep, keyOf, known, may, mayAll, need, one, renew } from './state.js';
import { table } from './table.js';
import { bytes, plural, prose, span, state, when } from './words.js';

const newVolume = () => open({
  title: 'New volume', action: 'Create', form: { name: '' }, test: 'volume-form',
  body: form => field('Name', input(form, 'name', { autofocus: true, placeholder: 'data' }), 'The volume is created on the node where an app first uses it. Apps also create the volumes that they mount automatically.'),
  submit: async form => { keep('volume', await ask('PUT', at('volumes', form.name.trim()), { query: { namespace: known.me?.namespace ?? 'default' } })); },
});

/** Ages change without an event, so they are polled. */
const standbys = () => need('standbys', () => get('/v1/standbys'), { every: 5000 }).value?.items ?? [];
const standbyOf = volume => standbys().find(item => item.volume === volume.name && item.namespace === volume.namespace)?.status;
const copyAge = status => (status.age_seconds === undefined ? 'no copy yet' : `${span(status.age_seconds)} old`);
const standbyState = status => state({ tone: status.reason ? 'warn' : status.state === 'current' ? 'good' : 'busy', word: [status.node, copyAge(status)].filter(Boolean).join(', ') });

export const volumeList = () => [dataTabs('volumes'), table({
  id: 'volumes', label: 'Volumes', items: all('volume'), isRead: isRead('volume'), keyOf, href: volumeLink,
  words: volume => [volume.name, volume.namespace, volume.node, ...volume.used_by],
  chips: [{ id: '', name: 'All' }, { id: 'free', name: 'Unused', fits: volume => !volume.used_by.length }],
  columns: [
    { id: 'name', name: 'Name', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by: volume => volume.name, cell: volume => [h('a', { href: volumeLink(volume) }, volume.name), volume.namespace !== 'default' && h('small', volume.namespace)] },
    { id: 'used', name: 'Used by', width: 'minmax(120px, 2fr)', narrow: 'minmax(0, 1fr)', by: volume => volume.used_by[0] ?? '~', cell: volume => (volume.used_by.length ? volume.used_by.map((name, index) => [index > 0 && ', ', h('a', { href: appLink({ name, namespace: volume.namespace }) }, name)]) : h('span.dim', 'none')) },
    { id: 'node', name: 'Node', width: '130px', narrow: '80px', by: volume => volume.node, cell: volume => volume.node },
    ...(standbys().length ? [{ id: 'standby', name: 'Standby', width: '190px', by: volume => standbyOf(volume)?.age_seconds ?? -1, cell: volume => (standbyOf(volume) ? standbyState(standbyOf(volume)) : h('span.dim', 'none')) }] : []),
    { id: 'made', name: 'Created', width: '110px', by: volume => volume.created_at, cell: volume => when(volume.created_at) },
  ],
  tools: may('operator') && button('New volume', { icon: 'plus', kind: 'primary', 'data-test': 'new-volume', onclick: newVolume }),
  none: empty('No volumes yet.', h('p.dim', prose('`hivemind app deploy db --image postgres --volume data:/var/lib/postgresql/data`'))),
})];

const rename = volume => askName({ title: `Rename ${volume.name}`, action: 'Rename', name: volume.name, text: 'Apps that mount the volume keep using it under the new name.', run: async name => {
  const renamed = await ask('POST', at('volumes', volume, 'rename'), { query: { namespace: volume.namespace }, body: { name } });
  forget('volume', keyOf(volume));
  keep('volume', renamed);
  location.hash = volumeLink(renamed);
} });

const clone = volume => askName({ title: `Clone ${volume.name}`, action: 'Clone', name: '', text: 'All files are copied to a new volume with this name.', run: name => {
  const query = { namespace: volume.namespace };
  attempt(`clone/${keyOf(volume)}`, () => follow(at('volumes', volume, 'clone'), { query, body: { name } }, () => {}), `Cloned \`${volume.name}\` to \`${name}\`.`);
} });

const phases = { copying: 'Copying files while the apps run', finishing: 'Apps stopped, copying the last changes', starting: 'Starting the apps on the new node', returning: 'The apps did not become healthy on the new node, rolling back', cleaning: 'Deleting the unused copy' };
const moveKey = volume => `move/${keyOf(volume)}`;
const move = volume => {
  const nodes = all('node').filter(node => node.name !== volume.node);
  open({ title: `Move ${volume.name}`, action: 'Move', test: 'move-form', form: { to: nodes[0]?.name ?? '' }, ready: form => form.to,
    body: form => field('Destination node', choice(form, 'to', nodes.map(node => [node.name, node.name]), { autofocus: true }), 'Apps keep running while the files are copied, then restart on the new node after a short downtime. Other volumes of the same replicas move too.'),
    submit: async form => {
      await ask('POST', at('volumes', volume, 'move'), { query: { namespace: volume.namespace }, body: { to: form.to } });
      renew(moveKey(volume));
    } });
};

/** How far it is on its way to another node. */
function onItsWay(volume) {
  if (all('node').length < 2) return null;
  const query = { namespace: volume.namespace };
  const now = need(moveKey(volume), () => get(at('volumes', volume, 'move'), { ...query, consistency: 'local' }).catch(error => { if (error.status !== 404) throw error; return null; }), { every: 4000 }).value;
  if (now?.phase === 'failed') return Date.now() - new Date(now.changed_at) < 86_400_000 && why(now.reason && { ...now.reason, message: `The volume was not moved: ${now.reason.message}` });
  if (!phases[now?.phase]) return null;
  return note('busy', h('p', { role: 'status' }, `${phases[now.phase]}: from ${now.from} to ${now.to}, ${bytes(now.copied_bytes)} of ${bytes(now.total_bytes)}.`),
    may('operator') && ['copying', 'finishing', 'starting'].includes(now.phase) && h('div.tools', button('Cancel move', { busy: moveKey(volume), onclick: () => attempt(moveKey(volume), async () => { await ask('DELETE', at('volumes', volume, 'move'), { query }); renew(moveKey(volume)); }, `Cancelled the move of \`${volume.name}\`.`) })));
}

export function volumeView(namespace, name) {
  const volume = one('volume', `${namespace}/${name}`);
  if (!volume) return { title: name, body: isRead('volume') ? empty(`Volume \`${name}\` was not found.`) : waiting() };
  const measured = need(`volume/${namespace}/${name}`, () => get(at('volumes', name), { namespace, consistency: 'local' }), { every: 20_000 });
  const standby = standbyOf(volume);
  return {
    title: name, label: `Volume ${name}`, head: state(volume.used_by.length ? { tone: 'good', word: 'In use' } : { tone: 'idle', word: 'Unused' }),
    tools: may('operator') && [button('Rename', { 'data-test': 'rename', onclick: () => rename(volume) }), button('Clone', { icon: 'copy', busy: `clone/${keyOf(volume)}`, 'data-test': 'clone', onclick: () => clone(volume) }),
      all('node').length > 1 && button('Move', { icon: 'leave', 'data-test': 'move', onclick: () => move(volume) }), button('Delete', { icon: 'delete', 'data-test': 'delete', disabled: volume.used_by.length > 0, title: volume.used_by.length ? 'In use by an app' : '', onclick: () => askDelete({
      what: 'volume', name, text: 'All data in the volume is permanently deleted. Its backups are kept.', run: async () => {
        await ask('DELETE', at('volumes', name), { query: { namespace } });
        forget('volume', `${namespace}/${name}`);
        location.hash = '#/volumes';
      } }) })],
    body: h('div.pad', onItsWay(volume), why(standby?.reason), facts([['Size', measured.value ? bytes(measured.value.used_bytes) : 'measuring…'], volume.size_bytes > 0 && ['Size limit', bytes(volume.size_bytes)],
      ['Used by', volume.used_by.length ? volume.used_by.map(app => h('div', h('a', { href: appLink({ name: app, namespace }) }, app))) : 'none'],
      standby && ['Standby', [standbyState(standby), h('div.dim', `Copied every ${span(standby.every_seconds)}, ${standby.failover} failover`)]],
      ['Node', h('a', { href: `#/nodes/${encodeURIComponent(volume.node)}` }, volume.node)], ['Path on the node', h('code', volume.path)], ['Created', when(volume.created_at)]]),
    files(volume), backups(volume)),
  };
}

let doctor;
const SHOWN = 200;

export function network() {
  const canLook = mayAll('viewer'), networks = canLook ? need('networks', () => get('/v1/networks'), { stamp: all('node').length, every: 60_000 }) : {};
  const look = () => attempt('doctor', async () => {
    const [paths, addresses] = await Promise.all([get('/v1/network/doctor'), get('/v1/network/addresses')]);
    doctor = { paths, addresses, at: new Date().toISOString() };
  });
  return [networkTabs('network'), h('div.page', h('header.split', h('h1', 'Network'), canLook && button('Run network check', { icon: 'check', kind: 'primary', busy: 'doctor', 'data-test': 'doctor', onclick: look })),
    doctor && findings(doctor),
    exposure(),
    h('section', h('h2', 'Services'), refused(networks.error), small(['Service', 'App', 'Address', 'Endpoints'], all('app').flatMap(app => app.services.filter(service => service.vip || service.endpoints.length).map(service => ({
      key: `${keyOf(app)}/${service.name}`, cells: [service.name, h('a', { href: appLink(app) }, app.name), h('code', service.vip ?? 'replica addresses'), plural(service.endpoints.length, 'replica')] }))).slice(0, SHOWN), { label: 'Services' }),
    policies(),
    (networks.value?.items ?? []).map(item => h('div', { key: item.name }, h('h3', { containers: 'Container addresses', services: 'Service addresses' }[item.name] ?? item.name),
      facts([['Range', h('code', item.subnet)], ['In use', item.used], ['Traffic between nodes', item.encryption === 'none' ? 'not encrypted' : item.encryption], ...item.nodes.map(node => [node.name, h('code', node.subnet), ` ${node.used} in use`])])))))];
}

function findings({ paths, addresses, at: time }) {
  const faults = paths.paths.filter(path => path.finding !== 'healthy'), silent = [...paths.silent, ...addresses.silent];
  const isWell = paths.healthy && addresses.healthy;
  return h('section', { 'data-test': 'findings' }, note(isWell ? 'good' : 'bad', h('p', isWell ? `No problems found. Checked ${paths.paths.length ? `${plural(paths.paths.length, 'path')} between nodes and ` : ''}${plural(addresses.compared, 'address', 'addresses')}.` : 'The network check found problems.', ' ', when(time))),
    faults.map(path => note('bad', h('p', h('b', `${path.from} → ${path.to}: `), prose(path.reason?.message ?? path.finding.replaceAll('_', ' '))), path.reason?.hint && h('p.dim', prose(path.reason.hint)))),
    (paths.nodes ?? []).flatMap(node => node.findings.map(reason => why({ ...reason, message: `${node.node}: ${reason.message}` }, 'bad'))),
    addresses.findings.map(finding => why(finding)), silent.map(node => note('warn', h('p', h('b', node.node), ' could not be checked: ', prose(node.why)))));
}
