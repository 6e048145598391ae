// SPDX-License-Identifier: Apache-2.0
// Follows a deploy: the build log, the rollout, and the test of each domain.
import { appLink, portLinks, progress } from '../apps/apps.js';
import { at, get, ifMissing } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { can, keep, keyOf, need, one } from '../base/state.js';
import { moment, prose, readyText, state } from '../base/words.js';
import { nameOf } from '../network/routes.js';
import { button, goesTo, link, objectLink, pageLink, refused, why } from '../widgets/parts.js';
import { live } from '../widgets/views.js';

const LOG_CHARACTERS_MAX = 256 << 10, DOMAINS_MAX = 5;

/** Like `need`, for what no event announces. */
export const poll = (key, read, every) => need(key, () => read().finally(() => setTimeout(draw, every + 20)), { every });

const readLog = (app, query) => get(at('apps', app, 'build-log'), { namespace: app.namespace, ...query }).catch(ifMissing(null));

/** The app's latest build log; each request adds only the new lines. */
export function buildLog(app, every) {
  if (!can('GET /v1/apps/{name}/build-log')) return null;
  const entry = poll(`build-log/${keyOf(app)}`, async () => {
    await null;
    const old = entry.value?.state === 'running' ? entry.value : null, log = await readLog(app, old && { id: old.id, after: old.end });
    return log && log.id === old?.id ? { ...log, text: (old.text + log.text).slice(-LOG_CHARACTERS_MAX) } : log;
  }, every);
  return entry.value;
}

/** It stays at its end unless the user has scrolled up. */
function followEnd(node) {
  let isAtEnd = true;
  const follow = () => { if (isAtEnd) node.scrollTop = node.scrollHeight; };
  node.onscroll = () => { isAtEnd = node.scrollHeight - node.scrollTop - node.clientHeight < 24; };
  new MutationObserver(follow).observe(node, { childList: true, characterData: true, subtree: true });
  follow();
}

// Build tools colour their output, and redraw lines with a carriage return.
export const logView = (text, label, test) => h('pre.output', { tabindex: '0', role: 'region', 'aria-label': label, 'data-test': test, made: followEnd },
  text.replace(/\u001b\[[\d;?]*[A-Za-z]/g, '').replace(/^.*\r(?!\n)/gm, '').replaceAll('\r', '')); // eslint-disable-line no-control-regex

export const buildStates = { running: { tone: 'busy', word: 'Building' }, succeeded: { tone: 'good', word: 'Built' }, failed: { tone: 'bad', word: 'Failed' } };

export const sourceLink = (namespace, name) => pageLink('new/source', namespace, name);

/** The deploys that this page has started, by app. A reloaded page shows the app's latest one. */
const started = new Map();

/**
 * Sends a deploy and opens its page. A request that builds takes minutes, so its outcome appears there; any other throws its refusal.
 * `back()` returns to the form.
 */
export async function follow(plan, send, { back, isFromGit } = {}) {
  const hasBuilds = plan.builds?.length > 0, run = { hasBuilds, back, isFromGit, isPending: true };
  run.oldLog = hasBuilds && (await readLog(plan).catch(() => null))?.id;
  const sent = send().then(reply => { if (!isFromGit) keep('app', reply); }).finally(() => { run.isPending = false; draw(); });
  if (hasBuilds && !isFromGit) sent.catch(error => { run.error = error; draw(); }); else await sent;
  started.set(keyOf(plan), run);
  location.hash = objectLink('new/progress', plan);
}

const stage = (title, status, test, ...body) => h('section', { key: test, 'data-test': test }, h('header.split', h('h2', title), h('span', { role: 'status', 'data-test': `${test}-state` }, state(status))), body);

function rolloutState(app) {
  const { state: outcome = 'succeeded', rest } = app.rollout ?? {};
  if (outcome === 'running') return { tone: 'busy', word: rest ? 'Waiting for you' : 'Rolling out' };
  return { succeeded: { tone: 'good', word: 'Deployed' }, rolled_back: { tone: 'bad', word: 'Rolled back' }, superseded: { tone: 'warn', word: 'Replaced by a newer change' } }[outcome] ?? { tone: 'bad', word: 'Failed' };
}

function rolloutStage(app) {
  const status = rolloutState(app), log = status.tone === 'bad' && live(at('apps', app, 'releases'), { namespace: app.namespace }).value?.items[0]?.log;
  return stage('Rollout', status, 'rollout-stage', progress(app), why(app.rollout?.reason ?? app.reason, status.tone === 'bad' ? 'bad' : 'warn'),
    log?.length > 0 && logView(log.join('\n'), 'Output of the failed replica', 'failure-log'),
    h('ul.remarks', app.services.map(service => h('li', { key: service.name }, h('b', service.name), h('p.dim', `${readyText(service.replicas)} ready`)))),
    portLinks(app).length > 0 && h('p', 'Published ports: ', portLinks(app)));
}

const stepNames = { name: 'DNS', certificate: 'Certificate', request: 'Request', app: 'App' };
const issuers = { local: 'issued by the cluster\'s own CA', acme: 'issued by a public CA', given: 'your own certificate' };

function domainStage(route, expectsPublicCA) {
  const name = nameOf(route), { value, error } = poll(`route-check/${name}`, () => get(at('route-checks', name), { namespace: route.namespace }), 3000);
  // The nodes matter only if one of them fails.
  const steps = value?.steps.filter(step => !step.passed || !step.what.startsWith('node ') && step.what !== 'app') ?? [];
  const { certificate_source: issuer, certificate_reason: obstacle, https } = value?.route ?? {}, isIssuing = https !== 'off' && (!issuer || expectsPublicCA && issuer === 'local' && !obstacle);
  const toneOf = step => (step.what === 'certificate' && isIssuing && (step.passed || !issuer) ? 'busy' : !step.passed ? 'bad' : step.hint ? 'warn' : 'good');
  const status = !value ? { tone: 'busy', word: 'Testing' } : steps.some(step => toneOf(step) === 'bad') ? { tone: 'bad', word: 'Not reachable yet' } : isIssuing ? { tone: 'busy', word: 'Getting a certificate' } : { tone: 'good', word: 'Live' };
  return stage(link(route.url, name), status, `domain-${name}`, refused(error), h('ul.remarks', steps.map(step => h('li', { key: step.what, 'data-test': `check-${step.what}` },
    state({ tone: toneOf(step), word: stepNames[step.what] ?? step.what }),
    toneOf(step) === 'busy' ? h('p', 'It is being issued.')
      : h('p', prose(step.what === 'certificate' ? step.detail.replace(/^\w+/, word => issuers[word] ?? word).replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/, moment) : step.detail), step.hint && h('small', prose(step.hint)))))));
}

