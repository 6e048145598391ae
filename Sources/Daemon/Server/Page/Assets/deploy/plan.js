// SPDX-License-Identifier: Apache-2.0
// Shows the daemon's plan of a deploy or a rollback.
import { millisecondsText } from '../actions/schema.js';
import { h } from '../base/dom.js';
import { bytes, cores, plural, prose, shortImage, state } from '../base/words.js';
import { note, small, why } from '../widgets/parts.js';
import { live } from '../widgets/views.js';

const ROWS_MAX = 300, HIDDEN = '(hidden)';
const verdicts = { refused: { tone: 'bad', word: 'Rejected' }, changed: { tone: 'warn', word: 'Changed' }, ignored: { tone: 'idle', word: 'Ignored' } };
const outcomes = { added: 'New', changed: 'Updated', restarted: 'Restarted', unchanged: 'Unchanged', removed: 'Removed' };

const limited = (heads, items, cells, label) => [small(heads, items.slice(0, ROWS_MAX).map((item, key) => ({ key, cells: cells(item) })), label),
  items.length > ROWS_MAX && h('p.dim', `Showing ${ROWS_MAX} of ${items.length}.`)];

/** The keys of a Compose file that do not apply as they are written. */
function findingsView(findings = []) {
  const shown = Object.keys(verdicts).flatMap(verdict => findings.filter(finding => finding.verdict === verdict));
  if (!shown.length) return null;
  const place = ({ file, line }) => line && `${file ?? 'line'}:${line}`;
  return h('details', { key: 'findings', open: shown[0].verdict !== 'ignored', 'data-test': 'plan-findings' }, h('summary', `${plural(shown.length, 'key')} to review`),
    h('ul.remarks', shown.slice(0, ROWS_MAX).map(finding => h('li', state(verdicts[finding.verdict]),
      h('p', finding.service && h('b', finding.service, ' '), finding.key && [h('code', finding.key), ' '], prose(finding.message), h('small', place(finding)))))));
}

function serviceCells({ name, action, image, nodes, changes = [] }, builds) {
  const placed = nodes.filter(one => one.starts + one.stays > 0), isBuilt = builds.includes(image?.name);
  const isOpen = isBuilt && action === 'changed' && changes.every(change => change.field === 'image_digest');
  return [name, isOpen ? 'Updated if its image changes' : outcomes[action] ?? action, isBuilt ? 'built first' : h('span.mono', shortImage(image?.name) || '–'),
    placed.length > 3 ? plural(placed.length, 'node') : placed.map(one => one.node).join(', ') || '–'];
}

const serviceWarnings = ({ name, image, unplaced, reason, interruption, interruption_reason: cause }) => [
  why(image?.reason, 'bad'), unplaced > 0 && why({ ...reason, message: `${plural(unplaced, 'replica')} of \`${name}\` would find no node${reason ? `: ${reason.message}` : '.'}` }),
  interruption === 'stopped_first' && why({ message: `\`${name}\` stops before its replacement starts${cause ? `: ${cause}` : '.'}` })];

const settingNames = { 'resources.memory_bytes': 'memory limit', 'resources.cpu_millis': 'CPU limit', 'update.mode': 'rollout strategy' };
const units = { bytes, millis: cores, milliseconds: millisecondsText };

/** `health.http.path` becomes `health http path`, and `67108864` bytes become `64.0 MiB`. A name that a user chose, as in `env A_B`, stays. */
function changeView({ service, field, from, to }, hasService) {
  const [, words, unit] = /^([a-z_.]+?)(?:_(bytes|millis|milliseconds))?$/.exec(field) ?? [];
  const text = value => (unit ? units[unit](Number(value)) : value || 'empty'), isGiven = value => value !== undefined && value !== null;
  return h('li', h('b', hasService && service !== '-' && `${service}: `, settingNames[field] ?? words?.replace(/^(resources|options)\./, '').replace(/[._]/g, ' ') ?? field),
    from === HIDDEN && to === HIDDEN ? h('ins', 'changed') : [isGiven(from) && h('del', text(from)), isGiven(to) && h('ins', text(to))]);
}

const changeList = (changes, hasService) => [h('ul.changes', { 'aria-label': 'Changes' }, changes.slice(0, ROWS_MAX).map(change => changeView(change, hasService))),
  changes.length > ROWS_MAX && h('p.dim', `Showing ${ROWS_MAX} of ${changes.length}.`)];

/** The losses come first. The settings of a new app are folded, because every one of them is a change. */
export function planView({ name, version, services = [], losses, changes, warnings, builds, findings, privileges }) {
  const kept = services.filter(service => service.action !== 'removed').map(service => service.name), isNew = services.length > 0 && !version;
  const isIdle = !changes?.length && !losses?.length && services.every(service => service.action === 'unchanged');
  const table = changes?.length > 0 && changeList(changes, services.length !== 1);
  return h('div.form', { 'data-test': 'plan' },
    losses?.length > 0 && note(losses.some(loss => loss.kind !== 'setting') ? 'bad' : 'warn',
      h('div', { 'data-test': 'plan-losses' }, h('p', h('b', 'This removes parts of the app:')), losses.map(loss => h('p', prose(loss.message))))),
    privileges?.length > 0 && note('warn', h('div', { 'data-test': 'plan-privileges' }, h('p', h('b', 'This gives the app access to its nodes:')), privileges.map(text => h('p', prose(text))))),
    h('p', { 'data-test': 'plan-sentence' }, isIdle ? 'No service changes.' : kept.length > 0 && [h('b', name), ` will have ${plural(kept.length, 'service')}: ${kept.join(', ')}.`],
      builds?.length > 0 && ` ${plural(builds.length, 'image')} will be built first.`),
    warnings?.map(warning => why(warning)), services.map(serviceWarnings),
    !isIdle && services.length > 0 && limited(['Service', 'Change', 'Image', 'Nodes'], services, service => serviceCells(service, builds ?? []), 'Services'),
    table && (isNew ? h('details', h('summary', 'All settings'), table) : table), findingsView(findings));
}

/** The git sources, among which `sourceOf` finds that of an app. A preview is in another namespace than its source. */
export const sourcesFor = app => live('/v1/sources', app.namespace.startsWith('preview-') ? undefined : { namespace: app.namespace });

export const sourceOf = app => sourcesFor(app).value?.items.find(source => [source, ...source.previews].some(one => one.app === app.name && one.namespace === app.namespace));

/** Null unless git manages the app. */
export function gitNotice(app) {
  const source = sourceOf(app);
  return source ? note('warn', h('p', { 'data-test': 'git-notice' }, 'This app is deployed from ', h('code', source.settings.git),
    '. The next commit will replace this edit. To keep it, change the repository.')) : null;
}

/** An app from a lone Dockerfile keeps its settings through every deploy. */
export const isLone = app => {
  const labels = app.services?.length === 1 && app.services[0].spec.labels || {};
  return Boolean(labels['hivemind.publish-exposed']) && !labels['hivemind.own-file'];
};
