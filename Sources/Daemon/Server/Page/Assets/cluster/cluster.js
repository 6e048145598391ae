// SPDX-License-Identifier: Apache-2.0
// Pages about the whole cluster: its backup and restore, its upgrade, and its state.
import { action, commandOn, flags, inNamespace, millisecondsText } from '../actions/action.js';
import { appAnchor } from '../apps/apps.js';
import { at, fieldError, get, ifMissing } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, can, keyOf, need, one } from '../base/state.js';
import { bytes, moment, plural, prose, span, state, when } from '../base/words.js';
import { bucketFlags, bucketOf, chosenKeep, createsField, keepField, keysOf, PUT_SECRET, storeKeysCommand, targetFields, targetValues } from '../data/buckets.js';
import { busyNote, copyable, facts, headerBar, namespaceTag, note, proseNote, refused, save, small, why } from '../widgets/parts.js';
import { buttons, CREATED_COLUMN, live, loaded, section } from '../widgets/views.js';
import { membership, nodeTabs, recoveryCode } from './membership.js';

const orNull = path => get(path).catch(ifMissing(null));
const tones = { done: 'good', failed: 'bad', skipped: 'idle', waiting: 'idle' };
const stateOf = word => state({ tone: tones[word] ?? 'busy', word });
const reasonOf = ({ reason }) => reason && h('span.wrap', prose(reason.message));

// MARK: The recovery code

const CONFIRM_CODE = 'POST /v1/cluster/recovery-code/confirm';

export const confirmCode = action({
  label: 'Confirm the recovery code', submit: 'Confirm', test: 'confirm-code', endpoint: CONFIRM_CODE, renew: ['/v1/cluster/recovery-code', 'risks', 'findings'], done: 'The recovery code is correct.',
  text: 'No backup can be restored onto new nodes without this code. Enter it from the place where you keep it, outside the cluster.',
  fields: { recovery_code: { label: 'Recovery code', widget: 'secret', required: true, hint: '', test: 'code' } }, command: () => ['cluster', 'recovery-code', 'confirm'],
});

export const showCode = action({
  label: 'Show the recovery code', submit: 'Show', test: 'show-code', endpoint: 'POST /v1/cluster/recovery-code/show', text: 'Anyone who has this code and a backup can read all secrets of the cluster.',
  result: view => [h('p', 'Store this code outside the cluster, and not with the backups. Then confirm it.'), copyable(view.recovery_code, 'recovery-code'), h('div.tools', confirmCode.button())],
  command: () => ['cluster', 'recovery-code', 'show'],
});

function codeView() {
  const code = can(CONFIRM_CODE) && live('/v1/cluster/recovery-code').value;
  return code && h('section', { key: 'code', 'data-test': 'code-state' }, headerBar(h('h2', 'Recovery code'), buttons([confirmCode, showCode])),
    code.confirmed_at ? h('p.dim', 'Confirmed ', when(code.confirmed_at), code.confirmed_by && ` by ${code.confirmed_by}`, '.')
      : proseNote('warn', 'The recovery code has not been confirmed. Without it, no backup can be restored onto new nodes.'));
}

// MARK: Backup

const backingUp = { endpoint: 'PUT /v1/cluster/backup', renew: ['cluster-backup', '/v1/cluster/backup', 'risks'] };
const isOn = view => view && !view.rule.is_off;

