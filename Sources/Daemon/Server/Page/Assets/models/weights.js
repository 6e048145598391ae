// SPDX-License-Identifier: Apache-2.0
// The files of installed models.
import { action, addition, commandOn, deletion, flags, inNamespace, ownName } from '../actions/action.js';
import { appsByName } from '../apps/apps.js';
import { jobLink } from '../apps/jobs.js';
import { ownHints } from '../apps/spec.js';
import { draw, h } from '../base/dom.js';
import { all, can, keyOf, need, one } from '../base/state.js';
import { bytes, plural, prose, state, when } from '../base/words.js';
import { volumeLink } from '../data/files.js';
import { namespaceField } from '../data/secrets.js';
import { anchor, empty, facts, goesTo, note, refused, small, waiting, why } from '../widgets/parts.js';
import { linkColumn, table, tableItems } from '../widgets/table.js';
import { buttons } from '../widgets/views.js';
import { deployModel } from './definition.js';
import { installed, isReady, readWeights, weightsLink, weightsStamp } from './inventory.js';

const FILES_SHOWN = 200;
const CHECK_WAIT_MS = 60_000;

const usersOf = weights => [...new Set(weights.volumes.flatMap(copy => copy.used_by))];

const phases = { failed: ['bad', 'Failed'], fetching: ['busy', 'Downloading'], copying: ['busy', 'Copying'], waiting: ['idle', 'Pending'], ready: ['good', 'Ready'] };
const share = (part, whole) => (whole > 0 ? Math.min(100, Math.floor(part / whole * 100)) : 0);

/** The state of the copy that is furthest from ready. */
function weightsState({ volumes, size_bytes: size }) {
  const [tone, word] = phases[Object.keys(phases).find(phase => volumes.some(copy => copy.phase === phase))] ?? phases.waiting;
  return { tone, word: tone === 'busy' ? `${word} ${share(volumes.reduce((sum, copy) => sum + (copy.received_bytes ?? 0), 0), size * volumes.length)} %` : word };
}

const patterns = text => text?.split(/[\s,]+/).filter(Boolean);

export const install = action({
  label: 'Install a model', submit: 'Install', ...addition, test: 'install-model', formTest: 'model-form', endpoint: 'POST /v1/weights', renew: 'weights',
  fields: () => ownHints({
    model: { label: 'Model', placeholder: 'Qwen/Qwen3-0.6B-GGUF', mono: true, hint: 'The model\'s name on the hub.' },
    include: { label: 'File filter', widget: 'text', placeholder: 'all files, or *Q4_K_M*', mono: true, short: true }, revision: { label: 'Revision', placeholder: 'main', short: true },
    token: { label: 'Token', widget: 'secret', placeholder: 'for a gated model, if none is stored' },
    name: { label: 'Install as', placeholder: 'from the model\'s name', short: true }, namespace: namespaceField(),
    endpoint: { label: 'Hub', placeholder: 'the default hub', mono: true, test: 'install-hub', hint: 'A node contacts the hub, not your browser.' },
    exclude: { label: 'Files to skip', widget: 'text', placeholder: 'such as *.bin', mono: true, advanced: true },
    nodes: all('node').length > 1 && { label: 'Nodes', add: 'Add node', advanced: true, item: { pick: 'node' }, hint: 'By default, the node with the most free space.' },
  }),
  body: values => ({ ...values, namespace: undefined, include: patterns(values.include), exclude: patterns(values.exclude) }),
  done(weights) {
    location.hash = weightsLink(weights);
    return isReady(weights) ? `\`${weights.name}\` is installed.` : `Installing \`${weights.name}\` (${bytes(weights.size_bytes)}).`;
  },
  command: values => ['model', 'install', values.model, inNamespace(values),
    flags({ name: values.name, revision: values.revision, include: patterns(values.include), exclude: patterns(values.exclude), node: values.nodes, endpoint: values.endpoint })],
});

/** A reply has no `check` for a node that answers late. A restarted node has lost its check, so the wait for one has a limit. */
let awaited = {};
const awaitChecks = weights => { awaited = { key: keyOf(weights), until: Date.now() + CHECK_WAIT_MS }; };
const lacksCheck = weights => awaited.key === keyOf(weights) && Date.now() < awaited.until && weights.volumes.some(copy => copy.phase === 'ready' && !copy.check);

