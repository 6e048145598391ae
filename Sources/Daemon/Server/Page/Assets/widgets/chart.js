// SPDX-License-Identifier: Apache-2.0
// Small charts of what things use.
import { get } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { need } from '../base/state.js';
import { bytes, percent } from '../base/words.js';
import { chipButton, chipGroup } from './parts.js';

/** The moment under the pointer, in all charts at once. */
let pointer = null;

const clock = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });
const date = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit' });

const niceTop = top => {
  if (!(top > 0)) return 1;
  const size = 10 ** Math.floor(Math.log10(top));
  return [1, 1.5, 2, 3, 5, 7.5, 10].map(n => n * size).find(n => n >= top * 1.05) ?? top * 1.1;
};

const nearest = (points, time, reach) => {
  let best;
  for (const point of points) if (!best || Math.abs(point[0] - time) < Math.abs(best[0] - time)) best = point;
  return best && Math.abs(best[0] - time) <= reach ? best : undefined;
};

/**
 * @param lines `{name, points: [[seconds, value]]}`: the first is filled, the second is a line.
 * @param limit what it may be at most, where there is such a thing.
 */
export function chart({ title, lines, from, to, step, format, limit, isWaiting }) {
  const all = lines.flatMap(line => line.points);
  const top = niceTop(Math.max(0, ...all.map(point => point[1])));
  const x = time => (time - from) / (to - from) * 600, y = value => 100 - value / top * 96;
  const path = points => points.map(([time, value], at) =>
    `${at && time - points[at - 1][0] <= step * 2.6 ? 'L' : 'M'}${x(time).toFixed(1)} ${y(value).toFixed(1)}`).join('');
  const area = points => {
    const parts = [];
    for (const point of points) {
      const last = parts.at(-1);
      if (last && point[0] - last.at(-1)[0] <= step * 2.6) last.push(point); else parts.push([point]);
    }
    return parts.map(part => `M${x(part[0][0]).toFixed(1)} 100${part.map(([time, value]) => `L${x(time).toFixed(1)} ${y(value).toFixed(1)}`).join('')}L${x(part.at(-1)[0]).toFixed(1)} 100Z`).join('');
  };
  const shown = lines.map(line => (pointer === null ? line.points.at(-1) : nearest(line.points, pointer, step * 2)));
  const values = lines.map((line, at) => h('span', lines.length > 1 && h('i', { class: at ? 'second' : 'first' }), lines.length > 1 && `${line.name} `, h('b', shown[at] ? format(shown[at][1]) : '–')));
  const summary = `${title}: ${lines.map((line, at) => `${{ '↓': 'in', '↑': 'out' }[line.name] ?? line.name} ${shown[at] ? format(shown[at][1]) : 'unknown'}`).join(', ')}`;
  return h('figure.chart', { role: 'img', 'aria-label': summary },
    h('figcaption', h('span', title), values),
    h('div.plot', {
      onpointermove: event => {
        const box = event.currentTarget.getBoundingClientRect();
        pointer = from + (event.clientX - box.left) / box.width * (to - from);
        draw();
      },
      onpointerleave: () => { pointer = null; draw(); },
    },
    h('svg', { viewBox: '0 0 600 100', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      h('path', { class: 'grid', d: 'M0 4H600M0 52H600M0 100H600' }),
      limit && limit <= top && h('path', { class: 'limit', d: `M0 ${y(limit)}H600` }),
      lines[0].points.length > 0 && h('path', { class: 'area', d: area(lines[0].points) }),
      lines.map((line, at) => h('path', { class: at ? 'line second' : 'line', d: path(line.points) })),
      pointer !== null && pointer >= from && h('path', { class: 'pointer', d: `M${x(pointer).toFixed(1)} 0V100` })),
    h('span.top', format(top)),
    all.length === 0 && !isWaiting && h('span.nothing', 'No data yet')),
    h('div.scale', h('span', (to - from > 86_400 ? date : clock).format(from * 1000)),
      pointer !== null && h('span', (to - from > 86_400 ? date : clock).format(pointer * 1000)), h('span', 'now')));
}

/** Adds up the series of one thing, such as the replicas of an app. */
const sum = (series, step) => {
  const total = new Map();
  for (const { points } of series) {
    for (const [time, value] of points) {
      const slot = Math.round(time / step) * step;
      total.set(slot, (total.get(slot) ?? 0) + value);
    }
  }
  return [...total].sort((a, b) => a[0] - b[0]);
};

const ranges = [[900, '15 min'], [3600, '1 h'], [21_600, '6 h'], [86_400, '1 day'], [604_800, '1 week']];
const chosen = { range: 3600 };

const rangePicker = () => chipGroup('Time range', ranges.map(([size, name]) => chipButton(size === chosen.range, { key: size, onclick: () => { chosen.range = size; draw(); } }, name)));

function measured(name, target, namespace) {
  const range = chosen.range, step = Math.max(10, Math.round(range / 120));
  const entry = need(`metrics/${name}/${namespace}/${target}/${range}`, async () => {
    const to = Date.now();
    const answer = await get('/v1/metrics/range', { name, target, namespace, step,
      from: new Date(to - range * 1000).toISOString(), to: new Date(to).toISOString() });
    return { points: sum(answer.series, answer.step || step), step: answer.step || step, to: to / 1000 };
  }, { every: Math.max(10_000, step * 500) });
  return entry.value ?? { points: [], step, to: Date.now() / 1000, isWaiting: !entry.error };
}

/** What each replica of an app uses now, by its task. */
export function usage(app) {
  const entry = need(`stats/${app.namespace}/${app.name}`, async () => {
    const answer = await get('/v1/stats', { app: app.name, namespace: app.namespace });
    return new Map(answer.items.map(item => [item.task, item]));
  }, { every: 5000 });
  return entry.value ?? new Map();
}

const speed = n => `${bytes(n)}/s`;

const used = ({ points }) => [{ name: 'used', points }];

/** The charts of CPU and memory, and a third one, over the same range. */
function charts(cpu, memory, third) {
  const common = { from: cpu.to - chosen.range, to: cpu.to, step: cpu.step, isWaiting: cpu.isWaiting };
  const all = [{ title: 'CPU', lines: used(cpu), format: percent }, { title: 'Memory', lines: used(memory), format: bytes }, third];
  return [rangePicker(), h('div.charts', all.map(one => chart({ ...one, ...common })))];
}

export function appCharts(app) {
  const read = name => measured(name, app.name, app.namespace);
  const cpu = read('hivemind_task_cpu_percent'), memory = read('hivemind_task_memory_bytes');
  const received = read('hivemind_task_network_received_bytes_per_second'), sent = read('hivemind_task_network_sent_bytes_per_second');
  return charts(cpu, memory, { title: 'Network', lines: [{ name: '↓', points: received.points }, { name: '↑', points: sent.points }], format: speed });
}

export function nodeCharts(node) {
  const cpu = measured('hivemind_node_cpu_percent', node.name), memory = measured('hivemind_node_memory_bytes', node.name);
  return charts(cpu, memory, { title: 'Disk', lines: used(measured('hivemind_node_disk_used_bytes', node.name)), format: bytes });
}
