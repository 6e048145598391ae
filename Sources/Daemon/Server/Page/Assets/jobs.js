// SPDX-License-Identifier: Apache-2.0
// Work that ends: jobs, and the schedules that make them.
import { ask, at, get, once, refuseKnown } from './api.js';
import { h } from './dom.js';
import { logView } from './logs.js';
import { askDelete, askFirst, attempt, button, choice, empty, facts, field, input, open, small, tabs, tell, waiting, why } from './parts.js';
import { editor, formOf, join, specWith } from './spec.js';
import { all, forget, isRead, keep, known, may, one } from './state.js';
import { table } from './table.js';
import { ago, jobState, plural, shortImage, span, state, when } from './words.js';

export const jobLink = (job, ...rest) => `#/jobs/${[job.namespace, job.id, ...rest].map(encodeURIComponent).join('/')}`;
export const cronLink = cron => `#/schedules/${encodeURIComponent(cron.namespace)}/${encodeURIComponent(cron.name)}`;
const idOf = job => `${job.namespace}/${job.id}`;
const isOver = job => !['queued', 'running'].includes(job.state);
/** It is there as long as its model is. */
const isInstallation = job => job.id.endsWith('.install');

const post = (kind, object, verb, done) => attempt(`${verb}/${object.namespace}/${object.id ?? object.name}`, async () => {
  const answer = await ask('POST', at(kind, object.id ?? object.name, verb), { query: { namespace: object.namespace }, headers: once() });
  if (answer?.spec) keep(answer.schedule ? 'cron' : 'job', answer);
  return answer;
}, done);

export const cancel = job => askFirst({ title: `Cancel ${job.id}?`, action: 'Cancel job', kind: 'danger',
  text: isInstallation(job) ? 'The model and its downloaded files will be deleted.' : 'The job\'s running tasks will be stopped. You can run it again from the start.',
  run: async () => {
    const ended = await ask('POST', at('jobs', job.id, 'cancel'), { query: { namespace: job.namespace } });
    if (isInstallation(job)) { forget('job', idOf(job)); location.hash = '#/jobs'; } else keep('job', ended);
    tell(`Cancelled \`${job.id}\`.`);
  } });
const retry = async job => {
  const next = await post('jobs', job, 'retry');
  if (next) { location.hash = jobLink(next); tell(`Running the job again as \`${next.id}\`.`); }
};
export const trigger = async cron => {
  const job = await post('crons', cron, 'trigger');
  if (job) { location.hash = jobLink(job); tell(`Started \`${job.id}\`.`); }
};

export function run(isScheduled) {
  open({
    title: isScheduled ? 'New schedule' : 'Run a job', action: isScheduled ? 'Create' : 'Run', wide: true, test: 'job-form',
    form: { name: '', namespace: known.me?.namespace ?? 'default', schedule: '0 3 * * *', zone: Intl.DateTimeFormat().resolvedOptions().timeZone, overlap: 'skip', retries: '0', ...formOf() },
    body: form => [
      h('div.fields', field('Name', input(form, 'name', { placeholder: isScheduled ? 'backup' : 'migrate', autofocus: true, 'data-test': 'name' })),
        !known.me?.namespace && field('Namespace', input(form, 'namespace')), field('Retries', input(form, 'retries', { inputmode: 'numeric', class: 'short' }))),
      isScheduled && h('div.fields', field('Schedule', input(form, 'schedule', { class: 'mono' }), 'Cron format (minute, hour, day, month, weekday) or `@daily`.'), field('Time zone', input(form, 'zone')),
        field('If the previous job is still running', choice(form, 'overlap', [['skip', 'skip this run'], ['wait', 'wait for it to finish'], ['replace', 'replace it']]))),
      editor(form, { isNew: true, isJob: true }),
    ],
    submit: async form => {
      const name = form.name.trim(), namespace = form.namespace.trim() || 'default';
      if (!name) throw new Error('Enter a name.');
      const spec = { service: specWith({ name, image: '' }, form), retries: Number(form.retries) || 0 };
      if (isScheduled) {
        await refuseKnown('schedule', name, () => get(at('crons', name), { namespace }));
        const cron = await ask('PUT', at('crons', name), { query: { namespace }, body: { schedule: form.schedule.trim(), zone: form.zone.trim() || undefined, overlap: form.overlap, spec } });
        keep('cron', cron);
        location.hash = cronLink(cron);
      } else {
        const job = await ask('POST', '/v1/jobs', { query: { namespace }, headers: once(), body: { name, spec } });
        keep('job', job);
        location.hash = jobLink(job);
      }
    },
  });
}

