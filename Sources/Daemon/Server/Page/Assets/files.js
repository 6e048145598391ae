// SPDX-License-Identifier: Apache-2.0
// What is in a volume: looked at, and downloaded.
import { at, get } from './api.js';
import { draw, h } from './dom.js';
import { attempt, button, empty, refused, save, small, waiting } from './parts.js';
import { follow } from './shell.js';
import { all, isRead, may, need } from './state.js';
import { Member } from './tar.js';
import { bytes, count, prose, when } from './words.js';

/** The directory that is open, by volume. */
const opened = new Map();
const BATCH = 16 << 20;

/** All files as one archive, or the one at `path`. */
const download = (volume, path) => attempt(`download/${volume.namespace}/${volume.name}`, async () => {
  // Browsers keep what is in a blob on disk.
  let kept = new Blob(), pieces = [], size = 0;
  const keep = part => {
    pieces.push(part);
    size += part.length;
    if (size < BATCH) return;
    kept = new Blob([kept, ...pieces]);
    pieces = [];
    size = 0;
  };
  const member = path && new Member(path, keep);
  await follow(at('volumes', volume, 'files'), { query: { namespace: volume.namespace, to: 'read', ...(path && { freeze: false }) } }, part => (member ? member.take(part) : keep(part)), { isRaw: true });
  if (member && !member.isDone) throw new Error(`\`${path}\` no longer exists.`);
  // Of a kind that has no ending of its own, or `note` would become `note.txt`.
  save(new Blob([kept, ...pieces], { type: 'application/octet-stream' }), path ? path.split('/').at(-1) : `${volume.name}.tar`);
});

export const volumeLink = volume => `#/volumes/${encodeURIComponent(volume.namespace)}/${encodeURIComponent(volume.name)}`;

/** Whether a mount names that volume; `{replica}` stands for a number. */
const isOf = (mount, volume) => mount.type === 'volume' && (mount.source === volume.name || [...volume.name.matchAll(/(?=(\d+))/g)].some(([, digits]) => mount.source.replaceAll('{replica}', digits) === volume.name));

/** The volumes of an app, one at a time. `link(name)` leads to another one. */
export function appFiles(app, name, link) {
  const mounts = app.services.flatMap(service => service.spec.mounts ?? []);
  const volumes = all('volume').filter(volume => volume.namespace === app.namespace && mounts.some(mount => isOf(mount, volume))).sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  if (!volumes.length) return isRead('volume') ? empty('This app has no volumes.', h('p.dim', prose('To access other files of a replica, use its shell or `hivemind cp`.'))) : waiting();
  const volume = volumes.find(other => other.name === name) ?? volumes[0], places = [...new Set(mounts.filter(mount => isOf(mount, volume)).map(mount => mount.target))];
  return h('div.pad', volumes.length > 1 && h('select', { 'aria-label': 'Volume', value: volume.name, onchange: event => { location.hash = link(event.target.value); } }, volumes.map(other => h('option', { key: other.name, value: other.name }, other.name))),
    h('p', { 'data-test': 'mounted' }, 'Volume ', h('a', { href: volumeLink(volume) }, volume.name), ' is mounted at ', h('code', places.join(', ')), '.'), files(volume));
}

/** A part of the view of a volume, and of an app. */
export function files(volume) {
  const key = `${volume.namespace}/${volume.name}`, path = opened.get(key) ?? '/', parts = path.split('/').filter(Boolean), busy = `download/${key}`;
  const found = need(`files/${key}${path}`, () => get(at('volumes', volume, 'files'), { namespace: volume.namespace, path, consistency: 'local' }), { every: 15_000 });
  const go = names => { opened.set(key, `/${names.join('/')}`); draw(); };
  const place = name => [...parts, name].join('/');
  return h('section', { 'data-test': 'files' }, h('header.split', h('h3', 'Files'), may('operator') && button('Download all', { icon: 'save', kind: 'quiet', busy, 'data-test': 'download-all', onclick: () => download(volume) })),
    parts.length > 0 && h('p.mono', h('button.text', { type: 'button', onclick: () => go([]) }, volume.name), parts.map((name, index) => [' / ', index === parts.length - 1 ? h('b', name) : h('button.text', { key: index, type: 'button', onclick: () => go(parts.slice(0, index + 1)) }, name)])),
    // It is on no node before an app has used it.
    found.error?.status === 409 ? h('p.dim', prose(found.error.message)) : refused(found.error), !found.value && !found.error && waiting(),
    found.value && (found.value.items.length ? small(['Name', 'Size', 'Modified', ''], found.value.items.map(file => ({ key: file.name, cells: [
      file.kind === 'directory' ? h('button.text', { type: 'button', 'data-test': 'directory-of-volume', onclick: () => go([...parts, file.name]) }, `${file.name}/`) : h('span.mono', file.name), file.kind === 'file' ? bytes(file.size_bytes) : file.kind === 'directory' ? '' : file.kind, when(file.modified_at),
      file.kind === 'file' && may('operator') && h('span.tools', button(`Download ${file.name}`, { icon: 'save', bare: true, kind: 'quiet', busy, 'data-test': 'download', onclick: () => download(volume, place(file.name)) }))] })), { label: `Files in ${path}` }) : h('p.dim', 'This directory is empty.')),
    found.value?.count > found.value?.items.length && h('p.dim', `Showing the first ${count(found.value.items.length)} of ${count(found.value.count)}.`));
}
