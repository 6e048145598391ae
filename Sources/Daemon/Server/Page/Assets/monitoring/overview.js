// SPDX-License-Identifier: Apache-2.0
// How everything is, in one sentence and at one look.
import { appAnchor, appLink, newApp } from '../apps/apps.js';
import { isBuilder, jobLink } from '../apps/jobs.js';
import { h } from '../base/dom.js';
import { all, can, isRead, keyOf, known, one, tasks } from '../base/state.js';
import { ago, appState, count, dot, needsLook, nodeState, plainDot, plural, prose, span, taskState } from '../base/words.js';
import { load, nodeLink } from '../cluster/usage.js';
import { backupState, isData, readRisks } from '../data/risks.js';
import { modelLink, served } from '../models/inventory.js';
import { hubCache } from '../models/library.js';
import { modelState } from '../models/models.js';
import { anchor, note, waiting, why } from '../widgets/parts.js';
import { alertItems, causes, isOpenAlert, overviewTabs, subject } from './alerts.js';
import { allLogs } from './logs.js';
import { timeline } from './timeline.js';

const names = list => {
  const first = list.slice(0, 3).map((item, index) => [index > 0 && (index === list.length - 1 ? ' and ' : ', '), item]);
  return [first, list.length > 3 && ` and ${list.length - 3} more`];
};

/** Also those with an open alert: one that keeps ending is well between its ends. */
function troubled() {
  const alerted = new Set((known.alerts ?? []).filter(isOpenAlert).flatMap(alert => [alert, ...alert.affects ?? []]).filter(object => object.kind === 'app').map(keyOf));
  return all('app').filter(app => needsLook(app) || alerted.has(keyOf(app)));
}

const storedData = () => (all('volume').length > 0 && readRisks().value?.items.filter(isData)) || [];
const unprotected = () => storedData().filter(item => item.unprotected);
const withoutBackup = items => `${plural(items.length, items.every(item => item.kind === 'database') ? 'database' : 'volume')} ${items.length === 1 ? 'has' : 'have'} no backup`;

function sentence() {
  const apps = all('app'), nodes = all('node'), bad = troubled(), down = nodes.filter(node => nodeState(node).tone === 'bad');
  const { state, since } = known.link;
  if (state === 'waiting' && Date.now() - since > 2000) return ['warn', [`This node is not responding. Showing data from ${new Date(since).toLocaleTimeString()}.`,
    // Its daemon listens there only since that command.
    location.protocol === 'http:' && prose(' If it has restarted, run `hivemind ui` to log in again.')]];
  const removed = !known.cluster?.leader && known.status?.removed;
  if (removed) return ['bad', 'This node was removed from the cluster. Open the web UI of another node.'];
  if (known.cluster && known.cluster.leader === null) return ['bad', 'The cluster has no leader. Apps keep running, but changes are rejected until a majority of the voters is back.'];
  if (down.length) return ['bad', [names(down.map(node => anchor(nodeLink(node), node.name))), down.length === 1 ? ' is down.' : ' are down.', bad.length > 0 && ` ${plural(bad.length, 'app needs', 'apps need')} attention.`]];
  if (bad.length) return [bad.some(app => appState(app).tone === 'bad') ? 'bad' : 'warn', [names(bad.map(appAnchor)), bad.length === 1 ? ' needs attention' : ' need attention', apps.length > bad.length * 2 ? '; the other apps are healthy.' : '.']];
  if (!apps.length) return ['good', `${nodes.length === 1 ? 'This node is' : `${count(nodes.length)} nodes are`} ready. No apps are deployed yet.`];
  const open = causes(known.alerts ?? []).filter(isOpenAlert);
  if (open.length) return ['warn', [names(open.map(alert => (subject(alert) ? anchor(subject(alert), alert.name) : alert.name))), open.length === 1 ? ' needs attention' : ' need attention', '; all apps are healthy.']];
  if (unprotected().length) return ['warn', ['All apps are healthy, but ', anchor('#/risks', withoutBackup(unprotected())), '.']];
  const busy = apps.filter(app => appState(app).tone === 'busy');
  return ['good', ['Everything is healthy', busy.length > 0 && [': ', names(busy.map(appAnchor)), busy.length === 1 ? ' is' : ' are', ' being updated'], '.']];
}

const tile = (href, name, value, text, tone) => h('a.tile', { key: name, href, 'data-test': `tile-${name.toLowerCase().replace(' ', '-')}` }, h('span', name), typeof value === 'number' ? h('b', count(value)) : h('b.word', { title: value }, value), h('small', tone && plainDot(tone), text));

function modelTiles() {
  const models = served().value?.items ?? [], active = models.filter(model => model.state !== 'inactive');
  if (!models.length) return null;
  const unready = active.filter(model => model.state !== 'running'), first = active.length > 0 && modelState(unready[0] ?? active[0]), cache = hubCache().value;
  return [active.length === 1 ? tile(modelLink(active[0]), 'Active model', active[0].name, first.word.toLowerCase(), first.tone)
    : active.length ? tile('#/models', 'Active models', active.length, unready.length ? `${unready.length} not running` : 'all running', first.tone)
      : tile('#/models', 'Active model', 'none', `${models.length} inactive`),
  cache?.refreshed_at && tile('#/library', 'Hub cache', cache.count, `updated ${ago(cache.refreshed_at)}`)];
}

