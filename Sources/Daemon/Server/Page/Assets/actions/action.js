// SPDX-License-Identifier: Apache-2.0
// One description of each write operation provides its button, its form, its request and its equivalent command.
import { fieldError, once, send } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { can, known, ownNamespace, renew } from '../base/state.js';
import { prose } from '../base/words.js';
import { attempt, button, close, copyable, hintText, note, open, proseNote, refused, tell, VERBATIM, waiting } from '../widgets/parts.js';
import { commandText } from './command.js';
import { fieldsView, focusForm } from './form.js';
import { draftOfAll, fieldsOf, operation, readAll, valueAt } from './schema.js';

export { commandOn, flags, inChosenNamespace, inNamespace, quote, raw, then } from './command.js';
export { appSchema, coresText, millisecondsText, secondsText, sizeText } from './schema.js';

/** The actions of all loaded files. Tests compare them with the API and the CLI. */
export const actions = [];

// Parts that many descriptions share.
export const addition = { icon: 'plus', kind: 'primary' };
export const deletion = { label: 'Delete', icon: 'delete', test: 'delete' };
export const fileTextField = { widget: 'area', rows: 3, upload: true };
export const namespaceChoice = { label: 'Namespace', pick: 'namespace', when: () => !known.me.namespace };
export const ownName = subject => subject.name;
export const inOwnNamespace = () => ({ namespace: ownNamespace() });

const valueOf = (given, ...values) => (typeof given === 'function' ? given(...values) : given);
const parametersOf = endpoint => [...endpoint.matchAll(/{(\w+)}/g)].map(([, name]) => name);
/** The daemon rejects a second server on the files of a database until the user confirms it. */
const needsConfirmation = error => error?.problem?.cause === 'shared_writes';
let forms = 0;

/**
 * The subject is the object that the action applies to; a new object has none. `values` are the form's values in the API's units.
 * Each text may also be a function of the subject.
 *
 * @param {object} description
 * - `label`, `icon`, `kind`, `test`: the button. `title`, `submit`, `wide`, `formTest`: the dialog.
 * - `endpoint`: such as `PUT /v1/quotas/{name}`. `also` lists other endpoints that `run` writes to. The caller must be allowed all of them.
 *   `sometimes` lists endpoints that `run` needs only for some inputs.
 * - `when(subject)`: whether the action applies.
 * - `fields`: by property of the body (`a.b` for a nested one) or by parameter; may be a function of the subject and `current`. A field is a
 *   label, or has `label`, `hint`, `placeholder`, `value`, `required`, `advanced`, `short`, `mono`, `test`, `when(values, subject)`,
 *   `check(value)` (returns an error text), `options`, `pick` (a kind or a list endpoint), `free`, `generate`, `secret`, `upload`, `fields`,
 *   `rest`, `item`, `add`, `errorOf` (the API fields whose errors it shows) and `widget`.
 *   The widget follows from the schema: text, area, secret, check, select, integer, number, size, cores,
 *   seconds, milliseconds, duration, time, file, files, folder, list, map, object, or a function `(value, set, attributes, values, subject)`.
 * - `rest`: adds the schema's other fields under "Advanced". `schema()` replaces the endpoint's schema.
 * - `values(subject, current)`: the initial values.
 * - `creates`: fails if the object exists. `edits`: reads the object (`current`) first and fails if it changes before the write; `true` reads
 *   the endpoint's own path, and a function of the subject gives another one.
 * - `text`: an explanation. `view(values, subject)` draws more below the fields.
 * - `loses`: what a destructive action destroys. `confirm`: the name that the user must type.
 * - `path`, `query`, `body`, `headers`: functions of `(values, subject, current)`. By default a value goes where the endpoint has its name,
 *   and path parameters and the namespace fall back to the subject's.
 * - `run(values, subject, request, current)`: replaces the single request. `request({ endpoint, path, query, body, headers, stream })` sends one.
 *   An error with a `field` appears at that field.
 * - `preview(reply, values, subject)`: draws the reply of a dry run, which the user then applies; `run` then finds it in `request.plan`.
 *   Without fields, the dry run starts when the dialog opens.
 * - `done(reply, values, subject)`: may return a message. `result(reply, values, subject)` draws a reply that the user must read.
 * - `renew`: the key prefixes of `need` that the action outdates.
 * - `command(values, subject, current)`: the words after `hivemind`. `example` has the `subject`, `values` and `current` with which a test parses it.
 *   `noCommand` says why there is none.
 */
