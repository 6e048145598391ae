// SPDX-License-Identifier: Apache-2.0
// Draws the fields that schema.js describes.
import { get } from '../base/api.js';
import { draw, h, hides } from '../base/dom.js';
import { all, need, ownNamespace } from '../base/state.js';
import { prose } from '../base/words.js';
import { editorView } from '../widgets/editor.js';
import { button, copy, ICON_ONLY, VERBATIM } from '../widgets/parts.js';
import { draftOf, rowOf } from './schema.js';

const TEXT_FILE_BYTES_MAX = 4 << 20;
const examples = { size: 'such as 512Mi', cores: 'such as 0.5', seconds: 'such as 30s or 2h', milliseconds: 'such as 500ms', duration: 'such as 30s or 2h' };
const keyboards = { integer: 'numeric', number: 'decimal', cores: 'decimal' };
/** Neighbouring fields with these widgets share a line. */
const isShort = field => field.short ?? (field.widget in examples || field.widget in keyboards);

/** 32 letters and digits, which need no escaping in a URL or a shell. */
export function generatePassword() {
  const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
  return [...crypto.getRandomValues(new Uint32Array(32))].map(n => letters[n % letters.length]).join('');
}

/** The names of the existing objects of a kind, or of a list endpoint. */
function namesOf(kind, form) {
  const namespace = form.values.namespace ?? form.subject?.namespace ?? ownNamespace();
  if (kind === 'namespace') return [ownNamespace(), ...all('app').map(app => app.namespace)];
  const path = kind.startsWith('/') ? kind : `/v1/${kind}s`;
  const items = ['app', 'node', 'volume', 'cron'].includes(kind) ? all(kind) : need(`pick${path}`, () => get(path), { isLive: true }).value?.items ?? [];
  return items.filter(item => !item.namespace || item.namespace === namespace).map(item => item.name ?? item);
}

function optionsOf(field, form) {
  const given = field.pick ? [...new Set(namesOf(field.pick, form))].sort() : typeof field.options === 'function' ? field.options(form.values, form.subject) : field.options;
  return (given ?? []).map(option => (Array.isArray(option) ? option : [option, option]));
}

const textInput = (value, set, props) => h('input', { type: 'text', ...VERBATIM, value: value ?? '',
  oninput: event => set(event.target.value), ...props });

function select(field, value, set, props, form) {
  const options = optionsOf(field, form), list = `${props.id}-options`;
  if (field.free ?? field.pick === 'namespace') return [textInput(value, set, { ...props, list }), h('datalist', { id: list }, options.map(([one]) => h('option', { value: one })))];
  const isSet = value !== undefined && value !== '';
  if (isSet && !options.some(([one]) => one === value)) options.push([value, String(value)]);
  if (!options.some(([one]) => one === '') && (!isSet || !(field.required || 'value' in field))) options.unshift(['', field.placeholder ?? (field.required ? 'Choose…' : field.pick ? 'None' : 'Default')]);
  return h('select', { ...props, placeholder: undefined, value: value ?? '', onchange: event => set(options[event.target.selectedIndex][0]) },
    options.map(([one, label]) => h('option', { value: String(one) }, label)));
}

function secret(field, value, set, props, form) {
  const isShown = form.revealed.has(props.id);
  return h('div.joined', textInput(value, set, { ...props, type: isShown ? 'text' : 'password', autocomplete: 'new-password', class: 'mono' }),
    button(isShown ? 'Hide' : 'Show', { onclick: () => { form.revealed[isShown ? 'delete' : 'add'](props.id); draw(); } }),
    field.generate && button('Generate', { 'data-test': `${props['data-test']}-generate`, onclick: () => set(generatePassword()) }),
    field.generate && value && button('Copy', { icon: 'copy', bare: true, onclick: () => copy(value) }));
}

