// SPDX-License-Identifier: Apache-2.0
// The recommended CPU and memory of an app's services, and vertical autoscaling.
import { action, coresText, flags, inNamespace, secondsText, sizeText } from '../actions/action.js';
import { getObject } from '../base/api.js';
import { h } from '../base/dom.js';
import { keyOf, need } from '../base/state.js';
import { bytes, span } from '../base/words.js';
import { chart } from '../widgets/chart.js';
import { copyable, note, proseNote, refused, small } from '../widgets/parts.js';

const key = app => `recommendation/${keyOf(app)}`;
const cores = millis => `${+(millis / 1000).toFixed(3)} ${millis === 1000 ? 'core' : 'cores'}`;
const RESOURCES = [
  { name: 'cpu', title: 'CPU', format: cores, suffix: 'cpu_millis' },
  { name: 'memory', title: 'Memory', format: bytes, suffix: 'memory_bytes' },
];

/** The subject of both actions is an app with a `service`, and its rule in `automatic`. */
const edit = action({
  label: app => (app.automatic ? 'Edit' : 'Enable vertical autoscaling'), title: app => `Vertical autoscaling of ${app.service}`, kind: 'quiet', test: 'begin-autosize', formTest: 'autosize-form',
  endpoint: 'PUT /v1/apps/{name}/autosize', edits: true, renew: 'recommendation/',
  text: 'Limits follow the recommendation within these bounds, without a restart. A resource without a bound keeps its size.',
  fields: { ...Object.fromEntries(RESOURCES.flatMap(({ title, suffix }) => [['min', 'minimum'], ['max', 'maximum']].map(([end, word]) => [`${end}_${suffix}`, { label: `${title} ${word}`, placeholder: 'not set' }]))),
    window_seconds: { label: 'Period to measure', advanced: true } },
  values: ({ service }, current) => ({ ...current?.items.find(item => item.service === service)?.rule, service }),
  done: ({ service }) => `\`${service}\` is now sized automatically.`,
  command: (rule, app) => ['app', 'autosize', app.name, inNamespace(app), flags({ service: rule.service !== app.name && rule.service, 'min-cpu': coresText(rule.min_cpu_millis), 'max-cpu': coresText(rule.max_cpu_millis),
    'min-memory': sizeText(rule.min_memory_bytes), 'max-memory': sizeText(rule.max_memory_bytes), window: secondsText(rule.window_seconds) })],
  example: { current: { items: [] } },
});

const disable = action({
  label: 'Disable', title: app => `Disable vertical autoscaling for ${app.service}?`, kind: 'quiet', test: 'end-autosize', endpoint: 'DELETE /v1/apps/{name}/autosize', renew: 'recommendation/',
  when: app => app.automatic, loses: 'The bounds are deleted. The service keeps its size until the next deploy.', query: (_, app) => ({ service: app.service }),
  command: (_, app) => ['app', 'autosize', app.name, '--off', flags({ service: app.service }), inNamespace(app)],
});

const bounds = rule => RESOURCES.flatMap(({ title, suffix, format }) => {
  const min = rule[`min_${suffix}`], max = rule[`max_${suffix}`];
  return min || max ? [`${title} ${[min && `from ${format(min)}`, max && `up to ${format(max)}`].filter(Boolean).join(' ')}`] : [];
}).join(', ');

function plot({ title, format }, { points, recommended, current }) {
  const step = Math.max(10, ...points.slice(1, 3).map(([time], index) => time - points[index][0]));
  const lines = [{ name: 'used', points }, { name: 'recommended', points: points.map(([time]) => [time, recommended]) }];
  return chart({ title, lines, from: points[0][0], to: points.at(-1)[0] + 10, step, format, limit: current });
}

function serviceView(app, found) {
  const { service, automatic } = found, plotted = RESOURCES.filter(({ name }) => found[name].usage && found[name].recommended);
  return h('section', { key: service },
    h('div.split', h('p', app.services.length > 1 && [h('b', service), ': '], automatic ? `Sized automatically: ${bounds(automatic.rule)}.` : 'Vertical autoscaling is disabled.'),
      !found.note && h('div.tools', [edit, disable].map(each => each.button({ ...app, service, automatic })))),
    automatic?.obstacle && proseNote('warn', automatic.obstacle),
    small(['Resource', 'Current', 'P50', 'P95', 'Peak', 'Recommended'], RESOURCES.map(({ name, title, format }) => {
      const { current, usage, recommended, action } = found[name];
      return { key: name, cells: [title, current ? format(current) : 'no limit', ...['p50', 'p95', 'max'].map(part => (usage ? format(usage[part]) : '–')), recommended ? `${format(recommended)} (${action})` : '–'] };
    }), `Recommended size of ${service}`),
    RESOURCES.map(({ name, title }) => h('p.dim', `${title}: ${found[name].reason}.`)),
    plotted.length > 0 && [h('div.charts', plotted.map(resource => plot(resource, found[resource.name]))),
      h('p.dim', `Per replica, from ${span(found.measured_seconds)} of metrics.`)],
    found.note && h('p.dim', `Note: ${found.note}.`), found.command && copyable(found.command, 'apply-size'));
}

/** A part of the app's view. */
export function sizing(app) {
  const found = need(key(app), () => getObject('apps', app, 'recommendation'), { stamp: app.version, every: 30_000 });
  if (!found.value) return refused(found.error);
  return h('section', { 'data-test': 'sizing' }, h('h3', 'Recommended size'),
    (found.value.silent ?? []).map(({ node }) => note('warn', h('p', `The metrics of node ${node} are missing.`))),
    found.value.services.map(service => serviceView(app, service)));
}
