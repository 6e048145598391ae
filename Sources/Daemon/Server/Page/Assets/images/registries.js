// SPDX-License-Identifier: Apache-2.0
// The logins with which nodes pull images.
import { action, addition, flags } from '../actions/action.js';
import { ownHints } from '../apps/spec.js';
import { h } from '../base/dom.js';
import { can, known } from '../base/state.js';
import { tabs } from '../widgets/parts.js';
import { SCOPE_COLUMN, section } from '../widgets/views.js';

export const imageTabs = here => tabs([can('GET /v1/images') && ['images', 'Images', '#/images'], ['updates', 'Updates', '#/updates'], ['scans', 'Scans', '#/scans'], can('GET /v1/registries') && ['registries', 'Registries', '#/registries']], here, 'Images, updates, scans and registries');

/** Images and logins belong to the cluster or to one namespace. A token that is limited to a namespace has no choice. */
export const ownerField = (placeholder = 'default') => !known.me.namespace && { label: 'Namespace', pick: 'namespace', placeholder, advanced: true, hint: 'Only this namespace can use it. Enter `*` to share it with all namespaces.' };
export const ownerFlag = owner => owner && (owner === '*' ? ['--cluster-wide'] : ['--namespace', owner]);
export const ownerOf = item => item.namespace ?? '*';

export const logIn = action({
  label: 'Log in', title: 'Log in to a registry', submit: 'Log in', ...addition, test: 'log-in-registry', formTest: 'registry-form', endpoint: 'PUT /v1/registries/{name}', renew: '/v1/registries',
  text: 'Every node uses these credentials to pull the namespace\'s images from this registry. They replace an earlier login to it.',
  fields: () => ownHints({ name: { label: 'Registry', value: 'docker.io', mono: true }, username: 'User name', password: { label: 'Password or access token', widget: 'secret' }, owner: ownerField() }),
  done(login) {
    location.hash = '#/registries';
    return `Logged in to \`${login.registry}\`.`;
  },
  command: values => ['registry', 'login', values.name, flags({ username: values.username }), ownerFlag(values.owner)],
});

const logOut = action({
  label: 'Log out', title: login => `Log out of ${login.registry}?`, test: 'log-out-registry', endpoint: 'DELETE /v1/registries/{name}', renew: '/v1/registries',
  loses: 'The credentials are deleted. Nodes can no longer pull private images from this registry.',
  path: (_, login) => ({ name: login.registry }), query: (_, login) => ({ owner: ownerOf(login), namespace: undefined }),
  command: (_, login) => ['registry', 'logout', login.registry, ownerFlag(ownerOf(login))], example: { subject: { registry: 'ghcr.io' } },
});

export const registryList = () => [imageTabs('registries'), h('div.page', section({
  title: 'Registries', heading: 'h1', path: '/v1/registries', key: login => `${login.namespace ?? ''}/${login.registry}`, actions: [logIn], rowActions: [logOut], none: 'No registry logins. Public images do not need one.',
  columns: [['Registry', login => h('b', login.registry)], ['User name', login => login.username], SCOPE_COLUMN] }))];
