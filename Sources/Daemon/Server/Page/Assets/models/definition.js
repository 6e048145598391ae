// SPDX-License-Identifier: Apache-2.0
// Validates and deploys a model definition, like `hivemind model validate` and `hivemind model apply`.
import { action, addition, flags, inChosenNamespace, inNamespace } from '../actions/action.js';
import { at, get, ifMissing } from '../base/api.js';
import { h } from '../base/dom.js';
import { can, keep, keyOf } from '../base/state.js';
import { plural, prose, state } from '../base/words.js';
import { namespaceField } from '../data/secrets.js';
import { note, open, small } from '../widgets/parts.js';
import { installed, isModel, isReady, modelLink, readWeights } from './inventory.js';

const CHECK = 'POST /v1/models/check', PLAN = 'POST /v1/apps/{name}/plan';

const verdicts = { pass: { tone: 'good', word: 'Pass' }, warn: { tone: 'warn', word: 'Warning' }, fail: { tone: 'bad', word: 'Fail' } };
const item = (check, verdict, { message, hint }) => ({ check, verdict, detail: message, hint });
const having = (items, verdict) => items.filter(one => one.verdict === verdict).length;

function results(items) {
  const failed = having(items, 'fail'), warned = having(items, 'warn');
  return h('section.report', { 'data-test': 'report', made: node => node.scrollIntoView({ block: 'nearest' }) },
    note(failed ? 'bad' : warned ? 'warn' : 'good', h('p', { role: 'status' }, failed ? `${plural(failed, 'check')} failed.` : warned ? `Valid, with ${plural(warned, 'warning')}.` : 'All checks passed.')),
    small(['Check', 'Result', 'Details'], items.map((one, index) => ({ key: index, cells: [one.check, state(verdicts[one.verdict]), [h('span.wrap', prose(one.detail)), one.hint && h('small', prose(one.hint))]] })), 'Checks'));
}

/** Plans the deploy, which checks policies, quotas, the image and the placement. */
async function placement(request, name, body) {
  if (!can(PLAN)) return [item('node', 'warn', { message: 'checking the image and the placement requires the operator role' })];
  try {
    const plan = await request({ endpoint: PLAN, path: { name }, body });
    return [...plan.services.flatMap(({ image, nodes, unplaced, reason }) => {
      const names = nodes.filter(node => node.starts + node.stays > 0).map(node => node.node);
      return [image && item('image', image.reason ? 'fail' : 'pass', image.reason ?? { message: image.name }),
        unplaced ? item('node', 'fail', { message: `no node is available for ${plural(unplaced, 'replica')}${reason ? `: ${reason.message}` : ''}`, hint: reason?.hint })
          : item('node', 'pass', { message: names.length ? `fits on ${names.join(', ')}` : 'no node is needed' })];
    }).filter(Boolean), ...(plan.warnings ?? []).map(warning => item('deploy', 'warn', warning))];
  } catch (error) {
    if (!(error.status >= 400 && error.status < 500)) throw error;
    return [item('deploy', 'fail', error)];
  }
}

/** The cluster does not keep the YAML of a served model, so this checks its weights and its service. */
export const validateServed = action({
  label: 'Validate', icon: 'check', test: 'validate-served', endpoint: PLAN, when: app => app.status !== 'deleting',
  async run(_, app, request) {
    const copies = (await get('/v1/weights', { namespace: app.namespace })).items.flatMap(weights => weights.volumes).filter(copy => copy.used_by.includes(app.name));
    const items = [...copies.map(copy => item('weights', copy.phase === 'ready' ? 'pass' : 'fail', copy.reason ?? { message: `volume \`${copy.volume}\` on \`${copy.node}\` is ${copy.phase}` })),
      ...await placement(request, app.name, { services: app.services.map(service => service.spec) })];
    open({ title: `Validation of ${app.name}`, wide: true, test: 'validation', body: () => results(items) });
  },
  done: () => undefined, noCommand: 'The CLI validates only a definition file, which the cluster does not keep.',
});

