// SPDX-License-Identifier: Apache-2.0
// Volumes: their list, and the view of one with its move and its standby.
import { action, addition, deletion, flags, inNamespace, inOwnNamespace, namespaceChoice, ownName, secondsText } from '../actions/action.js';
import { appsByName } from '../apps/apps.js';
import { at, get, getObject, ifMissing } from '../base/api.js';
import { h } from '../base/dom.js';
import { followLines, inBackground, isWorking, mayCopy } from '../base/session.js';
import { all, forget, isRead, keep, keyOf, need, one } from '../base/state.js';
import { bytes, moment, span, state, when } from '../base/words.js';
import { nodeLink } from '../cluster/usage.js';
import { anchor, busyNote, empty, facts, headerBar, note, why } from '../widgets/parts.js';
import { linkColumn, table, USED_BY } from '../widgets/table.js';
import { buttons, notFound } from '../widgets/views.js';
import { backups, workKey } from './backups.js';
import { files, volumeLink } from './files.js';
import { backupCell, riskOf, standbyOf, standbys } from './risks.js';

const verb = (word, volume, ...rest) => ['volume', word, volume.name, rest, inNamespace(volume)];
const otherNodes = (_, volume) => all('node').map(node => node.name).filter(name => name !== volume.node).sort();
const hasOtherNodes = () => all('node').length > 1;
const newName = { label: 'New name', required: true, test: 'new-name', errorOf: 'name', check: (name, volume) => name === volume.name && 'Enter another name.' };

const create = action({
  label: 'New volume', ...addition, submit: 'Create', test: 'new-volume', formTest: 'volume-form', endpoint: 'PUT /v1/volumes/{name}', creates: true,
  text: 'The volume is created on the node where an app first uses it. Apps also create the volumes that they mount.', values: inOwnNamespace,
  fields: { name: { label: 'Name', placeholder: 'data' }, namespace: namespaceChoice },
  done: volume => keep('volume', volume), command: values => verb('create', values),
});

const rename = action({
  label: 'Rename', title: volume => `Rename ${volume.name}`, submit: 'Rename', test: 'rename', endpoint: 'POST /v1/volumes/{name}/rename',
  text: 'Apps that mount the volume keep using it under the new name.', fields: { next: newName }, values: volume => ({ next: volume.name }), body: ({ next }) => ({ name: next }),
  done(renamed, _, volume) {
    forget('volume', keyOf(volume));
    keep('volume', renamed);
    location.hash = volumeLink(renamed);
  },
  command: (values, volume) => verb('rename', volume, values.next),
});

const clone = action({
  label: 'Clone', icon: 'copy', title: volume => `Clone ${volume.name}`, submit: 'Clone', test: 'clone', endpoint: 'POST /v1/volumes/{name}/clone', when: volume => mayCopy() && !volume.lost && !isWorking(workKey(volume)),
  text: 'All files are copied to a new volume.', fields: { next: newName, to: { label: 'Node', pick: 'node', placeholder: 'The same node', hint: '', when: hasOtherNodes } },
  async run({ next, to }, volume, request) {
    const session = await request({ body: { name: next, to } });
    inBackground(workKey(volume), 'Cloning', count => followLines(session, count), `Cloned \`${volume.name}\` to \`${next}\`.`);
  },
  command: (values, volume) => verb('clone', volume, values.next, flags({ to: values.to })),
});

export const move = action({
  label: 'Move', icon: 'leave', title: volume => `Move ${volume.name}`, submit: 'Move', test: 'move', endpoint: 'POST /v1/volumes/{name}/move', when: volume => hasOtherNodes() && !volume.lost, renew: 'move/',
  text: 'Apps keep running while the files are copied, then restart on the new node after a short downtime. Other volumes of the same replicas move too.',
  fields: { to: { label: 'Destination node', required: true, options: otherNodes, hint: '' } },
  done: (_, values, volume) => `Moving \`${volume.name}\` to \`${values.to}\`.`, command: (values, volume) => verb('move', volume, flags({ to: values.to })),
});

