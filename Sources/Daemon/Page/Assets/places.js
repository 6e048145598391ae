// SPDX-License-Identifier: Apache-2.0
// Where data is, which images there are, and how traffic comes in.
import { ask, at, get } from './api.js';
import { appLink } from './apps.js';
import { backups } from './backups.js';
import { h } from './dom.js';
import { exposure } from './exposure.js';
import { files, volumeLink } from './files.js';
import { askDelete, askFirst, askName, attempt, button, check, choice, empty, facts, field, input, note, open, refused, small, tell, waiting, why } from './parts.js';
import { networkTabs } from './routes.js';
import { imageTabs, modelList } from './models.js';
import { policies } from './policies.js';
import { dataTabs } from './secrets.js';
import { follow } from './shell.js';
import { all, forget, isRead, keep, keyOf, known, may, mayAll, need, one, renew } from './state.js';
import { table } from './table.js';
import { bytes, plural, prose, shortImage, state, when } from './words.js';

const newVolume = () => open({
  title: 'New volume', action: 'Create', form: { name: '' }, test: 'volume-form',
  body: form => field('Name', input(form, 'name', { autofocus: true, placeholder: 'data' }), 'It is made on the node whose app uses it first. Apps make the volumes they name by themselves, too.'),
  submit: async form => { keep('volume', await ask('PUT', at('volumes', form.name.trim()), { query: { namespace: known.me?.namespace ?? 'default' } })); },
});

export const volumeList = () => [dataTabs('volumes'), table({
  id: 'volumes', label: 'Volumes', items: all('volume'), isRead: isRead('volume'), keyOf, href: volumeLink,
  words: volume => [volume.name, volume.namespace, volume.node, ...volume.used_by],
  chips: [{ id: '', name: 'All' }, { id: 'free', name: 'Not used', fits: volume => !volume.used_by.length }],
  columns: [
    { id: 'name', name: 'Name', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by: volume => volume.name, cell: volume => [h('a', { href: volumeLink(volume) }, volume.name), volume.namespace !== 'default' && h('small', volume.namespace)] },
    { id: 'used', name: 'Used by', width: 'minmax(120px, 2fr)', narrow: 'minmax(0, 1fr)', by: volume => volume.used_by[0] ?? '~', cell: volume => (volume.used_by.length ? volume.used_by.map((name, index) => [index > 0 && ', ', h('a', { href: appLink({ name, namespace: volume.namespace }) }, name)]) : h('span.dim', 'nobody')) },
    { id: 'node', name: 'Node', width: '130px', narrow: '80px', by: volume => volume.node, cell: volume => volume.node },
    { id: 'made', name: 'Made', width: '110px', by: volume => volume.created_at, cell: volume => when(volume.created_at) },
  ],
  tools: may('operator') && button('New volume', { icon: 'plus', kind: 'primary', 'data-test': 'new-volume', onclick: newVolume }),
  none: empty('No app keeps data yet.', h('p.dim', prose('`hivemind app deploy db --image postgres --volume data:/var/lib/postgresql/data`'))),
})];

const rename = volume => askName({ title: `Rename ${volume.name}`, action: 'Rename', name: volume.name, text: 'Apps that have it go on with it under its new name.', run: async name => {
  const renamed = await ask('POST', at('volumes', volume, 'rename'), { query: { namespace: volume.namespace }, body: { name } });
  forget('volume', keyOf(volume));
  keep('volume', renamed);
  location.hash = volumeLink(renamed);
} });

const clone = volume => askName({ title: `Copy ${volume.name}`, action: 'Copy', name: '', text: 'All files are copied into a new volume of this name.', run: name => {
  const query = { namespace: volume.namespace };
  attempt(`clone/${keyOf(volume)}`, () => follow(at('volumes', volume, 'clone'), { query, body: { name } }, () => {}), `\`${name}\` has all files of \`${volume.name}\`.`);
} });

