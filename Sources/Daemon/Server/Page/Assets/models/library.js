// SPDX-License-Identifier: Apache-2.0
// The models of a hub. The list comes from the node's cache; only a search, a refresh or a model's details contact the hub.
import { action, flags } from '../actions/action.js';
import { get } from '../base/api.js';
import { draw, h, icon } from '../base/dom.js';
import { need, renew, revision } from '../base/state.js';
import { bytes, count, plural, state, when } from '../base/words.js';
import { anchor, attempt, button, check, chipButton, chipGroup, choice, empty, facts, field, headerBar, input, note, pageLink, refused, small, waiting } from '../widgets/parts.js';
import { installed, isReady, weightsLink } from './inventory.js';
import { fileList, install, proposalView } from './weights.js';

const SHOWN = 100;
const form = { query: '', collection: '', task: '', runtime: '', isCompatible: false, endpoint: '', found: null, error: null };
const endpoint = () => form.endpoint.trim() || undefined;
const libraryLink = item => pageLink('library', item.model);

const live = () => ({ stamp: revision('hub'), retries: true });
export const hubCache = () => need('library/count', () => get('/v1/hub/cache', { limit: 1 }), live());
const collections = () => need('library/collections', () => get('/v1/hub/collections'), live());
const cached = () => need('library/cache', () => get('/v1/hub/cache', { q: form.query.trim(), limit: SHOWN }), { ...live(), stamp: `${revision('hub')}/${form.query.trim()}` });

const searchHub = action({ label: 'Search the hub', endpoint: 'POST /v1/hub/search', example: { values: { query: 'tiny' } },
  command: values => ['model', 'search', values.query, flags({ limit: values.limit, endpoint: values.endpoint })] });

const readModel = action({ label: 'Show a model of the hub', endpoint: 'POST /v1/hub/model', example: { values: { model: 'acme/tiny' } },
  command: values => ['model', 'info', values.model, flags({ endpoint: values.endpoint })] });

const refresh = action({
  label: 'Refresh', icon: 'restart', test: 'refresh-hub', endpoint: 'POST /v1/hub/refresh', renew: 'library/', values: () => ({ top: true, endpoint: endpoint() }),
  done({ items }) {
    const failure = items.find(item => item.reason)?.reason;
    if (failure) throw failure;
    return 'Refreshed the hub cache.';
  },
  command: values => ['model', 'refresh', flags(values)],
});

const search = () => attempt('hub-search', async () => {
  const query = form.query.trim();
  Object.assign(form, { found: null, error: null, collection: '' });
  try {
    const found = await searchHub.call(undefined, { query, limit: SHOWN, endpoint: endpoint() });
    Object.assign(form, { found: { ...found, query } });
    renew('library/');
  } catch (error) { Object.assign(form, { error }); }
});

const results = () => (form.found?.query === form.query.trim() ? form.found : null);

/** Cached entries come last and replace curated ones, because they have the download counts. */
function knownModels() {
  const items = [...(collections().value?.items ?? []).flatMap(collection => collection.models), ...cached().value?.items ?? [], ...results()?.items ?? []];
  return new Map(items.map(item => [item.model, item]));
}

const copiesOf = model => (installed().value?.items ?? []).filter(weights => weights.model === model);
const runtimes = item => item.runtimes && state(item.runtimes.length ? { tone: 'good', word: item.runtimes.join(', ') } : { tone: 'idle', word: 'No built-in runtime' });

const card = item => h('li', { key: item.model }, h('a.tile', { href: libraryLink(item), 'data-test': 'library-card' }, h('b', item.model),
  h('div.tags', [item.task, item.library, item.is_gated && 'gated', copiesOf(item.model).some(isReady) && 'installed'].filter(Boolean).map(word => h('span.tag', word))), runtimes(item),
  h('small', [['download', item.downloads], ['like', item.likes]].filter(([, n]) => typeof n === 'number').map(([word, n]) => plural(n, word)).join(' · '))));

const options = (label, values, chosen) => [['', label], ...[...new Set([...values, chosen].filter(Boolean))].sort().map(value => [value, value])];

