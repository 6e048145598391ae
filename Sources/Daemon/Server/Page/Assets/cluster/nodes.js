// SPDX-License-Identifier: Apache-2.0
// The nodes: their list, and the view of one.
import { action, ownName } from '../actions/action.js';
import { at, get } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, forget, isRead, keep, keyOf, known, need, one, tasks } from '../base/state.js';
import { bytes, cores, nodeState, plural, prose, replicaName, state, taskState, when } from '../base/words.js';
import { volumeLink } from '../data/files.js';
import { move } from '../data/volumes.js';
import { ownerLink } from '../monitoring/overview.js';
import { findingCard } from '../monitoring/timeline.js';
import { nodeCharts } from '../widgets/chart.js';
import { anchor, attempt, facts, headerBar, ICON_ONLY, note, overtaken, proseNote, refused, small, waiting } from '../widgets/parts.js';
import { linkColumn, table } from '../widgets/table.js';
import { buttons, notFound, section } from '../widgets/views.js';
import { discovery } from './discovery.js';
import { addNode, nodeTabs } from './membership.js';
import { profile } from './profile.js';
import { load, nodeLink, nodeNow } from './usage.js';

const patching = { endpoint: 'PATCH /v1/nodes/{id}', renew: 'why/node', done: node => keep('node', node) };
const hasOthers = () => all('node').length > 1;

/** An undo must not overwrite another user's later change. */
const undo = (node, isUnchanged, run) => ({ action: 'Undo', run: () => attempt(`undo/${node.name}`, async () => {
  if (!isUnchanged(await get(at('nodes', node)))) throw overtaken(node.name);
  await run();
}) });

const availability = (value, verb, text) => ({ ...patching, test: verb, body: () => ({ availability: value }), command: (_, node) => ['node', verb, node.name],
  done(node, _, before) {
    keep('node', node);
    const back = { active: activate, cordoned: cordon, drained: drain }[before.availability];
    return { text: `\`${node.name}\` ${text}`, ...before.availability !== value && undo(node, now => now.availability === value, () => back.run(node)) };
  } });

export const activate = action({ ...availability('active', 'uncordon', 'accepts replicas again.'), label: 'Uncordon', icon: 'play', kind: 'primary', when: node => node.availability !== 'active' });
const cordon = action({ ...availability('cordoned', 'cordon', 'is cordoned. Its running replicas stay.'), label: 'Cordon', icon: 'pause', when: node => node.availability === 'active' });
export const drain = action({
  ...availability('drained', 'drain', 'is draining.'), label: 'Drain', icon: 'leave', title: node => `Drain ${node.name}?`, when: node => node.availability !== 'drained',
  loses: node => `${plural(tasks().on.get(node.name)?.length ?? 0, 'replica')} will move to other nodes that have capacity. A replica that uses a volume on this node stays until you move the volume.`,
});

const addLabel = action({
  ...patching, label: 'Add label', icon: 'plus', kind: 'quiet', title: node => `Set a label on ${node.name}`, submit: 'Set', test: 'add-label', formTest: 'label-form',
  text: 'Apps can select nodes by label with placement constraints.',
  fields: { key: { label: 'Name', required: true, short: true, placeholder: 'zone', test: 'name', errorOf: 'labels' }, value: { label: 'Value', short: true, placeholder: 'eu-1' } },
  body: ({ key, value = '' }) => ({ labels: { [key]: value } }), command: ({ key, value = '' }, node) => ['node', 'label', node.name, `${key}=${value}`],
});

// The subject of a removal is the node with the `key` of a label or taint.
const removing = { ...patching, label: ({ key }) => `Remove ${key}`, icon: 'close', kind: 'quiet', example: { subject: { name: 'beta', key: 'gpu' } } };
const removeLabel = action({
  ...removing, test: 'remove-label', body: (_, { key }) => ({ labels: { [key]: null } }), command: (_, node) => ['node', 'label', node.name, `${node.key}-`],
  done(node, _, { key, labels }) {
    keep('node', node);
    return { text: `Removed label \`${key}\` from \`${node.name}\`.`, ...undo(node, now => !(key in now.labels), () => addLabel.run(node, { key, value: labels[key] })) };
  },
});

