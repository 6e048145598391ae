// SPDX-License-Identifier: Apache-2.0
// The alerts page, with the alert rules and the targets of notifications.
import { action, flags } from '../actions/action.js';
import { h } from '../base/dom.js';
import { can } from '../base/state.js';
import { state } from '../base/words.js';
import { empty } from '../widgets/parts.js';
import { CREATED_COLUMN, live, loaded, NAME_COLUMN, section } from '../widgets/views.js';
import { alertItems, overviewTabs } from './alerts.js';

const kinds = { webhook: 'JSON webhook', slack: 'Slack webhook', mail: 'Email' };
const isMail = values => values.kind === 'mail';
const mail = (label, more) => ({ label, hint: '', when: isMail, ...more });

const addTarget = action({
  label: 'Add notification target', icon: 'plus', submit: 'Add', test: 'add-notify', formTest: 'notify-form', endpoint: 'PUT /v1/notify/{name}', creates: true, renew: '/v1/notify', text: 'A test message is sent now.',
  fields: {
    name: { label: 'Name', placeholder: 'on-call', short: true }, kind: { label: 'Format', value: 'webhook', short: true, hint: '', options: Object.entries(kinds) },
    events: { label: 'Events', widget: 'select', value: 'alerts', short: true, hint: '', options: [['alerts', 'Alerts'], ['jobs', 'Job results'], ['alerts,jobs', 'Both']] },
    url: { label: 'URL', widget: 'secret', required: true, placeholder: 'https://…', hint: 'It is stored as a secret.', when: values => !isMail(values) },
    'mail.to': mail('Recipients', { widget: 'text', required: true, placeholder: 'ops@example.com' }), 'mail.from': mail('Sender', { required: true }),
    'mail.host': mail('SMTP server', { required: true, short: true }), 'mail.port': mail('Port', { required: true, value: 587 }),
    'mail.encryption': mail('Encryption', { value: 'starttls', short: true, options: [['starttls', 'STARTTLS'], ['tls', 'TLS'], ['none', 'None']] }),
    'mail.user': mail('User', { short: true }), 'mail.password': mail('Password', { widget: 'secret', short: true }),
  },
  body: values => ({ kind: values.kind, events: values.events.split(','), ...isMail(values) ? { mail: { ...values.mail, to: values.mail.to.split(/[\s,]+/) } } : { url: values.url } }),
  done: target => target.warning,
  command: ({ name, kind, events, url, mail: given }) => ['notify', 'create', kind, kind === 'mail' ? name : url, flags({ name: kind !== 'mail' && name, events, ...kind === 'mail' && { to: given.to?.split(/[\s,]+/), from: given.from, smtp: `${given.host}:${given.port}`,
    tls: given.encryption, user: given.user, 'password-file': given.password && 'password.txt' } })],
});

export const testTarget = action({
  label: 'Test', test: 'test-notify', endpoint: 'POST /v1/notify/{name}/test', command: (_, target) => ['notify', 'test', target.name],
  done: ({ name, status, answer, milliseconds }) => `\`${name}\` accepted the test message in ${milliseconds} ms${answer || status ? `: ${answer || status}` : ''}.`,
});

const deleteTarget = action({
  label: 'Delete', title: target => `Delete notification target ${target.name}?`, test: 'delete-notify', endpoint: 'DELETE /v1/notify/{name}', renew: '/v1/notify',
  loses: 'It will no longer receive notifications.', command: (_, target) => ['notify', 'delete', target.name],
});

const turnRule = action({
  label: rule => (rule.enabled ? 'Disable' : 'Enable'), kind: 'quiet', endpoint: 'PUT /v1/alert-rules/{name}', renew: '/v1/alert', body: (_, rule) => ({ enabled: !rule.enabled }),
  done: rule => `Alert rule \`${rule.name}\` ${rule.enabled ? 'enabled' : 'disabled'}.`, command: (_, rule) => ['alert', 'rule', 'set', rule.name, rule.enabled ? '--off' : '--on'],
});

const targets = () => section({
  title: 'Notification targets', path: '/v1/notify', actions: [addTarget], rowActions: [testTarget, deleteTarget], none: 'No notification targets. Alerts are shown only here and in the CLI.',
  columns: [NAME_COLUMN, ['Format', target => kinds[target.kind]], ['Events', target => (target.events ?? ['alerts']).join(', ')], ['Host', target => h('code', target.host)], CREATED_COLUMN],
});

const rules = () => section({
  title: 'Alert rules', path: '/v1/alert-rules',
  columns: [['Rule', rule => h('code', rule.name)], ['Fires when', rule => h('span.wrap', rule.meaning)],
    ['State', rule => h('span', { 'data-test': `rule-${rule.name}` }, state(rule.enabled ? { tone: 'good', word: 'Enabled' } : { tone: 'idle', word: 'Disabled' }))],
    ['', rule => h('span.tools', turnRule.button(rule, { 'data-test': `turn-${rule.name}`, 'aria-label': `${rule.enabled ? 'Disable' : 'Enable'} ${rule.name}` }))]],
});

export function alertPage() {
  const found = live('/v1/alerts', { all: true }), items = found.value?.items ?? [], now = items.filter(alert => !alert.ended_at), over = items.filter(alert => alert.ended_at);
  return [overviewTabs('alerts'), h('div.page', h('h1.unseen', 'Alerts'), loaded(found, () => h('section', h('h2', 'Active alerts'), now.length ? alertItems(now) : empty('No active alerts.'))),
    can('GET /v1/notify') && targets(), can('GET /v1/alert-rules') && rules(), over.length > 0 && h('section', h('h2', 'Resolved alerts'), alertItems(over.slice(0, 100))))];
}