export function libraryList() {
  const lists = collections(), cache = hubCache(), all = knownModels(), found = results(), words = form.query.toLowerCase().split(/\s+/).filter(Boolean);
  const collection = lists.value?.items.find(item => item.name === form.collection), canSearch = searchHub.allowed();
  const matches = item => words.every(word => `${item.model} ${item.task ?? ''}`.toLowerCase().includes(word));
  const source = collection ? collection.models.map(item => all.get(item.model)).filter(matches) : found?.items ?? [...all.values()].filter(matches).sort((a, b) => (b.downloads ?? 0) - (a.downloads ?? 0));
  const shown = source.filter(item => (!form.task || item.task === form.task) && (!form.runtime || item.runtimes?.includes(form.runtime)) && (!form.isCompatible || item.runtimes?.length));
  const chip = (name, title) => chipButton(form.collection === name, { key: name, 'data-test': `collection-${name || 'all'}`, onclick: () => { form.collection = name; draw(); } }, title);
  return h('div.page.library', headerBar(h('h1', 'Library'), cache.value && h('span.dim', { 'data-test': 'hub-cache' }, `${plural(cache.value.count, 'model')} cached`, cache.value.refreshed_at && [', updated ', when(cache.value.refreshed_at)]),
    refresh.button()),
  h('form.bar', { role: 'search', onsubmit: event => { event.preventDefault(); if (canSearch && words.length) search(); } },
    h('label.filter', icon('search'), input(form, 'query', { type: 'search', placeholder: 'Search models', 'aria-label': 'Search models', 'data-search': true, 'data-test': 'model-words' }), h('kbd', '/')),
    canSearch && button('Search the hub', { type: 'submit', kind: 'primary', busy: 'hub-search', 'data-test': 'search-models', ...(words.length ? {} : { disabled: true }) }),
    choice(form, 'task', options('All tasks', [...all.values()].map(item => item.task), form.task), { 'aria-label': 'Task', 'data-test': 'task' }),
    choice(form, 'runtime', options('All runtimes', [...all.values()].flatMap(item => item.runtimes ?? []), form.runtime), { 'aria-label': 'Runtime', 'data-test': 'runtime' }), check(form, 'isCompatible', 'Compatible only')),
  chipGroup('Collections', chip('', 'All'), lists.value?.items.map(item => chip(item.name, item.title))),
  refused(form.error ?? lists.error ?? cache.error), found?.answered_at && note('warn', h('p', 'The hub is not responding. These results were cached ', when(found.answered_at), '.')),
  !lists.value && !lists.error ? waiting() : h('section', { 'data-test': 'library' }, h('p.dim', { role: 'status' }, collection?.description ?? `${plural(shown.length, 'model')} from ${found ? 'the hub' : 'the collections and the cache'}.`),
    shown.length ? h('ul.cards', shown.map(card)) : empty(words.length && !found && canSearch ? 'No cached model matches. Press Enter to search the hub.' : 'No model matches.')),
  canSearch && h('details', h('summary', 'Use another hub', endpoint() && `: ${endpoint()}`), h('div.fields', field('Hub', input(form, 'endpoint', { placeholder: 'the default hub', class: 'mono', 'data-test': 'hub' }), 'A node contacts the hub, not your browser.'))));
}

/** A GGUF repository has one file for each quantisation; a large one is split into numbered parts. */
const includeOf = proposal => proposal?.file?.replace(/-\d{5}-of-(\d{5})\.gguf$/, '-*-of-$1.gguf') ?? '';
const yesNo = (value, text) => (value === undefined ? text : state({ tone: value ? 'good' : 'warn', word: value ? text : `${text}, not enough` }));

export function libraryView(...parts) {
  const model = parts.join('/'), item = knownModels().get(model) ?? {}, key = `hub-model/${endpoint()}/${model}`;
  const found = readModel.allowed() ? need(key, () => readModel.call(undefined, { model, endpoint: endpoint() })) : {}, details = found.value;
  const copies = copiesOf(model), number = n => (typeof n === 'number' ? count(n) : undefined);
  return {
    title: model, label: `Model ${model}`, head: (details ?? item).is_gated && h('span.tag.warn', 'gated'),
    tools: install.button(undefined, { label: 'Install', icon: 'save', 'data-test': 'take-model', preset: { model, endpoint: endpoint(), include: includeOf(details?.proposal) } }),
    body: h('div.pad', found.error && [refused(found.error), h('div.tools', button('Try again', { 'data-test': 'try-again', onclick: () => renew(key) }))],
      details?.answered_at && note('warn', h('p', 'The hub is not responding. These details were cached ', when(details.answered_at), '.')),
      facts([['Task', item.task ?? details?.proposal?.task], ['Library', item.library], ['Architecture', details?.proposal?.architecture], ['License', details?.license], ['Size', details && bytes(details.size_bytes)],
        ['GPU memory, estimated', details?.gpu_memory_bytes && bytes(details.gpu_memory_bytes)], ['Downloads', number(item.downloads)], ['Likes', number(item.likes)], !details && ['Runtimes', runtimes(item)],
        copies.length > 0 && ['Installed as', copies.map(weights => h('div', anchor(weightsLink(weights), weights.name)))]]),
      !readModel.allowed() ? h('p.dim', 'Files and compatibility details come from the hub, which requires the operator role.') : !details && !found.error && waiting(),
      details && [proposalView(details.proposal), h('section', h('h3', 'Nodes'), small(['Node', 'Free disk space', 'GPUs'], details.nodes.map(node => ({ key: node.node, cells: [node.node, yesNo(node.has_room, bytes(node.free_bytes)),
        node.gpu_count ? yesNo(node.has_gpu_memory, `${node.gpu_count} (${bytes(node.gpu_memory_bytes)})`) : 'none'] })), 'Nodes')), fileList(details.files)]),
  };
}
