// SPDX-License-Identifier: Apache-2.0
// The catalogue of app templates, and its sources. deploy.js has the form that deploys one.
import { action, addition, flags } from '../actions/action.js';
import { get } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { can, need } from '../base/state.js';
import { count, plural, prose, when } from '../base/words.js';
import { anchor, button, empty, goesTo, link, note, pageLink, proseNote, small, tabs } from '../widgets/parts.js';
import { detailPage, listPage, loaded, NAME_COLUMN, section } from '../widgets/views.js';

const CARDS = 24;
const FOLDERS = ['templates/compose/', 'compose/', '', 'templates/'];
const NO_TEMPLATES = 'No templates yet. Add a catalogue in Coolify\'s or Portainer\'s format, or your own.';

const idOf = template => `${template.source}/${template.name}`;
const formLink = ({ source, name }) => pageLink('new/template', source, name);
const wordsOf = template => [template.name, template.title, template.description, template.source, ...template.categories, ...template.tags];
const templateTabs = here => tabs([['templates', 'Templates', '#/templates'], ['sources', 'Sources', '#/template-sources']], here, 'Templates and their sources');
// The list is large and rarely changes, so it is not read again after every event of the cluster.
const catalogue = () => need('/v1/templates', () => get('/v1/templates'), { every: 60_000, retries: true });

// MARK: Sources

