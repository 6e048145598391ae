// SPDX-License-Identifier: Apache-2.0
// The form fields of a service, for apps and jobs, and the CLI flags that are equivalent to them.
import { coresText, flags, quote, sizeText } from '../actions/action.js';
import { hostText } from '../base/words.js';

/** Words of a command line, with quotes as a shell knows them. */
function split(line) {
  const found = [];
  let word = null, quote = '';
  for (let at = 0; at < line.length; at += 1) {
    const mark = line[at];
    if (quote) {
      if (mark === quote) quote = '';
      else if (mark === '\\' && quote === '"' && '"\\$`'.includes(line[at + 1])) word += line[at += 1];
      else word += mark;
    } else if (mark === '"' || mark === "'") { quote = mark; word ??= ''; }
    else if (mark === '\\' && at + 1 < line.length) word = (word ?? '') + line[at += 1];
    else if (/\s/.test(mark)) { if (word !== null) found.push(word); word = null; }
    else word = (word ?? '') + mark;
  }
  if (quote) throw new Error(`The quote ${quote} is not closed.`);
  if (word !== null) found.push(word);
  return found;
}
export const join = words => (words ?? []).map(quote).join(' ');

const sorted = value => (value?.constructor === Object ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value);
export const isSame = (one, other) => JSON.stringify(one, (_, value) => sorted(value)) === JSON.stringify(other, (_, value) => sorted(value));

/** The schema's descriptions speak of the API's units and names, so these fields have only their own hints. */
export const ownHints = fields => Object.fromEntries(Object.entries(fields).map(([key, field]) => [key, field && { hint: undefined, ...typeof field === 'string' ? { label: field } : field }]));
const rowsOf = fields => ({ fields: ownHints(Object.fromEntries(Object.entries(fields).map(([key, field]) => [key, { short: true, ...field }]))) });
const commandLine = { widget: 'text', mono: true, check: line => void split(line) };

export const secretFields = {
  variable: { label: 'Environment variable', mono: true, placeholder: 'such as DB_PASSWORD' },
  target: { label: 'Or as a file', mono: true, placeholder: '/run/secrets/NAME', when: row => !row.variable },
};
export const configFields = { target: { label: 'Path in the container', mono: true, required: true, placeholder: '/etc/app.conf' } };

const mountTypes = [['volume', 'Volume'], ['bind', 'Path on the node'], ['nfs', 'NFS export'], ['tmpfs', 'Memory (tmpfs)']];
const probes = [['http', 'HTTP request'], ['tcp', 'TCP connection'], ['command', 'Command'], ['disabled', 'None']];
const probeOf = health => ['disabled', 'http', 'tcp', 'grpc', 'command'].find(kind => health?.[kind]);

/** For `schema: appSchema('service')`. `valuesOf` gives their initial values, and `toSpec` reads them. */
export const serviceFields = ({ isJob, isGlobal } = {}) => ownHints({
  image: { label: 'Image', placeholder: 'nginx:1.27', mono: true, short: true },
  replicas: !isGlobal && { label: isJob ? 'Copies' : 'Replicas', placeholder: '1' },
  again: !isJob && { label: 'Pull this tag again', widget: 'check', when: values => values.base?.image_digest && values.image === values.base.image },
  command: { ...commandLine, label: 'Command', test: 'command-line', placeholder: 'the image\'s command', advanced: !isJob },
  environment: { label: 'Environment variables', widget: 'map', add: 'Add variable', item: { mono: true } },
  secrets: { label: 'Secrets', add: 'Add secret', item: rowsOf({ name: { label: 'Secret', pick: 'secret' }, ...secretFields }) },
  configs: { label: 'Configs', add: 'Add config', item: rowsOf({ name: { label: 'Config', pick: 'config' }, ...configFields }) },
  mounts: { label: 'Volumes', add: 'Add volume', item: rowsOf({
    type: { label: 'Type', options: mountTypes, value: 'volume' },
    source: { label: 'Name or path', pick: 'volume', free: true, required: true, placeholder: 'data', when: row => row.type !== 'tmpfs' },
    target: { label: 'Path in the container', mono: true, placeholder: '/data' }, read_only: { label: 'Read-only', short: false } }) },
  ports: !isJob && { label: 'Published ports', add: 'Publish port', item: rowsOf({
    host_port: { label: 'Port on the nodes', placeholder: 'automatic' }, container_port: { label: 'Container port' },
    protocol: { label: 'Protocol', options: [['tcp', 'TCP'], ['udp', 'UDP']], value: 'tcp' } }) },
  ...Object.fromEntries(Object.entries({
    'resources.memory_bytes': { label: 'Memory limit', placeholder: 'no limit', test: 'memory' }, 'resources.cpu_millis': { label: 'CPU limit', placeholder: 'no limit', test: 'cpu' },
    'resources.reserved_memory_bytes': { label: 'Reserved memory', placeholder: 'none' }, 'resources.reserved_cpu_millis': { label: 'Reserved CPU', placeholder: 'none' },
    user: { label: 'User', placeholder: 'the image\'s user', short: true }, working_directory: { label: 'Working directory', mono: true, short: true },
    ...!isJob && {
      probe: { label: 'Health check', options: probes, placeholder: 'The image\'s check', errorOf: 'health' },
      'health.http.path': { label: 'Path', required: true, placeholder: '/healthz', short: true, when: values => values.probe === 'http' },
      'health.http.port': { label: 'Port', placeholder: 'the first published port', when: values => values.probe === 'http' },
      'health.tcp.port': { label: 'Port', required: true, when: values => values.probe === 'tcp' },
      'health.command': { ...commandLine, label: 'Command', required: true, when: values => values.probe === 'command' },
      'health.interval': { label: 'Interval', placeholder: '10s', widget: 'text', short: true, when: values => values.probe && values.probe !== 'disabled' },
      'update.mode': !isGlobal && { label: 'Rollout strategy', test: 'mode', placeholder: 'Default (rolling)',
        options: [['rolling', 'Rolling: one replica at a time'], ['blue-green', 'Blue-green: start all, then switch']] },
    },
    'placement.constraints': { label: 'Placement constraints', add: 'Add constraint', item: { placeholder: 'node.labels.zone == eu', mono: true } },
  }).map(([key, field]) => [key, field && { ...field, advanced: true }])),
});