export const configure = action({
  ...backingUp, label: view => (isOn(view) ? 'Edit' : 'Set up backups'), title: 'Cluster backup', submit: 'Save and back up', test: 'cluster-backup-settings', edits: true, sometimes: [PUT_SECRET], example: { current: {} },
  text: 'Backs up the state, the secrets, local images, volumes and databases to one target, encrypted.',
  values: (_, current) => ({ ...targetValues(current?.rule?.target.url, current?.rule?.target), schedule: current?.rule ? current.rule.schedule : '0 3 * * *', keep: chosenKeep(current?.rule), zone: current?.rule?.zone }),
  fields: { ...targetFields({ hint: '`s3://BUCKET/PREFIX`, `restic:` followed by a repository, or a directory that every node has mounted.' }), creates: { ...createsField, label: 'Create the target if it does not exist', when: undefined },
    schedule: { label: 'Schedule', mono: true, short: true, placeholder: 'only now', hint: '`0 3 * * *` is every day at 03:00.' }, keep: { ...keepField('Backups to keep'), when: values => values.schedule },
    zone: { label: 'Time zone', placeholder: 'UTC', hint: '', advanced: true, when: values => values.schedule }, take_over: { label: 'Take over a target that another cluster owns', hint: '', advanced: true } },
  async run(values, _, request) {
    const { to: url, endpoint, region, schedule, keep, zone, creates, take_over } = values, name = (await bucketOf(values, request))?.credentials;
    return request({ body: { target: { url, endpoint, region }, credentials: name && { namespace: 'default', name }, schedule, keep, zone, creates, take_over, now: true } });
  },
  result: view => [h('p', 'The first backup has started.'), view.recovery_code ? [recoveryCode(view.recovery_code), h('div.tools', confirmCode.button())] : codeView()],
  command: values => [storeKeysCommand(values), 'cluster', 'backup',
    flags({ to: values.to, ...bucketFlags(values), schedule: values.schedule, keep: values.keep, zone: values.zone, init: values.creates, 'take-over': values.take_over, now: true })],
});

const isIdle = view => isOn(view) && !(view.run && !view.run.finished_at);
export const backUp = action({ ...backingUp, label: 'Back up now', icon: 'save', test: 'back-up', when: isIdle, body: () => ({ now: true }), done: 'The backup has started.', command: () => ['cluster', 'backup', '--now'] });
export const testBackup = action({ ...backingUp, label: 'Test', icon: 'check', test: 'test-backup', endpoint: 'POST /v1/cluster/backup/test', when: isIdle, done: 'The test has started.', command: () => ['cluster', 'backup', '--test'] });
const turnOff = action({
  ...backingUp, label: 'Turn off', title: 'Turn off the cluster\'s backups?', test: 'end-backups', endpoint: 'DELETE /v1/cluster/backup', when: isOn,
  loses: 'Later changes cannot be restored. The existing backups stay.', command: () => ['cluster', 'backup', '--off'],
});

const isChoice = piece => ['volume', 'host path'].includes(piece.kind);
const exclude = action({
  ...backingUp, label: 'Exclude', title: volume => `Leave ${volume.name} out of the cluster's backups?`, test: 'exclude', endpoint: 'PUT /v1/cluster/backup/exclusions/{name}',
  when: piece => isChoice(piece) && piece.status !== 'skipped', loses: 'A restore of the cluster will not bring back this data.', command: commandOn('cluster', 'backup', 'exclude'),
});
const include = action({
  ...backingUp, label: 'Include', title: volume => `Back up ${volume.name} with the cluster?`, test: 'include', endpoint: 'DELETE /v1/cluster/backup/exclusions/{name}',
  when: piece => isChoice(piece) && (piece.status === 'skipped' || piece.reason?.code === 'stopped'), text: 'The next backup of the cluster includes this data.', command: commandOn('cluster', 'backup', 'include'),
});

/** A volume's piece is named `NAMESPACE/NAME`, or only `NAME` in the default namespace. */
const pieceRow = piece => ({ ...piece, kind: piece.host_path ? 'host path' : piece.kind, id: `${piece.kind}/${piece.name}`, title: piece.name,
  ...piece.host_path ? { namespace: 'default' } : { name: piece.name.split('/').at(-1), namespace: piece.name.split('/').at(-2) ?? 'default' } });

