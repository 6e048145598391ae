// SPDX-License-Identifier: Apache-2.0
// PostgreSQL databases: their members, connections, backups and upgrades.
import { action, addition, coresText, deletion, fileTextField, flags, inNamespace, inOwnNamespace, namespaceChoice, ownName, secondsText, sizeText } from '../actions/action.js';
import { appLink, appLinks } from '../apps/apps.js';
import { at, fieldError, get } from '../base/api.js';
import { h } from '../base/dom.js';
import { download, follow, inBackground, isWorking, mayCopy, progress } from '../base/session.js';
import { all, can, keyOf, need, one, ownNamespace } from '../base/state.js';
import { bytes, capitalised, findService, moment, shortImage, span, state, when } from '../base/words.js';
import { nodeLink } from '../cluster/usage.js';
import { gitNotice } from '../deploy/plan.js';
import { anchor, busyNote, copyable, facts, headerBar, namespaceTag, note, objectLink, pageLink, proseNote, refused, why } from '../widgets/parts.js';
import { buttons, detailPage, listPage, section } from '../widgets/views.js';
import { bucketFlags, bucketOf, chosenKeep, DEFAULT_KEEP, keepField, keysOf, PUT_SECRET, storeKeysCommand, targetFields, targetValues } from './buckets.js';

const PROGRAM = ['/.hivemind/bin/python3', '-m', 'replica'], PIECE_BYTES = 1 << 20, DEFAULT_REPLICAS = 3;
const tones = { healthy: 'good', starting: 'busy', degraded: 'warn', unavailable: 'bad' };
const status = database => state({ tone: tones[database.status] ?? 'idle', word: capitalised(database.status) });
const link = database => objectLink('databases', database);
const appOf = (database, name = database.app) => one('app', `${database.namespace}/${name}`);
const primaryOf = database => database.members.find(member => member.role === 'primary');
const isUpgrading = ({ upgrade }) => Boolean(upgrade) && !['finished', 'failed'].includes(upgrade.phase);
const hasTarget = database => Boolean(database.backup || database.targets?.length);
const workKey = database => `database/${keyOf(database)}`;
const verb = (word, database, ...rest) => ['database', word, database.name, rest, inNamespace(database)];
const shared = { renew: 'databases', example: { subject: { name: 'db', namespace: 'shop', app: 'db', secret: 'db.url', members: [], member: 'db.2' } } };

export const create = action({
  ...shared, label: 'New database', ...addition, test: 'new-database', submit: 'Create', endpoint: 'PUT /v1/databases/{name}', creates: true,
  text: 'A PostgreSQL database with automatic failover. Its passwords are generated and stored as secrets.',
  values: () => ({ namespace: ownNamespace(), replicas: Math.min(DEFAULT_REPLICAS, all('node').length || 1), synchronous: true }),
  fields: {
    name: { label: 'Name', placeholder: 'db' }, namespace: namespaceChoice,
    replicas: { label: 'Replicas', required: true, hint: 'Including the primary. With three, the database survives the loss of a node.' },
    image: { label: 'Image', mono: true, placeholder: 'default', hint: 'Any image with PostgreSQL 13 or later, such as `postgres:18`.' },
    synchronous: { label: 'Wait for a standby at each commit', advanced: true, hint: 'Otherwise a failover can lose the last commits.' },
    user: { label: 'Superuser', placeholder: 'postgres', advanced: true, short: true }, database: { label: 'SQL database', placeholder: 'the superuser\'s name', advanced: true, short: true },
    'resources.cpu_millis': { label: 'CPU limit', advanced: true }, 'resources.memory_bytes': { label: 'Memory limit', advanced: true },
    port: { label: 'Publish on port', widget: 'integer', min: 1, max: 65_535, placeholder: 'not published', advanced: true, errorOf: 'ports' },
    settings: { label: 'PostgreSQL parameters', advanced: true, item: { placeholder: 'max_connections=200', mono: true } },
    constraints: { label: 'Placement constraints', advanced: true, item: { placeholder: 'node.labels.disk==ssd', mono: true } },
  },
  body: ({ image, replicas, synchronous, user, database, resources, port, settings, constraints }) => (
    { image, replicas, synchronous, user, database, resources, settings, constraints, ports: port && [{ host_port: port, container_port: 5432, protocol: 'tcp', mode: 'ingress' }] }),
  done: database => { location.hash = link(database); },
  command: values => verb('create', values, flags({ replicas: values.replicas, image: values.image, async: !values.synchronous, user: values.user, database: values.database, set: values.settings,
    port: values.port && `${values.port}:5432`, cpu: coresText(values.resources?.cpu_millis), memory: sizeText(values.resources?.memory_bytes), constraint: values.constraints })),
});

