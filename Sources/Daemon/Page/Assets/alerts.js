// SPDX-License-Identifier: Apache-2.0
// What a person should look at, who does, and who is told.
import { ask, at, get, refuseKnown } from './api.js';
import { appLink } from './apps.js';
import { h } from './dom.js';
import { jobLink } from './jobs.js';
import { nodeLink } from './nodes.js';
import { askFirst, attempt, button, choice, empty, field, input, open, refused, small, tabs, tell, waiting } from './parts.js';
import { known, may, mayAll, need, renew } from './state.js';
import { dot, prose, state, when } from './words.js';

export const isOpenAlert = alert => !alert.ended_at && !alert.acked_by && !alert.silenced_until;
/** Where what it is about can be looked at. */
export const subject = alert => ({ app: () => appLink(alert), node: () => nodeLink(alert), job: () => jobLink({ namespace: alert.namespace, id: alert.name }), route: () => '#/routes' }[alert.kind]?.());

const openAlerts = () => (known.alerts ?? []).filter(isOpenAlert).length;
export const overviewTabs = here => tabs([['overview', 'Overview', '#/'], ['alerts', 'Alerts', '#/alerts', openAlerts() || undefined], ['logs', 'Logs', '#/logs']], here, 'Overview, alerts and logs');

const answer = async (alert, hours) => {
  await ask('POST', '/v1/alerts/answer', { body: { id: alert.id, ...(hours ? { silence_milliseconds: hours * 3_600_000 } : {}) } });
  renew('alerts');
};
const take = alert => attempt(`alert/${alert.id}`, () => answer(alert), 'The others see that you look after it.');
const silence = alert => open({
  title: `Silence ${alert.name}?`, action: 'Silence', test: 'silence-form', form: { hours: '1' },
  body: form => [h('p', prose(alert.message)), field('Nobody is told of it for', choice(form, 'hours', [['1', 'an hour'], ['8', '8 hours'], ['24', 'a day'], ['168', 'a week'], ['720', '30 days']], { autofocus: true, 'data-test': 'hours' }))],
  submit: async form => { await answer(alert, Number(form.hours)); tell('Nobody is told of it for a while.'); },
});

export const alertItems = items => h('ul.alerts', { 'data-test': 'alerts' }, items.map(alert => h('li', { key: `${alert.id}/${alert.since}`, class: isOpenAlert(alert) ? '' : 'taken' },
  dot(alert.ended_at ? 'good' : isOpenAlert(alert) ? 'bad' : 'idle'), h('div', h('p', subject(alert) ? h('a', { href: subject(alert) }, alert.name) : h('b', alert.name), ': ', prose(alert.message)),
    h('p.dim', 'since ', when(alert.since), alert.ended_at && [', over ', when(alert.ended_at)], alert.acked_by && `, ${alert.acked_by} looks after it`, !alert.ended_at && alert.silenced_until && [', silent until ', when(alert.silenced_until)], !alert.ended_at && alert.hint && [' · ', prose(alert.hint)])),
  may('operator') && !alert.ended_at && h('div.tools', !alert.acked_by && button('I look after it', { kind: 'quiet', busy: `alert/${alert.id}`, 'data-test': 'ack', onclick: () => take(alert) }), !alert.silenced_until && button('Silence', { kind: 'quiet', 'data-test': 'silence', onclick: () => silence(alert) })))));

const tellSomebody = () => open({
  title: 'Tell somebody', action: 'Add', test: 'notify-form', form: { name: '', kind: 'webhook', url: '', events: 'alerts' }, ready: form => form.name.trim() && form.url.trim(),
  body: form => [h('div.fields', field('Name', input(form, 'name', { autofocus: true, placeholder: 'on-call' })), field('Takes', choice(form, 'kind', [['webhook', 'JSON'], ['slack', 'text, as Slack']])),
    field('Hears of', choice(form, 'events', [['alerts', 'alerts'], ['jobs', 'how jobs ended'], ['alerts,jobs', 'both']], { 'data-test': 'events' }))),
    field('Address', input(form, 'url', { type: 'password', placeholder: 'https://…', autocomplete: 'off' }), 'It is greeted now, and kept like a secret.')],
  submit: async form => {
    const name = form.name.trim();
    await refuseKnown('target', name, async () => (await get('/v1/notify', { consistency: 'linearizable' })).items.find(target => target.name === name));
    await ask('PUT', at('notify', name), { body: { kind: form.kind, url: form.url.trim(), events: form.events.split(',') } });
    renew('notify');
  },
});

