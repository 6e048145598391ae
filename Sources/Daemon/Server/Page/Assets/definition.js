// SPDX-License-Identifier: Apache-2.0
// Validates and deploys a model definition, like `hivemind model validate` and `hivemind model apply`.
import { ask, at, get } from './api.js';
import { draw, h } from './dom.js';
import { modelLink } from './models.js';
import { area, attempt, button, choice, close, field, input, note, open, refused, small, tell } from './parts.js';
import { keep, keyOf, known, may } from './state.js';
import { installed, isReady, readWeights } from './weights.js';
import { plural, prose, state } from './words.js';

export const isModel = app => app.services.some(service => service.spec.labels?.['hivemind.model']);

const verdicts = { pass: { tone: 'good', word: 'Pass' }, warn: { tone: 'warn', word: 'Warning' }, fail: { tone: 'bad', word: 'Fail' } };
const item = (check, verdict, { message, hint }) => ({ check, verdict, detail: message, hint });
const having = (items, verdict) => items.filter(one => one.verdict === verdict).length;

function results(items) {
  const failed = having(items, 'fail'), warned = having(items, 'warn');
  return h('section.report', { 'data-test': 'report', made: node => node.scrollIntoView({ block: 'nearest' }) },
    note(failed ? 'bad' : warned ? 'warn' : 'good', h('p', { role: 'status' }, failed ? `${plural(failed, 'check')} failed.` : warned ? `Valid, with ${plural(warned, 'warning')}.` : 'All checks passed.')),
    small(['Check', 'Result', 'Details'], items.map((one, index) => ({ key: index, cells: [one.check, state(verdicts[one.verdict]), [h('span.wrap', prose(one.detail)), one.hint && h('small', prose(one.hint))]] })), { label: 'Checks' }));
}

/** Plans the deploy, which checks policies, quotas, the image and the placement. */
async function placement(name, namespace, body) {
  if (!may('operator')) return [item('node', 'warn', { message: 'checking the image and the placement requires the operator role' })];
  try {
    const plan = await ask('POST', at('apps', name, 'plan'), { query: { namespace }, body });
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
export const validateServed = (model, app) => attempt(`validate/${keyOf(model)}`, async () => {
  const copies = (await get('/v1/weights', { namespace: model.namespace })).items.flatMap(weights => weights.volumes).filter(copy => copy.used_by.includes(model.name));
  const items = [...copies.map(copy => item('weights', copy.phase === 'ready' ? 'pass' : 'fail', copy.reason ?? { message: `volume \`${copy.volume}\` on \`${copy.node}\` is ${copy.phase}` })),
    ...await placement(model.name, model.namespace, { services: app.services.map(service => service.spec) })];
  open({ title: `Validation of ${model.name}`, wide: true, test: 'validation', body: () => results(items) });
});

/** Survives a closed dialog, so that Esc does not lose the text. */
const draft = { text: '', namespace: '', canary: '', source: '', proposal: null, report: null, error: null };
const namespaceOf = () => known.me?.namespace ?? (draft.namespace.trim() || 'default');
const inputs = () => JSON.stringify([draft.text, namespaceOf(), draft.canary]);
const currentReport = () => (draft.report?.inputs === inputs() ? draft.report : null);

async function validate() {
  const report = { inputs: inputs(), namespace: namespaceOf() }, query = { namespace: report.namespace }, canary = draft.canary || undefined;
  Object.assign(draft, { report: null, error: null });
  const { model: name, items, service } = await ask('POST', '/v1/models/check', { query: { ...query, strict: true }, body: { text: draft.text } });
  if (service) {
    report.body = { services: [service], canary };
    report.old = await get(at('apps', name), query).catch(error => { if (error.status !== 404) throw error; });
    if (report.old && !isModel(report.old)) items.push(item('name', 'fail', { message: `app \`${name}\` exists and is not a model`, hint: 'choose another name' }));
    else items.push(...await placement(name, report.namespace, report.body));
  }
  Object.assign(draft, { report: Object.assign(report, { name, items }) });
  return report;
}

async function deploy() {
  const seen = currentReport(), { name, namespace, items, body, old } = await validate();
  // An existing model is replaced only after the user has seen the note about it.
  if (!body || having(items, 'fail') || (old && !seen?.old)) return;
  const app = await ask('PUT', at('apps', name), { query: { namespace }, headers: old ? { 'If-Match': `"${old.version}"` } : { 'If-None-Match': '*' }, body });
  keep('app', app);
  Object.assign(draft, { text: '', canary: '', source: '', proposal: null, report: null });
  close();
  tell(`Deploying \`${name}\`.`);
  location.hash = modelLink(app);
}

/** Shows an error inside the dialog, which covers the toasts. */
const inDialog = run => attempt('definition', () => run().catch(error => { draft.error = error; }));

async function propose(weights) {
  const { proposal } = await readWeights(weights);
  if (!proposal) throw new Error('This node cannot propose a definition. Upgrade it, or run `hivemind model init`.');
  // The leading comments give the reason, which the dialog shows, and CLI commands.
  const text = proposal.definition.replace(/^(#.*\n)+/, '');
  Object.assign(draft, { text, namespace: weights.namespace, source: keyOf(weights), proposal: { text, reason: proposal.reason }, error: null });
}

function editor() {
  const sources = (installed().value?.items ?? []).filter(isReady), report = currentReport();
  const pick = event => {
    const weights = sources.find(one => keyOf(one) === event.target.value);
    draft.source = event.target.value;
    if (weights) inDialog(() => propose(weights)); else draw();
  };
  return [h('div.fields', sources.length > 0 && field('Start from weights', choice(draft, 'source', [['', 'none'], ...sources.map(one => [keyOf(one), one.namespace === 'default' ? one.name : keyOf(one)])], { onchange: pick, 'data-test': 'definition-source' })),
    !known.me.namespace && field('Namespace', input(draft, 'namespace', { placeholder: 'default' })),
    may('operator') && (draft.canary || draft.report?.old) && field('Canary', choice(draft, 'canary', [['', 'none: update all replicas'], ['1', '1 replica'], ['25%', '25 % of the replicas'], ['50%', '50 % of the replicas']], { 'data-test': 'canary' }))),
  field('Definition (YAML)', area(draft, 'text', { key: 'text', rows: 11, autofocus: true, placeholder: 'name: chat\nruntime: vllm\nweights: qwen3-0-6b\ncontext: 8192', 'data-test': 'definition',
    onkeydown: event => { if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) { event.preventDefault(); event.target.form.requestSubmit(); } } }),
  draft.proposal?.text === draft.text ? `Proposed because ${draft.proposal.reason}.` : 'The same format as for `hivemind model apply`.'),
  report?.old && isModel(report.old) && note('warn', h('p', { 'data-test': 'replaces' }, prose(`Model \`${report.name}\` already exists. Deploying this definition replaces it.`))),
  report && results(report.items), refused(draft.error)];
}

const show = options => {
  Object.assign(draft, { report: null, error: null });
  open({ wide: true, stays: true, test: 'definition-form', ready: () => draft.text.trim(), body: editor, ...options });
};

export const validateDefinition = () => show({ title: 'Validate a model definition', action: 'Validate', submit: async () => { await validate(); } });

/** With `weights`, starts from the definition that the cluster proposes for them. */
export const deployModel = weights => attempt('propose', async () => {
  if (weights) await propose(weights);
  show({ title: 'Deploy a model', action: 'Deploy', submit: deploy,
    tools: () => button('Validate', { busy: 'definition', 'data-test': 'validate', onclick: () => inDialog(validate) }) });
});
