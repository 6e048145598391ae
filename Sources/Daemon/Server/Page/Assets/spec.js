// SPDX-License-Identifier: Apache-2.0
// What a service is, as a form; what a change of it changes; and two changes at once, made one.
import { draw, h, hides } from './dom.js';
import { button, check, choice, field, input, note } from './parts.js';
import { hostText, prose } from './words.js';

let number = 0;
const id = () => (number += 1);
const MIB = 1 << 20;

/** Words of a command line, with quotes as a shell knows them. */
export function split(line) {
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
  if (word !== null) found.push(word);
  return found;
}
export const join = words => (words ?? []).map(word => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(' ');

export const formOf = (spec = {}) => ({
  image: spec.image ?? '', replicas: String(spec.replicas ?? 1), command: join(spec.command), again: false,
  environment: Object.entries(spec.environment ?? {}).sort().map(([name, value]) => ({ id: id(), name, value })),
  ports: (spec.ports ?? []).map(port => ({ id: id(), host: String(port.host_port ?? ''), container: String(port.container_port), protocol: port.protocol, port })),
  mounts: (spec.mounts ?? []).map(mount => ({ id: id(), source: mount.source ?? '', target: mount.target, mount })), mode: spec.update?.mode ?? 'rolling',
  memory: spec.resources?.memory_bytes ? String(+(spec.resources.memory_bytes / MIB).toFixed(2)) : '',
  cpu: spec.resources?.cpu_millis ? String(spec.resources.cpu_millis / 1000) : '',
});

const whole = (text, name, from, to) => {
  const value = Number(text);
  if (!/^\d+$/.test(String(text).trim()) || value < from || value > to) throw new Error(`${name} must be a number from ${from} to ${to}, not \`${text}\`.`);
  return value;
};
const size = (text, name) => {
  if (!String(text).trim()) return undefined;
  const value = Number(text);
  if (!(value > 0)) throw new Error(`${name} must be a number above 0, or empty for no limit.`);
  return value;
};

/** The spec with what the form says; fields the form does not show stay as they are. */
export function specWith(spec, form) {
  const next = structuredClone(spec);
  const image = form.image.trim();
  if (!image) throw new Error('Enter an image, such as `nginx`.');
  // The digest belongs to the image it was sent with.
  if (image !== spec.image || form.again) delete next.image_digest;
  next.image = image;
  if (spec.mode !== 'global') next.replicas = whole(form.replicas, 'Replicas', 0, 1000);
  if (form.command !== join(spec.command)) next.command = form.command.trim() ? split(form.command) : undefined;
  next.environment = {};
  for (const { name, value } of form.environment) {
    if (!name.trim() && !value) continue;
    if (!name.trim() || name.includes('=')) throw new Error('Each environment variable needs a name without `=`.');
    if (Object.hasOwn(next.environment, name.trim())) throw new Error(`Duplicate environment variable \`${name.trim()}\`.`);
    next.environment[name.trim()] = value;
  }
  next.ports = form.ports.filter(row => row.container.trim() || row.host.trim()).map(row => ({
    ...row.port, host_port: row.host.trim() ? whole(row.host, 'The host port', 1, 65_535) : undefined,
    container_port: whole(row.container, 'The container port', 1, 65_535), protocol: row.protocol }));
  next.mounts = form.mounts.filter(row => row.mount.type === 'tmpfs' || row.source.trim() || row.target.trim()).map(({ source, target, mount }) => {
    if (mount.type === 'tmpfs') return mount;
    if (!source.trim() || !target.trim().startsWith('/')) throw new Error('Each volume needs a name and a container path, such as `/data`.');
    return { read_only: false, ...mount, type: source.trim().startsWith('/') ? 'bind' : source.includes(':/') ? 'nfs' : 'volume', source: source.trim(), target: target.trim() };
  });
  if (form.mode !== (spec.update?.mode ?? 'rolling')) {
    const { mode, keep_old_milliseconds: kept, ...rules } = spec.update ?? {};
    next.update = form.mode === 'rolling' ? rules : { ...rules, mode: form.mode };
    if (!Object.keys(next.update).length) delete next.update;
  }
  const memory = size(form.memory, 'Memory'), cpu = size(form.cpu, 'CPU');
  const resources = { ...next.resources, memory_bytes: memory && Math.round(memory * MIB), cpu_millis: cpu && Math.round(cpu * 1000) };
  if (spec.resources || memory || cpu) next.resources = resources;
  return JSON.parse(JSON.stringify(next));
}

const portText = port => `${port.host_address ? `${hostText(port.host_address)}:` : ''}${port.host_port ?? 'any'} → ${port.container_port}/${port.protocol}`;

const mountText = mount => `${mount.source ?? 'tmpfs'} → ${mount.target}${mount.read_only ? ', read-only' : ''}`;
const modes = [['rolling', 'rolling: one replica at a time'], ['blue-green', 'blue-green: start all new replicas, then switch traffic']];

/** `{what, was, is}` for each thing that differs. */
export function changes(old, next) {
  const found = [];
  const add = (what, was, is) => { if (was !== is) found.push({ what, was, is }); };
  add('Image', old.image, next.image);
  if (old.image === next.image && old.image_digest && !next.image_digest) found.push({ what: 'Image', was: 'pinned digest', is: 'latest digest in the registry' });
  add('Replicas', String(old.replicas ?? 1), String(next.replicas ?? 1));
  add('Command', join(old.command) || undefined, join(next.command) || undefined);
  const before = old.environment ?? {}, after = next.environment ?? {};
  for (const name of [...new Set([...Object.keys(before), ...Object.keys(after)])].sort()) add(name, before[name], after[name]);
  const ports = list => (list ?? []).map(portText);
  for (const port of ports(old.ports)) if (!ports(next.ports).includes(port)) found.push({ what: 'Port', was: port });
  for (const port of ports(next.ports)) if (!ports(old.ports).includes(port)) found.push({ what: 'Port', is: port });
  const mounts = list => (list ?? []).map(mountText);
  for (const mount of mounts(old.mounts)) if (!mounts(next.mounts).includes(mount)) found.push({ what: 'Volume', was: mount });
  for (const mount of mounts(next.mounts)) if (!mounts(old.mounts).includes(mount)) found.push({ what: 'Volume', is: mount });
  const mode = spec => modes.find(([id]) => id === (spec.update?.mode ?? 'rolling'))?.[1];
  add('Rollout strategy', mode(old), mode(next));
  const memory = spec => (spec.resources?.memory_bytes ? `${+(spec.resources.memory_bytes / MIB).toFixed(2)} MiB` : 'no limit');
  const cpu = spec => (spec.resources?.cpu_millis ? `${spec.resources.cpu_millis / 1000} cores` : 'no limit');
  add('Memory', memory(old), memory(next));
  add('CPU', cpu(old), cpu(next));
  return found;
}

const isSame = (one, other) => JSON.stringify(one) === JSON.stringify(other);

function mergedFields(base = {}, mine = {}, theirs = {}) {
  const next = { ...theirs };
  for (const name of Object.keys({ ...base, ...mine })) {
    if (isSame(base[name], mine[name])) continue;
    if (mine[name] === undefined) delete next[name]; else next[name] = mine[name];
  }
  return next;
}

/** Rows are the same where `text` says so. */
function mergedRows(text, base = [], mine = [], theirs = []) {
  const has = (rows, row) => rows.some(other => text(other) === text(row));
  return [...theirs.filter(row => has(mine, row) || !has(base, row)), ...mine.filter(row => !has(base, row) && !has(theirs, row))];
}

/** `theirs` with what `mine` changed of `base`. */
export function merged(base, mine, theirs) {
  const next = structuredClone(theirs);
  for (const name of ['image', 'replicas', 'command']) if (!isSame(base[name], mine[name])) next[name] = mine[name];
  if (next.image !== theirs.image) delete next.image_digest;
  for (const name of ['environment', 'resources', 'update']) next[name] = mergedFields(base[name], mine[name], theirs[name]);
  next.ports = mergedRows(portText, base.ports, mine.ports, theirs.ports);
  next.mounts = mergedRows(mountText, base.mounts, mine.mounts, theirs.mounts);
  return next;
}

export const changeList = list => h('ul.changes', { 'data-test': 'changes' }, list.map(({ what, was, is }, at) => h('li', { key: `${what}${at}` }, h('b', what),
  was !== undefined && h('del', was === '' ? 'empty' : was), is !== undefined && h('ins', is === '' ? 'empty' : is))));

const rowTools = (list, row, name) => button(`Remove ${name}`, { icon: 'close', bare: true, kind: 'quiet', onclick: () => { list.splice(list.indexOf(row), 1); draw(); } });
const cell = (row, name, label, props) => h('input', { type: 'text', value: row[name], 'aria-label': label, placeholder: label, spellcheck: 'false', autocomplete: 'off',
  autocapitalize: 'off', oninput: event => { row[name] = event.target.value; draw(); }, ...props });

const variables = form => h('fieldset', h('legend', 'Environment variables'),
  form.environment.map(row => [h('div.pair', { key: row.id },
    cell(row, 'name', 'Name', { class: 'mono', onpaste: event => {
      // A file of variables, put into one field, becomes a row for each.
      const lines = event.clipboardData.getData('text').split(/\r?\n/).map(line => /^\s*(?:export\s+)?([A-Za-z_]\w*)=(.*)$/.exec(line)).filter(Boolean);
      if (!lines.length) return;
      event.preventDefault();
      form.environment.splice(form.environment.indexOf(row), row.name || row.value ? 0 : 1,
        ...lines.map(([, name, value]) => ({ id: id(), name, value: value.replace(/^(["'])(.*)\1$/, '$2') })));
      draw();
    } }), cell(row, 'value', 'Value', { class: 'mono' }), rowTools(form.environment, row, row.name || 'this variable')),
    hides(row.name + row.value) && h('small.marks', { key: `marks-${row.id}`, 'data-test': 'marks' }, 'With hidden characters shown: ', h('code', row.value || row.name))]),
  button('Add variable', { icon: 'plus', kind: 'quiet', 'data-test': 'add-variable', onclick: () => { form.environment.push({ id: id(), name: '', value: '' }); draw(); } }));

const ports = form => h('fieldset', h('legend', 'Ports'),
  form.ports.map(row => h('div.pair.way', { key: row.id },
    cell(row, 'host', 'Host port', { inputmode: 'numeric', title: 'Published on every node; leave empty to assign one automatically' }), h('span.dim', '→'),
    cell(row, 'container', 'Container port', { inputmode: 'numeric' }), choice(row, 'protocol', [['tcp', 'tcp'], ['udp', 'udp']], { 'aria-label': 'Protocol' }),
    rowTools(form.ports, row, 'this port'))),
  button('Publish port', { icon: 'plus', kind: 'quiet', 'data-test': 'add-port', onclick: () => { form.ports.push({ id: id(), host: '', container: '', protocol: 'tcp', port: {} }); draw(); } }));

/** A warning where several replicas write the same files. */
export function sharing(mounts, replicas) {
  const shared = mounts.filter(({ source, type, read_only: isRead }) => source && !isRead && type !== 'tmpfs' && !source.includes(':/') && !source.includes('{replica}'));
  return replicas > 1 && shared.length > 0 && note('warn', h('p', { 'data-test': 'sharing' }, prose(`${replicas} replicas would write to ${shared.map(mount => `\`${mount.source}\``).join(', ')} at the same time, which can corrupt a database.`)),
    h('p.dim', prose('Use one replica, or one volume per replica: `data-{replica}`.')));
}

const volumes = (form, isGlobal) => h('fieldset', h('legend', 'Volumes'),
  !isGlobal && sharing(form.mounts.map(row => ({ ...row.mount, source: row.source.trim() })), Number(form.replicas)),
  form.mounts.filter(row => row.mount.type !== 'tmpfs').map(row => h('div.pair', { key: row.id },
    cell(row, 'source', 'Name', { class: 'mono', 'data-test': 'volume-name', title: 'Created if it does not exist; start with / to mount a path of the node' }), cell(row, 'target', 'Container path', { class: 'mono', 'data-test': 'volume-path' }), rowTools(form.mounts, row, row.source || 'this volume'))),
  button('Add volume', { icon: 'plus', kind: 'quiet', 'data-test': 'add-volume', onclick: () => { form.mounts.push({ id: id(), source: '', target: '', mount: {} }); draw(); } }));

/** @param isNew leaves out what only something that runs can be asked. */
export const editor = (form, { isNew, isGlobal, isJob } = {}) => [
  h('div.fields',
    field('Image', input(form, 'image', { placeholder: 'nginx:1.27', 'data-test': 'image', class: 'mono' })),
    !isGlobal && field(isJob ? 'Copies' : 'Replicas', input(form, 'replicas', { inputmode: 'numeric', 'data-test': 'replicas', class: 'short' }))),
  !isNew && check(form, 'again', 'Pull this tag again'),
  isJob && field('Command', input(form, 'command', { placeholder: "sh -c 'echo hello'", class: 'mono' }), 'Leave empty to use the image\'s default command.'),
  !isJob && ports(form), variables(form), !isJob && volumes(form, isGlobal),
  h('details', h('summary', 'Limits', !isJob && (isGlobal ? ' and command' : ', command and rollout')),
    h('div.fields', field('Memory (MiB)', input(form, 'memory', { inputmode: 'decimal', placeholder: 'no limit', 'data-test': 'memory' })), field('CPU (cores)', input(form, 'cpu', { inputmode: 'decimal', placeholder: 'no limit' }))),
    !isJob && field('Command', input(form, 'command', { class: 'mono' }), 'Leave empty to use the image\'s default command.'),
    !isJob && !isGlobal && field('Rollout strategy', choice(form, 'mode', modes, { 'data-test': 'mode' }))),
];