const urlSecret = database => database.app_secret ?? database.secret;
const clientsOf = (database, name) => (appOf(database, name)?.services ?? []).filter(service => name !== database.app || service.name !== database.service);

function composeLines({ app, service, variable = 'DATABASE_URL' }, database) {
  const secret = urlSecret(database), name = service ?? clientsOf(database, app)[0]?.name;
  return h('div.field.command', h('small', 'If the app has a Compose file, add these lines to it, or its next deploy removes the variable:'),
    copyable(`services:\n  ${name}:\n    x-hivemind:\n      secret_env: {${variable}: ${secret}}\nsecrets:\n  ${secret}: {external: true}`, 'compose-lines'));
}

const connect = action({
  ...shared, label: 'Connect an app', icon: 'plus', test: 'connect-database', submit: 'Connect', endpoint: 'PUT /v1/apps/{name}', when: database => database.app_secret && mayCopy(),
  text: 'The app gets the database\'s URL in an environment variable, and is deployed again.',
  fields: {
    app: { label: 'App', required: true, options: (_, database) => all('app').filter(app => app.namespace === database.namespace && clientsOf(database, app.name).length).map(app => app.name).sort() },
    service: { label: 'Service', required: true, when: (values, database) => appOf(database, values.app)?.services.length > 1, options: (values, database) => clientsOf(database, values.app).map(service => service.name) },
    variable: { label: 'Environment variable', required: true, mono: true, value: 'DATABASE_URL', errorOf: 'secrets' },
  },
  view: (values, database) => values.app && appOf(database, values.app) && [gitNotice(appOf(database, values.app)), composeLines(values, database)],
  async run({ app: name, service, variable }, database, request) {
    const app = await get(at('apps', name), { namespace: database.namespace }), { spec } = findService(app, service) ?? app.services[0];
    const secrets = [...(spec.secrets ?? []).filter(secret => secret.variable !== variable), { name: urlSecret(database), variable }];
    return request({ path: { name }, headers: { 'If-Match': `"${app.version}"` }, body: { services: [], patches: [{ service: spec.name, fields: { secrets, environment: { [variable]: null } } }] } });
  },
  done: (_, values) => `Deploying \`${values.app}\` with \`${values.variable}\`.`,
  command: (values, database) => ['app', 'update', [values.app, values.service].filter(Boolean).join('/'), flags({ secret: `${urlSecret(database)}:env:${values.variable}` }), inNamespace(database)],
});

const scale = action({
  ...shared, label: 'Change replicas', test: 'scale-database', endpoint: 'POST /v1/apps/{name}/scale', fields: { replicas: { label: 'Replicas', min: 1, hint: 'Including the primary.' } },
  values: database => ({ replicas: database.replicas }), path: (_, database) => ({ name: database.app }), body: (values, database) => ({ service: database.service, replicas: values.replicas }),
  command: (values, database) => ['app', 'scale', database.app, values.replicas, flags({ service: database.service !== database.app && database.service }), inNamespace(database)],
});