function backupTile() {
  const items = storedData(), saved = items.filter(item => item.if_all_die.amount !== 'everything'), doubtful = items.filter(item => backupState(item).tone === 'warn');
  const oldest = Math.max(0, ...saved.map(item => item.if_all_die.seconds ?? 0));
  const text = unprotected().length ? withoutBackup(unprotected()) : doubtful.length ? `${plural(doubtful.length, 'needs', 'need')} attention` : saved.length ? `the oldest is ${span(oldest)} old` : 'none needed';
  return items.length > 0 && tile('#/risks', 'Backups', `${count(saved.length)} of ${count(items.length)}`, text, doubtful.length ? 'warn' : 'good');
}

/** A feature that the cluster does not use has no tile. */
function tiles() {
  const apps = all('app'), nodes = all('node'), jobs = all('job').filter(job => !isBuilder(job)), look = troubled().length;
  const away = nodes.filter(node => nodeState(node).tone !== 'good').length, running = jobs.filter(job => job.state === 'running').length, day = Date.now() - 86_400_000;
  const failed = jobs.filter(job => job.state === 'failed' && new Date(job.ended_at) > day).length;
  return h('div.tiles', tile('#/apps', 'Apps', apps.length, look ? `${plural(look, 'needs', 'need')} attention` : 'all healthy', look ? 'warn' : 'good'),
    tile('#/nodes', 'Nodes', nodes.length, away ? `${away} not ready` : 'all ready', away ? 'warn' : 'good'), backupTile(),
    jobs.length > 0 && tile('#/jobs', 'Jobs', running, failed ? `running; ${failed} failed in 24 h` : 'running', failed ? 'warn' : 'good'), modelTiles());
}

function alerts() {
  const items = known.alerts ?? [];
  return items.length > 0 && h('section', { 'aria-label': 'Alerts' }, h('h2.unseen', 'Alerts'), alertItems(items));
}

const SHOWN = 160;
/** A task belongs to an app or to a job. */
export const ownerLink = ({ app, namespace }) => (one('job', `${namespace}/${app}`) ? jobLink({ namespace, id: app }) : appLink({ namespace, name: app }));

function map() {
  const nodes = [...all('node')].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  return h('section', { 'aria-label': 'Replicas by node' }, h('h2', 'Replicas by node'), h('div.map', { 'data-test': 'map' }, nodes.slice(0, 60).map(node => {
    const here = tasks().on.get(node.name) ?? [], state = nodeState(node), use = load(node);
    const ill = here.length > SHOWN ? here.filter(task => taskState(task).tone !== 'good') : [];
    const shown = here.length > SHOWN ? [...ill, ...here.filter(task => taskState(task).tone === 'good')].slice(0, SHOWN) : here;
    return h('article', { key: node.name, class: state.tone }, h('header', dot(state.tone), anchor(nodeLink(node), node.name), state.tone !== 'good' && h('small', state.word), node.leader && nodes.length > 1 && h('span.tag', 'leader')),
      h('div.loads', h('span', 'CPU'), use.cpu, h('span', 'Memory'), use.memory),
      h('div.cells', { 'aria-hidden': 'true' }, shown.map((task, at) => h('a', { key: task.id, href: ownerLink(task), tabindex: '-1',
        class: `${taskState(task).tone}${at && shown.length < 60 && shown[at - 1].app !== task.app ? ' next' : ''}`, title: `${task.app}${task.service === task.app ? '' : `/${task.service}`}.${task.replica ?? ''}: ${taskState(task).word}` }))),
      h('small.dim', here.length ? plural(here.length, 'replica') : 'No replicas', here.length > SHOWN && `, ${SHOWN} shown`));
  })), nodes.length > 60 && anchor('#/nodes', `All ${nodes.length} nodes`));
}

function lately() {
  return h('section.lately', { 'aria-label': 'Recent events' }, h('h2', 'Recent events'), known.timeline ? known.timeline.length ? timeline(known.timeline.filter(entry => !['read-project', 'plan-source'].includes(entry.what))) : h('p.dim', 'No events yet.') : waiting());
}

/** Every other check passes while nobody has the code that opens the backups. */
const codeNote = () => why(all('app').length > 0 && readRisks().value?.warnings?.find(warning => warning.code === 'recovery_code_unconfirmed'));

const welcome = () => can('PUT /v1/apps/{name}') && h('section.welcome', h('h2', 'Deploy your first app'),
  h('p.dim', 'Start from a git repository, a Compose file, an image or a template.'), newApp('first-app'));

export const logPage = () => [overviewTabs('logs'), h('h1.unseen', 'Logs'), allLogs()];

export function overview() {
  if (!isRead('app') || !isRead('node')) return waiting();
  const [tone, text] = sentence();
  return [overviewTabs('overview'), h('div.page.overview', h('h1.health', { 'data-test': 'health' }, dot(tone), h('span', text)), all('app').length === 0 && welcome(), alerts(), tiles(), codeNote(),
    h('div.two', map(), lately()),
    known.status?.obstacles?.map(reason => note('warn', h('p', prose(reason.message)), reason.hint && h('p.dim', prose(reason.hint)))))];
}
