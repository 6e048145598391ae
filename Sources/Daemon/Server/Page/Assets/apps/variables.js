// SPDX-License-Identifier: Apache-2.0
// The Variables tab of an app. A change goes to the place that the next deploy reads: the git source, the kept Compose file, or a service.
import { action, addition, flags, inNamespace } from '../actions/action.js';
import { at, errorWithAdvice, getObject, ifMissing } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { can, keep, keyOf, need } from '../base/state.js';
import { findService } from '../base/words.js';
import { isLone, planView, sourceOf, sourcesFor } from '../deploy/plan.js';
import { anchor, busyNote, button, objectLink, proseNote, refused, waiting, why } from '../widgets/parts.js';
import { live, section } from '../widgets/views.js';
import { isDatabase, mainService } from './apps.js';
import { deploy, PLAN, readApp, withValues } from './update.js';

const SOURCE = '/v1/apps/{name}/source';

// The subject of these actions is a row: the app's `name` and `namespace`, and a `variable` with its `value`. A new variable has neither.
const newFields = row => ({
  service: row.services?.length > 1 && { label: 'Service', options: row.services, required: true },
  variables: { label: 'Variables', widget: 'map', add: 'Add another', required: true, secret: true, item: { widget: 'text', mono: true }, hint: 'Paste a `.env` file into a name to add all its lines.' },
});
const valueField = row => ({ value: { label: 'Value', widget: row.value?.includes('\n') ? 'area' : 'secret', secret: true, generate: true, required: row.isHidden,
  hint: row.isHidden ? 'The stored value is never shown. This one replaces it.' : undefined } });

/** `place` has the endpoints, `run` and `command` of one place. These get a `service` and `variables`, where one without a value is deleted. */
function changesOf({ run, command, ...place }) {
  const shared = { ...place, wide: true, formTest: 'variable-form', submit: 'Deploy', schema: () => ({}), path: (_, row) => ({ name: row.name }), renew: ['/v1/apps/', '/v1/sources', 'project/', 'source/'],
    preview: planView, values: ({ variable, value, service }) => ({ variable, value, service }), done: (_, __, row) => `Deploying \`${row.name}\`.`,
    example: { subject: { name: 'shop', namespace: 'team', service: 'web', variable: 'LEVEL' } } };
  const using = listOf => ({ ...shared, run: (values, row, request) => run({ service: values.service, variables: listOf(values) }, row, request),
    command: (values, row) => command({ service: values.service, variables: listOf(values) }, row) });
  return {
    add: action({ ...using(({ variables = {} }) => Object.entries(variables).map(([name, value]) => ({ name, value: value ?? '' }))), label: 'Add variables', ...addition, test: 'add-variable',
      fields: newFields, values: ({ service }) => ({ service, variables: { '': '' } }), example: { ...shared.example, values: { variables: undefined } } }),
    edit: action({ ...using(({ variable, value }) => [{ name: variable, value: value ?? '' }]), label: 'Edit', title: row => `Change ${row.variable}`, test: 'edit-variable', fields: valueField }),
    remove: action({ ...using(({ variable }) => [{ name: variable }]), label: 'Delete', title: row => `Delete ${row.variable}?`, submit: 'Delete and deploy', test: 'delete-variable',
      when: row => row.isSet, loses: row => `The value of \`${row.variable}\` is deleted.` }),
  };
}

/** The plan of a project's review, with a warning for each variable that no file uses. */
function reviewed({ inputs, plan, problem }, variables) {
  if (problem) throw errorWithAdvice(problem.detail, problem);
  const unused = variables.filter(({ name, value }) => value !== undefined && !inputs.variables.some(used => used.name === name));
  return { ...plan, warnings: [...unused.map(({ name }) => ({ message: `The Compose file does not use \`${name}\`, so no service gets it yet.`,
    hint: `Add \`${name}: \${${name}}\` to the \`environment\` of a service.` })), ...plan.warnings ?? []] };
}

const envFlags = variables => variables.map(({ name, value }) => flags(value === undefined ? { 'env-rm': name } : { env: `${name}=${value}` }));

const inSource = changesOf({
  endpoint: `PUT ${SOURCE}`, also: [`POST ${SOURCE}/plan`],
  async run({ variables }, _, request) {
    const body = { variables };
    return request.isDryRun ? reviewed(await request({ endpoint: `POST ${SOURCE}/plan`, query: { dry_run: undefined }, body }), variables) : request({ body });
  },
  command: ({ variables }, row) => ['app', 'source', 'set', row.name, inNamespace(row), envFlags(variables)],
});

const inProject = changesOf({
  endpoint: 'POST /v1/apps/{name}/project/edit',
  async run({ variables }, row, request) {
    const body = { version: row.version, variables };
    if (!request.isDryRun) return keep('app', await request({ body, query: { plan: request.plan.id } }));
    const plan = reviewed(await request({ body, query: { inputs: true } }), variables);
    return { ...plan, changes: [...variables.map(({ name, value }) => ({ service: '-', field: `variable ${name}`, from: row.value, to: value })), ...plan.changes ?? []] };
  },
  command: (_, row) => ['up', inNamespace(row), flags({ 'project-name': row.name, 'env-file': '.env' })],
});

