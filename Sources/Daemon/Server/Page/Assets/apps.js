// SPDX-License-Identifier: Apache-2.0
// The list of apps, and what one may do with each.
import { ask, at, get, once } from './api.js';
import { h } from './dom.js';
import { askDelete, askFirst, askName, attempt, button, empty, field, input, open, overtaken, tell } from './parts.js';
import { editor, formOf, specWith } from './spec.js';
import { all, forget, isRead, keep, keyOf, known, may } from './state.js';
import { table } from './table.js';
import { answering, appState, expected, hostText, imagesOf, needsLook, plural, prose, readyText, shortImage, state, when } from './words.js';

export const appLink = (app, ...rest) => `#/apps/${[app.namespace ?? 'default', app.name, ...rest].map(encodeURIComponent).join('/')}`;

/** By container port, as in the CLI. */
const usualSchemes = { 80: 'http', 3000: 'http', 8000: 'http', 8080: 'http', 443: 'https', 8443: 'https' };

/** The URL of a published port, if it probably serves HTTP. A database port has none. */
export function portURL(app, port) {
  if (!port.host_port || port.protocol !== 'tcp') return null;
  const check = app.services.find(service => service.name === port.service)?.spec.health?.http;
  // A check without a port uses the first published one.
  const first = app.ports.find(other => other.service === port.service && other.protocol === 'tcp');
  const scheme = check && (check.port ?? first.container_port) === port.container_port ? (check.https ? 'https' : 'http') : usualSchemes[port.container_port];
  const host = port.host_address && port.host_address !== '0.0.0.0' ? hostText(port.host_address) : location.hostname;
  return scheme ? `${scheme}://${host}:${port.host_port}/` : null;
}

export const portLinks = app => app.ports.filter(port => port.host_port).map(port => {
  const href = portURL(app, port), key = `${port.host_port}/${port.protocol}`;
  return href ? h('a.port', { key, href, target: '_blank', rel: 'noopener noreferrer', title: `Open port ${port.host_port}` }, `${port.host_port}`) : h('span.port', { key }, key);
});

function imageCell(app) {
  const images = imagesOf(app);
  return h('span', { title: images.join('\n') }, shortImage(app.image), images.length > 1 && ` (+${images.length - 1} more)`);
}

const act = (app, verb, done, body) => attempt(`${verb}/${keyOf(app)}`, async () => {
  const answer = await ask('POST', at('apps', app, verb), { query: { namespace: app.namespace }, headers: once(), body });
  if (answer?.name) keep('app', answer);
}, done);

export const restart = app => act(app, 'restart', `Restarting \`${app.name}\`, one replica at a time.`);
export const start = app => act(app, 'start', `Starting \`${app.name}\`.`);
export const scale = (app, service, replicas) => {
  const before = app.services.find(other => other.name === service), text = `Scaling \`${service}\` to ${plural(replicas, 'replica')}.`;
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
  title: `Roll back to ${release ? `release ${release}` : 'the previous release'}?`, action: release ? `Roll back to ${release}` : 'Roll back', text: `\`${app.name}\` will use the image, environment variables and ports of ${release ? `release ${release}` : 'the previous release'}.`,
  run: async () => {
    keep('app', await ask('POST', at('apps', app, 'rollback'), { query: { namespace: app.namespace }, headers: once(), body: release ? { to: release } : {} }));
    tell(`Rolling back \`${app.name}\` to ${release ? `release ${release}` : 'the previous release'}.`);
  } });
export const stop = app => askFirst({
  title: `Stop ${app.name}?`, action: 'Stop', kind: 'danger', text: `${app.asleep ? 'Requests will no longer wake the app' : `${plural(app.replicas.running, 'replica')} will be stopped`}, and clients will get no response until you start the app again. Its data is kept.`,
  run: async () => {
    keep('app', await ask('POST', at('apps', app, 'stop'), { query: { namespace: app.namespace }, headers: once() }));
    tell({ text: `Stopping \`${app.name}\`.`, action: 'Start again', run: () => start(app) });
  } });
