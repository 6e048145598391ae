// SPDX-License-Identifier: Apache-2.0
// Where lines of containers are sent beside this cluster.
import { ask, at, get, refuseKnown } from './api.js';
import { h } from './dom.js';
import { area, askFirst, attempt, button, check, field, input, open, refused, small, waiting } from './parts.js';
import { need, renew } from './state.js';
import { count, when } from './words.js';

const add = () => open({
  title: 'Add log target', action: 'Add', test: 'log-target-form', form: { name: '', url: '', apps: '', headers: '', audit: false }, ready: form => form.name.trim() && form.url.trim(),
  body: form => [field('Name', input(form, 'name', { autofocus: true, placeholder: 'loki' })),
    field('URL', input(form, 'url', { type: 'password', autocomplete: 'off', placeholder: 'loki+https://…', 'data-test': 'url' }), 'Starts with `syslog+tls://`, `loki+https://` or `otlp+https://`. A test line is sent now. The URL is stored as a secret.'),
    check(form, 'audit', 'Send the audit log instead of container logs'), !form.audit && field('Limit to apps', input(form, 'apps', { placeholder: 'all' })), field('Headers', area(form, 'headers', { rows: 2, placeholder: 'X-Scope-OrgID: team' }), 'One header per line.')],
  submit: async form => {
    const apps = form.apps.split(/[\s,]+/).filter(Boolean), headers = form.headers.split('\n').map(line => line.trim()).filter(Boolean);
    const name = form.name.trim();
    await refuseKnown('target', name, async () => (await get('/v1/log-targets', { consistency: 'linearizable' })).items.find(target => target.name === name));
    await ask('PUT', at('log-targets', name), { body: { url: form.url.trim(), audit: form.audit || undefined, apps: apps.length && !form.audit ? apps : undefined, headers: headers.length ? headers : undefined } });
    renew('log-targets');
  },
});

const test = target => attempt(`target/${target.name}`, async () => {
  const failed = (await ask('POST', at('log-targets', target, 'test'))).items.filter(trial => trial.error);
  if (failed.length) throw new Error(failed.map(trial => `${trial.node}: ${trial.error}`).join('; '));
}, `\`${target.name}\` accepted a test line from every node.`);

const how = target => {
  const errors = target.nodes.filter(node => node.error), lost = target.nodes.reduce((sum, node) => sum + node.lost_lines + node.refused_lines, 0);
  return [`${count(target.nodes.reduce((sum, node) => sum + node.sent_lines, 0))} ${target.traces ? 'spans' : 'lines'} sent`, lost > 0 && h('span.short-of', `, ${count(lost)} lost`), errors.map(node => h('small', { key: node.node }, `${node.node}: ${node.error}`))];
};

/** A part of the settings. */
export function logTargets() {
  const found = need('log-targets', () => get('/v1/log-targets'), { every: 15_000 });
  return h('section', { 'data-test': 'log-targets' }, h('header.split', h('p.dim', 'Forward container logs to syslog, Loki or OTLP.'), button('Add log target', { icon: 'plus', 'data-test': 'add-log-target', onclick: add })), refused(found.error), !found.value && !found.error && waiting(),
    found.value && (found.value.items.length ? small(['Name', 'Destination', 'Sources', 'Status', 'Created', ''], found.value.items.map(target => ({ key: target.name, cells: [h('b', target.name), h('code', `${target.kind}://${target.host}`), [...(target.audit ? ['audit log'] : []), ...target.namespaces, ...target.apps].join(', ') || 'all apps', how(target), when(target.created_at),
      h('span.tools', button('Test', { kind: 'quiet', busy: `target/${target.name}`, onclick: () => test(target) }), button('Delete', { kind: 'quiet', onclick: () => askFirst({ title: `Delete log target ${target.name}?`, action: 'Delete', kind: 'danger', text: 'Logs will no longer be sent to it. Logs that it has already received are not deleted.', run: async () => { await ask('DELETE', at('log-targets', target)); renew('log-targets'); } }) }))] })), { label: 'Log targets' }) : h('p.dim', 'No log targets. Logs are stored only on the nodes.')));
}
