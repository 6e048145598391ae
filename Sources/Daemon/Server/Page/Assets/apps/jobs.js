// SPDX-License-Identifier: Apache-2.0
// Work that ends: jobs, and the schedules that make them.
import { action, addition, appSchema, commandOn, deletion, flags, inChosenNamespace, inNamespace, millisecondsText, ownName } from '../actions/action.js';
import { at, get } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, forget, isRead, keep, keyOf, need, one } from '../base/state.js';
import { ago, jobState, plural, shortImage, span, state, when } from '../base/words.js';
import { namespaceField } from '../data/secrets.js';
import { logView } from '../monitoring/logs.js';
import { anchor, barFill, empty, facts, ICON_ONLY, objectLink, pageLink, proseNote, small, why } from '../widgets/parts.js';
import { linkColumn, table } from '../widgets/table.js';
import { buttons, notFound } from '../widgets/views.js';
import { join, ownHints, serviceFields, serviceFlags, toSpec, valuesOf } from './spec.js';
import { namespaceOf, serviceOptions } from './update.js';

export const jobLink = (job, ...rest) => pageLink('jobs', job.namespace, job.id, ...rest);
export const cronLink = cron => objectLink('schedules', cron);
const idOf = job => `${job.namespace}/${job.id}`;
const isOver = job => !['queued', 'running'].includes(job.state);
/** It is there as long as its model is. */
const isInstallation = job => job.id.endsWith('.install');

// MARK: Actions

const overlaps = [['skip', 'Skip this run'], ['wait', 'Wait for it to finish'], ['replace', 'Replace it']];
const OPTIONS = ['retries', 'retry_pause_milliseconds', 'deadline_milliseconds', 'parallel', 'priority', 'after', 'borrow', 'progress_file'];

const jobFields = ownHints({
  retries: { label: 'Retries', widget: 'integer', placeholder: '0', advanced: true },
  retry_pause_milliseconds: { label: 'Delay before a retry', widget: 'milliseconds', placeholder: '10s', advanced: true },
  deadline_milliseconds: { label: 'Time limit', widget: 'milliseconds', placeholder: 'no limit', advanced: true },
  parallel: { label: 'Copies at a time', widget: 'integer', placeholder: 'all', advanced: true },
  priority: { label: 'Priority', widget: 'integer', placeholder: '0', min: -100, max: 100, advanced: true },
  progress_file: { label: 'File that reports progress', mono: true, short: true, advanced: true },
});

const scheduleFields = ownHints({
  schedule: { label: 'Schedule', mono: true, short: true, required: true, value: '0 3 * * *', hint: 'Minute, hour, day, month and weekday, or `@daily`.' },
  zone: { label: 'Time zone', short: true, free: true, options: Intl.supportedValuesOf('timeZone'), value: Intl.DateTimeFormat().resolvedOptions().timeZone },
  overlap: { label: 'If the last job still runs', short: true, value: 'skip', options: overlaps },
});
const windowField = { window_milliseconds: { label: 'Skip a missed run after', widget: 'milliseconds', placeholder: 'no limit', advanced: true } };

/** Choosing an app opens the form again, with that app's settings. */
const fromField = reopen => ({ label: 'Copy the settings of', hint: 'The job gets the app\'s image, variables, secrets, volumes and networks as they are now.',
  widget: (value, _, props, values, subject) => h('select', { ...props, placeholder: undefined, value: value ?? '', onchange: ({ target }) => {
    const { name, schedule, zone, overlap } = values;
    reopen({ from: target.value || undefined, namespace: namespaceOf(values, subject) }, { name, schedule, zone, overlap });
  } }, [['', 'No app'], ...serviceOptions(values, subject)].map(([option, label]) => h('option', { value: option }, label))) });

const newFields = (subject, example, reopen) => ({ name: { label: 'Name', required: true, short: true, placeholder: example, hint: undefined }, namespace: namespaceField(subject), from: fromField(reopen) });

/** The subject of a new job or schedule may have a `namespace`, and `from` as `APP/SERVICE`. */
async function newValues({ from, namespace } = {}) {
  const [app, service] = from?.split('/') ?? [];
  return { ...valuesOf(from && (await get(at('apps', app, 'job-spec'), { namespace, service })).service), name: undefined, from };
}