function area(field, value, set, props, form, path) {
  const load = async ({ target: { files: [file] } }) => {
    try {
      if (file.size > TEXT_FILE_BYTES_MAX) throw new RangeError();
      set(new TextDecoder('utf-8', { fatal: true }).decode(await file.arrayBuffer()));
    } catch {
      if (file) form.errors.set(path, 'Choose a text file of at most 4 MiB.');
      draw();
    }
  };
  return [field.language ? editorView({ value, onInput: set, language: field.language, rows: field.rows, marks: field.marks?.(form.values, form.subject), ...props })
    : h('textarea.area', { ...VERBATIM, rows: field.rows ?? 6, value: value ?? '', oninput: event => set(event.target.value), ...props }),
    field.upload && h('input', { type: 'file', 'aria-label': `Load ${field.label} from a file`, 'data-test': `${props['data-test']}-file`, onchange: load })];
}

function control(field, value, set, props, form, path) {
  const { widget } = field;
  if (typeof widget === 'function') return widget(value, set, props, form.values, form.subject);
  if (['file', 'files', 'folder'].includes(widget)) {
    return h('input', { ...props, type: 'file', accept: field.accept, multiple: widget === 'files', webkitdirectory: widget === 'folder',
      onchange: ({ target: { files } }) => set(widget === 'file' || !files.length ? files[0] : [...files]) });
  }
  return { select, secret, area }[widget]?.(field, value, set, props, form, path)
    ?? textInput(value, set, { ...props, inputmode: keyboards[widget], class: field.mono && 'mono', ...widget === 'time' && { type: 'datetime-local', step: 1 } });
}

/** Moves the focus after the next frame, when the element exists. */
const focusLater = find => requestAnimationFrame(() => find()?.focus());

