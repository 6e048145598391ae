// SPDX-License-Identifier: Apache-2.0
// The backups of a volume: schedules, single backups, tests and restores.
import { action, flags, inNamespace, ownName, then } from '../actions/action.js';
import { at, errorWithAdvice, getObject, ifMissing } from '../base/api.js';
import { h } from '../base/dom.js';
import { followLines, inBackground, isWorking, mayCopy, progress } from '../base/session.js';
import { can, keyOf, need, one, renew } from '../base/state.js';
import { bytes, moment, plural, when } from '../base/words.js';
import { headerBar, note, refused, why } from '../widgets/parts.js';
import { buttons, live, section } from '../widgets/views.js';
import { bucketFlags, bucketOf, chosenKeep, createsField, keepField, PUT_SECRET, storeKeysCommand, targetFields, targetValues } from './buckets.js';

export const workKey = volume => `backups/${keyOf(volume)}`;
/** The backups that this page has made, until the cluster lists them. */
const made = new Map();

// The subject of these actions is the volume, with the `rule` or the backup `file` of a row.
const example = { subject: { name: 'data', namespace: 'shop', used_by: [], rule: { directory: '/mnt', schedule: '@daily' }, file: { path: '/mnt/a.tar', data_id: 'abc' } } };
const isIdle = volume => mayCopy() && !isWorking(workKey(volume));
const shared = { renew: 'backups/', when: isIdle, example };
const command = (volume, given, ...words) => ['volume', 'backup', volume.name, words, flags(given), inNamespace(volume)];

function work(volume, label, run, done) {
  inBackground(workKey(volume), label, count => run(count).finally(() => ['backups/', 'volume/', 'files/', 'risks'].forEach(renew)), done);
}

const placeFields = to => targetFields({ test: 'directory', placeholder: '/mnt/backup', hint: 'A directory on the volume\'s node (preferably on another disk), `s3://BUCKET/PREFIX`, or `restic:` followed by a repository.', ...to });
const orderFields = { ...placeFields(), creates: createsField,
  before: { label: 'Command before the backup', mono: true, advanced: true, hint: 'Runs in the app\'s container.' }, after: { label: 'Command after the backup', mono: true, advanced: true, hint: '' },
  freeze: { label: 'Freeze running apps for a consistent copy', advanced: true, hint: '', placeholder: 'Yes (default)', options: [[true, 'Yes'], [false, 'No']] } };
const orderValues = ({ rule }) => ({ ...targetValues(rule?.directory, rule?.bucket), before: rule?.before, after: rule?.after, freeze: rule?.freeze });
const orderOf = async (values, request) => ({ directory: values.to, bucket: await bucketOf(values, request), creates: values.creates, before: values.before, after: values.after, freeze: values.freeze });
const orderFlags = values => ({ to: values.to, ...bucketFlags(values), init: values.creates, before: values.before, after: values.after, freeze: values.freeze, 'no-freeze': values.freeze === false });

export const backUp = action({
  ...shared, label: 'Back up now', icon: 'save', title: volume => `Back up ${volume.name}`, submit: 'Back up', test: 'back-up', formTest: 'backup-form',
  endpoint: 'POST /v1/volumes/{name}/backups', sometimes: [PUT_SECRET], fields: orderFields, values: orderValues,
  async run(values, volume, request) {
    const session = await request({ body: await orderOf(values, request) });
    work(volume, 'Backing up', async count => {
      const { file, reason } = JSON.parse(await followLines(session, count));
      made.set(keyOf(volume), [file, ...made.get(keyOf(volume)) ?? []]);
      if (reason) throw errorWithAdvice(reason.message, reason);
    }, `Backed up \`${volume.name}\`.`);
  },
  command: (values, volume) => [storeKeysCommand(values, volume), command(volume, orderFlags(values))],
});

