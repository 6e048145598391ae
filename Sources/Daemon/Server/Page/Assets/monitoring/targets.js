// SPDX-License-Identifier: Apache-2.0
// The targets to which the cluster forwards logs and traces.
import { action, flags } from '../actions/action.js';
import { h } from '../base/dom.js';
import { count } from '../base/words.js';
import { CREATED_COLUMN, NAME_COLUMN, section } from '../widgets/views.js';

const linesOf = text => text?.split('\n').map(line => line.trim()).filter(Boolean);
const isLogs = values => values.content === 'logs';

const add = action({
  label: 'Add log target', icon: 'plus', submit: 'Add', test: 'add-log-target', formTest: 'log-target-form', endpoint: 'PUT /v1/log-targets/{name}', creates: true, renew: '/v1/log-targets',
  fields: { name: { label: 'Name', placeholder: 'loki' },
    url: { label: 'URL', widget: 'secret', required: true, placeholder: 'loki+https://…', hint: 'Starts with `syslog+tls://`, `loki+https://` or `otlp+https://`. A test line is sent now. The URL is stored as a secret.' },
    content: { label: 'Send', value: 'logs', options: [['logs', 'Container logs'], ['audit', 'The audit log'], ['traces', 'Traces (OTLP)']] },
    apps: { label: 'Limit to apps', hint: '', when: isLogs, item: { pick: 'app', free: true } }, namespaces: { label: 'Limit to namespaces', hint: '', when: isLogs, item: { pick: 'namespace' } },
    headers: { label: 'Headers', widget: 'area', rows: 2, secret: true, advanced: true, placeholder: 'X-Scope-OrgID: team', hint: 'One header per line.' } },
  body: ({ url, content, apps, namespaces, headers }) => ({ url, apps, namespaces, headers: linesOf(headers), ...content !== 'logs' && { [content]: true } }),
  command: values => ['log-target', 'create', values.name, flags({ to: values.url, app: values.apps, namespace: values.namespaces, 'headers-file': values.headers && 'headers.txt', audit: values.content === 'audit', traces: values.content === 'traces' })],
});

const test = action({
  label: 'Test', test: 'test-log-target', endpoint: 'POST /v1/log-targets/{name}/test',
  async run(_, __, request) {
    const failed = (await request()).items.filter(trial => trial.error);
    if (failed.length) throw new Error(failed.map(trial => `${trial.node}: ${trial.error}`).join('; '));
  },
  done: (_, __, target) => `\`${target.name}\` accepted a test line from every node.`, command: (_, target) => ['log-target', 'test', target.name],
});

const remove = action({
  label: 'Delete', title: target => `Delete log target ${target.name}?`, test: 'delete-log-target', endpoint: 'DELETE /v1/log-targets/{name}', renew: '/v1/log-targets',
  loses: 'Logs will no longer be sent to it. Logs that it has already received are not deleted.', command: (_, target) => ['log-target', 'delete', target.name],
});

const how = target => {
  const errors = target.nodes.filter(node => node.error), lost = target.nodes.reduce((sum, node) => sum + node.lost_lines + node.refused_lines, 0);
  return [`${count(target.nodes.reduce((sum, node) => sum + node.sent_lines, 0))} ${target.traces ? 'spans' : 'lines'} sent`, lost > 0 && h('span.short-of', `, ${count(lost)} lost`), errors.map(node => h('small', { key: node.node }, `${node.node}: ${node.error}`))];
};

/** A part of the settings. */
export const logTargets = () => section({
  label: 'Log targets', text: 'Forward container logs to syslog, Loki or OTLP.', test: 'log-targets', path: '/v1/log-targets', actions: [add], rowActions: [test, remove], none: 'No log targets. Logs are stored only on the nodes.',
  columns: [NAME_COLUMN, ['Destination', target => h('code', `${target.kind}://${target.host}`)],
    ['Sources', target => [...target.audit ? ['audit log'] : [], ...target.namespaces, ...target.apps].join(', ') || 'all apps'], ['Status', how], CREATED_COLUMN],
});
