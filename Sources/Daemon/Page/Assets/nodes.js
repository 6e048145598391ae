// SPDX-License-Identifier: Apache-2.0
// The machines: how they are, what runs there, and how more of them come.
import { ask, at, get } from './api.js';
import { appLink } from './apps.js';
import { nodeCharts } from './chart.js';
import { h } from './dom.js';
import { askDelete, askFirst, attempt, button, choice, copyable, empty, facts, field, input, note, open, overtaken, small, tell, waiting, why } from './parts.js';
import { all, forget, isRead, keep, known, may, mayAll, need, one, renew, tasks } from './state.js';
import { table } from './table.js';
import { bytes, cores, nodeState, percent, plural, prose, state, taskState, when } from './words.js';

export const nodeLink = node => `#/nodes/${encodeURIComponent(node.name ?? node)}`;

const change = async (node, body) => {
  keep('node', await ask('PATCH', at('nodes', node), { body }));
  renew('why/node');
};
const turns = { active: 'takes replicas again.', cordoned: 'takes no new replicas. What runs there stays.', drained: 'is being emptied.' };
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
  askFirst({ title: `Drain ${node.name}?`, action: 'Drain', kind: 'danger', text: `${plural(here, 'replica')} ${here === 1 ? 'moves' : 'move'} to other nodes, as far as they have room. What uses a volume of this node waits until it is back.`,
    run: () => turn(node, 'drained') });
};

/** Shows first what would move. */
const rebalance = () => attempt('rebalance', async () => {
  const { moves, under_way: moving } = await get('/v1/rebalance', { consistency: 'local' });
  if (!moves.length) return tell(moving ? `${plural(moving, 'replica')} ${moving === 1 ? 'is' : 'are'} on the way already.` : 'Replicas are well spread: none would move.');
  open({ title: `Move ${plural(moves.length, 'replica')}?`, action: 'Move', wide: true, test: 'rebalance-form',
    body: () => small(['App', 'From', 'To', 'Why'], moves.slice(0, 200).map(move => ({ key: move.task, cells: [move.service === move.app ? move.app : `${move.app}/${move.service}`, move.from, move.to, prose(move.why)] })), { label: 'What moves' }),
    submit: async () => { await ask('POST', '/v1/rebalance'); tell('They move, one after the other.'); } });
});

const lead = node => askFirst({ title: `Let ${node.name} lead?`, action: 'Let it lead', text: 'Changes wait for a moment, and what runs goes on.', run: async () => {
  const { leader } = await ask('POST', '/v1/cluster/transfer-leader', { body: { to: node.name } });
  tell(`\`${leader}\` leads now.`);
} });

export const addNode = () => open({
  title: 'Add a node', action: 'Make a join line', test: 'join-form', form: { role: '', ttl: '24h', uses: '1' },
  body: form => [h('p', 'Install Hivemind on the machine, then run one line there.'), h('div.fields',
    field('Good for', choice(form, 'ttl', [['1h', 'an hour'], ['24h', 'a day'], ['7d', 'a week']])),
    field('Machines', choice(form, 'uses', [['1', 'one'], ['5', 'five'], ['', 'any number']])),
    field('Its part', choice(form, 'role', [['', 'as the cluster needs it'], ['voter', 'votes'], ['observer', 'only runs apps']])))],
  submit: async form => {
    const token = await ask('POST', '/v1/cluster/tokens', { body: { role: form.role || undefined, ttl: form.ttl, uses: form.uses ? Number(form.uses) : undefined } });
    renew('join-tokens');
    return () => [h('p', 'On the new machine, with its own address:'), copyable(`sudo hivemind cluster join ${token.token} --advertise ADDRESS`, 'join-line'),
      note('warn', h('p', 'It is shown this once. Whoever has it can join until ', when(token.expires_at), '.'))];
  },
});

const used = (part, whole, text) => h('span.bar-of', { class: part / whole > 0.9 ? 'full' : '', title: text }, h('i', { style: { width: `${Math.min(100, whole ? part / whole * 100 : 0)}%` } }), h('b', text));