function runNote({ run }) {
  if (!run) return null;
  const failed = run.pieces.filter(piece => piece.status === 'failed'), kind = run.is_test ? 'test' : 'backup';
  if (!run.finished_at) return busyNote(`The ${kind} is running: ${run.pieces.filter(piece => piece.status !== 'pending').length} of ${plural(run.pieces.length, 'piece')} done.`);
  return failed.length ? failed.map(piece => why({ ...piece.reason, message: `The ${kind} of ${pieceRow(piece).kind} \`${piece.name}\` failed: ${piece.reason?.message}` }, 'bad')) : note('good', h('p', `The ${kind} succeeded (`, when(run.finished_at), ').'));
}

const backupView = view => [
  h('section', { 'data-test': 'cluster-backup' }, headerBar(h('h2', 'Backup'), buttons([configure, backUp, testBackup, turnOff], view)), !isOn(view) && proseNote('warn', 'The cluster is not backed up.'),
    view && [why(view.failure, 'bad'), why(view.test_failure, 'bad'), runNote(view), facts([['Target', h('code', view.rule.target.url)], isOn(view) && ['Schedule', view.rule.schedule ? h('code', view.rule.schedule) : 'none'],
      view.next_at && ['Next backup', when(view.next_at)], ['Newest state', when(view.backups[0]?.at)], ['Backups of the state', view.backups.length], ['Last test', when(view.tested_at)]])]),
  view && codeView(),
  contents(view?.pieces.map(pieceRow) ?? [])];

const piecesView = (items, more) => section({ items, rowActions: [exclude, include], ...more,
  columns: [['Name', piece => piece.title], ['Kind', piece => piece.kind], ['Status', piece => [stateOf(piece.status), reasonOf(piece)]], ['Backed up', piece => when(piece.at)], ['Size', piece => bytes(piece.bytes)]] });

/** The data comes first. Images are many, and matter only if their backup fails. */
function contents(pieces) {
  const isRoutine = piece => piece.kind === 'image' && piece.status !== 'failed', images = pieces.filter(isRoutine);
  return pieces.length > 0 && [piecesView(pieces.filter(piece => !isRoutine(piece)), { title: 'Contents', test: 'pieces', none: 'No volumes or databases.' }),
    images.length > 0 && h('details', { key: 'images' }, h('summary', `Images (${images.length})`), piecesView(images, { label: 'Images' }))];
}

// MARK: Restore

/** The name of the restore that the page follows. */
let followed = 'cluster';

const gapNote = ({ name, gap_seconds: gap, to_time: time }) => gap > 0 && note('warn', h('p', { 'data-test': 'gap' }, prose(`The data of \`${name}\` is from times that are ${span(gap)} apart, so its parts may not match.`),
  time && ` To make this gap as small as possible, choose the point in time ${moment(time)}. That loses the later writes and deploys.`));

function restoreItems(view) {
  const isRoutine = item => item.kind === 'image' && item.state !== 'failed', images = view.items.filter(isRoutine);
  return [why(view.reason, 'bad'), view.apps?.map(gapNote), view.notes.map(message => why({ message }, 'idle')), itemTable(view.items.filter(item => !isRoutine(item)), 'Restored items'),
    images.length > 0 && h('details', h('summary', `Images (${images.length})`), itemTable(images, 'Restored images'))];
}

const itemTable = (items, label) => items.length > 0 && small(['Name', 'Kind', 'Status', 'Data from'], items.map(item => ({
  key: `${item.kind}/${item.namespace}/${item.name}`, cells: [[item.name, namespaceTag(item)], item.kind, [stateOf(item.state), reasonOf(item)], moment(item.data_at)] })), label);

