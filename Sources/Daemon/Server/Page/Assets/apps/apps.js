// SPDX-License-Identifier: Apache-2.0
// The list of apps, and what one may do with each.
import { action, addition, commandOn, deletion, flags, inNamespace, ownName } from '../actions/action.js';
import { get, getObject } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, can, forget, isRead, keep, keyOf, need } from '../base/state.js';
import { answering, appState, capitalised, expected, findService, hostText, imagesOf, needsLook, plural, readyText, shortImage, state, when } from '../base/words.js';
import { gitNotice, planView } from '../deploy/plan.js';
import { anchor, barFill, button, empty, facts, goesTo, link, namespaceTag, note, overtaken, pageLink, why } from '../widgets/parts.js';
import { isNarrow, linkColumn, table } from '../widgets/table.js';
import { buttons, live } from '../widgets/views.js';

export const appLink = (app, ...rest) => pageLink('apps', app.namespace ?? 'default', app.name, ...rest);
export const appAnchor = app => anchor(appLink(app), app.name);
export const appLinks = apps => apps.map((app, index) => [index > 0 && ', ', appAnchor(app)]);
export const appsByName = (names, namespace) => (names.length ? appLinks(names.map(name => ({ name, namespace }))) : h('span.dim', 'none'));

/** By container port, as in the CLI. */
const usualSchemes = { 80: 'http', 3000: 'http', 8000: 'http', 8080: 'http', 443: 'https', 8443: 'https' };

/** Through an SSH tunnel, the browser's own host has none of the published ports. */
const nodeHost = () => (['127.0.0.1', 'localhost'].includes(location.hostname) && all('node').find(node => node.state === 'ready' && node.public_address?.includes('.'))?.public_address) || location.hostname;

/** The URL of a published port, if it probably serves HTTP. A database port has none. */
export function portURL(app, port) {
  if (!port.host_port || port.protocol !== 'tcp') return null;
  const check = findService(app, port.service)?.spec.health?.http;
  // A check without a port uses the first published one.
  const first = app.ports.find(other => other.service === port.service && other.protocol === 'tcp');
  const scheme = check && (check.port ?? first.container_port) === port.container_port ? (check.https ? 'https' : 'http') : usualSchemes[port.container_port];
  const host = port.host_address && port.host_address !== '0.0.0.0' ? hostText(port.host_address) : nodeHost();
  return scheme ? `${scheme}://${host}:${port.host_port}/` : null;
}

export const portLinks = app => app.ports.filter(port => port.host_port).map(port => {
  const href = portURL(app, port), key = `${port.host_port}/${port.protocol}`;
  return href ? h('a.port', { key, href, target: '_blank', rel: 'noopener noreferrer', title: `Open port ${port.host_port}` }, `${port.host_port}`) : h('span.port', { key }, key);
});

const DATABASE_IMAGE = /(^|\/)(postgres|postgis|pgvector|timescaledb|mysql|mariadb|mongo|redis|valkey|clickhouse-server)([:@]|$)/, DATABASE_FILES = /^\/(var\/lib\/(postgresql|mysql)|data\/db)\b/;
/** More replicas of such a service are not more of the same database. */
export const isDatabase = ({ spec }) => Boolean(spec.labels?.['hivemind.operator'] || DATABASE_IMAGE.test(spec.image) || spec.mounts?.some(mount => DATABASE_FILES.test(mount.target)));
export const isOneShot = ({ spec, replicas, reason }) => spec.restart === 'no' && !replicas.running || replicas.completed > 0 || reason?.code === 'completed';

/** The service that a team means by its app. */
export const mainService = ({ name, services }) => [name, 'web', 'app'].map(wanted => services.find(service => service.name === wanted)).find(Boolean)
  ?? services.find(service => !isDatabase(service) && !isOneShot(service)) ?? services[0];

let indexed = {};
/** The domains and the commit of each app, by its key. */
function origins() {
  const routes = need('routes', () => get('/v1/routes'), { every: 10_000, isLive: true }).value, sources = live('/v1/sources').value;
  if (indexed.routes === routes && indexed.sources === sources && indexed.byApp) return indexed.byApp;
  const byApp = new Map(), entry = ({ namespace, app }) => byApp.get(`${namespace}/${app}`) ?? byApp.set(`${namespace}/${app}`, { domains: [] }).get(`${namespace}/${app}`);
  for (const route of routes?.items ?? []) if (!entry(route).domains.some(other => other.domain === route.domain)) entry(route).domains.push(route);
  for (const { domains } of byApp.values()) domains.sort((a, b) => a.domain.length - b.domain.length);
  for (const source of (sources?.items ?? []).flatMap(item => [item, ...item.previews])) {
    Object.assign(entry(source), { commit: source.running_commit ?? source.commit, subject: source.running_commit ? source.running_subject : source.subject });
  }
  indexed = { routes, sources, byApp };
  return byApp;
}
export const originOf = app => origins().get(keyOf(app)) ?? { domains: [] };

