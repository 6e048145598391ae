// SPDX-License-Identifier: Apache-2.0
// The views, objects and actions that Ctrl-K finds. It imports many views, so find.js loads it on demand.
import { appLink, remove, restart, start, stop } from '../apps/apps.js';
import { cronLink, jobLink, newSchedule, runJob, trigger } from '../apps/jobs.js';
import { all, can } from '../base/state.js';
import { appState, jobState, nodeState, shortImage } from '../base/words.js';
import { selectCluster } from '../cluster/clusters.js';
import { addNode } from '../cluster/membership.js';
import { activate, drain } from '../cluster/nodes.js';
import { nodeLink } from '../cluster/usage.js';
import { create as newDatabase } from '../data/databases.js';
import { newConfig, newSecret, read } from '../data/secrets.js';
import { imageLink, images } from '../images/images.js';
import { logIn } from '../images/registries.js';
import { deployModel, validateDefinition } from '../models/definition.js';
import { installed, modelLink, served, weightsLink } from '../models/inventory.js';
import { modelState } from '../models/models.js';
import { install } from '../models/weights.js';
import { addRoute, nameOf, read as readRoutes, routeLink, routeState } from '../network/routes.js';
import { goesTo, objectLink } from '../widgets/parts.js';
import { live } from '../widgets/views.js';

const DEPLOY = 'PUT /v1/apps/{name}';

/** Name, address, icon, and the endpoint without which the view is of no use. */
const views = [
  ['Overview', '', 'overview'], ['Apps', 'apps', 'apps'], ['Templates', 'templates', 'templates'], ['Databases', 'databases', 'databases'],
  ['Alerts', 'alerts', 'alert'], ['Checkup', 'checkup', 'alert'], ['Logs of all apps', 'logs', 'logs'], ['Jobs', 'jobs', 'jobs'], ['Schedules', 'schedules', 'jobs'],
  ['Volumes', 'volumes', 'volumes'], ['Secrets', 'secrets', 'security'], ['Configs', 'configs', 'logs'], ['Custom resources', 'resources', 'volumes'], ['Backups and risks', 'risks', 'alert'],
  ['Images', 'images', 'images', 'GET /v1/images'], ['Registries', 'registries', 'images', 'GET /v1/registries'], ['Scans', 'scans', 'images'], ['Outdated images', 'updates', 'images'],
  ['Models', 'models', 'models'], ['Weights', 'weights', 'weights'], ['Library', 'library', 'library'], ['Model hub', 'settings/hub', 'settings'],
  ['Network', 'network', 'network'], ['Routes', 'routes', 'network'], ['HTTPS, Let\'s Encrypt and proxies', 'https', 'network'], ['Nodes', 'nodes', 'nodes'],
  ['Cluster backup and restore', 'cluster/backup', 'nodes', 'GET /v1/cluster/backup'], ['Upgrade the cluster', 'cluster/upgrade', 'nodes', 'GET /v1/cluster/upgrade'],
  ['Deleted apps', 'deleted', 'undo', 'GET /v1/cluster/backup'], ['Security', 'security', 'security'], ['Tokens', 'security/tokens', 'security', 'GET /v1/tokens'], ['Certificates', 'security/certificates', 'security', 'GET /v1/security/certificates'],
  ['Audit log', 'security/audit', 'security', 'GET /v1/audit'], ['Compliance', 'security/compliance', 'security', 'GET /v1/compliance'],
  ['Settings', 'settings', 'settings'], ['Quotas', 'settings/quotas', 'settings'], ['Log targets', 'settings/logs', 'logs', 'GET /v1/log-targets'],
  ['Single sign-on', 'settings/sso', 'user', 'GET /v1/oidc/provider'], ['Theme', 'settings/browser', 'theme'], ['Alert rules', 'alerts', 'alert'],
  ['Notification targets', 'alerts', 'alert'], ['Helm releases', 'helm', 'apps'], ['Sources of templates', 'template-sources', 'templates'],
];

const creations = [['Add a route', addRoute], ['New secret', newSecret], ['New config', newConfig], ['New database', newDatabase], ['Run a job', runJob], ['New schedule', newSchedule],
  ['Log in to a registry', logIn], ['Install a model', install], ['Deploy a model', deployModel], ['Validate a model definition', validateDefinition], ['Add a node', addNode]];

/** A positive score if the text contains the query's letters in order. The start of a word scores highest. */
function fit(text, query) {
  const low = text.toLowerCase(), at = low.indexOf(query);
  if (at >= 0) return at === 0 ? 100 - text.length / 100 : /[\s/._-]/.test(low[at - 1]) ? 80 : 60;
  let from = 0, score = 30;
  for (const letter of query) {
    const next = low.indexOf(letter, from);
    if (next < 0) return undefined;
    score -= Math.min(5, next - from);
    from = next + 1;
  }
  return score > 0 ? score : undefined;
}

