// SPDX-License-Identifier: Apache-2.0
// Copies of a volume: made now or by a schedule, and put back.
import { ask, at, get } from './api.js';
import { draw, h } from './dom.js';
import { askFirst, attempt, button, check, facts, field, input, note, open, refused, small, tell, why } from './parts.js';
import { follow } from './shell.js';
import { keep, may, need, one, renew } from './state.js';
import { bytes, prose, when } from './words.js';

const key = volume => `backups/${volume.namespace}/${volume.name}`;
const STOP_LIMIT = 60_000;
/** What is under way, by volume. */
const underWay = new Map();
/** Why the last one here came to nothing, and files that were made here, until the list of the cluster has them. */
const faults = new Map(), made = new Map();

/** Shows how far it is; a line that is a number has the bytes so far. */
async function work(volume, word, path, body) {
  let rest = '', last;
  const say = text => {
    const lines = (rest + text).split('\n');
    rest = lines.pop();
    for (const line of lines.filter(Boolean)) {
      last = line;
      underWay.set(key(volume), `${word}${/^\d+$/.test(line) ? `, ${bytes(Number(line))} so far` : ''}…`);
    }
    draw();
  };
  underWay.set(key(volume), `${word}…`);
  faults.delete(key(volume));
  draw();
  try {
    await follow(path, { query: { namespace: volume.namespace }, body }, say);
    return last;
  } catch (error) {
    if (error.status !== 409) faults.set(key(volume), error);
    throw error;
  } finally {
    underWay.delete(key(volume));
    renew(key(volume));
    renew(`volume/${volume.namespace}/${volume.name}`);
    renew(`files/${volume.namespace}/${volume.name}`);
  }
}

const places = 'A directory on the volume\'s node (preferably on another disk), `s3://BUCKET/PREFIX`, or `restic:` followed by a repository.';
const isBucket = form => form.directory.trim().startsWith('s3://'), isRepository = form => form.directory.trim().startsWith('restic:');
/** A password has to have a name to be kept under. */
const isPlace = form => form.directory.trim() && !(isRepository(form) && form.password && !form.credentials.trim());

/** Where to, and what opens it. A password that was typed is a secret from then on, and forgotten here. */
async function target(volume, form) {
  const directory = form.directory.trim(), credentials = form.credentials.trim();
  if (isRepository(form) && form.password) {
    await ask('PUT', at('secrets', credentials), { query: { namespace: volume.namespace }, headers: { 'If-None-Match': '*' }, body: { data: form.password } });
    form.password = '';
  }
  const bucket = credentials && (isBucket(form) ? { credentials, endpoint: form.endpoint.trim() || undefined } : isRepository(form) ? { credentials } : undefined);
  return { directory, bucket: bucket || undefined, creates: (isRepository(form) && form.creates) || undefined };
}
const place = form => [field('Destination', input(form, 'directory', { autofocus: true, placeholder: '/mnt/backup', class: 'mono', 'data-test': 'directory' }), places),
  isBucket(form) && h('div.fields', field('Secret with the access keys', input(form, 'credentials', { placeholder: 'backup-keys' })), field('S3 endpoint', input(form, 'endpoint', { placeholder: "Amazon S3" }))),
  isRepository(form) && [h('div.fields', field('Secret with the password', input(form, 'credentials', { placeholder: 'restic-key' })),
    field('Password (creates the secret)', input(form, 'password', { type: 'password', autocomplete: 'off', 'data-test': 'repository-password' }))),
  h('p.dim', 'A password that you enter is stored in that secret and never shown again. Keep a copy: the backups cannot be read without it.'),
  check(form, 'creates', 'Create the repository if it does not exist')]];
const placeOf = rule => ({ directory: rule?.directory ?? '', credentials: rule?.bucket?.credentials ?? '', endpoint: rule?.bucket?.endpoint ?? '', password: '', creates: false });

const backUp = (volume, rule) => open({
  title: `Back up ${volume.name}`, action: 'Back up', test: 'backup-form', form: placeOf(rule), ready: isPlace, body: place,
  submit: async form => {
    const order = await target(volume, form);
    attempt(key(volume), async () => {
      const { file, reason } = JSON.parse(await work(volume, 'Backing up', at('volumes', volume, 'backups'), order));
      made.set(key(volume), [file, ...(made.get(key(volume)) ?? [])]);
      if (reason) throw Object.assign(new Error(reason.message), { hint: reason.hint });
    }, `Backed up \`${volume.name}\`.`);
  },
});

