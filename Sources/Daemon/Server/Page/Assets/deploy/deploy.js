// SPDX-License-Identifier: Apache-2.0
// "New app": choose a source, fill in what it needs, read the daemon's plan, and deploy.
import { action, appSchema, fileTextField, flags, inNamespace, then } from '../actions/action.js';
import { serviceFields, serviceFlags, toSpec, valuesOf } from '../apps/spec.js';
import { at, errorWithAdvice, fieldError, get, ifMissing } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { can, keyOf, need, one } from '../base/state.js';
import { fullName } from '../network/routes.js';
import { anchor, button, field, note, proseNote, refused, tabs } from '../widgets/parts.js';
import { live, loaded } from '../widgets/views.js';
import { draft, emptyDraft, nextId } from './draft.js';
import { SECRET_ENDPOINT, base64, createSecrets, domainFields, domainText, domainView, envText, nameFields, nameOf, namespaceOf, putSecret, secretFields, slug, variableFields, withPasswords } from './inputs.js';
import { gitNotice, planView } from './plan.js';
import { follow, progressView, sourceLink } from './progress.js';
import { sourcePage } from './source.js';
import { templatePicker } from './templates.js';
import { filesBelow, nameIn, projectRequest, readFiles, readFolder } from './upload.js';

const PROJECT = 'PUT /v1/apps/{name}/project', SOURCE = 'PUT /v1/apps/{name}/source', SOURCE_PLAN = 'POST /v1/apps/{name}/source/plan', APP_PLAN = 'POST /v1/apps/{name}/plan';

const refusal = problem => Object.assign(errorWithAdvice(problem.detail, problem), { problem });

/** Opens the page of the deploy, and empties the forms. */
async function deployWith(plan, send, more) {
  const [kept, place] = [{ ...draft }, location.hash];
  await follow(plan, send, { ...more, back: () => { Object.assign(draft, kept); location.hash = place; } });
  Object.assign(draft, emptyDraft());
}

function planOf(plan, domains) {
  const app = one('app', keyOf(plan));
  return [h('h2', 'Plan'), app && note('warn', h('p', { 'data-test': 'replaces' }, 'The app ', h('b', plan.name), ' already exists. This deploy replaces it.')), app && gitNotice(app), planView(plan),
    domains.length > 0 && h('p', { 'data-test': 'plan-domains' }, `It will serve ${domains.map(fullName).join(', ')}.`)];
}

// MARK: Reading a repository or a Compose project

const envField = { label: 'Variables (.env)', widget: 'area', rows: 4, upload: true, advanced: true, secret: true, placeholder: 'TAG=1.27', hint: 'The next step asks for the variables that the project uses.' };

/** Asks the daemon for the inputs and the plan. */
async function review({ kind, name, namespace, source }, values, request) {
  const env = envText(source.env, values.variables), options = { path: { name } };
  if (kind === 'git') return request({ ...options, endpoint: SOURCE_PLAN, query: { namespace, dry_run: undefined }, body: sourceSettings(source, env, values) });
  return request({ ...options, ...await projectRequest(source, env, base64), query: { ...projectQuery(namespace, source, values), dry_run: true, inputs: true } });
}

const projectQuery = (namespace, { file, profile }, values) => ({ namespace, file, profile: profile?.split(/[\s,]+/).join(), domain: domainText(values) });
const sourceSettings = ({ git, branch, path, credentials, ca }, env, values) => ({ git, branch, path, credentials, ca, env, domains: values.domain && [domainText(values)] });
const isUnset = variable => !variable.is_set;

/** The variables of an app's last deploy, if the cluster has kept them and the user may read them. */
async function keptVariables({ name, namespace }) {
  const found = can('GET /v1/apps/{name}/project') && await get(at('apps', name, 'project'), { namespace }).catch(ifMissing());
  return Object.fromEntries((found?.project?.variables ?? []).filter(({ value }) => value !== undefined && value !== null).map(({ name: variable, value }) => [variable, value]));
}

