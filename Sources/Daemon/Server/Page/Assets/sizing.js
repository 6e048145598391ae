// SPDX-License-Identifier: Apache-2.0
// The recommended CPU and memory of an app's services, and vertical autoscaling.
import { ask, at, get } from './api.js';
import { chart } from './chart.js';
import { h } from './dom.js';
import { askFirst, button, copyable, field, input, note, open, refused, small, tell } from './parts.js';
import { may, need, renew } from './state.js';
import { bytes, prose, span } from './words.js';

const key = app => `recommendation/${app.namespace}/${app.name}`;
const cores = millis => `${+(millis / 1000).toFixed(3)} ${millis === 1000 ? 'core' : 'cores'}`;
const RESOURCES = [
  { name: 'cpu', title: 'CPU', format: cores, suffix: 'cpu_millis', unit: 'cores', scale: 1000 },
  { name: 'memory', title: 'Memory', format: bytes, suffix: 'memory_bytes', unit: 'MiB', scale: 2 ** 20 },
];
const BOUNDS = RESOURCES.flatMap(({ title, suffix, unit, scale }) =>
  [['min', 'minimum'], ['max', 'maximum']].map(([end, word]) => ({ name: `${end}_${suffix}`, label: `${title} ${word} (${unit})`, scale })));

const edit = (app, { service, automatic }) => open({
  title: `Vertical autoscaling of ${service}`, action: automatic ? 'Save' : 'Enable', test: 'autosize-form',
  form: Object.fromEntries(BOUNDS.map(({ name, scale }) => [name, automatic?.rule[name] ? String(automatic.rule[name] / scale) : ''])),
  body: form => [
    [BOUNDS.slice(0, 2), BOUNDS.slice(2)].map(pair => h('div.fields', pair.map(({ name, label }) =>
      field(label, input(form, name, { inputmode: 'decimal', placeholder: 'not set', 'data-test': name }))))),
    h('p.dim', 'Limits follow the recommendation within these bounds, without a restart. A resource without a bound keeps its size.'),
  ],
  submit: async form => {
    const body = { service, window_seconds: automatic?.rule.window_seconds };
    for (const { name, label, scale } of BOUNDS.filter(bound => form[bound.name].trim() !== '')) {
      body[name] = Math.round(Number(form[name]) * scale);
      if (!Number.isSafeInteger(body[name]) || body[name] <= 0) throw new Error(`${label} must be a positive number, not \`${form[name]}\`.`);
    }
    if (!BOUNDS.some(({ name }) => body[name])) throw new Error('Enter at least one bound.');
    await ask('PUT', at('apps', app, 'autosize'), { query: { namespace: app.namespace }, body });
    renew(key(app));
    tell(`\`${service}\` is now sized automatically.`);
  },
});

const disable = (app, { service }) => askFirst({
  title: `Disable vertical autoscaling for ${service}?`, action: 'Disable', text: 'The service keeps its size until the next deploy.',
  run: async () => {
    await ask('DELETE', at('apps', app, 'autosize'), { query: { namespace: app.namespace, service } });
    renew(key(app));
  },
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
      may('operator') && !found.note && h('div.tools',
        button(automatic ? 'Edit' : 'Enable vertical autoscaling', { kind: 'quiet', 'data-test': 'begin-autosize', onclick: () => edit(app, found) }),
        automatic && button('Disable', { kind: 'quiet', 'data-test': 'end-autosize', onclick: () => disable(app, found) }))),
    automatic?.obstacle && note('warn', h('p', prose(automatic.obstacle))),
    small(['Resource', 'Current', 'P50', 'P95', 'Peak', 'Recommended'], RESOURCES.map(({ name, title, format }) => {
      const { current, usage, recommended, action } = found[name];
      return { key: name, cells: [title, current ? format(current) : 'no limit', ...['p50', 'p95', 'max'].map(part => (usage ? format(usage[part]) : '–')), recommended ? `${format(recommended)} (${action})` : '–'] };
    }), { label: `Recommended size of ${service}` }),
    RESOURCES.map(({ name, title }) => h('p.dim', `${title}: ${found[name].reason}.`)),
    plotted.length > 0 && [h('div.charts', plotted.map(resource => plot(resource, found[resource.name]))),
      h('p.dim', `Per replica, from ${span(found.measured_seconds)} of metrics.`)],
    found.note && h('p.dim', `Note: ${found.note}.`), found.command && copyable(found.command, 'apply-size'));
}

/** A part of the app's view. */
export function sizing(app) {
  const found = need(key(app), () => get(at('apps', app, 'recommendation'), { namespace: app.namespace }), { stamp: app.version, every: 30_000 });
  if (!found.value) return refused(found.error);
  return h('section', { 'data-test': 'sizing' }, h('h3', 'Recommended size'),
    (found.value.silent ?? []).map(({ node }) => note('warn', h('p', `The metrics of node ${node} are missing.`))),
    found.value.services.map(service => serviceView(app, service)));
}