const test = target => attempt(`notify/${target.name}`, async () => {
  const { status, answer, milliseconds } = await ask('POST', at('notify', target.name, 'test'));
  tell(`\`${target.name}\` took a message in ${milliseconds} ms${answer || status ? `: ${answer || status}` : ''}.`);
});

function told() {
  const found = need('notify', () => get('/v1/notify'), { every: 30_000, isLive: true });
  return h('section', h('header.split', h('h2', 'Who is told'), button('Tell somebody', { icon: 'plus', 'data-test': 'add-notify', onclick: tellSomebody })), refused(found.error), !found.value && !found.error && waiting(),
    found.value && (found.value.items.length ? small(['Name', 'Takes', 'Hears of', 'At', 'Since', ''], found.value.items.map(target => ({ key: target.name, cells: [h('b', target.name), target.kind === 'slack' ? 'text' : 'JSON', (target.events ?? ['alerts']).join(', '), h('code', target.host), when(target.created_at),
      h('span.tools', button('Test', { kind: 'quiet', busy: `notify/${target.name}`, 'data-test': 'test-notify', onclick: () => test(target) }), button('Delete', { kind: 'quiet', onclick: () => askFirst({ title: `Tell ${target.name} no more?`, action: 'Delete', kind: 'danger', text: 'It hears of nothing from now on.', run: async () => { await ask('DELETE', at('notify', target.name)); renew('notify'); } }) }))] })), { label: 'Who is told' }) : h('p.dim', 'Nobody: alerts are seen here alone.')));
}

const turn = rule => attempt(`rule/${rule.name}`, async () => {
  await ask('PUT', at('alert-rules', rule), { body: { enabled: !rule.enabled } });
  renew('alert');
}, rule.enabled ? `Nobody is told of \`${rule.name}\` any more.` : `\`${rule.name}\` is watched again.`);

function rules() {
  const found = need('alert-rules', () => get('/v1/alert-rules'), { every: 30_000, isLive: true });
  return h('section', h('h2', 'What is watched'), refused(found.error), !found.value && !found.error && waiting(),
    found.value && small(['Rule', 'An alert when', 'State', ''], found.value.items.map(rule => ({ key: rule.name, 'data-test': `rule-${rule.name}`, cells: [h('code', rule.name), h('span.wrap', rule.meaning), state(rule.enabled ? { tone: 'good', word: 'On' } : { tone: 'idle', word: 'Off' }),
      may('admin') && h('span.tools', button(rule.enabled ? 'Switch off' : 'Switch on', { kind: 'quiet', 'aria-label': `Switch ${rule.enabled ? 'off' : 'on'} ${rule.name}`, busy: `rule/${rule.name}`, 'data-test': `turn-${rule.name}`, onclick: () => turn(rule) }))] })), { label: 'What is watched' }));
}

export function alertPage() {
  const found = need('alerts', () => get('/v1/alerts', { all: true }), { every: 10_000, isLive: true }), items = found.value?.items ?? [], now = items.filter(alert => !alert.ended_at), over = items.filter(alert => alert.ended_at);
  return [overviewTabs('alerts'), h('div.page', h('h1.unseen', 'Alerts'), refused(found.error), !found.value && !found.error && waiting(),
    found.value && h('section', h('h2', 'Needs a look'), now.length ? alertItems(now) : empty('Nothing: all is well.')), may('admin') && told(), mayAll('viewer') && rules(),
    over.length > 0 && h('section', h('h2', 'Over'), alertItems(over.slice(0, 100))))];
}