/** Reads the project, and goes on to its settings unless it has a fault that no variable can fix. */
async function read(project, request) {
  // An app that exists has its passwords.
  const kept = one('app', keyOf(project)) && await keptVariables(project);
  const fill = (inputs, values) => (kept ? { ...values, variables: Object.fromEntries(inputs.variables.filter(({ name, is_set: isSet }) => name in kept && (!isSet || name in (values.variables ?? {}))).map(({ name }) => [name, kept[name]])) }
    : withPasswords(inputs, values));
  let found = await review(project, {}, request), values = fill(found.inputs, {}), entered = {};
  // The services are known only once the required variables have values.
  if (!found.inputs.services.length && Object.keys(values.variables ?? {}).length) {
    entered = values.variables;
    found = await review(project, values, request);
    values = fill(found.inputs, values);
  }
  const { inputs, problem } = found, open = inputs.variables.filter(isUnset);
  draft.faults = inputs.faults.filter(fault => /^\.?\/?compose\.yaml$/.test(fault.file ?? ''));
  if (problem && !open.some(variable => variable.required) && (inputs.faults.length || !open.length)) throw refusal(problem);
  Object.assign(draft, { faults: [], project: { ...project, id: nextId(), inputs, entered, values, commit: found, generated: kept ? {} : { ...values.variables, ...values.secrets } } });
}

