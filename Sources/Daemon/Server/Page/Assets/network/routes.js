// SPDX-License-Identifier: Apache-2.0
// The routes from domains to apps, with their certificates.
import { action, addition, fileTextField, flags, inChosenNamespace, inNamespace, millisecondsText, raw, sizeText, then } from '../actions/action.js';
import { appAnchor, appLink } from '../apps/apps.js';
import { ownHints } from '../apps/spec.js';
import { namespaceOf } from '../apps/update.js';
import { at, get } from '../base/api.js';
import { h, icon } from '../base/dom.js';
import { all, can, known, need } from '../base/state.js';
import { bytes, capitalised, dot, plural, prose, span, state, when } from '../base/words.js';
import { namespaceField, read as readFiles } from '../data/secrets.js';
import { logView } from '../monitoring/logs.js';
import { anchor, attempt, button, empty, facts, ICON_ONLY, note, objectLink, pageLink, refused, small, tabs, waiting, why } from '../widgets/parts.js';
import { linkColumn, table, tableItems } from '../widgets/table.js';
import { buttons } from '../widgets/views.js';

export const networkTabs = here => tabs([['network', 'Network', '#/network'], ['routes', 'Routes', '#/routes'], ['https', 'HTTPS and proxies', '#/https']], here, 'Network and routes');

export const nameOf = route => (route.path === '/' ? route.domain : route.domain + route.path) + (route.match ? `#${route.match}` : '');
export const routeLink = route => pageLink('routes', route.namespace, nameOf(route));

/** The address that a typed one stands for: a single label gets the cluster domain. */
export const fullName = text => (known.cluster?.domain ? text.replace(/^(?!localhost(\/|$))[\w-]+(?=\/|$)/i, `$&.${known.cluster.domain}`) : text);
export const shortNameHint = () => (known.cluster?.domain ? ` A name such as \`shop\` means \`shop.${known.cluster.domain}\`.` : '');

/** The URL at which git servers and identity providers reach the cluster. */
export const publicOrigin = () => known.cluster?.ui_url ?? location.origin;

/** Why other programs may reject the certificate of `publicOrigin`. */
export const originWarning = () => (known.cluster?.ui_url ? known.cluster.ui_warning : (location.port !== '' || undefined) && {
  message: 'This is the address of one node, which has no publicly trusted certificate.', hint: 'For a trusted address, run `hivemind cluster set --domain DOMAIN --serve-ui`.' });

const idOf = route => `${route.namespace}/${nameOf(route)}`;
export const read = () => need('routes', () => get('/v1/routes'), { every: 10_000, isLive: true });
const none = [];

/** By route: the mean requests and 5xx responses per second in the last minute. */
const traffic = () => need('route-traffic', async () => {
  const { series } = await get('/v1/metrics/range', { name: 'hivemind_route_requests_per_second,hivemind_route_errors_per_second', step: 10, from: new Date(Date.now() - 60_000).toISOString() });
  const routes = new Map();
  for (const { labels, points } of series) {
    const rates = routes.get(labels.route) ?? { requests: 0, errors: 0 };
    rates[labels.__name__.includes('errors') ? 'errors' : 'requests'] += points.reduce((sum, [, value]) => sum + value / points.length, 0);
    routes.set(labels.route, rates);
  }
  return routes;
}, { every: 10_000 }).value;

function errorShare(route) {
  const rates = traffic()?.get(nameOf(route));
  return rates?.requests ? Math.min(1, rates.errors / rates.requests) : 0;
}

/** The API's `ready` says only that the proxy can pass requests on. Clients may still get nothing but errors. */
export function routeState(route) {
  if (route.state !== 'ready') return { waiting: { tone: 'busy', word: 'No replica' }, failing: { tone: 'bad', word: 'Failing' } }[route.state] ?? { tone: 'idle', word: route.state };
  if (route.maintenance) return { tone: 'warn', word: 'Maintenance' };
  if (errorShare(route) >= 0.5) return { tone: 'bad', word: '5xx errors' };
  return { tone: 'good', word: route.redirect ? 'Redirect' : 'Ready' };
}