const addTaint = action({
  ...patching, label: 'Add taint', icon: 'plus', kind: 'quiet', title: node => `Add a taint to ${node.name}`, submit: 'Add', test: 'add-taint', text: 'Only apps that tolerate the taint are placed on this node.',
  fields: { taint: { label: 'Taint', required: true, placeholder: 'gpu', errorOf: 'add_taints' } }, body: ({ taint }) => ({ add_taints: [taint] }), command: (values, node) => ['node', 'taint', node.name, values.taint],
});
const removeTaint = action({ ...removing, test: 'remove-taint', body: (_, { key }) => ({ remove_taints: [key] }), command: (_, node) => ['node', 'taint', node.name, `${node.key}-`] });

const setRole = action({
  ...patching, label: 'Change', kind: 'quiet', title: node => `Role of ${node.name}`, test: 'set-role', when: () => known.me.role === 'admin' && hasOthers(),
  fields: { role: { label: 'Role', required: true, hint: '', options: [['auto', 'Let the cluster choose'], ['voter', 'Voter'], ['observer', 'Observer (never votes)']] } }, command: (values, node) => ['node', 'role', node.name, values.role],
});

const addressesOf = values => (values.addresses ?? '').split(/[\s,]+/).filter(Boolean);

const setPublicAddress = action({
  ...patching, label: 'Change', kind: 'quiet', title: node => `Public address of ${node.name}`, test: 'set-public-address', when: () => known.me.role === 'admin',
  fields: { addresses: { label: 'IP addresses', mono: true, placeholder: 'automatic', hint: 'For DNS records and links. Separate an IPv4 and an IPv6 address with a space.' } },
  body: values => ({ public_addresses: addressesOf(values) }),
  command: (values, node) => ['node', 'set-public-address', node.name, ...addressesOf(values).length ? addressesOf(values) : ['--auto']],
});

const lead = action({
  label: 'Make leader', kind: 'quiet', title: node => `Make ${node.name} the leader?`, test: 'lead', endpoint: 'POST /v1/cluster/transfer-leader', when: node => node.role === 'voter' && !node.leader,
  text: 'Changes are delayed briefly. Apps keep running.', body: (_, node) => ({ to: node.name }), done: ({ leader }) => `\`${leader}\` is now the leader.`, command: (_, node) => ['cluster', 'transfer-leader', node.name],
});

/** The data that only this node has in full. */
function losses(_, node) {
  const { value, error } = need(`risks/${node.name}`, () => get('/v1/risks', { node: node.name }), { every: 5000 });
  return value ? value.items.filter(item => item.if_node_dies.amount !== 'nothing').map(item => proseNote('warn', `Of ${item.kind} \`${item.name}\`, you lose ${item.if_node_dies.text}.`)) : refused(error) || waiting();
}

export const remove = action({
  label: 'Remove', icon: 'delete', title: node => `Remove node ${node.name}?`, test: 'remove-node', endpoint: 'DELETE /v1/nodes/{id}', when: hasOthers, view: losses, confirm: ownName,
  loses: node => `The node is permanently removed from the cluster. ${node.state === 'down' ? 'The data that only it has cannot return.' : 'If it still runs replicas, drain it first.'}`,
  done: (_, __, node) => { forget('node', node.name); location.hash = '#/nodes'; }, command: (_, node) => ['node', 'rm', node.name],
});

const rebalance = action({
  label: 'Rebalance', title: 'Rebalance the replicas', submit: 'Move', wide: true, test: 'rebalance', formTest: 'rebalance-form', endpoint: 'POST /v1/rebalance', when: () => hasOthers() && !known.me.namespace,
  run: (_, __, request) => (request.isDryRun ? get('/v1/rebalance', { consistency: 'local' }) : request()),
  preview: ({ moves, under_way: moving }) => (moves.length
    ? small(['App', 'From', 'To', 'Reason'], moves.slice(0, 200).map(step => ({ key: step.task, cells: [step.service === step.app ? step.app : `${step.app}/${step.service}`, step.from, step.to, prose(step.why)] })), 'Replicas to move')
    : h('p', moving ? `${plural(moving, 'replica is', 'replicas are')} already moving.` : 'The replicas are already balanced.')),
  done: ({ moves }) => moves.length > 0 && 'Moving the replicas, one at a time.', command: () => ['app', 'rebalance'],
});

const part = node => (node.leader ? 'leader' : node.role);