/** Its first domain, or else its published ports. */
export function addressOf(app) {
  const [first, ...others] = originOf(app).domains;
  return first ? [first.domain.startsWith('*') ? first.domain : link(first.url.split('#')[0], first.domain), others.length > 0 && h('small', `+${others.length}`)] : portLinks(app).slice(0, 3);
}

const isEnvironment = app => app.services.some(({ spec }) => spec.labels?.['hivemind.environment']);
const rank = app => ['default', 'prod', 'production'].indexOf(app.namespace);
let grouped = {};
/** The environments of each app that has some, by its name, with production last. The app of `default` counts as one. */
function groups() {
  const apps = all('app');
  if (grouped.apps === apps) return grouped;
  const byName = new Map();
  for (const app of apps.filter(one => isEnvironment(one) || one.namespace === 'default')) byName.set(app.name, [...byName.get(app.name) ?? [], app]);
  for (const group of byName.values()) group.sort((a, b) => rank(a) - rank(b) || a.namespace.localeCompare(b.namespace));
  grouped = { apps, byName, rows: apps.filter(app => !byName.get(app.name)?.slice(0, -1).includes(app)) };
  return grouped;
}
export function environmentsOf(app) {
  const group = groups().byName.get(app.name) ?? [];
  return group.some(other => other.namespace === app.namespace) ? group : [app];
}

export const releaseOf = app => (app.rollout?.state === 'rolled_back' ? `before ${app.release}` : app.release);
const inAny = fits => app => environmentsOf(app).some(fits);

