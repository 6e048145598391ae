// SPDX-License-Identifier: Apache-2.0
// One replica: its processes, and what can be done to it alone.
import { ask, at, get } from './api.js';
import { h } from './dom.js';
import { attempt, button, choice, empty, facts, refused, small, waiting } from './parts.js';
import { keep, may, need } from './state.js';
import { bytes, plural, prose, span, state, taskState, when } from './words.js';

const signals = [['SIGHUP', 'SIGHUP: reload configuration'], ['SIGUSR1', 'SIGUSR1'], ['SIGUSR2', 'SIGUSR2'], ['SIGINT', 'SIGINT: interrupt'], ['SIGTERM', 'SIGTERM: terminate'], ['SIGKILL', 'SIGKILL: kill immediately']];
const wanted = { signal: 'SIGHUP' };

const post = (task, verb, done, body) => attempt(`task/${task.id}`, async () => {
  const answer = await ask('POST', at('tasks', task.id, verb), { query: { namespace: task.namespace }, body });
  if (answer) keep('task', answer);
}, done);

export const replicaName = task => `${task.service === task.app ? '' : `${task.service} `}${task.replica ?? task.id.slice(0, 6)}`;

export function replicaView(tasks, id) {
  const task = tasks.find(other => other.id === id);
  if (!task) return h('div.pad', empty('This replica is no longer running.'));
  const isPaused = ['paused', 'pausing'].includes(task.state), isRunning = task.state === 'running', busy = `task/${id}`;
  const found = isRunning || isPaused ? need(`processes/${id}`, () => get(at('tasks', id, 'processes'), { namespace: task.namespace }), { every: 4000 }) : {};
  return h('div.pad', facts([['State', state(taskState(task))], ['Node', h('a', { href: `#/nodes/${encodeURIComponent(task.node)}` }, task.node)], ['Task ID', h('code', task.id)], task.address && ['Address', h('code', task.address)], ['Release', task.release], ['Started', when(task.started_at)]]),
    may('operator') && (isRunning || isPaused) && h('div.tools', isPaused ? button('Resume', { icon: 'play', kind: 'primary', busy, 'data-test': 'unpause-task', onclick: () => post(task, 'unpause', 'Replica resumed.') }) : button('Pause', { icon: 'pause', busy, title: 'Freeze the replica\'s processes and send it no traffic', 'data-test': 'pause-task', onclick: () => post(task, 'pause', 'Replica paused. It receives no traffic.') }),
      isRunning && [choice(wanted, 'signal', signals, { 'aria-label': 'Signal' }), button('Send', { busy, 'data-test': 'kill-task', onclick: () => post(task, 'kill', `Sent ${wanted.signal}.`, { signal: wanted.signal }) })]),
    h('section', { 'data-test': 'processes' }, h('h3', 'Processes'), refused(found.error), (isRunning || isPaused) && !found.value && !found.error && waiting(),
      found.value ? small(['PID', 'User', 'CPU time', 'Memory', 'Command'], found.value.items.map(one => ({ key: one.pid, cells: [one.container_pid, one.user, span(one.cpu_milliseconds / 1000), bytes(one.memory_bytes), h('code', one.command)] })), { label: 'Processes' }) : !isRunning && !isPaused && h('p.dim', 'No running processes.')),
    task.incidents?.length > 0 && h('section', h('h3', `${plural(task.incidents.length, 'recent crash', 'recent crashes')}`), small(['Time', 'Exit code', 'Reason'], task.incidents.map(incident => ({ key: incident.at, cells: [when(incident.at), incident.exit_code, prose(incident.reason?.message)] })))));
}
