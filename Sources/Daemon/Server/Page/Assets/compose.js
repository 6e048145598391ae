// SPDX-License-Identifier: Apache-2.0
// Deploys a Compose file, a folder or an archive. The daemon plans and applies it; this page only shows the plan.
import { ask, at } from './api.js';
import { appLink } from './apps.js';
import { draw, h } from './dom.js';
import { area, button, field, input, note, refused, small, tell, why } from './parts.js';
import { keep, known, may, one } from './state.js';
import { pack } from './tar.js';
import { plural, prose, state } from './words.js';

/** It stays while the user looks at another page. `upload` replaces `text`. */
const draft = { text: '', upload: null, variables: '', profiles: '', name: '', namespace: undefined, result: null, checked: '', error: null, step: '', shown: '' };
const BYTES_MAX = 1 << 20, ARCHIVE_BYTES_MAX = 1 << 30, SHOWN = 300;
/** Proxies limit the size of a header. */
const HEADER_BYTES_MAX = 6000;
const LABEL = 'com.docker.compose.project';
const verdicts = { refused: { tone: 'bad', word: 'Rejected' }, changed: { tone: 'warn', word: 'Changed' }, ignored: { tone: 'idle', word: 'Ignored' }, honoured: { tone: 'good', word: 'Supported' } };
const order = Object.keys(verdicts);
let uploads = 0;

const spaceOf = () => (draft.namespace ?? known.me?.namespace ?? 'default').trim() || 'default';
const asked = () => JSON.stringify([draft.upload?.id ?? draft.text, draft.variables, draft.profiles, draft.name.trim(), spaceOf()]);
const hasInput = () => Boolean(draft.upload || draft.text.trim());

/** Does it with a word on how far it is; what goes wrong is shown in its place. */
async function step(run) {
  if (draft.step) return;
  draft.error = null;
  try { await run(word => { draft.step = word; draw(); }); } catch (error) { draft.error = error; }
  draft.step = '';
  draw();
}

/** The body and headers for the daemon. */
async function project({ upload, text }, variables) {
  const bytes = new TextEncoder().encode(variables), isLong = bytes.length > HEADER_BYTES_MAX;
  if (isLong && upload) throw new Error('The variables are too long. Put them into the `.env` of the project.');
  if (isLong) return { body: await pack([['compose.yaml', new Blob([text])], ['.env', new Blob([bytes])]]), headers: { 'Content-Type': 'application/x-tar' } };
  return { body: upload?.archive ?? new Blob([text]), headers: { 'Content-Type': upload ? 'application/x-tar' : 'application/yaml', ...(variables && { 'Hivemind-Env-File': btoa(String.fromCharCode(...bytes)) }) } };
}

const check = () => step(async say => {
  const mine = asked(), given = { ...draft }, namespace = spaceOf(), profiles = given.profiles.split(/[\s,]+/).filter(Boolean);
  const variables = given.variables + (profiles.length ? `\nCOMPOSE_PROFILES=${profiles.join(',')}` : '');
  const show = result => Object.assign(draft, { result, checked: mine, shown: '' });
  let app = given.name.trim();
  draft.result = null;
  if (!given.upload) {
    // This call finds the app's name in the file, and lists each rejected key with its line.
    say('Reading the file');
    const read = await ask('POST', '/v1/compose/check', { query: { namespace }, body: { text: given.text, name: app || undefined, variables: variables || undefined } });
    if (read.findings.some(finding => finding.verdict === 'refused')) return show({ findings: read.findings });
    app = read.app;
  }
  if (!app) throw new Error('Enter a name for the app.');
  say('Planning the deploy');
  const sent = await project(given, variables), plan = await ask('PUT', at('apps', app, 'project'), { ...sent, query: { namespace, dry_run: true } });
  return show({ findings: plan.findings ?? [], plan, sent });
});

/** The plan's ID makes the daemon reject the deploy if it would now do anything else than the page has shown. */
const deploy = () => step(async say => {
  const { plan, sent } = draft.result;
  say(plan.builds?.length ? `Building ${plural(plan.builds.length, 'image')}` : 'Resolving images');
  const app = await ask('PUT', at('apps', plan.name, 'project'), { ...sent, query: { namespace: plan.namespace, plan: plan.id } }).finally(() => { draft.result = null; });
  keep('app', app);
  tell(`Deploying \`${plan.name}\`.`);
  location.hash = appLink(app);
});