/** The files of a folder that the CLI would send. */
async function readFolder(files) {
  const inner = file => file.webkitRelativePath.replace(/^[^/]*\//, '');
  const inside = folder => files.filter(file => inner(file) === folder + file.name && /^[^.].*\.(ya?ml|json)$/i.test(file.name));
  const chosen = FOLDERS.map(inside).find(found => found.length) ?? [];
  return { location: files[0].webkitRelativePath.split('/')[0], files: Object.fromEntries(await Promise.all(chosen.map(async file => [file.name, await file.text()]))) };
}

const summary = source => `\`${source.name}\` has ${plural(source.templates, 'template')}${source.skipped.length ? `; ${count(source.skipped.length)} could not be read` : ''}.`;
const isRemote = values => values.from !== 'folder';
const sourceFields = {
  from: { label: 'From', widget: 'select', required: true, options: [['url', 'A git repository or a URL'], ['folder', 'A folder on this computer']] },
  location: { label: 'Address', mono: true, placeholder: 'https://github.com/coollabsio/coolify.git', when: isRemote,
    hint: 'A repository with Coolify templates, or a JSON catalogue of Coolify or Portainer. The cluster keeps a copy.' },
  folder: { label: 'Folder', widget: 'folder', required: true, when: values => !isRemote(values), errorOf: ['location', 'files'], hint: 'Each file `NAME.yaml` is a template.' },
  branch: { label: 'Branch', placeholder: 'the default branch', advanced: true, when: isRemote },
  path: { label: 'Folder or file in the repository', mono: true, advanced: true, when: isRemote },
  credentials: { label: 'Secret with a token or an SSH key', pick: 'secret', advanced: true, when: isRemote },
};

const sourceForm = {
  endpoint: 'PUT /v1/template-sources/{name}', formTest: 'source-form', renew: '/v1/template', done: summary,
  async run({ folder, location, branch, path, credentials }, _, request) {
    return request({ body: folder ? await readFolder(folder) : { location, branch, path, credentials } });
  },
  command: ({ name, from, location, branch, path, credentials }, source) => ['template', 'source', 'create', name ?? source.name,
    from === 'folder' ? 'FOLDER' : location, flags({ branch, path, credentials })],
};

const addSource = action({ ...sourceForm, label: 'Add source', title: 'Add a source of templates', submit: 'Add', ...addition, test: 'add-source', creates: true,
  fields: { name: { label: 'Name', placeholder: 'coolify' }, ...sourceFields }, values: () => ({ from: 'url' }) });

const COOLIFY = 'https://github.com/coollabsio/coolify.git';

const addCoolify = action({ ...sourceForm, label: 'Add the Coolify catalogue', ...addition, test: 'add-coolify', creates: true, values: () => ({ name: 'coolify', location: COOLIFY }) });

const noTemplates = () => empty(NO_TEMPLATES, addCoolify.allowed() && [addCoolify.button(), h('small', prose(`The cluster downloads it from \`${COOLIFY}\`. Its authors, not Hivemind, maintain the templates.`))]);

const editSource = action({ ...sourceForm, label: 'Edit', title: source => `Source ${source.name}`, submit: 'Save', test: 'edit-source', edits: true, fields: sourceFields,
  values: (_, { kind, location, branch, path, credentials } = {}) => (kind === 'folder' ? { from: 'folder' } : { from: 'url', location, branch, path, credentials }) });

const updateSource = action({ label: 'Update', test: 'update-source', endpoint: 'POST /v1/template-sources/{name}/update', renew: '/v1/template', done: summary,
  when: source => source.kind !== 'folder', command: (_, source) => ['template', 'source', 'update', source.name] });

const deleteSource = action({ label: 'Delete', title: source => `Delete the source ${source.name}?`, test: 'delete-source', endpoint: 'DELETE /v1/template-sources/{name}',
  renew: '/v1/template', loses: source => `Its ${plural(source.templates ?? 0, 'template')} will leave the catalogue. Apps that were deployed from them keep running.`,
  command: (_, source) => ['template', 'source', 'delete', source.name] });

const templateCount = ({ templates, skipped }) => [count(templates),
  skipped.length > 0 && h('details', h('summary', `${count(skipped.length)} skipped`), skipped.map(text => h('p.dim', prose(text))))];

export const sourceList = () => [templateTabs('sources'), h('div.page', section({
  title: 'Sources of templates', heading: 'h1', path: '/v1/template-sources', key: source => source.name, test: 'sources', none: 'No sources yet.',
  text: 'The cluster contacts a source only when you add or update it.', actions: [addSource], rowActions: [updateSource, editSource, deleteSource],
  columns: [NAME_COLUMN, ['Location', source => [h('code', source.location), source.commit && h('span.dim', ` at ${source.commit.slice(0, 7)}`)]],
    ['Templates', templateCount], ['Updated', source => when(source.updated_at)]],
}))];

// MARK: The catalogue

export function templateList() {
  const found = catalogue(), href = template => pageLink('templates', template.source, template.name);
  return [templateTabs('templates'), found.error && !found.value ? h('div.page', loaded(found)) : listPage({
    id: 'templates', title: 'Templates', items: found.value?.items, key: idOf, href, actions: [addSource], none: noTemplates(),
    columns: [['Name', template => template.title, { width: 'minmax(0, 1fr)' }],
      ['Description', template => h('span', { title: template.description }, template.description), { width: 'minmax(0, 4fr)', narrow: 'minmax(0, 1.5fr)' }],
      ['Category', template => template.categories.join(', ')], ['Source', template => template.source, { width: 'minmax(0, .7fr)' }]],
    words: wordsOf,
  })];
}

const valueOf = variable => (variable.generated ? h('span.dim', 'generated') : variable.required ? h('b', 'required') : variable.default && h('code', variable.default));

function variables({ variables: all }) {
  const hasTexts = all.some(variable => variable.description ?? variable.label);
  return all.length > 0 && h('section', h('h3', 'Variables'), small(['Name', 'Default', ...hasTexts ? ['Description'] : []],
    all.map(variable => ({ key: variable.name, cells: [h('code', variable.name), valueOf(variable), ...hasTexts ? [variable.description ?? variable.label] : []] })), 'Variables'));
}

export function templateView(source, name) {
  const deploy = can('POST /v1/apps/{name}/template') && button('Deploy', { kind: 'primary', 'data-test': 'deploy-template', onclick: goesTo(formLink({ source, name })) });
  const panel = detailPage({
    title: name, path: `/v1/templates/${encodeURIComponent(name)}`, query: { source },
    facts: template => [['Description', template.description || null], ['Source', anchor('#/template-sources', template.source)],
      ['Documentation', template.documentation && link(template.documentation)], ['Tags', [...new Set([...template.categories, ...template.tags])].join(', ') || null],
      ['Images', template.images.length > 0 && template.images.map(image => h('div', h('code', image)))],
      ['Repository', template.repository && [link(template.repository.url), ', ', h('code', template.repository.path)]]],
    body: template => [template.withdrawn && proseNote('warn', 'The author has withdrawn this template.'), template.note && note('warn', h('p', template.note)), variables(template),
      template.compose && h('details', h('summary', { 'data-test': 'show-file' }, 'Compose file'), h('pre', { 'data-test': 'file' }, template.compose))],
  });
  return { ...panel, tools: panel.tools && deploy };
}

// MARK: The choice in "New app"

const picking = { query: '', shown: CARDS };

/** Exact names come first, so that Enter takes `ghost` and not `ghostfolio`. */
function matches(items) {
  const query = picking.query.trim().toLowerCase(), parts = query.split(/\s+/);
  const rank = ({ name }) => (name.toLowerCase() === query ? 0 : name.toLowerCase().includes(query) ? 1 : 2);
  return items.filter(template => parts.every(part => wordsOf(template).join(' ').toLowerCase().includes(part))).sort((one, other) => rank(one) - rank(other));
}

const choose = template => { location.hash = formLink(template); };

const card = template => h('a.tile', { key: idOf(template), href: formLink(template), 'data-test': `template-${template.name}`,
  onclick: event => { event.preventDefault(); choose(template); } },
h('b', template.title), h('span', template.description), h('small.dim', [template.categories[0], template.source].filter(Boolean).join(' · ')));

export const templatePicker = () => loaded(catalogue(), ({ items }) => {
  if (!items.length) return [noTemplates(), h('div.empty', addSource.button(undefined, { kind: '' }))];
  const found = matches(items);
  return h('section', { key: 'picker', 'aria-label': 'Templates' },
    h('input', { type: 'search', 'aria-label': 'Search templates', placeholder: `Search ${plural(items.length, 'template')}`, 'data-test': 'template-search', value: picking.query,
      oninput: event => { Object.assign(picking, { query: event.target.value, shown: CARDS }); draw(); },
      onkeydown: event => { if (event.key === 'Enter' && matches(items).length) choose(matches(items)[0]); } }),
    found.length ? h('div.cards', found.slice(0, picking.shown).map(card)) : empty('No template matches.'),
    found.length > picking.shown && h('div', button(`Show more (${count(found.length - picking.shown)})`, { onclick: () => { picking.shown += 4 * CARDS; draw(); } })));
});
