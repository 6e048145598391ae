// SPDX-License-Identifier: Apache-2.0
// The machines: how they are, what runs there, and how more of them come.
import { ask, at, get } from './api.js';
import { findingCard } from './timeline.js';
import { appLink } from './apps.js';
import { nodeCharts } from './chart.js';
import { discovery } from './discovery.js';
import { h } from './dom.js';
import { askDelete, askFirst, attempt, button, choice, copyable, empty, facts, field, input, note, open, overtaken, small, tell, waiting } from './parts.js';
import { profile } from './profile.js';
import { all, forget, isRead, keep, known, may, mayAll, need, one, renew, tasks } from './state.js';
import { table } from './table.js';
import { bytes, cores, nodeState, percent, plural, prose, state, taskState, when } from './words.js';

export const nodeLink = node => `#/nodes/${encodeURIComponent(node.name ?? node)}`;

const change = async (node, body) => {
  keep('node', await ask('PATCH', at('nodes', node), { body }));
  renew('why/node');
};
const turns = { active: 'accepts replicas again.', cordoned: 'is cordoned. Its running replicas stay.', drained: 'is draining.' };
const turn = async (node, availability) => {
  const before = node.availability;
  await change(node, { availability });
  const undo = async () => {
    const now = await get(at('nodes', node));
    if (now.availability !== availability) throw overtaken(node.name);
    await turn(now, before);
  };
  tell({ text: `\`${node.name}\` ${turns[availability]}`, ...(before !== availability && { action: 'Undo', run: () => attempt(`node/${node.name}`, undo) }) });
};
const cordon = node => attempt(`node/${node.name}`, () => turn(node, 'cordoned'));
export const activate = node => attempt(`node/${node.name}`, () => turn(node, 'active'));
export const drain = node => {
  const here = tasks().on.get(node.name)?.length ?? 0;
  askFirst({ title: `Drain ${node.name}?`, action: 'Drain', kind: 'danger', text: `${plural(here, 'replica')} will move to other nodes that have capacity. Replicas that use a volume on this node cannot move and wait for it.`,
    run: () => turn(node, 'drained') });
};

/** Shows first what would move. */
const rebalance = () => attempt('rebalance', async () => {
  const { moves, under_way: moving } = await get('/v1/rebalance', { consistency: 'local' });
  if (!moves.length) return tell(moving ? `${plural(moving, 'replica')} ${moving === 1 ? 'is' : 'are'} already moving.` : 'The replicas are already balanced.');
  open({ title: `Move ${plural(moves.length, 'replica')}?`, action: 'Move', wide: true, test: 'rebalance-form',
    body: () => small(['App', 'From', 'To', 'Reason'], moves.slice(0, 200).map(move => ({ key: move.task, cells: [move.service === move.app ? move.app : `${move.app}/${move.service}`, move.from, move.to, prose(move.why)] })), { label: 'Replicas to move' }),
    submit: async () => { await ask('POST', '/v1/rebalance'); tell('Moving the replicas, one at a time.'); } });
});

/** Names the data that only this node has in full. */
const remove = node => attempt(`remove/${node.name}`, async () => {
  const { items } = await get('/v1/risks', { node: node.name });
  const losses = items.filter(item => item.if_node_dies.amount !== 'nothing').map(item => ` Of ${item.kind} \`${item.name}\`, you lose ${item.if_node_dies.text}.`);
  askDelete({ what: 'node', name: node.name, text: `The node is permanently removed from the cluster. If it still runs replicas, drain it first.${losses.join('')}`, run: async () => {
    await ask('DELETE', at('nodes', node));
    forget('node', node.name);
    location.hash = '#/nodes';
  } });
});

const lead = node => askFirst({ title: `Make ${node.name} the leader?`, action: 'Make leader', text: 'Changes are delayed briefly. Apps keep running.', run: async () => {
  const { leader } = await ask('POST', '/v1/cluster/transfer-leader', { body: { to: node.name } });
  tell(`\`${leader}\` is now the leader.`);
} });

