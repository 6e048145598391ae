// SPDX-License-Identifier: Apache-2.0
// Domains that lead to apps, and how their certificates are.
import { ask, at, get } from './api.js';
import { appLink } from './apps.js';
import { h } from './dom.js';
import { askFirst, attempt, button, choice, empty, facts, field, input, open, refused, tabs, tell, waiting, why } from './parts.js';
import { all, keyOf, may, need, renew } from './state.js';
import { table } from './table.js';
import { dot, prose, state, when } from './words.js';

export const networkTabs = here => tabs([['network', 'Network', '#/network'], ['routes', 'Routes', '#/routes']], here, 'Network and routes');

export const nameOf = route => (route.path === '/' ? route.domain : route.domain + route.path) + (route.match ? `#${route.match}` : '');
export const routeLink = route => `#/routes/${encodeURIComponent(route.namespace)}/${encodeURIComponent(nameOf(route))}`;
const idOf = route => `${route.namespace}/${nameOf(route)}`;
export const read = () => need('routes', () => get('/v1/routes'), { every: 10_000, isLive: true });
const none = [];

export const routeState = route => ({ ready: { tone: 'good', word: 'Ready' }, waiting: { tone: 'busy', word: 'Waits' }, failing: { tone: 'bad', word: 'Failing' } }[route.state] ?? { tone: 'idle', word: route.state });

function certificate(route) {
  if (route.https === 'off') return { tone: 'idle', word: 'http alone' };
  if (!route.certificate_ends_at) return { tone: 'busy', word: 'Not yet' };
  const days = (new Date(route.certificate_ends_at) - Date.now()) / 86_400_000;
  return days < 0 ? { tone: 'bad', word: 'Expired' } : days < 14 ? { tone: 'warn', word: 'Ends soon' } : { tone: 'good', word: 'Valid' };
}
const makers = { local: 'the cluster: browsers warn until they believe its authority', acme: 'a public authority', given: 'whoever runs the app' };

export function add() {
  const apps = all('app');
  open({
    title: 'New route', action: 'Add', test: 'route-form', form: { name: '', app: apps[0] ? keyOf(apps[0]) : '', service: '', port: '', https: 'auto' }, ready: form => form.name.trim() && form.app,
    body: form => {
      const services = apps.find(app => keyOf(app) === form.app)?.services ?? none;
      return [apps.length ? null : h('p', 'A route leads to an app, and there is none yet.'),
        field('Domain', input(form, 'name', { autofocus: true, placeholder: 'shop.example.com', class: 'mono', 'data-test': 'domain' }), 'With a path, if only that is meant: `shop.example.com/api`. The name has to lead to a node of the cluster.'),
        h('div.fields', field('App', choice(form, 'app', apps.map(app => [keyOf(app), app.namespace === 'default' ? app.name : keyOf(app)]), { 'data-test': 'route-app' })),
          services.length > 1 && field('Service', choice(form, 'service', [['', 'the one named like the app'], ...services.map(service => [service.name, service.name])])),
          field('Port', input(form, 'port', { inputmode: 'numeric', placeholder: 'the published one', 'data-test': 'route-port' }), 'Of the container.'),
          field('https', choice(form, 'https', [['auto', 'yes, and http as long as browsers warn'], ['only', 'yes, and http leads to it'], ['off', 'no']])))];
    },
    submit: async form => {
      const name = form.name.trim(), app = apps.find(other => keyOf(other) === form.app), port = form.port.trim();
      if (port && !(Number.isInteger(Number(port)) && port > 0 && port < 65_536)) throw new Error(`\`${port}\` is no port: it is a number up to 65535.`);
      const query = { namespace: app.namespace };
      const old = await get(at('routes', name), query).catch(error => { if (error.status !== 404) throw error; });
      if (old) throw Object.assign(new Error(`\`${nameOf(old)}\` leads to \`${old.app}\` already.`), { hint: 'Delete that route first, or give another path.' });
      const route = await ask('PUT', at('routes', name), { query, body: { app: app.name, service: form.service || undefined, port: port ? Number(port) : undefined, https: form.https } });
      renew('routes');
      tell(`\`${nameOf(route)}\` leads to \`${route.app}\`.`);
      location.hash = routeLink(route);
    },
  });
}

