// SPDX-License-Identifier: Apache-2.0
// How much each namespace may have, and what of it is taken.
import { ask, at, get, refuseKnown } from './api.js';
import { h } from './dom.js';
import { askFirst, button, empty, field, input, open, refused, small, waiting } from './parts.js';
import { may, need, renew } from './state.js';
import { bytes, cores, count } from './words.js';

const GIB = 1 << 30;
const parts = [['cpu_millis', 'CPU (cores)', 1000, cores], ['memory_bytes', 'Memory (GiB)', GIB, bytes], ['apps', 'Apps', 1, count], ['tasks', 'Replicas', 1, count], ['volumes', 'Volumes', 1, count]];

const change = quota => open({
  title: quota ? `Quota of ${quota.namespace}` : 'New quota', test: 'quota-form', ready: form => form.namespace.trim(),
  form: { namespace: quota?.namespace ?? '', ...Object.fromEntries(parts.map(([name, , size]) => [name, quota?.limits?.[name] === undefined ? '' : String(+(quota.limits[name] / size).toFixed(3))])) },
  body: form => [!quota && field('Namespace', input(form, 'namespace', { autofocus: true, placeholder: 'shop', 'data-test': 'namespace' })),
    h('div.fields', parts.map(([name, label]) => field(label, input(form, name, { inputmode: 'decimal', placeholder: 'no limit', 'data-test': name })))), h('p.dim', 'Running apps are not affected. With a CPU or memory limit, apps must specify their reservations.')],
  submit: async form => {
    const limits = { ...quota?.limits };
    for (const [name, label, size] of parts) {
      const text = form[name].trim(), value = Number(text);
      delete limits[name];
      if (!text) continue;
      if (!(value >= 0)) throw new Error(`${label} must be a number, or empty for no limit.`);
      limits[name] = Math.round(value * size);
    }
    const namespace = form.namespace.trim();
    // It answers for a namespace without a quota, too.
    if (!quota) await refuseKnown('quota for', namespace, async () => (await get(at('quotas', namespace))).limits, 'Edit the existing quota.');
    await ask('PUT', at('quotas', namespace), { body: limits });
    renew('quotas');
  },
});

export function quotas() {
  const found = need('quotas', () => get('/v1/quotas'), { every: 15_000, isLive: true });
  return [h('header.split', h('p.dim', 'A quota limits the resources that a namespace can use.'), may('admin') && button('New quota', { icon: 'plus', kind: 'primary', 'data-test': 'new-quota', onclick: () => change() })),
    refused(found.error), !found.value && !found.error && waiting(), found.value && (found.value.items.length ? small(['Namespace', ...parts.map(([, label]) => label.split(',')[0]), ''], found.value.items.map(quota => ({ key: quota.namespace, cells: [h('b', quota.namespace),
      ...parts.map(([name, , , say]) => { const limit = quota.limits?.[name]; return h('span', { class: limit !== undefined && quota.used[name] >= limit ? 'short-of' : '' }, `${say(quota.used[name])}${limit === undefined ? '' : ` of ${say(limit)}`}`); }),
      may('admin') && h('span.tools', button('Edit', { kind: 'quiet', onclick: () => change(quota) }), quota.limits && button('Delete', { kind: 'quiet', onclick: () => askFirst({ title: `Delete the quota of ${quota.namespace}?`, action: 'Delete', kind: 'danger', text: 'The namespace\'s apps will be limited only by the capacity of the nodes.', run: async () => { await ask('DELETE', at('quotas', quota.namespace)); renew('quotas'); } }) }))] })), { label: 'Quotas' })
      : empty('No quotas.'))];
}