/** The checks of a definition, with the request that would deploy it and the model that it would replace. */
async function validate(values, weights, request) {
  const namespace = values.namespace ?? weights?.namespace;
  const { model: name, items, service } = await request({ endpoint: CHECK, query: { strict: true, dry_run: undefined }, body: { text: values.text } });
  if (!service) return { items };
  const old = await get(at('apps', name), { namespace }).catch(ifMissing()), body = { services: [service], canary: old && values.canary };
  if (old && !isModel(old)) items.push(item('name', 'fail', { message: `app \`${name}\` exists and is not a model`, hint: 'choose another name' }));
  else items.push(...await placement(request, name, body));
  return { name, items, old, body };
}

/** The last failed validation of a deploy. It is shown below the definition until that changes. */
let report = {};

const definitionForm = { formTest: 'definition-form', wide: true };
const definitionField = { label: 'Definition (YAML)', widget: 'area', language: 'yaml', rows: 11, upload: true, required: true, test: 'definition', hint: values => (values.reason ? `Proposed because ${values.reason}.` : 'The same format as for `hivemind model apply`.'),
  placeholder: 'name: chat\nruntime: vllm\nweights: qwen3-0-6b\ncontext: 8192' };

export const validateDefinition = action({
  ...definitionForm, label: 'Validate', title: 'Validate a model definition', submit: 'Validate', icon: 'check', test: 'validate-definition', endpoint: CHECK, sometimes: [PLAN],
  fields: () => ({ namespace: namespaceField(), text: definitionField }), run: validate, result: ({ items }) => results(items),
  command: values => ['model', 'validate', '--file', 'model.yaml', inNamespace(values)],
});

/** Choosing weights opens the form again, with the definition that the cluster proposes for them. */
const weightsField = { label: 'Start from weights', test: 'definition-source', short: true, widget(value, _, props) {
  const sources = (installed().value?.items ?? []).filter(isReady);
  return h('select', { ...props, placeholder: undefined, value: value ?? '', onchange: event => deployModel.open(sources.find(one => keyOf(one) === event.target.value)) },
    h('option', { value: '' }, 'None'), sources.map(one => h('option', { value: keyOf(one) }, one.namespace === 'default' ? one.name : keyOf(one))));
} };

/** The subject, if any, is the weights to serve. */
export const deployModel = action({
  ...definitionForm, label: 'Deploy', title: 'Deploy a model', submit: 'Deploy', ...addition, test: 'deploy-model', endpoint: 'PUT /v1/apps/{name}', also: [CHECK, PLAN],
  fields: weights => ({ source: weightsField, namespace: namespaceField(weights), text: definitionField,
    canary: { label: 'Canary, if the model exists', advanced: true, hint: undefined, placeholder: 'None: update all replicas', options: [['1', '1 replica'], ['25%', '25% of the replicas'], ['50%', '50% of the replicas']] } }),
  async values(weights) {
    report = {};
    const proposal = weights?.volumes && (await readWeights(weights)).proposal;
    // The leading comments give the reason, which the hint shows, and CLI commands.
    return proposal && { source: keyOf(weights), text: proposal.definition.replace(/^(#.*\n)+/, ''), reason: proposal.reason };
  },
  async run(values, weights, request) {
    if (request.plan) {
      const { name, old, body } = request.plan;
      return request({ path: { name }, body, headers: old ? { 'If-Match': `"${old.version}"` } : { 'If-None-Match': '*' } });
    }
    const found = await validate(values, weights, request);
    report = found.body && !having(found.items, 'fail') ? {} : { ...found, text: values.text };
    if (report.items) throw new Error('Correct the definition. Nothing was deployed.');
    return found;
  },
  preview: ({ name, old, items }) => [old && note('warn', h('p', { 'data-test': 'replaces' }, prose(`Model \`${name}\` already exists. Deploying this definition replaces it.`))), results(items)],
  view: values => report.items && report.text === values.text && results(report.items),
  done(app) {
    keep('app', app);
    location.hash = modelLink(app);
    return `Deploying \`${app.name}\`.`;
  },
  command: (values, weights) => ['model', 'apply', '--file', 'model.yaml', flags({ canary: values.canary }), inChosenNamespace(values, weights)],
});
