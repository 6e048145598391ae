// SPDX-License-Identifier: Apache-2.0
// The logins with which nodes pull images.
import { ask, at, get } from './api.js';
import { h } from './dom.js';
import { attempt, button, empty, field, input, open, refused, small, tabs, tell, waiting } from './parts.js';
import { mayAll, need, renew } from './state.js';

export const imageTabs = here => tabs([mayAll('viewer') && ['images', 'Images', '#/images'], ['scans', 'Scans', '#/scans'], mayAll('operator') && ['registries', 'Registries', '#/registries']].filter(Boolean), here, 'Images, scans and registries');

export const logIn = () => open({
  title: 'Log in to a registry', action: 'Log in', test: 'registry-form', form: { registry: '', username: '', password: '' }, ready: form => form.username.trim() && form.password,
  body: form => [field('Registry', input(form, 'registry', { autofocus: true, placeholder: 'docker.io', class: 'mono' }), 'Every node uses these credentials to pull images from this registry.'),
    h('div.fields', field('User name', input(form, 'username', { autocomplete: 'off' })), field('Password or access token', input(form, 'password', { type: 'password', autocomplete: 'off' })))],
  submit: async form => {
    const registry = form.registry.trim() || 'docker.io';
    await ask('PUT', at('registries', registry), { body: { username: form.username.trim(), password: form.password } });
    renew('registries');
    tell(`Logged in to \`${registry}\`.`);
    location.hash = '#/registries';
  },
});

export function registryList() {
  const found = need('registries', () => get('/v1/registries'), { every: 30_000 });
  return [imageTabs('registries'), h('div.page', h('header.split', h('h1', 'Registries'), mayAll('operator') && button('Log in', { icon: 'plus', kind: 'primary', 'data-test': 'log-in-registry', onclick: logIn })),
    refused(found.error), !found.value && !found.error && waiting(), found.value && (found.value.items.length ? small(['Registry', 'User name', 'Namespace', ''], found.value.items.map(login => ({ key: `${login.namespace}/${login.registry}`, cells: [h('b', login.registry), login.username, login.namespace ?? 'all',
      button('Log out', { kind: 'quiet', busy: `registry/${login.registry}`, onclick: () => attempt(`registry/${login.registry}`, async () => { await ask('DELETE', at('registries', login.registry), { query: login.namespace ? { owner: login.namespace } : {} }); renew('registries'); }, `Logged out of \`${login.registry}\`.`) })] })), { label: 'Registries' })
      : empty('No registry logins. Public images do not need one.')))];
}
