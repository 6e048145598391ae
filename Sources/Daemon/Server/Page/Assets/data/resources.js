// SPDX-License-Identifier: Apache-2.0
// Custom resources and their kinds.
import { action, deletion, flags, inNamespace, ownName, raw } from '../actions/action.js';
import { appLink } from '../apps/apps.js';
import { at, get } from '../base/api.js';
import { h } from '../base/dom.js';
import { known, need, ownNamespace } from '../base/state.js';
import { prose, state, when } from '../base/words.js';
import { anchor, button, empty, facts, goesTo, note, pageLink, refused, small, waiting } from '../widgets/parts.js';
import { linkColumn, table, tableItems } from '../widgets/table.js';
import { buttons, section } from '../widgets/views.js';

// Stands for the namespace of a resource with cluster scope. No namespace can have this name.
const CLUSTER = '-', none = [];

/** The cluster keeps a resource for each database. Those have their own page. */
const isUsers = kind => kind.name !== 'databases.hivemind.dev';

const read = () => need('resources/all', async () => {
  const kinds = (await get('/v1/resource-definitions')).items.filter(kind => kind.scope !== 'cluster' || !known.me.namespace);
  const lists = await Promise.all(kinds.map(kind => get(at('resources', kind), { consistency: 'local' })));
  return { kinds, items: lists.flatMap((list, index) => list.items.map(object => ({ ...object.metadata, kind: kinds[index], object }))) };
}, { every: 4000 });

const link = item => `#/resources/${item.kind.name}/${item.namespace ?? CLUSTER}/${item.name}`;
const links = pairs => (pairs.length ? pairs.map(([href, name], index) => [index > 0 && ', ', href ? h('a', { key: href, href }, name) : name]) : undefined);
const labels = item => Object.entries(item.labels ?? {}).map(([key, value]) => `${key}=${value}`);
const json = (value, test) => h('pre', { tabindex: '0', 'data-test': test }, JSON.stringify(value, null, 2));

/** By the usual conventions of operators: a phase, or the condition Ready. */
function status(item) {
  if (item.deletionTimestamp) return { tone: 'warn', word: 'Terminating' };
  const { phase, conditions } = item.object.status ?? {};
  const ready = Array.isArray(conditions) && conditions.find(condition => condition?.type === 'Ready');
  const word = typeof phase === 'string' ? phase : ready && (ready.status === 'True' ? 'Ready' : 'NotReady');
  return word ? { word, tone: word === 'Ready' ? 'good' : word === 'Failed' ? 'bad' : 'busy' } : undefined;
}
const statusCell = item => (status(item) ? state(status(item)) : h('span.dim', '–'));

// MARK: Actions

const sampleKind = { name: 'websites.example.com', kind: 'Website', group: 'example.com', versions: ['v1'] };
const shared = { renew: 'resources', path: (_, { kind }) => ({ kind: kind.name }), example: { subject: { name: 'blog', namespace: 'shop', kind: sampleKind, app: 'web' }, current: {} } };
const named = item => [item.kind.name, item.name];
const asInput = value => ['-', raw('<<<'), JSON.stringify(value)];

/** The form follows the schema of the kind. The cluster and the operator own the fields that are left out. */
const applying = {
  ...shared, wide: true, endpoint: 'PUT /v1/resources/{kind}/{name}', rest: true,
  async schema({ kind }) {
    const root = kind === sampleKind ? {} : await get(at('resource-definitions', kind, 'schema'));
    // A schema without the property `spec` describes only the spec.
    return root.properties?.spec ? { ...root, root } : { root, properties: { spec: { type: 'object', ...root } } };
  },
  command: (values, subject, current) => ['resource', 'apply', inNamespace({ ...subject, ...values }), '-f', asInput(resourceOf(values, subject, current))],
};
const resourceFields = { labels: { label: 'Labels', widget: 'map', advanced: true }, spec: { label: 'Specification', required: true }, apiVersion: false, kind: false, metadata: false, status: false };

function resourceOf({ name, namespace, labels: given, ...content }, item, current) {
  const { kind, group, versions } = item.kind, { finalizers, ownerReferences, annotations } = current?.metadata ?? {};
  return { ...content, apiVersion: current?.apiVersion ?? [group, versions[0]].filter(Boolean).join('/'), kind,
    metadata: { name: name ?? item.name, namespace: namespace ?? item.namespace, labels: given, annotations, finalizers, ownerReferences } };
}

