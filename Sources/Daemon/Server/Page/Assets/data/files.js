// SPDX-License-Identifier: Apache-2.0
// The files of a volume: browse, download, upload, edit and delete.
import { action, commandOn, inNamespace, raw, then } from '../actions/action.js';
import { at, errorWithAdvice, fieldError, get, getObject } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { download, follow, mayCopy } from '../base/session.js';
import { all, can, isRead, keyOf, known, need } from '../base/state.js';
import { Member } from '../base/tar.js';
import { bytes, count, plural, prose, when } from '../base/words.js';
import { anchor, empty, ICON_ONLY, loadState, objectLink, small, waiting } from '../widgets/parts.js';
import { buttons } from '../widgets/views.js';

const EDITABLE_BYTES = 1 << 20;
/** The open directory of each volume. */
const opened = new Map();

export const volumeLink = volume => objectLink('volumes', volume);

// The subject of these actions is the volume with the `path` of a file or directory in it.
const shared = { renew: ['files/', 'volume/'], when: mayCopy, example: { subject: { name: 'data', namespace: 'shop', path: 'conf/app.ini' }, current: { data: '' } } };
const lastName = path => path.split('/').at(-1);
const inside = (folder, name) => [folder, name].filter(Boolean).join('/');
const putCommand = (volume, path, file = lastName(path)) => ['volume', 'put-file', volume.name, path, file, inNamespace(volume)];
const contentOf = ({ data }) => Uint8Array.from(atob(data), letter => letter.charCodeAt(0));
const READ = 'POST /v1/volumes/{name}/files', WRITE = 'PUT /v1/volumes/{name}/file';

const downloadAll = action({
  ...shared, label: 'Download all', icon: 'save', kind: 'quiet', test: 'download-all', endpoint: READ,
  run: (_, volume, request) => download(`${volume.name}.tar`, async keep => follow(await request({ query: { to: 'read' } }), keep)),
  command: commandOn('volume', 'backup'),
});

const downloadFile = action({
  ...shared, label: ({ path }) => `Download ${lastName(path)}`, icon: 'save', test: 'download', endpoint: READ, when: ({ file }) => file.kind === 'file' && mayCopy(),
  run: (_, { name, namespace, path, file }, request) => download(file.name, async keep => {
    if (file.size_bytes <= EDITABLE_BYTES) return keep(contentOf(await get(at('volumes', name, 'file'), { namespace, path })));
    const member = new Member(path, keep);
    await follow(await request({ query: { to: 'read', freeze: false } }), piece => member.take(piece));
    if (!member.isDone) throw new Error(`\`${path}\` no longer exists.`);
    return undefined;
  }),
  command: (_, volume) => ['volume', 'backup', volume.name, '-', inNamespace(volume), raw('| tar -x'), `./${volume.path}`],
});

const upload = action({
  ...shared, label: 'Upload', icon: 'upload', kind: 'quiet', title: 'Upload files', submit: 'Upload', test: 'upload', endpoint: WRITE, values: ({ path }) => ({ folder: path }),
  fields: { files: { label: 'Files', widget: 'files', required: true }, folder: { label: 'Directory', mono: true, placeholder: '/', hint: 'A missing directory is created.', errorOf: 'path' },
    replaces: { label: 'Replace files that have the same name', widget: 'check' } },
  async run({ files: chosen, folder, replaces }, _, request) {
    const taken = [];
    for (const file of chosen) {
      await request({ query: { path: inside(folder, file.name) }, body: file, headers: !replaces && { 'If-None-Match': '*' } })
        .catch(error => { if (error.status !== 412) throw error; taken.push(`\`${file.name}\``); });
    }
    if (taken.length) throw fieldError('replaces', `Not uploaded, because the name is in use: ${taken.join(', ')}`);
  },
  done: (_, values) => `Uploaded ${plural(values.files.length, 'file')}.`,
  command: (values, volume) => values.files.map((file, index) => [index > 0 && then, putCommand(volume, inside(values.folder, file.name), file.name)]),
});

const languageOf = path => (/\.ya?ml$/.test(path) ? 'yaml' : path.endsWith('.json') ? 'json' : 'text');
const textField = path => ({ label: 'Content', widget: 'area', language: languageOf(path), rows: 18, test: 'content' });

function textOf(current) {
  if (!current) throw new Error('This file no longer exists.');
  try {
    if (!contentOf(current).includes(0)) return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(contentOf(current));
  } catch { /* It is not UTF-8. */ }
  throw errorWithAdvice('This file is not text.', { hint: 'Download it, and upload the new version.' });
}

const newFile = action({
  ...shared, label: 'New file', icon: 'plus', kind: 'quiet', test: 'new-file', wide: true, endpoint: WRITE, creates: true,
  fields: { file: { label: 'Name', required: true, mono: true, errorOf: 'path' }, text: textField('') },
  query: (values, { path }) => ({ path: inside(path, values.file) }), body: ({ text = '' }) => new Blob([text]), command: (values, volume) => putCommand(volume, inside(volume.path, values.file)),
});

