// SPDX-License-Identifier: Apache-2.0
// Served models. Each is an app whose service has the label `hivemind.model`.
import { action, inNamespace, ownName } from '../actions/action.js';
import { appLink, progress } from '../apps/apps.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { can, isRead, keep, keyOf, need, one, revision, tasks } from '../base/state.js';
import { answering, bytes, capitalised, cores, readyText, shortImage, state, taskState, when } from '../base/words.js';
import { logView } from '../monitoring/logs.js';
import { timeline } from '../monitoring/timeline.js';
import { anchor, copyable, empty, facts, ICON_ONLY, refused, small, tabs, waiting, why } from '../widgets/parts.js';
import { linkColumn, table, tableItems } from '../widgets/table.js';
import { buttons, loaded } from '../widgets/views.js';
import { deployModel, validateDefinition, validateServed } from './definition.js';
import { installed, isModel, modelLink, modelStamp, served, weightsLink } from './inventory.js';

const tones = { running: 'good', deploying: 'busy', loading: 'busy', canary: 'busy', deleting: 'busy', degraded: 'warn', failed: 'bad' };
export const modelState = model => ({ tone: tones[model.state] ?? 'idle', word: capitalised(model.state) });

const modelAction = (verb, endpoint, message, more) => action({
  label: capitalised(verb), test: `${verb}-model`, endpoint, command: (_, model) => ['model', verb === 'delete' ? 'undeploy' : verb, model.name, inNamespace(model)],
  done(app, _, model) {
    if (app?.name) keep('app', app); else location.hash = '#/models';
    return message(model);
  },
  ...more });

const activate = modelAction('activate', 'POST /v1/apps/{name}/start', model => `Loading \`${model.name}\`.`, { when: model => model.state === 'inactive' });

const deactivate = modelAction('deactivate', 'POST /v1/apps/{name}/stop', model => ({ text: `Deactivating \`${model.name}\`.`, action: 'Activate', run: () => activate.run(model) }), {
  title: model => `Deactivate ${model.name}?`, when: model => !['inactive', 'deleting'].includes(model.state),
  loses: 'The model\'s replicas are stopped, and requests get no response until you activate it. Its definition and files are kept.' });

const promote = modelAction('promote', 'POST /v1/apps/{name}/rollout', model => `Promoting version ${model.version} of \`${model.name}\` to all replicas.`, {
  when: model => model.state === 'canary', body: () => ({ step: 'promote' }) });

const remove = modelAction('delete', 'DELETE /v1/apps/{name}', model => `Deleting \`${model.name}\`.`, {
  title: model => `Delete model ${model.name}?`, icon: 'delete', test: 'delete', when: model => model.state !== 'deleting', confirm: ownName,
  loses: 'The model\'s replicas, versions and logs are deleted. Its weights are kept.' });

/** A model names a volume. With a copy for each replica, the name contains a placeholder, so the volume's users are compared. */
function weightsOf(model) {
  const weights = model.weights && installed().value?.items.find(item => item.namespace === model.namespace && item.volumes.some(copy => copy.used_by.includes(model.name)));
  return weights ? anchor(weightsLink(weights), weights.name) : model.weights ?? model.fetch ?? '–';
}

export function modelList() {
  const found = served();
  return [found.error && h('div.pad', refused(found.error)), table({
    id: 'models', label: 'Models', ...tableItems(found), keyOf, href: modelLink,
    words: model => [model.name, model.namespace, model.runtime, model.weights, model.fetch, model.state],
    chips: [{ id: 'active', name: 'Active', fits: model => model.state !== 'inactive' }, { id: 'inactive', name: 'Inactive', fits: model => model.state === 'inactive' }],
    columns: [
      linkColumn(modelLink, { width: 'minmax(110px, 2fr)' }),
      { id: 'state', name: 'State', width: '100px', narrow: '100px', by: model => model.state, cell: model => state(modelState(model)) },
      { id: 'ready', name: 'Ready', width: '56px', narrow: '50px', by: model => model.replicas.ready, cell: model => readyText(model.replicas) },
      { id: 'runtime', name: 'Runtime', width: 'minmax(60px, 1fr)', by: model => model.runtime },
      { id: 'weights', name: 'Weights', width: 'minmax(60px, 2fr)', by: model => model.weights ?? model.fetch, cell: weightsOf },
      can('POST /v1/apps/{name}/stop') && { id: 'tools', width: '170px', class: 'number', by: () => '',
        cell: model => [promote, activate, deactivate].map(each => each.button(model, { key: each.description.label, kind: 'quiet', 'aria-label': `${each.description.label} ${model.name}` })) },
    ].filter(Boolean),
    tools: buttons([validateDefinition, deployModel]),
    none: empty('No models are served.', h('p.dim', 'Install a model from the ', anchor('#/library', 'Library'), ', then deploy its ', anchor('#/weights', 'weights'), '.')),
  })];
}

