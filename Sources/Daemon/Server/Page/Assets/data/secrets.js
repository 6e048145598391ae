// SPDX-License-Identifier: Apache-2.0
// Secrets and configs. The page writes the value of a secret, and never reads it.
import { action, addition, commandOn, deletion, fileTextField, flags, inChosenNamespace, inNamespace, ownName, raw } from '../actions/action.js';
import { appsByName } from '../apps/apps.js';
import { ownHints } from '../apps/spec.js';
import { giveConfig, giveSecret } from '../apps/update.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, keyOf, known, need } from '../base/state.js';
import { bytes, plural, prose, state, when } from '../base/words.js';
import { anchor, empty, facts, goesTo, headerBar, note, objectLink, refused, small, waiting } from '../widgets/parts.js';
import { linkColumn, table, tableItems, USED_BY } from '../widgets/table.js';
import { buttons } from '../widgets/views.js';

const none = [];
export const read = kind => need(kind, () => get(`/v1/${kind}`), { every: 15_000, isLive: true });
const nameColumn = kind => linkColumn(item => objectLink(kind, item));

/** The namespace of a new object, unless the subject or the caller's token determines it. */
export const namespaceField = subject => !subject?.namespace && !known.me.namespace && { label: 'Namespace', pick: 'namespace', placeholder: 'default', short: true, hint: undefined };

/** Opens the saved object, unless the user came from another page, such as an app's settings. */
const saved = kind => object => {
  if (location.hash.startsWith(`#/${kind}`)) location.hash = objectLink(kind, object);
  return object.unchanged ? `\`${object.name}\` already has this value.` : `Saved \`${object.name}\`.`;
};

// MARK: Secrets

const SECRET_BYTES_MAX = 512_000;
const secretName = subject => ({ name: { label: 'Name', placeholder: 'db-password', short: true }, namespace: namespaceField(subject) });

const valueFields = ownHints({
  input: { label: 'Type of value', value: 'line', options: [['line', 'Password or token'], ['lines', 'Several lines'], ['file', 'File']] },
  data: { label: 'Value', widget: 'secret', generate: true, when: values => values.input === 'line', hint: 'The value is never shown again.' },
  text: { label: 'Value', widget: 'area', secret: true, required: true, errorOf: 'data', when: values => values.input === 'lines', hint: 'The value is stored exactly as entered, and is never shown again.' },
  file: { label: 'File', widget: 'file', required: true, errorOf: 'data', when: values => values.input === 'file', check: file => file.size > SECRET_BYTES_MAX && 'A secret can have at most 500 KiB.' },
});

const base64 = async file => btoa([...new Uint8Array(await file.arrayBuffer())].map(byte => String.fromCharCode(byte)).join(''));

const secretForm = {
  endpoint: 'PUT /v1/secrets/{name}', formTest: 'secret-form', renew: ['secrets', 'pick/v1/secrets'], done: saved('secrets'),
  body: async ({ data, text, file }) => (file ? { data: await base64(file), encoding: 'base64' } : { data: data ?? text }),
  command: (values, secret) => ['secret', 'set', values.name ?? secret.name, inChosenNamespace(values, secret), flags({ file: values.file?.name ?? (values.text && 'value.txt') })],
};

export const newSecret = action({ ...secretForm, label: 'New secret', submit: 'Create', ...addition, test: 'new-secret', creates: true,
  fields: subject => ({ ...secretName(subject), ...valueFields }) });

const setSecret = action({ ...secretForm, label: 'Update value', title: secret => `Update ${secret.name}`, icon: 'edit', test: 'set-secret', edits: true, fields: valueFields,
  loses: secret => `The present value is replaced${secret.source ? ', and the link to its store ends' : ''}.${secret.used_by?.length ? ` These apps are updated one replica at a time: ${secret.used_by.join(', ')}.` : ''}` });

const stores = [['vault', 'Vault or OpenBao'], ['aws', 'AWS Secrets Manager'], ['url', 'A URL']];
const inStore = (...kinds) => values => kinds.includes(values.kind);
const byStore = texts => values => texts[values.kind];

const linkFields = ownHints({
  kind: { label: 'Store', value: 'vault', options: stores },
  url: { label: 'URL', mono: true, hint: byStore({ vault: 'The server, such as `https://vault.example.com:8200`.', aws: 'Only for an endpoint other than Amazon\'s.', url: 'The body of a GET request is the value.' }) },
  path: { label: 'Path or name', mono: true, short: true, required: true, placeholder: 'secret/db', when: inStore('vault', 'aws') },
  region: { label: 'Region', short: true, required: true, placeholder: 'eu-west-1', when: inStore('aws') },
  field: { label: 'Field of the JSON', short: true, placeholder: 'password' },
  credentials: { label: 'Token', widget: 'secret', when: inStore('vault', 'url'), hint: 'It is stored encrypted, and is never shown again.' },
  keys: { label: 'AWS credentials file', ...fileTextField, secret: true, required: true, errorOf: 'credentials', when: inStore('aws') },
  refresh: { label: 'Refresh every', widget: 'text', placeholder: '5m', advanced: true, short: true },
  vault_namespace: { label: 'Vault namespace', advanced: true, short: true, when: inStore('vault') },
  ca: { label: 'CA certificate of the store (PEM)', ...fileTextField, advanced: true },
});

