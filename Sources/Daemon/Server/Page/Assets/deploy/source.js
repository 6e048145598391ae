// SPDX-License-Identifier: Apache-2.0
// The Source tab of an app: its git repository, builds, webhook and previews.
import { action, commandOn, fileTextField, flags, inNamespace, sizeText, then } from '../actions/action.js';
import { generatePassword } from '../actions/form.js';
import { appLink } from '../apps/apps.js';
import { isSame, ownHints } from '../apps/spec.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { can, keyOf, known, one } from '../base/state.js';
import { plural, prose, state, when } from '../base/words.js';
import { originWarning, publicOrigin } from '../network/routes.js';
import { anchor, button, copyable, empty, facts, headerBar, link, note, why } from '../widgets/parts.js';
import { buttons, loaded, section } from '../widgets/views.js';
import { connect } from './draft.js';
import { SECRET_ENDPOINT, putSecret } from './inputs.js';
import { sourceOf, sourcesFor } from './plan.js';
import { buildLog, buildStates, logView, poll } from './progress.js';

const SOURCE = '/v1/apps/{name}/source', renew = ['/v1/sources', 'source/'];
const states = { synced: ['good', 'Up to date'], pending: ['busy', 'Pending'], deploying: ['busy', 'Deploying'], drifted: ['warn', 'Changed by hand'], failed: ['bad', 'Failed'],
  paused: ['idle', 'Paused'], deleting: ['busy', 'Deleting'], expired: ['idle', 'Expired'] };
const stateOf = ({ state: name }) => state({ tone: states[name]?.[0] ?? 'idle', word: states[name]?.[1] ?? name });
const short = commit => commit && h('code', { title: commit }, commit.slice(0, 8));
const setCommand = (source, values) => ['app', 'source', 'set', source.name, inNamespace(source), values];

export const sync = action({
  label: 'Deploy now', icon: 'restart', kind: 'primary', test: 'sync', endpoint: `POST ${SOURCE}/sync`, renew, done: 'Deploying the newest commit.',
  command: commandOn('app', 'source', 'sync'),
});

const hasPreviews = values => values.previews || values.preview_domain;
const variables = label => ({ label, widget: 'map', add: 'Add variable', secret: true, item: { widget: 'text', mono: true, placeholder: 'unchanged' }, hint: 'Stored values are never shown. Type a value to replace one.' });
const envFile = label => ({ label, ...fileTextField, advanced: true, hint: 'It sets the variables that it names. The others stay.' });
/** The fields for variables, with their flags. */
const variableFlags = { variables: 'env', preview_variables: 'preview-env' };
const settings = ownHints({
  git: { label: 'Repository URL', required: true, mono: true }, branch: { label: 'Branch', short: true, placeholder: 'the default branch' }, path: { label: 'Compose file or its folder', short: true, placeholder: 'compose.yaml' },
  domains: { label: 'Domains', add: 'Add domain', item: { mono: true, placeholder: 'shop.example.com=web:8080' }, hint: 'In addition to the routes of the Compose file. The service and the port are optional.' },
  // An app has its variables in a tab of their own.
  variables: { ...variables('Variables'), when: (_, source) => !one('app', keyOf(source)) }, env: envFile('Variables from a .env file'), credentials: { label: 'Secret with the token or SSH key', pick: 'secret' },
  previews: { label: 'Preview other branches below the cluster domain', when: () => known.cluster?.domain, hint: 'Each one becomes public at `APP-BRANCH.DOMAIN`.' },
  preview_domain: { when: values => !values.previews, label: 'Domain for previews', mono: true, placeholder: 'preview.example.com', hint: 'Deploys other branches at `BRANCH.DOMAIN`.' },
  preview_branches: { label: 'Branches to preview', add: 'Add pattern', item: { mono: true, placeholder: 'feature/*' }, when: hasPreviews },
  preview_ttl: { label: 'Delete a preview after', placeholder: '7d', when: hasPreviews },
  preview_secrets: { label: 'Secrets to copy to previews', add: 'Add secret', item: { mono: true, placeholder: 'NAME=TEST_SECRET' }, when: hasPreviews },
  preview_variables: { ...variables('Variables of previews'), when: hasPreviews }, preview_env: { ...envFile('Variables of previews from a .env file'), when: hasPreviews },
  interval: { label: 'Check every', advanced: true, short: true }, deploy_timeout: { label: 'Time limit of a deploy', advanced: true, short: true, placeholder: '30m' },
  build_memory_bytes: { label: 'Memory of a build', advanced: true, placeholder: '2Gi' }, webhook_secret: { label: 'Secret of the webhook', pick: 'secret', advanced: true },
  ca: { label: 'CA certificate of the git server (PEM)', ...fileTextField, advanced: true }, known_hosts: { label: 'SSH host keys', widget: 'area', rows: 3, advanced: true },
});