function overview(model, app) {
  const replicas = tasks().of.get(keyOf(model)) ?? [];
  return h('div.pad', h('p.lead', { role: 'status', 'data-test': 'sentence' }, model.state === 'inactive' ? 'The model is inactive.' : `${answering(model.replicas)}.`),
    progress(app), why(model.reason, modelState(model).tone),
    ['failed', 'rolled_back'].includes(app.rollout?.state) && app.rollout.reason?.message !== model.reason?.message && why(app.rollout.reason, 'bad'),
    facts([['Runtime', model.runtime], ['Version', model.version], ['Weights', weightsOf(model)], ['Namespace', model.namespace],
      ['App', anchor(appLink(app), 'Scale, charts and releases')], ['Updated', when(app.updated_at)]]),
    model.address && h('section', h('h3', 'OpenAI API, inside the cluster'), copyable(model.address, 'model-address')),
    replicas.length > 0 && h('section', h('h3', 'Replicas'), small(['#', 'State', 'Node', 'Restarts', 'Started'], replicas.map(task => ({ key: task.id, cells: [
      anchor(appLink(app, 'replica', task.id), task.replica ?? task.id.slice(0, 6)), state(taskState(task)), task.node, task.restarts, when(task.started_at ?? task.created_at)] })), 'Replicas')));
}

function config(model, app) {
  const { spec } = app.services.find(service => service.spec.labels?.['hivemind.model']) ?? app.services[0], { cpu_millis: cpu, memory_bytes: memory } = spec.resources ?? {};
  return h('div.pad', facts([['Image', h('code', shortImage(model.image))], ['File', model.file], ['Context length', model.context], ['CPU limit', cpu ? cores(cpu) : 'none'], ['Memory limit', memory ? bytes(memory) : 'none']]),
    h('section', h('h3', 'Service specification'), h('pre', { 'data-test': 'model-spec' }, JSON.stringify(spec, null, 2))));
}

function events(model) {
  const found = need(`model-events/${keyOf(model)}`, () => get('/v1/timeline', { app: model.name, namespace: model.namespace, limit: 200 }), { stamp: `${modelStamp()}${revision('timeline')}`, retries: true });
  return h('div.pad', loaded(found, ({ items }) => (items.length ? timeline(items, true) : empty('No events yet.'))));
}

const logs = model => logView(model.name, { path: '/v1/logs', query: { namespace: model.namespace, target: model.name } });
const pages = [['overview', 'Overview', overview], ['config', 'Config', config], ['events', 'Events', events], ['logs', 'Logs', logs]];

export function modelView(namespace, name, tab) {
  const found = served(), app = one('app', `${namespace}/${name}`), model = found.value?.items.find(item => keyOf(item) === `${namespace}/${name}`);
  if (!model || !app) {
    const isComing = !isRead('app') || (app && isModel(app));
    return { title: name, body: found.error ? h('div.pad', refused(found.error)) : isComing ? waiting() : empty(`Model \`${name}\` was not found in namespace \`${namespace}\`.`) };
  }
  const [here, , body] = pages.find(([id]) => id === tab) ?? pages[0];
  return {
    title: name, label: `Model ${name}`, head: state(modelState(model)), isFull: here === 'logs', body: body(model, app),
    tools: [validateServed.button(app), buttons([activate, deactivate], model), remove.button(model, ICON_ONLY)],
    tabs: tabs(pages.map(([id, title]) => [id, title, modelLink(model, id)]), here, name),
  };
}