const schedule = (volume, rule) => open({
  title: `Schedule backups of ${volume.name}`, test: 'backup-rule-form', ready: form => isPlace(form) && form.schedule.trim(),
  form: { ...placeOf(rule), schedule: rule?.schedule ?? '0 3 * * *', keep: String(rule?.keep ?? 7) },
  body: form => [place(form), h('div.fields', field('Schedule', input(form, 'schedule', { class: 'mono' }), 'Cron format: `0 3 * * *` is every day at 03:00.'), field('Backups to keep', input(form, 'keep', { inputmode: 'numeric' }), 'Older backups are deleted.'))],
  submit: async form => {
    const order = await target(volume, form);
    const saved = await ask('PUT', at('volumes', volume, 'backups'), { query: { namespace: volume.namespace }, body: { ...rule, ...order, schedule: form.schedule.trim(), keep: Number(form.keep) || undefined } });
    // Another target adds a schedule, and this form changes one.
    if (rule && !saved.replaced) await ask('DELETE', at('volumes', volume, 'backups'), { query: { namespace: volume.namespace, to: rule.directory } });
    renew(key(volume));
    tell(`Backup schedule of \`${volume.name}\` saved.`);
  },
});

/** Apps that write there stop meanwhile, and start again whatever comes of it. */
async function putBack(volume, file) {
  const query = { namespace: volume.namespace }, stopped = [];
  try {
    for (const name of volume.used_by) {
      if (one('app', `${volume.namespace}/${name}`)?.stopped) continue;
      stopped.push(name);
      keep('app', await ask('POST', at('apps', name, 'stop'), { query }));
    }
    const end = Date.now() + STOP_LIMIT;
    for (;;) {
      try {
        return await work(volume, 'Restoring', at('volumes', volume, 'restore'), { from: file.path });
      } catch (error) {
        // Its last replica is still ending.
        if (error.status !== 409 || !stopped.length || Date.now() > end) throw error;
        await new Promise(done => setTimeout(done, 1000));
      }
    }
  } finally {
    for (const name of stopped) keep('app', await ask('POST', at('apps', name, 'start'), { query }));
  }
}

const restore = (volume, file) => askFirst({
  title: `Restore ${volume.name}?`, action: 'Restore', kind: 'danger',
  text: `All files in the volume will be replaced with those in \`${file.path.split('/').at(-1)}\`.${volume.used_by.length ? ` ${volume.used_by.map(name => `\`${name}\``).join(', ')} will be stopped during the restore.` : ''}`,
  run: () => { attempt(key(volume), () => putBack(volume, file), `Restored \`${volume.name}\` from the backup.`); },
});

/** A part of the volume's view. */
export function backups(volume) {
  const found = need(key(volume), () => get(at('volumes', volume, 'backups'), { namespace: volume.namespace, look: true, consistency: 'local' }).catch(error => { if (error.status !== 404) throw error; return { files: [] }; }), { every: 30_000 });
  const { rule: first, files: known = [], reason, faults: silent = [], next_at: next, last_at: last } = found.value ?? {}, files = [...(made.get(key(volume)) ?? []).filter(file => !known.some(other => other.path === file.path)), ...known], now = underWay.get(key(volume)), canAct = may('operator') && !now;
  // Only `cluster backup` changes the cluster's schedule, which comes last.
  const rule = first?.bucket?.cluster ? undefined : first;
  return h('section', { 'data-test': 'backups' }, h('header.split', h('h3', 'Backups'), canAct && h('div.tools', button(rule ? 'Edit schedule' : 'Schedule backups', { kind: 'quiet', 'data-test': 'schedule-backups', onclick: () => schedule(volume, rule) }), button('Back up now', { icon: 'save', 'data-test': 'back-up', onclick: () => backUp(volume, rule) }))),
    now && note('busy', h('p', { role: 'status' }, now)), refused(found.error), refused(faults.get(key(volume))), why(reason, 'bad'), silent.map(fault => why(fault)),
    first && facts([[rule ? 'Schedule' : 'Cluster schedule', h('code', first.schedule)], ['Destination', h('code', first.directory)], next && ['Next backup', when(next)], last && ['Last backup', when(last)]]),
    (found.value?.schedules ?? []).slice(1).map(other => [why(other.reason, 'bad'), facts([[other.rule.bucket?.cluster ? 'Cluster schedule' : 'Schedule', h('code', other.rule.schedule)], ['Destination', h('code', other.rule.directory)], other.next_at && ['Next backup', when(other.next_at)], other.last_at && ['Last backup', when(other.last_at)]])]),
    files.length ? small(['Created', 'File', 'Size', ''], files.map(file => ({ key: file.path, cells: [when(file.at), [h('code', file.path), file.node && h('small', file.node)], bytes(file.bytes), canAct && button('Restore', { kind: 'quiet', 'data-test': 'restore', onclick: () => restore(volume, file) })] })), { label: 'Backups' })
      : found.value && h('p.dim', prose('No backups found. Store backups on another disk so that they survive a disk failure.')));
}
