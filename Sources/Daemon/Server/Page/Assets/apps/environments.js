// SPDX-License-Identifier: Apache-2.0
// The environments of an app side by side, and the promotion of images between them.
import { action } from '../actions/action.js';
import { getObject } from '../base/api.js';
import { h } from '../base/dom.js';
import { keep, keyOf, need } from '../base/state.js';
import { appState, readyText, state } from '../base/words.js';
import { gitNotice, planView } from '../deploy/plan.js';
import { addressOf, appLink, environmentsOf, originOf, releaseOf } from './apps.js';

export const releasesOf = app => need(`releases/${keyOf(app)}`, () => getObject('apps', app, 'releases', { consistency: 'local' }), { stamp: `${app.version}${app.rollout?.state}` });

/** The API marks the newest release as current even if the app was rolled back from it. */
export const currentRelease = items => (items[0]?.state === 'rolled_back' ? items.find(release => release.state === 'succeeded') : items.find(release => release.current));

/** Its subject is the app that gets the images, with the namespace `from` which they come. */
const promote = action({
  label: app => `Promote to ${app.namespace}`, title: app => `Promote ${app.from} to ${app.namespace}?`, submit: 'Promote', icon: 'check', test: 'promote-images', wide: true,
  endpoint: 'PUT /v1/apps/{name}', also: ['POST /v1/apps/{name}/plan'],
  run(_, app, request) {
    const body = { services: [], keep: ['*'], images_from: app.from, strict: true };
    // The plan's ID rejects the deploy if the other environment has changed since the review.
    return request.isDryRun ? request({ endpoint: 'POST /v1/apps/{name}/plan', body, query: { dry_run: undefined } }) : request({ body, query: { plan: request.plan.id } });
  },
  preview: (plan, _, app) => [gitNotice(app), h('p', `The app in ${app.namespace} gets the images that run in ${app.from}. Its settings stay.`), planView(plan)],
  done(app) {
    keep('app', app);
    return `Deploying \`${app.name}\` in ${app.namespace}.`;
  },
  command: (_, app) => ['up', '--environment', app.namespace, '--images-from', app.from], example: { subject: { name: 'shop', namespace: 'production', from: 'staging' } },
});

const differs = (app, other) => app.services.some(own => other.services.some(({ name, image_digest: digest }) => name === own.name && digest !== own.image_digest));

export function environments(app) {
  const group = environmentsOf(app);
  return group.length > 1 && h('section', { key: 'environments', 'data-test': 'environments' }, h('h3', 'Environments'), h('div.cards', group.map((one, index) => {
    const release = currentRelease(releasesOf(one).value?.items ?? []), commit = release?.commit ?? originOf(one).commit;
    return h('div.tile', { key: one.namespace, 'data-row': one.namespace }, h('a', { href: appLink(one), 'aria-current': one.namespace === app.namespace && 'page' }, h('b', one.namespace)),
      h('span', state(appState(one)), `, ${readyText(one.replicas)} ready`), h('span', `Release ${release?.release ?? releaseOf(one)}`, commit && [', commit ', h('code', { title: commit }, commit.slice(0, 7))]),
      release?.images_from && h('span.dim', `Images from ${release.images_from}`), h('span', addressOf(one)),
      h('div.tools', group.slice(index + 1).filter(next => differs(one, next)).map(next => promote.button({ ...next, from: one.namespace }, { key: next.namespace }))));
  })));
}