/** A stored variable has an empty row, and stays unless the user types a value or removes the row. A hidden field has no rows. */
function variableChanges(rows, stored = []) {
  if (!rows) return [];
  return [...stored.filter(name => !Object.hasOwn(rows, name)).map(name => ({ name })),
    ...Object.entries(rows).filter(([name, value]) => value || !stored.includes(name)).map(([name, value]) => ({ name, value }))];
}

const emptyRows = names => Object.fromEntries((names ?? []).map(name => [name, '']));
const removedNames = list => list.filter(({ value }) => value === undefined).map(({ name }) => name);

function removalNote(values, current) {
  const names = Object.keys(variableFlags).flatMap(key => removedNames(variableChanges(values[key], current[key])));
  return names.length > 0 && note('warn', h('p', { 'data-test': 'removed-variables' }, prose(`Saving deletes \`${names.join('`, `')}\`, and deploys without the stored value.`)));
}

/** Only what differs, because naming the repository or the branch deploys again and can change the owner. An empty value removes a setting. */
function changes(values, current) {
  const { settings: old = {} } = current;
  const removal = key => (Array.isArray(old[key]) ? [] : typeof old[key] === 'number' ? 0 : '');
  const isPlain = key => !(key in variableFlags) && key !== 'previews' && !(key === 'preview_domain' && values.previews);
  const changed = Object.fromEntries([
    ...values.previews && !old.previews ? [['previews', true]] : [],
    ...Object.keys(settings).filter(key => isPlain(key) && !isSame(values[key], old[key] ?? undefined)).map(key => [key, values[key] ?? removal(key)]),
    ...Object.keys(variableFlags).map(key => [key, variableChanges(values[key], current[key])]).filter(([, list]) => list.length > 0)]);
  if (old.previews && !values.previews && known.cluster?.domain) changed.preview_domain ??= '';
  return changed.git ? { branch: values.branch ?? '', path: values.path ?? '', ...changed } : changed;
}

const flagNames = { domains: 'domain', env: 'env-file', preview_env: 'preview-env-file', preview_branches: 'preview-branch', preview_secrets: 'preview-secret', build_memory_bytes: 'build-memory', ca: 'ca-file', interval: 'every' };
const fileNames = { env: '.env', preview_env: 'preview.env', ca: 'ca.pem', known_hosts: 'known_hosts' };

function flagOf([key, value]) {
  const flag = variableFlags[key];
  if (flag) return flags({ [flag]: value.filter(item => item.value !== undefined).map(item => `${item.name}=${item.value}`), [`${flag}-rm`]: removedNames(value) });
  const name = flagNames[key] ?? key.replaceAll('_', '-');
  return value && value.length !== 0 ? flags({ [name]: fileNames[key] ?? sizeText(value) ?? value }) : `--${name}=`;
}

const edit = action({
  label: 'Settings', title: 'Git source', icon: 'edit', test: 'edit-source', wide: true, endpoint: `PUT ${SOURCE}`, edits: true, renew, fields: settings, done: 'Saved.',
  values: (_, current) => ({ ...current.settings, variables: emptyRows(current.variables), preview_variables: emptyRows(current.preview_variables) }),
  view: (values, _, current) => removalNote(values, current),
  // A request without settings would make the caller the owner.
  run: (values, _, request, current) => Object.keys(changes(values, current)).length > 0 && request({ body: changes(values, current) }),
  command: (values, source, current) => Object.keys(changes(values, current)).length > 0 && setCommand(source, Object.entries(changes(values, current)).map(flagOf)),
  example: { current: { settings: { git: 'https://git.example.com/shop.git' } } },
});

const webhookSecret = source => `${source.name}-webhook`;
const webhookURL = source => publicOrigin() + source.webhook_path;

const addWebhook = action({
  label: source => (source.webhook_path ? 'New webhook secret' : 'Set up a webhook'), title: 'Webhook', test: 'webhook', endpoint: `PUT ${SOURCE}`, also: [SECRET_ENDPOINT], renew,
  text: 'With a webhook, the git server reports each push immediately. The cluster keeps polling too.', loses: source => source.webhook_path && 'The present secret stops working.',
  fields: { secret: { label: 'Secret that signs the webhooks', widget: 'secret', generate: true, required: true } }, values: () => ({ secret: generatePassword() }),
  async run({ secret }, source, request) {
    await putSecret(request, webhookSecret(source), secret);
    return request({ body: { webhook_secret: webhookSecret(source) } });
  },
  result: (source, { secret }) => [h('p', 'Enter these in the webhook settings of your repository. The secret is not shown again.'),
    h('div.field', h('span', 'URL'), copyable(webhookURL(source), 'webhook-url')), why(originWarning()), h('div.field', h('span', 'Secret'), copyable(secret, 'webhook-secret'))],
  command: (_, source) => ['secret', 'set', webhookSecret(source), inNamespace(source), then, setCommand(source, flags({ 'webhook-secret': webhookSecret(source) }))],
});

