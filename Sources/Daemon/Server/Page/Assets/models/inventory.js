// SPDX-License-Identifier: Apache-2.0
// Reads the served models and the installed weights, and links to them. The pages of both need both.
import { get, getObject } from '../base/api.js';
import { all, isRead, keyOf, need, revision } from '../base/state.js';
import { objectLink, pageLink } from '../widgets/parts.js';

export const isModel = app => app.services.some(service => service.spec.labels?.['hivemind.model']);
export const modelLink = (model, ...rest) => pageLink('models', model.namespace, model.name, ...rest);

let stamped, stamp;
/** Changes when the event stream changes the app of a model. Empty if there is no model. */
export function modelStamp() {
  if (stamped !== all('app')) {
    stamped = all('app');
    stamp = stamped.filter(isModel).map(app => JSON.stringify([keyOf(app), app.version, app.status, app.replicas, app.rollout, app.reason])).join();
  }
  return stamp;
}

const none = { value: { items: [] } };
export const served = () => (!isRead('app') ? {} : modelStamp() ? need('models', () => get('/v1/models'), { stamp: modelStamp(), retries: true }) : none);

export const weightsLink = weights => objectLink('weights', weights);
export const isReady = weights => weights.volumes.every(copy => copy.phase === 'ready');

export const weightsStamp = () => `${revision('installation', 'volume', 'app')}/${modelStamp()}`;
export const installed = () => need('weights', () => get('/v1/weights'), { stamp: weightsStamp(), retries: true });
export const readWeights = weights => getObject('weights', weights);