function domainStages(app) {
  const routes = live('/v1/routes', { namespace: app.namespace }).value?.items.filter(route => route.app === app.name && !route.domain.startsWith('*')) ?? [];
  const hasPublicCA = routes.length > 0 && Boolean(live('/v1/certificate-authority').value?.acme);
  return routes.slice(0, DOMAINS_MAX).map(route => domainStage(route, hasPublicCA));
}

export function progressView(namespace, name) {
  const key = { namespace, name }, run = started.get(keyOf(key)) ?? {}, app = one('app', keyOf(key));
  const source = run.isFromGit !== false && poll(`source/${keyOf(key)}`, () => get('/v1/sources', { namespace }), 1000).value?.items.find(other => other.app === name);
  const isFetching = run.isFromGit && !source || source && source.observed_revision < source.revision && !source.error;
  const latest = run.hasBuilds !== false && buildLog(key, run.isPending || isFetching ? 600 : 5000), log = latest?.id !== run.oldLog && latest;
  const failure = run.error ?? source?.error, isBuilding = run.isPending || log?.state === 'running' || isFetching && app?.rollout?.state !== 'running';
  // An error of the source or the request stands for the rollout, unless a release was written.
  const hasRollout = app && !isBuilding && !run.error && (!failure || rolloutState(app).tone === 'bad');
  return [
    (log || run.hasBuilds && !failure) && stage('Build', buildStates[log?.state] ?? { tone: 'busy', word: isBuilding ? 'Preparing' : 'Done' }, 'build-stage', log && logView(log.text, 'Build log', 'build-log')),
    failure && h('div', { key: 'failure', 'data-test': 'deploy-error' }, refused({ message: log ? failure.message.split('; the last lines of the build')[0] : failure.message, hint: failure.hint, actions: failure.actions })),
    hasRollout ? rolloutStage(app) : !failure && stage('Rollout', { tone: 'idle', word: 'Not started' }, 'rollout-stage'),
    hasRollout && rolloutState(app).tone === 'good' && domainStages(app),
    h('div.tools', { key: 'tools' }, app && button(`Open ${name}`, { kind: 'primary', 'data-test': 'open-app', onclick: goesTo(appLink(app)) }),
      source?.error && button('Open the source', { 'data-test': 'open-source', onclick: goesTo(sourceLink(namespace, name)) }),
      !source && run.back && (failure || hasRollout && rolloutState(app).tone === 'bad') && button('Back to the settings', { 'data-test': 'back-to-form', onclick: run.back })),
  ];
}