const END_SCHEDULE = 'DELETE /v1/volumes/{name}/backups';
const isOwnRule = ({ rule }) => !rule.bucket?.cluster && mayCopy();
const scheduling = {
  ...shared, title: volume => `Backup schedule of ${volume.name}`, formTest: 'backup-rule-form', endpoint: 'PUT /v1/volumes/{name}/backups', sometimes: [PUT_SECRET, END_SCHEDULE], edits: true,
  values(volume, current) {
    const rule = current?.schedules?.find(other => other.rule.directory === volume.rule?.directory)?.rule;
    return { ...orderValues({ rule }), schedule: rule?.schedule ?? '0 3 * * *', keep: chosenKeep(rule), zone: rule?.zone, test_schedule: rule?.test_schedule };
  },
  fields: { ...orderFields, schedule: { label: 'Schedule', mono: true, short: true, hint: '`0 3 * * *` is every day at 03:00.' }, keep: keepField('Backups to keep'),
    zone: { label: 'Time zone', placeholder: 'UTC', advanced: true, hint: '' }, test_schedule: { label: 'Schedule of test restores', mono: true, placeholder: 'never', advanced: true, hint: '' } },
  async run(values, { rule }, request) {
    const { schedule, keep, zone, test_schedule } = values, saved = await request({ body: { ...await orderOf(values, request), schedule, keep, keep_only: Boolean(keep), zone, test_schedule } });
    // A new destination adds a schedule, but this form changes one.
    if (rule && rule.directory !== values.to && saved.replaced?.directory !== rule.directory) await request({ endpoint: END_SCHEDULE, query: { to: rule.directory } });
  },
  done: (_, __, volume) => `Backup schedule of \`${volume.name}\` saved.`,
  command: (values, volume) => [storeKeysCommand(values, volume), command(volume, { schedule: values.schedule, keep: values.keep, zone: values.zone, 'test-schedule': values.test_schedule, ...orderFlags(values) }),
    volume.rule && volume.rule.directory !== values.to && [then, command(volume, { off: true, to: volume.rule.directory })]],
};
export const addSchedule = action({ ...scheduling, label: 'Add a schedule', icon: 'plus', test: 'schedule-backups' });
const editSchedule = action({ ...scheduling, label: 'Edit', test: 'edit-schedule', when: isOwnRule });

const endSchedule = action({
  ...shared, label: 'Delete', title: 'Delete this backup schedule?', test: 'delete-schedule', endpoint: END_SCHEDULE, when: isOwnRule, query: (_, { rule }) => ({ to: rule.directory }),
  loses: ({ name, rule }) => `\`${name}\` is no longer backed up to \`${rule.directory}\`. The existing backups stay.`, command: (_, volume) => command(volume, { off: true, to: volume.rule.directory }),
});

const RESTORE = 'POST /v1/volumes/{name}/restore', REPLACE_FILES = 'POST /v1/volumes/{name}/files';
const replaced = (volume, source) => `All files in \`${volume.name}\` are replaced with those of ${source}.${
  volume.used_by.length && !volume.lost ? ` ${volume.used_by.map(name => `\`${name}\``).join(', ')} will be stopped during the restore.` : ''}`;
const restoreCommand = (volume, given, ...words) => ['volume', 'restore', volume.name, words, flags({ ...given, stop: !volume.lost }), inNamespace(volume)];
const restored = (volume, session, input) => work(volume, 'Restoring', count => followLines(session, count, input), `Restored \`${volume.name}\` from the backup.`);

const restoreBackup = action({
  ...shared, label: 'Restore', title: volume => `Restore ${volume.name}?`, test: 'restore', endpoint: RESTORE, loses: volume => replaced(volume, `the backup from ${moment(volume.file.at)}`),
  run: async (_, volume, request) => restored(volume, await request({ body: { from: volume.file.path, stop: true } })), command: (_, volume) => restoreCommand(volume, { from: volume.file.path }),
});