const head = here => tabs([['jobs', 'Jobs', '#/jobs'], ['schedules', 'Schedules', '#/schedules']], here, 'Jobs and schedules');
const copies = job => `${job.copies.completed} / ${job.copies.total}`;
const took = job => (job.started_at ? span((new Date(job.ended_at ?? Date.now()) - new Date(job.started_at)) / 1000) : '–');
const bar = job => job.state === 'running' && job.progress !== null && job.progress !== undefined
  && h('span.bar-of', { title: job.progress_text ?? '' }, h('i', { style: { width: `${job.progress}%` } }), h('b', `${job.progress} %`));

export function jobList() {
  return [head('jobs'), table({
    id: 'jobs', label: 'Jobs', items: all('job'), isRead: isRead('job'), keyOf: idOf, href: jobLink, sort: 'made', down: true,
    words: job => [job.id, job.namespace, job.cron, job.state, job.spec.service.image],
    chips: [{ id: '', name: 'All' }, { id: 'run', name: 'Active', fits: job => !isOver(job) }, { id: 'failed', name: 'Failed', fits: job => job.state === 'failed' }],
    columns: [
      { id: 'name', name: 'Job', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by: job => job.id, cell: job => [h('a', { href: jobLink(job) }, job.id), job.namespace !== 'default' && h('small', job.namespace)] },
      { id: 'state', name: 'State', width: 'minmax(130px, 1fr)', narrow: '120px', by: job => job.state, cell: job => bar(job) || state(jobState(job)) },
      { id: 'copies', name: 'Completed', width: '80px', class: 'number', by: job => job.copies.completed, cell: copies },
      { id: 'cron', name: 'Schedule', width: 'minmax(90px, 1fr)', by: job => job.cron, cell: job => (job.cron ? h('a', { href: cronLink({ namespace: job.namespace, name: job.cron }) }, job.cron) : '') },
      { id: 'took', name: 'Duration', width: '90px', class: 'number', by: job => new Date(job.ended_at ?? Date.now()) - new Date(job.started_at ?? Date.now()), cell: took },
      { id: 'made', name: 'Created', width: '110px', narrow: '84px', by: job => job.created_at, cell: job => when(job.created_at) },
    ],
    tools: may('operator') && button('Run a job', { icon: 'plus', kind: 'primary', 'data-test': 'run-job', onclick: () => run(false) }),
    none: empty('No jobs yet.', may('operator') && button('Run a job', { kind: 'primary', icon: 'plus', onclick: () => run(false) })),
  })];
}

export function cronList() {
  return [head('schedules'), table({
    id: 'schedules', label: 'Schedules', items: all('cron'), isRead: isRead('cron'), keyOf: cron => `${cron.namespace}/${cron.name}`, href: cronLink,
    words: cron => [cron.name, cron.namespace, cron.schedule, cron.paused ? 'paused' : ''],
    columns: [
      { id: 'name', name: 'Name', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by: cron => cron.name, cell: cron => [h('a', { href: cronLink(cron) }, cron.name), cron.namespace !== 'default' && h('small', cron.namespace)] },
      { id: 'when', name: 'Schedule', width: 'minmax(110px, 1fr)', class: 'mono', by: cron => cron.schedule, cell: cron => cron.schedule },
      { id: 'next', name: 'Next run', width: '120px', narrow: '90px', by: cron => cron.next_at ?? '~', cell: cron => (cron.paused ? state({ tone: 'idle', word: 'Paused' }) : when(cron.next_at)) },
      { id: 'last', name: 'Last run', width: '130px', narrow: '110px', by: cron => cron.last_state, cell: cron => (cron.last_state ? state(jobState(cron.last_state)) : '') },
    ],
    tools: may('operator') && button('New schedule', { icon: 'plus', kind: 'primary', 'data-test': 'new-schedule', onclick: () => run(true) }),
    none: empty('No schedules yet.', may('operator') && button('New schedule', { kind: 'primary', icon: 'plus', onclick: () => run(true) })),
  })];
}