const disconnect = action({
  label: 'Disconnect', title: 'Disconnect the repository?', test: 'disconnect', endpoint: `DELETE ${SOURCE}`, renew, done: 'Disconnected.',
  loses: ({ previews = [] }) => `New commits are no longer deployed, and the source's settings and variables are deleted${previews.length ? `, and so ${previews.length === 1 ? 'is' : 'are'} ${plural(previews.length, 'preview')} with all data` : ''}. The app keeps running.`,
  command: commandOn('app', 'source', 'rm'),
});

const failureView = error => error && [why(error, 'bad'), error.log?.length > 0 && logView(error.log.join('\n'), 'Output of the failed deploy', 'source-log')];

function buildView(source) {
  const log = buildLog(source, source.state === 'deploying' ? 700 : 10_000);
  // The error has the end of the same log.
  return [log?.state === 'failed' ? why(source.error, 'bad') : failureView(source.error),
    log && h('section', { key: 'build' }, h('header.split', h('h3', 'Latest build ', h('small', when(log.started_at))), state(buildStates[log.state])), logView(log.text, 'Build log', 'build-log'))];
}

const previewsView = ({ previews, settings: { preview_domain: domain } }) => (domain || previews.length > 0) && section({
  title: 'Previews', heading: 'h3', test: 'previews', items: previews, key: preview => preview.app, none: 'No other branch has a preview.', columns: [
    ['Branch', preview => (preview.commit && preview.state !== 'expired' ? anchor(appLink({ name: preview.app, namespace: preview.namespace }), preview.branch) : preview.branch)],
    ['State', preview => [stateOf(preview), preview.error && h('small', prose(preview.error.message))]], ['Commit', preview => short(preview.commit)],
    ['Address', preview => link(`https://${preview.domain}/`, preview.domain)], ['Expires', preview => when(preview.expires_at)]] });

function sourceView(found) {
  const source = { ...found, name: found.app }, { settings: own, drift, warnings, notes } = source;
  return [headerBar(h('span', { 'data-test': 'source-state' }, stateOf(source)), buttons([sync, edit, addWebhook, disconnect], source)),
    facts([['Repository', h('span.value', link(own.git))], ['Branch', source.branch], ['Commit', source.commit && [short(source.commit), ` ${source.subject}`]],
      ['Deployed', source.deployed_at && [when(source.deployed_at), ` as release ${source.release}`]], ['Deploying', short(source.deploying_commit)], ['Checked', `every ${own.interval}`],
      ['Domains', own.domains?.join(', ')], ['Permissions of', source.owner]]),
    source.webhook_path && h('div.field', h('span', 'Webhook URL'), copyable(webhookURL(source))), source.webhook_path && !source.webhook_url && why(originWarning()),
    drift.length > 0 && note('warn', h('p', h('b', source.state === 'paused' ? 'The source is paused:' : 'The next commit will replace these changes:')), drift.map(line => h('p', { 'data-test': 'drift' }, prose(line)))),
    [...warnings, ...notes].map(message => why({ message })), buildView(source), previewsView(source)];
}

/** The progress of a deploy raises no event. */
const readSource = app => poll(`source/${keyOf(app)}`, () => get('/v1/sources', { namespace: app.namespace }), 1000);

/** Also for a source whose first deploy has failed, so that it has no app. */
export function sourcePage(namespace, name) {
  const app = { namespace, name };
  return loaded(readSource(app), ({ items }) => {
    const source = items.find(other => other.app === name);
    return source ? sourceView(source) : empty('This app is not deployed from git.',
      can(`PUT ${SOURCE}`) && button('Connect a repository', { kind: 'primary', 'data-test': 'connect', onclick: () => connect(app) }));
  });
}

export const sourceTab = app => h('div.pad', { 'data-test': 'source' }, loaded(sourcesFor(app), () => {
  const parent = sourceOf(app);
  return parent && parent.namespace !== app.namespace
    ? h('p', 'This app is a preview of ', anchor(appLink({ name: parent.app, namespace: parent.namespace }, 'source'), parent.app), '.') : sourcePage(app.namespace, app.name);
}));
