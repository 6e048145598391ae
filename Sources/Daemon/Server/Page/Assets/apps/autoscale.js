// SPDX-License-Identifier: Apache-2.0
// Services whose replicas follow what they use.
import { action, flags, inNamespace, millisecondsText } from '../actions/action.js';
import { getObject } from '../base/api.js';
import { h } from '../base/dom.js';
import { keyOf, need } from '../base/state.js';
import { plural, prose, span } from '../base/words.js';
import { refused } from '../widgets/parts.js';
import { buttons } from '../widgets/views.js';
import { join, ownHints } from './spec.js';

const key = app => `autoscale/${keyOf(app)}`;
const lineOf = words => (words?.length === 3 && words[1] === '-c' ? words[2] : join(words) || undefined);
const ruleOf = (subject, current) => current?.items.find(rule => rule.service === subject.service);

/** The subject is an app with a `service`, or with the `free` services that have no rule. */
const ruleForm = {
  endpoint: 'PUT /v1/apps/{name}/autoscale', formTest: 'autoscale-form', edits: true, renew: 'autoscale/', when: app => !app.stopped,
  text: 'Targets are per replica: a percentage of its CPU or memory allowance, or the requests that it receives through domains. Replicas are added above the target and removed below it.',
  fields: app => ownHints({
    service: app.free?.length > 1 && { label: 'Service', options: app.free, required: true },
    min: { label: 'Minimum replicas', min: 0 }, max: { label: 'Maximum replicas', min: 1 },
    idle_milliseconds: { label: 'Idle timeout', placeholder: '10m', short: false, when: values => values.min === 0,
      hint: 'The app scales to zero when its domains receive no request for this long. The next request wakes it.' },
    cpu_percent: { label: 'Target CPU (%)', placeholder: 'not set', test: 'cpu' }, memory_percent: { label: 'Target memory (%)', placeholder: 'not set' },
    requests_per_second: { label: 'Target requests per second', placeholder: 'not set' },
    line: { label: 'Command that prints the amount of work', mono: true, advanced: true, errorOf: 'command', hint: 'For example, the length of a queue. It runs every 10 seconds.' },
    per_replica: { label: 'Work per replica', advanced: true, required: true, when: values => values.line },
    command_service: { label: 'Service that runs the command', advanced: true, placeholder: 'This service', options: (app.services ?? []).map(service => service.name), when: values => values.line },
  }),
  values(app, current) {
    const rule = ruleOf(app, current) ?? { service: app.service ?? app.free?.[0], min: 1, max: 5, cpu_percent: 70 };
    return { ...rule, line: lineOf(rule.command) };
  },
  body: ({ line, app, namespace, replicas, reason, ...rule }) => ({ ...rule, command: line === lineOf(rule.command) ? rule.command : line && ['/bin/sh', '-c', line] }),
  done: rule => `\`${rule.service}\` now autoscales between ${rule.min} and ${plural(rule.max, 'replica')}.`,
  command: (rule, app) => ['app', 'autoscale', app.name, inNamespace(app), flags({ service: rule.service !== app.name && rule.service, min: rule.min, max: rule.max, cpu: rule.cpu_percent,
    memory: rule.memory_percent, requests: rule.requests_per_second, idle: millisecondsText(rule.idle_milliseconds), command: rule.line, 'per-replica': rule.per_replica, 'command-in': rule.command_service })],
  example: { current: { items: [] } },
};

const enable = action({ ...ruleForm, label: 'Enable autoscaling', submit: 'Enable', icon: 'plus', kind: 'quiet', test: 'begin-autoscale', when: app => !app.stopped && app.free.length });
const edit = action({ ...ruleForm, label: 'Edit', title: app => `Autoscaling of ${app.service}`, kind: 'quiet', test: 'edit-autoscale' });

const disable = action({
  label: 'Disable', title: app => `Disable autoscaling for ${app.service}?`, kind: 'quiet', test: 'end-autoscale', endpoint: 'DELETE /v1/apps/{name}/autoscale', renew: 'autoscale/',
  loses: 'The rule is deleted. The service keeps its present replicas until you scale it.', query: (_, app) => ({ service: app.service }),
  command: (_, app) => ['app', 'autoscale', app.name, '--off', flags({ service: app.service }), inNamespace(app)],
});

const follows = rule => [rule.cpu_percent && `${rule.cpu_percent} % CPU`, rule.memory_percent && `${rule.memory_percent} % memory`, rule.requests_per_second && `${plural(rule.requests_per_second, 'request')} per second`, rule.command && `${rule.per_replica} as reported by \`${rule.command.at(-1)}\``].filter(Boolean).join(' or ');

/** A part of the app's view. */
export function autoscaling(app) {
  const found = need(key(app), () => getObject('apps', app, 'autoscale'), { stamp: app.version, every: 15_000 }), rules = found.value?.items ?? [];
  const free = app.services.filter(service => service.spec.mode !== 'global' && !rules.some(rule => rule.service === service.name)).map(service => service.name);
  if (!found.value) return refused(found.error);
  const adding = enable.button({ ...app, free });
  return (rules.length > 0 || adding) && h('section', { key: 'autoscale', 'data-test': 'autoscale' }, h('header.split', h('h3', 'Autoscaling'), adding),
    rules.length ? rules.map(rule => h('div.split', { key: rule.service }, h('p', app.services.length > 1 && [h('b', rule.service), ': '], prose(`${rule.min} to ${plural(rule.max, 'replica')}; scales up above ${follows(rule)} per replica`), rule.min === 0 && `; scales to zero after ${span((rule.idle_milliseconds ?? 600_000) / 1000)} without requests`),
      h('div.tools', buttons([edit, disable], { ...app, service: rule.service })))) : h('p.dim', 'Autoscaling is disabled.'));
}
