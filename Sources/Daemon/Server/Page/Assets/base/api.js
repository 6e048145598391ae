// SPDX-License-Identifier: Apache-2.0
// How the page talks to its node: docs/reference/api.md, on the same origin.
import { early, keepProof, proof } from '../early.js';

/** Why something was refused, as the node says it. */
export class Refusal extends Error {
  constructor(status, problem = {}) {
    super(problem.detail || problem.title || `The node responded with status ${status}.`);
    this.status = status;
    this.code = problem.code ?? '';
    this.hint = problem.hint ?? '';
    this.actions = problem.actions;
    this.problem = problem;
  }
}

export const errorWithAdvice = (message, { hint, actions }) => Object.assign(new Error(message), { hint, actions });

/** A form shows it at that field. */
export const fieldError = (field, message) => Object.assign(new Error(message), { field });

/** For `catch`: a 404 becomes this value. */
export const ifMissing = value => error => {
  if (error.status !== 404) throw error;
  return value;
};

let onLogout = () => {};
export const whenLoggedOut = run => { onLogout = run; };

let onWarning = () => {};
export const whenWarned = run => { onWarning = run; };

const address = (path, query) => {
  const words = new URLSearchParams();
  for (const name in query) if (query[name] !== undefined && query[name] !== null && query[name] !== '') words.set(name, query[name]);
  // The API does not read `+` as a space.
  return words.size ? `${path}?${String(words).replaceAll('+', '%20')}` : path;
};

/** The answer with its head; throws a Refusal. */
export async function send(method, path, { query, body, headers, signal } = {}) {
  const head = { 'X-Hivemind-Page': proof(), ...headers };
  let content = body;
  if (body !== undefined && !(body instanceof Uint8Array || body instanceof Blob)) {
    content = JSON.stringify(body);
    head['Content-Type'] = 'application/json';
  }
  let answer;
  try {
    answer = await ((method === 'GET' && early(address(path, query))) || fetch(address(path, query), { method, headers: head, body: content, signal, credentials: 'same-origin', cache: 'no-store' }));
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new Refusal(0, { detail: 'The node is not responding.', hint: method === 'GET' ? '' : 'Check whether the change was applied before you try again.' });
  }
  const next = answer.headers.get('X-Hivemind-Page');
  if (next) keepProof(next);
  for (const text of answer.headers.get('Hivemind-Warning')?.split(',') ?? []) onWarning(`Warning: ${decodeURIComponent(text)}`);
  if (answer.ok) return answer;
  const problem = await answer.json().catch(() => ({}));
  if (answer.status === 401 && !path.startsWith('/page/')) onLogout();
  throw new Refusal(answer.status, problem);
}

export async function ask(method, path, options) {
  const answer = await send(method, path, options);
  return answer.status === 204 ? null : answer.json();
}
export const get = (path, query) => ask('GET', path, { query });

/** For POSTs that are done once however often they arrive. */
export const once = () => {
  const word = [...crypto.getRandomValues(new Uint8Array(12))].map(byte => byte.toString(16).padStart(2, '0')).join('');
  return { 'Idempotency-Key': word };
};

/** The path of an object, with the namespace where it has one. */
export const at = (kind, object, ...rest) => ['/v1', kind, encodeURIComponent(object.name ?? object), ...rest].join('/');

/** Reads an object, or a part of it, in its namespace. */
export const getObject = (kind, object, part, query) => get(part ? at(kind, object, part) : at(kind, object), { namespace: object.namespace, ...query });

/** Hands over the lines of an endless answer, as many as came together. */
export async function lines(path, query, signal, take) {
  const answer = await send('GET', path, { query, signal });
  const reader = answer.body.getReader(), decoder = new TextDecoder();
  let rest = '';
  for (;;) {
    const { done, value } = await reader.read();
    const parts = (rest + (done ? decoder.decode() : decoder.decode(value, { stream: true }))).split('\n');
    rest = done ? '' : parts.pop();
    take(parts);
    if (done) return;
  }
}