/** The backup that the restore is sure to reach, and a newer one that may have died with its node. */
function lossOf(volume) {
  const files = live(at('volumes', volume, 'backups'), { namespace: volume.namespace, consistency: 'local' }).value?.files ?? [];
  const newestFirst = files.toSorted((first, second) => second.at.localeCompare(first.at)), [newest] = newestFirst;
  const latest = newestFirst.find(file => !/^(restic:)?\//.test(file.path) || one('node', file.node)?.state === 'ready');
  return newest && note('warn', h('p', { 'data-test': 'latest-backup' }, latest && `The latest backup is from ${moment(latest.at)}. Later writes are lost. `,
    newest !== latest && `A backup from ${moment(newest.at)} is in a directory on ${newest.node}. It is used only if another node can read that directory.`));
}

export const restoreOther = action({
  ...shared, label: 'Restore from…', icon: 'undo', title: volume => `Restore ${volume.name}`, submit: 'Restore', test: 'restore-other', endpoint: RESTORE, sometimes: [PUT_SECRET, REPLACE_FILES],
  values: () => ({ ...targetValues(), origin: 'latest' }),
  fields: volume => ({
    origin: { label: 'Restore from', required: true, options: [['latest', 'Its latest backup'], ['place', 'A directory, bucket or repository'], ['file', 'A tar file on this computer'], ...volume.lost ? [['empty', 'Nothing: start it empty']] : []] },
    file: { label: 'Tar file', widget: 'file', required: true, hint: 'It may be compressed with gzip or zstd.', when: values => values.origin === 'file' },
    ...placeFields({ label: 'Location', hint: 'A backup, or a place whose latest backup is restored.', when: values => values.origin === 'place' }),
    node: volume.lost && { label: 'New node', pick: 'node', placeholder: 'Let the cluster choose', hint: '' },
  }),
  view: ({ origin }, volume) => volume.lost && origin === 'latest' && lossOf(volume),
  loses: (volume, { origin }) => (origin === 'empty' ? `\`${volume.name}\` gives up its lost data. Its backups stay.` : replaced(volume, origin === 'file' ? 'the file' : 'the backup')),
  async run(values, volume, request) {
    const from = { file: '-', place: values.to }[values.origin] ?? values.origin;
    const session = await request(values.file && volume.node && !volume.lost ? { endpoint: REPLACE_FILES, query: { to: 'write', stop: true } }
      : { body: { from, bucket: await bucketOf(values, request), node: values.node, stop: true } });
    restored(volume, session, values.file);
  },
  command: (values, volume) => [storeKeysCommand(values, volume),
    restoreCommand(volume, { from: values.origin === 'latest' ? 'latest' : values.to, empty: values.origin === 'empty', node: values.node, ...bucketFlags(values) }, values.file?.name)],
});

const testBackup = action({
  ...shared, label: 'Test', test: 'test-backup', endpoint: RESTORE, done: 'The test has started.', when: volume => isIdle(volume) && !volume.lost,
  async run(_, volume, request) {
    const session = await request({ body: { from: volume.file.path, test: true } });
    work(volume, 'Testing the backup', async count => {
      const { reason } = JSON.parse(await followLines(session, count));
      if (reason) throw errorWithAdvice(reason.message, reason);
    }, 'The backup can be restored.');
  },
  command: (_, volume) => command(volume, { test: true }, volume.file.path),
});

const deleteOldData = action({
  ...shared, label: 'Delete', title: 'Delete the backups of this earlier data?', test: 'delete-backups', endpoint: 'DELETE /v1/volumes/{name}/backups/files',
  when: ({ file, data_id }) => file.data_id && data_id && file.data_id !== data_id, query: (_, { file }) => ({ data_id: file.data_id }), confirm: ownName,
  loses: ({ file }) => `The volume now has other data. All backups with the data ID \`${file.data_id}\` are deleted from all targets for good.`,
  done: ({ items }, _, volume) => { made.delete(keyOf(volume)); return `Deleted ${plural(items.length, 'backup')}.`; }, command: (_, volume) => command(volume, { 'delete-data': volume.file.data_id }),
});

/** A part of the volume's view. */
export function backups(volume) {
  if (!can('GET /v1/volumes/{name}/backups')) return null;
  const read = () => getObject('volumes', volume, 'backups', { look: true, consistency: 'local' }).catch(ifMissing({}));
  const found = need(workKey(volume), read, { every: 30_000 }), { files: listed = [], faults = [], schedules = [] } = found.value ?? {};
  const files = [...(made.get(keyOf(volume)) ?? []).filter(file => !listed.some(other => other.path === file.path)), ...listed], { proof } = volume;
  return h('section', { 'data-test': 'backups' },
    headerBar(h('h3', 'Backups'), buttons([addSchedule, restoreOther], volume), !volume.lost && backUp.button({ ...volume, rule: schedules.find(isOwnRule)?.rule })),
    progress(workKey(volume)), refused(found.error), faults.map(fault => why(fault)), schedules.map(({ reason }) => why(reason, 'bad')),
    proof && (why(proof.reason, 'bad') || note('good', h('p', 'A backup passed its test (', when(proof.at), ').'))),
    schedules.length > 0 && section({ label: 'Schedules', test: 'schedules', items: schedules.map(({ rule, next_at, last_at }) => ({ ...volume, rule, next_at, last_at })), key: ({ rule }) => rule.directory, rowActions: [editSchedule, endSchedule],
      columns: [['Schedule', ({ rule }) => [h('code', rule.schedule), rule.bucket?.cluster && h('small', 'of the cluster'), rule.declared && h('small', 'from its Compose file')]],
        ['Destination', ({ rule }) => h('span.wrap.mono', rule.directory)], ['Next', row => when(row.next_at)], ['Last', row => when(row.last_at)]] }),
    found.value && section({ label: 'Backups', items: files.map(file => ({ ...volume, id: file.path, file })), rowActions: [restoreBackup, testBackup, deleteOldData],
      none: 'No backups found. Store backups on another disk so that they survive a disk failure.',
      columns: [['Created', ({ file }) => when(file.at)], ['File', ({ file }) => [h('span.wrap.mono', file.path), file.node && h('small', file.node)]], ['Size', ({ file }) => bytes(file.bytes)]] }));
}
