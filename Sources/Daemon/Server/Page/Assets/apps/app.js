// SPDX-License-Identifier: Apache-2.0
// One app: how it is, what it says, what happened to it, and its settings.
import { get, getObject } from '../base/api.js';
import { draw, h, icon } from '../base/dom.js';
import { all, can, isRead, keyOf, known, need, one, tasks } from '../base/state.js';
import { answering, appState, bytes, capitalised, findService, hostText, imagesOf, needsLook, percent, plural, prose, readyText, replicaName, shortImage, state, taskState, when } from '../base/words.js';
import { appFiles, volumeLink } from '../data/files.js';
import { backupCell, riskOf, standbyOf } from '../data/risks.js';
import { newConfig, newSecret } from '../data/secrets.js';
import { gitNotice, isLone } from '../deploy/plan.js';
import { outdatedNote } from '../images/updates.js';
import { logView } from '../monitoring/logs.js';
import { findingCard, logLink, timeline } from '../monitoring/timeline.js';
import { appRoutes } from '../network/routes.js';
import { appCharts, usage } from '../widgets/chart.js';
import { anchor, button, chipButton, chipGroup, empty, facts, goesTo, headerBar, ICON_ONLY, loadState, note, pageLink, small, tabs, waiting, why } from '../widgets/parts.js';
import { buttons, loaded, onDemand } from '../widgets/views.js';
import { addressOf, appLink, isDatabase, isOneShot, mainService, originOf, progress, remove, rename, restart, rollback, scale, start, stop } from './apps.js';
import { autoscaling } from './autoscale.js';
import { currentRelease, environments, releasesOf } from './environments.js';
import { cronLink, newSchedule, runJob } from './jobs.js';
import { replicaView } from './replica.js';
import { shellOf, shellView } from './shell.js';
import { sizing } from './sizing.js';
import { editService } from './update.js';

const sourceTab = onDemand('deploy/source.js', 'sourceTab'), projectTab = onDemand('apps/project.js', 'projectTab'), variablesTab = onDemand('apps/variables.js', 'variablesTab');
const canExec = () => can('POST /v1/sessions') && !known.me.without?.includes('exec');

export function appView(namespace, name, tab = 'overview', more) {
  const app = one('app', `${namespace}/${name}`);
  if (!app) return { title: name, body: isRead('app') ? empty(`App \`${name}\` was not found in namespace \`${namespace}\`.`, anchor('#/apps', 'All apps')) : waiting() };
  const mine = tasks().of.get(`${namespace}/${name}`) ?? [];
  const task = tab === 'replica' && mine.find(other => other.id === more), isAlive = app.status !== 'deleting';
  const canEdit = isAlive && editService.allowed(app);
  // A tab has one or more pages.
  const groups = [
    ['Overview', [['overview', '', () => overview(app, mine)]]], ['Logs', [['logs', '', () => logs(app, mine, more)]]],
    canEdit && ['Variables', [['variables', '', () => variablesTab(app)]]],
    ['Releases', [['releases', 'Releases', () => releases(app)], ['source', 'Git source', () => sourceTab(app)], ['timeline', 'Events', () => history(app)]], app.release],
    ['Files', [['files', '', () => appFiles(app, more, volume => appLink(app, 'files', volume))]]],
    isAlive && canExec() && ['Shell', [['shell', '', () => shellView(app, mine, more)]], shellOf(app) && '●'],
    ['Settings', [canEdit && ['settings', 'Services', () => settings(app, more)], ['scaling', 'Scaling', () => h('div.pad', autoscaling(app), sizing(app))], ['file', 'Compose file', () => projectTab(app)]].filter(Boolean)],
    tab === 'replica' && [`Replica ${task ? replicaName(task) : ''}`, [['replica', '', () => replicaView(mine, more)]]],
  ].filter(Boolean);
  const [, pages] = groups.find(([, some]) => some.some(([id]) => id === tab)) ?? groups[0], [here, , body] = pages.find(([id]) => id === tab) ?? pages[0];
  const href = id => appLink(app, ...id === 'overview' ? [] : id === 'replica' ? [id, more] : [id]);
  return {
    title: name, label: `App ${name}`,
    head: [state(appState(app)), namespace !== 'default' && h('span.dim', namespace), h('span.address', addressOf(app))],
    tools: [buttons([start, restart, stop], app), remove.button(app, ICON_ONLY)],
    tabs: [tabs(groups.map(([title, [[id]], badge]) => [id, title, href(id), badge]), pages[0][0], name),
      pages.length > 1 && tabs(pages.map(([id, title]) => [`to-${id}`, title, href(id)]), `to-${here}`, 'Pages of this tab')],
    body: body(), isFull: here === 'logs' || here === 'shell',
  };
}

