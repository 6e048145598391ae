// SPDX-License-Identifier: Apache-2.0
// The settings for models: the default hub with its stored token, and the GPUs of the nodes.
import { ask, get } from './api.js';
import { h } from './dom.js';
import { askFirst, button, check, empty, facts, field, input, open, refused, small, tell, waiting } from './parts.js';
import { all, mayAll, need, renew } from './state.js';
import { bytes, state } from './words.js';

const edit = now => open({
  title: 'Model hub', test: 'hub-form', form: { endpoint: now.endpoint, token: '', deletesToken: false, interval: now.sync_interval },
  body: form => [field('Address', input(form, 'endpoint', { autofocus: true, placeholder: 'https://huggingface.co', class: 'mono', 'data-test': 'hub' }), now.has_token && 'Changing the address deletes the stored token.'),
    !form.deletesToken && field('Access token', input(form, 'token', { type: 'password', placeholder: now.has_token ? 'unchanged' : 'hf_…', 'data-test': 'hub-token' }), 'For gated and private models. It is stored encrypted and never shown again.'),
    now.has_token && check(form, 'deletesToken', 'Delete the stored token'),
    field('Refresh the cache every', input(form, 'interval', { placeholder: '24h', 'data-test': 'hub-interval' }), 'A duration such as `6h`, or `off`.')],
  submit: async form => {
    await ask('PUT', '/v1/hub/settings', { body: { endpoint: form.endpoint.trim() || undefined, token: form.deletesToken ? '' : form.token.trim() || undefined, sync_interval: form.interval.trim() || undefined } });
    changed('Hub settings saved.');
  },
});

const reset = () => askFirst({ title: 'Reset the model hub?', action: 'Reset', kind: 'danger', text: 'The stored token is deleted, the periodic refresh stops, and requests go to Hugging Face.', run: async () => {
  await ask('DELETE', '/v1/hub/settings');
  changed('Hub settings reset.');
} });

function changed(message) {
  renew('hub-');
  renew('library/');
  tell(message);
}

export function hubSettings() {
  const found = need('hub-settings', () => get('/v1/hub/settings'), { isLive: true }), now = found.value;
  if (!now) return refused(found.error) || waiting();
  return [h('header.split', h('p.dim', 'Searches and installations use this hub unless they name another.'),
    mayAll('admin') && h('div.tools', now.is_configured && button('Reset', { 'data-test': 'reset-hub', onclick: reset }), button('Edit', { kind: 'primary', 'data-test': 'change-hub', onclick: () => edit(now) }))),
  facts([['Address', h('code', now.endpoint)], ['Access token', now.has_token ? 'stored' : 'none'], ['Cache refresh', now.sync_interval === 'off' ? 'off' : `every ${now.sync_interval}`]])];
}

export function gpus() {
  const rows = all('node').flatMap(node => (node.devices ?? []).filter(device => device.name.includes('/gpu=')).map(device => ({ key: `${node.name}/${device.name}`, cells: [node.name, h('code', device.name), device.model ?? '–', bytes(device.memory_bytes),
    state(device.gone ? { tone: 'bad', word: 'Missing' } : device.task ? { tone: 'good', word: 'Reserved' } : { tone: 'idle', word: 'Free' })] })));
  return rows.length ? small(['Node', 'Device', 'Model', 'Memory', 'State'], rows, { label: 'GPUs' }) : empty('No node has a GPU that can be reserved.');
}
