// SPDX-License-Identifier: Apache-2.0
// An app by its Compose file: first what becomes of each key, then the deploy.
import { ask, at, get } from './api.js';
import { appLink } from './apps.js';
import { draw, h } from './dom.js';
import { area, button, field, input, note, refused, small, tell } from './parts.js';
import { keep, known, may, one } from './state.js';
import { plural, prose, state } from './words.js';

/** It stays while one looks at something else. */
const draft = { text: '', variables: '', name: '', namespace: undefined, plan: null, checked: '', error: null, step: '', shown: '' };
const BYTES_MAX = 1 << 20, SHOWN = 300;
const LABEL = 'com.docker.compose.project';
const verdicts = { refused: { tone: 'bad', word: 'Rejected' }, changed: { tone: 'warn', word: 'Changed' }, ignored: { tone: 'idle', word: 'Ignored' }, honoured: { tone: 'good', word: 'Supported' } };
const order = Object.keys(verdicts);

const spaceOf = () => (draft.namespace ?? known.me?.namespace ?? 'default').trim() || 'default';
const asked = () => JSON.stringify([draft.text, draft.variables, draft.name.trim(), spaceOf()]);

/** Does it with a word on how far it is; what goes wrong is shown in its place. */
async function step(run) {
  if (draft.step) return;
  draft.error = null;
  try { await run(word => { draft.step = word; draw(); }); } catch (error) { draft.error = error; }
  draft.step = '';
  draw();
}

const check = () => step(async say => {
  say('Reading the file');
  const mine = asked();
  draft.plan = null;
  draft.plan = await ask('POST', '/v1/compose/check', { query: { namespace: spaceOf() }, body: { text: draft.text, name: draft.name.trim() || undefined, variables: draft.variables || undefined } });
  draft.checked = mine;
  draft.shown = '';
});

const orNone = error => { if (error.status !== 404) throw error; return null; };

/** A config that says the same already stays as it is: a new version would replace the replicas that have it. */
async function write({ kind, name, data, is_shared: isShared }, query) {
  const old = kind === 'config' ? await get(at('configs', name), query).catch(orNone) : null;
  if (isShared ? !old : old?.data !== data) await ask('PUT', at(`${kind}s`, name), { query, body: { data } });
}

const upload = ({ kind, name, data, is_shared: shared }) => ({ kind, name, shared, data: btoa(Array.from(new TextEncoder().encode(data), byte => String.fromCharCode(byte)).join('')) });

const deploy = () => step(async say => {
  const { plan } = draft, namespace = spaceOf(), query = { namespace };
  say('Checking whether the app exists');
  const old = await get(at('apps', plan.app), query).catch(orNone);
  if (old && !one('app', `${namespace}/${plan.app}`)) {
    keep('app', old);
    throw new Error(`App \`${plan.app}\` already exists. Review the note about it, then deploy again.`);
  }
  // From feature level 6 on, the files are part of the release.
  const files = plan.files.length && (await get('/v1/cluster')).feature_level >= 6 ? plan.files.map(upload) : undefined;
  for (const [index, file] of files ? [] : plan.files.entries()) {
    say(`Writing ${file.kind} ${index + 1} of ${plan.files.length}`);
    await write(file, query);
  }
  say('Resolving images');
  // What a profile has brought up goes on.
  const others = (old?.services ?? []).filter(service => plan.left_out.includes(service.name) && !plan.services.some(other => other.name === service.name));
  const app = await ask('PUT', at('apps', plan.app), { query, headers: old ? { 'If-Match': `"${old.version}"` } : { 'If-None-Match': '*' }, body: { services: [...plan.services, ...others.map(service => service.spec)], files, volumes: plan.volumes } });
  keep('app', app);
  draft.plan = null;
  tell(`Deploying \`${plan.app}\`.`);
  location.hash = appLink(app);
});

/** Files from the disk: one Compose file, and its `.env`. */
async function take(files) {
  const isVariables = file => /(^|\.)env$/.test(file.name), given = [...files], large = given.find(file => file.size > BYTES_MAX);
  const fault = large ? `\`${large.name}\` is too large: the limit for a Compose file is 1 MiB.` : given.filter(file => !isVariables(file)).length > 1 ? 'Upload only one Compose file, optionally with its `.env`.' : '';
  if (fault) return tell(fault, { tone: 'bad', hint: 'To merge several files, run `hivemind up -f one.yaml -f two.yaml`.' });
  for (const file of given) draft[isVariables(file) ? 'variables' : 'text'] = await file.text();
  location.hash = '#/compose';
  draw();
  if (draft.text.trim()) check();
}

const hasFiles = event => event.dataTransfer?.types.includes('Files') && may('operator');
// Without this a browser leaves the page for the file.
addEventListener('dragover', event => { if (hasFiles(event)) event.preventDefault(); });
addEventListener('drop', event => {
  if (!hasFiles(event)) return;
  event.preventDefault();
  take(event.dataTransfer.files);
});

