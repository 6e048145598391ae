// SPDX-License-Identifier: Apache-2.0
// Helm releases with their history, objects and actions. Values and manifests may contain secrets, so only the CLI shows them.
import { action, addition, commandOn, flags, inNamespace, inOwnNamespace, ownName } from '../actions/action.js';
import { at, get } from '../base/api.js';
import { h } from '../base/dom.js';
import { keyOf, known, need } from '../base/state.js';
import { state, when } from '../base/words.js';
import { anchor, empty, facts, goesTo, headerBar, loadState, objectLink, refused, small, waiting } from '../widgets/parts.js';
import { buttons } from '../widgets/views.js';

const tones = { deployed: 'good', failed: 'bad', superseded: 'idle', uninstalled: 'idle' };
const status = word => state({ tone: tones[word] ?? 'busy', word });
const link = (view, object) => anchor(objectLink(view, object), object.name);
const views = { app: 'apps', schedule: 'schedules', secret: 'secrets', config: 'configs', route: 'routes' };

/** In Base64 it must fit into a request of 4 MiB. */
const ARCHIVE_BYTES_MAX = 2 << 20;

const base64 = file => new Promise((done, fail) => {
  const reader = Object.assign(new FileReader(), { onload: () => done(reader.result.split(',').at(-1)), onerror: () => fail(reader.error) });
  reader.readAsDataURL(file);
});

const helmRun = { endpoint: 'POST /v1/helm-releases/{name}/run', renew: 'helm', wide: true, result: reply => h('pre', { 'data-test': 'helm-output' }, reply.output) };
const isDownload = values => values.source === 'download';

/** The form of an install or an upgrade. The node downloads no chart for a caller who is limited to a namespace. */
const chartForm = (verb, first, last) => ({
  ...helmRun, text: 'The node waits until the apps are ready, and undoes a failure. It continues if you close this page.',
  fields: () => ({ ...first,
    source: { label: 'Source', value: known.me.namespace ? 'upload' : 'download',
      options: [!known.me.namespace && ['download', 'Repository or URL'], ['upload', 'Upload a packaged chart']].filter(Boolean) },
    chart: { label: 'Chart', hint: 'A name in the repository, a URL or an oci:// reference.', required: true, when: isDownload },
    repo: { label: 'Repository', placeholder: 'https://charts.example.com', when: isDownload },
    version: { label: 'Version', placeholder: 'the latest', when: isDownload },
    archive: { label: 'Chart', hint: 'The file that `helm package` writes.', widget: 'file', accept: '.tgz,.gz', required: true, when: values => !isDownload(values),
      check: file => file.size > ARCHIVE_BYTES_MAX && 'Choose a file of at most 2 MiB. The CLI takes larger charts.' },
    values: { label: 'Values', hint: 'YAML, as in `values.yaml`.', widget: 'area', upload: true }, ...last,
    skip_unsupported: { label: 'Skip unsupported parts of the chart', advanced: true } }),
  body: async ({ chart, repo, version, archive, values, reset_values, skip_unsupported }) =>
    ({ action: verb, chart, repo, version, archive: archive && await base64(archive), values, reset_values, skip_unsupported }),
  command: (values, release) => ['helm', verb, values.name ?? release?.name, values.archive ? `./${values.archive.name}` : values.chart, inNamespace(release ?? values),
    flags({ repo: values.repo, version: values.version, values: values.values && 'values.yaml', 'skip-unsupported': values.skip_unsupported }),
    verb === 'upgrade' && (values.reset_values ? '--reset-values' : '--reset-then-reuse-values')],
});

const install = action({ label: 'Install a chart', submit: 'Install', ...addition, test: 'helm-install',
  ...chartForm('install', { name: 'Release name', namespace: { label: 'Namespace', pick: 'namespace' } }),
  values: inOwnNamespace });

const upgrade = action({ label: 'Upgrade', title: release => `Upgrade ${release.name}`, test: 'helm-upgrade', when: release => release.status !== 'uninstalled',
  ...chartForm('upgrade', {}, { reset_values: { label: 'Discard the previous values', hint: 'Otherwise the values above are added to them.' } }) });

/** The revisions that once ran, except the one that runs now; the newest first. */
const targets = release => (release.history ?? []).filter(one => ['superseded', 'uninstalled'].includes(one.status)
  || one.status === 'deployed' && one.revision !== release.revision).reverse();

const rollBack = action({ ...helmRun, label: 'Roll back', title: release => `Roll back ${release.name}`, test: 'helm-rollback', when: release => targets(release).length,
  text: 'The stored manifest becomes a new revision. Objects that it lacks are deleted, except volumes.',
  fields: release => ({ revision: { label: 'Revision', required: true, value: targets(release)[0]?.revision,
    options: targets(release).map(one => [one.revision, `${one.revision}: ${one.chart.name}-${one.chart.version}, ${one.description}`]) } }),
  body: values => ({ action: 'rollback', revision: values.revision }),
  command: (values, release) => ['helm', 'rollback', release.name, values.revision, inNamespace(release)],
  example: { subject: { name: 'shop', history: [{ revision: 1, status: 'superseded', chart: { name: 'shop', version: '1' }, description: '' }] } } });

const uninstall = action({ ...helmRun, label: 'Uninstall', title: release => `Uninstall ${release.name}?`, test: 'helm-uninstall', wide: false, result: undefined,
  loses: 'The apps, the other objects and the history of the release are deleted. Volumes stay.', confirm: ownName,
  body: () => ({ action: 'uninstall' }), done: goesTo('#/helm'),
  command: commandOn('helm', 'uninstall') });

export function releaseList() {
  const found = need('helm', () => get('/v1/helm-releases'), { every: 5000 });
  const rows = found.value?.items.map(release => ({ key: keyOf(release), 'data-test': 'release',
    cells: [link('helm', release), release.namespace, status(release.status), String(release.revision), release.chart, release.app_version, when(release.updated_at)] }));
  return h('div.page', headerBar(h('h1', 'Helm releases'), buttons([install])), loadState(found),
    rows && (rows.length ? small(['Name', 'Namespace', 'Status', 'Revision', 'Chart', 'App version', 'Updated'], rows, 'Helm releases')
      : empty('No Helm releases.')));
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
  return { title: name, head: status(release.status), tools: buttons([upgrade, rollBack, uninstall], release), body: h('div.pad',
    facts([['Namespace', namespace], ['Chart', release.chart], ['App version', release.app_version || undefined], release.operation && ['In progress', `${release.operation.action} by ${release.operation.by}`]]),
    h('h3', 'History'), small(['Revision', 'Status', 'Chart', 'Updated', 'By', 'Description'], history, 'History'),
    objects.length > 0 && [h('h3', 'Objects'), small(['Kind', 'Name', 'At uninstall'], objects, 'Objects')]) };
}
