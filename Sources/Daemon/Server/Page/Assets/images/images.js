// SPDX-License-Identifier: Apache-2.0
// The images of a node.
import { action, deletion, flags } from '../actions/action.js';
import { appLinks } from '../apps/apps.js';
import { join, ownHints } from '../apps/spec.js';
import { errorWithAdvice, get, send } from '../base/api.js';
import { draw, drawSoon, h } from '../base/dom.js';
import { all, can, keyOf, known, need } from '../base/state.js';
import { pack } from '../base/tar.js';
import { bytes, plural, shortImage, when } from '../base/words.js';
import { bare } from '../monitoring/logs.js';
import { anchor, attempt, barFill, button, empty, facts, goesTo, ICON_ONLY, pageLink, refused, save, small, tell, waiting } from '../widgets/parts.js';
import { linkColumn, table, tableItems } from '../widgets/table.js';
import { buttons, loaded } from '../widgets/views.js';
import { imageTabs, ownerField, ownerFlag, ownerOf } from './registries.js';
import { imageScan } from './scans.js';
import { outdatedNote } from './updates.js';

const SHOWN = 200, BUILD_LINES = 500;

export const images = () => need('images', () => get('/v1/images', { all: !known.me.namespace || undefined }), { every: 20_000, isLive: true });
export const imageLink = image => pageLink('images', image.namespace ?? '-', image.name);
const users = image => all('app').filter(app => app.services.some(service => service.image === image.name || (service.image_digest && service.image_digest === image.digest)));

/** The running `pulls` or `pushes` of this node. */
const transfers = (kind, verb) => need(kind, () => get(`/v1/images/${kind}`), { every: 4000 }).value?.items.map(item => {
  const received = item.layers.reduce((total, layer) => total + layer.received_bytes, 0), size = item.layers.reduce((total, layer) => total + layer.size_bytes, 0);
  return h('div.progress', { key: item.image }, barFill(size ? received / size * 100 : 0), h('span', `${verb} ${item.image}: ${bytes(received)} of ${bytes(size)}`));
});

// MARK: Actions