const named = object => (object.namespace === 'default' ? object.name : `${object.namespace}/${object.name}`);
const items = found => found.value?.items ?? [];

/** The best matches, each with `name`, `kind`, `go()`, and an icon (`sign`) or a state (`tone`). */
export function choices(query) {
  const found = [], isLong = query.length > 1, canDeploy = can(DEPLOY), canExec = can('POST /v1/sessions');
  const add = (name, kind, go, more = {}) => {
    const score = query ? fit(name, query) : more.first ? 1 : undefined;
    if (score !== undefined) found.push({ name, kind, go, score: score + (more.bonus ?? 0), ...more });
  };
  const offer = (name, action, subject, more) => query && fit(name, query) && action.allowed(subject)
    && add(name, 'Action', () => action.open(subject), { sign: action.description.icon ?? 'play', ...more });

  for (const [name, place, sign, needs] of views) if (!needs || can(needs)) add(name, 'View', goesTo(`#/${place}`), { sign, first: true, bonus: 2 });
  add('Switch cluster', 'Action', selectCluster, { sign: 'nodes' });
  for (const [name, action] of creations) offer(name, action);
  if (canDeploy) {
    add('New app', 'Action', goesTo('#/new'), { sign: 'plus', first: true, bonus: 3 });
    add('Deploy an app', 'Action', goesTo('#/new'), { sign: 'plus' });
    add('Deploy a Compose file', 'Action', goesTo('#/compose'), { sign: 'plus' });
    add('Search models', 'Action', goesTo('#/library'), { sign: 'search' });
  }
  for (const app of all('app')) {
    const name = named(app);
    add(name, 'App', goesTo(appLink(app)), { tone: appState(app).tone, bonus: 5 });
    if (!isLong) continue;
    if (app.services.length > 1) for (const service of app.services) add(`${name}/${service.name}`, 'Service', goesTo(appLink(app)), { sign: 'apps' });
    add(`${name} logs`, 'App', goesTo(appLink(app, 'logs')), { sign: 'logs' });
    if (canExec) add(`${name} shell`, 'App', goesTo(appLink(app, 'shell')), { sign: 'shell' });
    if (canDeploy) add(`${name} variables`, 'App', goesTo(appLink(app, 'variables')), { sign: 'apps' });
    if (canDeploy) add(`${name} settings`, 'App', goesTo(appLink(app, 'settings')), { sign: 'apps' });
    for (const action of [start, restart, stop, remove]) offer(`${action.description.label} ${name}`, action, app, { bonus: action === remove ? -5 : 0 });
  }
  for (const node of all('node')) {
    add(node.name, 'Node', goesTo(nodeLink(node)), { tone: nodeState(node).tone });
    if (isLong) for (const [verb, action] of [['Drain', drain], ['Uncordon', activate]]) offer(`${verb} ${node.name}`, action, node);
  }
  for (const job of all('job')) add(job.id, 'Job', goesTo(jobLink(job)), { tone: jobState(job).tone, bonus: -3 });
  for (const cron of all('cron')) {
    add(cron.name, 'Schedule', goesTo(cronLink(cron)), { sign: 'jobs' });
    if (isLong) offer(`Run ${cron.name} now`, trigger, cron);
  }
  for (const volume of all('volume')) add(volume.name, 'Volume', goesTo(objectLink('volumes', volume)), { sign: 'volumes' });
  // These lists are requested now, and searched once they arrive.
  for (const database of items(live('/v1/databases'))) add(named(database), 'Database', goesTo(objectLink('databases', database)), { sign: 'databases', bonus: 6 });
  for (const [kind, name, sign] of [['secrets', 'Secret', 'security'], ['configs', 'Config', 'logs']]) {
    if (can(`GET /v1/${kind}`)) for (const item of items(read(kind))) add(named(item), name, goesTo(objectLink(kind, item)), { sign });
  }
  for (const route of items(readRoutes())) add(nameOf(route), 'Route', goesTo(routeLink(route)), { tone: routeState(route).tone });
  for (const model of items(served())) add(named(model), 'Model', goesTo(modelLink(model)), { tone: modelState(model).tone, bonus: 4 });
  for (const weights of items(installed())) add(named(weights), 'Weights', goesTo(weightsLink(weights)), { sign: 'weights' });
  if (can('GET /v1/images')) for (const image of items(images())) add(shortImage(image.name), 'Image', goesTo(imageLink(image)), { sign: 'images', bonus: -3 });
  return found.sort((a, b) => b.score - a.score || a.name.length - b.name.length).slice(0, 16);
}