function tracing(route) {
  if (!route.trace_state) return route.tracing === false ? 'Off for this route' : 'Off: the cluster has no log target for traces';
  const sampled = `On, ${Number(((route.trace_sample_rate ?? 1) * 100).toPrecision(4))}% of new traces are sampled`;
  return route.trace_state === 'exporting' ? sampled : `${sampled}. Spans are not exported: the cluster has no log target for traces`;
}

export function certificate(route) {
  if (route.https === 'off') return { tone: 'idle', word: 'HTTP only' };
  if (!route.certificate_ends_at) return { tone: 'busy', word: 'Pending' };
  const days = (new Date(route.certificate_ends_at) - Date.now()) / 86_400_000;
  if (days < 14) return days < 0 ? { tone: 'bad', word: 'Expired' } : { tone: 'warn', word: 'Expires soon' };
  return route.certificate_source === 'local' ? { tone: 'idle', word: 'Cluster CA' } : { tone: 'good', word: 'Valid' };
}
export const issuers = { local: 'the cluster\'s CA (browsers warn until they trust it)', acme: 'the ACME server', given: 'your own certificate' };

// MARK: Actions

const PUT_SECRET = 'PUT /v1/secrets/{name}', DELETE_SECRET = 'DELETE /v1/secrets/{name}';
const FLAGS = ['strip_path', 'maintenance', 'sticky', 'http2', 'proxy_protocol', 'log_queries', 'compress'];
const SETTINGS = ['app', 'service', 'port', 'weight', 'https', 'certificate', 'redirect', 'timeout_milliseconds', 'body_bytes_max', 'requests_per_second', 'users', 'forward_auth', 'public', 'balance', 'tracing', 'trace_sample_rate', 'circuit_breaker'];

const servicesOf = (values, subject) => all('app').find(app => app.name === values.app && app.namespace === namespaceOf(values, subject))?.services.map(service => service.name) ?? [];
const withNew = (options, label) => () => [...options, ...can(PUT_SECRET) ? [['new', label]] : []];
const pem = (label, more) => ({ label, ...fileTextField, required: true, errorOf: 'certificate', when: values => values.tls === 'new', ...more });
const advanced = fields => Object.fromEntries(Object.entries(fields).map(([key, field]) => [key, { ...field, advanced: true }]));

const settingFields = ownHints({
  app: { label: 'App', pick: 'app', short: true, test: 'route-app' },
  service: { label: 'Service', options: servicesOf, short: true, when: (values, subject) => servicesOf(values, subject).length > 1 },
  port: { label: 'Container port', placeholder: 'automatic', test: 'route-port' },
  https: { label: 'HTTPS', value: 'auto', short: true, options: [['auto', 'On'], ['only', 'HTTPS only'], ['off', 'Off']],
    hint: values => values.https === 'auto' && 'HTTP is redirected once browsers trust the certificate.' },
  tls: { label: 'Certificate', value: 'auto', short: true, when: values => values.https !== 'off', options: withNew([['auto', 'Automatic'], ['secret', 'From a secret']], 'Upload my own') },
  certificate: { label: 'Secret with the certificate and its key', pick: 'secret', required: true, when: values => values.tls === 'secret' },
  chain: pem('Certificate chain (PEM)'), key: pem('Private key (PEM)', { secret: true }),
  access: { label: 'Password', value: 'open', short: true, options: withNew([['open', 'None of its own'], ['secret', 'Users from a secret']], 'Enter users') },
  requests_per_second: { label: 'Rate limit for each client', placeholder: 'requests per second' },
  users: { label: 'Secret with lines of NAME:HASH', pick: 'secret', required: true, when: values => values.access === 'secret' },
  logins: { label: 'Users', add: 'Add user', required: true, errorOf: ['users', 'data'], value: [{}], when: values => values.access === 'new', hint: 'Only hashes of the passwords are stored.',
    item: { fields: { user: { label: 'User name', required: true, check: name => name.includes(':') && 'A user name cannot contain `:`.' }, password: { label: 'Password', generate: true, required: true } } } },
  redirect: { label: 'Redirect to', mono: true, placeholder: 'https://www.example.com', hint: 'Clients are sent to this URL instead of the app. The request\'s path is kept.' },
  maintenance: 'Maintenance mode: answer every request with status 503',
  ...advanced({
    allow: { label: 'Allowed client addresses', add: 'Add address range', item: { placeholder: '10.0.0.0/8', mono: true } },
    forward_auth: { label: 'Login service', mono: true, placeholder: 'http://login:4180/', hint: 'It decides whether a request may pass.' },
    forward_auth_headers: { label: 'More headers of the login service for the app', add: 'Add header', item: { mono: true }, when: values => values.forward_auth },
    response_headers: { label: 'Headers to set on responses', add: 'Add header' }, compress: { label: 'Compress text responses' },
    public: { label: 'Password and addresses of the domain', short: true, placeholder: 'Default', options: [[false, 'Inherit'], [true, 'Do not inherit (public)']] },
    headers: { label: 'Headers to set on requests', add: 'Add header' },
    shares: { label: 'Other apps that share the requests', add: 'Add app', item: { fields: ownHints({
      app: { label: 'App', pick: 'app', short: true }, service: { label: 'Service', short: true }, port: 'Port', weight: 'Weight' }) } },
    weight: { label: 'Weight of this route\'s own app', required: true, short: false, when: values => values.shares?.length },
    timeout_milliseconds: { label: 'Response timeout', placeholder: '5m' }, body_bytes_max: { label: 'Maximum request size', placeholder: 'no limit' },
    balance: { label: 'Load balancing', short: true, options: [['service', 'As the service'], ['least-connections', 'Least connections']] },
    circuit_breaker: { label: 'Circuit breaker', placeholder: 'off', hint: 'A replica is paused after this many consecutive errors or timeouts.' },
    strip_path: { label: 'Remove the route\'s path from requests' }, sticky: { label: 'Send each browser to the same replica' },
    http2: { label: 'Connect to the app with HTTP/2 (h2c), as for gRPC' }, proxy_protocol: { label: 'Send the client\'s address with the PROXY protocol' },
    log_queries: { label: 'Keep query strings in the request log' },
    tracing: { label: 'Tracing', short: true, placeholder: 'On with a trace target', options: [[true, 'On'], [false, 'Off']] }, trace_sample_rate: { label: 'Trace sample rate', placeholder: '1', min: 0, max: 1 },
  }),
});