const linkForm = {
  endpoint: 'PUT /v1/secrets/{name}/source', formTest: 'link-form', submit: 'Link', wide: true, renew: ['secrets', 'pick/v1/secrets'], done: saved('secrets'),
  text: 'The cluster reads the value now and on a schedule, and updates the apps that use it. If the store fails, the secret keeps its value.',
  body: ({ name, namespace, keys, ...source }) => ({ credentials: keys, ...source }),
  command: (values, secret) => ['secret', 'link', values.name ?? secret.name, inChosenNamespace(values, secret),
    flags({ [values.kind]: values.path ?? values.url, 'store-address': values.path && values.url, field: values.field, region: values.region, 'vault-namespace': values.vault_namespace,
      every: values.refresh, 'credentials-file': (values.credentials ?? values.keys) && 'credentials.txt', 'ca-file': values.ca && 'ca.pem' })],
};

const newLink = action({ ...linkForm, label: 'Link from a store', test: 'new-link', creates: true, fields: subject => ({ ...secretName(subject), ...linkFields }) });

const linkSecret = action({ ...linkForm, label: secret => (secret.source ? 'Replace the link' : 'Link to a store'), title: secret => `Link ${secret.name} to a store`, test: 'link-secret', fields: linkFields,
  edits: secret => `/v1/secrets/${encodeURIComponent(secret.name)}`, values: ({ source }) => source && { kind: source.kind, field: source.field, refresh: source.refresh },
  loses: 'The store\'s value replaces the present one.' });

const refreshSecret = action({
  label: 'Refresh now', icon: 'restart', test: 'refresh-secret', endpoint: 'POST /v1/secrets/{name}/refresh', renew: 'secrets', when: secret => secret.source,
  done: ({ name, unchanged }) => (unchanged ? 'The store has the same value.' : `\`${name}\` has a new value.`), command: commandOn('secret', 'refresh'),
});

const unlinkSecret = action({
  label: 'Unlink', title: secret => `Unlink ${secret.name}?`, test: 'unlink-secret', endpoint: 'DELETE /v1/secrets/{name}/source', renew: 'secrets', when: secret => secret.source,
  loses: 'The link and its credentials are deleted. The secret keeps its value, but no longer follows the store.', command: (_, secret) => ['secret', 'link', secret.name, '--off', inNamespace(secret)],
});

// MARK: Configs

const contents = { label: 'Contents', widget: 'area', language: 'text', rows: 12, upload: true, required: false, hint: 'Apps that use the config are updated one replica at a time.' };

const configForm = {
  endpoint: 'PUT /v1/configs/{name}', formTest: 'config-form', wide: true, renew: ['configs', 'pick/v1/configs'], done: saved('configs'), body: ({ data = '' }) => ({ data }),
  command: (values, config) => ['config', 'set', values.name ?? config.name, inChosenNamespace(values, config), raw('< config.txt')],
};

export const newConfig = action({ ...configForm, label: 'New config', submit: 'Create', ...addition, test: 'new-config', creates: true,
  fields: subject => ({ name: { label: 'Name', placeholder: 'nginx.conf', short: true }, namespace: namespaceField(subject), data: contents }) });

const editConfig = action({ ...configForm, label: 'Edit', title: config => `Edit ${config.name}`, icon: 'edit', test: 'change-config', edits: true, fields: { data: contents },
  values: (_, current) => ({ data: current?.data }) });

const removal = (noun, loses) => action({
  ...deletion, title: item => `Delete ${noun} ${item.name}?`, endpoint: `DELETE /v1/${noun}s/{name}`, renew: `${noun}s`, loses, confirm: ownName,
  done: goesTo(`#/${noun}s`), command: commandOn(noun, 'delete'),
});
const deleteSecret = removal('secret', 'The value and all its versions are permanently deleted.'), deleteConfig = removal('config', 'The contents are permanently deleted.');
const unlessUsed = users => (users.length ? { disabled: true, title: 'In use' } : {});

// MARK: Views

/** The routes that get their certificate or their users from a secret. */
const routesOf = secret => (read('routes').value?.items ?? none).filter(route => route.namespace === secret.namespace && [route.certificate, route.users].includes(secret.name)).map(route => route.domain);
const secretUsers = secret => [...secret.used_by, ...routesOf(secret)];
const usedBy = secret => (routesOf(secret).length ? [secret.used_by.length > 0 && [appsByName(secret.used_by, secret.namespace), ', '], [...new Set(routesOf(secret))].join(', ')] : appsByName(secret.used_by, secret.namespace));

