// SPDX-License-Identifier: Apache-2.0
// Runs in the page: loads the given files, and reports each action with its commands for sample input.
export default async function report(files, secret) {
  const base = document.querySelector('script[src$="early.js"]').src, load = name => import(new URL(name, base));
  const [{ actions, commandOf }, { draftOf, rowOf }] = await Promise.all(['actions/action.js', 'actions/schema.js', ...files].map(load));
  const texts = { integer: '2', number: '1', size: '64Mi', cores: '0.5', seconds: '1m', milliseconds: '1m', duration: '1m', time: '2030-01-01T00:00:00' };
  const optionsOf = (field, form) => (typeof field.options === 'function' ? field.options(form.values, form.subject) : field.options ?? []).map(one => [one].flat()[0]);
  const isEmpty = draft => draft === undefined || draft === null || draft === '' || draft.length === 0;

  function sample(field, draft, form, isFull) {
    const { widget } = field;
    if (widget === 'object' && (draft || isFull)) return fill(field.parts, draft ?? draftOf(field, {}), form, isFull);
    if (!isEmpty(draft) || !(isFull || field.required)) return draft;
    if (widget === 'list' || widget === 'map') return [rowOf(field, undefined, 'sample')].map(row => ({ ...row, draft: sample(field.element, row.draft, form, true) }));
    if (['file', 'files', 'folder'].includes(widget)) return widget === 'file' ? new File([''], 'sample') : [new File([''], 'sample')];
    if (widget === 'secret' || field.secret) return secret;
    if (typeof widget === 'function') return draft;
    return widget === 'check' ? true : texts[widget] ?? optionsOf(field, form).find(Boolean) ?? 'sample';
  }

  function fill(fields, draft, form, isFull) {
    for (const field of fields) draft.parts[field.key] = sample(field, draft.parts[field.key], form, isFull);
    return draft;
  }

  async function commands(action) {
    const { example = {} } = action.description, subject = 'subject' in example ? example.subject : { name: 'sample', namespace: 'shop', id: 'sample' };
    const form = await action.load(subject, example.values, example.current ?? subject ?? {}), found = [];
    fill(form.fields, form.draft, form, false);
    found.push(commandOf(form));
    fill(form.fields, form.draft, form, true);
    // Each choice may lead to another form of the command.
    for (const field of form.fields.filter(one => one.widget === 'select' || one.widget === 'check')) {
      const before = form.draft.parts[field.key];
      for (const option of field.widget === 'check' ? [false] : optionsOf(field, form)) {
        form.draft.parts[field.key] = option;
        found.push(commandOf(form));
      }
      form.draft.parts[field.key] = before;
    }
    return [...new Set([...found, commandOf(form)])];
  }

  return Promise.all(actions.map(async action => {
    const { endpoint, also = [], test, loses, text, command, noCommand } = action.description;
    const outcome = command ? await commands(action).then(all => ({ commands: all }), error => ({ error: error.stack })) : { commands: [] };
    return { name: `${endpoint} (${test})`, endpoints: [endpoint, ...also], warns: Boolean(loses || text), noCommand, ...outcome };
  }));
}