function rows(field, drafts, set, form, path) {
  const { element } = field, isMap = field.widget === 'map', name = field.test ?? path;
  const add = event => {
    const group = event.currentTarget.parentElement;
    set([...drafts, rowOf(field)]);
    focusLater(() => [...group.querySelectorAll(':scope > .entry')].at(-1)?.querySelector('input, select, textarea, button'));
  };
  // The lines of a .env file become one row each.
  const paste = row => event => {
    const lines = [...event.clipboardData.getData('text').matchAll(/^[ \t]*(?:export +)?([A-Za-z_][\w.-]*)=(.*)$/gm)];
    if (!lines.length) return;
    event.preventDefault();
    set([...drafts.filter(other => (other !== row || row.name) && !lines.some(([, key]) => key === other.name)),
      ...lines.map(([, key, value]) => rowOf(field, value.replace(/^(["'])(.*)\1$/, '$2'), key))]);
  };
  const marked = isMap ? drafts.map(row => `${row.name}=${row.draft ?? ''}`).filter(hides) : [];
  return [drafts.map((row, at) => {
    const change = part => set(drafts.map(other => (other === row ? Object.assign(row, part) : other))), label = `${field.label} ${at + 1}`;
    return h('div.entry', { key: row.id, class: element.widget === 'object' ? 'boxed' : '' },
      isMap && textInput(row.name, text => change({ name: text }), { 'aria-label': `${label}: name`, placeholder: field.keyLabel ?? 'Name', class: 'mono', 'data-test': `${name}.${at}.key`, onpaste: paste(row) }),
      element.widget === 'object' ? h('div.form', { role: 'group', 'aria-label': label }, fieldsView(element.parts, row.draft, form, `${path}.${at}.`))
        : fieldView(element, row.draft, draft => change({ draft }), form, `${path}.${at}`, { 'aria-label': label, 'data-test': `${name}.${at}`, ...isMap && { placeholder: element.placeholder ?? 'Value' } }),
      button(`Remove ${label}`, { icon: 'close', ...ICON_ONLY, 'data-test': `${name}.${at}-remove`, onclick: event => {
        event.currentTarget.closest('fieldset').querySelector(':scope > button').focus();
        set(drafts.filter(other => other !== row));
      } }));
  }), marked.map(text => h('small.marks', { 'data-test': 'marks' }, 'With hidden characters shown: ', h('code', text))),
  button(field.add ?? 'Add', { icon: 'plus', 'data-test': `${name}-add`, onclick: add })];
}

function group(field, draft, set, form, path) {
  const isOptional = !field.required && !field.fields;
  return [draft && h('div.form', { class: isOptional ? 'boxed' : '' }, fieldsView(field.parts, draft, form, `${path}.`)),
    isOptional && button(draft ? 'Remove' : 'Set up', { key: 'switch', 'data-test': `${field.test ?? path}-add`, onclick: () => set(draft ? null : draftOf(field, {})) })];
}

/** `inRow` has the attributes of a control in a list or map, which has no visible label. */
function fieldView(field, draft, store, form, path, inRow) {
  const { widget } = field, id = `field-${form.id}-${path}`, error = form.errors.get(path);
  const hint = typeof field.hint === 'function' ? field.hint(form.values, form.subject) : field.hint;
  const set = value => {
    store(value);
    for (const key of form.errors.keys()) if (`${path}.`.startsWith(`${key}.`)) form.errors.delete(key);
    draw();
  };
  const notes = [error && h('small.error', { key: 'error', id: `${id}-error`, role: 'alert', 'data-test': 'field-error' }, prose(error)), hint && h('small', { key: 'hint', id: `${id}-hint` }, prose(hint))];
  const marks = { 'aria-invalid': error && 'true', 'aria-describedby': [error && `${id}-error`, hint && `${id}-hint`].filter(Boolean).join(' ') || undefined };
  if (['object', 'list', 'map'].includes(widget)) {
    return h('fieldset', { key: path, tabindex: error && '-1', ...marks }, h('legend', field.label), notes, (widget === 'object' ? group : rows)(field, draft, set, form, path));
  }
  const props = { id, name: path, 'data-test': field.test ?? path, 'aria-required': field.required && 'true', ...marks,
    placeholder: field.placeholder ?? draftOf(field, field.fallback)?.toString() ?? examples[widget], ...inRow };
  if (widget === 'check') {
    return h('div.field', { key: path }, h('label.check', h('input', { ...props, placeholder: undefined, type: 'checkbox', checked: draft ?? field.fallback, onchange: event => set(event.target.checked) }), field.label), notes);
  }
  return h('div.field', { key: path }, !inRow && h('label', { for: id }, field.label, widget === 'cores' && h('span.dim', ' (cores)')), control(field, draft, set, props, form, path), notes);
}

/** `form` has `id`, `subject`, `values`, and the sets `errors` (by path), `shown` and `revealed`. */
export function fieldsView(fields, draft, form, prefix = '') {
  const lines = some => {
    const groups = [];
    for (const field of some) if (isShort(field) && groups.length && isShort(groups.at(-1)[0])) groups.at(-1).push(field); else groups.push([field]);
    return groups.map(line => {
      const views = line.map(field => fieldView(field, draft.parts[field.key], value => { draft.parts[field.key] = value; }, form, prefix + field.key));
      return isShort(line[0]) ? h('div.fields', { key: `line-${line[0].key}` }, views) : views;
    });
  };
  const shown = fields.filter(field => form.shown.has(prefix + field.key)), advanced = shown.filter(field => field.advanced);
  return [lines(shown.filter(field => !field.advanced)),
    advanced.length > 0 && h('details', { key: 'advanced' }, h('summary', { 'data-test': `${prefix}advanced` }, 'Advanced'), h('div.form', lines(advanced)))];
}

/** Unfolds and focuses the first field with an error, or else the first field. */
export const focusForm = form => focusLater(() => {
  const root = document.getElementById(`form-${form.id}`), invalid = root?.querySelector('[aria-invalid]');
  for (let fold = invalid?.closest('details'); fold; fold = fold.parentElement.closest('details')) fold.open = true;
  return invalid ?? [...root?.querySelectorAll('input, select, textarea') ?? []].find(one => one.checkVisibility()) ?? root?.closest('form').querySelector('footer button');
});