export const rename = app => askName({ title: `Rename ${app.name}`, action: 'Rename', name: app.name, text: 'The app keeps running. Its old name also resolves until its next release is rolled out.', run: async name => {
  const renamed = await ask('POST', at('apps', app, 'rename'), { query: { namespace: app.namespace }, body: { name } });
  forget('app', keyOf(app));
  keep('app', renamed);
  location.hash = appLink(renamed);
} });
export const remove = app => askDelete({
  what: 'app', name: app.name, text: 'This deletes the app\'s replicas, releases and logs. Its volumes are kept.',
  run: async () => {
    await ask('DELETE', at('apps', app), { query: { namespace: app.namespace } });
    location.hash = '#/apps';
    tell(`Deleting \`${app.name}\`.`);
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
      if (!name) throw new Error('Enter a name for the app.');
      const spec = specWith({ name, image: '' }, form);
      try {
        keep('app', await ask('PUT', at('apps', name), { query: { namespace }, headers: { 'If-None-Match': '*' }, body: { services: [spec] } }));
      } catch (error) {
        if (error.status !== 412) throw error;
        throw Object.assign(new Error(`App \`${name}\` already exists.`), { hint: 'Choose another name, or edit the existing app\'s settings.' });
      }
      tell(`Deploying \`${name}\`.`);
      location.hash = appLink({ name, namespace });
    },
  });
}

export function appList() {
  return table({
    id: 'apps', label: 'Apps', items: all('app'), isRead: isRead('app'), keyOf, href: app => appLink(app),
    words: app => [app.name, app.namespace, app.image, appState(app).word, ...app.ports.map(port => String(port.host_port ?? '')), ...app.services.flatMap(service => [service.name, service.image])],
    chips: [{ id: '', name: 'All' }, { id: 'look', name: 'Needs attention', fits: needsLook }, { id: 'busy', name: 'In progress', fits: app => appState(app).tone === 'busy' }, { id: 'idle', name: 'Stopped', fits: app => app.stopped }, { id: 'asleep', name: 'Scaled to zero', fits: app => app.asleep }],
    columns: [
      { id: 'name', name: 'Name', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by: app => app.name, cell: app => [h('a', { href: appLink(app) }, app.name), app.namespace !== 'default' && h('small', app.namespace)] },
      { id: 'state', name: 'State', width: '130px', narrow: '112px', by: app => ['bad', 'warn', 'busy', 'good', 'idle'].indexOf(appState(app).tone), cell: app => state(appState(app)) },
      { id: 'replicas', name: 'Replicas', width: '90px', narrow: '56px', class: 'number', by: app => expected(app.replicas), cell: app => h('span', { class: app.replicas.ready < expected(app.replicas) && !app.stopped ? 'short-of' : '', title: answering(app.replicas) }, readyText(app.replicas)) },
      { id: 'image', name: 'Image', width: 'minmax(120px, 2fr)', class: 'mono', by: app => app.image, cell: imageCell },
      { id: 'ports', name: 'Ports', width: 'minmax(80px, 1fr)', by: app => app.ports[0]?.host_port ?? 0, cell: app => portLinks(app) },
      { id: 'changed', name: 'Updated', width: '110px', by: app => app.updated_at, cell: app => when(app.updated_at) },
    ],
    tools: [button('Helm releases', { 'data-test': 'helm', onclick: () => { location.hash = '#/helm'; } }), may('operator') && button('Compose file', { 'data-test': 'compose', onclick: () => { location.hash = '#/compose'; } }), may('operator') && button('Deploy', { icon: 'plus', kind: 'primary', 'data-test': 'deploy', onclick: deploy })],
    none: empty('No apps yet.', h('p.dim', prose('Deploy a Compose file with `hivemind up` or '), h('a', { href: '#/compose' }, 'paste it here'), '. Or deploy an image:'), may('operator') && button('Deploy an app', { kind: 'primary', icon: 'plus', onclick: deploy })),
  });
}
