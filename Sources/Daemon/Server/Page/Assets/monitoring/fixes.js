// SPDX-License-Identifier: Apache-2.0
// Turns the fixes of alerts, findings and errors into the buttons of the UI's own actions. A fix without one shows its command.
import { restart, rollback, rolloutSteps, scale, start } from '../apps/apps.js';
import { cancel, retry } from '../apps/jobs.js';
import { h } from '../base/dom.js';
import { can, one } from '../base/state.js';
import { backUp as backUpCluster, configure, confirmCode, showCode, testBackup } from '../cluster/cluster.js';
import { activate, remove } from '../cluster/nodes.js';
import { addSchedule, backUp, restoreOther } from '../data/backups.js';
import { newSecret } from '../data/secrets.js';
import { failOver, move, setStandby } from '../data/volumes.js';
import { sync } from '../deploy/source.js';
import { prune } from '../images/images.js';
import { renewCertificates } from '../security/security.js';
import { button, copyable } from '../widgets/parts.js';
import { live } from '../widgets/views.js';
import { testTarget } from './notify.js';

const isPlaceholder = word => /^[A-Z_]+$/.test(word ?? 'NONE');
const given = word => (isPlaceholder(word) ? undefined : word);

/** Each of these gets the fix with its first argument as `name`, and returns a button. */
const onNode = action => ({ name, label }) => one('node', name) && action.button(one('node', name), { label, kind: '' });

const onVolume = (choose, preset) => fix => {
  const volume = one('volume', `${fix.namespace}/${fix.name}`);
  // The loss of a volume's node is no event of the volume.
  const lost = volume && (volume.lost || Boolean(volume.node) && (one('node', volume.node)?.state ?? 'down') === 'down');
  return volume && (choose.button ? choose : choose(fix.options)).button({ ...volume, lost }, { label: fix.label, preset: preset?.(fix) });
};

const onApp = (action, preset) => fix => {
  const [name, service = fix.options.service] = fix.name.split('/'), app = one('app', `${fix.namespace}/${name}`);
  return app && (action !== scale || given(fix.arguments[1])) && (app.rollout || !rolloutSteps.includes(action))
    && action.button({ ...app, service }, { label: fix.label, kind: '', preset: preset?.(fix, service ?? name) });
};

const onJob = action => ({ namespace, name, label }) => one('job', `${namespace}/${name}`) && action.button(one('job', `${namespace}/${name}`), { label });

const toPage = (endpoint, parts) => fix => can(endpoint) && button(fix.label, { onclick: () => { location.hash = `#/${parts(fix).map(encodeURIComponent).join('/')}`; } });
const toDatabase = toPage('PUT /v1/apps/{name}', fix => ['databases', fix.namespace, fix.name]);
const rolloutStep = step => onApp(rolloutSteps.find(action => action.description.test === step));

function clusterBackup({ options, label }) {
  if (!can('GET /v1/cluster/backup')) return null;
  const isSetting = 'to' in options || 'schedule' in options;
  return (isSetting ? configure : 'test' in options ? testBackup : backUpCluster).button(live('/v1/cluster/backup').value, { label });
}

/** The button of each action. */
const kinds = {
  'node.add': toPage('POST /v1/cluster/tokens', () => ['nodes']), 'job.logs': toPage('GET /v1/jobs', ({ namespace, name }) => ['jobs', namespace, name]),
  'node.rm': onNode(remove), 'node.uncordon': onNode(activate),
  'volume.restore': onVolume(restoreOther, ({ options, arguments: [, file] }) => ({ origin: 'empty' in options ? 'empty' : file ? 'file' : 'latest' })),
  'volume.failover': onVolume(failOver), 'volume.standby': onVolume(setStandby),
  'volume.backup': fix => !('test' in fix.options || 'off' in fix.options) && onVolume(options => ('schedule' in options ? addSchedule : backUp))(fix),
  'volume.move': onVolume(move, fix => ({ to: given(fix.options.to ?? fix.arguments[1]) })),
  'database.restore': toDatabase, 'database.backup': toDatabase,
  'app.start': onApp(start), 'app.restart': onApp(restart), 'app.rollback': onApp(rollback, ({ options }) => ({ to: Number(options.to) || undefined })),
  'app.scale': onApp(scale, (fix, service) => ({ service, replicas: Number(fix.arguments[1]) })),
  'app.update': toPage('PUT /v1/apps/{name}', ({ namespace, name, options }) => ['apps', namespace, name.split('/')[0], 'settings', options.service ?? name.split('/')[1] ?? '']),
  'app.source.sync': ({ namespace, name, label }) => sync.button({ namespace, name }, { label, kind: '' }),
  'rollout.abort': rolloutStep('abort'), 'rollout.resume': rolloutStep('resume'),
  'secret.set': ({ namespace, name, label }) => newSecret.button({ namespace }, { label, kind: '', preset: { name } }),
  'security.certs.renew': () => renewCertificates.button(undefined, { label: 'Renew the certificates of all nodes' }),
  'system.prune': ({ label }) => prune.button(undefined, { label }), 'notify.test': ({ name, label }) => testTarget.button({ name }, { label }),
  'job.retry': onJob(retry), 'job.cancel': onJob(cancel),
  'cluster.backup': clusterBackup,
  'cluster.recovery-code.show': ({ label }) => showCode.button(undefined, { label }), 'cluster.recovery-code.confirm': ({ label }) => confirmCode.button(undefined, { label }),
};

function buttonOf(fix) {
  const [name] = fix.arguments;
  if (!Object.hasOwn(kinds, fix.action) || name && isPlaceholder(name)) return null;
  return kinds[fix.action]({ ...fix, name, namespace: fix.namespace ?? 'default' });
}

/** @param actions those of the API. Several alerts or findings may have the same one. */
export function fixView(actions) {
  const drawn = [...new Map(actions.map(fix => [fix.command, fix])).values()].map(fix => [fix, buttonOf(fix)]);
  return [drawn.some(([, view]) => view) && h('div.tools.fixes', { 'data-test': 'fixes' }, drawn.map(([, view]) => view)),
    drawn.map(([fix, view]) => !view && copyable(fix.command, 'fix-command'))];
}