function findings({ findings: all }) {
  const counts = Object.fromEntries(order.map(verdict => [verdict, all.filter(finding => finding.verdict === verdict).length]));
  const isShown = finding => (draft.shown ? finding.verdict === draft.shown : ['refused', 'changed'].includes(finding.verdict));
  const shown = all.filter(isShown).sort((a, b) => order.indexOf(a.verdict) - order.indexOf(b.verdict));
  const chip = (id, name, count) => h('button.chip', { key: id, type: 'button', 'aria-pressed': String(draft.shown === id), 'data-test': `chip-${id || 'look'}`, onclick: () => { draft.shown = id; draw(); } }, name, h('em', count));
  return h('section', { 'aria-label': 'Result for each key', 'data-test': 'compose-findings' }, h('div.chips', chip('', 'To review', counts.refused + counts.changed), order.map(verdict => counts[verdict] > 0 && chip(verdict, verdicts[verdict].word, counts[verdict]))),
    shown.length ? small(['', 'Service', 'Key', 'Details', 'Line'], shown.slice(0, SHOWN).map((finding, index) => ({ key: index, cells: [state(verdicts[finding.verdict]), finding.service ?? '', h('code', finding.key || '–'), h('span.wrap', prose(finding.message || 'applied as written')),
      finding.line ? `${finding.file === 'compose.yaml' || !finding.file ? '' : `${finding.file}:`}${finding.line}` : ''] })), { label: 'Keys' }) : h('p.dim', 'Everything is applied as written.'),
    shown.length > SHOWN && h('p.dim', `Showing ${SHOWN} of ${shown.length}.`));
}

function outcome(plan) {
  const isRefused = plan.findings.some(finding => finding.verdict === 'refused'), old = plan.app && one('app', `${spaceOf()}/${plan.app}`);
  if (isRefused) return note('bad', h('p', { 'data-test': 'compose-sentence' }, 'Fix the rejected keys in the file before you deploy.'));
  const isForeign = old && !old.services.some(service => service.spec.labels?.[LABEL]);
  return note(isForeign ? 'warn' : 'good', h('p', { 'data-test': 'compose-sentence' }, h('b', plan.app), ` will have ${plural(plan.services.length, 'service')}: ${plan.services.map(service => service.name).join(', ')}.`),
    old && h('p', isForeign ? 'An app with this name exists and was not deployed from a Compose file. It will be replaced.' : `The app already exists. It gets a new release if anything has changed.`),
    plan.files.length > 0 && h('p.dim', `${plural(plan.files.length, 'secret or config', 'secrets and configs')} from the file will be saved first.`));
}

export function composePage() {
  if (!may('operator')) return h('div.page', h('h1', 'Compose file'), note('idle', h('p', 'Deploying requires the operator role.')));
  const plan = draft.checked === asked() ? draft.plan : null, canDeploy = plan?.services.length > 0, isBusy = Boolean(draft.step);
  return h('div.page', h('header.split', h('h1', 'Compose file'), h('a', { href: '#/apps' }, 'All apps')),
    h('form.compose', { 'data-test': 'compose-form', onsubmit: event => { event.preventDefault(); if (canDeploy) deploy(); else if (draft.text.trim()) check(); } },
      field('Contents', area(draft, 'text', { rows: 16, placeholder: 'services:\n  web:\n    image: nginx:1.27\n    ports: ["8080:80"]', 'data-test': 'compose-text',
        onkeydown: event => { if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) { event.preventDefault(); event.target.form.requestSubmit(); } } }), 'Paste the file, or drop it anywhere on this page, optionally with its `.env`. If it refers to other files, use `hivemind up`.'),
      h('div.fields', field('Upload a file', h('input', { type: 'file', multiple: true, accept: '.yaml,.yml,.env', onchange: event => { take(event.target.files).finally(() => { event.target.value = ''; }); } })),
        field('App name', input(draft, 'name', { placeholder: 'from the file', 'data-test': 'compose-name' })), !known.me?.namespace && field('Namespace', input(draft, 'namespace', { placeholder: 'default' }))),
      h('details', { open: Boolean(draft.variables) }, h('summary', 'Environment variables'), field('Contents of .env', area(draft, 'variables', { rows: 4, placeholder: 'TAG=1.27' }))),
      refused(draft.error), plan && outcome(plan),
      h('div.tools', h('button.primary', { type: 'submit', disabled: isBusy || !draft.text.trim(), 'aria-busy': isBusy, 'data-test': canDeploy ? 'compose-deploy' : 'compose-check' }, canDeploy ? `Deploy ${plan.app}` : 'Check file'),
        canDeploy && button('Check again', { disabled: isBusy, onclick: check }), h('span.dim', { role: 'status' }, draft.step && `${draft.step}…`))),
    plan && findings(plan));
}