export function secretList() {
  const found = read('secrets');
  return [refused(found.error), table({
    id: 'secrets', label: 'Secrets', ...tableItems(found), keyOf, href: secret => objectLink('secrets', secret),
    words: secret => [secret.name, secret.namespace, ...secret.used_by],
    chips: [{ id: 'free', name: 'Unused', fits: secret => !secretUsers(secret).length }, { id: 'linked', name: 'Linked', fits: secret => secret.source }, { id: 'failing', name: 'Refresh failing', fits: secret => secret.source?.error }],
    columns: [nameColumn('secrets'),
      { ...USED_BY, by: secret => secret.used_by[0] ?? '~', cell: usedBy },
      { id: 'versions', name: 'Versions', width: '80px', class: 'number', by: secret => secret.versions.length },
      { id: 'changed', name: 'Updated', width: '110px', narrow: '84px', by: secret => secret.updated_at, format: when }],
    tools: buttons([newLink, newSecret]), none: empty('No secrets yet. Secrets provide passwords and keys to apps.', newSecret.button()),
  })];
}

/** The object that is open, or what stands in its place. */
function pick(kind, namespace, name) {
  const found = read(kind), item = found.value?.items.find(other => other.name === name && other.namespace === namespace);
  return [item, { title: name, body: found.value && !found.isBusy ? empty(`\`${name}\` was not found in namespace \`${namespace}\`.`, anchor(`#/${kind}`, `All ${kind}`)) : refused(found.error) || waiting() }];
}

const inUse = users => state(users.length ? { tone: 'good', word: 'In use' } : { tone: 'idle', word: 'Unused' });

export function secretView(namespace, name) {
  const [secret, other] = pick('secrets', namespace, name);
  if (!secret) return other;
  const users = secretUsers(secret), { source } = secret;
  return {
    title: name, label: `Secret ${name}`, head: inUse(users), tools: [buttons([giveSecret, setSecret], secret), deleteSecret.button(secret, unlessUsed(users))],
    body: h('div.pad', facts([['Used by', usedBy(secret)], ['Updated', when(secret.updated_at)], ['Namespace', namespace]]),
      h('section', { 'data-test': 'secret-source' }, headerBar(h('h3', 'External store'), buttons([refreshSecret, linkSecret, unlinkSecret], secret, { kind: 'quiet' })),
        source?.error && note('bad', h('p', 'The refresh started failing ', when(source.failing_since), ': ', prose(source.error))),
        source ? facts([['Store', stores.find(([kind]) => kind === source.kind)?.[1]], ['URL', h('code', source.url)], ['Field', source.field], ['Refresh', `every ${source.refresh}`]]) : h('p.dim', 'The secret is not linked to a store.')),
      h('section', h('h3', 'Versions'), small(['Version ID', 'Created', 'Used by'], secret.versions.map((version, index) => ({ key: version.version, cells: [[h('b', version.version), index === 0 && h('small', 'latest')], when(version.created_at), appsByName(version.used_by, namespace)] })), 'Versions')),
      h('p.dim', 'The value is never shown. Only the apps that use the secret can read it.')),
  };
}

const usersOf = config => all('app').filter(app => app.namespace === config.namespace && app.services.some(service => service.spec.configs?.some(file => file.name === config.name))).map(app => app.name);

export function configList() {
  const found = read('configs');
  return [refused(found.error), table({
    id: 'configs', label: 'Configs', ...tableItems(found), keyOf, href: config => objectLink('configs', config),
    words: config => [config.name, config.namespace],
    columns: [nameColumn('configs'),
      { ...USED_BY, by: config => usersOf(config)[0] ?? '~', cell: config => appsByName(usersOf(config), config.namespace) },
      { id: 'size', name: 'Size', width: '90px', narrow: '76px', class: 'number', by: config => config.data.length, cell: config => bytes(config.data.length) },
      { id: 'version', name: 'Version ID', width: '110px', class: 'number', by: config => config.version }],
    tools: newConfig.button(), none: empty('No configs yet. Configs provide small files to apps.', newConfig.button()),
  })];
}

export function configView(namespace, name) {
  const [config, other] = pick('configs', namespace, name);
  if (!config) return other;
  const users = usersOf(config);
  return {
    title: name, label: `Config ${name}`, head: inUse(users),
    tools: [buttons([giveConfig, editConfig], config), deleteConfig.button(config, unlessUsed(users))],
    body: h('div.pad', facts([['Used by', appsByName(users, namespace)], ['Version ID', config.version], ['Lines', plural(config.data.split('\n').length, 'line')]]),
      config.data ? h('pre', { tabindex: '0', 'data-test': 'config-text' }, config.data) : h('p.dim', 'The config is empty.')),
  };
}
