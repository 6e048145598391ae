// SPDX-License-Identifier: Apache-2.0
// The settings for models: the default hub with its stored token, and the GPUs of the nodes.
import { action } from '../actions/action.js';
import { ownHints } from '../apps/spec.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, need } from '../base/state.js';
import { bytes, state } from '../base/words.js';
import { empty, facts, headerBar, refused, small, waiting } from '../widgets/parts.js';
import { buttons } from '../widgets/views.js';

const hubAction = { renew: ['hub-', 'library/'], noCommand: 'The CLI has no verb for the default hub. Scripts use the API.' };

const edit = action({
  ...hubAction, label: 'Edit', title: 'Model hub', kind: 'primary', test: 'change-hub', formTest: 'hub-form', endpoint: 'PUT /v1/hub/settings', edits: true, values: (_, current) => current,
  fields: (_, current) => ownHints({
    endpoint: { label: 'Address', placeholder: 'https://huggingface.co', mono: true, test: 'hub', hint: current?.has_token && 'Changing the address deletes the stored token.' },
    deletesToken: current?.has_token && { label: 'Delete the stored token', widget: 'check' },
    token: { label: 'Access token', widget: 'secret', placeholder: current?.has_token ? 'unchanged' : 'hf_…', test: 'hub-token', when: values => !values.deletesToken,
      hint: 'For gated and private models. It is stored encrypted and never shown again.' },
    sync_interval: { label: 'Refresh the cache every', widget: 'text', placeholder: '24h', test: 'hub-interval', hint: 'A duration such as `6h`, or `off`.' },
  }),
  body: ({ endpoint, token, deletesToken, sync_interval }) => ({ endpoint, token: deletesToken ? '' : token?.trim(), sync_interval }), done: 'Hub settings saved.',
});

const reset = action({
  ...hubAction, label: 'Reset', title: 'Reset the model hub?', test: 'reset-hub', endpoint: 'DELETE /v1/hub/settings', when: settings => settings.is_configured,
  loses: 'The stored token is deleted, the periodic refresh stops, and requests go to Hugging Face.', done: 'Hub settings reset.',
});

export function hubSettings() {
  const found = need('hub-settings', () => get('/v1/hub/settings'), { isLive: true }), now = found.value;
  if (!now) return refused(found.error) || waiting();
  return [headerBar(h('p.dim', 'Searches and installations use this hub unless they name another.'),
    buttons([reset, edit], now)),
  facts([['Address', h('code', now.endpoint)], ['Access token', now.has_token ? 'stored' : 'none'], ['Cache refresh', now.sync_interval === 'off' ? 'off' : `every ${now.sync_interval}`]])];
}

export function gpus() {
  const rows = all('node').flatMap(node => (node.devices ?? []).filter(device => device.name.includes('/gpu=')).map(device => ({ key: `${node.name}/${device.name}`, cells: [node.name, h('code', device.name), device.model ?? '–', bytes(device.memory_bytes),
    state(device.gone ? { tone: 'bad', word: 'Missing' } : device.task ? { tone: 'good', word: 'Reserved' } : { tone: 'idle', word: 'Free' })] })));
  return rows.length ? small(['Node', 'Device', 'Model', 'Memory', 'State'], rows, 'GPUs') : empty('No node has a GPU that can be reserved.');
}
