// SPDX-License-Identifier: Apache-2.0
// The input of the "New app" forms, which stays while the user looks at another page.

let ids = 0;
export const nextId = () => ids += 1;

/** `project` is the git repository or Compose project that has been read. A new `id` rebuilds a form from these values. */
export const emptyDraft = () => ({ id: nextId(), git: {}, compose: {}, image: {}, templates: {}, project: null, faults: [], error: null });
export const draft = emptyDraft();

/** For an app that is to get a git source. */
export function connect({ name, namespace }) {
  Object.assign(draft, { id: nextId(), project: null, git: { name, namespace } });
  location.hash = '#/new/git';
}