export const addNode = () => open({
  title: 'Add a node', action: 'Create join command', test: 'join-form', form: { role: '', ttl: '24h', uses: '1' },
  body: form => [h('p', 'Install Hivemind on the new machine, then run the join command on it.'), h('div.fields',
    field('Valid for', choice(form, 'ttl', [['1h', '1 hour'], ['24h', '1 day'], ['7d', '1 week']])),
    field('Number of machines', choice(form, 'uses', [['1', '1'], ['5', '5'], ['', 'unlimited']])),
    field('Role', choice(form, 'role', [['', 'automatic'], ['voter', 'voter'], ['observer', 'observer (only runs apps)']])))],
  submit: async form => {
    const token = await ask('POST', '/v1/cluster/tokens', { body: { role: form.role || undefined, ttl: form.ttl, uses: form.uses ? Number(form.uses) : undefined } });
    renew('join-tokens');
    return () => [h('p', 'Run this on the new machine, with its own IP address as ADDRESS:'), copyable(`sudo hivemind cluster join ${token.token} --advertise ADDRESS`, 'join-line'),
      note('warn', h('p', 'This command is shown only once. Anyone who has it can join the cluster until ', when(token.expires_at), '.'))];
  },
});

const used = (part, whole, text) => h('span.bar-of', { class: part / whole > 0.9 ? 'full' : '', title: text }, h('i', { style: { width: `${Math.min(100, whole ? part / whole * 100 : 0)}%` } }), h('b', text));

const nodeNow = node => known.use?.[node.name] ?? {};

/** What it uses now where that is measured, else what is set aside. */
export function load(node) {
  const now = nodeNow(node), { capacity, allocated } = node;
  return {
    cpu: now.cpu_percent === undefined ? used(allocated.cpu_millis, capacity.cpu_millis, `${cores(allocated.cpu_millis)} reserved`) : used(now.cpu_percent, capacity.cpu_millis / 10, percent(now.cpu_percent / (capacity.cpu_millis / 1000 || 1))),
    memory: used(now.memory_bytes ?? allocated.memory_bytes, capacity.memory_bytes, now.memory_bytes === undefined ? `${bytes(allocated.memory_bytes)} reserved` : bytes(now.memory_bytes)),
  };
}

const part = node => (node.leader ? 'leader' : { voter: 'voter', standby: 'standby', observer: 'observer' }[node.role] ?? node.role);

export const nodeList = () => table({
  id: 'nodes', label: 'Nodes', items: all('node'), isRead: isRead('node'), keyOf: node => node.name, href: nodeLink,
  words: node => [node.name, node.address, node.state, node.role, ...Object.entries(node.labels).map(pair => pair.join('='))],
  chips: [{ id: '', name: 'All' }, { id: 'look', name: 'Needs attention', fits: node => ['warn', 'bad'].includes(nodeState(node).tone) }],
  columns: [
    { id: 'name', name: 'Name', width: 'minmax(120px, 1.5fr)', narrow: 'minmax(0, 1fr)', by: node => node.name, cell: node => h('a', { href: nodeLink(node) }, node.name) },
    { id: 'state', name: 'State', width: '160px', narrow: '130px', by: node => node.state, cell: node => state(nodeState(node)) },
    { id: 'tasks', name: 'Replicas', width: '80px', narrow: '64px', class: 'number', by: node => tasks().on.get(node.name)?.length ?? 0, cell: node => tasks().on.get(node.name)?.length ?? 0 },
    { id: 'cpu', name: 'CPU', width: 'minmax(90px, 1fr)', by: node => nodeNow(node).cpu_percent ?? node.allocated.cpu_millis, cell: node => load(node).cpu },
    { id: 'memory', name: 'Memory', width: 'minmax(90px, 1fr)', by: node => nodeNow(node).memory_bytes ?? node.allocated.memory_bytes, cell: node => load(node).memory },
    { id: 'role', name: 'Role', width: '90px', by: node => part(node), cell: part },
    { id: 'address', name: 'Address', width: '130px', class: 'mono', by: node => node.address, cell: node => node.address },
  ],
  tools: [mayAll('operator') && all('node').length > 1 && button('Rebalance', { busy: 'rebalance', 'data-test': 'rebalance', onclick: rebalance }), may('admin') && button('Add a node', { icon: 'plus', kind: 'primary', 'data-test': 'add-node', onclick: addNode })],
});

