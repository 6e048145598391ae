// SPDX-License-Identifier: Apache-2.0
// What apps are given beside their images. What a secret says is written here, and never read.
import { ask, at, get, refuseKnown } from './api.js';
import { appLink } from './apps.js';
import { h } from './dom.js';
import { area, askDelete, button, empty, facts, field, input, open, refused, small, tabs, tell, waiting } from './parts.js';
import { all, keyOf, known, may, need, renew } from './state.js';
import { table } from './table.js';
import { bytes, plural, state, when } from './words.js';

export const dataTabs = here => tabs([['volumes', 'Volumes', '#/volumes'], ['secrets', 'Secrets', '#/secrets'], ['configs', 'Configs', '#/configs']], here, 'Data');

const none = [];
export const link = (kind, object) => `#/${kind}/${encodeURIComponent(object.namespace)}/${encodeURIComponent(object.name)}`;
export const read = kind => need(kind, () => get(`/v1/${kind}`), { every: 15_000, isLive: true });
const apps = (names, namespace) => (names.length ? names.map((name, index) => [index > 0 && ', ', h('a', { key: name, href: appLink({ name, namespace }) }, name)]) : h('span.dim', 'nobody'));
const nameColumn = kind => ({ id: 'name', name: 'Name', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by: item => item.name, cell: item => [h('a', { href: link(kind, item) }, item.name), item.namespace !== 'default' && h('small', item.namespace)] });

/** What one says cannot be had back once it is written over. */
const refuseSecret = (name, query) => refuseKnown('secret', name, () => get(at('secrets', name), query), 'Choose another name, or give that one a new value.');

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
    title: old ? `${isSecret ? 'New value of' : 'Change'} ${old.name}` : `New ${one}`, action: old ? 'Save' : 'Create', wide: true, test: `${one}-form`,
    form: { name: old?.name ?? '', namespace: old?.namespace ?? known.me?.namespace ?? 'default', data: old?.data ?? '' }, ready: form => form.name.trim() && (form.data || !isSecret),
    body: form => [
      !old && h('div.fields', field('Name', input(form, 'name', { autofocus: true, placeholder: isSecret ? 'db-password' : 'nginx.conf', 'data-test': 'name' })), !known.me?.namespace && field('Namespace', input(form, 'namespace'))),
      field(isSecret ? 'Value' : 'Text', area(form, 'data', { autofocus: Boolean(old), 'data-test': 'data' }), `${isSecret ? 'It is kept as it stands here, with its line ends, and never shown again. ' : ''}Apps that have it get the new one, one replica after the other.`),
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
        throw Object.assign(new Error(old ? `\`${name}\` was changed meanwhile.` : `There is a config \`${name}\` already.`), { hint: old ? 'Copy what you wrote, close this, and look at the new text.' : 'Choose another name, or change that one.' });
      }
      form.data = '';
      renew(kind);
      tell(`\`${name}\` is kept.`);
      location.hash = link(kind, { name, namespace });
    },
  });
}
export const newSecret = () => write('secrets');
export const newConfig = () => write('configs');

const remove = (kind, { name, namespace }) => askDelete({
  what: kind.slice(0, -1), name, text: 'What it says is gone for good.', run: async () => {
    await ask('DELETE', at(kind, name), { query: { namespace } });
    renew(kind);
    location.hash = `#/${kind}`;
  } });

export function secretList() {
  const found = read('secrets');
  return [dataTabs('secrets'), refused(found.error), table({
    id: 'secrets', label: 'Secrets', items: found.value?.items ?? none, isRead: Boolean(found.value || found.error), keyOf, href: secret => link('secrets', secret),
    words: secret => [secret.name, secret.namespace, ...secret.used_by],
    chips: [{ id: '', name: 'All' }, { id: 'free', name: 'Not used', fits: secret => !secret.used_by.length }],
    columns: [nameColumn('secrets'),
      { id: 'used', name: 'Used by', width: 'minmax(120px, 2fr)', narrow: 'minmax(0, 1fr)', by: secret => secret.used_by[0] ?? '~', cell: secret => apps(secret.used_by, secret.namespace) },
      { id: 'versions', name: 'Versions', width: '80px', class: 'number', by: secret => secret.versions.length, cell: secret => secret.versions.length },
      { id: 'changed', name: 'Changed', width: '110px', narrow: '84px', by: secret => secret.updated_at, cell: secret => when(secret.updated_at) }],
    tools: may('operator') && button('New secret', { icon: 'plus', kind: 'primary', 'data-test': 'new-secret', onclick: newSecret }),
    none: empty('There are no secrets yet: passwords and keys that apps are given.', may('operator') && button('New secret', { icon: 'plus', kind: 'primary', onclick: newSecret })),
  })];
}

/** The object that is open, or what stands in its place. */
function pick(kind, namespace, name) {
  const found = read(kind), item = found.value?.items.find(other => other.name === name && other.namespace === namespace);
  return [item, { title: name, body: found.value ? empty(`There is no \`${name}\` in \`${namespace}\`.`, h('a', { href: `#/${kind}` }, `All ${kind}`)) : refused(found.error) || waiting() }];
}

const inUse = users => state(users.length ? { tone: 'good', word: 'In use' } : { tone: 'idle', word: 'Not used' });

export function secretView(namespace, name) {
  const [secret, other] = pick('secrets', namespace, name);
  if (!secret) return other;
  const isUsed = secret.used_by.length > 0;
  return {
    title: name, label: `Secret ${name}`, head: inUse(secret.used_by),
    tools: may('operator') && [button('New value', { icon: 'restart', 'data-test': 'set-secret', onclick: () => write('secrets', secret) }),
      button('Delete', { icon: 'delete', 'data-test': 'delete', disabled: isUsed, title: isUsed ? 'An app uses it' : '', onclick: () => remove('secrets', secret) })],
    body: h('div.pad', facts([['Used by', apps(secret.used_by, namespace)], ['Changed', when(secret.updated_at)], ['Namespace', namespace]]),
      h('section', h('h3', 'Versions'), small(['Version ID', 'Made', 'Used by'], secret.versions.map((version, index) => ({ key: version.version, cells: [[h('b', version.version), index === 0 && h('small', 'the newest')], when(version.created_at), apps(version.used_by, namespace)] })), { label: 'Versions' })),
      h('p.dim', 'What it says is shown to nobody but the apps that have it.')),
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
    none: empty('There are no configs yet: small files that apps are given.', may('operator') && button('New config', { icon: 'plus', kind: 'primary', onclick: newConfig })),
  })];
}

export function configView(namespace, name) {
  const [config, other] = pick('configs', namespace, name);
  if (!config) return other;
  const users = usersOf(config);
  return {
    title: name, label: `Config ${name}`, head: inUse(users),
    tools: may('operator') && [button('Change', { icon: 'apps', 'data-test': 'change-config', onclick: () => write('configs', config) }),
      button('Delete', { icon: 'delete', 'data-test': 'delete', disabled: users.length > 0, title: users.length ? 'An app uses it' : '', onclick: () => remove('configs', config) })],
    body: h('div.pad', facts([['Used by', apps(users, namespace)], ['Version ID', config.version], ['Lines', plural(config.data.split('\n').length, 'line')]]),
      config.data ? h('pre', { tabindex: '0', 'data-test': 'config-text' }, config.data) : h('p.dim', 'It is empty.')),
  };
}