export function jobView(namespace, id) {
  const job = one('job', `${namespace}/${id}`);
  if (!job) return { title: id, body: isRead('job') ? empty(`Job \`${id}\` was not found.`) : waiting() };
  return {
    title: job.id, label: `Job ${job.id}`, isFull: Boolean(job.started_at), head: state(jobState(job)),
    tools: may('operator') && (isOver(job) ? [button('Run again', { icon: 'restart', busy: `retry/${idOf(job)}`, 'data-test': 'retry', onclick: () => retry(job) }),
      !isInstallation(job) && button('Delete', { icon: 'delete', bare: true, kind: 'quiet', onclick: () => askFirst({ title: `Delete ${job.id}?`, action: 'Delete', kind: 'danger', text: 'The job\'s logs are also deleted.', run: async () => {
        await ask('DELETE', at('jobs', job.id), { query: { namespace } });
        forget('job', idOf(job));
        location.hash = '#/jobs';
      } }) })] : button('Cancel', { icon: 'stop', 'data-test': 'cancel', onclick: () => cancel(job) })),
    body: h('div.above', h('div.pad', job.state === 'running' && h('div.progress', { role: 'progressbar', 'aria-valuenow': job.progress ?? undefined, 'aria-valuemax': 100, 'aria-label': 'Progress' },
      h('i', { style: { width: `${job.progress ?? 0}%` } }), h('span', job.progress === null || job.progress === undefined ? 'Running' : `${job.progress} %`, job.progress_text && `: ${job.progress_text}`)),
    job.reason && why(job.reason, job.state === 'failed' ? 'bad' : 'idle'),
    facts([['Copies', `${copies(job)} completed`, job.copies.running > 0 && `, ${job.copies.running} running`, job.copies.failed > 0 && `, ${plural(job.copies.failed, 'attempt')} failed`],
      ['Duration', took(job)], ['Created', when(job.created_at)], job.cron && ['Schedule', h('a', { href: cronLink({ namespace, name: job.cron }) }, job.cron)],
      job.exit_code !== null && ['Exit code', job.exit_code], isInstallation(job) ? ['Model', h('a', { href: `#/weights/${[job.namespace, job.name].map(encodeURIComponent).join('/')}` }, job.name)] : ['Image', h('code', shortImage(job.spec.service.image))], job.spec.service.command && ['Command', h('code', join(job.spec.service.command))]])),
    job.started_at && logView(job.id, { path: `/v1/apps/${encodeURIComponent(job.id)}/logs`, query: { namespace }, isOver: isOver(job) })),
  };
}

export function cronView(namespace, name) {
  const cron = one('cron', `${namespace}/${name}`);
  if (!cron) return { title: name, body: isRead('cron') ? empty(`Schedule \`${name}\` was not found.`) : waiting() };
  const past = all('job').filter(job => job.cron === name && job.namespace === namespace).sort((a, b) => (a.created_at < b.created_at ? 1 : -1)).slice(0, 50);
  const key = `${namespace}/${name}`;
  return {
    title: name, label: `Schedule ${name}`, head: cron.paused ? state({ tone: 'idle', word: 'Paused' }) : state({ tone: 'good', word: 'Active' }),
    tools: may('operator') && [button('Run now', { icon: 'play', busy: `trigger/${key}`, 'data-test': 'trigger', onclick: () => trigger(cron) }),
      cron.paused ? button('Resume', { icon: 'play', busy: `resume/${key}`, 'data-test': 'resume', onclick: () => post('crons', cron, 'resume') }) : button('Pause', { icon: 'pause', busy: `pause/${key}`, 'data-test': 'pause', onclick: () => post('crons', cron, 'pause') }),
      button('Delete', { icon: 'delete', bare: true, kind: 'quiet', onclick: () => askDelete({ what: 'schedule', name, text: 'Jobs that the schedule created are kept.', run: async () => {
        await ask('DELETE', at('crons', name), { query: { namespace } });
        forget('cron', key);
        location.hash = '#/schedules';
      } }) })],
    body: h('div.pad', h('p.lead', cron.paused ? 'The schedule is paused.' : cron.next_at ? `Next run: ${ago(cron.next_at)}.` : 'The schedule has no future runs.'),
      facts([['Schedule', h('code', cron.schedule)], ['Time zone', cron.zone], ['If the previous job is still running', { skip: 'skip this run', wait: 'wait for it to finish', replace: 'replace it' }[cron.overlap]],
        ['Image', h('code', shortImage(cron.spec.service.image))], cron.spec.service.command && ['Command', h('code', join(cron.spec.service.command))]]),
      h('section', h('h3', 'Jobs'), past.length ? small(['Job', 'State', 'Duration', 'Created'], past.map(job => ({ key: job.id, cells: [h('a', { href: jobLink(job) }, job.id), state(jobState(job)), took(job), when(job.created_at)] }))) : h('p.dim', 'No jobs yet.'))),
  };
}