const jobOf = (values, name) => ({ ...Object.fromEntries(OPTIONS.map(key => [key, values[key]])), service: toSpec(values, name) });

/** The last words of `job run` and `cron create`. These have no flags that remove a setting of `--from`. */
function jobWords(values, subject) {
  const spec = toSpec(values), changes = serviceFlags(spec, values.base), from = !changes.removed.length && values.from, { set, command } = from ? changes : serviceFlags(spec);
  return [inChosenNamespace(values, subject), flags({ from, retries: values.retries || undefined, 'retry-pause': millisecondsText(values.retry_pause_milliseconds),
    deadline: millisecondsText(values.deadline_milliseconds), parallel: values.parallel, priority: values.priority || undefined, after: values.after, borrow: values.borrow, 'progress-file': values.progress_file }), set, command];
}

const showJob = message => job => {
  keep('job', job);
  location.hash = jobLink(job);
  return `${message} \`${job.id}\`.`;
};

const jobForm = { formTest: 'job-form', wide: true, ...addition, schema: appSchema('service') };
const exampleJob = { name: 'report', image: 'shop:1', command: 'sh -c "echo done"', retries: 2, deadline_milliseconds: 60_000, mounts: [{ source: 'data', target: '/data' }], secrets: [{ name: 'key' }] };

export const runJob = action({
  ...jobForm, label: 'Run a job', submit: 'Run', test: 'run-job', endpoint: 'POST /v1/jobs', values: newValues,
  fields: subject => ({ ...newFields(subject, 'migrate', runJob.open), ...serviceFields({ isJob: true }), ...jobFields,
    after: { label: 'Start after these jobs', add: 'Add job', advanced: true, item: { placeholder: 'job ID' } },
    pull: { label: 'Pull the image', advanced: true, options: [['missing', 'If no node has it'], ['always', 'Always'], ['never', 'Never']] } }),
  body: values => ({ name: values.name, pull: values.pull, spec: jobOf(values, values.name) }), done: showJob('Started'),
  command: (values, subject) => ['job', 'run', values.name, flags({ pull: values.pull }), jobWords(values, subject)], example: { values: exampleJob },
});

const cronForm = {
  ...jobForm, endpoint: 'PUT /v1/crons/{name}',
  body(values, cron) {
    const spec = jobOf(values, values.name ?? cron.name);
    // Each run resolves the tag again.
    if (values.from) delete spec.service.image_digest;
    return { schedule: values.schedule, zone: values.zone, overlap: values.overlap, window_milliseconds: values.window_milliseconds, spec };
  },
  done(cron) {
    keep('cron', cron);
    location.hash = cronLink(cron);
  },
  command: (values, cron) => ['cron', 'create', values.name ?? cron.name, flags({ replace: Boolean(cron?.schedule), schedule: values.schedule, zone: values.zone, overlap: values.overlap,
    window: millisecondsText(values.window_milliseconds) }), jobWords(values, cron)],
};

export const newSchedule = action({ ...cronForm, label: 'New schedule', submit: 'Create', test: 'new-schedule', creates: true, values: newValues, example: { values: exampleJob },
  fields: subject => ({ ...newFields(subject, 'backup', newSchedule.open), ...scheduleFields, ...serviceFields({ isJob: true }), ...jobFields, ...windowField }) });

const appOf = ({ spec: { service } }) => service.labels?.['hivemind.run-of']?.split('/')[0];
const declaration = cron => cron.spec?.service.labels?.['hivemind.declared'] && `The app \`${appOf(cron)}\` declares this schedule. Change it in the app's Compose file, or the declaration replaces your change.`;
const exampleCron = { name: 'report', namespace: 'default', schedule: '@daily', zone: 'UTC', overlap: 'wait', spec: { service: { name: 'report', image: 'shop:1' } } };

const editSchedule = action({
  ...cronForm, label: 'Edit', title: cron => `Edit ${cron.name}`, icon: 'edit', kind: '', test: 'edit-schedule', edits: true, text: declaration,
  fields: { ...scheduleFields, ...serviceFields({ isJob: true }), ...jobFields, ...windowField },
  values: (cron, { spec: { service, ...options }, schedule, zone, overlap, window_milliseconds } = cron) => ({ ...valuesOf(service), ...options, name: cron.name, schedule, zone, overlap, window_milliseconds }),
  example: { subject: exampleCron, current: exampleCron },
});