/** Without a value it goes. */
const label = async (node, key, value = null) => {
  const before = node.labels[key] ?? null;
  await change(node, { labels: { [key]: value } });
  const text = value === null ? `Removed label \`${key}\` from \`${node.name}\`.` : `Set label \`${key}\` on \`${node.name}\`.`;
  const undo = async () => {
    const now = await get(at('nodes', node));
    if ((now.labels[key] ?? null) !== value) throw overtaken(key);
    await label(now, key, before);
  };
  tell({ text, ...(before !== value && { action: 'Undo', run: () => attempt(`label/${key}`, undo) }) });
};
const labels = node => open({
  title: `Labels of ${node.name}`, form: { name: '', value: '' }, action: 'Set', test: 'label-form',
  body: form => [h('p.dim', 'Apps can select nodes by label with placement constraints.'), h('div.fields', field('Name', input(form, 'name', { autofocus: true, placeholder: 'zone', 'data-test': 'name' })), field('Value', input(form, 'value', { placeholder: 'eu-1', 'data-test': 'value' })))],
  submit: form => label(node, form.name.trim(), form.value.trim()),
});

export function nodeView(name) {
  const node = one('node', name);
  if (!node) return { title: name, body: isRead('node') ? empty(`Node \`${name}\` was not found.`) : waiting() };
  const here = tasks().on.get(name) ?? [], member = known.cluster?.members.find(other => other.name === name);
  const held = need(`why/node/${name}`, () => get(at('why/node', node)), { every: 10_000 }).value?.findings ?? [];
  const isOut = node.availability !== 'active';
  return {
    title: name, label: `Node ${name}`, head: state(nodeState(node)),
    tools: mayAll('operator') && [isOut && button('Uncordon', { icon: 'play', kind: 'primary', busy: `node/${name}`, 'data-test': 'uncordon', onclick: () => activate(node) }),
      !isOut && button('Cordon', { icon: 'pause', title: 'Place no new replicas on this node; running replicas stay', busy: `node/${name}`, 'data-test': 'cordon', onclick: () => cordon(node) }),
      button('Drain', { icon: 'leave', title: 'Move all replicas to other nodes', 'data-test': 'drain', onclick: () => drain(node) }),
      may('admin') && button('Profile', { title: 'Record CPU and memory profiles of the daemon', 'data-test': 'profile', onclick: () => profile(node) }),
      may('admin') && all('node').length > 1 && button('Remove', { icon: 'delete', bare: true, kind: 'quiet', busy: `remove/${name}`, 'data-test': 'remove-node', onclick: () => remove(node) })],
    body: h('div.pad', held.slice(0, 6).map(finding => findingCard(finding)), member?.refusal && note('bad', h('p', member.refusal)),
      h('section', h('h3', 'Resource usage'), nodeCharts(node)),
      h('section', h('h3', `Replicas (${here.length})`), here.length ? small(['App', 'Replica', 'State', 'Started'], here.slice(0, 300).map(task => ({ key: task.id, cells: [
        h('a', { href: appLink({ name: task.app, namespace: task.namespace }) }, task.app), `${task.service === task.app ? '' : `${task.service} `}${task.replica ?? task.id.slice(0, 6)}`, state(taskState(task)), when(task.started_at)] }))) : h('p.dim', 'No replicas.')),
      h('section', h('header.split', h('h3', 'Labels'), mayAll('operator') && button('Add', { icon: 'plus', kind: 'quiet', 'data-test': 'add-label', onclick: () => labels(node) })),
        h('div.tags', Object.entries(node.labels).map(([key, value]) => h('span.tag', { key }, h('b', key), value && `: ${value}`, mayAll('operator') && button(`Remove ${key}`, { icon: 'close', bare: true, kind: 'quiet', onclick: () => attempt(`label/${key}`, () => label(node, key)) }))),
          (node.taints ?? []).map(taint => h('span.tag.warn', { key: `taint-${taint}`, title: 'Taint: only apps that tolerate it run on this node' }, taint)), !Object.keys(node.labels).length && !node.taints?.length && h('span.dim', 'None'))),
      discovery(node),
      h('section', h('h3', 'Details'), facts([['Address', h('code', node.address)], ['Role', part(node), may('admin') && node.role === 'voter' && !node.leader && [' ', button('Make leader', { kind: 'quiet', 'data-test': 'lead', onclick: () => lead(node) })]], ['Container subnet', h('code', node.subnet)], ['Capacity', `${cores(node.capacity.cpu_millis)}, ${bytes(node.capacity.memory_bytes)}`],
        ['Version', node.version], node.runtime && ['Runtime', Object.values(node.runtime).filter(value => typeof value === 'string').join(' ')], member?.lag > 0 && ['Replication lag', plural(member.lag, 'entry', 'entries')]]))),
  };
}
