// SPDX-License-Identifier: Apache-2.0
// Ctrl-K: every object and every action, a few letters away.
import { appLink, remove, restart, start, stop } from './apps.js';
import { selectCluster } from './clusters.js';
import { deployModel, validateDefinition } from './definition.js';
import { draw, h, icon } from './dom.js';
import { cronLink, jobLink, newSchedule, runJob, trigger } from './jobs.js';
import { modelLink, modelState, served } from './models.js';
import { addNode } from './membership.js';
import { activate, drain } from './nodes.js';
import { nodeLink } from './usage.js';
import { focused, giveBack, isOpen } from './parts.js';
import { imageLink, images } from './images.js';
import { logIn } from './registries.js';
import { addRoute, nameOf, read as readRoutes, routeLink, routeState } from './routes.js';
import { link, newConfig, newSecret, read } from './secrets.js';
import { all, may, mayAll } from './state.js';
import { install, installed, weightsLink } from './weights.js';
import { appState, dot, jobState, nodeState, shortImage } from './words.js';

let here = null;

export const find = () => { here = { query: '', at: 0, back: focused() }; draw(); };
export const isFinding = () => here !== null;
const close = choice => {
  const { back } = here, before = location.hash;
  here = null;
  draw();
  choice?.go();
  // Another view has the focus, an action leaves it where it was, and a question takes it.
  if (!isOpen()) giveBack(location.hash === before ? back : null);
};

const views = [['Overview', '#/', 'overview'], ['Alerts', '#/alerts', 'alert'], ['Checkup', '#/checkup', 'alert'], ['Logs of all apps', '#/logs', 'logs'], ['Apps', '#/apps', 'apps'], ['Jobs', '#/jobs', 'jobs'], ['Schedules', '#/schedules', 'jobs'], ['Volumes', '#/volumes', 'volumes'], ['Secrets', '#/secrets', 'security'], ['Configs', '#/configs', 'logs'], ['Custom resources', '#/resources', 'volumes'], ['Images', '#/images', 'images'],
  ['Models', '#/models', 'models'], ['Weights', '#/weights', 'weights'], ['Library', '#/library', 'library'], ['Registries', '#/registries', 'images'], ['Scans', '#/scans', 'images'], ['Network', '#/network', 'network'], ['Routes', '#/routes', 'network'], ['HTTPS, Let\'s Encrypt and proxies', '#/https', 'network'], ['Nodes', '#/nodes', 'nodes'], ['Security', '#/security', 'security'], ['Settings', '#/settings', 'settings'], ['Quotas', '#/settings/quotas', 'settings'], ['Log targets', '#/settings/logs', 'logs'], ['Theme', '#/settings/browser', 'theme'], ['Alert rules', '#/alerts', 'alert'], ['Notification targets', '#/alerts', 'alert'],
  ['Helm releases', '#/helm', 'apps'],
  ['Compose file', '#/compose', 'apps'], ['Certificates', '#/security/certificates', 'security'], ['Audit log', '#/security/audit', 'security'], ['Compliance', '#/security/compliance', 'security'], ['Model hub', '#/settings/hub', 'settings']];
/** Those of what is in no namespace. */
const wide = ['#/images', '#/registries'];

/** How well the letters fit, from 0; nil when they do not. Beginnings of words count most. */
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