const byID = (_, job) => ({ name: job.id });
const parameters = { parameters: { label: 'Environment variables for this run', add: 'Add variable', hint: undefined } };

export const cancel = action({
  label: 'Cancel', title: job => `Cancel ${job.id}?`, submit: 'Cancel job', icon: 'stop', test: 'cancel', endpoint: 'POST /v1/jobs/{name}/cancel', path: byID, when: job => !isOver(job),
  loses: job => (isInstallation(job) ? 'The model and its downloaded files are deleted.' : 'The job\'s running tasks are stopped, and their unsaved work is lost. You can run it again from the start.'),
  done(ended, _, job) {
    if (isInstallation(job)) { forget('job', idOf(job)); location.hash = '#/jobs'; } else keep('job', ended);
    return `Cancelled \`${job.id}\`.`;
  },
  command: (_, job) => ['job', 'cancel', job.id, inNamespace(job)],
});

const retrying = { endpoint: 'POST /v1/jobs/{name}/retry', path: byID, done: showJob('Running the job again as'),
  command: (values, job) => ['job', 'retry', job.id, flags({ param: values.parameters }), inNamespace(job)] };
export const retry = action({ ...retrying, label: 'Run again', icon: 'restart', test: 'retry', when: isOver, body: () => undefined });
const retryWith = action({ ...retrying, label: 'Run with changes', submit: 'Run', test: 'retry-with', fields: parameters, when: job => isOver(job) && !isInstallation(job) });

const deleteJob = action({
  ...deletion, title: job => `Delete ${job.id}?`, endpoint: 'DELETE /v1/jobs/{name}', path: byID, when: job => isOver(job) && !isInstallation(job),
  loses: 'The job, its output and its results are deleted.',
  done(_, __, job) {
    forget('job', idOf(job));
    location.hash = '#/jobs';
  },
  command: (_, job) => ['job', 'delete', job.id, inNamespace(job)],
});

const triggering = { endpoint: 'POST /v1/crons/{name}/trigger', done: showJob('Started'),
  command: (values, cron) => ['cron', 'trigger', cron.name, flags({ param: values.parameters }), inNamespace(cron)] };
export const trigger = action({ ...triggering, label: 'Run now', icon: 'play', test: 'trigger', body: () => undefined });
const triggerWith = action({ ...triggering, label: 'Run with changes', submit: 'Run', test: 'trigger-with', fields: parameters });

const pausing = (verb, label, icon) => action({
  label, icon, test: verb, endpoint: `POST /v1/crons/{name}/${verb}`, when: cron => cron.paused === (verb === 'resume'),
  done(cron) {
    keep('cron', cron);
    return `Schedule ${verb}d.`;
  },
  command: commandOn('cron', verb),
});
const pause = pausing('pause', 'Pause', 'pause'), resume = pausing('resume', 'Resume', 'play');

const deleteSchedule = action({
  ...deletion, title: cron => `Delete schedule ${cron.name}?`, endpoint: 'DELETE /v1/crons/{name}', confirm: ownName,
  loses: 'The schedule and its settings are deleted, and it no longer starts jobs. Its past jobs are kept.',
  done(_, __, cron) {
    forget('cron', keyOf(cron));
    location.hash = '#/schedules';
  },
  command: commandOn('cron', 'delete'),
});

// MARK: Views

const listed = (label, texts) => texts?.length > 0 && [label, texts.join(', ')];

function serviceFacts(owner) {
  const { service } = owner.spec, origin = appOf(owner);
  return [['Image', h('code', shortImage(service.image))], service.command && ['Command', h('code', join(service.command))],
    origin && ['Settings of', anchor(pageLink('apps', owner.namespace, origin), origin)],
    listed('Variables', Object.keys(service.environment ?? {}).sort()), listed('Secrets', service.secrets?.map(file => file.name)), listed('Configs', service.configs?.map(file => file.name)),
    listed('Volumes', service.mounts?.map(mount => `${mount.source ?? 'tmpfs'} at ${mount.target}`))];
}

