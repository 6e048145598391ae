// SPDX-License-Identifier: Apache-2.0
// Network policies, and the connections that they allow.
import { action, flags, inNamespace, inOwnNamespace } from '../actions/action.js';
import { appLink } from '../apps/apps.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, known, need } from '../base/state.js';
import { count, prose } from '../base/words.js';
import { anchor, headerBar, loadState, namespaceTag, refused, small } from '../widgets/parts.js';
import { buttons, live, section } from '../widgets/views.js';

const SHOWN = 200, COMMAND = ['network', 'policy'];
const renew = ['policies', '/v1/network-policies', '/v1/egress-policies'];
const words = (text = '') => text.split(/[\s,]+/).filter(Boolean);
const creating = { icon: 'plus', submit: 'Create', creates: true, renew, values: inOwnNamespace };
const naming = { name: { label: 'Name', placeholder: 'db-for-web', short: true }, namespace: { label: 'Namespace', pick: 'namespace', short: true, when: () => !known.me.namespace } };

const addIngress = action({
  ...creating, label: 'New ingress policy', test: 'new-policy', formTest: 'policy-form', endpoint: 'PUT /v1/network-policies/{name}',
  fields: { ...naming, to: { label: 'Target', placeholder: 'shop/db:5432', mono: true, test: 'policy-to', hint: 'An app, a service or a port: `shop`, `shop/db`, `shop/db:5432`.' },
    from: { label: 'Allowed sources', widget: 'text', required: true, mono: true, test: 'policy-from', hint: 'Apps, services, `namespace:ops`, or address ranges such as `10.0.0.0/8`.' },
    exception: { label: 'Other sources', required: true, hint: '', options: [[false, 'Deny them'], [true, 'Keep their access (exception)']] } },
  values: () => ({ ...creating.values(), exception: false }),
  body: ({ to, from, exception }) => ({ to, from: words(from), exception }), command: values => [COMMAND, 'create', values.name, flags({ exception: values.exception, to: values.to, from: words(values.from) }), inNamespace(values)],
});

const addEgress = action({
  ...creating, label: 'New egress policy', test: 'new-egress-policy', endpoint: 'PUT /v1/egress-policies/{name}',
  fields: { ...naming, from: { label: 'Source', placeholder: 'shop/api', mono: true, hint: 'An app or a service.' },
    to: { label: 'Allowed destinations', widget: 'text', required: true, mono: true, hint: 'Such as `db:5432`, `namespace:ops` or `192.0.2.0/24:443`. All other destinations are denied.' } },
  body: ({ to, from }) => ({ from, to: words(to) }), command: values => [COMMAND, 'create', values.name, flags({ egress: true, from: values.from, to: words(values.to) }), inNamespace(values)],
});

const remove = action({
  label: 'Delete', title: policy => `Delete ${policy.name}?`, test: 'delete-policy', endpoint: 'DELETE /v1/network-policies/{name}', renew,
  loses: policy => (policy.exception ? `Sources that only this exception allowed will be unable to connect to \`${policy.to}\`.` : Array.isArray(policy.to) ? `\`${policy.from}\` will be able to connect to the destinations that only this policy blocked.` : `Sources that only this policy blocked will be able to connect to \`${policy.to}\`.`),
  command: (_, policy) => [COMMAND, 'delete', policy.name, inNamespace(policy)],
});

const setDefault = action({
  label: 'Change', title: ({ namespace }) => `Default policy of ${namespace}`, test: 'network-default', endpoint: 'PUT /v1/network-default', renew,
  text: 'The default applies to the connections for which an app has no policy.', values: ({ isClosed }) => ({ egress: false, default: isClosed ? 'private' : 'deny' }),
  fields: { egress: { label: 'Connections', required: true, hint: '', options: [[false, 'Incoming'], [true, 'Outgoing']] }, default: { label: 'Default', required: true, hint: '', options: [['private', 'Private (incoming only)'], ['allow', 'Allow'], ['deny', 'Deny']] } },
  loses: (_, values) => values.default === 'deny' && 'Connections that no policy allows will fail.', command: (values, space) => [COMMAND, 'default', values.default, flags({ egress: values.egress }), inNamespace(space)],
});

const member = one => `${one.namespace === 'default' ? '' : `${one.namespace}/`}${one.app}${one.service === one.app ? '' : `/${one.service}`}`;
const caller = one => `${one.app === '*' ? `namespace:${one.namespace}` : member(one)}${one.ports ? ` to ${one.ports.join(', ')}` : ''}`;
const list = (items, say = item => item) => (!items ? h('span.dim', 'all') : items.length ? items.map(say).join(', ') : 'none');

export const matrix = () => need('policies/matrix', () => get('/v1/network-matrix'), { stamp: all('app').length, every: 15_000 });

const name = policy => [h('b', policy.name), namespaceTag(policy)];
const allowed = (policy, peers) => [peers.join(', ') || 'none', policy.absent?.length > 0 && h('small', `Not found: ${policy.absent.join(', ')}`)];

function rules(path, label, columns) {
  const { value, error } = live(path);
  return [refused(error), value?.items.length > 0 && section({ title: label, heading: 'h3', items: value.items, columns: [['Policy', name], ...columns], rowActions: [remove] })];
}

/** A part of the network's page. */
export function policies() {
  const found = matrix(), { closed_namespaces: closed = [], open_namespaces: open = [], egress_closed_namespaces: confined = [], items = [] } = found.value ?? {};
  const spaces = [...new Set([...closed, ...confined, ...items.map(item => item.namespace)])].sort().map(namespace => ({ namespace, isClosed: closed.includes(namespace) }));
  return h('section', { 'data-test': 'policies' }, headerBar(h('h2', 'Network policies'), buttons([addIngress, addEgress])), loadState(found),
    rules('/v1/network-policies', 'Ingress policies', [['Target', policy => h('code', policy.to)], ['Allowed sources', policy => [policy.exception && 'also ', allowed(policy, policy.from)]]]),
    rules('/v1/egress-policies', 'Egress policies', [['Source', policy => h('code', policy.from)], ['Allowed destinations', policy => allowed(policy, policy.to)]]),
    items.length > 0 && h('h3', 'Effect'), items.length > 0 && small(['Service', 'Allowed services', 'External clients', 'Restricted by'], items.slice(0, SHOWN).map(item => ({ key: `${item.namespace}/${item.app}/${item.service}`, cells: [
      anchor(appLink({ name: item.app, namespace: item.namespace }), caller(item)), list(item.callers, caller), list(item.clients), [prose(item.refused_by.join('; ')), item.limited_by && h('small', `Can connect to ${[...item.calls.map(caller), ...item.reaches].join(', ') || 'nothing'}; restricted by `, prose(item.limited_by.join('; ')))]] })), 'Network policies'),
    items.length > SHOWN && h('p.dim', `Showing the first ${SHOWN} of ${count(items.length)} services.`),
    spaces.length > 0 && section({ title: 'Defaults', heading: 'h3', items: spaces, key: space => space.namespace, rowActions: [setDefault],
      columns: [['Namespace', space => h('b', space.namespace)], ['Incoming by default', space => (space.isClosed ? 'deny' : open.includes(space.namespace) ? 'allow' : 'private')], ['Outgoing by default', space => (confined.includes(space.namespace) ? 'deny' : 'allow')]] }));
}