const create = action({
  ...applying, label: 'New', title: ({ kind }) => `New ${kind.kind}`, submit: 'Create', test: 'new-resource', creates: true, body: resourceOf,
  values: ({ kind }) => ({ namespace: kind.scope === 'cluster' ? undefined : ownNamespace() }),
  fields: ({ kind }) => ({ name: 'Name', namespace: kind.scope !== 'cluster' && !known.me.namespace && { label: 'Namespace', pick: 'namespace' }, ...resourceFields }),
});

const edit = action({
  ...applying, label: 'Edit', icon: 'edit', title: item => `Edit ${item.name}`, test: 'edit-resource', edits: true, when: item => !item.deletionTimestamp, fields: resourceFields, body: resourceOf,
  values: (_, current) => ({ ...Object.fromEntries(Object.entries(current ?? {}).filter(([key]) => resourceFields[key] !== false)), labels: current?.metadata?.labels }),
});

const remove = action({
  ...shared, ...deletion, title: item => `Delete ${item.kind.kind} ${item.name}?`, endpoint: 'DELETE /v1/resources/{kind}/{name}', when: item => !item.deletionTimestamp,
  loses: 'The resources and apps that it owns are deleted too.', confirm: ownName, done: goesTo('#/resources'), command: (_, item) => ['resource', 'delete', named(item), inNamespace(item)],
});

const NO_FINALIZERS = { metadata: { finalizers: null } };
const finish = action({
  ...shared, label: 'Force the deletion', test: 'remove-finalizers', endpoint: 'PATCH /v1/resources/{kind}/{name}', when: item => item.deletionTimestamp, body: () => NO_FINALIZERS,
  loses: 'The resource is deleted without waiting for its operator, which then may not clean up after it.', confirm: ownName,
  command: (_, item) => ['resource', 'patch', named(item), flags({ patch: JSON.stringify(NO_FINALIZERS) }), inNamespace(item)],
});

const release = action({
  ...shared, label: 'Release', title: item => `Release app ${item.app}?`, test: 'release-app', endpoint: 'DELETE /v1/resources/{kind}/{name}/apps/{app}',
  text: 'The app keeps running, and is no longer deleted with this resource.', command: (_, item) => ['resource', 'own', named(item), flags({ app: item.app, remove: true }), inNamespace(item)],
});

function jsonFault(text) {
  try { return JSON.parse(text)?.constructor !== Object && 'Enter a JSON object.'; } catch (error) { return error.message; }
}

const define = action({
  label: 'Define a kind', icon: 'plus', submit: 'Define', wide: true, test: 'define-kind', endpoint: 'PUT /v1/resource-definitions/{name}', creates: true, renew: 'resources', schema: () => ({}),
  fields: { kind: { label: 'Kind', required: true, short: true, placeholder: 'Website', errorOf: 'name' }, plural: { label: 'Plural', required: true, short: true, placeholder: 'websites' },
    group: { label: 'Group', short: true, placeholder: 'example.com' }, scope: { label: 'Scope', value: 'namespaced', options: [['namespaced', 'In a namespace'], ['cluster', 'In the whole cluster']] },
    schema: { label: 'JSON Schema of its specification', widget: 'area', required: true, upload: true, language: 'json', rows: 10, check: jsonFault } },
  path: ({ plural, group }) => ({ name: [plural, group].filter(Boolean).join('.') }), body: values => ({ ...values, schema: JSON.parse(values.schema) }),
  command: values => ['resource', 'kind', 'create', values.kind, flags({ group: values.group, plural: values.plural, scope: values.scope }), '--schema', '-', raw('<<<'), values.schema],
});

const undefine = action({
  ...shared, label: 'Delete', title: ({ kind }) => `Delete the kind ${kind.kind}?`, test: 'undefine-kind', endpoint: 'DELETE /v1/resource-definitions/{name}', path: (_, { kind }) => ({ name: kind.name }),
  query: () => ({ cascade: true }), confirm: ({ kind }) => kind.kind, loses: ({ kind }) => `All resources of the kind \`${kind.kind}\` are deleted too, with the apps that they own.`,
  command: (_, { kind }) => ['resource', 'kind', 'rm', kind.name, '--cascade'],
});