const repositoryName = ({ git }) => slug(git?.replace(/(\.git)?\/*$/, '').split(/[/:]/).at(-1) ?? '');
const isSSH = ({ git }) => /^(ssh:\/\/|[\w.-]+@[\w.-]+:)/.test(git ?? '');
const sourceCommand = ({ name, namespace, source }, values = {}) => ['app', 'source', 'set', name, inNamespace({ namespace }),
  flags({ git: source.git, branch: source.branch, path: source.path, credentials: source.credentials, 'ca-file': source.ca && 'ca.pem', 'env-file': envText(source.env, values.variables) && '.env', domain: domainText(values) })];

const readRepository = action({
  label: 'Continue', submit: 'Continue', test: 'continue', formTest: 'git-form', endpoint: SOURCE_PLAN, sometimes: [SECRET_ENDPOINT],
  fields: () => ({
    git: { label: 'Repository URL', required: true, mono: true, placeholder: 'https://github.com/team/shop.git', hint: 'It must contain a Compose file or a Dockerfile. Each new commit is deployed.' },
    branch: { label: 'Branch', short: true, placeholder: 'the default branch', hint: undefined }, ...nameFields(repositoryName),
    token: can(SECRET_ENDPOINT) && { label: 'Access token', widget: 'secret', when: values => !isSSH(values), hint: 'Only for a private repository: a token, or `USER:PASSWORD`. It is stored as a secret.' },
    key: can(SECRET_ENDPOINT) && { label: 'Private SSH key', ...fileTextField, secret: true, when: isSSH, hint: 'It is stored as a secret.' },
    path: { label: 'Compose file or its folder', advanced: true, mono: true, placeholder: 'compose.yaml', hint: undefined },
    credentials: { label: 'Existing secret with the token or key', pick: 'secret', advanced: true, when: values => !values.token && !values.key, hint: undefined },
    ca: { label: 'CA certificate of the git server (PEM)', ...fileTextField, advanced: true, hint: undefined }, env: envField,
  }),
  view: (values, { id }) => { if (id === draft.id) draft.git = values; },
  async run(values, _, request) {
    const name = nameOf(values, repositoryName), namespace = namespaceOf(values), secret = values.token ?? values.key;
    if ((await get('/v1/sources', { namespace })).items.some(source => source.app === name)) {
      throw fieldError('name', `The app \`${name}\` already has a git source. Change that source, or choose another name.`);
    }
    const source = { ...values, ...secret && { credentials: `${name}-git-credentials` } };
    if (secret) await putSecret(request, source.credentials, secret);
    return read({ kind: 'git', name, namespace, source }, request);
  },
  noCommand: 'It reads the repository for the next form, which shows the command.',
});

const projectName = ({ upload, text }) => slug(upload?.name ?? nameIn(text) ?? '');

/** Takes what `upload.js` has read, and continues if that is enough. */
async function take(reading) {
  location.hash = '#/new/compose';
  try {
    const compose = { ...draft.compose, ...await reading };
    Object.assign(draft, { id: nextId(), compose, project: null, error: null, isReading: true });
    draw();
    if (compose.name ?? projectName(compose)) await readCompose.call({}, compose);
  } catch (error) { Object.assign(draft, { error }); }
  Object.assign(draft, { isReading: false });
  draw();
}

/** For files that were dropped anywhere on the page. */
export const takeDropped = (folder, files) => take(folder ? filesBelow(folder).then(readFolder) : readFiles(files));

const picker = (label, props, reader) => field(label, h('input', { type: 'file', ...props, onchange: ({ target }) => { take(reader([...target.files])).then(() => { target.value = ''; }); } }));
const pickers = () => h('div.fields', picker('Upload a file or archive', { multiple: true, accept: '.yaml,.yml,.env,.tar,.gz,.tgz', 'data-test': 'compose-file' }, readFiles),
  picker('Upload a folder', { webkitdirectory: true, 'data-test': 'compose-folder' }, files => readFolder(files.map(file => [file.webkitRelativePath, file]))));
const forgetUpload = () => { Object.assign(draft, { id: nextId(), compose: { ...draft.compose, upload: undefined }, error: null }); draw(); };

const readCompose = action({
  label: 'Continue', submit: 'Continue', test: 'continue', formTest: 'compose-form', endpoint: PROJECT,
  fields: () => ({
    text: { label: 'Or paste a Compose file', test: 'compose-text', widget: 'area', language: 'yaml', rows: 14, required: true, when: values => !values.upload, marks: () => draft.faults, placeholder: 'services:\n  web:\n    image: nginx:1.27',
      hint: 'If it builds an image or uses other files, upload its folder; a folder with only a Dockerfile works too. You can also drop files anywhere on this page.' },
    ...nameFields(projectName),
    file: { label: 'Compose file in the folder', advanced: true, mono: true, placeholder: 'compose.yaml', when: values => values.upload },
    profile: { label: 'Profiles', advanced: true, placeholder: 'none' }, env: envField,
  }),
  view: (values, { id }) => { if (id === draft.id) draft.compose = values; },
  run(values, _, request) {
    draft.error = null;
    return read({ kind: 'compose', name: nameOf(values, projectName), namespace: namespaceOf(values), source: values }, request);
  },
  noCommand: 'It reads the project for the next form, which shows the command.',
});

// MARK: Deploying it

const needsOf = inputs => JSON.stringify([inputs.variables.map(({ name }) => name), inputs.services, inputs.missing_secrets]);

/** A value can reveal more of a project, such as a variable of an included file. The form is then rebuilt. */
async function planProject(values, project, request) {
  const found = await review(project, values, request), { inputs, problem } = found;
  if (inputs.services.length && needsOf(inputs) !== needsOf(project.inputs)) {
    const isComplete = !problem && inputs.missing_secrets.every(name => project.inputs.missing_secrets.includes(name));
    if (!isComplete) draft.project = { ...project, id: nextId(), inputs: { ...inputs, domains: inputs.domains.filter(domain => domain !== values.domain) }, entered: values.variables, values, problem: problem ?? { detail: 'The project also needs the secrets below.' } };
    if (!isComplete && !problem) return null;
  }
  if (problem) throw refusal(problem);
  return found;
}

const projectSettings = {
  label: 'Deploy', submit: project => `Deploy ${project.name}`, test: 'deploy', sometimes: [SECRET_ENDPOINT, SOURCE_PLAN], renew: ['/v1/sources', 'source/'],
  fields: ({ inputs, entered }) => ({ ...variableFields(inputs, entered), ...secretFields(inputs),
    ...domainFields(inputs.services, inputs.domains.length ? `Optional. The project already has ${inputs.domains.join(', ')}.` : undefined) }),
  view(values, project) {
    project.values = values;
    return domainView(values, project.namespace);
  },
  preview: found => found && planOf(found.plan, found.inputs.domains),
};
const secretCommands = ({ inputs, namespace }) => inputs.missing_secrets.map(name => ['secret', 'set', name, inNamespace({ namespace }), then]);
const example = { subject: { name: 'shop', namespace: 'team', source: { git: 'https://git.example.com/shop.git', branch: 'main', profile: 'debug' },
  inputs: { variables: [{ name: 'DB_PASSWORD' }], services: [{ name: 'web', port: 80 }, { name: 'db' }], domains: [], missing_secrets: ['key'] } } };

const deployRepository = action({
  ...projectSettings, endpoint: SOURCE, example,
  async run(values, project, request) {
    if (request.isDryRun) return planProject(values, project, request);
    const { inputs, plan } = request.plan, body = sourceSettings(project.source, envText(project.source.env, values.variables), values);
    await createSecrets(inputs, values, request);
    return deployWith(plan, () => request({ body, headers: { 'If-None-Match': '*' } }), { isFromGit: true });
  },
  command: (values, project) => [secretCommands(project), sourceCommand(project, values)],
});

const routeCommand = ({ domain, service, port }, app) => domain && [then, 'route', 'create', domain, flags({ app: app.name, service, port }), inNamespace(app)];

const deployCompose = action({
  ...projectSettings, endpoint: PROJECT, example,
  async run(values, project, request) {
    if (request.isDryRun) return planProject(values, project, request);
    const { inputs, plan } = request.plan, { body, headers } = await projectRequest(project.source, envText(project.source.env, values.variables), base64);
    await createSecrets(inputs, values, request);
    // The plan's ID covers the versions of secrets, which did not exist when it was made.
    const condition = plan.version ? { 'If-Match': `"${plan.version}"` } : { 'If-None-Match': '*' }, isPinned = !inputs.missing_secrets.length;
    const query = { ...projectQuery(project.namespace, project.source, values), plan: isPinned ? plan.id : undefined };
    return deployWith(plan, () => request({ body, query, headers: { ...headers, ...!isPinned && condition } }), { isFromGit: false });
  },
  command: (values, project) => [secretCommands(project), 'up', inNamespace(project),
    flags({ 'project-name': project.name, file: project.source.file, profile: project.source.profile?.split(/[\s,]+/), 'env-file': envText(project.source.env, values.variables) && '.env' }), routeCommand(values, project)],
});

function projectForm(project) {
  const { kind, name, source, commit: { branch, commit, subject }, inputs, problem } = project;
  const change = button('Change', { 'data-test': 'change-source', onclick: () => { draft.project = null; draw(); } });
  return [h('header.split', { key: `source-${project.id}`, 'data-test': 'chosen' },
    h('div', h('h2', { tabindex: '-1', made: node => node.focus() }, `Settings of ${name}`),
      h('p.dim', kind === 'git' ? [h('code', source.git), ` · ${branch} · `, h('code', commit.slice(0, 8)), ` ${subject}`] : source.upload?.label ?? 'From the pasted file',
        inputs.services.length > 0 && ` · services: ${inputs.services.map(service => service.name).join(', ')}`)), change),
  Object.keys(project.generated ?? {}).length > 0 && h('p.dim', 'Passwords were generated. Copy those that you will need to log in.'),
  problem && proseNote('warn', problem.detail), (kind === 'git' ? deployRepository : deployCompose).inline(project, project.values)];
}

// MARK: An image

const imageName = ({ image }) => slug(image?.replace(/@.*/, '').split('/').at(-1).replace(/:.*/, '') ?? '');
const secretName = (app, variable) => `${app}.${variable.toLowerCase().replace(/[^a-z0-9]+/g, '-').replace(/^-|-$/g, '')}`;

function imageApp(values) {
  const name = nameOf(values, imageName), created = Object.entries(values.new_secrets ?? {}), spec = toSpec(values, name);
  if (created.length) spec.secrets = [...spec.secrets ?? [], ...created.map(([variable]) => ({ name: secretName(name, variable), variable }))];
  return { name, namespace: namespaceOf(values), spec, files: created.map(([variable, value]) => ({ kind: 'secret', name: secretName(name, variable), data: base64(value) })) };
}

const deployImage = action({
  label: 'Deploy', submit: 'Deploy', test: 'deploy', formTest: 'image-form', endpoint: 'PUT /v1/apps/{name}', also: [APP_PLAN], creates: true, schema: appSchema('service'),
  fields() {
    const { image, environment, ports, mounts, ...rest } = serviceFields(), folded = Object.entries(rest).map(([key, one]) => [key, one && { ...one, advanced: true }]);
    return { image: { ...image, required: true, short: false }, ...nameFields(imageName), environment,
      new_secrets: can(SECRET_ENDPOINT) && { label: 'Secret variables', widget: 'map', add: 'Add secret variable', item: { widget: 'secret', generate: true, required: true } },
      mounts, ports, ...domainFields([]), ...Object.fromEntries(folded) };
  },
  values: () => valuesOf(),
  view(values, { id }) {
    if (id === draft.id) draft.image = values;
    return domainView(values, namespaceOf(values));
  },
  async run(values, _, request) {
    const { name, namespace, spec, files } = imageApp(values), routes = values.domain && [{ address: values.domain, spec: { app: name, port: values.port } }];
    const options = { path: { name }, query: { namespace, plan: request.plan?.id }, body: { services: [{ ...spec, routes }], files: files.length ? files : undefined, strict: true } };
    if (!request.isDryRun) return deployWith(request.plan, () => request(options), { isFromGit: false });
    if (one('app', `${namespace}/${name}`)) throw fieldError('name', 'An app with this name exists.');
    return request({ ...options, endpoint: APP_PLAN });
  },
  preview: (plan, { domain }) => planOf(plan, domain ? [domain] : []),
  command(values) {
    const app = imageApp(values), { set, command } = serviceFlags(app.spec);
    return [app.files.map(file => ['secret', 'set', file.name, inNamespace(app), then]), 'deploy', app.name, inNamespace(app), set, flags({ domain: !values.port && values.domain }), command,
      values.port && routeCommand(values, app)];
  },
});

// MARK: A template

const templateName = template => () => slug(template.name);

function templateVariables({ variables }) {
  return Object.fromEntries(variables.filter(({ name }) => /^\w+$/.test(name)).map(({ name, label, description, default: fallback, options, required, secret, generated }) => [`variables.${name}`, {
    label: label ?? name, hint: description, mono: true, required: required && !generated && !fallback, advanced: generated || !required && variables.length > 8,
    placeholder: generated ? 'generated' : fallback || undefined, options: options?.map(({ value, text }) => [value, text]), widget: options ? 'select' : secret || generated ? 'secret' : 'text' }]));
}

const deployTemplate = action({
  label: 'Deploy', submit: 'Deploy', test: 'deploy', formTest: 'template-form', endpoint: 'POST /v1/apps/{name}/template',
  fields: ({ template }) => ({ ...nameFields(templateName(template)), ...templateVariables(template), ...domainFields(null, template.needs_domain ? 'Without a domain, the app is not reachable from outside.' : undefined) }),
  view(values, { name, kept }) {
    kept[name] = values;
    return domainView(values, namespaceOf(values));
  },
  run(values, { template }, request) {
    const options = { path: { name: nameOf(values, templateName(template)) }, query: { namespace: namespaceOf(values), plan: request.plan?.id },
      body: { template: template.name, source: template.source, domain: values.domain, variables: values.variables } };
    return request.isDryRun ? request(options) : deployWith(request.plan, () => request(options), { isFromGit: false });
  },
  preview: (plan, { domain }) => planOf(plan, domain ? [domain] : []),
  command: (values, { template }) => ['template', 'deploy', `${template.source}/${template.name}`, flags({ name: nameOf(values, templateName(template)), domain: values.domain }), inNamespace({ namespace: namespaceOf(values) }),
    Object.entries(values.variables ?? {}).map(([name, value]) => ['-e', template.variables.some(one => one.name === name && (one.secret || one.generated)) ? name : `${name}=${value}`])],
  example: { subject: { template: { name: 'wiki', source: 'team', variables: [{ name: 'TITLE' }, { name: 'PASSWORD', secret: true }] } } },
});

function templateForm(source, name) {
  if (!name) return templatePicker();
  const id = `${source}/${name}`;
  return loaded(need(`/v1/templates/${id}`, () => get(at('templates', name), { source })), template => {
    const generated = template.variables.filter(variable => variable.generated).length;
    if (generated && !can(SECRET_ENDPOINT)) return note('idle', h('p', 'This template creates secrets, which your token may not do. ', anchor('#/new/template', 'Choose another')));
    return [h('header.split', { key: id, 'data-test': 'chosen' }, h('div', h('h2', { tabindex: '-1', made: node => node.focus() }, template.title), h('p.dim', template.description)), anchor('#/new/template', 'Choose another')),
      generated > 0 && h('p.dim', 'Its passwords are generated and stored as secrets.'), deployTemplate.inline({ id: `${draft.id}/${id}`, name: id, template, kept: draft.templates }, draft.templates[id])];
  });
}

// MARK: The page

const composeForm = () => [draft.compose.upload ? note('idle', h('p', 'Project: ', h('b', draft.compose.upload.label)), button('Paste a file instead', { 'data-test': 'compose-forget', onclick: forgetUpload })) : pickers(),
  draft.isReading && h('p.dim', { role: 'status' }, 'Reading the project…'), refused(draft.error), readCompose.inline({ id: draft.id }, draft.compose)];

/** A source whose first deploy is running or has failed has no app, so the list of apps does not lead to it. */
const gitForm = () => [live('/v1/sources').value?.items.filter(source => source.state !== 'deleting' && !one('app', `${source.namespace}/${source.app}`)).map(source => note(source.error ? 'bad' : 'idle',
  h('p', { 'data-test': 'source-without-app' }, 'The git source of ', anchor(sourceLink(source.namespace, source.app), source.app), source.error ? ' has failed to deploy.' : ' has no app yet.'))),
readRepository.inline({ id: draft.id }, draft.git)];

const kinds = [
  ['git', 'Git', deployRepository, gitForm], ['compose', 'Compose', deployCompose, composeForm],
  ['image', 'Image', deployImage, () => deployImage.inline({ id: draft.id }, draft.image)], ['template', 'Template', deployTemplate, templateForm],
];

export function newAppPage(kind = 'git', ...rest) {
  const page = (title, ...body) => h('div.page.narrow', h('header.split', h('h1', { key: title, tabindex: '-1', made: node => { if (document.activeElement === document.body) node.focus(); } }, title), anchor('#/apps', 'All apps')), body);
  if (kind === 'progress' && rest.length === 2) return page(`Deploy of ${rest[1]}`, progressView(...rest));
  if (kind === 'source' && rest.length === 2) return page(`Git source of ${rest[1]}`, sourcePage(...rest));
  const allowed = kinds.filter(([, , deploy]) => deploy.allowed()), [here, , , form] = allowed.find(([id]) => id === kind) ?? allowed[0] ?? [];
  if (!here) return page('New app', proseNote('idle', 'Deploying requires the operator role.'));
  return page('New app', tabs(allowed.map(([id, title]) => [id, title, `#/new/${id}`]), here, 'Source of the app'),
    h('div.form', { key: here }, draft.project?.kind === here ? projectForm(draft.project) : form(...rest)));
}
