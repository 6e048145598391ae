// SPDX-License-Identifier: Apache-2.0
// Shows what the loss of one node, or of all nodes, would cost.
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { can, need } from '../base/state.js';
import { dot, prose } from '../base/words.js';
import { empty, refused, small, waiting } from '../widgets/parts.js';
import { dataTabs } from './secrets.js';

const tones = { nothing: 'good', recent: 'good', uncertain: 'warn', everything: 'bad' };
const loss = ({ amount, text }, warning) => h('span.wrap', dot(warning && tones[amount] === 'good' ? 'warn' : tones[amount]), ' ', prose(text));
const pages = { volume: 'volumes', database: 'databases' };
const name = item => (pages[item.kind] ? h('a', { href: `#/${pages[item.kind]}/${encodeURIComponent(item.namespace)}/${encodeURIComponent(item.name)}` }, item.name) : item.name);
const subject = item => (item.kind === 'cluster' ? 'Cluster state' : [name(item), h('div.dim', [item.kind, item.namespace !== 'default' && item.namespace].filter(Boolean).join(', '))]);

export function riskList() {
  const found = need('risks', () => get('/v1/risks'), { every: 15_000 });
  const items = [...found.value?.items ?? [], found.value?.state].filter(Boolean);
  return [dataTabs('risks'), h('div.page', { 'data-test': 'risks' }, h('header.split', h('h1', 'What you lose if nodes die now'), can('PUT /v1/cluster/backup') && h('a', { href: '#/cluster/backup' }, 'Back up the whole cluster')),
    refused(found.error), !found.value && !found.error && waiting(),
    found.value && (items.length ? small(['Data', 'If one node dies', 'If all nodes die', 'Fix'], items.map(item => ({ key: `${item.kind}/${item.namespace}/${item.name}/${item.node}`, cells: [
      subject(item), [loss(item.if_node_dies, item.warning), item.node && h('div.dim', `node ${item.node}`)], loss(item.if_all_die, item.warning),
      h('span.wrap', item.warning && h('div', prose(item.warning)), item.hint && h('code', item.hint))] })), { label: 'Risks' }) : empty('No data is at risk.')))];
}