const phases = { copying: 'Its files are copied while its apps run', finishing: 'Its apps have stopped, and what has changed is copied', starting: 'Its apps start there', returning: 'Its apps did not get well there, and come back', cleaning: 'The copy that is not needed is deleted' };
const moveKey = volume => `move/${keyOf(volume)}`;
const move = volume => {
  const nodes = all('node').filter(node => node.name !== volume.node);
  open({ title: `Move ${volume.name}`, action: 'Move', test: 'move-form', form: { to: nodes[0]?.name ?? '' }, ready: form => form.to,
    body: form => field('To', choice(form, 'to', nodes.map(node => [node.name, node.name]), { autofocus: true }), 'Its apps run on while the files are copied, stop for a moment, and start there. What the same replicas mount goes with it.'),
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
  if (now?.phase === 'failed') return Date.now() - new Date(now.changed_at) < 86_400_000 && why(now.reason && { ...now.reason, message: `It stayed where it was: ${now.reason.message}` });
  if (!phases[now?.phase]) return null;
  return note('busy', h('p', { role: 'status' }, `${phases[now.phase]}: from ${now.from} to ${now.to}, ${bytes(now.copied_bytes)} of ${bytes(now.total_bytes)}.`),
    may('operator') && ['copying', 'finishing', 'starting'].includes(now.phase) && h('div.tools', button('Break it off', { busy: moveKey(volume), onclick: () => attempt(moveKey(volume), async () => { await ask('DELETE', at('volumes', volume, 'move'), { query }); renew(moveKey(volume)); }, `\`${volume.name}\` stays where it was.`) })));
}

export function volumeView(namespace, name) {
  const volume = one('volume', `${namespace}/${name}`);
  if (!volume) return { title: name, body: isRead('volume') ? empty(`There is no volume \`${name}\`.`) : waiting() };
  const measured = need(`volume/${namespace}/${name}`, () => get(at('volumes', name), { namespace, consistency: 'local' }), { every: 20_000 });
  return {
    title: name, label: `Volume ${name}`, head: state(volume.used_by.length ? { tone: 'good', word: 'In use' } : { tone: 'idle', word: 'Not used' }),
    tools: may('operator') && [button('Rename', { 'data-test': 'rename', onclick: () => rename(volume) }), button('Copy', { icon: 'copy', busy: `clone/${keyOf(volume)}`, 'data-test': 'clone', onclick: () => clone(volume) }),
      all('node').length > 1 && button('Move', { icon: 'leave', 'data-test': 'move', onclick: () => move(volume) }), button('Delete', { icon: 'delete', 'data-test': 'delete', disabled: volume.used_by.length > 0, title: volume.used_by.length ? 'An app uses it' : '', onclick: () => askDelete({
      what: 'volume', name, text: 'All that is in it goes, for good. Its backups stay.', run: async () => {
        await ask('DELETE', at('volumes', name), { query: { namespace } });
        forget('volume', `${namespace}/${name}`);
        location.hash = '#/volumes';
      } }) })],
    body: h('div.pad', onItsWay(volume), facts([['Holds', measured.value ? bytes(measured.value.used_bytes) : 'measuring…'], volume.size_bytes > 0 && ['At most', bytes(volume.size_bytes)],
      ['Used by', volume.used_by.length ? volume.used_by.map(app => h('div', h('a', { href: appLink({ name: app, namespace }) }, app))) : 'nobody'],
      ['Node', h('a', { href: `#/nodes/${encodeURIComponent(volume.node)}` }, volume.node)], ['Path there', h('code', volume.path)], ['Made', when(volume.created_at)]]),
    files(volume), backups(volume)),
  };
}

const pull = () => open({
  title: 'Fetch an image', action: 'Fetch', form: { image: '' }, test: 'pull-form',
  body: form => field('Image', input(form, 'image', { autofocus: true, placeholder: 'nginx:1.27', class: 'mono' }), 'This node fetches it now; a deploy does so by itself.'),
  submit: async form => {
    attempt('pull', async () => { await ask('POST', '/v1/images/pull', { body: { image: form.image.trim() } }); renew('images'); }, `\`${form.image.trim()}\` is here.`);
  },
});

/** What no app needs on any node, neither now nor to go back to an earlier release. */
const tidy = () => attempt('tidy', async () => {
  const items = (await get('/v1/system/prune')).items.filter(item => item.kind === 'image'), imported = items.filter(item => item.is_imported);
  if (!items.length) return tell('Every image is needed.');
  const chosen = form => (form.all ? items : items.filter(item => !item.is_imported)), size = list => bytes(list.reduce((sum, item) => sum + item.size_bytes, 0));
  open({ title: 'Delete images that no app needs?', action: 'Delete', kind: 'danger', wide: true, test: 'prune-form', form: { all: false }, ready: form => chosen(form).length,
    body: form => [h('p', `${plural(chosen(form).length, 'image')}, ${size(chosen(form))}. None is needed now, or to go back to an earlier release.`), imported.length > 0 && check(form, 'all', `Also ${plural(imported.length, 'imported one')}, which no registry gives back`),
      small(['Image', 'Node', 'Size'], chosen(form).slice(0, SHOWN).map(item => ({ key: `${item.node}/${item.name}`, cells: [h('code', shortImage(item.name)), item.node, bytes(item.size_bytes)] })), { label: 'Images' })],
    submit: async form => {
      const { items: done } = await ask('POST', '/v1/system/prune', { body: { items: chosen(form) } }), left = done.filter(item => item.refusal), gone = done.filter(item => !item.refusal);
      renew('images');
      tell(`${plural(gone.length, 'image')} went, ${size(gone)}.`);
      if (left.length) tell(`${plural(left.length, 'image')} stayed: ${left[0].refusal}`, { tone: 'bad' });
    } });
});

export const images = () => need('images', () => get('/v1/images'), { every: 20_000, isLive: true });

export function imageList() {
  if (!mayAll('viewer')) return modelList();
  const found = images();
  const pulls = need('pulls', () => get('/v1/images/pulls'), { every: 4000 });
  const users = image => all('app').filter(app => app.services.some(service => service.image === image.name || (service.image_digest && service.image_digest === image.digest)));
  return [imageTabs('images'), refused(found.error), (pulls.value?.items ?? []).map(item => {
    const received = item.layers.reduce((total, layer) => total + layer.received_bytes, 0), size = item.layers.reduce((total, layer) => total + layer.size_bytes, 0);
    return h('div.progress', { key: item.image }, h('i', { style: { width: `${size ? received / size * 100 : 0}%` } }), h('span', `Fetching ${item.image}: ${bytes(received)} of ${bytes(size)}`));
  }), table({
    id: 'images', label: 'Images', items: found.value?.items ?? none, isRead: Boolean(found.value), keyOf: image => image.name, sort: 'size', down: true,
    words: image => [image.name, image.digest],
    columns: [
      { id: 'name', name: 'Image', width: 'minmax(160px, 3fr)', narrow: 'minmax(0, 1fr)', class: 'mono', by: image => image.name, cell: image => h('span', { title: `${image.name}\n${image.digest}` }, shortImage(image.name)) },
      { id: 'used', name: 'Used by', width: 'minmax(120px, 2fr)', by: image => users(image).length, cell: image => users(image).slice(0, 3).map((app, index) => [index > 0 && ', ', h('a', { href: appLink(app) }, app.name)]) },
      { id: 'size', name: 'Size', width: '100px', narrow: '84px', class: 'number', by: image => image.size_bytes, cell: image => bytes(image.size_bytes) },
      { id: 'made', name: 'Here since', width: '110px', by: image => image.created_at, cell: image => when(image.created_at) },
      ...(mayAll('operator') ? [{ id: 'tools', name: '', width: '44px', narrow: '44px', by: () => 0, cell: image => button(`Delete ${image.name}`, { icon: 'delete', bare: true, kind: 'quiet', onclick: () => askFirst({
        title: 'Delete this image?', action: 'Delete', kind: 'danger', text: `\`${image.name}\` goes from this node. One that was imported is in no registry.`,
        run: async () => { await ask('DELETE', '/v1/images', { query: { name: image.name } }); renew('images'); } }) }) }] : []),
    ],
    tools: [h('span.dim', known.status && `On ${known.status.node}`), mayAll('operator') && button('Tidy up', { busy: 'tidy', 'data-test': 'prune', onclick: tidy }), mayAll('operator') && button('Fetch an image', { icon: 'plus', kind: 'primary', 'data-test': 'pull', onclick: pull })],
  })];
}
const none = [];

let doctor;
const SHOWN = 200;

export function network() {
  const canLook = mayAll('viewer'), networks = canLook ? need('networks', () => get('/v1/networks'), { stamp: all('node').length, every: 60_000 }) : {};
  const look = () => attempt('doctor', async () => {
    const [paths, addresses] = await Promise.all([get('/v1/network/doctor'), get('/v1/network/addresses')]);
    doctor = { paths, addresses, at: new Date().toISOString() };
  });
  return [networkTabs('network'), h('div.page', h('header.split', h('h1', 'Network'), canLook && button('Check the network', { icon: 'check', kind: 'primary', busy: 'doctor', 'data-test': 'doctor', onclick: look })),
    doctor && findings(doctor),
    exposure(),
    h('section', h('h2', 'Inside'), refused(networks.error), small(['Service', 'App', 'Address', 'Answers from'], all('app').flatMap(app => app.services.filter(service => service.vip || service.endpoints.length).map(service => ({
      key: `${keyOf(app)}/${service.name}`, cells: [service.name, h('a', { href: appLink(app) }, app.name), h('code', service.vip ?? 'its replicas'), plural(service.endpoints.length, 'replica')] }))).slice(0, SHOWN), { label: 'Services' }),
    policies(),
    (networks.value?.items ?? []).map(item => h('div', { key: item.name }, h('h3', { containers: 'Addresses of containers', services: 'Addresses of services' }[item.name] ?? item.name),
      facts([['Range', h('code', item.subnet)], ['In use', item.used], ['Between nodes', item.encryption === 'none' ? 'not encrypted' : item.encryption], ...item.nodes.map(node => [node.name, h('code', node.subnet), ` ${node.used} in use`])])))))];
}

function findings({ paths, addresses, at: time }) {
  const faults = paths.paths.filter(path => path.finding !== 'healthy'), silent = [...paths.silent, ...addresses.silent];
  const isWell = paths.healthy && addresses.healthy;
  return h('section', { 'data-test': 'findings' }, note(isWell ? 'good' : 'bad', h('p', isWell ? `All is well: ${paths.paths.length ? `${plural(paths.paths.length, 'way')} between nodes and ` : ''}${plural(addresses.compared, 'address', 'addresses')} tried.` : 'Something is in the way.', ' ', when(time))),
    faults.map(path => note('bad', h('p', h('b', `${path.from} → ${path.to}: `), prose(path.reason?.message ?? path.finding.replaceAll('_', ' '))), path.reason?.hint && h('p.dim', prose(path.reason.hint)))),
    (paths.nodes ?? []).flatMap(node => node.findings.map(reason => why({ ...reason, message: `${node.node}: ${reason.message}` }, 'bad'))),
    addresses.findings.map(finding => why(finding)), silent.map(node => note('warn', h('p', h('b', node.node), ' could not be asked: ', prose(node.why)))));
}