const verify = action({
  label: 'Verify', icon: 'check', test: 'verify', endpoint: 'POST /v1/weights/{name}/verify', renew: 'weights', when: weights => weights.volumes.some(copy => copy.phase === 'ready'),
  done(_, __, weights) {
    awaitChecks(weights);
    location.hash = weightsLink(weights);
    return `Verifying the checksums of \`${weights.name}\`.`;
  },
  command: commandOn('model', 'verify'),
});

const retry = action({
  label: 'Download again', icon: 'restart', kind: 'primary', test: 'retry-weights', endpoint: 'POST /v1/jobs/{name}/retry', renew: 'weights', when: weights => weights.volumes.some(copy => copy.phase === 'failed'),
  path: (_, weights) => ({ name: `${weights.name}.install` }), body: () => undefined, done: (_, __, weights) => `Downloading the missing files of \`${weights.name}\`.`,
  command: (_, weights) => ['job', 'retry', `${weights.name}.install`, inNamespace(weights)],
});

const remove = action({
  ...deletion, title: weights => `Delete weights ${weights.name}?`, endpoint: 'DELETE /v1/weights/{name}', renew: 'weights', confirm: ownName,
  loses: 'The files are deleted from every node. You can download them again.', done: goesTo('#/weights'), command: commandOn('model', 'uninstall'),
});

const users = weights => appsByName(usersOf(weights), weights.namespace);
const lastUse = weights => (weights.last_used_at ? when(weights.last_used_at) : h('span.dim', 'never'));

export function weightsList() {
  const found = installed();
  return [found.error && h('div.pad', refused(found.error)), table({
    id: 'weights', label: 'Weights', ...tableItems(found), keyOf, href: weightsLink,
    words: weights => [weights.name, weights.namespace, weights.model, ...weights.volumes.map(copy => copy.node), ...usersOf(weights)],
    chips: [{ id: 'unused', name: 'Unused', fits: weights => !usersOf(weights).length }, { id: 'incomplete', name: 'Incomplete', fits: weights => !isReady(weights) }],
    columns: [
      linkColumn(weightsLink, { width: 'minmax(90px, 2fr)' }),
      { id: 'model', name: 'Model', width: 'minmax(0, 3fr)', by: weights => weights.model },
      { id: 'state', name: 'State', width: '156px', narrow: '150px', by: weights => weightsState(weights).word, cell: weights => state(weightsState(weights)) },
      { id: 'size', name: 'Size', width: '70px', narrow: '70px', class: 'number', by: weights => weights.size_bytes, format: bytes },
      { id: 'users', name: 'Used by', width: 'minmax(54px, 1.5fr)', by: weights => usersOf(weights)[0] ?? '~', cell: users },
      { id: 'used', name: 'Last used', width: '80px', by: weights => weights.last_used_at, cell: lastUse },
      can('POST /v1/weights') && { id: 'tools', width: '130px', class: 'number', by: () => '', cell: weights => [
        verify.button(weights, { kind: 'quiet', icon: undefined, 'aria-label': `Verify ${weights.name}`, 'data-test': undefined }),
        isReady(weights) && deployModel.button(weights, { kind: 'quiet', icon: undefined, 'aria-label': `Deploy ${weights.name}`, 'data-test': undefined })] },
    ].filter(Boolean),
    tools: install.button(),
    none: empty('No weights are installed.', anchor('#/library', 'Browse the Library')),
  })];
}

function verification({ check, node, phase }, weights) {
  if (!check) return null;
  const say = (tone, text, ...more) => note(tone, h('p', { role: 'status', 'data-test': 'verification' }, prose(text)), more);
  if (!check.is_over) return say('busy', `Verifying on \`${node}\`: ${share(check.checked_bytes, weights.size_bytes)} %.`);
  // A node keeps its last result also after it has downloaded the files again.
  if (check.damaged.length && phase !== 'failed') return say('idle', `The last verification on \`${node}\` found ${plural(check.damaged.length, 'bad file')}. Verify again to check the current files.`);
  if (check.damaged.length) return say('bad', `${plural(check.damaged.length, 'file is', 'files are')} damaged or missing on \`${node}\`.`, h('p', check.damaged.slice(0, 10).map(path => [h('code', path), ' '])));
  return check.reason ? say('bad', `Cannot verify the files on \`${node}\`: ${check.reason.message}`) : say('good', `Verified ${plural(weights.file_count, 'file')} on \`${node}\`: all checksums match.`);
}