const restore = action({
  label: 'Restore', icon: 'undo', title: 'Restore from a cluster backup', submit: 'Restore', wide: true, test: 'restore-cluster', endpoint: 'POST /v1/cluster/restores', renew: ['cluster-restore', 'cluster-backup'],
  values: view => ({ ...targetValues(view?.rule?.target.url, view?.rule?.target), scope: all('app').length ? 'app' : 'cluster' }),
  fields: {
    scope: { label: 'What to restore', required: true, options: [['cluster', 'Everything (this cluster must be empty)'], ['app', 'A copy of one app, into another namespace']] },
    app: { label: 'App', required: true, short: true, hint: '', when: values => values.scope === 'app' }, namespace: { label: 'Its namespace', placeholder: 'default', short: true, when: values => values.scope === 'app' },
    into_namespace: { label: 'Namespace of the copy', required: true, short: true, hint: '', when: values => values.scope === 'app' },
    ...targetFields({ label: 'Target of the backup' }), recovery_code: { label: 'Recovery code', widget: 'secret', required: true, hint: 'Of the cluster that made the backup.' },
    to_time: { label: 'Point in time', widget: 'time', hint: 'In your time zone. Leave it empty for the newest backup.' }, backup: { label: 'ID of a backup of the state', mono: true, placeholder: 'the newest', hint: '', advanced: true },
    force: { label: 'Restore although the old cluster seems to be running', hint: '', advanced: true },
  },
  loses: (_, { scope }) => scope === 'cluster' && 'This cluster takes over the target. If the old cluster still runs, it can no longer back up there.',
  run(values, _, request) {
    const { to: from, recovery_code, credentials, endpoint, region, backup, to_time, app, into_namespace, force } = values;
    return request({ query: { dry_run: undefined }, body: { from, recovery_code, credentials, keys: keysOf(values), endpoint, region, backup, to_time, app, into_namespace, force, dry_run: request.isDryRun } });
  },
  preview: view => [h('p', `The state comes from the backup of ${moment(view.backup.at)}.`), restoreItems(view)], done: view => { followed = view.name; },
  command: values => ['cluster', 'restore', flags({ from: values.to, 'recovery-code-file': 'recovery-code.txt', credentials: values.credentials, 'credentials-file': keysOf(values) && 'keys.txt', endpoint: values.endpoint,
    region: values.region, backup: values.backup, 'to-time': values.to_time, app: values.app, 'into-namespace': values.into_namespace, force: values.force }), inNamespace(values)],
});

const undelete = action({
  label: 'Bring back', icon: 'undo', title: app => `Bring back ${app.name}`, submit: 'Restore', wide: true, test: 'undelete', endpoint: 'POST /v1/cluster/restores', renew: ['cluster-restore', 'cluster-backup'],
  text: 'The app returns from its last backup, with its data, secrets, domains, schedules and git source.',
  fields: { to_time: { label: 'Point in time', widget: 'time', hint: 'In your time zone. Leave it empty for the newest data.' } },
  run: ({ to_time }, app, request) => request({ query: { namespace: app.namespace, dry_run: undefined }, body: { app: app.name, to_time, dry_run: request.isDryRun } }),
  preview: view => [h('p', `The app comes from the backup of ${moment(view.backup.at)}.`), restoreItems(view)],
  done(view, _, app) {
    returning = { name: view.name, app };
    location.hash = '#/deleted';
  },
  command: ({ to_time }, app) => ['cluster', 'restore', flags({ app: app.name, 'to-time': to_time }), inNamespace(app)],
});

let returning = null;
const readBackup = () => need('cluster-backup', () => orNull('/v1/cluster/backup'), { every: 3000 });
const readRestore = name => need(`cluster-restore/${name}`, () => orNull(at('cluster/restores', name)), { every: 2000 });

const restoreNote = (view, success) => (view.state === 'running' ? busyNote('The restore is running. You can close this page.')
  : note(tones[view.state], h('p', view.state === 'done' ? success() : 'The restore failed. Start it again to resume it.')));

function returnView({ name, app }) {
  const { value: view, error } = readRestore(name), found = one('app', keyOf(app));
  if (view?.state === 'done' && !found) return null;
  return h('section', { key: 'returning', 'data-test': 'returning' }, h('h2', `Restore of ${app.name}`), refused(error), view && [
    restoreNote(view, () => [appAnchor(app), ' is back.']),
    view.state === 'failed' && h('div.tools', undelete.button(app)), restoreItems(view)]);
}