export function action(description) {
  const { endpoint, also = [], fields, rest, loses, text, view, preview, result } = description;
  const asks = Boolean(fields || rest || loses || text || view || preview || result), inlined = new Map();
  // The schemas are large, so they are loaded only when a user approaches a button. The form reports a failure.
  const prefetch = () => { operation(endpoint).catch(() => {}); };
  const self = {
    description,
    allowed: subject => [endpoint, ...also].every(can) && (!description.when || Boolean(description.when(subject))),
    /** Opens the dialog. An action without a form runs at once. `preset` replaces initial values. */
    open: (subject, preset) => (asks ? openDialog(newForm(description, subject, preset)) : self.run(subject, preset)),
    /** Runs without a dialog, and reports the outcome in a message. */
    run: (subject, preset) => attempt(busyKey(description, subject), async () => {
      const form = newForm(description, subject, preset);
      await load(form);
      try {
        finish(form, await perform(form), true);
      } catch (error) {
        if (!needsConfirmation(error)) throw error;
        openDialog(Object.assign(form, { error }));
      }
    }),
    /** Null if the action is not allowed. */
    button: (subject, { label = description.label, preset, ...props } = {}) => (self.allowed(subject) ? button(valueOf(label, subject), {
      icon: description.icon, kind: description.kind, 'data-test': description.test, 'data-endpoint': endpoint, busy: busyKey(description, subject),
      'aria-haspopup': asks && 'dialog', onpointerenter: prefetch, onfocus: prefetch, onclick: () => self.open(subject, preset),
      oncontextmenu: asks || !description.command ? undefined : event => {
        event.preventDefault();
        attempt('command', async () => showCommand(await self.load(subject, preset)));
      }, ...props }) : null),
    /** The form as part of a page. It keeps its input while it is on the page. */
    inline(subject, preset) {
      if (!self.allowed(subject)) return null;
      const key = busyKey(description, subject), reset = () => inlined.delete(key);
      if (!inlined.has(key) || inlined.get(key).node?.isConnected === false) {
        inlined.set(key, newForm(description, subject, preset));
        prepare(inlined.get(key));
      }
      return inlineView(inlined.get(key), reset);
    },
    /** Returns the reply and throws a refusal, for a query that uses POST. */
    call: async (subject, preset) => perform(await load(newForm(description, subject, preset))),
    /** A form with its fields loaded, but not shown. */
    load: (subject, preset, current) => load(newForm(description, subject, preset), current),
  };
  actions.push(self);
  return self;
}

const busyKey = (description, subject) => `${actions.findIndex(one => one.description === description)}/${subject?.namespace}/${subject?.id ?? subject?.name ?? subject}`;

const newForm = (description, subject, preset) => ({ id: forms += 1, description, subject, preset, values: {}, errors: new Map(), revealed: new Set(), shown: new Set(), typed: '' });

// MARK: Requests

function pathOf(form, endpoint, given) {
  const { description, values, subject, current } = form, named = { ...description.path?.(values, subject, current), ...given };
  return endpoint.split(' ')[1].replace(/{(\w+)}/g, (_, name) => {
    const value = named[name] ?? values[name] ?? subject?.[name];
    // A browser would resolve `..` to another endpoint.
    if (['', '.', '..'].includes(value ?? '')) throw fieldError(name, `Enter a valid ${name}.`);
    return encodeURIComponent(value);
  });
}

function queryOf({ description, values, subject, current }, { query, body }) {
  const own = Object.keys(query).filter(name => name in values && !body?.properties?.[name]).map(name => [name, values[name]]);
  return { ...'namespace' in query && { namespace: values.namespace ?? subject?.namespace }, ...Object.fromEntries(own), ...description.query?.(values, subject, current) };
}

function bodyOf({ description, values, subject, current, operation: { body, query } }) {
  if (description.body) return description.body(values, subject, current);
  const belongs = name => (body.properties ? name in body.properties : !(name in query) && !parametersOf(description.endpoint).includes(name));
  return body && Object.fromEntries(Object.entries(values).filter(([name]) => belongs(name)));
}

/** A confirmation covers only the refusal that the user has read. */
async function sendConfirmed(form, method, path, options) {
  try {
    return await send(method, path, options);
  } catch (error) {
    if (!needsConfirmation(error) || error.message !== form.confirmed) throw error;
    return send(method, path, { ...options, headers: { ...options.headers, 'Hivemind-Confirm': 'shared-writes' } });
  }
}