/** The subject of an action on one service. */
const partOf = (app, service) => ({ ...app, id: `${app.name}/${service.name}`, service: service.name });

const serviceTools = (app, service) => app.services.length > 1 && !app.stopped && [start, restart, stop].map(each => each.button(partOf(app, service), {
  label: `${each.description.label} ${service.name}`, ...ICON_ONLY, 'data-test': `${each.description.test}-${service.name}` }));

const targets = new Map();
const targetKey = (app, service) => `${keyOf(app)}/${service.name}`;
// What was not sent is not meant any more.
addEventListener('hashchange', () => targets.clear());

/** How many replicas there should be; sent only when it is wanted. */
function replicas(app, service) {
  const key = targetKey(app, service), now = service.replicas.desired;
  const wanted = targets.get(key) ?? now;
  const set = value => { targets.set(key, Math.max(0, Math.min(1000, value))); draw(); };
  if (wanted === now) targets.delete(key);
  if (!scale.allowed(app) || service.spec.mode === 'global' || service.stopped || isOneShot(service) || isDatabase(service) && now > 0) return h('span.fixed', now);
  return h('div.stepper', button('Decrease replicas', { icon: 'minus', bare: true, 'data-test': 'less', disabled: wanted === 0, onclick: () => set(wanted - 1) }),
    h('input', { type: 'text', inputmode: 'numeric', 'aria-label': `Replicas of ${service.name}`, value: String(wanted), 'data-test': 'wanted', oninput: event => set(Number(event.target.value.replace(/\D/g, '')) || 0) }),
    button('Increase replicas', { icon: 'plus', bare: true, 'data-test': 'more', onclick: () => set(wanted + 1) }),
    wanted !== now && scale.button(app, { label: `Scale to ${wanted}`, preset: { service: service.name, replicas: wanted } }));
}

/** Not all of its services may sleep: one that others need is often enough. */
const wake = app => h('div.tools', app.services.filter(service => service.reason && !service.replicas.desired && !service.stopped).map(service => scale.button(app, {
  label: app.services.length > 1 ? `Wake ${service.name}` : 'Wake now', key: service.name, icon: 'play', 'data-test': 'wake', preset: { service: service.name, replicas: 1 } })));

const wentBack = app => app.rollout?.state === 'rolled_back';

const outcome = app => h('p', { 'data-test': 'failure' }, h('b', app.rollout.reason?.code === 'stopped' ? `Release ${app.rollout.release} was aborted${wentBack(app) ? ' and rolled back' : ''}.`
  : `Release ${app.rollout.release} failed${wentBack(app) ? ' and was rolled back' : ''}.`));

/** How the last release ended, if badly, with a link to its logs. */
function failure(app) {
  const { rollout } = app;
  if (!['failed', 'rolled_back'].includes(rollout?.state) || !rollout.reason) return null;
  const { message, hint } = rollout.reason, isSaid = message === app.reason?.message;
  return note('bad', outcome(app), !isSaid && h('p', prose(message)), rollout.failed_task ? logLink(app, rollout.failed_task) : !isSaid && hint && h('p.dim', prose(hint)));
}

const CAUSES = 6;

const commitLink = (app, commit) => h('a', { href: appLink(app, 'source'), title: commit, 'data-test': 'commit' }, h('code', commit.slice(0, 7)));

const isManaged = service => service.spec.labels?.['hivemind.operator'];
const databaseTones = { healthy: 'good', starting: 'busy', degraded: 'warn', unavailable: 'bad' };

