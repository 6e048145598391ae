// SPDX-License-Identifier: Apache-2.0
// Helm releases with their history and objects. Values and manifests may contain secrets, so only the CLI shows them.
import { at, get } from '../base/api.js';
import { h } from '../base/dom.js';
import { need } from '../base/state.js';
import { state, when } from '../base/words.js';
import { copyable, empty, facts, refused, small, waiting } from '../widgets/parts.js';

const tones = { deployed: 'good', failed: 'bad', superseded: 'idle', uninstalled: 'idle' };
const status = word => state({ tone: tones[word] ?? 'busy', word });
const link = (view, object) => h('a', { href: `#/${view}/${encodeURIComponent(object.namespace)}/${encodeURIComponent(object.name)}` }, object.name);
const views = { app: 'apps', schedule: 'schedules', secret: 'secrets', config: 'configs', route: 'routes' };

export function releaseList() {
  const found = need('helm', () => get('/v1/helm-releases'), { every: 5000 });
  const rows = found.value?.items.map(release => ({ key: `${release.namespace}/${release.name}`, 'data-test': 'release',
    cells: [link('helm', release), release.namespace, status(release.status), String(release.revision), release.chart, release.app_version, when(release.updated_at)] }));
  return h('div.page', h('header.split', h('h1', 'Helm releases')), refused(found.error), !rows && !found.error && waiting(),
    rows && (rows.length ? small(['Name', 'Namespace', 'Status', 'Revision', 'Chart', 'App version', 'Updated'], rows, { label: 'Helm releases' })
      : empty('No Helm releases. Install a chart with `hivemind helm install NAME CHART`.')));
}

export function releaseView(namespace, name) {
  const found = need(`helm/${namespace}/${name}`, () => get(at('helm-releases', name), { namespace }), { every: 3000 });
  const release = found.value;
  if (!release || found.error) return { title: name, body: found.error ? refused(found.error) : waiting() };
  const history = [...release.history].reverse().map(revision => ({ key: revision.revision, 'data-test': 'revision',
    cells: [String(revision.revision), status(revision.status), `${revision.chart.name}-${revision.chart.version}`, when(revision.updated_at), revision.updated_by,
      revision.status.startsWith('pending') ? 'In progress' : revision.description] }));
  const objects = release.objects.map(object => ({ key: `${object.kind}/${object.namespace}/${object.name}`, 'data-test': 'release-object',
    cells: [object.kind, views[object.kind] ? link(views[object.kind], object) : object.name, object.keep ? 'kept' : 'deleted'] }));
  return { title: name, head: status(release.status), body: h('div.pad',
    facts([['Namespace', namespace], ['Chart', release.chart], ['App version', release.app_version || undefined], release.operation && ['In progress', `${release.operation.action} by ${release.operation.by}`]]),
    h('h3', 'History'), small(['Revision', 'Status', 'Chart', 'Updated', 'By', 'Description'], history, { label: 'History' }),
    objects.length > 0 && [h('h3', 'Objects'), small(['Kind', 'Name', 'At uninstall'], objects, { label: 'Objects' })],
    history.length > 1 && [h('h3', 'Roll back'), copyable(`hivemind helm rollback ${release.name} --namespace ${release.namespace}`, 'rollback-command')]) };
}