function results(job) {
  if (!isOver(job) || !job.started_at || isInstallation(job)) return null;
  const items = need(`results/${idOf(job)}`, () => get(at('jobs', job.id, 'results'), { namespace: job.namespace })).value?.items.filter(item => item.result) ?? [];
  return items.length > 0 && ['Result', items.slice(0, 20).map(item => h('div', items.length > 1 && `${item.copy}: `, h('code', item.result)))];
}

/** One builder serves the builds of all of a user's apps. */
export const isBuilder = job => Boolean(job.spec.service.labels?.['hivemind.build-cache']);
const appColumn = { id: 'app', name: 'App', width: 'minmax(90px, 1fr)', by: owner => appOf(owner) ?? '~',
  cell: owner => (appOf(owner) ? anchor(pageLink('apps', owner.namespace, appOf(owner)), appOf(owner)) : isBuilder(owner) && h('span.dim', 'image builds')) };
const copies = job => `${job.copies.completed} / ${job.copies.total}`;
const took = job => (job.started_at ? span((new Date(job.ended_at ?? Date.now()) - new Date(job.started_at)) / 1000) : '–');
const bar = job => job.state === 'running' && job.progress !== null && job.progress !== undefined
  && h('span.bar-of', { title: job.progress_text ?? '' }, barFill(job.progress), h('b', `${job.progress} %`));

/** Shows the progress that the job reports, or else the share of its copies that have completed. It spins if a running job has neither. */
function ring(job) {
  const { completed, total } = job.copies, isRunning = job.state === 'running';
  const share = completed || !isRunning ? Math.floor(100 * completed / (total || 1)) : undefined, percent = job.state === 'completed' ? 100 : job.progress ?? share;
  const circle = props => h('circle', { cx: 28, cy: 28, r: 25, pathLength: 100, ...props });
  return h('div.ring', { class: jobState(job).tone, role: 'progressbar', 'aria-label': 'Progress', 'aria-valuenow': percent, 'data-test': 'ring' },
    h('svg', { viewBox: '0 0 56 56', 'aria-hidden': 'true' }, circle(), circle({ class: 'arc', 'stroke-dasharray': `${percent ?? 25} 100` })), percent !== undefined && `${Math.floor(percent)} %`);
}

const card = job => [ring(job), h('div', h('div', h('b', job.id), job.namespace !== 'default' && h('span', ` ${job.namespace}`)),
  h('div', state(jobState(job)), job.copies.total > 1 && h('span', ` · ${copies(job)} copies`)),
  h('span.line', (job.state === 'running' && job.progress_text) || shortImage(job.spec.service.image)),
  h('span', job.started_at && `${took(job)} · `, when(job.created_at)))];

export function jobList() {
  return table({
    id: 'jobs', label: 'Jobs', items: all('job'), isRead: isRead('job'), keyOf: idOf, href: jobLink, card, sort: 'made', down: true,
    words: job => [job.id, job.namespace, appOf(job), job.cron, job.state, job.spec.service.image],
    chips: [{ id: 'run', name: 'Active', fits: job => !isOver(job) }, { id: 'failed', name: 'Failed', fits: job => job.state === 'failed' }],
    columns: [
      linkColumn(jobLink, { name: 'Job', by: job => job.id }),
      appColumn,
      { id: 'state', name: 'State', width: 'minmax(130px, 1fr)', narrow: '120px', by: job => job.state, cell: job => bar(job) || state(jobState(job)) },
      { id: 'copies', name: 'Completed', width: '80px', class: 'number', by: job => job.copies.completed, cell: copies },
      { id: 'cron', name: 'Schedule', width: 'minmax(90px, 1fr)', by: job => job.cron, cell: job => (job.cron ? anchor(cronLink({ namespace: job.namespace, name: job.cron }), job.cron) : '') },
      { id: 'took', name: 'Duration', width: '90px', class: 'number', by: job => new Date(job.ended_at ?? Date.now()) - new Date(job.started_at ?? Date.now()), cell: took },
      { id: 'made', name: 'Created', width: '110px', narrow: '84px', by: job => job.created_at, format: when },
    ],
    tools: runJob.button(), none: empty('No jobs yet. A job runs a command once, such as a migration.', runJob.button()),
  });
}

