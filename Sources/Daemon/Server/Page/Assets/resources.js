// SPDX-License-Identifier: Apache-2.0
// Custom resources and their kinds.
import { ask, at, get } from './api.js';
import { appLink } from './apps.js';
import { h } from './dom.js';
import { askDelete, button, empty, facts, note, refused, small, waiting } from './parts.js';
import { dataTabs } from './secrets.js';
import { known, may, need, renew } from './state.js';
import { table } from './table.js';
import { prose, state, when } from './words.js';

// Stands for the namespace of a resource with cluster scope. No namespace can have this name.
const CLUSTER = '-', none = [];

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

export function resourceList() {
  const found = read(), kinds = found.value?.kinds ?? none;
  return [dataTabs('resources'), refused(found.error), table({
    id: 'resources', label: 'Custom resources', items: found.value?.items ?? none, isRead: Boolean(found.value || found.error), keyOf: item => item.uid, href: link,
    words: item => [item.name, item.namespace ?? '', item.kind.kind, ...labels(item)],
    columns: [
      { id: 'name', name: 'Name', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by: item => item.name, cell: item => [h('a', { href: link(item) }, item.name), item.namespace && item.namespace !== 'default' && h('small', item.namespace)] },
      { id: 'kind', name: 'Kind', width: 'minmax(100px, 1fr)', narrow: 'minmax(0, 1fr)', by: item => item.kind.kind, cell: item => item.kind.kind },
      { id: 'status', name: 'Status', width: 'minmax(120px, 1fr)', narrow: '110px', by: item => status(item)?.word ?? '', cell: statusCell },
      { id: 'labels', name: 'Labels', width: 'minmax(120px, 2fr)', by: item => labels(item).join(), cell: item => labels(item).join(', ') },
      { id: 'created', name: 'Created', width: '120px', by: item => item.creationTimestamp, cell: item => when(item.creationTimestamp) }],
    none: empty(kinds.length ? `No resources of ${kinds.map(kind => kind.kind).join(', ')} yet. Create one with \`hivemind resource apply -f FILE\`.`
      : 'No custom resources yet. Define a kind with `hivemind resource define`.'),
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
  const remove = () => askDelete({ what: item.kind.kind, name, text: 'The resources and apps that it owns are deleted too.', run: async () => {
    await ask('DELETE', path, { query });
    renew('resources');
    location.hash = '#/resources';
  } });
  const content = Object.entries(item.object).filter(([key]) => !['apiVersion', 'kind', 'metadata'].includes(key));
  return {
    title: name, label: `${item.kind.kind} ${name}`, head: status(item) && state(status(item)),
    tools: may('operator') && button('Delete', { icon: 'delete', 'data-test': 'delete', disabled: Boolean(item.deletionTimestamp), onclick: remove }),
    body: h('div.pad', item.deletionTimestamp && note('warn', h('p', `The deletion waits for the finalizers ${item.finalizers.join(', ')}.`)),
      facts([['Kind', `${item.kind.kind} (${item.object.apiVersion})`], ['Namespace', item.namespace], ['Labels', labels(item).join(', ') || undefined], ['Generation', item.generation],
        ['Resource version', item.resourceVersion], ['Created', when(item.creationTimestamp)], ['Finalizers', item.finalizers?.join(', ')], ['Owners', links(owners)],
        ['Owned resources', links(dependents.map(other => [link(other), `${other.kind.kind} ${other.name}`]))], ['Owned apps', links(apps.map(app => [appLink(app), app.name]))]]),
      content.map(([key, value]) => [h('h3', key), json(value, `resource-${key}`)]),
      item.kind.warnings.length > 0 && small(['Warnings about this kind'], item.kind.warnings.map(text => ({ key: text, cells: [prose(text)] })))),
  };
}