async function request(form, isDryRun, options = {}) {
  const { description, values, subject, current } = form, { endpoint = description.endpoint } = options, isMain = endpoint === description.endpoint;
  if (!isMain && ![description.also, description.sometimes].flat().includes(endpoint)) throw new Error(`The action does not declare \`${endpoint}\`.`);
  const [method] = endpoint.split(' '), target = await operation(endpoint);
  const condition = form.etag ? { 'If-Match': form.etag } : valueOf(description.creates, subject) || form.isAbsent ? { 'If-None-Match': '*' } : {};
  const answer = await sendConfirmed(form, method, pathOf(form, endpoint, options.path), {
    query: { ...isMain ? queryOf(form, target) : 'namespace' in target.query && { namespace: values.namespace ?? subject?.namespace }, ...isDryRun && { dry_run: true }, ...options.query },
    body: 'body' in options || !isMain ? options.body : await bodyOf(form),
    headers: { ...method === 'POST' && !isDryRun && once(), ...isMain && { ...target.isConditional && condition, ...description.headers?.(values, subject, current) }, ...options.headers } });
  if (options.stream) return answer;
  const text = await answer.text();
  return text && /[/+]json/.test(answer.headers.get('Content-Type')) ? JSON.parse(text) : text || null;
}

function perform(form, isDryRun = false) {
  const { description: { run }, values, subject, current } = form, ask = Object.assign(options => request(form, isDryRun, options), { isDryRun, plan: form.plan?.reply });
  return run ? run(values, subject, ask, current) : ask();
}

/** An action that ran without a form offers its command in the message. */
function finish(form, reply, offersCommand) {
  const { description, values, subject } = form, onCommand = offersCommand && description.command && (() => showCommand(form));
  for (const prefix of [description.renew ?? []].flat()) renew(prefix);
  const message = valueOf(description.done ?? (onCommand && 'Done.'), reply, values, subject);
  if (typeof message === 'string' || message?.text) tell(message, { onCommand });
}

/** The object as it is now, with its tag. An object without a GET of its own is found by name in its list. */
async function readCurrent(form, target) {
  const { description: { edits, endpoint }, subject } = form, given = valueOf(edits, subject);
  if (!given) return {};
  const own = given === true && pathOf(form, endpoint), isListed = own && !target.isReadable;
  try {
    const path = isListed ? own.replace(/\/[^/]*$/, '') : own || given, needsTags = isListed || /^\/v1\/(crons|secrets)\//.test(path);
    const answer = await send('GET', path, { query: { ...own ? queryOf(form, target) : { namespace: subject?.namespace }, ...needsTags && { etags: true } } });
    const reply = await answer.json(), current = isListed ? reply.items.find(item => item.name === subject.name && item.namespace === subject.namespace) : reply;
    return { current, etag: isListed ? current?.etag : answer.headers.get('ETag'), isAbsent: !current };
  } catch (error) {
    if (error.status !== 404) throw error;
    return { current: undefined, etag: undefined, isAbsent: true };
  }
}

// MARK: Forms

async function load(form, example) {
  const { description, subject, preset } = form, parameters = parametersOf(description.endpoint), target = await operation(description.endpoint);
  const found = example ? { current: example } : await readCurrent(form, target);
  const schema = await description.schema?.(subject) ?? target.body, declared = valueOf(description.fields, subject, found.current);
  const fields = fieldsOf(schema, declared ?? {}, description.rest, target.query), initial = await description.values?.(subject, found.current);
  for (const field of fields) if (parameters.includes(field.key) && declared?.[field.key]?.required === undefined) field.required = true;
  readForm(Object.assign(form, found, { operation: target, fields, draft: draftOfAll(fields, { ...initial, ...preset }) }));
  return Object.assign(form, { initialValues: form.values });
}

/** Loads a form that is on the screen, and shows a failure there. */
const prepare = form => load(form).catch(error => { form.error = error; }).finally(draw);

/** Updates `values`, and returns the errors. */
function readForm(form) {
  const context = { subject: form.subject, errors: new Map(), secrets: [], shown: new Set() }, values = readAll(form.fields, form.draft, context);
  Object.assign(form, { values, secrets: context.secrets, shown: context.shown });
  return context.errors;
}

const differs = (field, a, b) => JSON.stringify(valueAt(a, field.key)) !== JSON.stringify(valueAt(b, field.key));

