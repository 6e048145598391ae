// SPDX-License-Identifier: Apache-2.0
// Draws timeline entries and findings, for the overview and the pages of apps and nodes.
import { appLink } from '../apps/apps.js';
import { h } from '../base/dom.js';
import { deed, deedTone, dot, plural, prose, sessions, when } from '../base/words.js';
import { anchor, copyable, fixes, note, pageLink } from '../widgets/parts.js';
import { bare } from './logs.js';

/** A task that is named by its id, not as `web.2`. */
const lacksApp = ({ kind, name, app }) => kind === 'task' && app && name && !name.startsWith(`${app}.`) && !name.startsWith(`${app}/`);

/** Who did what, newest first. */
export const timeline = (entries, isOfOne) => h('ol.timeline', { 'data-test': 'timeline' }, entries.map(entry => h('li', { key: `${entry.index}/${entry.kind}/${entry.name}/${entry.what}/${entry.actor}` },
  dot(deedTone(entry)), h('div', h('p',
    isOfOne && entry.kind === 'app' ? null : entry.app && entry.kind === 'app' ? anchor(appLink({ name: entry.app, namespace: entry.namespace }), entry.name)
      : entry.kind === 'node' ? anchor(pageLink('nodes', entry.name), entry.name)
        : [entry.name && !sessions[entry.kind] && h('span.dim', `${entry.kind.replaceAll('_', ' ')} `), h('b', entry.name || (entry.kind === 'snapshot' ? 'The cluster\'s backup' : entry.kind.replaceAll('_', ' '))), !isOfOne && lacksApp(entry) && h('span.dim', ` of ${entry.app}`)],
    ` ${deed(entry)}`, entry.times > 1 && ` ${entry.times} times`, entry.actor && entry.actor !== 'database-operator' && h('span.dim', ` by ${entry.actor.replace(/^(git [0-9a-f]{7})[0-9a-f]+/, '$1')}`)),
  entry.detail && h('p.dim', prose(entry.detail))), when(entry.at))));

export const logLink = (app, task) => h('p', h('a', { href: appLink(app, 'logs', task), 'data-test': 'failed-logs' }, 'View logs'));

/** One card for a finding, however many replicas it affects. */
export function findingCard(finding, head) {
  const { object, log, task, consequences = [] } = finding, actions = [finding, ...consequences].flatMap(one => one.actions ?? []);
  return note({ error: 'bad', warning: 'warn' }[finding.severity] ?? 'idle', head,
    h('p', { 'data-test': 'cause' }, h('b', prose(finding.about ?? (object.service ? `service ${object.service}` : `${object.kind} ${object.name}`.trim()))), finding.replicas && ` (${plural(finding.replicas, 'replica')})`, finding.at && [', ', when(finding.at)], finding.guess ? ', probably: ' : ': ', prose(finding.message)),
    finding.evidence.map(line => h('p.dim', prose(line))), log?.length > 0 && h('pre', { 'data-test': 'cause-log' }, log.map(bare).join('\n')),
    finding.fix && h('p', 'Fix: ', prose(finding.fix)), fixes(actions),
    finding.command && !actions.some(fix => fix.command === finding.command) && copyable(finding.command, 'fix-command'),
    consequences.length > 0 && h('details', h('summary', plural(consequences.length, 'consequence')), consequences.map(other => h('p.dim', h('b', prose(other.about ?? other.object.name)), ': ', prose(other.message)))), task && object.kind === 'app' && logLink(object, task));
}