// The subject of these two is the database with the name of a `member`.
const promotion = { ...shared, test: 'switchover', endpoint: 'POST /v1/databases/{name}/switchover', title: ({ member }) => `Make ${member} the primary?`, done: (_, __, { member }) => `Switching over to \`${member}\`.` };
const switchover = action({
  ...promotion, label: 'Make primary', when: database => database.primary && database.primary !== database.member && !database.switchover_to,
  text: 'No commit is lost. Open connections are closed, and clients must reconnect.',
  body: (_, { member }) => ({ to: member }), command: (_, database) => verb('switchover', database, flags({ to: database.member })),
});
const forcePromotion = action({
  ...promotion, label: 'Force promotion', test: 'force-switchover', when: database => !database.primary && database.status === 'unavailable' && !database.lost,
  loses: 'The commits that this replica lacks are lost for good.', confirm: ownName,
  body: (_, { member }) => ({ to: member, force: true }), command: (_, database) => verb('switchover', database, flags({ to: database.member, force: true })),
});

// MARK: Backups

const bucketFields = to => ({ ...targetFields({ hint: 'An S3 bucket, as `s3://BUCKET/PREFIX`.', check: url => !url.startsWith('s3://') && 'Enter a URL that starts with `s3://`.', ...to }), password: false,
  authority: { label: 'CA certificate of the endpoint', ...fileTextField, advanced: true, hint: 'In PEM format. Only needed for a private CA.', when: values => values.to } });
const repositoryFlags = values => ({ ...bucketFlags(values), 'ca-file': values.authority && 'ca.pem' });

async function repositoryOf(values, request) {
  if (!values.credentials && !keysOf(values)) throw fieldError(can(PUT_SECRET) ? 'access_key' : 'credentials', 'Choose a secret, or enter the keys.');
  return { url: values.to, bucket: await bucketOf(values, request), authority: values.authority };
}

const backupSettings = action({
  ...shared, label: database => (database.backup ? 'Backup settings' : 'Set up backups'), test: 'backup-settings', submit: 'Save and back up',
  endpoint: 'POST /v1/databases/{name}/backup', sometimes: [PUT_SECRET], when: mayCopy, edits: database => at('databases', database),
  text: 'The database makes a full backup now and then repeats it. It also archives every change, so you can restore it to any later time.',
  values: (_, current) => {
    const { repository, every_seconds = 86_400, test_schedule } = current?.backup ?? {};
    return { ...targetValues(repository?.url, repository?.bucket), authority: repository?.authority, every_seconds, keep: chosenKeep(current?.backup), test_schedule };
  },
  fields: { ...bucketFields(), every_seconds: 'Time between full backups', keep: keepField('Full backups to keep'),
    test_schedule: { label: 'Schedule of the verification', mono: true, placeholder: 'daily at 05:00 UTC', hint: 'A cron expression, or `off`.', advanced: true } },
  run: async (values, _, request) => request({ body: { repository: await repositoryOf(values, request), every_seconds: values.every_seconds, keep: values.keep, test_schedule: values.test_schedule } }),
  command: (values, database) => [storeKeysCommand(values, database),
    verb('backup', database, flags({ to: values.to, ...repositoryFlags(values), every: secondsText(values.every_seconds), keep: values.keep, 'test-schedule': values.test_schedule }))],
});

const backUp = action({ ...shared, label: 'Back up now', icon: 'save', test: 'back-up', endpoint: 'POST /v1/databases/{name}/backup',
  when: database => database.backup && !database.job?.running && mayCopy(), done: 'The backup has started.', command: (_, database) => verb('backup', database) });

const endBackups = action({
  ...shared, label: 'Turn off', title: database => `Turn off the backups of ${database.name}?`, test: 'end-backups', endpoint: 'DELETE /v1/databases/{name}/backup', when: database => database.backup && mayCopy(),
  loses: 'Later changes cannot be restored from this bucket. The existing backups stay in it.', command: (_, database) => verb('backup', database, '--off'),
});

const verify = action({ ...shared, label: 'Verify', icon: 'check', test: 'verify', endpoint: 'POST /v1/databases/{name}/verify',
  when: database => hasTarget(database) && !database.verification?.running, done: 'The verification has started.', command: (_, database) => verb('verify', database) });

const run = (task, words, input) => ({ task, purpose: { run: { command: [...PROGRAM, ...words], has_input: Boolean(input) } } });