/** Merges a map by name, so that two people can change different environment variables. */
function mergeRows(form, { key }, rows, before, mine) {
  const theirs = valueAt(form.initialValues, key) ?? {}, isChanged = (map, name) => JSON.stringify(map[name]) !== JSON.stringify(before[name]);
  const both = Object.keys({ ...before, ...mine }).filter(name => isChanged(mine, name) && isChanged(theirs, name));
  form.draft.parts[key] = [...form.draft.parts[key].filter(row => !isChanged(mine, row.name)), ...rows.filter(row => isChanged(mine, row.name.trim()))];
  if (both.length) form.errors.set(key, `Someone else changed \`${both.join('`, `')}\` too. Saving replaces their change.`);
}

/** After a conflict: loads the current object, keeps the fields that the user changed, and marks those that both changed. */
async function merge(form) {
  const { fields, draft, values, initialValues } = form;
  Object.assign(form, { error: null, isConflict: false, plan: null });
  await prepare(form);
  for (const field of fields.filter(one => differs(one, values, initialValues))) {
    if (field.widget === 'map') {
      mergeRows(form, field, draft.parts[field.key], valueAt(initialValues, field.key) ?? {}, valueAt(values, field.key) ?? {});
      continue;
    }
    const theirs = form.draft.parts[field.key], isPlain = typeof theirs === 'string' && theirs.length < 80 && field.widget !== 'secret' && !field.secret;
    if (differs(field, form.initialValues, initialValues)) form.errors.set(field.key, `Someone else changed this too${isPlain ? `, to \`${theirs}\`` : ''}. Saving replaces their change.`);
    form.draft.parts[field.key] = draft.parts[field.key];
  }
  draw();
  focusForm(form);
}

const sentence = text => text.replace(/^[a-z]/, letter => letter.toUpperCase()).replace(/[^.?]$/, '$&.');

/** The shown field that is closest to an API field such as `services.web.ports[0]`. */
function fieldFor(form, named) {
  const dotted = `.${named.replace(/\[(\w+)]/g, '.$1')}.`, holds = path => dotted.includes(`.${path}.`);
  return form.fields.find(field => form.shown.has(field.key) && [field.errorOf ?? []].flat().some(holds))?.key
    ?? [...form.shown].filter(holds).sort((a, b) => dotted.indexOf(`.${a}.`) - dotted.indexOf(`.${b}.`) || b.length - a.length)[0];
}

/** Shows a refusal at the fields that it names, or else below the form. */
function place(form, error) {
  const { description, subject } = form, isTaken = error.status === 412 && valueOf(description.creates, subject);
  form.isConflict = error.status === 412 && !isTaken;
  if (form.isConflict) return;
  const named = error.problem?.fields ?? (error.field ? [{ path: error.field, detail: error.message }] : []);
  const placed = named.map(({ path, detail }) => [fieldFor(form, path), detail]).filter(([path]) => path);
  for (const [path, detail] of placed) form.errors.set(path, isTaken ? 'This name is already in use.' : [detail, named.length === 1 && error.hint && hintText(error)].filter(Boolean).map(sentence).join(' '));
  if (placed.length) form.plan = null;
  if (!placed.length || placed.length < named.length) form.error = error;
}

/** Returns `{ reply }` once the action is done. */
async function submit(form) {
  Object.assign(form, { error: null, isConflict: false, errors: readForm(form) });
  try {
    if (form.errors.size) return null;
    if (form.description.preview && !form.plan) {
      Object.assign(form, { plan: { reply: await perform(form, true) } });
      return null;
    }
    return { reply: await perform(form) };
  } catch (error) {
    place(form, error);
    return null;
  } finally {
    draw();
    if (form.errors.size) focusForm(form);
  }
}

/** The shell command for the form's present values. */
export function commandOf(form) {
  readForm(form);
  const words = form.description.command(form.values, form.subject, form.current);
  return words && commandText(words, form.secrets);
}

const showCommand = form => open({ title: 'Equivalent command', test: 'command-view', body: () => copyable(commandOf(form), 'command') });

function commandView(form) {
  // A command may read values that are still missing.
  const text = (() => { try { return commandOf(form); } catch { return null; } })();
  return h('details.command', { key: 'command' }, h('summary', { 'data-test': 'show-command' }, 'Show the command'),
    text ? copyable(text, 'command') : h('p.dim', 'Complete the form to see the command.'));
}

const confirmationView = form => h('label.check', { key: 'shared-writes' },
  h('input', { type: 'checkbox', 'data-test': 'accept-risk', checked: form.confirmed === form.error.message, onchange: event => { form.confirmed = event.target.checked && form.error.message; draw(); } }),
  h('span', 'Continue anyway. I accept that data can be lost.'));

const previewsAtOnce = form => form.description.preview && form.fields?.length === 0;
const isReady = form => Boolean(form.fields) && !(previewsAtOnce(form) && !form.plan && !form.error) && (valueOf(form.description.confirm, form.subject) ?? form.typed) === form.typed.trim();
const submitLabel = ({ description: { preview, submit: label, label: name, fields }, subject, plan }) => (preview && fields && !plan ? 'Review' : valueOf(label ?? (fields && !preview ? 'Save' : preview ? 'Apply' : name), subject));

function formView(form) {
  const { description, subject, plan } = form;
  if (!form.fields) return form.error ? refused(form.error) : waiting();
  readForm(form);
  const text = valueOf(description.text, subject, form.current), loses = valueOf(description.loses, subject, form.values), name = valueOf(description.confirm, subject);
  return h('div.form', { id: `form-${form.id}`, 'data-endpoint': description.endpoint },
    text && h('p', { key: 'text' }, prose(text)),
    h('div.form', { key: 'fields', hidden: Boolean(plan) || !(form.fields.length || description.view) }, fieldsView(form.fields, form.draft, form), description.view?.(form.values, subject, form.current)),
    plan && h('div.form', { key: 'plan', 'data-test': 'preview', made: node => node.scrollIntoView({ block: 'start' }) }, description.preview(plan.reply, form.values, subject)),
    loses && h('div', { key: 'loses', 'data-test': 'loses' }, proseNote('warn', loses)),
    name && h('label.field', { key: 'confirm' }, h('span', 'Type ', h('code', name), ' to confirm'),
      h('input', { type: 'text', ...VERBATIM, 'data-test': 'type-name', value: form.typed, oninput: event => { form.typed = event.target.value; draw(); } })),
    (form.error || form.isConflict) && h('div', { key: 'error', 'data-test': form.isConflict ? 'conflict' : 'form-error', made: node => node.scrollIntoView({ block: 'nearest' }) },
      form.isConflict ? note('bad', h('p', 'Someone else changed this while you were editing. Nothing was saved.'),
        button('Load their changes and keep mine', { 'data-test': 'merge', onclick: () => merge(form) })) : refused(form.error)),
    needsConfirmation(form.error) && confirmationView(form),
    description.command && commandView(form));
}

const backButton = form => form.plan && !previewsAtOnce(form) && button('Back', { 'data-test': 'back', onclick: () => { form.plan = null; draw(); focusForm(form); } });

function openDialog(form) {
  const { description, subject } = form, { label, title = label, loses, confirm, fields, rest, test, result } = description;
  const dialog = open({ title: valueOf(title, subject), wide: description.wide, kind: valueOf(loses, subject, {}) ? 'danger' : 'primary', stays: true,
    test: description.formTest ?? (fields || rest ? `${test ?? 'action'}-form` : confirm ? 'delete-question' : 'question'),
    action: () => submitLabel(form), ready: () => isReady(form), body: () => formView(form), tools: () => backButton(form),
    async submit() {
      const outcome = await submit(form);
      if (!outcome) return undefined;
      Object.assign(form, { plan: null });
      if (!result) close(dialog);
      finish(form, outcome.reply);
      return result && (() => result(outcome.reply, form.values, subject));
    } });
  prepare(form).then(() => previewsAtOnce(form) && submit(form)).then(() => focusForm(form));
}

function inlineView(form, reset) {
  const { description, subject, outcome } = form;
  if (outcome) return h('div.form', { key: `result-${form.id}` }, description.result(outcome.reply, form.values, subject));
  const onsubmit = async event => {
    event.preventDefault();
    if (form.isBusy || !isReady(form)) return;
    form.isBusy = true;
    draw();
    const done = await submit(form);
    Object.assign(form, { isBusy: false, outcome: description.result && done });
    if (!done) return;
    if (!description.result) reset();
    finish(form, done.reply);
  };
  return h('form.form', { key: `form-${form.id}`, novalidate: true, onsubmit, 'data-test': description.formTest ?? `${description.test}-form`, made: node => { form.node = node; } }, formView(form),
    h('footer.tools', backButton(form), h('button.primary', { key: 'submit', type: 'submit', disabled: !isReady(form), 'aria-busy': form.isBusy && 'true', 'data-test': description.preview ? (form.plan ? 'apply' : 'review') : description.test ?? 'confirm' }, submitLabel(form))));
}