const inService = changesOf({
  endpoint: 'PUT /v1/apps/{name}', also: [PLAN],
  async run({ service, variables }, row, request) {
    const app = await readApp(row), old = findService(app, service)?.spec;
    if (!old) throw new Error('This service no longer exists.');
    const spec = { ...old, environment: { ...old.environment, ...Object.fromEntries(variables.map(({ name, value }) => [name, value])) } }, reply = await deploy(request, app, spec);
    return request.isDryRun ? withValues(reply, old, spec) : keep('app', reply);
  },
  command: ({ service, variables }, row) => ['app', 'update', row.name, flags({ service: service !== row.name && service }), inNamespace(row), envFlags(variables)],
});

let areShown = false;
addEventListener('hashchange', () => { areShown = false; });

function valueCell(row) {
  if (row.secret) return ['secret ', anchor(objectLink('secrets', { namespace: row.namespace, name: row.secret }), row.secret)];
  if (!row.isSet) return h('span.dim', 'not set');
  return areShown && !row.isHidden ? h('span.value.mono', row.value) : h('span.dim', { title: row.isHidden ? 'The stored value is never shown' : undefined }, '••••••••');
}

const nameColumn = ['Name', row => h('code', row.variable)], valueColumn = ['Value', valueCell];

/** The names after `$` in the files, so that a variable with a default can be set too. */
const usedNames = files => files.flatMap(({ text }) => [...text.replace(/^\s*#.*$/gm, '').matchAll(/\$\$|\$\{?([A-Za-z_]\w*)/g)].map(([, name]) => name)).filter(name => name && !/^(HIVEMIND|SERVICE)_/.test(name));

function projectVariables(app, source, kept) {
  const place = source ? inSource : inProject, { variables = [], files = [], hides_variables: isHidden } = kept?.project ?? {};
  const stored = new Map(source ? (source.variables ?? []).map(name => [name]) : variables.map(({ name, value }) => [name, value]));
  const subject = { name: app.name, namespace: app.namespace, version: kept?.version };
  const items = [...new Set([...stored.keys(), ...usedNames(files)])].sort().map(variable => ({
    ...subject, id: variable, variable, value: stored.get(variable), isSet: stored.has(variable), isHidden: Boolean(source || isHidden) && stored.has(variable) }));
  return section({ title: 'Variables of the app', heading: 'h3', test: 'app-variables', items, subject, actions: [place.add], rowActions: [place.edit, place.remove], columns: [nameColumn, valueColumn], none: 'No variables yet.',
    text: `They replace \`\${NAME}\` in the Compose file${source ? ', and stay for every later commit' : ''}.` });
}

function serviceVariables(app, hasProject, isFromGit) {
  const subject = { name: app.name, namespace: app.namespace }, isMany = app.services.length > 1;
  const own = app.services.filter(service => !service.spec.labels?.['hivemind.operator']).sort((a, b) => isDatabase(a) - isDatabase(b));
  const items = own.flatMap(({ name: service, spec }) => [
    ...Object.entries(spec.environment ?? {}).sort().map(([variable, value]) => (value === '<redacted>' ? { variable, isHidden: true } : { variable, value })),
    ...(spec.secrets ?? []).filter(secret => secret.variable).map(({ variable, name }) => ({ variable, secret: name }))]
    .map(row => ({ ...subject, ...row, id: `${service}/${row.variable}`, service, isSet: true })));
  const onPlain = one => ({ allowed: row => !row.secret && one.allowed(row), button: (row, props) => !row.secret && one.button(row, props) });
  return section({ title: hasProject ? 'What the services get' : 'Variables', heading: 'h3', test: 'service-variables', items, none: 'No variables yet.',
    text: isFromGit ? !isLone(app) && 'The Compose file sets these. To manage one above, write `NAME: ${NAME}` there.' : hasProject && 'A change here lasts until the Compose file is deployed again.',
    subject: { ...subject, service: mainService(app)?.name, services: own.map(service => service.name) },
    actions: hasProject || !own.length ? undefined : [inService.add], rowActions: isFromGit ? [] : [inService.edit, inService.remove].map(onPlain),
    columns: [nameColumn, valueColumn, ...isMany ? [['Service', row => row.service]] : []] });
}

export function variablesTab(app) {
  const sources = sourcesFor(app), parent = sourceOf(app), isOwn = parent?.namespace === app.namespace;
  const source = isOwn ? live(at('apps', app, 'source'), { namespace: app.namespace }) : { value: null };
  // Each read of the files is an entry in the audit log, so they are not polled.
  const read = () => getObject('apps', app, 'project').catch(ifMissing(null));
  const kept = can('GET /v1/apps/{name}/project') ? need(`project/variables/${keyOf(app)}`, read, { stamp: app.version }) : { value: null };
  // Without all three, a change could go to a place that the next deploy overwrites.
  const missing = [sources, source, kept].find(found => found.value === undefined);
  if (missing) return h('div.pad', refused(missing.error) || waiting());
  const hasProject = Boolean(parent || kept.value && !isLone(app)), isDeploying = ['pending', 'deploying'].includes(source.value?.state);
  return h('div.pad', { 'data-test': 'variables' },
    h('div.split', h('p.dim', 'You see the plan first.'), button(areShown ? 'Hide values' : 'Show values', { kind: 'quiet', 'data-test': 'show-values', onclick: () => { areShown = !areShown; draw(); } })),
    isDeploying && busyNote('Deploying from git…'), why(source.value?.error, 'bad'),
    parent && !isOwn ? proseNote('idle', `This preview gets its variables from the git source of \`${parent.app}\`.`) : hasProject && projectVariables(app, source.value, kept.value),
    serviceVariables(app, hasProject, Boolean(parent)));
}
