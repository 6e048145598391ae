// SPDX-License-Identifier: Apache-2.0
// Who may call whom in the cluster: the rules, and what comes of them.
import { ask, at, get } from './api.js';
import { appLink } from './apps.js';
import { h } from './dom.js';
import { askFirst, button, field, input, open, refused, small, waiting } from './parts.js';
import { all, known, may, need, renew } from './state.js';
import { count, prose } from './words.js';

const SHOWN = 200;

const add = () => open({
  title: 'New network policy', action: 'Create', test: 'policy-form', form: { name: '', namespace: known.me?.namespace ?? 'default', to: '', from: '' }, ready: form => form.name.trim() && form.to.trim(),
  body: form => [h('div.fields', field('Name', input(form, 'name', { autofocus: true, placeholder: 'db-for-web', 'data-test': 'name' })), !known.me?.namespace && field('Namespace', input(form, 'namespace'))),
    field('Target', input(form, 'to', { placeholder: 'shop/db:5432', class: 'mono', 'data-test': 'policy-to' }), 'An app, a service or a port: `shop`, `shop/db`, `shop/db:5432`.'),
    field('Allowed sources', input(form, 'from', { placeholder: 'none', class: 'mono', 'data-test': 'policy-from' }), 'Apps, services, `namespace:ops`, or address ranges such as `10.0.0.0/8`. All other sources are denied.')],
  // One of that name that says something else is not replaced: the node refuses it.
  submit: async form => {
    await ask('PUT', at('network-policies', form.name.trim()), { query: { namespace: form.namespace.trim() || 'default' }, body: { to: form.to.trim(), from: form.from.split(/[\s,]+/).filter(Boolean) } });
    renew('policies');
  },
});

// One for the calls of an app names several that it may call.
const remove = policy => askFirst({ title: `Delete ${policy.name}?`, action: 'Delete', kind: 'danger', text: Array.isArray(policy.to) ? `\`${policy.from}\` will be able to connect to the destinations that only this policy blocked.` : `Sources that only this policy blocked will be able to connect to \`${policy.to}\`.`, run: async () => {
  await ask('DELETE', at('network-policies', policy), { query: { namespace: policy.namespace } });
  renew('policies');
} });

const turn = (namespace, isClosed) => askFirst({
  title: isClosed ? `Allow by default in ${namespace}?` : `Deny by default in ${namespace}?`, action: isClosed ? 'Allow by default' : 'Deny by default', kind: isClosed ? 'primary' : 'danger',
  text: isClosed ? 'Apps in this namespace that have no policy will accept all connections.' : 'Apps in this namespace will accept only the connections that a policy allows.',
  run: async () => {
    await ask('PUT', '/v1/network-default', { query: { namespace }, body: { default: isClosed ? 'allow' : 'deny' } });
    renew('policies');
  } });

const caller = one => `${one.namespace === 'default' ? '' : `${one.namespace}/`}${one.app}${one.service === one.app ? '' : `/${one.service}`}${one.ports ? ` to ${one.ports.join(', ')}` : ''}`;
const list = (items, say = item => item) => (!items ? h('span.dim', 'all') : items.length ? items.map(say).join(', ') : 'none');

export const matrix = () => need('policies/matrix', () => get('/v1/network-matrix'), { stamp: all('app').length, every: 15_000 });

/** A part of the page of the network. */
export function policies() {
  const rules = need('policies/rules', () => get('/v1/network-policies'), { every: 15_000, isLive: true }), limits = need('policies/limits', () => get('/v1/egress-policies'), { every: 15_000, isLive: true }), found = matrix();
  const { closed_namespaces: closed = [], items = [] } = found.value ?? {}, canAct = may('operator'), spaces = [...new Set([...closed, ...items.map(item => item.namespace)])].sort();
  return h('section', { 'data-test': 'policies' }, h('header.split', h('h2', 'Network policies'), canAct && button('New network policy', { icon: 'plus', 'data-test': 'new-policy', onclick: add })), refused(rules.error ?? found.error), !found.value && !found.error && waiting(),
    rules.value?.items.length > 0 && small(['Policy', 'Target', 'Allowed sources', ''], rules.value.items.map(policy => ({ key: `${policy.namespace}/${policy.name}`, cells: [[h('b', policy.name), policy.namespace !== 'default' && h('small', policy.namespace)], h('code', policy.to),
      [policy.from.join(', ') || 'none', policy.absent?.length > 0 && h('small', `Not found: ${policy.absent.join(', ')}`)], canAct && button('Delete', { kind: 'quiet', onclick: () => remove(policy) })] })), { label: 'Ingress policies' }),
    limits.value?.items.length > 0 && small(['Policy', 'Source', 'Allowed destinations', ''], limits.value.items.map(policy => ({ key: `${policy.namespace}/${policy.name}`, cells: [[h('b', policy.name), policy.namespace !== 'default' && h('small', policy.namespace)], h('code', policy.from),
      [policy.to.join(', '), policy.absent?.length > 0 && h('small', `Not found: ${policy.absent.join(', ')}`)], canAct && button('Delete', { kind: 'quiet', onclick: () => remove(policy) })] })), { label: 'Egress policies' }),
    items.length > 0 && small(['Service', 'Allowed services', 'External clients', 'Restricted by'], items.slice(0, SHOWN).map(item => ({ key: `${item.namespace}/${item.app}/${item.service}`, cells: [
      h('a', { href: appLink({ name: item.app, namespace: item.namespace }) }, caller(item)), list(item.callers, caller), list(item.clients), [prose(item.refused_by.join('; ')), item.limited_by && h('small', `Can connect to ${[...item.calls.map(caller), ...item.reaches].join(', ') || 'nothing'}; restricted by `, prose(item.limited_by.join('; ')))]] })), { label: 'Network policies' }),
    items.length > SHOWN && h('p.dim', `Showing the first ${SHOWN} of ${count(items.length)} services.`),
    spaces.length > 0 && small(['Namespace', 'Default', ''], spaces.map(name => { const isClosed = closed.includes(name); return { key: name, cells: [h('b', name), isClosed ? 'deny all' : 'allow all', canAct && button(isClosed ? 'Allow by default' : 'Deny by default', { kind: 'quiet', onclick: () => turn(name, isClosed) })] }; }), { label: 'Namespaces' }));
}