const reference = (label, placeholder, more) => ({ label, placeholder, mono: true, ...more });
const stored = verb => ({ items }) => `${verb} ${items.map(image => `\`${shortImage(image.name)}\``).join(', ')}.`;
const AS_TAR = { 'Content-Type': 'application/x-tar' };

const pull = action({
  label: 'Pull', title: 'Pull an image', submit: 'Pull', icon: 'save', kind: 'primary', test: 'pull', endpoint: 'POST /v1/images/pull', renew: 'images',
  text: 'Pulls the image to this node now. A deploy pulls images automatically.',
  fields: () => ownHints({ image: reference('Image', 'nginx:1.27'), owner: ownerField() }), view: () => transfers('pulls', 'Pulling'),
  done: image => stored('Pulled')({ items: [image] }), command: values => ['image', 'pull', values.image, ownerFlag(values.owner)],
});

const importArchive = action({
  label: 'Import', title: 'Import images', submit: 'Import', icon: 'upload', test: 'import', endpoint: 'POST /v1/images/import', renew: 'images',
  fields: () => ownHints({ file: { label: 'Archive', widget: 'file', required: true, hint: 'From `docker save` or in the OCI format. It may be compressed with gzip or zstd.' },
    name: reference('Name', 'the name in the archive'), owner: ownerField('the whole cluster') }),
  body: values => values.file, headers: () => AS_TAR, done: stored('Imported'),
  command: values => ['image', 'import', values.file.name, flags({ name: values.name }), ownerFlag(values.owner)], example: { values: { file: { name: 'shop.tar' } } },
});

/** The log of the last build from this page. */
let buildLog = [];

/** Follows a build's events, and returns its images. */
async function followBuild(answer) {
  const reader = answer.body.getReader(), decoder = new TextDecoder();
  for (let rest = '', piece = await reader.read(); !piece.done; piece = await reader.read()) {
    const lines = (rest + decoder.decode(piece.value, { stream: true })).split('\n');
    rest = lines.pop();
    for (const { log, images: built, error } of lines.filter(Boolean).map(line => JSON.parse(line))) {
      if (error) throw errorWithAdvice(error.detail, error);
      if (built) return built;
      if (log) buildLog = [...buildLog.slice(1 - BUILD_LINES), bare(log).trimEnd()];
    }
    drawSoon();
  }
  throw new Error('The connection ended before the build, so the build was cancelled.');
}

const isFrom = (...sources) => values => sources.includes(values.from);
const pairs = map => Object.entries(map ?? {}).map(([name, value]) => `${name}=${value}`);
const pathIn = file => file.webkitRelativePath.replace(/^[^/]*/, 'context');

const build = action({
  label: 'Build', title: 'Build an image', submit: 'Build', test: 'build', wide: true, endpoint: 'POST /v1/images/build', renew: 'images',
  values() { buildLog = []; },
  fields: () => ({
    image: reference('Name and tag', 'shop:1.4', { required: true, short: true }),
    from: { label: 'Build from', value: 'folder', short: true, options: [['folder', 'A folder'], ['git', 'A git repository'], ['text', 'A Dockerfile alone']] },
    folder: { label: 'Folder', widget: 'folder', required: true, when: isFrom('folder'), hint: 'All its files are uploaded. The build then applies `.dockerignore`.' },
    url: reference('Repository', 'https://example.com/shop.git#main:folder', { required: true, when: isFrom('git') }),
    text: { label: 'Dockerfile', widget: 'area', upload: true, required: true, when: isFrom('text'), placeholder: 'FROM alpine' },
    file: reference('Path of the Dockerfile', 'Dockerfile', { advanced: true, short: true, when: isFrom('folder', 'git') }), target: { label: 'Target stage', advanced: true, short: true },
    args: { label: 'Build arguments', widget: 'map', add: 'Add argument', advanced: true }, labels: { label: 'Labels', widget: 'map', add: 'Add label', advanced: true },
    no_cache: { label: 'Do not use the build cache', widget: 'check', advanced: true }, pull: { label: 'Pull newer base images', widget: 'check', advanced: true }, owner: ownerField(),
  }),
  view: () => buildLog.length > 0 && h('pre.output', { key: 'log', tabindex: '0', role: 'log', 'aria-label': 'Build log', 'data-test': 'build-log', made: node => node.scrollIntoView({ block: 'nearest' }) }, h('span', buildLog.join('\n'))),
  async run({ image, folder, url, text, file, target, args, labels, no_cache, pull: pulls }, _, request) {
    buildLog = ['Uploading…'];
    draw();
    const description = { image, context: url ?? 'context', dockerfile: file && (url ? file : `context/${file}`), target, args: pairs(args), labels: pairs(labels), no_cache, pull: pulls };
    const files = text ? [['context/Dockerfile', new Blob([text])]] : (folder ?? []).map(each => [pathIn(each), each]);
    return followBuild(await request({ stream: true, headers: AS_TAR, body: await pack([['hivemind-build.json', new Blob([JSON.stringify(description)])], ...files]) }));
  },
  done: stored('Built'),
  command: values => ['build', flags({ tag: values.image, file: values.file, target: values.target, 'build-arg': values.args, label: values.labels, 'no-cache': values.no_cache, pull: values.pull }),
    ownerFlag(values.owner), values.url ?? '.'],
});

const ofImage = { renew: 'images', query: (_, image) => ({ owner: ownerOf(image), namespace: undefined }), body: ({ target }, image) => ({ image: image.name, target }) };

const tag = action({
  ...ofImage, label: 'Tag', title: image => `Tag ${shortImage(image.name)}`, submit: 'Tag', test: 'tag', endpoint: 'POST /v1/images/tag',
  fields: { target: reference('New name', 'shop:stable', { hint: 'The image also keeps its present name. Another image with the new name loses it.' }) },
  done: image => stored('Tagged')({ items: [image] }), command: ({ target }, image) => ['image', 'tag', image.name, target, ownerFlag(ownerOf(image))],
});

const push = action({
  ...ofImage, label: 'Push', title: image => `Push ${shortImage(image.name)}`, submit: 'Push', icon: 'upload', test: 'push', endpoint: 'POST /v1/images/push',
  fields: { target: reference('Destination', 'registry.example.com/shop:1.4', { required: true, hint: 'The push uses the stored login to that registry, and replaces a tag that exists there.' }) },
  values: image => ({ target: image.name }), view: () => transfers('pushes', 'Pushing'),
  done: pushed => `Pushed \`${pushed.name}\` (${bytes(pushed.sent_bytes)} sent).`, command: ({ target }, image) => ['image', 'push', image.name, target, ownerFlag(ownerOf(image))],
});

const remove = action({
  ...deletion, title: image => `Delete ${shortImage(image.name)}?`, endpoint: 'DELETE /v1/images', renew: 'images',
  loses: 'The image is deleted from this node. An imported or built image cannot be pulled again.', query: (_, image) => ({ name: image.name, owner: ownerOf(image), namespace: undefined }),
  done: goesTo('#/images'), command: (_, image) => ['image', 'rm', image.name, ownerFlag(ownerOf(image))],
});

const isLocal = item => item.is_imported || item.is_built;
const prunable = ({ unused, imported }) => unused.filter(item => imported || !isLocal(item));

function summary(items) {
  const caches = items.filter(item => item.kind === 'build_cache').length, size = items.reduce((sum, item) => sum + item.size_bytes, 0);
  return `${plural(items.length - caches, 'image')}${caches ? ` and ${plural(caches, 'build cache')}` : ''} (${bytes(size)})`;
}