/** Where another database keeps its backups. Its latest commits are archived first. */
async function backupsOf(name, database, request) {
  const other = await get(at('databases', name), { namespace: database.namespace }), task = primaryOf(other)?.task;
  if (!hasTarget(other)) throw fieldError('source', 'This database has no backups.');
  if (task) await follow(await request({ endpoint: 'POST /v1/sessions', body: run(task, other.backup ? ['archive'] : ['archive', 'cluster']) }), () => {});
  return other.backup ? { repository: other.backup.repository } : { from_cluster: true };
}

const restoring = {
  ...shared, title: database => `Restore ${database.name}`, submit: 'Restore', formTest: 'restore-form', endpoint: 'POST /v1/databases/{name}/restore', sometimes: [PUT_SECRET, 'POST /v1/sessions'],
  when: database => !database.job?.running && mayCopy(), confirm: ownName,
  text: 'The database keeps serving while the backup is restored beside its data. It switches only if the recovery succeeds.',
  loses: (database, { to_time, origin }) => `The data of \`${database.name}\` is replaced with the state at ${to_time ? moment(to_time) : 'the last archived change'}. ${['own', 'cluster'].includes(origin) ? 'All later changes are lost.' : 'All its present data is lost.'}`,
  values: database => ({ ...targetValues(), origin: database.origin ?? (hasTarget(database) ? 'own' : 'bucket'), to_time: database.until }),
  fields: database => ({
    origin: { label: 'Restore from', required: true, options: [['own', 'Its own backups'], ...database.backup && database.targets?.length > 1 ? [['cluster', 'The cluster\'s backups']] : [], ['other', 'Another database'], ['bucket', 'A bucket']] },
    source: { label: 'Database', required: true, pick: '/v1/databases', when: values => values.origin === 'other', hint: '' },
    ...bucketFields({ label: 'Bucket', when: values => values.origin === 'bucket' }),
    former: { label: 'Name of the database that wrote the backups', placeholder: database.name, when: values => values.origin === 'bucket', errorOf: 'source' },
    to_time: { label: 'Point in time', widget: 'time', hint: 'In your time zone. Leave it empty for the last archived change.' },
    data_id: { label: 'Data ID', mono: true, advanced: true, hint: 'Chooses among several databases that have had the same name.' },
  }),
  async run(values, database, request) {
    const places = { own: () => ({}), cluster: () => ({ from_cluster: true }), other: () => backupsOf(values.source, database, request), bucket: async () => ({ repository: await repositoryOf(values, request) }) };
    return request({ body: { ...await places[values.origin](), source: values.source ?? values.former, to_time: values.to_time, data_id: values.data_id } });
  },
  command: (values, database) => [storeKeysCommand(values, database), verb('restore', database,
    flags({ 'to-time': values.to_time, source: values.source ?? values.former, from: values.origin === 'cluster' ? 'cluster' : values.to, ...repositoryFlags(values), 'data-id': values.data_id }))],
};
const restore = action({ ...restoring, label: 'Restore', icon: 'undo', test: 'restore' });
const restoreBackup = action({ ...restoring, label: 'Restore', test: 'restore-backup' });

const startEmpty = action({
  ...shared, label: 'Start empty', title: database => `Start ${database.name} without its data?`, test: 'start-empty', endpoint: 'POST /v1/databases/{name}/restore', when: database => database.lost,
  loses: 'The database gives up its lost data. Its backups stay in their targets.', confirm: ownName, body: () => ({ empty: true }), command: (_, database) => verb('restore', database, '--empty'),
});

// MARK: Dumps

const dumping = { ...shared, endpoint: 'POST /v1/sessions', when: database => primaryOf(database)?.version && mayCopy() && !isWorking(workKey(database)) };
const sqlDatabase = { label: 'SQL database', placeholder: 'the one for apps' };

/** Each piece has its length, and a length of zero ends the dump. A lost connection then cannot pass for the end. */
function framed(file) {
  const parts = [], length = size => new Uint8Array([size >> 24, size >> 16, size >> 8, size]);
  for (let from = 0; from < file.size; from += PIECE_BYTES) parts.push(length(Math.min(PIECE_BYTES, file.size - from)), file.slice(from, from + PIECE_BYTES));
  return new Blob([...parts, length(0)]);
}

