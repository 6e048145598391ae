// SPDX-License-Identifier: Apache-2.0
// Domains that lead to apps, and how their certificates are.
import { ask, at, get } from './api.js';
import { appLink } from './apps.js';
import { h } from './dom.js';
import { askFirst, attempt, button, choice, empty, facts, field, input, open, refused, tabs, tell, waiting, why } from './parts.js';
import { all, keyOf, may, need, renew } from './state.js';
import { table } from './table.js';
import { dot, plural, prose, state, when } from './words.js';

export const networkTabs = here => tabs([['network', 'Network', '#/network'], ['routes', 'Routes', '#/routes']], here, 'Network and routes');

export const nameOf = route => (route.path === '/' ? route.domain : route.domain + route.path) + (route.match ? `#${route.match}` : '');
export const routeLink = route => `#/routes/${encodeURIComponent(route.namespace)}/${encodeURIComponent(nameOf(route))}`;
const idOf = route => `${route.namespace}/${nameOf(route)}`;
export const read = () => need('routes', () => get('/v1/routes'), { every: 10_000, isLive: true });
const none = [];

export const routeState = route => ({ ready: { tone: 'good', word: 'Ready' }, waiting: { tone: 'busy', word: 'Pending' }, failing: { tone: 'bad', word: 'Failing' } }[route.state] ?? { tone: 'idle', word: route.state });

function tracing(route) {
  if (!route.trace_state) return route.tracing === false ? 'Off for this route' : 'Off: the cluster has no log target for traces';
  const sampled = `On, ${Number(((route.trace_sample_rate ?? 1) * 100).toPrecision(4))}% of new traces are sampled`;
  return route.trace_state === 'exporting' ? sampled : `${sampled}. Spans are not exported: the cluster has no log target for traces`;
}

function certificate(route) {
  if (route.https === 'off') return { tone: 'idle', word: 'HTTP only' };
  if (!route.certificate_ends_at) return { tone: 'busy', word: 'Pending' };
  const days = (new Date(route.certificate_ends_at) - Date.now()) / 86_400_000;
  return days < 0 ? { tone: 'bad', word: 'Expired' } : days < 14 ? { tone: 'warn', word: 'Expires soon' } : { tone: 'good', word: 'Valid' };
}
const makers = { local: 'the cluster\'s CA (browsers warn until they trust it)', acme: 'a public CA', given: 'your own CA (uploaded certificate)' };

export function add() {
  const apps = all('app');
  open({
    title: 'New route', action: 'Add', test: 'route-form', form: { name: '', app: apps[0] ? keyOf(apps[0]) : '', service: '', port: '', https: 'auto' }, ready: form => form.name.trim() && form.app,
    body: form => {
      const services = apps.find(app => keyOf(app) === form.app)?.services ?? none;
      return [apps.length ? null : h('p', 'Deploy an app first: a route forwards requests to an app.'),
        field('Domain', input(form, 'name', { autofocus: true, placeholder: 'shop.example.com', class: 'mono', 'data-test': 'domain' }), 'Optionally with a path: `shop.example.com/api`. The domain must resolve to a node of the cluster.'),
        h('div.fields', field('App', choice(form, 'app', apps.map(app => [keyOf(app), app.namespace === 'default' ? app.name : keyOf(app)]), { 'data-test': 'route-app' })),
          services.length > 1 && field('Service', choice(form, 'service', [['', 'default (same name as the app)'], ...services.map(service => [service.name, service.name])])),
          field('Port', input(form, 'port', { inputmode: 'numeric', placeholder: 'the published port', 'data-test': 'route-port' }), 'The container port.'),
          field('HTTPS', choice(form, 'https', [['auto', 'yes; also serve HTTP until the certificate is trusted'], ['only', 'yes; redirect HTTP to HTTPS'], ['off', 'no']])))];
    },
    submit: async form => {
      const name = form.name.trim(), app = apps.find(other => keyOf(other) === form.app), port = form.port.trim();
      if (port && !(Number.isInteger(Number(port)) && port > 0 && port < 65_536)) throw new Error(`The port must be a number from 1 to 65535, not \`${port}\`.`);
      const query = { namespace: app.namespace };
      const old = await get(at('routes', name), query).catch(error => { if (error.status !== 404) throw error; });
      if (old) throw Object.assign(new Error(`\`${nameOf(old)}\` already routes to \`${old.app}\`.`), { hint: 'Delete that route first, or use another path.' });
      const route = await ask('PUT', at('routes', name), { query, body: { app: app.name, service: form.service || undefined, port: port ? Number(port) : undefined, https: form.https } });
      renew('routes');
      tell(`\`${nameOf(route)}\` now routes to \`${route.app}\`.`);
      location.hash = routeLink(route);
    },
  });
}