function choose(archive, label, name) {
  if (archive.size > ARCHIVE_BYTES_MAX) return tell(`\`${label}\` is too large: the limit for a project is 1 GiB.`, { tone: 'bad' });
  // A name that came from an earlier upload must not send this project to that app.
  if (!draft.name.trim() || draft.name === draft.upload?.name) draft.name = name.toLowerCase().replace(/[^a-z0-9]+/g, '-').replace(/^-|-$/g, '');
  draft.upload = { archive, label, name: draft.name, id: uploads += 1 };
  location.hash = '#/compose';
  return check();
}

function forgetUpload() {
  if (draft.name === draft.upload?.name) draft.name = '';
  draft.upload = null;
  draw();
}

/** `[path, File]` pairs whose paths start with the folder's name. */
async function takeFolder(entries) {
  if (!entries.length) return tell('The folder is empty.', { tone: 'bad' });
  const [folder] = entries[0][0].split('/'), files = entries.map(([path, file]) => [path.slice(folder.length + 1), file]).filter(([path]) => !path.startsWith('.git/'));
  const text = await files.find(([path]) => /^(docker-)?compose\.ya?ml$/.test(path))?.[1].slice(0, BYTES_MAX).text();
  return choose(await pack(files), `${folder}/`, text?.match(/^name:\s*["']?([\w-]+)/m)?.[1] ?? folder);
}

/** The files below a dropped folder. */
async function below(entry) {
  if (entry.isFile) return [[entry.fullPath.slice(1), await new Promise((done, fail) => { entry.file(done, fail); })]];
  const reader = entry.createReader(), found = [], next = () => new Promise((done, fail) => { reader.readEntries(done, fail); });
  for (let batch = await next(); batch.length; batch = await next()) found.push(await Promise.all(batch.map(below)));
  return found.flat(2);
}

/** Files from the disk: one Compose file or archive, and its `.env`. */
async function take(files) {
  const ending = /\.(tar|tar\.gz|tgz)$/, isVariables = file => /(^|\.)env$/.test(file.name), given = [...files];
  const large = given.find(file => file.size > BYTES_MAX && !ending.test(file.name)), [main, other] = given.filter(file => !isVariables(file));
  const fault = large ? `\`${large.name}\` is too large: the limit for a Compose file is 1 MiB.` : other ? 'Upload only one Compose file or archive, optionally with its `.env`.' : '';
  if (fault) return tell(fault, { tone: 'bad', hint: 'To deploy a project with several files, upload its folder.' });
  for (const file of given.filter(isVariables)) draft.variables = await file.text();
  if (main && ending.test(main.name)) return choose(main, main.name, main.name.replace(ending, ''));
  if (main) {
    forgetUpload();
    draft.text = await main.text();
  }
  location.hash = '#/compose';
  draw();
  return hasInput() && check();
}

const hasFiles = event => event.dataTransfer?.types.includes('Files') && may('operator');
// Without this a browser leaves the page for the file.
addEventListener('dragover', event => { if (hasFiles(event)) event.preventDefault(); });
addEventListener('drop', event => {
  if (!hasFiles(event)) return;
  event.preventDefault();
  const folder = [...event.dataTransfer.items].map(item => item.webkitGetAsEntry?.()).find(entry => entry?.isDirectory);
  if (folder) below(folder).then(takeFolder, error => tell(error.message, { tone: 'bad' }));
  else take(event.dataTransfer.files);
});

function findings({ findings: all }) {
  const counts = Object.fromEntries(order.map(verdict => [verdict, all.filter(finding => finding.verdict === verdict).length]));
  const isShown = finding => (draft.shown ? finding.verdict === draft.shown : ['refused', 'changed'].includes(finding.verdict));
  const shown = all.filter(isShown).sort((a, b) => order.indexOf(a.verdict) - order.indexOf(b.verdict));
  const chip = (id, name, count) => h('button.chip', { key: id, type: 'button', 'aria-pressed': String(draft.shown === id), 'data-test': `chip-${id || 'look'}`, onclick: () => { draft.shown = id; draw(); } }, name, h('em', count));
  return h('section', { 'aria-label': 'Result for each key', 'data-test': 'compose-findings' }, h('div.chips', chip('', 'To review', counts.refused + counts.changed), order.map(verdict => counts[verdict] > 0 && chip(verdict, verdicts[verdict].word, counts[verdict]))),
    shown.length ? small(['', 'Service', 'Key', 'Details', 'Line'], shown.slice(0, SHOWN).map((finding, index) => ({ key: index, cells: [state(verdicts[finding.verdict]), finding.service ?? '', h('code', finding.key || '–'), h('span.wrap', prose(finding.message || 'applied as written')),
      finding.line ? `${finding.file === 'compose.yaml' || !finding.file ? '' : `${finding.file}:`}${finding.line}` : ''] })), { label: 'Keys' }) : h('p.dim', 'Every key is applied as written.'),
    shown.length > SHOWN && h('p.dim', `Showing ${SHOWN} of ${shown.length}.`));
}

/** The losses come first. */
function outcome({ plan }) {
  if (!plan) return note('bad', h('p', { 'data-test': 'compose-sentence' }, 'Fix the rejected keys in the file before you deploy.'));
  const old = one('app', `${plan.namespace}/${plan.name}`), isForeign = old && !old.services.some(service => service.spec.labels?.[LABEL]);
  const losses = plan.losses ?? [], changes = plan.changes ?? [];
  const services = plan.services.map(service => service.name).filter(name => !losses.some(loss => loss.kind === 'service' && [loss.service, loss.name].includes(name)));
  return h('div.compose', { 'data-test': 'compose-plan' },
    losses.length > 0 && note(losses.some(loss => loss.kind !== 'setting') ? 'bad' : 'warn', h('div', { 'data-test': 'compose-losses' }, h('p', h('b', 'This deploy removes parts of the app:')), losses.map(loss => h('p', prose(loss.message))))),
    note(isForeign || losses.length ? 'warn' : 'good', h('p', { 'data-test': 'compose-sentence' }, h('b', plan.name), ` will have ${plural(services.length, 'service')}: ${services.join(', ')}.`),
      isForeign && h('p', 'An app with this name exists and was not deployed from a Compose file. It will be replaced.'),
      plan.builds?.length > 0 && h('p.dim', `${plural(plan.builds.length, 'image')} will be built first.`),
      plan.changed_files?.length > 0 && h('p.dim', `New content: ${plan.changed_files.join(', ')}.`)),
    plan.warnings?.map(warning => why(warning)),
    changes.length > 0 && small(['Service', 'Field', 'Now', 'After the deploy'], changes.slice(0, SHOWN).map((change, index) => ({ key: index,
      cells: [change.service, h('code', change.field), ...[change.from, change.to].map(value => h('span.wrap', value && change.field.startsWith('env') ? '…' : value ?? '–'))] })), { label: 'Changes' }));
}

const picker = (label, props, run) => field(label, h('input', { type: 'file', ...props, onchange: event => { run([...event.target.files]).finally(() => { event.target.value = ''; }); } }));

export function composePage() {
  if (!may('operator')) return h('div.page', h('h1', 'Compose file'), note('idle', h('p', 'Deploying requires the operator role.')));
  const result = draft.checked === asked() ? draft.result : null, plan = result?.plan, isBusy = Boolean(draft.step);
  return h('div.page', h('header.split', h('h1', 'Compose file'), h('a', { href: '#/apps' }, 'All apps')),
    h('form.compose', { 'data-test': 'compose-form', onsubmit: event => { event.preventDefault(); if (plan) deploy(); else if (hasInput()) check(); } },
      draft.upload ? note('idle', h('p', 'Project: ', h('b', draft.upload.label)), button('Paste a file instead', { 'data-test': 'compose-forget', onclick: forgetUpload }))
        : field('Contents', area(draft, 'text', { rows: 16, placeholder: 'services:\n  web:\n    image: nginx:1.27\n    ports: ["8080:80"]', 'data-test': 'compose-text',
          onkeydown: event => { if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) { event.preventDefault(); event.target.form.requestSubmit(); } } }), 'Paste the file, or drop it anywhere on this page, optionally with its `.env`. If it refers to other files, upload its folder.'),
      h('div.fields', picker('Upload a file or archive', { multiple: true, accept: '.yaml,.yml,.env,.tar,.gz,.tgz', 'data-test': 'compose-file' }, take),
        picker('Upload a folder', { webkitdirectory: true, 'data-test': 'compose-folder' }, files => takeFolder(files.map(file => [file.webkitRelativePath, file])))),
      h('div.fields', field('App name', input(draft, 'name', { placeholder: 'from the file', 'data-test': 'compose-name' })), !known.me?.namespace && field('Namespace', input(draft, 'namespace', { placeholder: 'default' })),
        field('Profiles', input(draft, 'profiles', { placeholder: 'none' }))),
      h('details', { open: Boolean(draft.variables) }, h('summary', 'Environment variables'), field('Contents of .env', area(draft, 'variables', { rows: 4, placeholder: 'TAG=1.27' }))),
      refused(draft.error), result && outcome(result),
      h('div.tools', h('button.primary', { type: 'submit', disabled: isBusy || !hasInput(), 'aria-busy': isBusy, 'data-test': plan ? 'compose-deploy' : 'compose-check' }, plan ? `Deploy ${plan.name}` : 'Check file'),
        plan && button('Check again', { disabled: isBusy, onclick: check }), h('span.dim', { role: 'status' }, draft.step && `${draft.step}…`))),
    result && findings(result));
}
