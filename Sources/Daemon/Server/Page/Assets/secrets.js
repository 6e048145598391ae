// SPDX-License-Identifier: Apache-2.0
// What apps are given beside their images. What a secret says is written here, and never read.
import { ask, at, get, refuseKnown } from './api.js';
import { appLink } from './apps.js';
import { h } from './dom.js';
import { area, askDelete, button, empty, facts, field, input, open, refused, small, tabs, tell, waiting } from './parts.js';
import { all, keyOf, known, may, need, renew } from './state.js';
import { table } from './table.js';
import { bytes, plural, state, when } from './words.js';

export const dataTabs = here => tabs([['volumes', 'Volumes', '#/volumes'], ['secrets', 'Secrets', '#/secrets'], ['configs', 'Configs', '#/configs'], ['resources', 'Resources', '#/resources'], ['risks', 'Risks', '#/risks']], here, 'Data');

const none = [];
export const link = (kind, object) => `#/${kind}/${encodeURIComponent(object.namespace)}/${encodeURIComponent(object.name)}`;
export const read = kind => need(kind, () => get(`/v1/${kind}`), { every: 15_000, isLive: true });
const apps = (names, namespace) => (names.length ? names.map((name, index) => [index > 0 && ', ', h('a', { key: name, href: appLink({ name, namespace }) }, name)]) : h('span.dim', 'none'));
const nameColumn = kind => ({ id: 'name', name: 'Name', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by: item => item.name, cell: item => [h('a', { href: link(kind, item) }, item.name), item.namespace !== 'default' && h('small', item.namespace)] });

/** What one says cannot be had back once it is written over. */
const refuseSecret = (name, query) => refuseKnown('secret', name, () => get(at('secrets', name), query), 'Choose another name, or update the existing secret.');

/** For what is typed where it is needed. */
export async function keepSecret(name, namespace, data) {
  await refuseSecret(name, { namespace });
  await ask('PUT', at('secrets', name), { query: { namespace }, body: { data } });
  renew('secrets');
}

/** A new one, or what `old` is to say from now on. */
function write(kind, old) {
  const isSecret = kind === 'secrets', one = isSecret ? 'secret' : 'config';
  open({
    title: old ? `${isSecret ? 'Update' : 'Edit'} ${old.name}` : `New ${one}`, action: old ? 'Save' : 'Create', wide: true, test: `${one}-form`,
    form: { name: old?.name ?? '', namespace: old?.namespace ?? known.me?.namespace ?? 'default', data: old?.data ?? '' }, ready: form => form.name.trim() && (form.data || !isSecret),
    body: form => [
      !old && h('div.fields', field('Name', input(form, 'name', { autofocus: true, placeholder: isSecret ? 'db-password' : 'nginx.conf', 'data-test': 'name' })), !known.me?.namespace && field('Namespace', input(form, 'namespace'))),
      field(isSecret ? 'Value' : 'Contents', area(form, 'data', { autofocus: Boolean(old), 'data-test': 'data' }), `${isSecret ? 'The value is stored exactly as entered, including line breaks, and is never shown again. ' : ''}Apps that use it are updated one replica at a time.`),
    ],
    submit: async form => {
      const name = form.name.trim(), namespace = form.namespace.trim() || 'default', query = { namespace };
      if (isSecret && !old) await refuseSecret(name, query);
      // What somebody else wrote meanwhile is not lost.
      const headers = isSecret ? {} : old ? { 'If-Match': `"${old.version}"` } : { 'If-None-Match': '*' };
      try {
        await ask('PUT', at(kind, name), { query, headers, body: { data: form.data } });
      } catch (error) {
        if (error.status !== 412) throw error;
        throw Object.assign(new Error(old ? `\`${name}\` was changed while you were editing.` : `Config \`${name}\` already exists.`), { hint: old ? 'Copy your edits, close this dialog and review the new contents.' : 'Choose another name, or edit the existing config.' });
      }
      form.data = '';
      renew(kind);
      tell(`Saved \`${name}\`.`);
      location.hash = link(kind, { name, namespace });
    },
  });
}
export const newSecret = () => write('secrets');
export const newConfig = () => write('configs');

const remove = (kind, { name, namespace }) => askDelete({
  what: kind.slice(0, -1), name, text: 'Its contents are permanently deleted.', run: async () => {
    await ask('DELETE', at(kind, name), { query: { namespace } });
    renew(kind);
    location.hash = `#/${kind}`;
  } });