export function cronList() {
  return table({
    id: 'schedules', label: 'Schedules', items: all('cron'), isRead: isRead('cron'), keyOf, href: cronLink,
    words: cron => [cron.name, cron.namespace, cron.schedule, cron.paused ? 'paused' : ''],
    columns: [
      linkColumn(cronLink),
      appColumn,
      { id: 'when', name: 'Schedule', width: 'minmax(110px, 1fr)', class: 'mono', by: cron => cron.schedule },
      { id: 'next', name: 'Next run', width: '120px', narrow: '90px', by: cron => cron.next_at ?? '~', cell: cron => (cron.paused ? state({ tone: 'idle', word: 'Paused' }) : when(cron.next_at)) },
      { id: 'last', name: 'Last run', width: '130px', narrow: '110px', by: cron => cron.last_state, cell: cron => (cron.last_state ? state(jobState(cron.last_state)) : '') },
    ],
    tools: newSchedule.button(), none: empty('No schedules yet. A schedule runs a job at set times.', newSchedule.button()),
  });
}

export function jobView(namespace, id) {
  const job = one('job', `${namespace}/${id}`);
  if (!job) return notFound('job', 'Job', id);
  return {
    title: job.id, label: `Job ${job.id}`, isFull: Boolean(job.started_at), head: state(jobState(job)),
    tools: [buttons([retry, retryWith, cancel], job), deleteJob.button(job, ICON_ONLY)],
    body: h('div.above', h('div.pad', job.state === 'running' && h('div.progress', { role: 'progressbar', 'aria-valuenow': job.progress ?? undefined, 'aria-valuemax': 100, 'aria-label': 'Progress' },
      barFill(job.progress ?? 0), h('span', job.progress === null || job.progress === undefined ? 'Running' : `${job.progress} %`, job.progress_text && `: ${job.progress_text}`)),
    job.reason && why(job.reason, job.state === 'failed' ? 'bad' : 'idle'),
    facts([['Copies', `${copies(job)} completed`, job.copies.running > 0 && `, ${job.copies.running} running`, job.copies.failed > 0 && `, ${plural(job.copies.failed, 'attempt')} failed`],
      ['Duration', took(job)], ['Created', when(job.created_at)], job.cron && ['Schedule', anchor(cronLink({ namespace, name: job.cron }), job.cron)],
      job.exit_code !== null && ['Exit code', job.exit_code], results(job),
      ...isInstallation(job) ? [['Model', anchor(objectLink('weights', job), job.name)]] : serviceFacts(job)])),
    job.started_at && logView(job.id, { path: `/v1/apps/${encodeURIComponent(job.id)}/logs`, query: { namespace }, isOver: isOver(job) })),
  };
}

export function cronView(namespace, name) {
  const cron = one('cron', `${namespace}/${name}`);
  if (!cron) return notFound('cron', 'Schedule', name);
  const past = all('job').filter(job => job.cron === name && job.namespace === namespace).sort((a, b) => (a.created_at < b.created_at ? 1 : -1)).slice(0, 50);
  return {
    title: name, label: `Schedule ${name}`, head: cron.paused ? state({ tone: 'idle', word: 'Paused' }) : state({ tone: 'good', word: 'Active' }),
    tools: [buttons([trigger, triggerWith, pause, resume, editSchedule], cron), deleteSchedule.button(cron, ICON_ONLY)],
    body: h('div.pad', h('p.lead', cron.paused ? 'The schedule is paused.' : cron.next_at ? `Next run: ${ago(cron.next_at)}.` : 'The schedule has no future runs.'),
      declaration(cron) && proseNote('idle', declaration(cron)),
      facts([['Schedule', h('code', cron.schedule)], ['Time zone', cron.zone], ['If the last job still runs', overlaps.find(([id]) => id === cron.overlap)?.[1]], ...serviceFacts(cron)]),
      h('section', h('h3', 'Jobs'), past.length ? small(['Job', 'State', 'Duration', 'Created'], past.map(job => ({ key: job.id, cells: [anchor(jobLink(job), job.id), state(jobState(job)), took(job), when(job.created_at)] }))) : h('p.dim', 'No jobs yet.'))),
  };
}