const nodeNow = node => known.use?.[node.name] ?? {};

/** What it uses now where that is measured, else what is set aside. */
export function load(node) {
  const now = nodeNow(node), { capacity, allocated } = node;
  return {
    cpu: now.cpu_percent === undefined ? used(allocated.cpu_millis, capacity.cpu_millis, `${cores(allocated.cpu_millis)} set aside`) : used(now.cpu_percent, capacity.cpu_millis / 10, percent(now.cpu_percent / (capacity.cpu_millis / 1000 || 1))),
    memory: used(now.memory_bytes ?? allocated.memory_bytes, capacity.memory_bytes, now.memory_bytes === undefined ? `${bytes(allocated.memory_bytes)} set aside` : bytes(now.memory_bytes)),
  };
}

const part = node => (node.leader ? 'leads' : { voter: 'votes', standby: 'learns', observer: 'runs apps' }[node.role] ?? node.role);

export const nodeList = () => table({
  id: 'nodes', label: 'Nodes', items: all('node'), isRead: isRead('node'), keyOf: node => node.name, href: nodeLink,
  words: node => [node.name, node.address, node.state, node.role, ...Object.entries(node.labels).map(pair => pair.join('='))],
  chips: [{ id: '', name: 'All' }, { id: 'look', name: 'Need a look', fits: node => ['warn', 'bad'].includes(nodeState(node).tone) }],
  columns: [
    { id: 'name', name: 'Name', width: 'minmax(120px, 1.5fr)', narrow: 'minmax(0, 1fr)', by: node => node.name, cell: node => h('a', { href: nodeLink(node) }, node.name) },
    { id: 'state', name: 'State', width: '160px', narrow: '130px', by: node => node.state, cell: node => state(nodeState(node)) },
    { id: 'tasks', name: 'Replicas', width: '80px', narrow: '64px', class: 'number', by: node => tasks().on.get(node.name)?.length ?? 0, cell: node => tasks().on.get(node.name)?.length ?? 0 },
    { id: 'cpu', name: 'CPU', width: 'minmax(90px, 1fr)', by: node => nodeNow(node).cpu_percent ?? node.allocated.cpu_millis, cell: node => load(node).cpu },
    { id: 'memory', name: 'Memory', width: 'minmax(90px, 1fr)', by: node => nodeNow(node).memory_bytes ?? node.allocated.memory_bytes, cell: node => load(node).memory },
    { id: 'role', name: 'Its part', width: '90px', by: node => part(node), cell: part },
    { id: 'address', name: 'Address', width: '130px', class: 'mono', by: node => node.address, cell: node => node.address },
  ],
  tools: [mayAll('operator') && all('node').length > 1 && button('Spread replicas anew', { busy: 'rebalance', 'data-test': 'rebalance', onclick: rebalance }), may('admin') && button('Add a node', { icon: 'plus', kind: 'primary', 'data-test': 'add-node', onclick: addNode })],
});

/** Without a value it goes. */
const label = async (node, key, value = null) => {
  const before = node.labels[key] ?? null;
  await change(node, { labels: { [key]: value } });
  const text = value === null ? `\`${node.name}\` has no label \`${key}\` any more.` : `\`${node.name}\` has the label \`${key}\`.`;
  const undo = async () => {
    const now = await get(at('nodes', node));
    if ((now.labels[key] ?? null) !== value) throw overtaken(key);
    await label(now, key, before);
  };
  tell({ text, ...(before !== value && { action: 'Undo', run: () => attempt(`label/${key}`, undo) }) });
};
const labels = node => open({
  title: `Labels of ${node.name}`, form: { name: '', value: '' }, action: 'Set', test: 'label-form',
  body: form => [h('p.dim', 'Apps can ask for nodes by their labels.'), h('div.fields', field('Name', input(form, 'name', { autofocus: true, placeholder: 'zone', 'data-test': 'name' })), field('Value', input(form, 'value', { placeholder: 'eu-1', 'data-test': 'value' })))],
  submit: form => label(node, form.name.trim(), form.value.trim()),
});