export function secretList() {
  const found = read('secrets');
  return [dataTabs('secrets'), refused(found.error), table({
    id: 'secrets', label: 'Secrets', items: found.value?.items ?? none, isRead: Boolean(found.value || found.error), keyOf, href: secret => link('secrets', secret),
    words: secret => [secret.name, secret.namespace, ...secret.used_by],
    chips: [{ id: '', name: 'All' }, { id: 'free', name: 'Unused', fits: secret => !secret.used_by.length }],
    columns: [nameColumn('secrets'),
      { id: 'used', name: 'Used by', width: 'minmax(120px, 2fr)', narrow: 'minmax(0, 1fr)', by: secret => secret.used_by[0] ?? '~', cell: secret => apps(secret.used_by, secret.namespace) },
      { id: 'versions', name: 'Versions', width: '80px', class: 'number', by: secret => secret.versions.length, cell: secret => secret.versions.length },
      { id: 'changed', name: 'Updated', width: '110px', narrow: '84px', by: secret => secret.updated_at, cell: secret => when(secret.updated_at) }],
    tools: may('operator') && button('New secret', { icon: 'plus', kind: 'primary', 'data-test': 'new-secret', onclick: newSecret }),
    none: empty('No secrets yet. Secrets provide passwords and keys to apps.', may('operator') && button('New secret', { icon: 'plus', kind: 'primary', onclick: newSecret })),
  })];
}

/** The object that is open, or what stands in its place. */
function pick(kind, namespace, name) {
  const found = read(kind), item = found.value?.items.find(other => other.name === name && other.namespace === namespace);
  return [item, { title: name, body: found.value ? empty(`\`${name}\` was not found in namespace \`${namespace}\`.`, h('a', { href: `#/${kind}` }, `All ${kind}`)) : refused(found.error) || waiting() }];
}

const inUse = users => state(users.length ? { tone: 'good', word: 'In use' } : { tone: 'idle', word: 'Unused' });

export function secretView(namespace, name) {
  const [secret, other] = pick('secrets', namespace, name);
  if (!secret) return other;
  const isUsed = secret.used_by.length > 0;
  return {
    title: name, label: `Secret ${name}`, head: inUse(secret.used_by),
    tools: may('operator') && [button('Update value', { icon: 'restart', 'data-test': 'set-secret', onclick: () => write('secrets', secret) }),
      button('Delete', { icon: 'delete', 'data-test': 'delete', disabled: isUsed, title: isUsed ? 'In use by an app' : '', onclick: () => remove('secrets', secret) })],
    body: h('div.pad', facts([['Used by', apps(secret.used_by, namespace)], ['Updated', when(secret.updated_at)], ['Namespace', namespace]]),
      h('section', h('h3', 'Versions'), small(['Version ID', 'Created', 'Used by'], secret.versions.map((version, index) => ({ key: version.version, cells: [[h('b', version.version), index === 0 && h('small', 'latest')], when(version.created_at), apps(version.used_by, namespace)] })), { label: 'Versions' })),
      h('p.dim', 'The value is never shown. Only the apps that use the secret can read it.')),
  };
}

const usersOf = config => all('app').filter(app => app.namespace === config.namespace && app.services.some(service => service.spec.configs?.some(file => file.name === config.name))).map(app => app.name);

export function configList() {
  const found = read('configs');
  return [dataTabs('configs'), refused(found.error), table({
    id: 'configs', label: 'Configs', items: found.value?.items ?? none, isRead: Boolean(found.value || found.error), keyOf, href: config => link('configs', config),
    words: config => [config.name, config.namespace],
    columns: [nameColumn('configs'),
      { id: 'used', name: 'Used by', width: 'minmax(120px, 2fr)', narrow: 'minmax(0, 1fr)', by: config => usersOf(config)[0] ?? '~', cell: config => apps(usersOf(config), config.namespace) },
      { id: 'size', name: 'Size', width: '90px', narrow: '76px', class: 'number', by: config => config.data.length, cell: config => bytes(config.data.length) },
      { id: 'version', name: 'Version ID', width: '110px', class: 'number', by: config => config.version, cell: config => config.version }],
    tools: may('operator') && button('New config', { icon: 'plus', kind: 'primary', 'data-test': 'new-config', onclick: newConfig }),
    none: empty('No configs yet. Configs provide small files to apps.', may('operator') && button('New config', { icon: 'plus', kind: 'primary', onclick: newConfig })),
  })];
}

export function configView(namespace, name) {
  const [config, other] = pick('configs', namespace, name);
  if (!config) return other;
  const users = usersOf(config);
  return {
    title: name, label: `Config ${name}`, head: inUse(users),
    tools: may('operator') && [button('Edit', { icon: 'apps', 'data-test': 'change-config', onclick: () => write('configs', config) }),
      button('Delete', { icon: 'delete', 'data-test': 'delete', disabled: users.length > 0, title: users.length ? 'In use by an app' : '', onclick: () => remove('configs', config) })],
    body: h('div.pad', facts([['Used by', apps(users, namespace)], ['Version ID', config.version], ['Lines', plural(config.data.split('\n').length, 'line')]]),
      config.data ? h('pre', { tabindex: '0', 'data-test': 'config-text' }, config.data) : h('p.dim', 'The config is empty.')),
  };
}