export const nodeList = () => [nodeTabs('nodes'), table({
  id: 'nodes', label: 'Nodes', items: all('node'), isRead: isRead('node'), keyOf, href: nodeLink,
  words: node => [node.name, node.address, node.public_address ?? '', node.state, node.role, ...Object.entries(node.labels).map(pair => pair.join('='))],
  chips: [{ id: 'look', name: 'Needs attention', fits: node => ['warn', 'bad'].includes(nodeState(node).tone) }],
  columns: [
    linkColumn(nodeLink, { width: 'minmax(120px, 1.5fr)' }),
    { id: 'state', name: 'State', width: '160px', narrow: '130px', by: node => node.state, cell: node => state(nodeState(node)) },
    { id: 'tasks', name: 'Replicas', width: '80px', narrow: '64px', class: 'number', by: node => tasks().on.get(node.name)?.length ?? 0 },
    { id: 'cpu', name: 'CPU', width: 'minmax(90px, 1fr)', by: node => nodeNow(node).cpu_percent ?? node.allocated.cpu_millis, cell: node => load(node).cpu },
    { id: 'memory', name: 'Memory', width: 'minmax(90px, 1fr)', by: node => nodeNow(node).memory_bytes ?? node.allocated.memory_bytes, cell: node => load(node).memory },
    { id: 'role', name: 'Role', width: '90px', by: part },
    { id: 'address', name: 'Address', width: '130px', class: 'mono', by: node => node.address },
  ],
  tools: buttons([rebalance, addNode]),
})];

const tags = node => h('div.tags',
  Object.entries(node.labels).map(([key, value]) => h('span.tag', { key }, h('b', key), value && `: ${value}`, removeLabel.button({ ...node, key }, { bare: true }))),
  (node.taints ?? []).map(key => h('span.tag.warn', { key: `taint-${key}`, title: 'Taint: only apps that tolerate it run on this node' }, key, removeTaint.button({ ...node, key }, { bare: true }))),
  !Object.keys(node.labels).length && !node.taints?.length && h('span.dim', 'None'));

export function nodeView(name) {
  const node = one('node', name);
  if (!node) return notFound('node', 'Node', name);
  const here = tasks().on.get(name) ?? [], member = known.cluster?.members.find(other => other.name === name), volumes = all('volume').filter(volume => volume.node === name);
  // A node's findings and metrics cover all namespaces.
  const seesAll = !known.me.namespace, held = (seesAll && need(`why/node/${name}`, () => get(at('why/node', node)), { every: 10_000 }).value?.findings) || [];
  return {
    title: name, label: `Node ${name}`, head: state(nodeState(node)), tools: [buttons([activate, cordon, drain, profile], node), remove.button(node, ICON_ONLY)],
    body: h('div.pad', held.slice(0, 6).map(finding => findingCard(finding)), member?.refusal && note('bad', h('p', member.refusal)),
      seesAll && h('section', h('h3', 'Resource usage'), nodeCharts(node)),
      h('section', h('h3', `Replicas (${here.length})`), here.length ? small(['App', 'Replica', 'State', 'Started'], here.slice(0, 300).map(task => ({ key: task.id, cells: [
        anchor(ownerLink(task), task.app), replicaName(task), state(taskState(task)), when(task.started_at)] }))) : h('p.dim', 'No replicas.')),
      volumes.length > 0 && section({ title: 'Volumes', heading: 'h3', items: volumes.slice(0, 300), rowActions: [move],
        columns: [['Name', volume => anchor(volumeLink(volume), volume.name)], ['Used by', volume => volume.used_by.join(', ') || h('span.dim', 'none')]] }),
      h('section', { 'data-test': 'labels' }, headerBar(h('h3', 'Labels and taints'), buttons([addLabel, addTaint], node)), tags(node)),
      discovery(node),
      h('section', h('h3', 'Details'), facts([['Address', h('code', node.address)],
        ['Public address', node.public_addresses ? h('code', node.public_addresses.join(', ')) : h('span.dim', 'unknown'), ' ', buttons([setPublicAddress], node)],
        node.private_peers && ['Private network to', node.private_peers.join(', ')], ['Role', part(node), ' ', buttons([setRole, lead], node)], ['Container subnet', h('code', node.subnet)], ['Capacity', `${cores(node.capacity.cpu_millis)}, ${bytes(node.capacity.memory_bytes)}`],
        ['Version', node.version], node.runtime && ['Runtime', Object.values(node.runtime).filter(value => typeof value === 'string').join(' ')], member?.lag > 0 && ['Replication lag', plural(member.lag, 'entry', 'entries')]]))),
  };
}
