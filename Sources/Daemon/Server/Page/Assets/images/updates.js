// SPDX-License-Identifier: Apache-2.0
// The services whose image tag points to a newer digest.
import { action, flags, inNamespace } from '../actions/action.js';
import { appLink } from '../apps/apps.js';
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { all, keyOf, need, renew } from '../base/state.js';
import { moment, plural, prose, shortImage, state } from '../base/words.js';
import { anchor, button, headerBar, note, why } from '../widgets/parts.js';
import { loaded, section } from '../widgets/views.js';
import { imageTabs } from './registries.js';

/** An open page takes the node's earlier answers, so that it does not keep asking the registries. */
const MAX_AGE_SECONDS = 600, NAMED = 3;
const HOLDS = { database: 'Manual: it is a database', rolled_back: 'Manual: it was rolled back', stopped: 'Not while the app has stopped parts', grant_ended: 'Paused: its user has lost access' };

const releases = apps => apps.map(app => `${app.release}/${app.rollout?.state}`).join();
const outdated = (key, apps, query) => need(`outdated/${key}`, () => get('/v1/images/outdated', { max_age: MAX_AGE_SECONDS, ...query?.() }), { every: 60_000, stamp: releases(apps) });
const appOf = item => ({ namespace: item.namespace, name: item.app });
const nameOf = item => [item.app, item.service !== item.app && item.service, item.container].filter(Boolean).join('/');
const digest = text => h('code', { title: text }, text.slice(7, 19));

const update = action({
  label: 'Update', title: item => `Update ${nameOf(item)}?`, submit: 'Update', test: 'update-image', endpoint: 'PUT /v1/apps/{name}', renew: 'outdated',
  when: item => !item.container && item.hold !== 'stopped',
  text: item => [`Deploys the newest \`${shortImage(item.image)}\` as a new release.`, item.hold === 'rolled_back' && 'This image was rolled back before.',
    item.hold === 'database' && 'Back up the database first: a rollback does not undo changes to its files.'].filter(Boolean).join(' '),
  path: (_, item) => ({ name: item.app }), body: (_, item) => ({ services: [], patches: [{ service: item.service, fields: { image: item.image } }] }),
  done: (_, __, item) => `Updating \`${nameOf(item)}\`.`,
  command: (_, item) => ['app', 'update', item.app, flags({ service: item.service, image: item.image }), inNamespace(item)],
  example: { subject: { namespace: 'default', app: 'shop', service: 'web', image: 'nginx:1.27' } },
});

function schedule(item) {
  if (item.failure) return [state({ tone: 'bad', word: 'Failed' }), h('small', prose(item.failure.message))];
  return HOLDS[item.hold] ?? (item.next_update_at ? `At ${moment(item.next_update_at)}` : 'Manual');
}

/** A note that names the outdated services of one app, or of all apps. */
export function outdatedNote(app) {
  const { value } = app ? outdated(keyOf(app), [app], () => ({ namespace: app.namespace, app: app.name })) : outdated('note', all('app'));
  const names = value?.items.map(nameOf) ?? [], rest = names.length > NAMED ? ` and ${plural(names.length - NAMED, 'other service')}` : '';
  return names.length > 0 && note('idle', h('p', { 'data-test': 'outdated-note' }, `A newer image is available for ${names.slice(0, NAMED).join(', ')}${rest}. `, anchor('#/updates', 'Show updates')));
}

/** The first visit and the button ask the registries again. */
let isFreshWanted = true;

function freshness() {
  const query = isFreshWanted ? { max_age: 0 } : {};
  isFreshWanted = false;
  return query;
}

function checkAgain() {
  isFreshWanted = true;
  renew('outdated');
}

export function updateList() {
  const found = outdated('list', all('app'), freshness);
  return [imageTabs('updates'), h('div.page',
    headerBar(h('div', h('h1', 'Outdated images'), h('p.dim', prose('The tags of these services now point to a newer digest. To update a service on a schedule, set `x-hivemind.auto_update` in its Compose file.'))),
      button('Check again', { 'data-test': 'check-updates', onclick: checkAgain })),
    loaded(found, ({ items, unchecked = [] }) => [
      unchecked.map(item => why({ ...item.reason, message: `Cannot check \`${nameOf(item)}\`: ${item.reason.message}` })),
      section({
        label: 'Outdated images', test: 'outdated', items, key: item => `${item.namespace}/${nameOf(item)}`, rowActions: [update],
        none: unchecked.length ? 'No newer image was found.' : 'All images are up to date.',
        columns: [['Service', item => [anchor(appLink(appOf(item)), nameOf(item)), h('small', item.namespace)]], ['Image', item => h('code', shortImage(item.image))],
          ['Digest', item => digest(item.digest)], ['Latest', item => digest(item.latest_digest)], ['Update', schedule]],
      })]))];
}