const cancelMove = action({
  label: 'Cancel move', title: volume => `Cancel the move of ${volume.name}?`, test: 'cancel-move', endpoint: 'DELETE /v1/volumes/{name}/move', renew: 'move/',
  text: 'The volume stays on its node, and the partial copy is deleted.', command: (_, volume) => verb('move', volume, '--cancel'),
});

const remove = action({
  ...deletion, title: volume => `Delete volume ${volume.name}?`, endpoint: 'DELETE /v1/volumes/{name}',
  loses: 'All data in the volume is permanently deleted. Its backups are kept.', confirm: ownName,
  done: (_, __, volume) => { forget('volume', keyOf(volume)); location.hash = '#/volumes'; }, command: (_, volume) => verb('delete', volume),
});

// MARK: Standbys

// The age of a copy changes without an event.
const copyAge = status => (status.age_seconds === undefined ? 'no copy yet' : `${span(status.age_seconds)} old`);
const standbyState = ({ status }) => state({ tone: status.reason ? 'warn' : status.state === 'current' ? 'good' : 'busy', word: [status.node, copyAge(status)].filter(Boolean).join(', ') });

export const setStandby = action({
  label: volume => (standbyOf(volume) ? 'Edit' : 'Set up a standby'), title: volume => `Standby of ${volume.name}`, test: 'set-standby', endpoint: 'PUT /v1/volumes/{name}/standby', edits: true, renew: 'standbys',
  when: volume => !volume.lost, text: 'Another node keeps a copy of the volume. A failover loses the writes since the last copy.',
  values: (_, current) => ({ every_seconds: current?.rule?.every_seconds ?? 60, failover: current?.rule?.failover ?? 'manual', node: current?.rule?.node }),
  fields: { every_seconds: 'Time between copies', failover: { label: 'When the volume\'s node is lost', required: true, options: [['manual', 'Wait for me to fail over'], ['auto', 'Fail over automatically']] },
    node: { label: 'Node for the copy', options: otherNodes, placeholder: 'Let the cluster choose', hint: '' } },
  command: (values, volume) => verb('standby', volume, flags({ every: secondsText(values.every_seconds), failover: values.failover, node: values.node, 'any-node': !values.node })),
});

const syncStandby = action({ label: 'Copy now', icon: 'restart', test: 'sync-standby', endpoint: 'POST /v1/volumes/{name}/standby/sync', renew: 'standbys',
  when: volume => standbyOf(volume) && !volume.lost, done: 'Updating the standby copy.', command: (_, volume) => verb('standby', volume, '--now') });

const endStandby = action({
  label: 'Turn off', title: volume => `Turn off the standby of ${volume.name}?`, test: 'end-standby', endpoint: 'DELETE /v1/volumes/{name}/standby', renew: 'standbys',
  when: volume => standbyOf(volume)?.inherited === false && !volume.lost, loses: 'The copy on the other node is deleted.', command: (_, volume) => verb('standby', volume, '--off'),
});

export const failOver = action({
  label: 'Fail over', kind: 'primary', title: volume => `Fail over ${volume.name}?`, test: 'fail-over', endpoint: 'POST /v1/volumes/{name}/failover', renew: ['standbys', 'volume/'],
  when: volume => volume.lost && standbyOf(volume)?.status.copied_at,
  loses: volume => `The copy on \`${standbyOf(volume)?.status.node}\` becomes the volume, and its apps start there. It lacks all writes since ${moment(standbyOf(volume)?.status.copied_at)}. If \`${volume.node}\` returns, it keeps its files as an old copy.`,
  command: (_, volume) => verb('failover', volume),
});

function standby(volume) {
  const found = standbyOf(volume);
  if (!found && !hasOtherNodes()) return null;
  return h('section', { 'data-test': 'standby' }, headerBar(h('h3', 'Standby'), buttons([failOver, syncStandby, setStandby, endStandby], volume)),
    !found ? h('p.dim', 'No other node has a copy of this volume.') : [why(found.failure ?? found.status.reason), found.syncing && busyNote('Copying…'),
      facts([['Copy', standbyState(found)], ['Copied', `every ${span(found.status.every_seconds)}`], ['Failover', found.status.failover === 'auto' ? 'automatic' : 'manual'],
        found.group.length > 1 && ['Copied together', found.group.join(', ')], found.last_failover && ['Last failover', when(found.last_failover.at), `, from ${found.last_failover.from}`]])]);
}

