// SPDX-License-Identifier: Apache-2.0
// Shows what the loss of one node, or of all nodes, would cost.
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { can, need, revision } from '../base/state.js';
import { dot, prose, span, state } from '../base/words.js';
import { anchor, empty, fixes, loadState, objectLink, small, why } from '../widgets/parts.js';

// The age of a backup changes without an event.
export const readRisks = () => need('risks', () => get('/v1/risks'), { every: 30_000, stamp: revision('volume') });
export const isData = item => ['volume', 'database'].includes(item.kind);

/** Whether a copy of it outlives all nodes, and how old that is. */
export function backupState({ if_all_die: { amount, seconds }, unprotected, warning }) {
  if (amount === 'everything') return { tone: unprotected ? 'warn' : 'idle', word: 'No backup' };
  if (amount === 'uncertain') return { tone: 'warn', word: 'In a local folder' };
  return { tone: warning ? 'warn' : 'good', word: seconds ? `${span(seconds)} old` : 'Up to date' };
}

export const standbys = () => need('standbys', () => get('/v1/standbys'), { every: 3000 }).value?.items ?? [];
export const standbyOf = volume => standbys().find(item => item.volume === volume.name && item.namespace === volume.namespace);

export const riskOf = volume => readRisks().value?.items.find(item => item.namespace === volume.namespace && (item.kind === 'volume' && item.name === volume.name || item.volumes.includes(volume.name)));
export const backupCell = volume => (riskOf(volume) ? state(backupState(riskOf(volume))) : h('span.dim', '–'));

const tones = { nothing: 'good', recent: 'good', uncertain: 'warn', everything: 'bad' };
/** The address of a backup is long, and the same in most rows. */
const loss = ({ amount, text }, warning) => h('span.wrap', { title: text }, dot(warning && tones[amount] === 'good' ? 'warn' : tones[amount]), ' ', prose(text.replace(/\(backup in `[^`]*`\)/g, '(backup)')));
const pages = { volume: 'volumes', database: 'databases' };
const name = item => (pages[item.kind] ? anchor(objectLink(pages[item.kind], item), item.name) : item.name);
const subject = item => (item.kind === 'cluster' ? 'Cluster state' : [h('span.value', name(item)), h('small', [item.kind + (item.apps?.length ? ` of ${item.apps.join(', ')}` : ''), item.namespace !== 'default' && item.namespace].filter(Boolean).join(', '))]);

const riskTable = (items, label) => h('div.risks', small(['Data', 'If one node dies', 'If all nodes die', 'Fix'], items.map(item => ({ key: `${item.kind}/${item.namespace}/${item.name}/${item.node}`, cells: [
  subject(item), [h('small.narrow', 'If one node dies'), loss(item.if_node_dies, item.warning), item.node && h('small', `node ${item.node}`)],
  [h('small.narrow', 'If all nodes die'), loss(item.if_all_die, item.warning), item.worst_seconds > 0 && h('small', `up to ${span(item.worst_seconds)} by its schedule`)],
  h('div.wrap', item.warning && h('p', prose(item.warning)), item.actions ? fixes(item.actions) : item.hint && h('code', item.hint))] })), label));

export function riskList() {
  const found = readRisks(), items = [...found.value?.items ?? [], found.value?.state].filter(Boolean);
  const images = items.filter(item => item.kind === 'image' && !item.internal), data = items.filter(item => item.kind !== 'image');
  return h('div.page', { 'data-test': 'risks' }, h('header.split', h('h1', 'What you lose if nodes die now'), can('PUT /v1/cluster/backup') && anchor('#/cluster/backup', 'Back up the whole cluster')),
    loadState(found), found.value?.warnings?.map(warning => why(warning)),
    found.value && (data.length ? riskTable(data, 'Risks') : empty('No data is at risk.')),
    images.length > 0 && h('details', { key: 'images' }, h('summary', `Images (${images.length})`), riskTable(images, 'Risks of images')));
}
