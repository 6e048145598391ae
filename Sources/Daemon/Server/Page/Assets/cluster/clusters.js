// SPDX-License-Identifier: Apache-2.0
// The cluster selector. Each cluster serves its own web UI with its own login, so other clusters are only links:
// this page never sends them a request or a credential.
import { errorWithAdvice, get } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { can, known, need, renew } from '../base/state.js';
import { button, field, ICON_ONLY, input, open } from '../widgets/parts.js';

const CLUSTERS_MAX = 50, NAME_MAX = 63, UNNAMED = 'This cluster';

/** Null unless it is an http(s) URL without a user name or password. */
function webURL(text) {
  try {
    const url = new URL(text);
    return ['http:', 'https:'].includes(url.protocol) && !url.username && !url.password ? url : null;
  } catch { return null; }
}

let unsaved = [];

/** Read each time, because another tab may have changed the list. */
function saved() {
  try {
    return JSON.parse(localStorage.getItem('clusters') ?? '[]').filter(item => typeof item?.name === 'string' && webURL(item.origin)?.origin === item.origin);
  } catch { return unsaved; }
}

function save(list) {
  unsaved = list;
  try { localStorage.setItem('clusters', JSON.stringify(list)); } catch { /* The list lasts until the page is closed. */ }
}

// Each origin has its own storage, so a link names the cluster it comes from. Anyone can write such a link: the user must add the entry.
const words = new URLSearchParams(location.hash.startsWith('#from=') ? location.hash.slice(1) : '');
const previous = { origin: webURL(words.get('from'))?.origin, name: (words.get('name') ?? '').slice(0, NAME_MAX) };
if (words.size) history.replaceState(null, '', location.pathname);

const fleet = () => (can('GET /v1/fleet') && need('fleet', () => get('/v1/fleet')).value) || {};

export const clusterName = () => saved().find(item => item.origin === location.origin)?.name ?? fleet().name ?? known.cluster?.domain ?? UNNAMED;

function add(name, address) {
  const url = webURL(/^[a-z][a-z0-9+.-]*:(?!\d)/i.test(address) ? address : `https://${address}`);
  if (!url) throw errorWithAdvice('The address must be an http or https URL without a user name or password.', { hint: 'Use the address of a node\'s web UI, such as `https://node1.example.com:4483`.' });
  // Only the origin is saved: the path of a pasted link may contain a login code.
  const others = saved().filter(item => item.origin !== url.origin);
  if (others.length >= CLUSTERS_MAX) throw errorWithAdvice(`The list is limited to ${CLUSTERS_MAX} clusters.`, { hint: 'Remove a cluster first.' });
  save([...others, { name: name || url.host, origin: url.origin }]);
}

const link = ({ name, origin }) => h('div', h('a', { href: `${origin}/#${new URLSearchParams({ from: location.origin, name: clusterName() === UNNAMED ? location.host : clusterName() })}`, rel: 'noreferrer', 'data-test': 'other-cluster' }, name), h('small', origin));

function entries(form) {
  const others = saved().filter(item => item.origin !== location.origin).sort((a, b) => a.name.localeCompare(b.name));
  const isNew = previous.origin && previous.origin !== location.origin && !others.some(item => item.origin === previous.origin);
  const hub = webURL(fleet().url);
  const fill = (name, address) => () => {
    Object.assign(form, { name, address });
    document.querySelector('dialog [name=name]').focus();
    draw();
  };
  return h('ul.clusters',
    h('li', { 'aria-current': 'true' }, h('div', h('b', clusterName()), h('small', location.origin)), h('span.tag', 'current'), button('Rename', { kind: 'quiet', 'data-test': 'rename-cluster', onclick: fill(clusterName(), location.origin) })),
    others.map(item => h('li', { key: item.origin }, link(item), button(`Remove ${item.name}`, { icon: 'delete', ...ICON_ONLY, 'data-test': 'remove-cluster', onclick: () => {
      save(saved().filter(other => other.origin !== item.origin));
      fill(form.name, form.address)();
    } }))),
    isNew && h('li', { key: 'previous' }, h('div', previous.origin, h('small', 'The link that you followed names this cluster.')), button('Add', { kind: 'quiet', 'data-test': 'add-previous', onclick: fill(previous.name, previous.origin) })),
    hub && h('li', { key: 'hub' }, h('div', h('a', { href: hub.href, target: '_blank', rel: 'noopener noreferrer', 'data-test': 'fleet-hub' }, 'Fleet hub'), h('small', hub.href))));
}

export function selectCluster() {
  renew('fleet');
  open({
    title: 'Clusters', action: 'Save', test: 'clusters', stays: true, form: { name: '', address: '' }, ready: form => form.address.trim(),
    body: form => [entries(form), h('h3', 'Add a cluster'),
      h('div.fields', field('Name', input(form, 'name', { maxlength: NAME_MAX, placeholder: 'staging', 'data-test': 'cluster-name' })), field('Address', input(form, 'address', { placeholder: 'https://node1:4483', inputmode: 'url', 'data-test': 'cluster-address' }))),
      h('p.dim', 'This browser stores the list. Each cluster has its own login.')],
    submit: form => {
      add(form.name.trim(), form.address.trim());
      Object.assign(form, { name: '', address: '' });
    },
  });
}
