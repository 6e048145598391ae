// SPDX-License-Identifier: Apache-2.0
// One replica: its processes, and what can be done to it alone.
import { action, flags, inNamespace } from '../actions/action.js';
import { at, get } from '../base/api.js';
import { h } from '../base/dom.js';
import { keep, need } from '../base/state.js';
import { bytes, plural, prose, span, state, taskState, when } from '../base/words.js';
import { anchor, empty, facts, pageLink, refused, small, waiting } from '../widgets/parts.js';
import { buttons } from '../widgets/views.js';

const signals = [['SIGHUP', 'SIGHUP: reload configuration'], ['SIGUSR1', 'SIGUSR1'], ['SIGUSR2', 'SIGUSR2'], ['SIGINT', 'SIGINT: interrupt'], ['SIGTERM', 'SIGTERM: terminate'], ['SIGKILL', 'SIGKILL: kill immediately']];
const isFrozen = task => ['paused', 'pausing'].includes(task.state);

const freezing = (verb, message) => ({
  test: `${verb}-task`, endpoint: `POST /v1/tasks/{id}/${verb}`, command: (_, task) => [verb, task.id, inNamespace(task)],
  done(task) {
    keep('task', task);
    return message;
  },
});
const pause = action({ ...freezing('pause', 'Replica paused. Its processes are frozen, and it receives no traffic.'), label: 'Pause', icon: 'pause', when: task => task.state === 'running' });
const unpause = action({ ...freezing('unpause', 'Replica resumed.'), label: 'Resume', icon: 'play', kind: 'primary', when: isFrozen });

const kill = action({
  label: 'Send a signal', submit: 'Send', test: 'kill-task', endpoint: 'POST /v1/tasks/{id}/kill', when: task => task.state === 'running',
  fields: { signal: { label: 'Signal', options: signals, value: 'SIGHUP', hint: undefined } },
  loses: (_, { signal }) => signal === 'SIGKILL' && 'The processes end immediately, and their unsaved work is lost. The restart policy decides whether the replica starts again.',
  done: (_, { signal }) => `Sent ${signal}.`, command: ({ signal }, task) => ['kill', task.id, flags({ signal }), inNamespace(task)],
});

export function replicaView(tasks, id) {
  const task = tasks.find(other => other.id === id);
  if (!task) return h('div.pad', empty('This replica is no longer running.'));
  const isPaused = isFrozen(task), isRunning = task.state === 'running';
  const found = isRunning || isPaused ? need(`processes/${id}`, () => get(at('tasks', id, 'processes'), { namespace: task.namespace }), { every: 4000 }) : {};
  return h('div.pad', facts([['State', state(taskState(task))], ['Node', anchor(pageLink('nodes', task.node), task.node)], ['Task ID', h('code', task.id)], task.address && ['Address', h('code', task.address)], ['Release', task.release], ['Started', when(task.started_at)]]),
    h('div.tools', buttons([pause, unpause, kill], task)),
    h('section', { 'data-test': 'processes' }, h('h3', 'Processes'), refused(found.error), (isRunning || isPaused) && !found.value && !found.error && waiting(),
      found.value ? small(['PID', 'User', 'CPU time', 'Memory', 'Command'], found.value.items.map(one => ({ key: one.pid, cells: [one.container_pid, one.user, span(one.cpu_milliseconds / 1000), bytes(one.memory_bytes), h('code', one.command)] })), 'Processes') : !isRunning && !isPaused && h('p.dim', 'No running processes.')),
    task.incidents?.length > 0 && h('section', h('h3', `${plural(task.incidents.length, 'recent crash', 'recent crashes')}`), small(['Time', 'Exit code', 'Reason'], task.incidents.map(incident => ({ key: incident.at, cells: [when(incident.at), incident.exit_code, prose(incident.reason?.message)] })))));
}
