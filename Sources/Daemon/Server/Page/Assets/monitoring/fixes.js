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

/** By action: its label if the fix comes from a text, and its button. */
const kinds = {
  'node.add': ['Add a node', toPage('POST /v1/cluster/tokens', () => ['nodes'])], 'job.logs': ['See the log of', toPage('GET /v1/jobs', ({ namespace, name }) => ['jobs', namespace, name])],
  'node.rm': ['Remove node', onNode(remove)], 'node.uncordon': ['Uncordon', onNode(activate)],
  'volume.restore': ['Restore volume', onVolume(restoreOther, ({ options, arguments: [, file] }) => ({ origin: 'empty' in options ? 'empty' : file ? 'file' : 'latest' }))],
  'volume.failover': ['Fail over volume', onVolume(failOver)], 'volume.standby': ['Set up a standby of', onVolume(setStandby)],
  'volume.backup': ['Back up volume', fix => !('test' in fix.options) && onVolume(options => ('schedule' in options ? addSchedule : backUp))(fix)],
  'volume.move': ['Move volume', onVolume(move, fix => ({ to: given(fix.options.to ?? fix.arguments[1]) }))],
  'database.restore': ['Restore database', toDatabase], 'database.backup': ['Back up database', toDatabase],
  'app.start': ['Start', onApp(start)], 'app.restart': ['Restart', onApp(restart)], 'app.rollback': ['Roll back', onApp(rollback, ({ options }) => ({ to: Number(options.to) || undefined }))],
  'app.scale': ['Scale', onApp(scale, (fix, service) => ({ service, replicas: Number(fix.arguments[1]) }))],
  'app.update': ['Change', toPage('PUT /v1/apps/{name}', ({ namespace, name, options }) => ['apps', namespace, name.split('/')[0], 'settings', options.service ?? name.split('/')[1] ?? ''])],
  'app.source.sync': ['Deploy the newest commit of', ({ namespace, name, label }) => sync.button({ namespace, name }, { label, kind: '' })],
  'rollout.abort': ['Abort the rollout of', rolloutStep('abort')], 'rollout.resume': ['Resume the rollout of', rolloutStep('resume')],
  'secret.set': ['Set secret', ({ namespace, name, label }) => newSecret.button({ namespace }, { label, kind: '', preset: { name } })],
  'security.certs.renew': ['Renew the certificates', () => renewCertificates.button(undefined, { label: 'Renew the certificates of all nodes' })],
  'system.prune': ['Free disk space', ({ label }) => prune.button(undefined, { label })], 'notify.test': ['Test target', ({ name, label }) => testTarget.button({ name }, { label })],
  'job.retry': ['Run again', onJob(retry)], 'job.cancel': ['Cancel', onJob(cancel)],
  'cluster.backup': ['Back up the cluster', clusterBackup],
  'cluster.recovery-code.show': ['Show the recovery code', () => showCode.button()], 'cluster.recovery-code.confirm': ['Confirm the recovery code', () => confirmCode.button()],
};

/** A reason, such as that of a failed backup, has its commands only in the text of its hint. */
function fixesIn(text) {
  return [...text.matchAll(/hivemind ([^`;,)]+)/g)].flatMap(([, line]) => {
    const [head, ...flags] = line.trim().split(' --'), words = head.split(' ');
    const action = Object.keys(kinds).find(key => `${words.join('.')}.`.startsWith(`${key}.`)), rest = words.slice(action?.split('.').length);
    const options = Object.fromEntries(flags.map(flag => flag.split(/[ =]/)).map(([name, value = '']) => [name, value]));
    if (!action || action === 'cluster.backup' && rest.length) return [];
    return [{ action, arguments: rest, options, namespace: options.namespace, label: [kinds[action][0], rest[0]].filter(Boolean).join(' ') }];
  });
}

function buttonOf(fix, namespace) {
  const [name] = fix.arguments ?? [];
  if (!Object.hasOwn(kinds, fix.action) || isPlaceholder(name) && !fix.action.startsWith('cluster.')) return null;
  return kinds[fix.action][1]({ arguments: [], options: {}, ...fix, name, namespace: fix.namespace || namespace || 'default' });
}

/** @param fixes the `actions` of the API, or a hint. `otherwise` is drawn if a hint has no button. */
export function fixView(fixes, namespace, otherwise) {
  const listed = typeof fixes === 'string' ? fixesIn(fixes) : fixes, seen = new Set();
  const drawn = listed.map(fix => [fix, buttonOf(fix, namespace)]).filter(([fix]) => !seen.has(fix.command ?? fix.label) && seen.add(fix.command ?? fix.label));
  return [drawn.some(([, view]) => view) ? h('div.tools.fixes', { 'data-test': 'fixes' }, drawn.map(([, view]) => view)) : typeof fixes === 'string' && otherwise,
    drawn.map(([fix, view]) => !view && fix.command && copyable(fix.command, 'fix-command'))];
}
