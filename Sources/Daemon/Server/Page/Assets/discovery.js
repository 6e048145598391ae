// SPDX-License-Identifier: Apache-2.0
// The part of a node's view about mDNS, and about its zone and region from a metadata service.
import { get } from './api.js';
import { h } from './dom.js';
import { facts, note, refused } from './parts.js';
import { mayAll, need } from './state.js';
import { prose } from './words.js';

export function discovery(node) {
  if (!mayAll('viewer')) return false;
  const found = need('discovery', () => get('/v1/cluster/discovery'), { every: 10_000 });
  const own = found.value?.nodes.find(item => item.name === node.name);
  if (!own) return found.error?.status !== 404 && refused(found.error);
  const origin = key => (own.reported[key] === node.labels[key] ? 'from the metadata service' : own.reported[key] && `set by hand; the metadata service reports ${own.reported[key]}`);
  const label = key => (key in node.labels ? [node.labels[key], origin(key) && h('span.dim', ` (${origin(key)})`)] : h('span.dim', 'not set'));
  return h('section', { 'data-test': 'discovery' }, h('h3', 'Discovery'),
    [own.mdns_error, own.metadata_error, !own.is_current && 'This node has not applied the current settings yet.'].filter(Boolean).map(text => note('warn', h('p', prose(text)))),
    facts([['mDNS', own.answers_mdns ? ['Answers for ', h('code', '_hivemind._tcp.local')] : found.value.mdns ? 'Does not answer' : 'Off'],
      ['Metadata service', own.metadata ? [h('code', own.metadata.url), ` (${own.metadata.format})`] : 'Not configured'], ['Zone', label('zone')], ['Region', label('region')]]));
}