// MARK: Views

export function kindList() {
  const found = read();
  return [h('div.page', refused(found.error), section({
    title: 'Kinds of custom resources', heading: 'h1', test: 'kinds', items: found.value?.kinds.filter(isUsers).map(kind => ({ id: kind.name, kind })), actions: [define], rowActions: [create, undefine], none: 'No kinds yet.',
    columns: [['Kind', ({ kind }) => h('b', kind.kind)], ['Name', ({ kind }) => h('code', kind.name)], ['Scope', ({ kind }) => kind.scope], ['Versions', ({ kind }) => kind.versions.join(', ')]] }))];
}

export function resourceList() {
  const found = read(), kinds = found.value?.kinds ?? none;
  return [refused(found.error), table({
    id: 'resources', label: 'Custom resources', ...tableItems(found), keyOf: item => item.uid, href: link,
    words: item => [item.name, item.namespace ?? '', item.kind.kind, ...labels(item)],
    columns: [
      linkColumn(link),
      { id: 'kind', name: 'Kind', width: 'minmax(100px, 1fr)', narrow: 'minmax(0, 1fr)', by: item => item.kind.kind },
      { id: 'status', name: 'Status', width: 'minmax(120px, 1fr)', narrow: '110px', by: item => status(item)?.word ?? '', cell: statusCell },
      { id: 'labels', name: 'Labels', width: 'minmax(120px, 2fr)', by: item => labels(item).join(), cell: item => labels(item).join(', ') },
      { id: 'created', name: 'Created', width: '120px', by: item => item.creationTimestamp, format: when }],
    tools: button('Kinds and new resources', { 'data-test': 'kinds-link', onclick: goesTo('#/kinds') }), none: empty(kinds.length ? `No resources of ${kinds.map(kind => kind.kind).join(', ')} yet.` : 'No custom resources yet.'),
  })];
}

export function resourceView(kind, namespace, name) {
  const found = read(), items = found.value?.items ?? none;
  const item = items.find(other => link(other) === `#/resources/${kind}/${namespace}/${name}`);
  if (!item) return { title: name, body: h('div.pad', found.value ? empty(`There is no resource \`${name}\`.`) : refused(found.error) || waiting()) };
  const path = `${at('resources', item.kind)}/${item.name}`, query = { namespace: item.namespace };
  const apps = need(`resources/apps/${item.uid}`, () => get(`${path}/apps`, query), { every: 4000 }).value?.items ?? none;
  const owners = (item.ownerReferences ?? none).map(owner => { const other = items.find(one => one.uid === owner.uid); return [other && link(other), `${owner.kind} ${owner.name}`]; });
  const dependents = items.filter(other => other.ownerReferences?.some(owner => owner.uid === item.uid));
  const content = Object.entries(item.object).filter(([key]) => !['apiVersion', 'kind', 'metadata'].includes(key));
  return {
    title: name, label: `${item.kind.kind} ${name}`, head: status(item) && state(status(item)),
    tools: isUsers(item.kind) ? buttons([edit, finish, remove], item) : anchor(pageLink('databases', namespace, name), 'Open the database'),
    body: h('div.pad', item.deletionTimestamp && note('warn', h('p', `The deletion waits for the finalizers ${item.finalizers.join(', ')}.`)),
      facts([['Kind', `${item.kind.kind} (${item.object.apiVersion})`], ['Namespace', item.namespace], ['Labels', labels(item).join(', ') || undefined], ['Generation', item.generation],
        ['Resource version', item.resourceVersion], ['Created', when(item.creationTimestamp)], ['Finalizers', item.finalizers?.join(', ')], ['Owners', links(owners)],
        ['Owned resources', links(dependents.map(other => [link(other), `${other.kind.kind} ${other.name}`]))]]),
      apps.length > 0 && section({ title: 'Owned apps', heading: 'h3', items: apps.map(app => ({ ...item, id: app.name, app: app.name, href: appLink(app) })), rowActions: isUsers(item.kind) ? [release] : [], columns: [['App', row => anchor(row.href, row.app)]] }),
      content.map(([key, value]) => [h('h3', key), json(value, `resource-${key}`)]),
      item.kind.warnings.length > 0 && small(['Warnings about this kind'], item.kind.warnings.map(text => ({ key: text, cells: [prose(text)] })))),
  };
}
