// SPDX-License-Identifier: Apache-2.0
// Changes to one service of a deployed app. The user sees the daemon's plan before each of them.
import { action, appSchema, flags, inNamespace } from '../actions/action.js';
import { fieldError, getObject } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, keep, one, ownNamespace } from '../base/state.js';
import { findService } from '../base/words.js';
import { gitNotice, isLone, planView } from '../deploy/plan.js';
import { configFields, isSame, ownHints, secretFields, serviceFields, serviceFlags, toSpec, valuesOf } from './spec.js';

export const PLAN = 'POST /v1/apps/{name}/plan';
export const readApp = app => getObject('apps', app);
const specOf = (app, service) => findService(app, service)?.spec;

const isObject = value => value?.constructor === Object;

/** A JSON merge patch. The values that the daemon has hidden from the user are not part of it, so they stay. */
const mergePatch = (old, now) => (isObject(old) && isObject(now)
  ? Object.fromEntries(Object.keys({ ...old, ...now }).filter(key => !isSame(old[key], now[key])).map(key => [key, mergePatch(old[key], now[key])])) : now ?? null);

/** Plans or deploys the app with one service changed. */
export function deploy(request, app, spec, { canary, isResize } = {}) {
  const change = JSON.stringify(app.services).includes('"<redacted>"') ? { services: [], patches: [{ service: spec.name, fields: mergePatch(specOf(app, spec.name), spec) }] }
    : { services: app.services.map(service => (service.name === spec.name ? spec : service.spec)) };
  // The daemon does not accept a plan's ID with a canary.
  const options = { path: { name: app.name }, headers: { 'If-Match': `"${app.version}"` }, query: { exact_size: isResize || undefined, plan: canary ? undefined : request.plan?.id },
    body: { ...change, canary: request.isDryRun ? undefined : canary } };
  return request(request.isDryRun ? { ...options, endpoint: PLAN } : options);
}

function updateCommand(app, spec, old, canary) {
  const { set, removed, command } = serviceFlags(spec, old);
  return ['app', 'update', app.name, flags({ service: spec.name !== app.name && spec.name, canary }), inNamespace(app), set, removed, command];
}

/** The daemon hides the values of variables in a plan, but this form shows them anyway. */
export function withValues(plan, { name, environment: from = {} }, { environment: to = {} }) {
  const reveal = change => {
    const variable = change.service === name && /^env (\S+)$/.exec(change.field)?.[1];
    return variable ? { ...change, from: from[variable], to: to[variable] } : change;
  };
  return { ...plan, changes: plan.changes.map(reveal) };
}

const deployed = app => {
  keep('app', app);
  return `Deploying release ${app.release} of \`${app.name}\`.`;
};

const exampleSpec = { name: 'db', image: 'shop:1', replicas: 2, environment: { OLD: '1' }, resources: { cpu_millis: 500 }, command: ['serve'] };
const exampleApp = { name: 'shop', namespace: 'team', service: 'db', services: [{ name: 'db', spec: exampleSpec }] };

/** The subject is an app with the name of one `service`. */
export const editService = action({
  label: 'Settings', formTest: 'settings', endpoint: 'PUT /v1/apps/{name}', also: [PLAN], edits: true, schema: appSchema('service'),
  path: (_, app) => ({ name: app.name }),
  fields: (app, current) => ({ ...serviceFields({ isGlobal: specOf(current ?? app, app.service)?.mode === 'global' }), environment: false,
    canary: { label: 'Canary', advanced: true, placeholder: 'None: update all replicas', options: ['10%', '25%', '50%'].map(share => [share, `${share} of the replicas`]),
      hint: 'The other replicas are updated when you promote the canary.', when: values => values.replicas > 1 } }),
  values: (app, current) => valuesOf(specOf(current ?? app, app.service)),
  async run(values, subject, request) {
    // A rollout or the autoscaler also gives the app a new version, but only a change to these settings is a conflict.
    const app = await readApp(subject), { base } = values, now = specOf(app, subject.service), spec = toSpec(values);
    const isScaled = spec.replicas !== base.replicas;
    if (!isSame(now, isScaled ? base : { ...base, replicas: now?.replicas })) throw Object.assign(new Error(), { status: 412 });
    if (!isScaled) spec.replicas = now.replicas;
    return deploy(request, app, spec, { canary: values.canary, isResize: !isSame(spec.resources ?? {}, base.resources ?? {}) });
  },
  preview: planView,
  done(app) {
    location.hash = location.hash.replace(/\/settings.*/, '');
    return deployed(app);
  },
  command: (values, app) => updateCommand(app, toSpec(values), values.base, values.canary),
  example: { subject: exampleApp, current: exampleApp, values: {
    image: 'shop:2', command: 'serve --fast', secrets: [{ name: 'key', variable: 'KEY' }], configs: [{ name: 'conf', target: '/etc/conf' }], canary: '10%',
    mounts: [{ type: 'volume', source: 'data', target: '/data' }], ports: [{ host_port: 8080, container_port: 80 }], resources: { memory_bytes: 1 << 30 }, probe: 'http', health: { http: { path: '/up' } } } },
});

const servicesIn = namespace => all('app').filter(app => app.namespace === namespace)
  .flatMap(app => app.services.map(service => [`${app.name}/${service.name}`, app.services.length > 1 ? `${app.name}/${service.name}` : app.name])).sort();

export const namespaceOf = (values, subject) => values.namespace ?? subject?.namespace ?? ownNamespace();

/** The options of a field that selects `APP/SERVICE` in the form's namespace. */
export const serviceOptions = (values, subject) => servicesIn(namespaceOf(values, subject));

function giveFile(kind, fields) {
  const targetOf = ({ to = '' }, { namespace }) => ({ namespace, name: to.split('/')[0], service: to.split('/')[1] });
  const fileOf = ({ variable, target }, { name }) => ({ name, variable, target });
  return action({
    label: 'Give to an app', title: file => `Give ${file.name} to an app`, icon: 'plus', test: 'give-to-app', wide: true, endpoint: 'PUT /v1/apps/{name}', also: [PLAN], renew: kind,
    fields: ownHints({ to: { label: 'App', required: true, options: serviceOptions }, ...fields }),
    view(values, file) {
      const app = one('app', `${file.namespace}/${targetOf(values, file).name}`);
      return app && !isLone(app) && h('div', gitNotice(app));
    },
    async run(values, file, request) {
      const target = targetOf(values, file), app = await readApp(target), spec = specOf(app, target.service);
      if (!spec) throw fieldError('to', 'This service no longer exists.');
      return deploy(request, app, { ...spec, [kind]: [...spec[kind] ?? [], fileOf(values, file)] });
    },
    preview: planView, done: deployed,
    command: (values, file) => updateCommand(targetOf(values, file), { name: targetOf(values, file).service, [kind]: [fileOf(values, file)] }),
    example: { values: { to: 'shop/web', target: '/etc/file' } },
  });
}

export const giveSecret = giveFile('secrets', secretFields), giveConfig = giveFile('configs', configFields);