/** The databases in this app, and those whose password it has. */
function databases(app) {
  const secrets = app.services.flatMap(service => service.spec.secrets ?? []).map(secret => secret.name);
  if (!(secrets.length || app.services.some(isManaged)) || !can('GET /v1/databases')) return null;
  const found = need(`databases/${app.namespace}`, () => get('/v1/databases', { namespace: app.namespace }), { stamp: `${app.name}/${app.version}/${app.status}`, every: 10_000 });
  const items = (found.value?.items ?? []).filter(item => item.app === app.name || secrets.includes(item.secret) || secrets.includes(item.app_secret));
  return items.length > 0 && h('section', { key: 'databases', 'data-test': 'app-databases' }, h('h3', 'Databases'), small(['Database', 'State', 'Host', 'Backups'], items.map(item => ({ key: item.name, cells: [
    anchor(pageLink('databases', app.namespace, item.name), item.name),
    state({ tone: databaseTones[item.status] ?? 'idle', word: capitalised(item.status) }), h('code', `${item.host}:${item.port}`),
    item.backup || item.targets?.length ? plural((item.targets?.flatMap(target => target.backups) ?? item.backups).length, 'backup') : h('span.short-of', 'Not set up')] })), 'Databases'));
}

/** The schedules that have the settings of one of the app's services. */
function schedules(app) {
  const mine = all('cron').filter(cron => cron.namespace === app.namespace && cron.spec.service.labels?.['hivemind.run-of']?.startsWith(`${app.name}/`));
  const usable = app.services.filter(other => !isManaged(other)), service = mainService({ name: app.name, services: usable });
  const tools = service ? buttons([runJob, newSchedule], { namespace: app.namespace, from: `${app.name}/${service.name}` }, { kind: 'quiet' }).filter(Boolean) : [];
  return mine.length + tools.length > 0 && h('section', { key: 'jobs', 'data-test': 'app-jobs' }, headerBar(h('h3', 'Jobs'), tools),
    mine.length ? small(['Schedule', 'Runs at', 'Next run'], mine.map(cron => ({ key: cron.name, cells: [anchor(cronLink(cron), cron.name), h('code', cron.schedule), cron.paused ? 'Paused' : when(cron.next_at)] })), 'Schedules')
      : h('p.dim', 'A job runs a command with the settings of this app.'));
}

const iconLink = (href, name, title, sign) => h('a.icon-link', { href, 'aria-label': name, title }, icon(sign));
const nodeLinks = some => [...new Set(some.map(task => task.node))].sort().slice(0, 3).map((node, index) => [index > 0 && ', ', anchor(pageLink('nodes', node), node)]);
const taskLinks = (app, task, name) => [iconLink(appLink(app, 'logs', task.id), `Logs of ${name}`, 'Logs', 'logs'), canExec() && iconLink(appLink(app, 'shell', task.id), `Shell in ${name}`, 'Shell', 'shell')];

function useCells(used, some) {
  const measured = some.map(task => used.get(task.id)).filter(Boolean), sum = key => measured.reduce((total, now) => total + now[key], 0);
  return measured.length ? [percent(sum('cpu_percent')), bytes(sum('memory_bytes'))] : ['–', '–'];
}

function serviceState(app, service) {
  const { ready, desired, completed } = service.replicas;
  if (app.stopped || service.stopped) return { tone: 'idle', word: 'Stopped' };
  if (completed >= desired && desired > 0) return { tone: 'idle', word: 'Completed' };
  if (!desired) return { tone: 'idle', word: 'Scaled to zero' };
  return { tone: ready + (completed ?? 0) >= desired ? 'good' : app.status === 'deploying' ? 'busy' : ready ? 'warn' : 'bad', word: `${readyText(service.replicas)} ready` };
}