const headerMatch = headers => Object.entries(headers ?? {}).map(([name, value]) => (value ? `${name}=${encodeURIComponent(value)}` : name)).join('&');
const addressOf = (values, route) => (route?.domain ? nameOf(route) : [values.name, headerMatch(values.match)].filter(Boolean).join('#'));

/** The secrets to create. Each gets an unused name, so that a rejected certificate or password never replaces a working one. */
function newSecrets(values, subject) {
  const stem = addressOf(values, subject).split(/[/#]/)[0].toLowerCase().replace('*', 'any').replace(/[^a-z0-9]+/g, '-').replace(/^-/, '').slice(0, 40);
  const unused = kind => {
    const taken = new Set(readFiles('secrets').value?.items.map(secret => secret.name));
    let name = `${stem}-${kind}`;
    for (let n = 2; taken.has(name); n += 1) name = `${stem}-${kind}-${n}`;
    return name;
  };
  return [
    values.tls === 'new' && { setting: 'certificate', name: unused('tls'), body: { data: `${values.chain}\n${values.key}` }, input: raw('< chain-and-key.pem') },
    values.access === 'new' && { setting: 'users', name: unused('users'), input: raw('--hash-passwords < users.txt'),
      body: { encoding: 'passwords', data: values.logins.map(login => `${login.user}:${login.password}`).join('\n') } },
  ].filter(Boolean);
}

function specOf(values, secrets) {
  const filled = value => (Object.keys(value ?? {}).length ? value : undefined);
  return { ...Object.fromEntries([...SETTINGS.map(key => [key, values[key]]), ...FLAGS.map(key => [key, values[key] || undefined]), ...secrets.map(secret => [secret.setting, secret.name])]),
    allow: filled(values.allow), headers: filled(values.headers), response_headers: filled(values.response_headers), forward_auth_headers: filled(values.forward_auth_headers), shares: filled(values.shares) };
}

const headerTexts = headers => Object.entries(headers ?? {}).map(([name, value]) => `${name}: ${value}`);
const routeFlags = spec => flags({
  app: spec.app, service: spec.service, port: spec.port, https: spec.https !== 'auto' && spec.https, certificate: spec.certificate, users: spec.users, rate: spec.requests_per_second,
  redirect: spec.redirect, allow: spec.allow, header: headerTexts(spec.headers), 'response-header': headerTexts(spec.response_headers), 'forward-auth': spec.forward_auth, 'forward-auth-header': spec.forward_auth_headers,
  weight: spec.shares && [{ app: spec.app, weight: spec.weight }, ...spec.shares].map(({ app, service, port, weight }) => `${app}${service ? `/${service}` : ''}${port ? `:${port}` : ''}=${weight}`),
  timeout: millisecondsText(spec.timeout_milliseconds), 'max-body': sizeText(spec.body_bytes_max), balance: spec.balance, ...Object.fromEntries(FLAGS.map(key => [key.replace('_', '-'), spec[key]])),
  public: spec.public, 'no-public': spec.public === false, tracing: spec.tracing, 'no-tracing': spec.tracing === false, 'trace-sample-rate': spec.trace_sample_rate, 'circuit-breaker': spec.circuit_breaker });

const routeForm = {
  endpoint: 'PUT /v1/routes/{name}', sometimes: [PUT_SECRET, DELETE_SECRET], formTest: 'route-form', wide: true, renew: ['routes', 'secrets'],
  path: (values, route) => ({ name: addressOf(values, route) }),
  async run(values, subject, request) {
    const secrets = newSecrets(values, subject), created = [];
    try {
      for (const { name, body } of secrets) {
        await request({ endpoint: PUT_SECRET, path: { name }, body, headers: { 'If-None-Match': '*' } });
        created.push(name);
      }
      return await request({ body: specOf(values, secrets) });
    } catch (error) {
      await Promise.allSettled(created.map(name => request({ endpoint: DELETE_SECRET, path: { name } })));
      throw error;
    }
  },
  done(route) {
    if (location.hash.startsWith('#/routes')) location.hash = routeLink(route);
    return `Saved the route \`${nameOf(route)}\`.`;
  },
  command(values, subject) {
    const secrets = newSecrets(values, subject), place = inChosenNamespace(values, subject);
    return [secrets.map(({ name, input }) => ['secret', 'set', name, place, input, then]),
      'route', 'create', addressOf(values, subject), subject?.domain && '--reset', routeFlags(specOf(values, secrets)), place];
  },
};

const exampleRoute = { domain: 'shop.example.com', path: '/', namespace: 'default', app: 'web', tracing: false, weight: 80, shares: [{ app: 'next', port: 81, weight: 20 }],
  headers: { 'X-Team': 'a b' }, allow: ['10.0.0.0/8'], timeout_milliseconds: 90_000, body_bytes_max: 1 << 20, forward_auth: 'http://login:4180/', forward_auth_headers: ['X-Team'], response_headers: { Server: '' }, compress: true, sticky: true, strip_path: true, http2: true, proxy_protocol: true, log_queries: true };

/** The subject, if any, has the `namespace` and the `app`. */
export const addRoute = action({
  ...routeForm, label: 'Add a route', submit: 'Add', ...addition, test: 'add-route', creates: true, values: subject => ({ app: subject?.app }),
  fields: subject => ({
    name: { label: 'Domain', mono: true, placeholder: 'shop.example.com', test: 'domain', hint: `Optionally with a path: \`shop.example.com/api\`. Its DNS record must point to a node.${shortNameHint()}` },
    namespace: namespaceField(subject), ...settingFields,
    match: { label: 'Only requests with these headers', widget: 'map', add: 'Add condition', advanced: true, hint: 'A `*` at the start or end of a value is a wildcard. An empty value matches any.' } }),
  example: { values: { name: 'shop.example.com/api', app: 'web', match: { 'X-Canary': 'a b*' }, tls: 'new', chain: 'chain', key: 'private key', access: 'new', logins: [{ user: 'ann', password: 'open sesame' }] } },
});

const editRoute = action({
  ...routeForm, label: 'Edit', title: route => `Edit ${nameOf(route)}`, icon: 'edit', test: 'edit-route', edits: true, fields: settingFields,
  text: route => route.declared && `This route is part of the release of \`${route.app}\`. If a Compose file or a chart declares it, its next deploy undoes your change, except an added password or address list.`,
  values: (route, current = route) => ({ ...current, tls: current.certificate && 'secret', access: current.users && 'secret' }),
  example: { subject: exampleRoute, current: exampleRoute },
});

const deleteRoute = action({
  label: 'Delete', title: route => `Delete ${nameOf(route)}?`, icon: 'delete', test: 'delete-route', endpoint: 'DELETE /v1/routes/{name}', renew: 'routes', path: (_, route) => ({ name: nameOf(route) }),
  loses: route => `The route and its settings are deleted, and its requests are no longer served. \`${route.app}\` keeps running.`,
  done() { if (location.hash.startsWith('#/routes')) location.hash = '#/routes'; },
  command: (_, route) => ['route', 'delete', nameOf(route), inNamespace(route)], example: { subject: exampleRoute },
});

// MARK: Views

const visit = route => !route.domain.startsWith('*') && h('a.icon-link', { href: route.url.split('#')[0], target: '_blank', rel: 'noopener noreferrer', 'aria-label': `Open ${route.domain} in a new tab`, title: 'Open in a new tab' }, icon('open'));

/** A part of the app's view. */
export function appRoutes(app) {
  const mine = (read().value?.items ?? none).filter(route => route.namespace === app.namespace && [route, ...route.shares ?? []].some(goal => goal.app === app.name));
  const adding = addRoute.button({ namespace: app.namespace, app: app.name }, { label: 'Add a domain', kind: 'quiet' });
  return (mine.length > 0 || adding) && h('section', { key: 'routes', 'data-test': 'app-routes' }, h('header.split', h('h3', 'Domains'), adding),
    mine.length ? small(['Domain', 'State', 'Certificate', ''], mine.map(route => ({ key: idOf(route),
      cells: [anchor(routeLink(route), nameOf(route)), state(routeState(route)), state(certificate(route)), h('span.tools', visit(route))] })), 'Domains') : h('p.dim', 'The app has no domain.'));
}

export function routeList() {
  const found = read();
  return [networkTabs('routes'), refused(found.error), table({
    id: 'routes', label: 'Routes', ...tableItems(found), keyOf: idOf, href: routeLink,
    words: route => [nameOf(route), route.namespace, route.app, route.state],
    chips: [{ id: 'look', name: 'Needs attention', fits: route => routeState(route).tone !== 'good' || ['warn', 'bad'].includes(certificate(route).tone) }],
    columns: [
      linkColumn(routeLink, { name: 'Domain', width: 'minmax(160px, 2fr)', by: nameOf }),
      { id: 'state', name: 'State', width: '130px', narrow: '116px', by: route => ['bad', 'warn', 'busy', 'good'].indexOf(routeState(route).tone), cell: route => state(routeState(route)) },
      { id: 'app', name: 'App', width: 'minmax(100px, 1fr)', by: route => route.app, cell: route => appAnchor({ name: route.app, namespace: route.namespace }) },
      { id: 'certificate', name: 'Certificate', width: '120px', by: route => route.certificate_ends_at ?? '~', cell: route => state(certificate(route)) },
      { id: 'ends', name: 'Expires', width: '110px', by: route => route.certificate_ends_at ?? '~', cell: route => when(route.certificate_ends_at) },
    ],
    tools: addRoute.button(), none: empty('No routes yet. A route serves an app at a domain, with HTTPS.', addRoute.button()),
  })];
}

/** The result of the last check, and the route that it is about. */
let checked = {};
const stepNames = { name: 'DNS' };

const check = route => attempt(`check/${idOf(route)}`, async () => {
  const { steps } = await get(at('route-checks', nameOf(route)), { namespace: route.namespace });
  checked = { id: idOf(route), steps, at: new Date().toISOString() };
  location.hash = routeLink(route);
});

function overview(route) {
  const { namespace } = route, rates = traffic()?.get(nameOf(route)), secret = name => anchor(objectLink('secrets', { namespace, name }), name);
  const warnings = need(`routes/${idOf(route)}`, () => get(at('routes', nameOf(route)), { namespace }), { stamp: route.version, every: 30_000 }).value?.warnings ?? [];
  const options = [[route.public, 'public'], [route.strip_path, 'path removed'], [route.sticky, 'sticky sessions'], [route.balance === 'least-connections', 'least connections'], [route.http2, 'HTTP/2 to the app'],
    [route.proxy_protocol, 'PROXY protocol'], [route.log_queries, 'query strings logged'], [route.circuit_breaker, 'circuit breaker'], [route.compress, 'compression']].filter(([isOn]) => isOn).map(([, text]) => text);
  return h('div.pad', why(route.reason, route.state === 'ready' ? 'warn' : routeState(route).tone), warnings.map(message => why({ message })),
    route.maintenance ? note('warn', h('p', 'The route is in maintenance mode. Clients get status 503.'))
      : errorShare(route) >= 0.05 && note('bad', h('p', `${Math.round(errorShare(route) * 100)} % of the requests in the last minute got a status of 500 or above. `, anchor(appLink({ name: route.app, namespace }), 'See the app'))),
    checked.id === idOf(route) && h('section', { 'data-test': 'route-steps' }, h('h3', 'Request path, checked ', when(checked.at)), h('ul.alerts', checked.steps.map(step => h('li', { key: step.what + step.detail }, dot(step.passed ? 'good' : 'bad'),
      h('div', h('p', prose(stepNames[step.what] ?? capitalised(step.what))), h('p.dim', prose(step.detail)), step.hint && h('p.dim', prose(step.hint))))))),
    facts([['Target', appAnchor({ name: route.app, namespace }), route.service && route.service !== route.app && `, service ${route.service}`, route.port && `, port ${route.port}`],
      route.shares && ['Traffic weights', [route, ...route.shares].map(goal => `${goal.app}${goal.service && goal.service !== goal.app ? `/${goal.service}` : ''} ${goal.weight}`).join(', ')],
      rates && ['Last minute', `${+rates.requests.toFixed(2)} requests per second`], ['Certificate', state(certificate(route))], route.certificate_ends_at && ['Expires', when(route.certificate_ends_at)],
      route.certificate_source && ['Issued by', issuers[route.certificate_source] ?? route.certificate_source, route.certificate && [', in secret ', secret(route.certificate)],
        route.certificate_source === 'local' && h('div', anchor('#/https', 'Get a trusted certificate'))],
      route.certificate_reason && ['Why not from ACME', prose(route.certificate_reason.message)],
      route.redirect && ['Redirects to', h('code', route.redirect)], route.users && ['Password', 'users in secret ', secret(route.users)],
      route.forward_auth && ['Login service', h('code', route.forward_auth)], route.inherited?.forward_auth && ['Login service', `inherited from ${route.inherited.users_from}`],
      route.inherited?.users && ['Password', `inherited from ${route.inherited.users_from}`],
      route.inherited?.allow && ['Allowed addresses', `${route.inherited.allow.join(', ')}, inherited from ${route.inherited.allow_from}`],
      route.allow && ['Allowed addresses', route.allow.join(', ')], route.requests_per_second && ['Rate limit', `${plural(route.requests_per_second, 'request')} per second per client`],
      route.timeout_milliseconds && ['Response timeout', span(route.timeout_milliseconds / 1000)], route.body_bytes_max && ['Maximum request size', bytes(route.body_bytes_max)],
      route.headers && ['Headers set', Object.keys(route.headers).join(', ')], route.response_headers && ['Response headers', Object.keys(route.response_headers).join(', ')], options.length > 0 && ['Options', options.join(', ')],
      ['Tracing', h('span', { 'data-test': 'tracing' }, prose(tracing(route)))], ['Created', when(route.created_at)]]));
}

export function routeView(namespace, name, tab) {
  const found = read(), route = found.value?.items.find(other => idOf(other) === `${namespace}/${name}`), isLog = tab === 'requests';
  if (!route) return { title: name, body: found.value && !found.isBusy ? empty(`Route \`${name}\` was not found in namespace \`${namespace}\`.`, anchor('#/routes', 'All routes')) : refused(found.error) || waiting() };
  return {
    title: name, label: `Route ${name}`, head: state(routeState(route)), isFull: isLog,
    tools: [button('Check', { icon: 'check', kind: 'primary', busy: `check/${idOf(route)}`, 'data-test': 'check-route', onclick: () => check(route) }), buttons([editRoute], route), visit(route),
      deleteRoute.button(route, ICON_ONLY)],
    tabs: tabs([['overview', 'Overview', routeLink(route)], ['requests', 'Requests', `${routeLink(route)}/requests`]], isLog ? tab : 'overview', name),
    body: isLog ? logView(route.domain, { path: '/v1/route-logs', query: { namespace, route: name } }) : overview(route),
  };
}