function versionCell(app) {
  const images = imagesOf(app), { commit, subject } = originOf(app), group = environmentsOf(app);
  if (group.length > 1) return group.map(one => h('a.port', { key: one.namespace, href: appLink(one), title: `Release ${releaseOf(one)}` }, state({ ...appState(one), word: `${one.namespace} ${originOf(one).commit?.slice(0, 7) ?? `#${one.release}`}` })));
  if (commit) return h('span', { title: commit }, h('code', commit.slice(0, 7)), ` ${subject ?? ''}`);
  return h('span', { title: images.join('\n'), class: images.length > 1 ? 'dim' : 'mono' }, images.length > 1 ? `Release ${releaseOf(app)}, ${plural(app.services.length, 'service')}` : shortImage(app.image));
}

const isAlive = app => app.status !== 'deleting';

/** Keeps the reply, so that the page does not wait for the event. */
const kept = message => (app, values, subject) => {
  keep('app', app);
  return message(subject, values, app);
};

/** With a `service` in the subject, these three apply to that service alone. */
const targetOf = app => app.service ?? app.name;
const isStopped = app => app.stopped || findService(app, app.service)?.stopped;
const lifecycle = verb => ({
  test: verb, endpoint: `POST /v1/apps/{name}/${verb}`, query: (_, app) => ({ service: app.service }),
  command: (_, app) => ['app', verb, app.name, flags({ service: app.service }), inNamespace(app)],
});

export const start = action({ ...lifecycle('start'), label: 'Start', icon: 'play', kind: 'primary', when: app => isAlive(app) && isStopped(app),
  done: kept(app => `Starting \`${targetOf(app)}\`.`) });

export const restart = action({ ...lifecycle('restart'), label: 'Restart', icon: 'restart', when: app => isAlive(app) && !isStopped(app),
  done: kept(app => `Restarting \`${targetOf(app)}\`, one replica at a time.`) });

export const stop = action({ ...lifecycle('stop'), label: 'Stop', title: app => `Stop ${targetOf(app)}?`, icon: 'stop', when: app => isAlive(app) && !isStopped(app),
  loses(app) {
    const { replicas } = app.services?.find(service => service.name === app.service) ?? app;
    return `${app.asleep ? 'Requests will no longer wake it' : `${plural(replicas.running, 'replica')} will be stopped`}, and clients get no response until you start it again. Its data is kept.`;
  },
  done: kept(app => ({ text: `Stopping \`${targetOf(app)}\`.`, action: 'Start again', run: () => start.run(app) })) });

/** Its preset has the `service` and the `replicas`. An undo also has the number that it expects to find. */
export const scale = action({
  label: 'Scale', test: 'scale', kind: 'primary', endpoint: 'POST /v1/apps/{name}/scale', when: app => isAlive(app) && !app.stopped,
  async run({ service, expected: wanted }, app, request) {
    const now = wanted !== undefined && await getObject('apps', app);
    if (now && findService(now, service)?.replicas.desired !== wanted) throw overtaken(service);
    return request();
  },
  done: kept((app, { service, replicas }, after) => {
    const before = findService(app, service), text = `Scaling \`${service}\` to ${plural(replicas, 'replica')}.`;
    // A service that was scaled to zero while idle returns to zero automatically.
    if (before.reason && !before.replicas.desired) return text;
    return { text, action: 'Undo', run: () => scale.run(after, { service, replicas: before.replicas.desired, expected: replicas }) };
  }),
  command: ({ service, replicas }, app) => ['app', 'scale', app.name, replicas, flags({ service: service !== app.name && service }), inNamespace(app)],
  example: { values: { service: 'db', replicas: 2 } },
});

/** Its preset may have the release to go back `to`. */
export const rollback = action({
  label: 'Roll back', title: app => `Roll back ${app.name}?`, submit: 'Roll back', icon: 'undo', test: 'rollback', wide: true, endpoint: 'POST /v1/apps/{name}/rollback', when: isAlive,
  // The previous release may be another one by the time the user confirms.
  run: ({ to }, _, request) => request({ body: { to: request.plan?.release ?? to } }),
  preview: ({ release, losses, spec_changes: changes, warnings }, _, app) => [gitNotice(app),
    h('p', `The app returns to release ${release}, with the exact images that it had. The number of replicas and the data in volumes do not change.`),
    planView({ losses, changes, warnings, services: [] })],
  done: kept(app => `Rolling back \`${app.name}\`.`),
  command: ({ to }, app) => ['app', 'rollback', app.name, flags({ to }), inNamespace(app)],
});

const rolloutStep = (step, message, more) => action({
  label: capitalised(step), test: step, endpoint: 'POST /v1/apps/{name}/rollout', body: () => ({ step }), done: kept(() => message),
  command: commandOn('rollout', step), ...more });

export const rolloutSteps = [
  rolloutStep('promote', 'Promoting the release to all replicas.', { icon: 'check', kind: 'primary', when: app => app.rollout.rest === 'canary' }),
  rolloutStep('resume', 'Rollout resumed.', { icon: 'play', kind: 'primary', when: app => app.rollout.rest === 'paused' }),
  rolloutStep('pause', 'Rollout paused.', { icon: 'pause', when: app => !app.rollout.rest }),
  rolloutStep('abort', 'Rolling back to the previous release.', { icon: 'undo', title: 'Abort the rollout?', when: app => app.rollout.release > 1,
    loses: 'The replicas of the new release are stopped, and the app returns to the settings of the previous release.' }),
];

/** How far a release is, and what a person can do about it. */
export function progress(app) {
  const { rollout } = app;
  if (!rollout) return null;
  if (rollout.kept_until && new Date(rollout.kept_until) > Date.now()) {
    return note('busy', h('p', `Release ${rollout.release} receives all traffic. The previous release's replicas are kept for an instant rollback and stop `, when(rollout.kept_until), '.'),
      h('div.tools', rollback.button(app, { 'data-test': 'give-back' })));
  }
  if (rollout.state !== 'running') return null;
  return h('section', { 'aria-label': 'Release', 'data-test': 'rollout' }, h('div.progress', { role: 'progressbar', 'aria-valuemax': rollout.total, 'aria-valuenow': rollout.updated, 'aria-label': 'Release' },
    barFill(rollout.total ? rollout.updated / rollout.total * 100 : 0), h('span', `Release ${rollout.release}: ${rollout.updated} of ${plural(rollout.total, 'replica')} updated`)),
  rollout.rest === 'canary' && h('p', 'The canary is healthy. Promote it to update the other replicas.'), rollout.rest === 'paused' && h('p', 'The rollout is paused.'), why(rollout.waits_for, 'busy'),
  h('div.tools', buttons(rolloutSteps, app)));
}

export const rename = action({
  label: 'Rename', title: app => `Rename ${app.name}`, submit: 'Rename', kind: 'quiet', test: 'rename', endpoint: 'POST /v1/apps/{name}/rename', when: isAlive,
  text: 'The app keeps running. Its old name also resolves until its next release is rolled out.',
  fields: { name: { label: 'New name', test: 'new-name' } }, values: app => ({ name: app.name }), path: (_, app) => ({ name: app.name }),
  done(renamed, _, app) {
    forget('app', keyOf(app));
    keep('app', renamed);
    location.hash = appLink(renamed);
  },
  command: (values, app) => ['app', 'rename', app.name, values.name, inNamespace(app)],
});

const partNames = { route: 'Routes', cron: 'Schedules', secret: 'Secrets', config: 'Configs', service: 'Services' };

/** The objects that go with an app. Kinds without a name here are part of the app for a user. */
const deletedParts = ({ changes }) => facts(Object.entries(partNames).map(([kind, label]) => {
  const names = changes.filter(item => item.kind === kind && item.change === 'deleted').map(item => (kind === 'service' ? item.name.split('/').at(-1) : item.name));
  return names.length > 0 && [`${label} to delete`, names.join(', ')];
}));

export const remove = action({
  ...deletion, title: app => `Delete app ${app.name}?`, submit: 'Delete', endpoint: 'DELETE /v1/apps/{name}', when: isAlive, confirm: ownName,
  loses: 'The app\'s replicas, releases and logs are deleted, and the backup schedules that it declares end. Its volumes are kept.', preview: deletedParts,
  done(_, __, app) {
    location.hash = '#/apps';
    return { text: `Deleting \`${app.name}\`.`, ...can('GET /v1/cluster/backup') && { action: 'Deleted apps', run: goesTo('#/deleted') } };
  },
  command: commandOn('app', 'delete'),
});

export const newApp = test => can('PUT /v1/apps/{name}') && button('New app', { ...addition, 'data-test': test, onclick: goesTo('#/new') });

export function appList() {
  return table({
    id: 'apps', label: 'Apps', items: groups().rows, isRead: isRead('app'), keyOf, href: appLink,
    stamp: origins(), words: app => [app.name, ...environmentsOf(app).flatMap(one => [one.namespace, ...originOf(one).domains.map(route => route.domain), originOf(one).commit]), appState(app).word, ...app.ports.map(port => String(port.host_port ?? '')), ...app.services.flatMap(service => [service.name, service.image])],
    chips: [{ id: 'look', name: 'Needs attention', fits: inAny(needsLook) }, { id: 'busy', name: 'In progress', fits: inAny(app => appState(app).tone === 'busy') }, { id: 'idle', name: 'Stopped', fits: inAny(app => app.stopped) }, { id: 'asleep', name: 'Scaled to zero', fits: inAny(app => app.asleep) }],
    columns: [
      linkColumn(appLink, { width: 'minmax(140px, 1.3fr)', cell: app => [appAnchor(app), namespaceTag(app) || isNarrow.matches && h('small', originOf(app).domains[0]?.domain)] }),
      { id: 'state', name: 'State', width: '130px', narrow: '112px', by: app => ['bad', 'warn', 'busy', 'good', 'idle'].indexOf(appState(app).tone), cell: app => state(appState(app)) },
      { id: 'replicas', name: 'Replicas', width: '90px', narrow: '56px', class: 'number', by: app => expected(app.replicas), cell: app => h('span', { class: app.replicas.ready < expected(app.replicas) && !app.stopped ? 'short-of' : '', title: answering(app.replicas) }, readyText(app.replicas)) },
      { id: 'address', name: 'Address', width: 'minmax(120px, 2fr)', by: app => originOf(app).domains[0]?.domain ?? `~${app.ports[0]?.host_port ?? ''}`, cell: addressOf },
      { id: 'version', name: 'Version', width: 'minmax(120px, 2fr)', by: app => originOf(app).commit ?? app.image, cell: versionCell },
      { id: 'changed', name: 'Updated', width: '110px', by: app => app.updated_at, format: when },
    ],
    tools: [button('Helm releases', { 'data-test': 'helm', onclick: goesTo('#/helm') }), newApp('deploy')],
    none: empty('No apps yet.', h('p.dim', 'Deploy a git repository, a Compose file, an image or a template.'), newApp(), can('GET /v1/cluster/backup') && anchor('#/deleted', 'Bring back a deleted app')),
  });
}
