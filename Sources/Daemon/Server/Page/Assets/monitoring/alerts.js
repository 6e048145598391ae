// SPDX-License-Identifier: Apache-2.0
// The list of alerts, which the overview and the alerts page share.
import { action, flags, millisecondsText } from '../actions/action.js';
import { appLink } from '../apps/apps.js';
import { jobLink } from '../apps/jobs.js';
import { h } from '../base/dom.js';
import { known } from '../base/state.js';
import { dot, prose, when } from '../base/words.js';
import { nodeLink } from '../cluster/usage.js';
import { tabs } from '../widgets/parts.js';

export const isOpenAlert = alert => !alert.ended_at && !alert.acked_by && !alert.silenced_until;
/** Where what it is about can be looked at. */
export const subject = alert => ({ app: () => appLink(alert), node: () => nodeLink(alert), job: () => jobLink({ namespace: alert.namespace, id: alert.name }), route: () => '#/routes', image: () => '#/scans' }[alert.kind]?.());

const openAlerts = () => (known.alerts ?? []).filter(isOpenAlert).length;
export const overviewTabs = here => tabs([['overview', 'Overview', '#/'], ['alerts', 'Alerts', '#/alerts', openAlerts() || undefined], ['checkup', 'Checkup', '#/checkup'], ['logs', 'Logs', '#/logs']], here, 'Overview, alerts and logs');

const HOUR = 3_600_000;
const answering = { kind: 'quiet', endpoint: 'POST /v1/alerts/answer', renew: ['alerts', '/v1/alerts'], body: (values, alert) => ({ id: alert.id, ...values }) };

const acknowledge = action({ ...answering, label: 'Acknowledge', test: 'ack', when: alert => !alert.acked_by, done: 'Alert acknowledged.', command: (_, alert) => ['alert', 'ack', alert.id] });

const silence = action({
  ...answering, label: 'Silence', title: alert => `Silence ${alert.name}?`, submit: 'Silence', test: 'silence', when: alert => !alert.silenced_until, text: alert => alert.message, done: 'Alert silenced.',
  fields: { silence_milliseconds: { label: 'Mute notifications for', value: HOUR, test: 'hours', hint: '', options: [[HOUR, '1 hour'], [8 * HOUR, '8 hours'], [24 * HOUR, '1 day'], [168 * HOUR, '1 week'], [720 * HOUR, '30 days']] } },
  command: (values, alert) => ['alert', 'silence', alert.id, flags({ for: millisecondsText(values.silence_milliseconds) })],
});

export const alertItems = items => h('ul.alerts', { 'data-test': 'alerts' }, items.map(alert => h('li', { key: `${alert.id}/${alert.since}`, class: isOpenAlert(alert) ? '' : 'taken' },
  dot(alert.ended_at ? 'good' : isOpenAlert(alert) ? 'bad' : 'idle'), h('div', h('p', subject(alert) ? h('a', { href: subject(alert) }, alert.name) : h('b', alert.name), ': ', prose(alert.message)),
    h('p.dim', 'since ', when(alert.since), alert.ended_at && [', resolved ', when(alert.ended_at)], alert.acked_by && `, acknowledged by ${alert.acked_by}`, !alert.ended_at && alert.silenced_until && [', silence ends ', when(alert.silenced_until)], !alert.ended_at && alert.hint && [' · ', prose(alert.hint)])),
  !alert.ended_at && h('div.tools', acknowledge.button(alert), silence.button(alert)))));
