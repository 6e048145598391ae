// SPDX-License-Identifier: Apache-2.0
// The list of apps, and what one may do with each.
import { ask, at, get, once } from './api.js';
import { h } from './dom.js';
import { askDelete, askFirst, askName, attempt, button, empty, field, input, open, overtaken, tell } from './parts.js';
import { editor, formOf, specWith } from './spec.js';
import { all, forget, isRead, keep, keyOf, known, may } from './state.js';
import { table } from './table.js';
import { appState, hostText, needsLook, plural, prose, shortImage, state, when } from './words.js';

export const appLink = (app, ...rest) => `#/apps/${[app.namespace ?? 'default', app.name, ...rest].map(encodeURIComponent).join('/')}`;

/** Where it can be opened with a browser. */
export const portLinks = ports => ports.filter(port => port.host_port).map(port => {
  const host = port.host_address && port.host_address !== '0.0.0.0' ? hostText(port.host_address) : location.hostname;
  return port.protocol === 'tcp' ? h('a.port', { key: port.host_port, href: `http://${host}:${port.host_port}/`, target: '_blank', rel: 'noopener noreferrer', title: `Open port ${port.host_port}` }, `${port.host_port}`)
    : h('span.port', { key: `u${port.host_port}` }, `${port.host_port}/udp`);
});

const act = (app, verb, done, body) => attempt(`${verb}/${keyOf(app)}`, async () => {
  const answer = await ask('POST', at('apps', app, verb), { query: { namespace: app.namespace }, headers: once(), body });
  if (answer?.name) keep('app', answer);
}, done);

export const restart = app => act(app, 'restart', `\`${app.name}\` restarts, one replica after the other.`);
export const start = app => act(app, 'start', `\`${app.name}\` starts.`);
export const scale = (app, service, replicas) => {
  const before = app.services.find(other => other.name === service), text = `\`${service}\` will have ${plural(replicas, 'replica')}.`;
  // One that slept does so again by itself.
  const canUndo = before && !(before.reason && !before.replicas.desired);
  const undo = () => attempt(`undo/${keyOf(app)}`, async () => {
    const now = await get(at('apps', app), { namespace: app.namespace });
    if (now.services.find(other => other.name === service)?.replicas.desired !== replicas) throw overtaken(service);
    await scale(now, service, before.replicas.desired);
  });
  return act(app, 'scale', canUndo ? { text, action: 'Undo', run: undo } : text, { service, replicas });
};
export const rollback = (app, release) => askFirst({
  title: `Go back to ${release ? `release ${release}` : 'the release before'}?`, action: release ? `Go back to ${release}` : 'Go back', text: `\`${app.name}\` gets the image, environment and ports of ${release ? `release ${release}` : 'the release before'}.`,
  run: async () => {
    keep('app', await ask('POST', at('apps', app, 'rollback'), { query: { namespace: app.namespace }, headers: once(), body: release ? { to: release } : {} }));
    tell(`\`${app.name}\` goes back to ${release ? `release ${release}` : 'the release before'}.`);
  } });
export const stop = app => askFirst({
  title: `Stop ${app.name}?`, action: 'Stop', kind: 'danger', text: `${app.asleep ? 'No request wakes it any more' : app.replicas.running === 1 ? 'Its replica ends' : `Its ${app.replicas.running} replicas end`}, and clients get no answer until you start it again. Its data stays.`,
  run: async () => {
    keep('app', await ask('POST', at('apps', app, 'stop'), { query: { namespace: app.namespace }, headers: once() }));
    tell({ text: `\`${app.name}\` stops.`, action: 'Start again', run: () => start(app) });
  } });
export const rename = app => askName({ title: `Rename ${app.name}`, action: 'Rename', name: app.name, text: 'It goes on meanwhile. Others find it by its old name, too, until its next release is in.', run: async name => {
  const renamed = await ask('POST', at('apps', app, 'rename'), { query: { namespace: app.namespace }, body: { name } });
  forget('app', keyOf(app));
  keep('app', renamed);
  location.hash = appLink(renamed);
} });
export const remove = app => askDelete({
  what: 'app', name: app.name, text: 'Its replicas, its releases and its output go. Volumes stay.',
  run: async () => {
    await ask('DELETE', at('apps', app), { query: { namespace: app.namespace } });
    location.hash = '#/apps';
    tell(`\`${app.name}\` is being deleted.`);
  } });