// MARK: Views

const users = volume => appsByName(volume.used_by, volume.namespace);

export const volumeList = () => [table({
  id: 'volumes', label: 'Volumes', items: all('volume'), isRead: isRead('volume'), keyOf, href: volumeLink,
  words: volume => [volume.name, volume.namespace, volume.node, ...volume.used_by],
  chips: [{ id: 'free', name: 'Unused', fits: volume => !volume.used_by.length }],
  columns: [
    linkColumn(volumeLink),
    { ...USED_BY, by: volume => volume.used_by[0] ?? '~', cell: users },
    { id: 'node', name: 'Node', width: '130px', by: volume => volume.node },
    { id: 'backup', name: 'Backup', width: '150px', narrow: '110px', by: volume => riskOf(volume)?.if_all_die.seconds ?? Infinity, cell: backupCell },
    ...(standbys().length ? [{ id: 'standby', name: 'Standby', width: '190px', by: volume => standbyOf(volume)?.status.age_seconds ?? -1, cell: volume => (standbyOf(volume) ? standbyState(standbyOf(volume)) : h('span.dim', 'none')) }] : []),
    { id: 'made', name: 'Created', width: '110px', by: volume => volume.created_at, format: when },
  ],
  tools: create.button(), none: empty('No volumes yet.', h('p.dim', 'Apps create the volumes that they mount.')),
})];

const phases = { copying: 'Copying files while the apps run', finishing: 'Apps stopped, copying the last changes', starting: 'Starting the apps on the new node', returning: 'The apps did not become healthy on the new node, rolling back', cleaning: 'Deleting the unused copy' };

function moveNote(volume) {
  if (!hasOtherNodes()) return null;
  const read = () => getObject('volumes', volume, 'move', { consistency: 'local' }).catch(ifMissing(null));
  const now = need(`move/${keyOf(volume)}`, read, { every: 4000 }).value;
  if (now?.phase === 'failed') return Date.now() - new Date(now.changed_at) < 86_400_000 && why(now.reason && { ...now.reason, message: `The volume was not moved: ${now.reason.message}` });
  return phases[now?.phase] && note('busy', h('p', { role: 'status' }, `${phases[now.phase]}: from ${now.from} to ${now.to}, ${bytes(now.copied_bytes)} of ${bytes(now.total_bytes)}.`),
    ['copying', 'finishing', 'starting'].includes(now.phase) && h('div.tools', cancelMove.button(volume)));
}

export function volumeView(namespace, name) {
  const listed = one('volume', `${namespace}/${name}`);
  if (!listed) return notFound('volume', 'Volume', name);
  // The loss of a volume's node is no event of the volume.
  const stamp = `${listed.node}/${one('node', listed.node)?.state}`;
  const measured = need(`volume/${namespace}/${name}`, () => get(at('volumes', name), { namespace, consistency: 'local' }), { every: 20_000, stamp }).value;
  const volume = { ...listed, lost: measured?.lost, proof: measured?.proof, data_id: measured?.data_id }, isUsed = volume.used_by.length > 0;
  return {
    title: name, label: `Volume ${name}`, head: state(volume.lost ? { tone: 'bad', word: 'Lost' } : isUsed ? { tone: 'good', word: 'In use' } : { tone: 'idle', word: 'Unused' }),
    tools: [buttons([rename, clone, move], volume), remove.button(volume, isUsed ? { disabled: true, title: 'In use by an app' } : {})],
    body: h('div.pad', why(volume.lost, 'bad'), moveNote(volume),
      facts([['Size', measured ? bytes(measured.used_bytes) : 'measuring…'], volume.size_bytes > 0 && ['Size limit', bytes(volume.size_bytes)], ['Used by', users(volume)],
        volume.node && ['Node', anchor(nodeLink(volume.node), volume.node)], volume.path && ['Path on the node', h('code', volume.path)], ['Created', when(volume.created_at)]]),
      !volume.lost && files(volume), standby(volume), backups(volume)),
  };
}