function choices(query) {
  const found = [];
  const add = (name, kind, go, more = {}) => {
    const score = query ? fit(name, query) : more.first ? 1 : undefined;
    if (score !== undefined) found.push({ name, kind, go, score: score + (more.bonus ?? 0), ...more });
  };
  const to = href => () => { location.hash = href; };
  const canAct = may('operator'), canActOnAll = mayAll('operator'), isBound = !mayAll('viewer');
  for (const [name, href, sign] of views) if ((!isBound || !wide.includes(href)) && (may('admin') || href !== '#/settings/logs')) add(name, 'View', to(href), { sign, first: true, bonus: 2 });
  add('Switch cluster', 'Action', selectCluster, { sign: 'nodes' });
  const offer = (name, each, subject, more) => each.allowed(subject) && add(name, 'Action', () => each.open(subject), { sign: each.description.icon, ...more });
  for (const [name, each] of [['Add a route', addRoute], ['New secret', newSecret], ['New config', newConfig], ['Run a job', runJob], ['New schedule', newSchedule], ['Log in to a registry', logIn],
    ['Install a model', install], ['Deploy a model', deployModel], ['Validate a model definition', validateDefinition]]) offer(name, each);
  if (canAct) {
    add('Deploy an app', 'Action', to('#/new'), { sign: 'plus', first: true });
    add('Deploy a Compose file', 'Action', to('#/compose'), { sign: 'plus' });
    add('Search models', 'Action', to('#/library'), { sign: 'search' });
  }
  if (addNode.allowed()) add('Add a node', 'Action', () => addNode.open(), { sign: 'plus', first: true });
  for (const app of all('app')) {
    const name = named(app);
    add(name, 'App', to(appLink(app)), { tone: appState(app).tone, bonus: 5 });
    if (query.length < 2) continue;
    if (app.services.length > 1) for (const service of app.services) add(`${name}/${service.name}`, 'Service', to(appLink(app)), { sign: 'apps' });
    add(`${name} logs`, 'App', to(appLink(app, 'logs')), { sign: 'logs' });
    if (!canAct) continue;
    add(`${name} shell`, 'App', to(appLink(app, 'shell')), { sign: 'shell' });
    add(`${name} settings`, 'App', to(appLink(app, 'settings')), { sign: 'apps' });
    for (const each of [start, restart, stop, remove]) offer(`${each.description.label} ${name}`, each, app, { bonus: each === remove ? -5 : 0 });
  }
  for (const node of all('node')) {
    add(node.name, 'Node', to(nodeLink(node)), { tone: nodeState(node).tone });
    for (const [verb, act, sign] of [['Drain', drain, 'leave'], ['Uncordon', activate, 'play']]) if (query.length > 1 && act.allowed(node)) add(`${verb} ${node.name}`, 'Action', () => act.open(node), { sign });
  }
  for (const job of all('job')) add(job.id, 'Job', to(jobLink(job)), { tone: jobState(job).tone, bonus: -3 });
  for (const cron of all('cron')) { add(cron.name, 'Schedule', to(cronLink(cron)), { sign: 'jobs' }); if (query.length > 1) offer(`Run ${cron.name} now`, trigger, cron); }
  for (const volume of all('volume')) add(volume.name, 'Volume', to(`#/volumes/${encodeURIComponent(volume.namespace)}/${encodeURIComponent(volume.name)}`), { sign: 'volumes' });
  // Asked for now, and found once they are here.
  const items = found => found.value?.items ?? [];
  for (const kind of ['secrets', 'configs']) for (const item of items(read(kind))) add(named(item), kind === 'secrets' ? 'Secret' : 'Config', to(link(kind, item)), { sign: kind === 'secrets' ? 'security' : 'logs' });
  for (const route of items(readRoutes())) add(nameOf(route), 'Route', to(routeLink(route)), { tone: routeState(route).tone });
  for (const model of items(served())) add(named(model), 'Model', to(modelLink(model)), { tone: modelState(model).tone, bonus: 4 });
  for (const weights of items(installed())) add(named(weights), 'Weights', to(weightsLink(weights)), { sign: 'weights' });
  if (!isBound) for (const image of items(images())) add(shortImage(image.name), 'Image', to(imageLink(image)), { sign: 'images', bonus: -3 });
  return found.sort((a, b) => b.score - a.score || a.name.length - b.name.length).slice(0, 16);
}

export function finder() {
  if (!here) return null;
  const found = choices(here.query.trim().toLowerCase());
  here.at = Math.max(0, Math.min(here.at, found.length - 1));
  const go = close;
  return h('dialog.finder', { key: 'finder', 'aria-label': 'Search', made: node => node.showModal(), oncancel: event => { event.preventDefault(); close(); }, onclick: event => { if (event.target === event.currentTarget) close(); } },
    h('label', icon('search'), h('input', { type: 'text', role: 'combobox', 'aria-expanded': 'true', 'aria-controls': 'found', 'aria-activedescendant': found.length ? `found-${here.at}` : undefined, 'aria-label': 'Search', placeholder: 'Search for an app, a node or an action',
      autofocus: true, autocomplete: 'off', spellcheck: 'false', value: here.query, 'data-test': 'find-field', oninput: event => { here.query = event.target.value; here.at = 0; draw(); },
      onkeydown: event => {
        // What was typed just before may not be drawn yet.
        const found = choices(here.query.trim().toLowerCase());
        const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
        if (step) here.at = (here.at + step + found.length) % (found.length || 1);
        else if (event.key === 'Enter' && found[here.at]) go(found[here.at]);
        else return;
        event.preventDefault();
        draw();
      } })),
    h('div', { id: 'found', role: 'listbox', 'aria-label': 'Search results' }, found.map((choice, at) => h('div', { id: `found-${at}`, key: at, role: 'option', 'aria-selected': String(at === here.at), 'data-test': 'found', onclick: () => go(choice), onpointermove: () => { if (here.at !== at) { here.at = at; draw(); } } },
      choice.tone ? dot(choice.tone) : icon(choice.sign), h('span', choice.name), h('small', choice.kind)))),
    found.length === 0 && h('p.none', { role: 'status' }, 'No results.'));
}
