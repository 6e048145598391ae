// SPDX-License-Identifier: Apache-2.0
// The Compose file tab of an app: edits the files that the cluster has kept of its last deploy.
import { action, flags, inNamespace, then } from '../actions/action.js';
import { at, errorWithAdvice, getObject } from '../base/api.js';
import { h } from '../base/dom.js';
import { can, keep, keyOf, need } from '../base/state.js';
import { capitalised, prose, when } from '../base/words.js';
import { gitNotice, isLone, planView } from '../deploy/plan.js';
import { empty, note, refused, waiting } from '../widgets/parts.js';
import { appLink } from './apps.js';

const origins = { up: '`hivemind up`', upload: 'an upload', git: 'git', editor: 'this editor' };
/** A field's key cannot contain a dot. */
const keyFor = path => `file${[...path].map(letter => letter.codePointAt(0).toString(36)).join('_')}`;
/** A file that was named by its absolute path is kept as one far above the project. */
const shownPath = path => path.replace(/^(\.\.\/){16,}/, '/');

/** The faults of the last review, by app. */
const faults = new Map();
/** The last deployed edit, by app. If its release fails, the cluster goes back to the earlier files. */
const attempts = new Map();

function fileFields(app, { files, compose_files: [main] }) {
  return Object.fromEntries([...files].sort((a, b) => (b.path === main) - (a.path === main)).map(({ path }) => [keyFor(path), {
    label: shownPath(path), test: path === main ? 'project-text' : `project-${path}`, widget: 'area', rows: path === main ? 20 : 6,
    language: /\.ya?ml$/.test(path) ? 'yaml' : 'text', marks: () => faults.get(keyOf(app))?.filter(fault => fault.file === path) }]));
}

const editOf = (values, { project, version }) => ({ version, profiles: values.profiles ?? [], domains: values.domains ?? [],
  files: project.files.map(({ path }) => ({ path, text: values[keyFor(path)] ?? '' })), variables: Object.entries(values.variables ?? {}).map(([name, value]) => ({ name, value })) });

const edit = action({
  label: 'Deploy', submit: 'Deploy', test: 'project', endpoint: 'POST /v1/apps/{name}/project/edit', edits: app => at('apps', app, 'project'), renew: 'project/',
  // The form's values differ from the request's.
  schema: () => ({}),
  fields: (app, { project }) => ({ ...fileFields(app, project),
    variables: { label: 'Variables that this edit needs', widget: 'map', add: 'Add variable', secret: true, advanced: true, item: { mono: true }, hint: 'The Variables tab has the others.' },
    domains: { label: 'Additional domains', add: 'Add domain', advanced: !project.domains.length, item: { mono: true, placeholder: 'shop.example.com=web:8080' } },
    profiles: { label: 'Profiles', add: 'Add profile', advanced: !project.profiles.length, item: {} } }),
  values: (_, { project }) => ({ ...Object.fromEntries(project.files.map(({ path, text }) => [keyFor(path), text])), domains: project.domains, profiles: project.profiles }),
  async run(values, app, request, current) {
    const body = editOf(values, current);
    if (!request.isDryRun) {
      const deployed = await request({ body, query: { plan: request.plan.id } });
      attempts.set(keyOf(app), { release: deployed.release, values });
      return deployed;
    }
    const { inputs, plan, problem } = await request({ body, query: { inputs: true } }), [missing] = inputs.missing_secrets;
    faults.set(keyOf(app), inputs.faults);
    if (problem) throw errorWithAdvice(problem.detail, problem);
    if (missing) throw errorWithAdvice(`The secret \`${missing}\` does not exist.`, { hint: 'Create it under Secrets, then review again.' });
    return plan;
  },
  preview: planView,
  done(app) {
    keep('app', app);
    location.hash = appLink(app);
    return app.rollout?.state === 'running' ? `Deploying \`${app.name}\`.` : 'Saved. No service has changed.';
  },
  command: (values, app, { project }) => ['up', inNamespace(app),
    flags({ 'project-name': app.name, file: project.compose_files.map(shownPath), profile: values.profiles, 'env-file': project.variables.length + Object.keys(values.variables ?? {}).length > 0 && '.env' }),
    (values.domains ?? []).map(text => text.split(/[=:]/)).map(([domain, service, port]) => [then, 'route', 'create', domain, flags({ app: app.name, service, port }), inNamespace(app)])],
  example: { current: { project: { files: [{ path: 'compose.yaml', text: '' }], compose_files: ['compose.yaml'], variables: [], domains: ['shop.example.com=web:80'], profiles: [] } } },
});

export function projectTab(app) {
  if (!can('GET /v1/apps/{name}/project')) return empty('A Compose file can contain passwords. Reading it requires the operator role with access to secrets.');
  const { value, error } = need(`project/${keyOf(app)}`, () => getObject('apps', app, 'project'), { stamp: app.version });
  if (error?.status === 404) return empty(capitalised(error.message).concat('.'), h('p.dim', prose(error.hint)));
  if (!value) return h('div.pad', error ? refused(error) : waiting());
  const { project: { origin }, release, deployed_at: time, drift } = value;
  const attempt = attempts.get(keyOf(app)), failed = attempt && attempt.release === app.rollout?.release && app.rollout?.state === 'rolled_back' ? attempt.values : undefined;
  return h('div.pad.wide', h('p.dim', { 'data-test': 'project-origin' }, prose(`Release ${release}, deployed from ${origins[origin] ?? `the ${origin}`} `), when(time), '.'), gitNotice(app),
    drift.length > 0 && !isLone(app) && note('warn', h('div', { 'data-test': 'project-drift' }, h('p', h('b', 'The app has changed since. Deploying these files undoes that:')), drift.map(line => h('p', prose(line))))),
    failed && note('warn', h('p', { 'data-test': 'project-failed' }, 'Your last edit was rolled back. The editor shows it, so that you can correct it.')),
    edit.inline(app, failed));
}