export function routeList() {
  const found = read();
  return [networkTabs('routes'), refused(found.error), table({
    id: 'routes', label: 'Routes', items: found.value?.items ?? none, isRead: Boolean(found.value || found.error), keyOf: idOf, href: routeLink,
    words: route => [nameOf(route), route.namespace, route.app, route.state],
    chips: [{ id: '', name: 'All' }, { id: 'look', name: 'Need a look', fits: route => route.state === 'failing' || ['warn', 'bad'].includes(certificate(route).tone) }],
    columns: [
      { id: 'name', name: 'Domain', width: 'minmax(160px, 2fr)', narrow: 'minmax(0, 1fr)', by: nameOf, cell: route => [h('a', { href: routeLink(route) }, nameOf(route)), route.namespace !== 'default' && h('small', route.namespace)] },
      { id: 'state', name: 'State', width: '110px', narrow: '92px', by: route => ['failing', 'waiting', 'ready'].indexOf(route.state), cell: route => state(routeState(route)) },
      { id: 'app', name: 'App', width: 'minmax(100px, 1fr)', by: route => route.app, cell: route => h('a', { href: appLink({ name: route.app, namespace: route.namespace }) }, route.app) },
      { id: 'certificate', name: 'Certificate', width: '120px', narrow: '108px', by: route => route.certificate_ends_at ?? '~', cell: route => state(certificate(route)) },
      { id: 'ends', name: 'It ends', width: '110px', by: route => route.certificate_ends_at ?? '~', cell: route => when(route.certificate_ends_at) },
    ],
    tools: may('operator') && button('Add a route', { icon: 'plus', kind: 'primary', 'data-test': 'add-route', onclick: add }),
    none: empty('No domain leads to an app yet.', may('operator') && button('Add a route', { kind: 'primary', icon: 'plus', onclick: add })),
  })];
}

/** What the last check found, and of which route. */
let checked = {};

const look = route => attempt(`check/${idOf(route)}`, async () => {
  const { steps } = await get(at('route-checks', nameOf(route)), { namespace: route.namespace });
  checked = { id: idOf(route), steps, at: new Date().toISOString() };
});

export function routeView(namespace, name) {
  const found = read(), route = found.value?.items.find(other => idOf(other) === `${namespace}/${name}`);
  if (!route) return { title: name, body: found.value ? empty(`No route \`${name}\` is in \`${namespace}\`.`, h('a', { href: '#/routes' }, 'All routes')) : refused(found.error) || waiting() };
  return {
    title: name, label: `Route ${name}`, head: state(routeState(route)),
    tools: [button('Check', { icon: 'check', kind: 'primary', busy: `check/${idOf(route)}`, 'data-test': 'check-route', onclick: () => look(route) }),
      !route.domain.startsWith('*') && h('a.icon-link', { href: route.url, target: '_blank', rel: 'noopener noreferrer', 'aria-label': 'Open it', title: 'Open it' }, h('svg.icon', { 'aria-hidden': 'true' }, h('use', { href: '#i-open' }))),
      may('operator') && button('Delete', { icon: 'delete', bare: true, kind: 'quiet', 'data-test': 'delete-route', onclick: () => askFirst({ title: `Delete ${name}?`, action: 'Delete', kind: 'danger', text: `Requests for it get no answer any more. \`${route.app}\` goes on.`, run: async () => {
        await ask('DELETE', at('routes', name), { query: { namespace } });
        renew('routes');
        location.hash = '#/routes';
      } }) })],
    body: h('div.pad', why(route.reason, routeState(route).tone),
      checked.id === idOf(route) && h('section', { 'data-test': 'route-steps' }, h('h3', 'The way of a request, tried ', when(checked.at)), h('ul.alerts', checked.steps.map(step => h('li', { key: step.what }, dot(step.passed ? 'good' : 'bad'),
        h('div', h('p', prose(step.what)), h('p.dim', prose(step.detail)), step.hint && h('p.dim', prose(step.hint))))))),
      facts([['Leads to', h('a', { href: appLink({ name: route.app, namespace }) }, route.app), route.service && ` ${route.service}`, route.port && `, port ${route.port}`], ['Certificate', state(certificate(route))],
        route.shares && ['Shared, by weight', [route, ...route.shares].map(goal => `${goal.app}${goal.service && goal.service !== goal.app ? `/${goal.service}` : ''} ${goal.weight}`).join(', ')],
        route.certificate_ends_at && ['It ends', when(route.certificate_ends_at)], route.certificate_source && ['Made by', makers[route.certificate_source] ?? route.certificate_source],
        route.certificate_reason && ['Not by a public one', prose(route.certificate_reason.message)],
        route.redirect && ['Sent on to', h('code', route.redirect)], route.maintenance && ['Closed', 'everybody is told to come back later'], route.users && ['Asks for a password of', h('code', route.users)],
        route.allow && ['Only for', route.allow.join(', ')], route.requests_per_second && ['At most', `${route.requests_per_second} requests a second of one client`], ['Made', when(route.created_at)]])),
  };
}
