// SPDX-License-Identifier: Apache-2.0
// Services whose replicas follow what they use.
import { ask, at, get } from './api.js';
import { h } from './dom.js';
import { askFirst, button, choice, field, input, open, refused, tell } from './parts.js';
import { may, need, renew } from './state.js';
import { plural, span } from './words.js';

const key = app => `autoscale/${app.namespace}/${app.name}`;

/** @param min of what is right: empty is none. */
function whole(text, what, min, max) {
  const number = Number(text.trim());
  if (text.trim() === '') return undefined;
  if (!Number.isInteger(number) || number < min || number > max) throw new Error(`${what} must be a number from ${min} to ${max}, not \`${text}\`.`);
  return number;
}

const change = (app, services, rule) => open({
  title: rule ? `Autoscaling of ${rule.service}` : `Enable autoscaling for ${app.name}`, action: rule ? 'Save' : 'Enable', test: 'autoscale-form',
  form: { service: rule?.service ?? services[0], min: String(rule?.min ?? 1), idle: String((rule?.idle_milliseconds ?? 600_000) / 60_000), max: String(rule?.max ?? 5), cpu: String(rule ? rule.cpu_percent ?? '' : 70), memory: String(rule?.memory_percent ?? ''), requests: String(rule?.requests_per_second ?? '') },
  body: form => [
    !rule && services.length > 1 && field('Service', choice(form, 'service', services.map(name => [name, name]))),
    h('div.fields', field('Minimum replicas', input(form, 'min', { inputmode: 'numeric', autofocus: true, 'data-test': 'min' })), field('Maximum replicas', input(form, 'max', { inputmode: 'numeric', 'data-test': 'max' })),
      form.min.trim() === '0' && field('Idle timeout (minutes)', input(form, 'idle', { inputmode: 'decimal', 'data-test': 'idle' }))),
    form.min.trim() === '0' && h('p.dim', 'The app scales to zero when its domains receive no request for this long. The next request wakes it and waits until it is ready.'),
    h('div.fields', field('Target CPU (%)', input(form, 'cpu', { inputmode: 'numeric', placeholder: 'not set', 'data-test': 'cpu' })), field('Target memory (%)', input(form, 'memory', { inputmode: 'numeric', placeholder: 'not set' })), field('Target requests per second', input(form, 'requests', { inputmode: 'numeric', placeholder: 'not set' }))),
    h('p.dim', 'Targets are per replica: a percentage of its CPU or memory allowance, or the requests that it receives through domains. Replicas are added above the target and removed below it.'),
  ],
  submit: async form => {
    const min = whole(form.min, 'Minimum replicas', 0, 1000), max = whole(form.max, 'Maximum replicas', 1, 1000), cpu = whole(form.cpu, 'CPU', 1, 1000), memory = whole(form.memory, 'Memory', 1, 1000), requests = whole(form.requests, 'Requests', 1, 1_000_000);
    if (min === undefined || !max || max < min) throw new Error('Enter a minimum and a maximum number of replicas. The maximum must not be less than the minimum.');
    if (!cpu && !memory && !requests && !rule?.command) throw new Error('Enter at least one target: CPU, memory or requests per second.');
    const idle = Math.round(Number(form.idle) * 60_000);
    if (min === 0 && !(idle >= 60_000 && idle <= 604_800_000)) throw new Error(`The idle timeout must be from 1 to 10080 minutes, not \`${form.idle}\`.`);
    await ask('PUT', at('apps', app, 'autoscale'), { query: { namespace: app.namespace }, body: { service: form.service, min, max, cpu_percent: cpu, memory_percent: memory, requests_per_second: requests, command: rule?.command, per_replica: rule?.per_replica, command_service: rule?.command_service, idle_milliseconds: min === 0 ? idle : undefined } });
    renew(key(app));
    tell(`\`${form.service}\` now autoscales between ${min} and ${plural(max, 'replica')}.`);
  },
});

const end = (app, rule) => askFirst({ title: `Disable autoscaling for ${rule.service}?`, action: 'Disable', text: `The service keeps its ${plural(rule.replicas, 'replica')} until you scale it.`, run: async () => {
  await ask('DELETE', at('apps', app, 'autoscale'), { query: { namespace: app.namespace, service: rule.service } });
  renew(key(app));
} });

const follows = rule => [rule.cpu_percent && `${rule.cpu_percent} % CPU`, rule.memory_percent && `${rule.memory_percent} % memory`, rule.requests_per_second && `${plural(rule.requests_per_second, 'request')} per second`, rule.command && `${rule.per_replica} as reported by \`${rule.command.at(-1)}\``].filter(Boolean).join(' or ');

/** A part of the app's view. */
export function autoscaling(app) {
  const found = need(key(app), () => get(at('apps', app, 'autoscale'), { namespace: app.namespace }), { stamp: app.version, every: 15_000 }), rules = found.value?.items ?? [];
  const free = app.services.filter(service => service.spec.mode !== 'global' && !rules.some(rule => rule.service === service.name)).map(service => service.name), canAct = may('operator') && !app.stopped;
  if (!found.value) return refused(found.error);
  if (!rules.length && !(canAct && free.length)) return null;
  return h('section', { 'data-test': 'autoscale' }, h('header.split', h('h3', 'Autoscaling'), canAct && free.length > 0 && button('Enable autoscaling', { icon: 'plus', kind: 'quiet', 'data-test': 'begin-autoscale', onclick: () => change(app, free) })),
    rules.length ? rules.map(rule => h('div.split', { key: rule.service }, h('p', app.services.length > 1 && [h('b', rule.service), ': '], `${rule.min} to ${plural(rule.max, 'replica')}; scales up above ${follows(rule)} per replica`, rule.min === 0 && `; scales to zero after ${span((rule.idle_milliseconds ?? 600_000) / 1000)} without requests`),
      canAct && h('div.tools', button('Edit', { kind: 'quiet', onclick: () => change(app, [rule.service], rule) }), button('Disable', { kind: 'quiet', 'data-test': 'end-autoscale', onclick: () => end(app, rule) })))) : h('p.dim', 'Autoscaling is disabled.'));
}
