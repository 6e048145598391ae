// SPDX-License-Identifier: Apache-2.0
// The part of a node's view about mDNS, and about its zone and region from a metadata service.
import { action, flags } from '../actions/action.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { can, need } from '../base/state.js';
import { facts, proseNote, refused } from '../widgets/parts.js';

const change = action({
  label: 'Edit', kind: 'quiet', title: 'Discovery', test: 'edit-discovery', endpoint: 'PATCH /v1/cluster/discovery', edits: true, renew: 'discovery', example: { current: { nodes: [] } },
  values(node, current) {
    const metadata = current.nodes.find(item => item.name === node.name)?.metadata;
    return { mdns: current.mdns, metadata, isOwn: metadata?.url !== current.metadata?.url };
  },
  fields: { 'metadata.url': { label: 'URL of the metadata service', mono: true, hint: 'A node reads its zone and region there. Leave it empty for none.' },
    'metadata.format': { label: 'Format', required: true, when: values => values.metadata?.url }, isOwn: { label: 'Use this service only for this node', widget: 'check' },
    mdns: { label: 'All nodes answer mDNS queries', hint: 'New machines on the same network can then find the cluster.', when: values => !values.isOwn } },
  body: ({ mdns, metadata, isOwn }, node) => ({ ...metadata?.url ? { metadata } : { remove_metadata: true }, ...isOwn ? { node: node.name } : { mdns } }),
  command: ({ mdns, metadata, isOwn }, node) => ['cluster', 'discovery', 'set',
    flags({ mdns, 'no-mdns': mdns === false, 'metadata-url': metadata?.url, 'metadata-format': metadata?.format, 'no-metadata': !metadata?.url, node: isOwn && node.name })],
});

export function discovery(node) {
  if (!can('GET /v1/cluster/discovery')) return false;
  const found = need('discovery', () => get('/v1/cluster/discovery'), { every: 10_000 });
  const own = found.value?.nodes.find(item => item.name === node.name);
  if (!own) return found.error?.status !== 404 && refused(found.error);
  const origin = key => (own.reported[key] === node.labels[key] ? 'from the metadata service' : own.reported[key] && `set by hand; the metadata service reports ${own.reported[key]}`);
  const label = key => (key in node.labels ? [node.labels[key], origin(key) && h('span.dim', ` (${origin(key)})`)] : h('span.dim', 'not set'));
  return h('section', { 'data-test': 'discovery' }, h('header.split', h('h3', 'Discovery'), change.button(node)),
    [own.mdns_error, own.metadata_error, !own.is_current && 'This node has not applied the current settings yet.'].filter(Boolean).map(text => proseNote('warn', text)),
    facts([['mDNS', own.answers_mdns ? ['Answers for ', h('code', '_hivemind._tcp.local')] : found.value.mdns ? 'Does not answer' : 'Off'],
      ['Metadata service', own.metadata ? [h('code', own.metadata.url), ` (${own.metadata.format})`] : 'Not configured'], ['Zone', label('zone')], ['Region', label('region')]]));
}