const importDump = action({
  ...dumping, label: 'Import a dump', icon: 'upload', test: 'import-dump', submit: 'Import',
  text: 'Loads plain SQL or the output of `pg_dump` or `pg_dumpall`, also compressed with gzip. If the import fails, nothing is changed.',
  fields: { file: { label: 'Dump', widget: 'file', required: true }, database: sqlDatabase },
  async run({ file, database: name }, database, request) {
    const session = await request({ body: run(primaryOf(database).task, ['import', name ?? ''], file) });
    inBackground(workKey(database), 'Importing', count => follow(session, () => {}, { input: framed(file), count }), `Imported the dump into \`${database.name}\`.`);
  },
  command: (values, database) => verb('import', database, values.file.name, flags({ database: values.database })),
});

const dumpName = ({ format }, database) => `${database.name}.${{ gzip: 'sql.gz', plain: 'sql', custom: 'dump' }[format]}`;
const exportDump = action({
  ...dumping, label: 'Download a dump', icon: 'save', test: 'export-dump', submit: 'Download', text: 'The dump is a consistent snapshot. Writes continue meanwhile.',
  fields: { format: { label: 'Format', value: 'gzip', options: [['gzip', 'Compressed SQL'], ['plain', 'SQL'], ['custom', 'For pg_restore']] }, database: sqlDatabase },
  async run(values, database, request) {
    const session = await request({ body: run(primaryOf(database).task, ['export', values.format, values.database ?? '']) });
    inBackground(workKey(database), 'Exporting', () => download(dumpName(values, database), keep => follow(session, keep)));
  },
  command: (values, database) => verb('export', database, dumpName(values, database), flags({ database: values.database })),
});

// MARK: Upgrades and deletion

const upgrading = { ...shared, endpoint: 'POST /v1/databases/{name}/upgrade' };
const upgrade = action({
  ...upgrading, label: 'Upgrade', title: database => `Upgrade ${database.name}`, submit: 'Start', test: 'upgrade-database', when: database => !isUpgrading(database) && mayCopy(),
  text: 'Moves the data to another major version of PostgreSQL. The database is down while its data is copied. The old data is kept, so you can undo the upgrade.',
  fields: { image: { label: 'Image with the new version', required: true, mono: true, placeholder: 'postgres:18', hint: '' }, check: { label: 'Only run the checks', hint: '' } },
  command: (values, database) => verb('upgrade', database, flags({ image: values.image, 'dry-run': values.check })),
});

const undoUpgrade = action({
  ...upgrading, label: database => (isUpgrading(database) ? 'Cancel the upgrade' : 'Undo the upgrade'), test: 'undo-upgrade', when: database => (isUpgrading(database) || database.old_data) && mayCopy(),
  loses: database => (isUpgrading(database) ? 'The database returns to its previous image and data.' : `The database returns to \`${database.old_data.image}\`. All writes since ${moment(database.old_data.until)} are lost.`),
  confirm: ownName, body: () => ({ undo: true }), command: (_, database) => verb('upgrade', database, '--undo'),
});

const deleteOldData = action({
  ...upgrading, label: 'Delete the old data', test: 'delete-old-data', when: database => database.old_data && !isUpgrading(database) && mayCopy(),
  loses: 'The data from before all upgrades is deleted. The upgrade can no longer be undone.', body: () => ({ delete_old: true }), command: (_, database) => verb('upgrade', database, '--delete-old'),
});

const DELETE_DATA = 'DELETE /v1/databases/{name}/data';
const remove = action({
  ...shared, ...deletion, title: database => `Delete database ${database.name}?`, submit: 'Delete', endpoint: 'DELETE /v1/apps/{name}', sometimes: [DELETE_DATA],
  when: database => appOf(database)?.services.length === 1, confirm: ownName,
  fields: { withData: { label: 'Also delete its data', widget: 'check', when: mayCopy } },
  loses: (_, { withData }) => (withData ? 'The database, its volumes with all data, and its secrets are deleted for good. Its backups stay in their bucket.'
    : 'Apps can no longer connect. The data is kept: a new database with the same name gets it back.'),
  async run({ withData }, database, request) {
    await request({ path: { name: database.app } });
    if (withData) await request({ endpoint: DELETE_DATA });
  },
  done: (_, __, database) => { location.hash = '#/databases'; return `Deleting \`${database.name}\`.`; },
  command: (values, database) => verb('delete', database, flags({ volumes: values.withData })),
});