export const deletedPage = () => h('div.page', loaded(readBackup(), view => section({
  title: 'Deleted apps', heading: 'h1', test: 'deleted-apps', items: view?.deleted_apps ?? [], rowActions: [undelete], text: 'The backups of the cluster still have these apps.',
  none: view ? 'No backup has a deleted app.' : 'The cluster is not backed up, so a deleted app cannot be brought back.',
  columns: [['App', app => [h('b', app.name), namespaceTag(app)]], ['Deleted', app => when(app.deleted_at)], ['Last backup', app => when(app.at)]] })), returning && returnView(returning));

function backupPage() {
  const found = readBackup();
  const { value: view, error } = readRestore(followed);
  return [loaded(found, backupView), h('section', { 'data-test': 'cluster-restore' }, h('header.split', h('h2', 'Restore'), restore.button(found.value)), refused(error),
    !view ? h('p.dim', 'Restore a lost cluster onto an empty one, or a copy of one app for a drill.') : [restoreNote(view, () => `Restored the backup of ${moment(view.backup.at)}.`), restoreItems(view)])];
}

// MARK: Upgrade

const ADD_PACKAGE = 'POST /v1/cluster/upgrade/packages';
const isUpgrading = view => view.run?.state === 'running';

const upgrade = action({
  label: 'Upgrade', icon: 'upload', kind: 'primary', title: 'Upgrade all nodes', submit: 'Start', test: 'upgrade', endpoint: 'POST /v1/cluster/upgrade', also: [ADD_PACKAGE], when: view => !isUpgrading(view), renew: 'upgrade',
  text: 'Every node tests the package, and a snapshot is saved. The nodes then restart one at a time, and containers keep running. A node that fails rolls back, and the upgrade stops.',
  fields: { files: { label: 'Packages', widget: 'files', required: true, errorOf: 'packages', hint: 'A `.deb` or `.tar.gz` file for each architecture.' },
    checksums: { label: 'SHA-256 checksums', widget: 'area', rows: 2, upload: true, errorOf: 'sha256', check: text => !checksumsIn(text).length && 'Enter 64 hexadecimal digits for each package.',
      hint: 'Such as the content of `SHA256SUMS`. Packages are not signed and run as root, so get it from a source that you trust.' },
    dry_run: { label: 'Only test the packages', hint: '' }, timeout_milliseconds: { label: 'Time for each new daemon to become healthy', placeholder: '30s', hint: '', advanced: true } },
  async run({ files, checksums, dry_run, timeout_milliseconds }, _, request) {
    const packages = [];
    for (const file of files) {
      const { sha256 } = await request({ endpoint: ADD_PACKAGE, body: file });
      if (checksums && !checksumsIn(checksums).includes(sha256)) throw fieldError('checksums', `\`${file.name}\` has another checksum. Download it again; nothing was changed.`);
      packages.push(sha256);
    }
    return request({ query: { dry_run: undefined }, body: { packages, dry_run, timeout_milliseconds } });
  },
  command: values => ['cluster', 'upgrade', values.files.map(file => file.name), flags({ sha256: checksumsIn(values.checksums).length === values.files.length && checksumsIn(values.checksums),
    timeout: millisecondsText(values.timeout_milliseconds), 'dry-run': values.dry_run })],
});

function checksumsIn(text = '') { return text.toLowerCase().match(/\b[0-9a-f]{64}\b/g) ?? []; }

const stopUpgrade = action({
  label: 'Stop', title: 'Stop the upgrade?', test: 'stop-upgrade', endpoint: 'DELETE /v1/cluster/upgrade', when: isUpgrading, renew: 'upgrade',
  text: 'A node that is restarting still finishes or rolls back. Upgraded nodes keep the new version. Start the upgrade again to continue.', noCommand: 'The CLI runs an upgrade itself, and Ctrl-C stops it.',
});

