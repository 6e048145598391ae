// SPDX-License-Identifier: Apache-2.0
// Where lines of containers are sent beside this cluster.
import { ask, at, get, refuseKnown } from './api.js';
import { h } from './dom.js';
import { area, askFirst, attempt, button, field, input, open, refused, small, waiting } from './parts.js';
import { need, renew } from './state.js';
import { count, when } from './words.js';

const add = () => open({
  title: 'Send logs somewhere', action: 'Add', test: 'log-target-form', form: { name: '', url: '', apps: '', headers: '' }, ready: form => form.name.trim() && form.url.trim(),
  body: form => [field('Name', input(form, 'name', { autofocus: true, placeholder: 'loki' })),
    field('Address', input(form, 'url', { type: 'password', autocomplete: 'off', placeholder: 'loki+https://…', 'data-test': 'url' }), 'It begins with `syslog+tls://`, `loki+https://` or `otlp+https://`. A line is sent there now, and the address is kept like a secret.'),
    field('Only of these apps', input(form, 'apps', { placeholder: 'all' })), field('Headers', area(form, 'headers', { rows: 2, placeholder: 'X-Scope-OrgID: team' }), 'One a line.')],
  submit: async form => {
    const apps = form.apps.split(/[\s,]+/).filter(Boolean), headers = form.headers.split('\n').map(line => line.trim()).filter(Boolean);
    const name = form.name.trim();
    await refuseKnown('target', name, async () => (await get('/v1/log-targets', { consistency: 'linearizable' })).items.find(target => target.name === name));
    await ask('PUT', at('log-targets', name), { body: { url: form.url.trim(), apps: apps.length ? apps : undefined, headers: headers.length ? headers : undefined } });
    renew('log-targets');
  },
});

const test = target => attempt(`target/${target.name}`, async () => {
  const failed = (await ask('POST', at('log-targets', target, 'test'))).items.filter(trial => trial.error);
  if (failed.length) throw new Error(failed.map(trial => `${trial.node}: ${trial.error}`).join('; '));
}, `\`${target.name}\` took a line from every node.`);

const how = target => {
  const errors = target.nodes.filter(node => node.error), lost = target.nodes.reduce((sum, node) => sum + node.lost_lines + node.refused_lines, 0);
  return [`${count(target.nodes.reduce((sum, node) => sum + node.sent_lines, 0))} ${target.traces ? 'spans' : 'lines'} sent`, lost > 0 && h('span.short-of', `, ${count(lost)} lost`), errors.map(node => h('small', { key: node.node }, `${node.node}: ${node.error}`))];
};

/** A part of the settings. */
export function logTargets() {
  const found = need('log-targets', () => get('/v1/log-targets'), { every: 15_000 });
  return h('section', { 'data-test': 'log-targets' }, h('header.split', h('p.dim', 'Lines of containers can be sent to syslog, Loki and OTLP.'), button('Send logs somewhere', { icon: 'plus', 'data-test': 'add-log-target', onclick: add })), refused(found.error), !found.value && !found.error && waiting(),
    found.value && (found.value.items.length ? small(['Name', 'To', 'Of', 'How it goes', 'Since', ''], found.value.items.map(target => ({ key: target.name, cells: [h('b', target.name), h('code', `${target.kind}://${target.host}`), [...target.namespaces, ...target.apps].join(', ') || 'all apps', how(target), when(target.created_at),
      h('span.tools', button('Test', { kind: 'quiet', busy: `target/${target.name}`, onclick: () => test(target) }), button('Delete', { kind: 'quiet', onclick: () => askFirst({ title: `Send ${target.name} no more?`, action: 'Delete', kind: 'danger', text: 'It gets no line from now on. What it has stays there.', run: async () => { await ask('DELETE', at('log-targets', target)); renew('log-targets'); } }) }))] })), { label: 'Where logs go' }) : h('p.dim', 'They stay on the nodes.')));
}
