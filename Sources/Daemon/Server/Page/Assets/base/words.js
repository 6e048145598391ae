// SPDX-License-Identifier: Apache-2.0
// Numbers, times and states in plain words.
import { h } from './dom.js';

const numbers = new Intl.NumberFormat('en');
export const count = n => numbers.format(n);
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;

export const capitalised = text => text.charAt(0).toUpperCase() + text.slice(1);

export function bytes(n) {
  if (n === null || n === undefined) return '–';
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let at = 0;
  for (; Math.abs(n) >= 1000 && at < units.length - 1; at += 1) n /= 1024;
  return `${at === 0 || n >= 100 ? Math.round(n) : n.toFixed(1)} ${units[at]}`;
}
export const percent = n => `${n >= 10 || n === 0 ? Math.round(n) : n.toFixed(1)} %`;
export const cores = millis => `${+(millis / 1000).toFixed(2)} ${millis === 1000 ? 'core' : 'cores'}`;

export function span(seconds) {
  const steps = [[86_400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']];
  const at = steps.findIndex(([size]) => seconds >= size);
  if (at < 0) return '0 s';
  const [size, unit] = steps[at], rest = steps[at + 1];
  const whole = Math.floor(seconds / size), left = rest && whole < 10 ? Math.floor((seconds % size) / rest[0]) : 0;
  return left ? `${whole} ${unit} ${left} ${rest[1]}` : `${whole} ${unit}`;
}

const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });
const full = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });
export const moment = time => (time ? full.format(new Date(time)) : '–');

export function ago(time) {
  const seconds = (Date.now() - new Date(time)) / 1000;
  const size = Math.abs(seconds);
  if (size < 10) return 'now';
  if (size > 30 * 86_400) return day.format(new Date(time)) + (size > 300 * 86_400 ? ` ${new Date(time).getFullYear()}` : '');
  const words = size < 60 ? `${Math.floor(size)} s` : size < 3600 ? `${Math.floor(size / 60)} min`
    : size < 86_400 ? `${Math.floor(size / 3600)} h` : plural(Math.floor(size / 86_400), 'day');
  return seconds > 0 ? `${words} ago` : `in ${words}`;
}

/** A time as people say it, with the exact one where the pointer rests. */
export const when = time => (time ? h('time', { datetime: time, title: moment(time) }, ago(time)) : h('span.dim', '–'));

/** Text with `commands` in it. */
export const prose = text => String(text ?? '').split('`').map((part, at) => (at % 2 ? h('code', part) : part.replace(/\d{4}-\d\d-\d\dT[\d:.]{8,12}Z/g, moment)));

const tones = { good: 'healthy', warn: 'warning', bad: 'error', busy: 'in progress', idle: 'inactive' };
/** Its shape says as much as its colour. */
export const dot = tone => h('i.dot', { class: tone, role: 'img', 'aria-label': tones[tone] });
export const plainDot = tone => h('i.dot', { class: tone, 'aria-hidden': 'true' });
export const state = ({ tone, word }) => h('span.state', plainDot(tone), word);

/** The replicas that should be running now: a one-shot service that has completed is not missing. */
export const expected = ({ desired, completed = 0 }) => desired - completed;
export const readyText = replicas => (replicas.completed && !expected(replicas) ? `${replicas.completed} done` : `${replicas.ready} / ${expected(replicas)}`);

export function answering(replicas) {
  const wanted = expected(replicas), { ready, completed } = replicas;
  if (!wanted) return completed ? `${plural(completed, 'replica')} completed` : 'Scaled to 0 replicas';
  return `${count(ready)} of ${plural(wanted, 'replica')} ready${completed ? `, ${count(completed)} completed` : ''}`;
}

export function appState(app) {
  const desired = expected(app.replicas), { ready } = app.replicas;
  if (app.stopped) return { tone: 'idle', word: 'Stopped' };
  if (app.asleep) return { tone: 'idle', word: 'Scaled to zero' };
  switch (app.status) {
    case 'running': return app.warnings?.length ? { tone: 'warn', word: 'Network warning' } : { tone: 'good', word: 'Running' };
    case 'deploying': if (app.reason && app.reason.code !== 'waiting') return { tone: 'warn', word: 'Stalled' };
      return { tone: 'busy', word: 'Deploying' };
    case 'degraded': return desired && !ready ? { tone: 'bad', word: 'Down' } : { tone: 'warn', word: 'Degraded' };
    case 'failed': return { tone: 'bad', word: 'Failed' };
    case 'completed': return { tone: 'idle', word: 'Completed' };
    case 'deleting': return { tone: 'busy', word: 'Deleting' };
    default: return { tone: 'idle', word: app.status };
  }
}
export const needsLook = app => ['warn', 'bad'].includes(appState(app).tone);

export const replicaName = task => `${task.service === task.app ? '' : `${task.service} `}${task.replica ?? task.id.slice(0, 6)}`;