const editFile = action({
  ...shared, label: ({ path }) => `Edit ${lastName(path)}`, icon: 'edit', test: 'edit-file', wide: true, endpoint: WRITE, edits: true,
  when: ({ file }) => file.kind === 'file' && file.size_bytes <= EDITABLE_BYTES && mayCopy(), text: 'The volume\'s apps keep running. Restart them if they read this file only at their start.',
  values: (_, current) => ({ text: textOf(current) }), fields: ({ path }) => ({ text: textField(path) }), query: (_, { path }) => ({ path }),
  // The editor ends all lines with LF.
  body: ({ text = '' }, _, current) => new Blob([textOf(current).includes('\r\n') ? text.replace(/\r?\n/g, '\r\n') : text]),
  done: (_, __, { path }) => `Saved \`${path}\`.`, command: (_, volume) => putCommand(volume, volume.path),
});

const deleteFile = action({
  ...shared, label: ({ path }) => `Delete ${lastName(path)}`, submit: 'Delete', icon: 'delete', test: 'delete-file', endpoint: 'DELETE /v1/volumes/{name}/file', query: (_, { path }) => ({ path }),
  loses: ({ name, path, file }) => `\`${path}\` is deleted from volume \`${name}\` for good.${file.kind === 'directory' ? ' A directory must be empty.' : ''}`,
  command: (_, volume) => ['volume', 'rm-file', volume.name, volume.path, inNamespace(volume)],
});

/** Whether a mount names that volume; `{replica}` stands for a number. */
const isOf = (mount, volume) => mount.type === 'volume' && (mount.source === volume.name || [...volume.name.matchAll(/(?=(\d+))/g)].some(([, digits]) => mount.source.replaceAll('{replica}', digits) === volume.name));

/** The volumes of an app, one at a time. `link(name)` leads to another one. */
export function appFiles(app, name, link) {
  const mounts = app.services.flatMap(service => service.spec.mounts ?? []);
  const volumes = all('volume').filter(volume => volume.namespace === app.namespace && mounts.some(mount => isOf(mount, volume))).sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  if (!volumes.length) return isRead('volume') ? empty('This app has no volumes.', h('p.dim', prose('To access other files of a replica, use its shell or `hivemind cp`.'))) : waiting();
  const volume = volumes.find(other => other.name === name) ?? volumes[0], places = [...new Set(mounts.filter(mount => isOf(mount, volume)).map(mount => mount.target))];
  return h('div.pad', volumes.length > 1 && h('select', { 'aria-label': 'Volume', value: volume.name, onchange: event => { location.hash = link(event.target.value); } }, volumes.map(other => h('option', { key: other.name, value: other.name }, other.name))),
    h('p', { 'data-test': 'mounted' }, 'Volume ', anchor(volumeLink(volume), volume.name), ' is mounted at ', h('code', places.join(', ')), '.'), files(volume));
}

/** A part of the view of a volume, and of an app. */
export function files(volume) {
  if (!can('GET /v1/volumes/{name}/files') || known.me.without?.includes('secret')) return null;
  const key = keyOf(volume), path = opened.get(key) ?? '', parts = path.split('/').filter(Boolean);
  const found = need(`files/${key}/${path}`, () => getObject('volumes', volume, 'files', { path, consistency: 'local' }), { every: 15_000 });
  const go = (label, names, props) => h('button.text', { type: 'button', onclick: () => { opened.set(key, names.join('/')); draw(); }, ...props }, label);
  const row = file => ({ key: file.name, 'data-row': file.name, cells: [
    file.kind === 'directory' ? go(`${file.name}/`, [...parts, file.name], { 'data-test': 'directory-of-volume' }) : h('span.mono', file.name),
    { file: bytes(file.size_bytes), directory: '' }[file.kind] ?? file.kind, when(file.modified_at),
    h('span.tools', buttons([editFile, downloadFile, deleteFile], { ...volume, id: `${volume.name}/${file.name}`, file, path: inside(path, file.name) }, ICON_ONLY))] });
  return h('section', { 'data-test': 'files' }, h('header.split', h('h3', 'Files'), found.value && h('div.tools', buttons([newFile, upload, downloadAll], { ...volume, path }))),
    parts.length > 0 && h('p.mono', go(volume.name, []), parts.map((name, index) => [' / ', index === parts.length - 1 ? h('b', name) : go(name, parts.slice(0, index + 1), { key: index })])),
    // A volume is on no node until an app has used it.
    found.error?.status === 409 ? h('p.dim', prose(found.error.message)) : loadState(found),
    found.value && (found.value.items.length ? small(['Name', 'Size', 'Modified', ''], found.value.items.map(row), `Files in /${path}`) : h('p.dim', 'This directory is empty.')),
    found.value?.count > found.value?.items.length && h('p.dim', `Showing the first ${count(found.value.items.length)} of ${count(found.value.count)}.`));
}
