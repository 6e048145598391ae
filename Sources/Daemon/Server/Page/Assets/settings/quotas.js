// SPDX-License-Identifier: Apache-2.0
// The resource limits of each namespace, and their usage.
import { action, addition, coresText, flags, sizeText } from '../actions/action.js';
import { h } from '../base/dom.js';
import { bytes, cores, count } from '../base/words.js';
import { section } from '../widgets/views.js';

const limits = [['cpu_millis', 'CPU', cores], ['memory_bytes', 'Memory', bytes], ['apps', 'Apps', count], ['tasks', 'Replicas', count], ['volumes', 'Volumes', count]];
const limitFields = Object.fromEntries(limits.map(([name, label]) => [name, { label, placeholder: 'no limit' }]));

const quotaForm = {
  endpoint: 'PUT /v1/quotas/{name}', formTest: 'quota-form', renew: '/v1/quotas',
  text: 'Running apps are not affected. With a CPU or memory limit, apps must specify their reservations.',
  command: values => ['quota', 'set', values.name,
    flags({ cpus: coresText(values.cpu_millis), memory: sizeText(values.memory_bytes), apps: values.apps, tasks: values.tasks, volumes: values.volumes })],
};

const newQuota = action({ ...quotaForm, label: 'New quota', ...addition, test: 'new-quota', creates: true,
  fields: { name: { label: 'Namespace', pick: 'namespace', test: 'namespace' }, ...limitFields } });

const editQuota = action({ ...quotaForm, label: 'Edit', title: quota => `Quota of ${quota.namespace}`, test: 'edit-quota', fields: limitFields,
  edits: quota => `/v1/quotas/${quota.namespace}`, values: (quota, current) => ({ name: quota.namespace, ...current?.limits }) });

const deleteQuota = action({
  label: 'Delete', title: quota => `Delete the quota of ${quota.namespace}?`, test: 'delete-quota', endpoint: 'DELETE /v1/quotas/{name}', renew: '/v1/quotas',
  when: quota => quota.limits, path: (_, quota) => ({ name: quota.namespace }), command: (_, quota) => ['quota', 'delete', quota.namespace],
  loses: 'The limits are deleted. Only the capacity of the nodes will limit the namespace\'s apps.',
});

function usage(quota, name, format) {
  const limit = quota.limits?.[name], used = quota.used[name];
  return h('span', { class: used >= limit ? 'short-of' : '' }, format(used), limit !== undefined && ` of ${format(limit)}`);
}

export const quotas = () => section({
  label: 'Quotas', text: 'A quota limits the resources that a namespace can use.', path: '/v1/quotas', key: quota => quota.namespace,
  actions: [newQuota], rowActions: [editQuota, deleteQuota],
  columns: [['Namespace', quota => h('b', quota.namespace)], ...limits.map(([name, label, format]) => [label, quota => usage(quota, name, format)])],
});
