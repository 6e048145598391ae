// SPDX-License-Identifier: Apache-2.0
// Admission policies, which limit the images and models that may run.
import { action, addition, raw, sizeText } from '../actions/action.js';
import { h } from '../base/dom.js';
import { bytes, plural, prose } from '../base/words.js';
import { note, proseNote, small } from '../widgets/parts.js';
import { NAME_COLUMN, section } from '../widgets/views.js';

const PLAN = 'POST /v1/admission-policies/{name}/plan';
const patterns = { images: 'Images', registries: 'Registries', privileges: 'Privileges', models: 'Models', hubs: 'Model hubs', licenses: 'Licenses of models', runtimes: 'Model runtimes' };
const hints = { images: 'Patterns such as `vllm/*` or `*:latest`. With allowed patterns, everything else is rejected.', privileges: 'Such as `privileged`, `capabilities`, `devices`, `host_network` or `host_path`.' };
const lists = Object.entries(patterns).flatMap(([key, label], index) => [['allow', 'allowed'], ['deny', 'denied']].map(([verb, word]) => [`${key}.${verb}`,
  { label: `${label}: ${word}`, hint: (verb === 'allow' && hints[key]) || '', advanced: index > 1, item: { mono: true } }]));

/** An empty list allows nothing, so removing the last row removes the rule. A list that was already empty stays. */
function withoutEmptied(value, before) {
  if (Array.isArray(value)) return value.length || before?.length === 0 ? value : undefined;
  if (value?.constructor !== Object) return value;
  const entries = Object.entries(value).map(([key, inner]) => [key, withoutEmptied(inner, before?.[key])]).filter(([, inner]) => inner !== undefined);
  return entries.length ? Object.fromEntries(entries) : undefined;
}

const policyFields = {
  mode: { label: 'A request that breaks the policy', value: 'enforce', hint: '', options: [['enforce', 'is rejected'], ['warn', 'succeeds with a warning']] },
  namespaces: { label: 'Limit to namespaces', hint: '', item: { pick: 'namespace' } },
  ...Object.fromEntries(lists),
  require_digest: { label: 'Images must be named with their digest', hint: '' }, vulnerabilities: { label: 'Vulnerabilities', advanced: true },
  max_size_bytes: { label: 'Largest model', hint: '', advanced: true }, max_gpus: { label: 'Most GPUs for a replica', hint: '', advanced: true },
};

const applying = {
  wide: true, formTest: 'admission-form', endpoint: 'PUT /v1/admission-policies/{name}', also: [PLAN], renew: '/v1/admission-policies',
  run: (values, _, request, current) => request({ body: withoutEmptied(values, current), ...request.isDryRun && { endpoint: PLAN, query: { dry_run: undefined } } }),
  preview: ({ violations }) => (violations.length ? [note('warn', h('p', `${plural(violations.length, 'object breaks', 'objects break')} this policy. They keep running, but their next deploy is checked.`)),
    small(['Object', 'Reason'], violations.map((item, key) => ({ key, cells: [`${item.kind} ${item.namespace}/${item.name}`, h('span.wrap', prose(item.message))] })), 'Violations')] : proseNote('good', 'No existing object breaks this policy.')),
  command: ({ max_size_bytes, ...policy }, _, current) => ['admission', 'apply', '-f', '-', raw('<<<'), JSON.stringify({ ...withoutEmptied(policy, current), max_size: sizeText(max_size_bytes) })],
};
const create = action({ ...applying, label: 'New policy', ...addition, test: 'new-admission', creates: true, fields: { name: { label: 'Name', hint: '' }, ...policyFields } });
const edit = action({ ...applying, label: 'Edit', title: policy => `Policy ${policy.name}`, test: 'edit-admission', edits: true, fields: policyFields, values: (_, current) => current });

const remove = action({
  label: 'Delete', title: policy => `Delete policy ${policy.name}?`, test: 'delete-admission', endpoint: 'DELETE /v1/admission-policies/{name}', renew: '/v1/admission-policies',
  loses: 'Images and models that only this policy rejected can be deployed again.', command: (_, policy) => ['admission', 'rm', policy.name],
});

const rulesOf = policy => [
  ...Object.entries(patterns).flatMap(([key, label]) => Object.entries(policy[key] ?? {}).map(([verb, given]) => `${label}: ${verb} ${given.map(pattern => `\`${pattern}\``).join(', ') || 'none'}`)),
  policy.require_digest && 'Images need a digest', policy.vulnerabilities && `No ${policy.vulnerabilities.fail_on} or worse vulnerabilities`,
  policy.max_size_bytes !== undefined && `Models up to ${bytes(policy.max_size_bytes)}`, policy.max_gpus !== undefined && `Up to ${plural(policy.max_gpus, 'GPU')}`].filter(Boolean);

export const admissionPolicies = () => section({
  label: 'Admission policies', text: 'A policy limits the images and models that anyone may run.', test: 'admission', path: '/v1/admission-policies', actions: [create], rowActions: [edit, remove],
  columns: [NAME_COLUMN, ['Mode', policy => policy.mode ?? 'enforce'], ['Namespaces', policy => policy.namespaces?.join(', ') ?? 'all'], ['Rules', policy => rulesOf(policy).map(text => h('div.wrap', prose(text)))]],
});