export function routeList() {
  const found = read();
  return [networkTabs('routes'), refused(found.error), table({
    id: 'routes', label: 'Routes', items: found.value?.items ?? none, isRead: Boolean(found.value || found.error), keyOf: idOf, href: routeLink,
    words: route => [nameOf(route), route.namespace, route.app, route.state],
    chips: [{ id: '', name: 'All' }, { id: 'look', name: 'Needs attention', fits: route => route.state === 'failing' || ['warn', 'bad'].includes(certificate(route).tone) }],
    columns: [
      { id: 'name', name: 'Domain', width: 'minmax(160px, 2fr)', narrow: 'minmax(0, 1fr)', by: nameOf, cell: route => [h('a', { href: routeLink(route) }, nameOf(route)), route.namespace !== 'default' && h('small', route.namespace)] },
      { id: 'state', name: 'State', width: '110px', narrow: '92px', by: route => ['failing', 'waiting', 'ready'].indexOf(route.state), cell: route => state(routeState(route)) },
      { id: 'app', name: 'App', width: 'minmax(100px, 1fr)', by: route => route.app, cell: route => h('a', { href: appLink({ name: route.app, namespace: route.namespace }) }, route.app) },
      { id: 'certificate', name: 'Certificate', width: '120px', narrow: '108px', by: route => route.certificate_ends_at ?? '~', cell: route => state(certificate(route)) },
      { id: 'ends', name: 'Expires', width: '110px', by: route => route.certificate_ends_at ?? '~', cell: route => when(route.certificate_ends_at) },
    ],
    tools: may('operator') && button('Add a route', { icon: 'plus', kind: 'primary', 'data-test': 'add-route', onclick: add }),
    none: empty('No routes yet.', may('operator') && button('Add a route', { kind: 'primary', icon: 'plus', onclick: add })),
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
  if (!route) return { title: name, body: found.value ? empty(`Route \`${name}\` was not found in namespace \`${namespace}\`.`, h('a', { href: '#/routes' }, 'All routes')) : refused(found.error) || waiting() };
  return {
    title: name, label: `Route ${name}`, head: state(routeState(route)),
    tools: [button('Check', { icon: 'check', kind: 'primary', busy: `check/${idOf(route)}`, 'data-test': 'check-route', onclick: () => look(route) }),
      !route.domain.startsWith('*') && h('a.icon-link', { href: route.url, target: '_blank', rel: 'noopener noreferrer', 'aria-label': 'Open in a new tab', title: 'Open in a new tab' }, h('svg.icon', { 'aria-hidden': 'true' }, h('use', { href: '#i-open' }))),
      may('operator') && button('Delete', { icon: 'delete', bare: true, kind: 'quiet', 'data-test': 'delete-route', onclick: () => askFirst({ title: `Delete ${name}?`, action: 'Delete', kind: 'danger', text: `Requests for this route will no longer be served. \`${route.app}\` keeps running.`, run: async () => {
        await ask('DELETE', at('routes', name), { query: { namespace } });
        renew('routes');
        location.hash = '#/routes';
      } }) })],
    body: h('div.pad', why(route.reason, routeState(route).tone),
      checked.id === idOf(route) && h('section', { 'data-test': 'route-steps' }, h('h3', 'Request path, checked ', when(checked.at)), h('ul.alerts', checked.steps.map(step => h('li', { key: step.what }, dot(step.passed ? 'good' : 'bad'),
        h('div', h('p', prose(step.what)), h('p.dim', prose(step.detail)), step.hint && h('p.dim', prose(step.hint))))))),
      facts([['Target', h('a', { href: appLink({ name: route.app, namespace }) }, route.app), route.service && ` ${route.service}`, route.port && `, port ${route.port}`], ['Certificate', state(certificate(route))],
        route.shares && ['Traffic weights', [route, ...route.shares].map(goal => `${goal.app}${goal.service && goal.service !== goal.app ? `/${goal.service}` : ''} ${goal.weight}`).join(', ')],
        route.certificate_ends_at && ['Expires', when(route.certificate_ends_at)], route.certificate_source && ['Issued by', makers[route.certificate_source] ?? route.certificate_source],
        route.certificate_reason && ['Why not a public CA', prose(route.certificate_reason.message)],
        route.redirect && ['Redirects to', h('code', route.redirect)], route.maintenance && ['Maintenance mode', 'clients get a maintenance page'], route.users && ['Basic auth users', h('code', route.users)],
        ['Tracing', h('span', { 'data-test': 'tracing' }, prose(tracing(route)))],
        route.allow && ['Allowed addresses', route.allow.join(', ')], route.requests_per_second && ['Rate limit', `${plural(route.requests_per_second, 'request')} per second per client`], ['Created', when(route.created_at)]])),
  };
}
