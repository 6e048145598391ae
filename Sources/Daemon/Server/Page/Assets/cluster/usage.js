// SPDX-License-Identifier: Apache-2.0
// The link to a node and its usage bars, which the overview shows too.
import { h } from '../base/dom.js';
import { known } from '../base/state.js';
import { bytes, cores, percent } from '../base/words.js';
import { barFill, pageLink } from '../widgets/parts.js';

export const nodeLink = node => pageLink('nodes', node.name ?? node);

const used = (part, whole, text) => h('span.bar-of', { class: part / whole > 0.9 ? 'full' : '', title: text }, barFill(Math.min(100, whole ? part / whole * 100 : 0)), h('b', text));

export const nodeNow = node => known.use?.[node.name] ?? {};

/** The measured usage, or else the reservations. */
export function load(node) {
  const now = nodeNow(node), { capacity, allocated } = node;
  return {
    cpu: now.cpu_percent === undefined ? used(allocated.cpu_millis, capacity.cpu_millis, `${cores(allocated.cpu_millis)} reserved`) : used(now.cpu_percent, capacity.cpu_millis / 10, percent(now.cpu_percent / (capacity.cpu_millis / 1000 || 1))),
    memory: used(now.memory_bytes ?? allocated.memory_bytes, capacity.memory_bytes, now.memory_bytes === undefined ? `${bytes(allocated.memory_bytes)} reserved` : bytes(now.memory_bytes)),
  };
}
