// SPDX-License-Identifier: Apache-2.0
// The list of alerts, which the overview and the alerts page share.
import { action, flags, millisecondsText } from '../actions/action.js';
import { appLink } from '../apps/apps.js';
import { jobLink } from '../apps/jobs.js';
import { h } from '../base/dom.js';
import { known } from '../base/state.js';
import { dot, plural, prose, when } from '../base/words.js';
import { nodeLink } from '../cluster/usage.js';
import { anchor, fixes, pageLink, tabs } from '../widgets/parts.js';

export const isOpenAlert = alert => !alert.ended_at && !alert.acked_by && !alert.silenced_until;
const pageOf = (view, { namespace, name }) => pageLink(view, namespace ?? 'default', name);
/** Where what it is about can be looked at. */
export const subject = alert => ({ volume: () => pageOf('volumes', alert), database: () => pageOf('databases', alert), app: () => appLink(alert), node: () => nodeLink(alert), job: () => jobLink({ namespace: alert.namespace, id: alert.name }), route: () => '#/routes', image: () => '#/scans' }[alert.kind]?.());

/** The alerts that no other one in the list has caused. */
export const causes = items => items.filter(alert => !alert.caused_by || !items.some(other => other.id === alert.caused_by));

const openAlerts = () => causes(known.alerts ?? []).filter(isOpenAlert).length;
export const overviewTabs = here => tabs([['overview', 'Overview', '#/'], ['alerts', 'Alerts', '#/alerts', openAlerts() || undefined], ['checkup', 'Checkup', '#/checkup'], ['logs', 'Logs', '#/logs']], here, 'Overview, alerts and logs');

const HOUR = 3_600_000;
const answering = { kind: 'quiet', endpoint: 'POST /v1/alerts/answer', renew: ['alerts', '/v1/alerts'], body: (values, alert) => ({ id: alert.id, ...values }) };

const acknowledge = action({ ...answering, label: 'Acknowledge', test: 'ack', when: alert => !alert.acked_by, done: 'Alert acknowledged.', command: (_, alert) => ['alert', 'ack', alert.id] });

const silence = action({
  ...answering, label: 'Silence', title: alert => `Silence ${alert.name}?`, submit: 'Silence', test: 'silence', when: alert => !alert.silenced_until, text: alert => alert.message, done: 'Alert silenced.',
  fields: { silence_milliseconds: { label: 'Mute notifications for', value: HOUR, test: 'hours', hint: '', options: [[HOUR, '1 hour'], [8 * HOUR, '8 hours'], [24 * HOUR, '1 day'], [168 * HOUR, '1 week'], [720 * HOUR, '30 days']] } },
  command: (values, alert) => ['alert', 'silence', alert.id, flags({ for: millisecondsText(values.silence_milliseconds) })],
});

const named = (object, name = object.name) => (subject(object) ? anchor(subject(object), name) : h('b', name));

/** The message, with a link where it names its object. */
function told(alert) {
  const name = `\`${alert.name}\``, at = alert.message.indexOf(name);
  return at < 0 ? [named(alert), ': ', prose(alert.message)] : [prose(alert.message.slice(0, at)), named(alert), prose(alert.message.slice(at + name.length))];
}

const AFFECTED_MAX = 12;

const affected = objects => objects?.length > 0 && h('p', { 'data-test': 'affected' }, 'Affected: ', objects.slice(0, AFFECTED_MAX).map((object, index) => [index > 0 && ', ',
  object.kind !== 'app' && `${object.kind} `, named(object, object.service && object.service !== object.name ? `${object.name}/${object.service}` : object.name)]), objects.length > AFFECTED_MAX && ` and ${objects.length - AFFECTED_MAX} more`);

/** First the cause, then what is down, then the fixes. */
function incident(alert, consequences) {
  const isActive = !alert.ended_at, related = [...consequences, alert];
  const actions = related.flatMap(one => one.actions ?? []);
  // Advice is folded away where a button stands for it.
  const isFolded = actions.length > 0 || consequences.length > 0, hint = isActive && alert.hint && h('p.dim', prose(alert.hint));
  return h('li', { key: `${alert.id}/${alert.since}`, class: isOpenAlert(alert) ? '' : 'taken', 'data-test': 'incident' },
    dot(!isActive ? 'good' : isOpenAlert(alert) ? 'bad' : 'idle'), h('div', h('p', told(alert)),
      isActive && [affected(alert.affects), alert.rule === 'node_down' && h('p', 'Start the node if you can. Its apps and data then return automatically.', actions.length > 0 && ' If it is gone for good:'), fixes(actions)], !isFolded && hint,
      h('p.dim', 'since ', when(alert.since), !isActive && [', resolved ', when(alert.ended_at)], alert.acked_by && `, acknowledged by ${alert.acked_by}`, isActive && alert.silenced_until && [', silence ends ', when(alert.silenced_until)]),
      isFolded && (hint || consequences.length > 0) && h('details', h('summary', consequences.length ? `Details and ${plural(consequences.length, 'related alert')}` : 'Details'), hint,
        consequences.map(other => h('p.dim', told(other))))),
    isActive && h('div.tools', acknowledge.button(alert), silence.button(alert)));
}

export const alertItems = items => h('ul.alerts', { 'data-test': 'alerts' }, causes(items).map(alert => incident(alert, items.filter(other => other.caused_by === alert.id))));