export function taskState(task) {
  if (task.state === 'running') {
    return task.ready ? { tone: 'good', word: 'Ready' }
      : { tone: 'warn', word: task.health === 'unhealthy' ? 'Unhealthy' : 'Not ready' };
  }
  const tone = { failed: 'bad', restarting: 'warn', unknown: 'warn', stopped: 'idle', paused: 'idle' }[task.state] ?? 'busy';
  const word = { pending: 'Pending', preparing: 'Pulling image', starting: 'Starting', restarting: 'Restarting', unknown: 'Unknown',
    stopping: 'Stopping', pausing: 'Pausing', paused: 'Paused', stopped: 'Stopped', failed: 'Failed' }[task.state] ?? task.state;
  return { tone, word };
}

export const jobState = job => ({
  queued: { tone: 'idle', word: 'Queued' }, running: { tone: 'busy', word: 'Running' }, completed: { tone: 'good', word: 'Completed' },
  failed: { tone: 'bad', word: 'Failed' }, cancelled: { tone: 'idle', word: 'Cancelled' },
}[job.state ?? job] ?? { tone: 'idle', word: job.state ?? String(job) });

export function nodeState(node) {
  const word = { ready: 'Ready', suspect: 'Not responding', down: 'Down', drained: 'Drained' }[node.state];
  if (node.state === 'ready' && node.availability === 'cordoned') return { tone: 'idle', word: 'Cordoned' };
  if (node.state === 'ready' && node.obstacles?.length) return { tone: 'warn', word: 'Traffic blocked' };
  return { tone: { ready: 'good', suspect: 'warn', down: 'bad' }[node.state] ?? 'idle', word: word ?? node.state };
}

/** Ways into a container; their entries have its name. */
export const sessions = { exec: 'had an exec session', forward: 'had a port forwarded' };

const backupDeeds = { put: 'was started or changed', delete: 'was turned off', 'show-recovery-code': 'had its recovery code shown', 'confirm-recovery-code': 'had its recovery code confirmed' };

/** What an entry of the timeline tells, after the name of its object. */
export function deed(entry) {
  const { what, kind, actor } = entry;
  if (!actor) {
    return { released: 'finished a rollout', rolled_back: 'was rolled back', down: 'went down', ready: 'is ready again',
      suspect: 'stopped responding', failed: 'failed', completed: 'completed', cancelled: 'was cancelled', running: 'started',
      queued: 'was queued', out_of_memory: 'ran out of memory', 'resized in place': 'was resized in place',
      'resized by a rollout': 'was resized by a rollout', 'resize limited': 'cannot get its recommended size' }[what] ?? what.replaceAll('_', ' ');
  }
  if (what === 'refused') return 'was denied';
  if (kind === 'snapshot' && !entry.name && Object.hasOwn(backupDeeds, what.replaceAll('_', '-'))) return backupDeeds[what.replaceAll('_', '-')];
  return sessions[kind] ?? sessions[what] ?? { put: kind === 'app' ? 'was deployed' : 'was saved', create: 'was created', delete: 'was deleted', change: 'was changed',
    scale: 'was scaled', restart: 'was restarted', stop: 'was stopped', start: 'was started', rollback: 'was rolled back',
    cancel: 'was cancelled', retry: 'was retried', trigger: 'was triggered', pause: 'was paused', resume: 'was resumed',
    unpause: 'was resumed', kill: 'received a signal', signal: 'received a signal', pull: 'was pulled', push: 'was pushed',
    tag: 'was tagged', import: 'was imported', rename: 'was renamed', clone: 'was cloned', move: 'was moved',
    backup: 'was backed up', backups: 'was backed up', restore: 'was restored', prune: 'was pruned',
    rotate: 'had its keys rotated', renew: 'was renewed', test: 'was tested', verify: 'was verified', autoscale: 'had its autoscaling changed',
    autosize: 'had its vertical autoscaling changed', failover: kind === 'app' ? 'got a new primary after a failure' : 'failed over to its standby', switchover: 'got a new primary',
    label: 'had its labels changed', connect: 'was connected', disconnect: 'was disconnected', login: 'logged in', deploy: 'was deployed', build: 'was built', sync: 'was synchronised', run: 'was run', scan: 'was scanned', refresh: 'was refreshed', link: 'was linked', unlink: 'was unlinked',
    'set-source': 'had its git source changed', 'plan-source': 'had its git source checked', 'delete-source': 'was disconnected from git', 'read-project': 'had its Compose file read',
    'put-file': 'had a file written', 'delete-file': 'had a file deleted', 'delete-data': 'had its data deleted', 'end-backups': 'is no longer backed up', 'take-over': 'was taken over',
  }[what] ?? `(${what.replaceAll(/[_-]/g, ' ')})`;
}
export const deedTone = entry => ({ failed: 'bad', down: 'bad', out_of_memory: 'bad', rolled_back: 'warn', suspect: 'warn',
  released: 'good', ready: 'good', completed: 'good' }[entry.what] ?? 'idle');

/** As it stands in front of a port. */
export const hostText = address => (address.includes(':') ? `[${address}]` : address);

/** `registry/team/app:1.2@sha256:…` as it is told apart: without the digest. */
export const shortImage = image => String(image ?? '').replace(/@sha256:([0-9a-f]{8})[0-9a-f]*$/, '@$1…').replace(/^docker\.io\/(library\/)?/, '');

export const findService = (app, name) => app.services.find(service => service.name === name);

/** The distinct images of an app's services, its main one first. */
export const imagesOf = app => [...new Set([app.image, ...app.services.map(service => service.image)])];