const deleteData = action({
  ...shared, label: 'Delete leftover data', title: 'Delete the data of a deleted database', submit: 'Delete', test: 'delete-data', endpoint: DELETE_DATA, when: mayCopy,
  values: inOwnNamespace, fields: { name: 'Name of the deleted database', namespace: namespaceChoice },
  loses: 'Its volumes with all data, and its secrets, are deleted for good. Its backups stay in their bucket.',
  done: (_, values) => `Deleting the data of \`${values.name}\`.`, command: values => verb('delete', values, '--volumes'),
});

// MARK: Views

const newestBackup = database => (database.targets?.flatMap(target => target.backups) ?? database.backups).map(file => file.finished_at).sort().at(-1);

export function databaseList() {
  const found = need('databases', () => get('/v1/databases'), { every: 4000, isLive: true });
  return [refused(found.error), listPage({
    id: 'databases', title: 'Databases', items: found.value?.items, href: link, actions: [deleteData, create], none: 'No databases yet.',
    columns: [['Name', database => [database.name, namespaceTag(database)]], ['Status', status], ['Image', database => shortImage(database.image)],
      ['Replicas', database => database.replicas], ['Primary on', database => database.primary_node ?? '–'],
      ['Last backup', database => (newestBackup(database) ? when(newestBackup(database)) : h('span.short-of', 'none')), { by: database => newestBackup(database) ?? '' }]],
  })];
}

const withProgress = (text, { progress: step }) => `${text}${step ? `: ${step}` : '…'}`;
const warnings = notes => (notes ?? []).map(message => why({ message }));

function jobNote({ job }) {
  if (!job) return null;
  if (job.running) return busyNote(withProgress(job.kind === 'backup' ? 'Backing up' : 'Restoring', job));
  if (job.error) return why({ message: `The last ${job.kind} failed: ${job.error}`, hint: job.kind === 'backup' ? 'Check the bucket, its endpoint and its keys.' : 'The data was not changed.' }, 'bad');
  return job.kind === 'restore' && [note('good', h('p', job.result?.reached_at ? `Restored to ${moment(job.result.reached_at)}.` : 'Restored.')), warnings(job.result?.notes)];
}

function verificationNote({ verification }) {
  if (!verification) return null;
  if (verification.running) return busyNote(withProgress('Verifying the backups', verification));
  return verification.error ? why({ message: `The verification failed: ${verification.error}` }, 'bad') : note('good', h('p', 'The backups can be restored. Verified ', when(verification.started_at), '.'));
}

const phases = { checking: 'checking the schema', copying: 'copying the data; the database is down', switching: 'deploying the image', starting: 'starting the replicas' };

function upgradeNote(database) {
  if (!database.upgrade) return null;
  const { kind, phase, image, error, notes } = database.upgrade, name = `The ${{ check: 'check of', upgrade: 'upgrade to', undo: 'return to' }[kind]} \`${image}\``;
  if (isUpgrading(database)) return busyNote(`${name} is ${phases[phase]}…`);
  return [error ? why({ message: `${name} failed: ${error}` }, 'bad') : why({ message: `${name} has succeeded.` }, 'good'), warnings(notes)];
}

function connection(database) {
  const uses = app => app.services.some(service => service.spec.secrets?.some(secret => [database.secret, database.app_secret].includes(secret.name)));
  const apps = all('app').filter(app => app.namespace === database.namespace && uses(app));
  const secret = name => name && anchor(pageLink('secrets', database.namespace, name), name);
  return h('section', { 'data-test': 'connection' }, h('header.split', h('h3', 'Connection'), connect.button(database)),
    h('div.fields', [['Primary', database.host], ['Readers', database.reader_host]].map(([name, host]) => h('div.field', h('span.dim', name), copyable(host)))),
    facts([['Port', database.port], ['SQL database', database.database],
      ['URL for apps', secret(database.app_secret)], ['URL of the superuser', secret(database.secret)],
      ['Connected apps', apps.length ? appLinks(apps) : 'none']]));
}