const checkLine = command => (typeof command === 'string' ? command : join(command));

/** `base` carries the settings that have no field. */
export const valuesOf = (spec = {}) => ({ ...spec, base: spec, environment: sorted(spec.environment), command: join(spec.command) || undefined, probe: probeOf(spec.health),
  health: spec.health && { ...spec.health, command: checkLine(spec.health.command) || undefined } });

function healthOf({ probe, health = {}, base: { health: old } }) {
  if (!probe) return probeOf(old) ? undefined : old;
  if (probe === 'disabled') return { disabled: true };
  const { http, tcp, grpc, command, disabled, ...timing } = health;
  return { ...timing, [probe]: probe === 'command' && command === checkLine(old?.command) ? old.command : health[probe] };
}

/** The spec that the values of `serviceFields` describe. */
export function toSpec(values, name = values.base.name) {
  const { base } = values, spec = { ...base, name, health: healthOf(values) };
  for (const key of ['image', 'replicas', 'environment', 'ports', 'mounts', 'resources', 'user', 'working_directory', 'update', 'placement']) spec[key] = values[key];
  if (values.command !== join(base.command)) spec.command = values.command && split(values.command);
  if (base.update?.mode === 'blue-green' && spec.update?.mode !== 'blue-green') spec.update = { ...spec.update, keep_old_milliseconds: undefined };
  // The digest pins the image that it was resolved for, and a version pins one secret or config.
  if (values.image !== base.image || values.again) Object.assign(spec, { image_digest: undefined, image_owner: undefined });
  for (const kind of ['secrets', 'configs']) {
    spec[kind] = values[kind]?.map(file => (base[kind]?.some(old => old.name === file.name && old.version === file.version) ? file : { ...file, version: undefined }));
  }
  return JSON.parse(JSON.stringify(spec));
}

// MARK: Flags

const udp = port => (port.protocol === 'udp' ? '/udp' : '');
const pairs = map => Object.entries(map ?? {}).map(([name, value]) => [name, `${name}=${value}`]);
const fileTexts = files => (files ?? []).map(({ name, variable, target }) => [variable ?? target ?? name, variable ? `${name}:env:${variable}` : target ? `${name}:${target}` : name]);

/** By flag: `[the word that removes an entry, the word that sets it]` for each entry. */
const entries = spec => ({
  env: pairs(spec.environment), secret: fileTexts(spec.secrets), config: fileTexts(spec.configs),
  volume: (spec.mounts ?? []).filter(mount => mount.type !== 'tmpfs').map(mount => [mount.target, `${mount.source}:${mount.target}${mount.read_only ? ':ro' : ''}`]),
  tmpfs: (spec.mounts ?? []).filter(mount => mount.type === 'tmpfs').map(mount => [mount.target, mount.target]),
  port: (spec.ports ?? []).map(port => [`${port.host_port ?? port.container_port}${udp(port)}`,
    `${port.host_address ? `${hostText(port.host_address)}:${port.host_port ?? ''}:` : port.host_port ? `${port.host_port}:` : ''}${port.container_port}${udp(port)}`]),
  constraint: (spec.placement?.constraints ?? []).map(text => [text, text]),
});

const settings = ({ resources = {}, ...spec }) => ({
  memory: sizeText(resources.memory_bytes), cpu: coresText(resources.cpu_millis), 'reserve-memory': sizeText(resources.reserved_memory_bytes),
  'reserve-cpu': coresText(resources.reserved_cpu_millis), user: spec.user, workdir: spec.working_directory,
});

const healthFlags = ({ disabled, http, tcp, command, interval } = {}) => ({
  'no-healthcheck': disabled, 'health-http': http && `${http.port ? `:${http.port}` : ''}${http.path}`, 'health-tcp': tcp?.port, 'health-cmd': checkLine(command), 'health-interval': interval });

/** `set` has the flags that turn `old` into `spec`, `removed` those that only `app update` accepts, and `command` the last words. */
export function serviceFlags(spec, old = {}) {
  const before = entries(old), was = settings(old), isNew = key => !isSame(spec[key], old[key]);
  const set = { image: (isNew('image') || isNew('image_digest')) && spec.image, replicas: isNew('replicas') && spec.replicas }, removed = { reset: [] };
  for (const [flag, list] of Object.entries(entries(spec))) {
    const removal = `${flag === 'tmpfs' ? 'volume' : flag}-rm`;
    set[flag] = list.filter(([, text]) => !before[flag].some(([, other]) => other === text)).map(([, text]) => text);
    removed[removal] = [...removed[removal] ?? [], ...before[flag].filter(([key]) => !list.some(([other]) => other === key)).map(([key]) => key)];
  }
  for (const [flag, value] of Object.entries(settings(spec))) if (value !== was[flag]) { if (value) set[flag] = value; else removed.reset.push(flag); }
  for (const key of ['health', 'command']) if (old[key] && !spec[key]) removed.reset.push(key);
  if (spec.update?.mode !== old.update?.mode) set['update-mode'] = spec.update?.mode ?? 'rolling';
  return { set: flags({ ...set, ...isNew('health') && healthFlags(spec.health) }), removed: flags(removed), command: isNew('command') && spec.command && ['--', spec.command] };
}
