// SPDX-License-Identifier: Apache-2.0
// The images of a node.
import { ask, get } from './api.js';
import { appLink } from './apps.js';
import { h } from './dom.js';
import { askFirst, attempt, button, check, empty, field, input, open, refused, small, tell } from './parts.js';
import { imageTabs } from './registries.js';
import { all, known, mayAll, need, renew } from './state.js';
import { table } from './table.js';
import { bytes, plural, shortImage, when } from './words.js';

const SHOWN = 200;

const pull = () => open({
  title: 'Pull image', action: 'Pull', form: { image: '' }, test: 'pull-form',
  body: form => field('Image', input(form, 'image', { autofocus: true, placeholder: 'nginx:1.27', class: 'mono' }), 'Pulls the image to this node now. A deploy pulls images automatically.'),
  submit: async form => {
    attempt('pull', async () => { await ask('POST', '/v1/images/pull', { body: { image: form.image.trim() } }); renew('images'); }, `Pulled \`${form.image.trim()}\`.`);
  },
});

/** What no app needs on any node, neither now nor to go back to an earlier release. */
const tidy = () => attempt('tidy', async () => {
  const items = (await get('/v1/system/prune')).items.filter(item => item.kind === 'image'), imported = items.filter(item => item.is_imported);
  if (!items.length) return tell('No unused images.');
  const chosen = form => (form.all ? items : items.filter(item => !item.is_imported)), size = list => bytes(list.reduce((sum, item) => sum + item.size_bytes, 0));
  open({ title: 'Prune unused images?', action: 'Delete', kind: 'danger', wide: true, test: 'prune-form', form: { all: false }, ready: form => chosen(form).length,
    body: form => [h('p', `${plural(chosen(form).length, 'image')}, ${size(chosen(form))}. No app needs them, now or for a rollback.`), imported.length > 0 && check(form, 'all', `Also delete ${plural(imported.length, 'imported image')} that cannot be pulled again`),
      small(['Image', 'Node', 'Size'], chosen(form).slice(0, SHOWN).map(item => ({ key: `${item.node}/${item.name}`, cells: [h('code', shortImage(item.name)), item.node, bytes(item.size_bytes)] })), { label: 'Images' })],
    submit: async form => {
      const { items: done } = await ask('POST', '/v1/system/prune', { body: { items: chosen(form) } }), left = done.filter(item => item.refusal), gone = done.filter(item => !item.refusal);
      renew('images');
      tell(`Deleted ${plural(gone.length, 'image')} (${size(gone)}).`);
      if (left.length) tell(`Cannot delete ${plural(left.length, 'image')}: ${left[0].refusal}`, { tone: 'bad' });
    } });
});

export const images = () => need('images', () => get('/v1/images'), { every: 20_000, isLive: true });

export function imageList() {
  if (!mayAll('viewer')) return empty('Images belong to the whole cluster. A token that is limited to a namespace cannot list them.', h('p', h('a', { href: '#/scans' }, 'Scans')), h('a', { href: '#/models' }, 'Models'));
  const found = images();
  const pulls = need('pulls', () => get('/v1/images/pulls'), { every: 4000 });
  const users = image => all('app').filter(app => app.services.some(service => service.image === image.name || (service.image_digest && service.image_digest === image.digest)));
  return [imageTabs('images'), refused(found.error), (pulls.value?.items ?? []).map(item => {
    const received = item.layers.reduce((total, layer) => total + layer.received_bytes, 0), size = item.layers.reduce((total, layer) => total + layer.size_bytes, 0);
    return h('div.progress', { key: item.image }, h('i', { style: { width: `${size ? received / size * 100 : 0}%` } }), h('span', `Pulling ${item.image}: ${bytes(received)} of ${bytes(size)}`));
  }), table({
    id: 'images', label: 'Images', items: found.value?.items ?? none, isRead: Boolean(found.value), keyOf: image => image.name, sort: 'size', down: true,
    words: image => [image.name, image.digest],
    columns: [
      { id: 'name', name: 'Image', width: 'minmax(160px, 3fr)', narrow: 'minmax(0, 1fr)', class: 'mono', by: image => image.name, cell: image => h('span', { title: `${image.name}\n${image.digest}` }, shortImage(image.name)) },
      { id: 'used', name: 'Used by', width: 'minmax(120px, 2fr)', by: image => users(image).length, cell: image => users(image).slice(0, 3).map((app, index) => [index > 0 && ', ', h('a', { href: appLink(app) }, app.name)]) },
      { id: 'size', name: 'Size', width: '100px', narrow: '84px', class: 'number', by: image => image.size_bytes, cell: image => bytes(image.size_bytes) },
      { id: 'made', name: 'Created', width: '110px', by: image => image.created_at, cell: image => when(image.created_at) },
      ...(mayAll('operator') ? [{ id: 'tools', name: '', width: '44px', narrow: '44px', by: () => 0, cell: image => button(`Delete ${image.name}`, { icon: 'delete', bare: true, kind: 'quiet', onclick: () => askFirst({
        title: 'Delete this image?', action: 'Delete', kind: 'danger', text: `\`${image.name}\` will be deleted from this node. An imported image cannot be pulled again.`,
        run: async () => { await ask('DELETE', '/v1/images', { query: { name: image.name } }); renew('images'); } }) }) }] : []),
    ],
    tools: [h('span.dim', known.status && `On ${known.status.node}`), mayAll('operator') && button('Prune', { busy: 'tidy', 'data-test': 'prune', onclick: tidy }), mayAll('operator') && button('Pull image', { icon: 'plus', kind: 'primary', 'data-test': 'pull', onclick: pull })],
  })];
}
const none = [];