export function deploy() {
  open({
    title: 'Deploy an app', action: 'Deploy', wide: true, test: 'deploy-form',
    form: { name: '', namespace: known.me?.namespace ?? 'default', ...formOf() },
    body: form => [
      h('div.fields', field('Name', input(form, 'name', { placeholder: 'web', autofocus: true, 'data-test': 'name' }), 'Letters `a-z`, digits and `-`.'),
        !known.me?.namespace && field('Namespace', input(form, 'namespace'))),
      editor(form, { isNew: true }),
    ],
    submit: async form => {
      const name = form.name.trim(), namespace = form.namespace.trim() || 'default';
      if (!name) throw new Error('The app needs a name.');
      const spec = specWith({ name, image: '' }, form);
      try {
        keep('app', await ask('PUT', at('apps', name), { query: { namespace }, headers: { 'If-None-Match': '*' }, body: { services: [spec] } }));
      } catch (error) {
        if (error.status !== 412) throw error;
        throw Object.assign(new Error(`There is an app \`${name}\` already.`), { hint: 'Choose another name, or change that app in its settings.' });
      }
      tell(`\`${name}\` is on its way.`);
      location.hash = appLink({ name, namespace });
    },
  });
}

export function appList() {
  return table({
    id: 'apps', label: 'Apps', items: all('app'), isRead: isRead('app'), keyOf, href: app => appLink(app),
    words: app => [app.name, app.namespace, app.image, appState(app).word, ...app.ports.map(port => String(port.host_port ?? '')), ...app.services.flatMap(service => [service.name, service.image])],
    chips: [{ id: '', name: 'All' }, { id: 'look', name: 'Need a look', fits: needsLook }, { id: 'busy', name: 'Under way', fits: app => appState(app).tone === 'busy' }, { id: 'idle', name: 'Stopped', fits: app => app.stopped }, { id: 'asleep', name: 'Asleep', fits: app => app.asleep }],
    columns: [
      { id: 'name', name: 'Name', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by: app => app.name, cell: app => [h('a', { href: appLink(app) }, app.name), app.namespace !== 'default' && h('small', app.namespace)] },
      { id: 'state', name: 'State', width: '130px', narrow: '112px', by: app => ['bad', 'warn', 'busy', 'good', 'idle'].indexOf(appState(app).tone), cell: app => state(appState(app)) },
      { id: 'replicas', name: 'Replicas', width: '90px', narrow: '56px', class: 'number', by: app => app.replicas.desired, cell: app => h('span', { class: app.replicas.ready < app.replicas.desired && !app.stopped ? 'short-of' : '', title: `${app.replicas.ready} of ${app.replicas.desired} answer` }, `${app.replicas.ready} / ${app.replicas.desired}`) },
      { id: 'image', name: 'Image', width: 'minmax(120px, 2fr)', class: 'mono', by: app => app.image, cell: app => h('span', { title: app.image }, shortImage(app.image)) },
      { id: 'ports', name: 'Ports', width: 'minmax(80px, 1fr)', by: app => app.ports[0]?.host_port ?? 0, cell: app => portLinks(app.ports) },
      { id: 'changed', name: 'Changed', width: '110px', by: app => app.updated_at, cell: app => when(app.updated_at) },
    ],
    tools: may('operator') && [button('Compose file', { 'data-test': 'compose', onclick: () => { location.hash = '#/compose'; } }), button('Deploy', { icon: 'plus', kind: 'primary', 'data-test': 'deploy', onclick: deploy })],
    none: empty('No app runs yet.', h('p.dim', prose('With a Compose file: `hivemind up`, or '), h('a', { href: '#/compose' }, 'paste it'), '. With an image:'), may('operator') && button('Deploy an app', { kind: 'primary', icon: 'plus', onclick: deploy })),
  });
}