const roles = { primary: 'Primary', sync: 'Synchronous standby', replica: 'Standby' };
const members = database => section({
  title: 'Members', heading: 'h3', test: 'members', actions: [scale], subject: database, rowActions: [switchover, forcePromotion], key: row => row.member,
  items: database.members.map(row => ({ ...database, member: row.name, row })),
  columns: [['Name', ({ row }) => row.name], ['Role', ({ row }) => roles[row.role]], ['State', ({ row }) => state({ tone: ['running', 'streaming'].includes(row.state) ? 'good' : 'busy', word: row.state })],
    ['Node', ({ row }) => row.node && anchor(nodeLink(row.node), row.node)], ['Lag', ({ row }) => bytes(row.lag_bytes)]],
});

/** A backup ends somewhere within the second that it reports. */
const justAfter = time => new Date(Date.parse(time) + 1000).toISOString();

function backups(database) {
  const { backup, targets = [] } = database;
  return h('section', { 'data-test': 'backups' }, headerBar(h('h3', 'Backups'), buttons([backupSettings, backUp, verify, restore, endBackups], database)),
    jobNote(database), verificationNote(database), !hasTarget(database) && proseNote('warn', 'This database has no backups.'),
    backup?.declared && h('p.dim', 'Its Compose file declares these settings, and its next deploy replaces a change.'),
    backup && facts([['Full backup', backup.schedule ? h('code', backup.schedule) : `every ${span(backup.every_seconds)}`], ['Full backups kept', chosenKeep(backup) ?? DEFAULT_KEEP]]),
    targets.map(target => [target.fault && why({ message: target.fault }, 'bad'), warnings(target.notes), section({
      label: `Backups in ${target.url}`, none: 'No backup has finished yet.', rowActions: [restoreBackup], key: row => row.file.name,
      text: `${target.cluster ? 'With the cluster\'s backups in' : 'In'} \`${target.url}\`${target.restorable_until ? `, restorable until ${moment(target.restorable_until)}` : ''}`,
      items: target.backups.toReversed().map(file => ({ ...database, file, until: justAfter(file.finished_at), origin: target.cluster && backup ? 'cluster' : 'own' })),
      columns: [['Finished', ({ file }) => moment(file.finished_at)], ['Type', ({ file }) => (file.type === 'full' ? 'full' : 'incremental')], ['Size', ({ file }) => bytes(file.size_bytes)]] })]));
}

const version = database => h('section', { 'data-test': 'version' }, headerBar(h('h3', 'Version'), buttons([upgrade, undoUpgrade, deleteOldData], database)), upgradeNote(database),
  facts([['PostgreSQL', database.version], ['Image', h('code', shortImage(database.image))], database.old_data && ['Old data', `${database.old_data.image}, until ${moment(database.old_data.until)}`],
    ['Logs and settings', anchor(appLink({ name: database.app, namespace: database.namespace }), `app ${database.app}`)]]),
  appOf(database)?.services.length > 1 && h('p.dim', 'To delete this database, remove its service from the app\'s Compose file.'));

export function databaseView(namespace, name) {
  const found = need(`databases/${namespace}/${name}`, () => get(at('databases', name), { namespace }), { every: 1500 });
  if (found.error?.status === 404 || (found.error && !found.value)) return { title: name, body: h('div.pad', refused(found.error)) };
  return detailPage({ title: name, object: found.value, head: status, actions: [startEmpty, importDump, exportDump, remove],
    body: database => [refused(found.error), database.problems.map(problem => why(problem)), database.switchover_to && busyNote(`Switching over to \`${database.switchover_to}\`…`), progress(workKey(database)),
      connection(database), members(database), backups(database), version(database)] });
}