function outcome({ state: now, dry_run: isTest, error, hint, actions, result }) {
  if (now === 'running') return busyNote(`The ${isTest ? 'test' : 'upgrade'} is running. You can close this page.`);
  if (now !== 'done') return why(now === 'failed' ? { message: error, hint, actions } : { message: 'The upgrade was stopped.' }, now === 'failed' ? 'bad' : 'warn');
  const changed = result.nodes.filter(node => node.status !== 'unchanged');
  return note('good', h('p', changed.length ? `${isTest ? 'The package passed its test on' : 'Upgraded'} ${plural(changed.length, 'node')} (version ${changed[0].version}).` : 'All nodes already run this package.',
    !isTest && changed.length > 0 && ' Reload the page to get the new web UI.'));
}

const nodeProgress = ({ report, state: now }) => state(!report ? { tone: 'warn', word: 'Not responding' } : report.phase !== 'idle' ? { tone: 'busy', word: report.phase === 'preparing' ? 'Testing' : 'Restarting' }
  : report.failure ? { tone: 'bad', word: 'Rolled back' } : report.fault || now !== 'ready' ? { tone: 'warn', word: 'Not healthy' } : { tone: 'good', word: 'Ready' });

const upgradePage = () => loaded(need('upgrade', () => get('/v1/cluster/upgrade'), { every: 1500 }), view => [
  section({ title: 'Versions', text: `The cluster's feature level is ${view.feature_level}.`, test: 'versions', items: view.nodes, actions: [stopUpgrade, upgrade], subject: view,
    columns: [['Node', node => [h('b', node.name), node.name === view.leader && h('small', 'leader')]], ['Version', node => node.version], ['Architecture', node => node.report?.architecture ?? '–'], ['State', nodeProgress]] }),
  view.run && h('section', { 'data-test': 'upgrade-run' }, h('h2', 'Latest upgrade'), outcome(view.run), h('p.dim', 'Started ', when(view.run.started_at), ` on ${view.run.node}.`), h('div', view.run.notes.map(text => h('p.wrap', prose(text)))))]);

// MARK: State

const saveSnapshot = action({ label: 'Save a snapshot', icon: 'plus', test: 'save-snapshot', endpoint: 'POST /v1/snapshots', renew: '/v1/snapshots', done: 'Saved a snapshot.', command: () => ['cluster', 'backup', 'snapshot', 'create'] });

const downloadState = action({
  label: 'Download the state', icon: 'save', submit: 'Download', test: 'download-state', endpoint: 'POST /v1/backup',
  text: 'The file has the cluster\'s state, without volumes and images. `hivemind admin restore` reads it, and needs the recovery code for the secrets.',
  run: async (_, __, request) => save(await (await request({ stream: true })).blob(), 'cluster.backup'), command: () => ['cluster', 'backup', 'export', 'cluster.backup'],
});

const query = action({
  label: 'Query the state', submit: 'Run', wide: true, test: 'query', endpoint: 'POST /v1/query',
  fields: { sql: { label: 'SQL', widget: 'area', required: true, placeholder: 'SELECT name, address FROM nodes', hint: 'The query can only read.' } },
  result: ({ columns, rows, truncated }) => [small(columns, rows.slice(0, 500).map((row, key) => ({ key, cells: row.map(cell => String(cell ?? 'NULL')) })), 'Result'),
    (truncated || rows.length > 500) && h('p.dim', 'These are only the first rows.')],
  command: values => ['query', values.sql],
});

const statePage = () => section({
  title: 'Snapshots on this node', text: 'A snapshot has the cluster\'s state, without the data of volumes.', test: 'snapshots', path: '/v1/snapshots', key: item => item.path, actions: [query, downloadState, saveSnapshot],
  columns: [CREATED_COLUMN, ['Kind', item => item.kind], ['Size', item => bytes(item.bytes)], ['File', item => h('span.wrap.mono', item.path)]],
});

export function clusterPage(tab) {
  const pages = { membership, backup: backupPage, upgrade: upgradePage, state: statePage }, here = Object.hasOwn(pages, tab) ? tab : 'backup';
  return [here !== 'backup' && nodeTabs(here), h('div.page', { key: here }, h('h1.unseen', 'Cluster'), pages[here]())];
}