/** One row for each service. Their replicas are folded away, unless the app has only one service. */
function services(app, mine, causes) {
  const used = usage(app), isMany = app.services.length > 1, isExplained = name => causes.some(cause => cause.object.service === name);
  const rows = app.services.map(service => {
    const own = mine.filter(task => task.service === service.name), { name, reason } = service;
    return { key: name, 'data-row': name, cells: [[h('b', name), h('small.mono', { title: service.image }, shortImage(service.image).replace(/@.*/, ''))],
      [state(serviceState(app, service)), isMany && reason && reason.code !== 'completed' && !isExplained(name) && h('small', prose(reason.message))],
      replicas(app, service), nodeLinks(own), ...useCells(used, own), h('span.tools', isMany && own[0] && taskLinks(app, own[0], name), serviceTools(app, service))] };
  });
  const replicaRows = mine.map(task => ({ key: task.id, cells: [h('a', { href: appLink(app, 'replica', task.id), title: task.id, 'data-test': 'replica' }, replicaName(task)),
    [state(taskState(task)), task.reason && !task.ready && !isExplained(task.service) && h('small', prose(task.reason.message))], nodeLinks([task]), ...useCells(used, [task]),
    h('span', { title: (task.incidents ?? []).map(incident => `${incident.at}: ${incident.reason?.message ?? incident.exit_code}`).join('\n') }, task.restarts), when(task.started_at ?? task.created_at),
    h('span.tools', taskLinks(app, task, `replica ${replicaName(task)}`))] }));
  return h('section.services', { key: 'services', 'data-test': 'services' }, h('h3', 'Services'), small(['Service', 'State', 'Replicas', 'Nodes', 'CPU', 'Memory', ''], rows, 'Services'),
    mine.length > 0 && h('details', { open: !isMany }, h('summary', { 'data-test': 'show-replicas' }, plural(mine.length, 'replica')), small(['#', 'State', 'Node', 'CPU', 'Memory', 'Restarts', 'Started', ''], replicaRows, 'Replicas')));
}

/** The volumes of a managed database appear as that database. */
function volumes(app) {
  const mine = all('volume').filter(volume => volume.namespace === app.namespace && volume.used_by.includes(app.name) && riskOf(volume)?.kind !== 'database');
  return mine.length > 0 && h('section', { key: 'volumes', 'data-test': 'app-volumes' }, h('h3', 'Volumes'), small(['Volume', 'Node', 'Backup'], mine.map(volume => ({
    key: volume.name, cells: [anchor(volumeLink(volume), volume.name), [volume.node ? nodeLinks([volume]) : '–', standbyOf(volume) && h('small', `standby ${standbyOf(volume).status.node ?? 'pending'}`)], backupCell(volume)] })), 'Volumes'));
}

function overview(app, mine) {
  const isBad = needsLook(app) || app.status === 'deploying';
  const reasons = need(`why/${keyOf(app)}`, () => getObject('why/app', app), { every: isBad ? 5000 : 30_000, stamp: `${app.status}/${app.rollout?.id}/${app.rollout?.state}` }).value;
  // The progress of the rollout already shows what it waits for.
  const causes = (reasons?.findings ?? []).filter(cause => (isBad || cause.severity !== 'note') && cause.message !== app.rollout?.waits_for?.message)
    .sort((a, b) => (b.code === 'node_down') - (a.code === 'node_down'));
  const isMany = app.services.length > 1, images = imagesOf(app), { commit, subject } = originOf(app);
  return h('div.pad',
    h('p.lead', { role: 'status', 'data-test': 'sentence' }, app.stopped ? 'The app is stopped.' : app.asleep ? 'The app is scaled to zero until it receives a request.' : `${answering(app.replicas)}.`, commit && h('small', ' Deployed from commit ', commitLink(app, commit), subject ? `: ${subject}` : '.')),
    progress(app),
    causes.slice(0, CAUSES).map(cause => findingCard(cause, cause.failed_release && cause.failed_release === app.rollout?.release && outcome(app))),
    causes.length > CAUSES && h('details', h('summary', `${causes.length - CAUSES} more`), causes.slice(CAUSES).map(cause => findingCard(cause))),
    !causes.length && app.reason && why(app.reason, appState(app).tone), app.asleep && wake(app),
    (app.warnings ?? []).filter(reason => !causes.some(cause => cause.message.includes(reason.message))).map(reason => why(reason)),
    !causes.some(cause => cause.failed_release) && failure(app),
    outdatedNote(app), environments(app), services(app, mine, causes), h('div.halves', { key: 'parts' }, appRoutes(app), databases(app), volumes(app), schedules(app)),
    h('section', h('h3', 'Resource usage'), appCharts(app)),
    h('section', h('header.split', h('h3', 'Details'), rename.button(app)), facts([
      images.length === 1 && ['Image', h('code', images[0])], ['Release', wentBack(app) ? `previous (rolled back from ${app.release}), ` : `${app.release}, `, when(app.updated_at)],
      app.ports.length > 0 && ['Published ports', app.ports.map(port => h('div', `${port.host_address ? `${hostText(port.host_address)}:` : ''}${port.host_port ?? 'pending'} → ${isMany ? `${port.service}:` : ''}${port.container_port}/${port.protocol}`))],
      app.vip && ['Virtual IP', h('code', app.vip)], ['Namespace', app.namespace], ['Created', when(app.created_at)],
    ])));
}

