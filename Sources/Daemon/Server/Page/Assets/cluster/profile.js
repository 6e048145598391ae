// SPDX-License-Identifier: Apache-2.0
// CPU and memory profiles of a node's daemon, as flame graphs.
import { action, flags } from '../actions/action.js';
import { h } from '../base/dom.js';
import { bytes, plural } from '../base/words.js';
import { button, choice, field, save } from '../widgets/parts.js';

const titles = { cpu: 'CPU time', memory: 'Allocated memory', retained: 'Memory allocated and not freed' };

function result(profile) {
  const view = { graph: profile.graphs[0].name };
  const pictures = new Map(profile.graphs.map(graph => [graph.name, `data:image/svg+xml,${encodeURIComponent(graph.svg)}`]));
  return () => {
    const graph = profile.graphs.find(other => other.name === view.graph);
    const download = (format, type) => () => save(new Blob([graph[format]], { type }), `hivemind-${profile.node}-${graph.name}.${format}`);
    return [field('Graph', choice(view, 'graph', profile.graphs.map(({ name }) => [name, titles[name] ?? name]), { 'data-test': 'graph' })),
      h('p.dim', { 'data-test': 'profile-total' }, `${graph.unit === 'bytes' ? bytes(graph.total) : plural(graph.total, 'sample')} in ${plural(profile.seconds, 'second')}. Open the SVG file to zoom in and read full names.`),
      h('div.tags', button('Download SVG', { onclick: download('svg', 'image/svg+xml') }), button('Download folded stacks', { onclick: download('folded', 'text/plain') })),
      h('img.flame', { src: pictures.get(graph.name), alt: `Flame graph: ${titles[graph.name]}`, 'data-test': 'flame-graph' })];
  };
}

export const profile = action({
  label: 'Profile', title: node => `Profile ${node.name}`, submit: 'Record', test: 'profile', endpoint: 'POST /v1/nodes/{name}/profile',
  text: 'Samples the Hivemind daemon on this node, not its apps. The daemon keeps running.',
  fields: { seconds: { label: 'Duration', value: 10, short: true, hint: '', options: [[2, '2 seconds'], [10, '10 seconds'], [30, '30 seconds'], [120, '2 minutes']] },
    type: { label: 'Type', short: true, hint: '', placeholder: 'CPU and memory', options: [['cpu', 'CPU'], ['memory', 'Memory']] } },
  run: async (_, __, request) => result(await request()), result: view => view(),
  command: (values, node) => ['admin', 'profile', flags({ node: node.name, duration: `${values.seconds}s`, type: values.type })],
});
