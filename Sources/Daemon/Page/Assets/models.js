// SPDX-License-Identifier: Apache-2.0
// Models: which are served, and whose files are here. Also the logins of registries, which are beside them.
import { ask, at, get, once } from './api.js';
import { appLink } from './apps.js';
import { h } from './dom.js';
import { askDelete, askFirst, attempt, button, empty, field, input, note, open, refused, small, tabs, tell, waiting, why } from './parts.js';
import { keep, keyOf, may, mayAll, need, renew } from './state.js';
import { bytes, count, plural, prose, state, when } from './words.js';

export const imageTabs = here => tabs([mayAll('viewer') && ['images', 'Images', '#/images'], ['models', 'Models', '#/models'], mayAll('operator') && ['registries', 'Registries', '#/registries']], here, 'Images, models and registries');

const phases = { waiting: ['idle', 'Pending'], fetching: ['busy', 'Downloading'], copying: ['busy', 'Copying'], ready: ['good', 'Ready'], failed: ['bad', 'Failed'] };
const served = { running: 'good', deploying: 'busy', loading: 'busy', canary: 'busy', deleting: 'busy', degraded: 'warn', failed: 'bad' };

const hubField = form => field('Hub', input(form, 'endpoint', { placeholder: 'https://huggingface.co', class: 'mono', 'data-test': 'hub' }), 'A node contacts the hub, not your browser.');

export const install = () => installFrom({});

const installFrom = given => open({
  title: 'Install a model', action: 'Install', test: 'model-form', form: { model: '', revision: '', include: '', token: '', endpoint: '', ...given }, ready: form => form.model.trim(),
  body: form => [field('Model', input(form, 'model', { autofocus: true, placeholder: 'Qwen/Qwen3-0.6B-GGUF', class: 'mono', 'data-test': 'model' }), 'The model\'s name on Hugging Face.'),
    h('div.fields', field('File filter', input(form, 'include', { placeholder: '*Q4_K_M*', class: 'mono' })), field('Revision', input(form, 'revision', { placeholder: 'main' }))),
    field('Token', input(form, 'token', { type: 'password', placeholder: 'only for gated models' })), hubField(form)],
  submit: async form => {
    const include = form.include.trim().split(/[\s,]+/).filter(Boolean);
    const model = await ask('POST', '/v1/weights', { body: { model: form.model.trim(), revision: form.revision.trim() || undefined, include: include.length ? include : undefined, token: form.token || undefined, endpoint: form.endpoint.trim() || undefined } });
    form.token = '';
    renew('models');
    tell(`Installing \`${model.name}\` (${bytes(model.size_bytes)}).`);
    location.hash = '#/models';
  },
});

export const search = () => open({
  title: 'Search models', action: 'Search', wide: true, test: 'search-form', form: { query: '', endpoint: '' }, ready: form => form.query.trim(),
  body: form => [h('div.fields', field('Search terms', input(form, 'query', { autofocus: true, placeholder: 'qwen3', 'data-test': 'model-words' })), hubField(form)),
    form.found?.answered_at && note('warn', h('p', 'The hub is not responding. These results were cached ', when(form.found.answered_at), '.')),
    form.found && h('p.dim', { role: 'status' }, form.found.items.length ? `${plural(form.found.items.length, 'model')}, most popular first.` : 'No models found.'),
    form.found?.items.length > 0 && small(['Model', 'Task', 'Downloads', 'Likes', ''], form.found.items.map(item => ({ key: item.model, cells: [[h('code', item.model), item.is_gated && h('small', 'requires a token')], item.task, ...[item.downloads, item.likes].map(n => (typeof n === 'number' ? count(n) : '–')),
      button('Install', { kind: 'quiet', 'aria-label': `Install ${item.model}`, 'data-test': 'take-model', onclick: () => installFrom({ model: item.model, endpoint: form.found.endpoint }) })] })), { label: 'Search results' })],
  stays: true,
  submit: async form => {
    const endpoint = form.endpoint.trim();
    form.found = null;
    form.found = { ...await ask('POST', '/v1/hub/search', { body: { query: form.query.trim(), endpoint: endpoint || undefined } }), endpoint };
  },
});

const remove = model => askDelete({ what: 'model', name: model.name, text: 'The model\'s files are deleted from every node. You can download them again.', run: async () => {
  await ask('DELETE', at('weights', model), { query: { namespace: model.namespace } });
  renew('models');
} });

const copy = volume => {
  const [tone, word] = phases[volume.phase] ?? ['idle', volume.phase];
  return h('div', { key: volume.volume }, state({ tone, word: `${word} on ${volume.node}` }), ['fetching', 'copying'].includes(volume.phase) && volume.received_bytes !== undefined && h('small', ` ${bytes(volume.received_bytes)}`), volume.reason && h('small', ' ', prose(volume.reason.message)));
};

/** A served model is an app. */
const change = async (model, verb, done, body) => {
  keep('app', await ask('POST', at('apps', model, verb), { query: { namespace: model.namespace }, headers: once(), body }));
  renew('models/served');
  tell(done);
};
const activate = model => attempt(`model/${keyOf(model)}`, () => change(model, 'start', `Loading \`${model.name}\`.`));
const deactivate = model => askFirst({
  title: `Deactivate ${model.name}?`, action: 'Deactivate', kind: 'danger', text: 'The model\'s replicas are stopped, and requests get no response until you activate it. Its definition and files are kept.',
  run: () => change(model, 'stop', { text: `Deactivating \`${model.name}\`.`, action: 'Activate', run: () => activate(model) }) });