function logs(app, mine, task) {
  const isOne = task && mine.some(other => other.id === task);
  const source = { path: '/v1/logs', query: { namespace: app.namespace, ...(task ? { task } : { target: app.name }) } };
  return logView(app.name, source, h('select', { 'aria-label': 'Replica', value: task ?? '', onchange: event => { location.hash = appLink(app, 'logs', ...(event.target.value ? [event.target.value] : [])); } },
    h('option', { value: '' }, 'All replicas'), task && !isOne && h('option', { value: task }, `Previous task ${task.slice(0, 8)}`),
    mine.map(other => h('option', { key: other.id, value: other.id }, `${other.service === app.name ? 'Replica' : other.service} ${other.replica ?? other.id.slice(0, 6)}`))));
}

function history(app) {
  const found = need(`timeline/${keyOf(app)}`, () => get('/v1/timeline', { app: app.name, namespace: app.namespace, limit: 200 }), { every: 8000 });
  return h('div.pad', loaded(found, ({ items }) => (items.length ? timeline(items, true) : empty('No events yet.'))));
}

function releases(app) {
  const found = releasesOf(app), items = found.value?.items ?? [], current = currentRelease(items);
  const words = { running: ['busy', 'In progress'], succeeded: ['good', 'Succeeded'], failed: ['bad', 'Failed'], rolled_back: ['warn', 'Rolled back'], superseded: ['idle', 'Superseded'] };
  return h('div.pad', loadState(found), h('ol.releases', items.map(release => {
    const taken = release.state === 'rolled_back' && release.reason?.code === 'stopped';
    const [tone, word] = taken ? ['idle', 'Aborted'] : words[release.state] ?? ['idle', ''];
    return h('li', { key: release.release, class: release === current ? 'current' : '', 'data-test': `release-${release.release}` },
      h('header', h('b', `Release ${release.release}`), word && state({ tone, word }), release === current && h('span.tag', 'current'), when(release.created_at),
        !release.current && release !== current && rollback.button(app, { label: 'Roll back to this release', kind: 'quiet', preset: { to: release.release } })),
      h('p', release.commit ? [commitLink(app, release.commit), ` ${release.subject ?? ''}`] : imagesOf(app).length === 1 && h('span.mono', shortImage(release.image)), release.author && h('span.dim', ` by ${release.author}`)),
      release.rollback_to && h('p', `Rollback to release ${release.rollback_to}`),
      release.changes?.length > 0 && h('ul', release.changes.map(change => h('li', { title: change }, prose(change.replace(/sha256:([0-9a-f]{8})[0-9a-f]{56}/g, '$1…'))))),
      release.reason && why(release.reason, 'bad'));
  })));
}

function settings(app, chosen) {
  const service = findService(app, chosen) ?? mainService(app), place = { namespace: app.namespace };
  return h('div.pad.settings', !isLone(app) && gitNotice(app),
    h('div.split', chipGroup('Service', app.services.length > 1 && app.services.map(other => chipButton(other === service, { key: other.name, 'data-test': `service-${other.name}`, onclick: goesTo(appLink(app, 'settings', other.name)) }, other.name))),
    h('div.tools', buttons([newSecret, newConfig], place, { kind: 'quiet' }))),
    service && editService.inline(partOf(app, service)));
}