export const fileList = files => h('section', h('h3', plural(files.length, 'file')), small(['Path', 'Size'], files.slice(0, FILES_SHOWN).map(file => ({ key: file.path, cells: [h('span.wrap.mono', file.path), bytes(file.size_bytes)] })), 'Files'),
  files.length > FILES_SHOWN && h('p.dim', `Showing the first ${FILES_SHOWN}.`));

export const proposalView = proposal => proposal && h('section', { 'data-test': 'proposal' }, h('h3', 'Runtime'),
  note(proposal.fits && proposal.runtime !== 'custom' ? 'good' : 'warn', h('p', h('b', proposal.runtime), proposal.gpus ? ` with ${plural(proposal.gpus, 'GPU')}` : ' without a GPU'), h('p.dim', prose(proposal.reason))),
  small(['Runtime', 'Compatible', 'Reason'], proposal.compatibility.map(entry => ({ key: entry.runtime, cells: [entry.runtime, state(entry.is_compatible ? { tone: 'good', word: 'Yes' } : { tone: 'idle', word: 'No' }), h('span.wrap', prose(entry.reason))] })), 'Compatibility'),
  h('details', h('summary', 'Proposed definition'), h('pre', proposal.definition)));

let timer, ticks = 0;
/** A verification sends no events, so its progress is read every second while it runs. */
function followVerification() {
  timer = timer || setTimeout(() => { timer = 0; ticks += 1; draw(); }, 1000);
}

export function weightsView(namespace, name) {
  const found = need(`weights/${namespace}/${name}`, () => readWeights({ namespace, name }), { stamp: `${weightsStamp()}/${ticks}`, retries: true }), weights = found.value;
  if (found.error?.status === 404) return { title: name, body: empty(`Weights \`${name}\` were not found in namespace \`${namespace}\`.`) };
  if (!weights) return { title: name, body: found.error ? h('div.pad', refused(found.error)) : waiting() };
  const isVerifying = weights.volumes.some(copy => copy.check && !copy.check.is_over);
  if (isVerifying) awaitChecks(weights);
  if (isVerifying || lacksCheck(weights)) followVerification();
  const isUsed = usersOf(weights).length > 0, job = one('job', `${namespace}/${name}.install`);
  return {
    title: name, label: `Weights ${name}`, head: state(weightsState(weights)),
    tools: [isReady(weights) && deployModel.button(weights, { icon: 'play', 'data-test': 'deploy-weights' }), buttons([retry, verify], weights), remove.button(weights, isUsed ? { disabled: true, title: 'In use by an app' } : {})],
    body: h('div.pad', refused(found.error), weights.volumes.map(copy => [verification(copy, weights), !(copy.phase === 'failed' && copy.check?.damaged.length) && why(copy.reason, copy.phase === 'failed' ? 'bad' : 'warn')]),
      facts([['Model', h('code', weights.model)], ['Revision', `${weights.revision} (${weights.commit.slice(0, 8)})`], ['Hub', weights.endpoint], ['Size', bytes(weights.size_bytes)], ['Used by', users(weights)], ['Last used', lastUse(weights)],
        ['Installed', when(weights.created_at), job && [' by job ', anchor(jobLink(job), job.id)]]]),
      h('section', h('h3', 'Copies'), small(['Volume', 'Node', 'State', 'Path'], weights.volumes.map(copy => ({ key: copy.volume, cells: [anchor(volumeLink({ namespace, name: copy.volume }), copy.volume), copy.node,
        [state(weightsState({ ...weights, volumes: [copy] })), copy.bytes_per_second > 0 && h('small', `${bytes(copy.bytes_per_second)}/s`)], h('span.wrap.mono', one('volume', `${namespace}/${copy.volume}`)?.path)] })), 'Copies')),
      proposalView(weights.proposal), fileList(weights.files ?? [])),
  };
}