const decide = (model, step, done) => attempt(`model/${keyOf(model)}`, () => change(model, 'rollout', done, { step }));

function servedTools(model) {
  if (!may('operator') || model.state === 'deleting') return null;
  const tool = (label, test, onclick) => button(label, { key: test, kind: 'quiet', busy: `model/${keyOf(model)}`, 'aria-label': `${label} ${model.name}`, 'data-test': test, onclick });
  return h('span.tools', model.state === 'canary' && [tool('Promote', 'promote-model', () => decide(model, 'promote', `Promoting version ${model.version} of \`${model.name}\` to all replicas.`)),
    tool('Roll back', 'abort-model', () => decide(model, 'abort', 'Rolling back to the previous version.'))],
  model.state === 'inactive' ? tool('Activate', 'activate-model', () => activate(model)) : tool('Deactivate', 'deactivate-model', () => deactivate(model)));
}

export const installed = () => need('models/files', () => get('/v1/weights'), { every: 4000 });

export function modelList() {
  const running = need('models/served', () => get('/v1/models'), { every: 8000 }), files = installed();
  return [imageTabs('models'), h('div.page', h('header.split', h('h1', 'Models'), may('operator') && h('div.tools', button('Search', { icon: 'search', 'data-test': 'search-models', onclick: search }), button('Install a model', { icon: 'plus', kind: 'primary', 'data-test': 'install-model', onclick: install }))),
    h('section', h('h2', 'Served models'), refused(running.error), !running.value && !running.error && waiting(), running.value && (running.value.items.length ? small(['Name', 'State', 'Replicas', 'Runtime', 'Cluster address', ''], running.value.items.map(model => ({ key: `${model.namespace}/${model.name}`, cells: [
      h('a', { href: appLink(model) }, model.name), [state({ tone: served[model.state] ?? 'idle', word: model.state }), why(model.reason)], `${model.replicas.ready} / ${model.replicas.desired}`, model.runtime, model.address && h('code', model.address), servedTools(model)] })), { label: 'Served models' })
      : h('p.dim', prose('No served models yet. To serve one, run `hivemind model apply -f FILE`.')))),
    h('section', h('h2', 'Installed models'), refused(files.error), !files.value && !files.error && waiting(), files.value && (files.value.items.length ? small(['Name', 'Model', 'Size', 'Files', 'Used by', ''], files.value.items.map(model => {
      const users = [...new Set(model.volumes.flatMap(volume => volume.used_by))];
      return { key: `${model.namespace}/${model.name}`, cells: [h('b', model.name), h('code', model.model), bytes(model.size_bytes), model.volumes.map(copy), users.length ? users.map((name, index) => [index > 0 && ', ', h('a', { href: appLink({ name, namespace: model.namespace }) }, name)]) : h('span.dim', 'none'),
        may('operator') && button('Delete', { kind: 'quiet', disabled: users.length > 0, title: users.length ? 'In use by an app' : '', onclick: () => remove(model) })] };
    }), { label: 'Installed models' }) : empty('No model is installed.'))))];
}

export const logIn = () => open({
  title: 'Log in to a registry', action: 'Log in', test: 'registry-form', form: { registry: '', username: '', password: '' }, ready: form => form.username.trim() && form.password,
  body: form => [field('Registry', input(form, 'registry', { autofocus: true, placeholder: 'docker.io', class: 'mono' }), 'Every node uses these credentials to pull images from this registry.'),
    h('div.fields', field('User name', input(form, 'username', { autocomplete: 'off' })), field('Password or access token', input(form, 'password', { type: 'password', autocomplete: 'off' })))],
  submit: async form => {
    const registry = form.registry.trim() || 'docker.io';
    await ask('PUT', at('registries', registry), { body: { username: form.username.trim(), password: form.password } });
    form.password = '';
    renew('registries');
    tell(`Logged in to \`${registry}\`.`);
    location.hash = '#/registries';
  },
});

export function registryList() {
  const found = need('registries', () => get('/v1/registries'), { every: 30_000 });
  return [imageTabs('registries'), h('div.page', h('header.split', h('h1', 'Registries'), mayAll('operator') && button('Log in', { icon: 'plus', kind: 'primary', 'data-test': 'log-in-registry', onclick: logIn })),
    refused(found.error), !found.value && !found.error && waiting(), found.value && (found.value.items.length ? small(['Registry', 'User name', 'Namespace', ''], found.value.items.map(login => ({ key: `${login.namespace}/${login.registry}`, cells: [h('b', login.registry), login.username, login.namespace ?? 'all',
      button('Log out', { kind: 'quiet', busy: `registry/${login.registry}`, onclick: () => attempt(`registry/${login.registry}`, async () => { await ask('DELETE', at('registries', login.registry), { query: login.namespace ? { owner: login.namespace } : {} }); renew('registries'); }, `Logged out of \`${login.registry}\`.`) })] })), { label: 'Registries' })
      : empty('No registry logins. Public images do not need one.')))];
}