export const prune = action({
  label: 'Prune', title: 'Prune unused images and build cache?', submit: 'Delete', test: 'prune', wide: true, endpoint: 'POST /v1/system/prune', renew: 'images',
  values: async () => ({ unused: (await get('/v1/system/prune', { build_cache: true, all: true })).items }),
  fields: { imported: { label: 'Also delete imported and built images, which cannot be pulled again', widget: 'check', when: values => values.unused.some(isLocal) } },
  view: values => (prunable(values).length ? small(['Name', 'Node', 'Size'], prunable(values).slice(0, SHOWN).map(item => ({ key: `${item.node}/${item.namespace}/${item.name}`,
    cells: [item.kind === 'image' ? h('code', shortImage(item.name)) : `Build cache ${item.name}`, item.node, bytes(item.size_bytes)] })), 'Unused data') : h('p.dim', 'Nothing to delete.')),
  loses: (_, values) => `${values.unused ? summary(prunable(values)) : 'The images and caches'} will be deleted. No app needs them, now or for a rollback.`,
  body: values => ({ items: prunable(values), all: Boolean(values.imported) }),
  done({ items }) {
    const left = items.filter(item => item.refusal), gone = items.filter(item => !item.refusal);
    if (left.length) tell(`Cannot delete ${summary(left)}: ${left[0].refusal}`, { tone: 'bad' });
    return `Deleted ${summary(gone)}.`;
  },
  command: values => ['system', 'prune', flags({ all: values.imported })],
});

const download = image => attempt('save-image', async () => {
  const answer = await send('GET', '/v1/images/archive', { query: { name: image.name, owner: ownerOf(image) } });
  save(await answer.blob(), `${shortImage(image.name).replace(/[^\w.-]+/g, '_')}.tar`);
});

// MARK: Views

export function imageList() {
  const found = images();
  return [imageTabs('images'), refused(found.error), outdatedNote(), can('GET /v1/images/pulls') && transfers('pulls', 'Pulling'), table({
    id: 'images', label: 'Images', ...tableItems(found), keyOf, href: imageLink, sort: 'size', down: true,
    words: image => [image.name, image.namespace, image.digest],
    columns: [
      linkColumn(imageLink, { name: 'Image', width: 'minmax(160px, 3fr)', class: 'mono',
        cell: image => [h('a', { href: imageLink(image), title: image.name }, shortImage(image.name)), image.namespace && h('small', image.namespace)] }),
      { id: 'used', name: 'Used by', width: 'minmax(120px, 2fr)', by: image => users(image).length, cell: image => appLinks(users(image).slice(0, 3)) },
      { id: 'size', name: 'Size', width: '100px', narrow: '84px', class: 'number', by: image => image.size_bytes, format: bytes },
      { id: 'made', name: 'Created', width: '110px', by: image => image.created_at, format: when },
    ],
    tools: [h('span.dim', known.status && `On ${known.status.node}`), buttons([prune, build, importArchive, pull])],
  })];
}

const detailFacts = details => [
  h('h3', 'Configuration'), facts([['Platform', details.platform], details.entrypoint?.length > 0 && ['Entrypoint', h('code', join(details.entrypoint))], details.command?.length > 0 && ['Command', h('code', join(details.command))],
    ['User', details.user || null], details.ports?.length > 0 && ['Ports', details.ports.join(', ')], details.volumes?.length > 0 && ['Volumes', details.volumes.join(', ')]]),
  details.history?.length > 0 && h('section', h('h3', 'History'), small(['Step', 'Size'], details.history.map((step, index) => ({ key: index, cells: [h('span.wrap.mono', step.created_by ?? step.comment), bytes(step.size_bytes)] })), 'History'))];

export function imageView(owner, name) {
  const found = images(), image = found.value?.items.find(other => other.name === name && (other.namespace ?? '-') === owner);
  if (!image) return { title: shortImage(name), body: found.value ? empty(`This node has no image \`${name}\`.`, anchor('#/images', 'All images')) : refused(found.error) || waiting() };
  const details = need(`image/${owner}/${name}`, () => get('/v1/images/details', { name, owner: ownerOf(image) }), { stamp: image.digest });
  return {
    title: shortImage(name), label: `Image ${name}`,
    tools: [buttons([tag, push], image), can('GET /v1/images/archive') && button('Download', { icon: 'save', busy: 'save-image', 'data-test': 'save-image', onclick: () => download(image) }), remove.button(image, ICON_ONLY)],
    body: h('div.pad', facts([['Name', h('code', name)], ['Digest', h('code', image.digest)], ['Size', bytes(image.size_bytes)], ['Created', when(image.created_at)], ['Namespace', image.namespace],
      ['Used by', users(image).length ? appLinks(users(image)) : 'none']]), imageScan(image), loaded(details, detailFacts)),
  };
}