export function nodeView(name) {
  const node = one('node', name);
  if (!node) return { title: name, body: isRead('node') ? empty(`There is no node \`${name}\`.`) : waiting() };
  const here = tasks().on.get(name) ?? [], member = known.cluster?.members.find(other => other.name === name);
  const held = need(`why/node/${name}`, () => get(at('why/node', node)), { every: 10_000 }).value?.items.find(item => item.reason)?.reason;
  const isOut = node.availability !== 'active';
  return {
    title: name, label: `Node ${name}`, head: state(nodeState(node)),
    tools: mayAll('operator') && [isOut && button('Take replicas', { icon: 'play', kind: 'primary', busy: `node/${name}`, 'data-test': 'uncordon', onclick: () => activate(node) }),
      !isOut && button('Cordon', { icon: 'pause', title: 'No new replicas; what runs stays', busy: `node/${name}`, 'data-test': 'cordon', onclick: () => cordon(node) }),
      button('Drain', { icon: 'leave', title: 'Move everything to other nodes', 'data-test': 'drain', onclick: () => drain(node) }),
      may('admin') && all('node').length > 1 && button('Remove', { icon: 'delete', bare: true, kind: 'quiet', onclick: () => askDelete({ what: 'node', name, text: 'It leaves the cluster for good. Drain it first where it still runs something.', run: async () => {
        await ask('DELETE', at('nodes', node));
        forget('node', name);
        location.hash = '#/nodes';
      } }) })],
    body: h('div.pad', held && why({ ...held, message: `This node ${held.message}.` }, isOut ? 'idle' : 'warn'), (node.obstacles ?? []).map(reason => why(reason)), member?.refusal && note('bad', h('p', member.refusal)),
      h('section', h('h3', 'Use'), nodeCharts(node)),
      h('section', h('h3', `What runs here, ${here.length}`), here.length ? small(['App', 'Replica', 'State', 'Since'], here.slice(0, 300).map(task => ({ key: task.id, cells: [
        h('a', { href: appLink({ name: task.app, namespace: task.namespace }) }, task.app), `${task.service === task.app ? '' : `${task.service} `}${task.replica ?? task.id.slice(0, 6)}`, state(taskState(task)), when(task.started_at)] }))) : h('p.dim', 'Nothing.')),
      h('section', h('header.split', h('h3', 'Labels'), mayAll('operator') && button('Add', { icon: 'plus', kind: 'quiet', 'data-test': 'add-label', onclick: () => labels(node) })),
        h('div.tags', Object.entries(node.labels).map(([key, value]) => h('span.tag', { key }, h('b', key), value && `: ${value}`, mayAll('operator') && button(`Remove ${key}`, { icon: 'close', bare: true, kind: 'quiet', onclick: () => attempt(`label/${key}`, () => label(node, key)) }))),
          (node.taints ?? []).map(taint => h('span.tag.warn', { key: `taint-${taint}`, title: 'Apps that do not tolerate it stay away' }, taint)), !Object.keys(node.labels).length && !node.taints?.length && h('span.dim', 'None'))),
      h('section', h('h3', 'About'), facts([['Address', h('code', node.address)], ['Its part', part(node), may('admin') && node.role === 'voter' && !node.leader && [' ', button('Let it lead', { kind: 'quiet', 'data-test': 'lead', onclick: () => lead(node) })]], ['Containers', h('code', node.subnet)], ['Size', `${cores(node.capacity.cpu_millis)}, ${bytes(node.capacity.memory_bytes)}`],
        ['Version', node.version], node.runtime && ['Runtime', Object.values(node.runtime).filter(value => typeof value === 'string').join(' ')], member?.lag > 0 && ['Behind the leader', plural(member.lag, 'entry', 'entries')]]))),
  };
}
