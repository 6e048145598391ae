// SPDX-License-Identifier: Apache-2.0
// Buttons, fields, questions and messages.
import { draw, h, icon, patch } from '../base/dom.js';
import { plainDot, prose } from '../base/words.js';

const pending = new Set();

/** Does something once at a time; says what came of it. */
export async function attempt(key, run, done) {
  if (pending.has(key)) return;
  pending.add(key);
  draw();
  try {
    const result = await run();
    if (done) tell(done);
    return result;
  } catch (error) {
    tell(error.message, { tone: 'bad', hint: error.hint });
  } finally {
    pending.delete(key);
    draw();
  }
}

/** What an undo says that would take away what somebody else has done since. */
export const overtaken = name => new Error(`Cannot undo: \`${name}\` has been changed again.`);

export const ICON_ONLY = { bare: true, kind: 'quiet' };

export const button = (label, { icon: name, kind = '', busy, bare, ...rest } = {}) => {
  const isBusy = busy !== undefined && pending.has(busy);
  return h('button', { type: 'button', class: kind, disabled: isBusy, 'aria-busy': isBusy && 'true', ...(bare ? { 'aria-label': label, title: label } : {}), ...rest },
    name && icon(name), !bare && h('span', label));
};

export const chipButton = (isPressed, props, ...kids) => h('button.chip', { type: 'button', 'aria-pressed': String(isPressed), ...props }, kids);
export const chipGroup = (label, ...chips) => h('div.chips', { role: 'group', 'aria-label': label }, chips);

/** What had the focus last outside of windows and messages. */
let outside = null;
addEventListener('focusin', event => { if (!event.target.closest('dialog, #toasts')) outside = event.target; });
export const focused = () => (document.activeElement?.closest('dialog, #toasts') ? outside : document.activeElement);

/** Gives the focus back when a window closes; where that is gone or covered, to what is open now. */
export const giveBack = to => requestAnimationFrame(() => {
  const main = document.getElementById('main'), panel = document.querySelector('aside');
  if (document.querySelector('dialog[open]')) return;
  const isThere = to?.isConnected && !to.disabled && !(panel && main.contains(to));
  (isThere ? to : panel?.querySelector('h2') ?? main).focus({ preventScroll: true });
});

let messages = [], number = 0;

/** @param {string|{text: string, action: string, run: Function}} what */
export function tell(what, { tone = 'good', hint, onCommand } = {}) {
  const message = { id: number += 1, tone, hint, onCommand, ...(typeof what === 'string' ? { text: what } : what) };
  messages = [...messages.filter(other => other.text !== message.text).slice(-2), message];
  const leave = () => {
    messages = messages.filter(other => other !== message);
    drawMessages();
  };
  message.leave = () => {
    leave();
    giveBack(outside);
  };
  // It waits for whoever reads it or is about to answer.
  const end = () => (document.getElementById('toasts').matches(':hover, :focus-within') ? setTimeout(end, 3000) : leave());
  setTimeout(end, tone === 'bad' ? 15_000 : 6000);
  drawMessages();
}

function drawMessages() {
  patch(document.getElementById('toasts'), messages.map(message => h('div.toast', { key: message.id, class: message.tone, role: message.tone === 'bad' ? 'alert' : undefined, 'data-test': 'toast' },
    plainDot(message.tone),
    h('p', prose(message.text), message.hint && h('small', prose(message.hint))),
    message.action && button(message.action, { 'data-test': 'undo', onclick: () => { message.leave(); message.run(); } }),
    message.onCommand && button('Show the command', { icon: 'shell', ...ICON_ONLY, 'data-test': 'toast-command', onclick: () => { message.leave(); message.onCommand(); } }),
    button('Close', { icon: 'close', ...ICON_ONLY, onclick: message.leave }))));
}

export async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // Without TLS a browser has no clipboard but by a selection.
    const field = document.createElement('textarea');
    field.value = text;
    (document.querySelector('dialog[open]') ?? document.body).append(field);
    field.select();
    document.execCommand('copy');
    field.remove();
  }
  tell('Copied');
}

/** Puts a blob where the browser keeps what it downloads. */
export function save(blob, name) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(blob);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}

/** Something to be copied as it is. */
export const copyable = (text, test) => h('div.copyable', h('code', { 'data-test': test }, text),
  button('Copy', { icon: 'copy', ...ICON_ONLY, onclick: () => copy(text) }));

/** The address of a view of this page. */
export const pageLink = (view, ...names) => `#/${view}/${names.map(encodeURIComponent).join('/')}`;
export const objectLink = (view, { namespace, name }) => pageLink(view, namespace, name);
export const goesTo = hash => () => { location.hash = hash; };
export const anchor = (href, ...kids) => h('a', { href }, kids);

export const namespaceTag = ({ namespace }) => namespace && namespace !== 'default' && h('small', namespace);
export const headerBar = (heading, ...tools) => h('header.split', heading, h('div.tools', tools));

/** A link to an address that a user wrote. Anything but HTTP and HTTPS stays text. */
export const link = (url, text = url) => (/^https?:\/\//i.test(url ?? '') ? h('a', { href: url, target: '_blank', rel: 'noopener noreferrer' }, text) : text);

export const note = (tone, ...kids) => h('div.note', { class: tone, role: tone === 'bad' ? 'alert' : undefined }, plainDot(tone), h('div', kids));
export const proseNote = (tone, text) => note(tone, h('p', prose(text)));
export const busyNote = text => note('busy', h('p', { role: 'status' }, prose(text)));

let fixView = () => null;
/** The fixes need most other views, so main.js supplies them. */
export const drawFixesWith = view => { fixView = view; };

/** The buttons for the `actions` of the API. */
export const fixes = actions => actions?.length > 0 && fixView(actions);

const fieldNames = { credentials: 'the token or key', path: 'the path of the Compose file', 'deploy-timeout': 'the time limit of a deploy', 'build-memory': 'memory for builds' };
const fieldFlags = /`?--(credentials|path|deploy-timeout|build-memory)(?![\w-])(?: [A-Z]+)?`?/;
const literally = text => text.replace(/[^\w ]/g, '\\$&');

/** Names the field of a form where a hint names a flag of the CLI. The command of an action stays as it is. */
export function hintText({ hint, actions = [] }) {
  const parts = [...actions.map(fix => literally(fix.command)), fieldFlags.source];
  return hint.replace(new RegExp(parts.join('|'), 'g'), (all, flag) => fieldNames[flag] ?? all);
}

/** Why something is not as it should be, and what helps. */
export const why = (reason, tone = 'warn') => reason && note(tone, h('p', prose(reason.message)), reason.hint && h('p.dim', prose(hintText(reason))), fixes(reason.actions));

export const refused = error => why(error, 'bad');

export const waiting = () => h('div.wait', { role: 'status', 'aria-label': 'Loading' }, h('i.w2'), h('i.w3'), h('i.w3'));

export const loadState = ({ value, error }) => refused(error) || !value && waiting();

export const empty = (text, ...more) => h('div.empty', h('p', prose(text)), more);

export const barFill = percent => h('i', { style: { width: `${percent}%` } });

export const facts = pairs => h('dl.facts', pairs.filter(pair => pair && pair[1] !== undefined && pair[1] !== null && pair[1] !== false)
  .map(([name, ...value]) => h('div', h('dt', name), h('dd', value))));

/** A short table of its own height, for what belongs to one thing. */
export const small = (heads, rows, label) => h('div.small', { tabindex: '0', role: 'region', 'aria-label': label ?? heads.filter(Boolean).join(', ') }, h('table',
  h('thead', h('tr', heads.map(head => h('th', { scope: 'col' }, head || h('span.unseen', 'Actions'))))),
  h('tbody', rows.map(({ key, cells, ...rest }) => h('tr', { key, ...rest }, cells.map(cell => h('td', cell)))))));

export const tabs = (items, now, label) => h('div.tabs', { role: 'tablist', 'aria-label': label, onkeydown: event => {
  const links = [...event.currentTarget.querySelectorAll('a')], at = links.indexOf(document.activeElement);
  const next = { ArrowRight: at + 1, ArrowLeft: at - 1 + links.length, Home: 0, End: links.length - 1 }[event.key];
  if (next === undefined) return;
  links[next % links.length].focus();
  event.preventDefault();
} }, items.filter(Boolean).map(([id, name, href, more]) => h('a', { key: id, role: 'tab', href, 'aria-selected': String(id === now),
  tabindex: id === now ? '0' : '-1', 'data-test': `tab-${id}` }, name, more && h('em', more))));

// MARK: Forms

export const VERBATIM = { autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off' };

export const field = (label, control, hint) => h('label.field', h('span', label), control, hint && h('small', prose(hint)));

/** A field that is a part of `form`. */
export const input = (form, name, props = {}) => h('input', { type: 'text', ...VERBATIM, name,
  value: form[name] ?? '', oninput: event => { form[name] = event.target.value; draw(); }, ...props });

export const choice = (form, name, options, props = {}) => h('select', { name, value: form[name] ?? '',
  onchange: event => { form[name] = event.target.value; draw(); }, ...props },
options.map(([value, label]) => h('option', { value }, label)));

export const check = (form, name, label) => h('label.check', h('input', { type: 'checkbox', name, checked: form[name],
  onchange: event => { form[name] = event.target.checked; draw(); } }), label);

let question = null;

/**
 * Asks in a window of its own. `body(form)` draws it; `submit(form)` does it, and what it throws is shown there. With `submit`
 * giving a function, that draws what is to be read before the window closes. One that `stays` can be sent again and again.
 * `tools()` adds buttons to the footer.
 */
export function open(asked) {
  question = { form: {}, id: number += 1, back: focused(), ...asked };
  draw();
  return question.id;
}
/** With the id that `open` returned, it closes only that dialog. */
export function close(id) {
  if (typeof id === 'number' && question?.id !== id) return;
  const back = question?.back;
  question = null;
  draw();
  giveBack(back);
}
export const isOpen = () => question !== null;
/** Another view was gone to: an unanswered question closes. What is shown this once stays. */
export const leaveQuestion = () => {
  if (!question || question.isBusy || question.result) return;
  question = null;
  giveBack(null);
};

async function submit(event) {
  event.preventDefault();
  const asked = question;
  if (!asked || asked.isBusy) return;
  if (asked.result || !asked.submit) return close();
  asked.isBusy = true;
  asked.error = null;
  draw();
  try {
    const result = await asked.submit(asked.form);
    if (typeof result === 'function') asked.result = result; else if (question === asked && !asked.stays) close();
  } catch (error) {
    asked.error = error;
  }
  asked.isBusy = false;
  draw();
}

export function questions() {
  if (!question) return null;
  const { id, title, body, form, action = 'Save', kind = 'primary', wide, ready, result, error, isBusy, test, tools } = question;
  const isReady = result || !ready || ready(form);
  return h('dialog', { key: `ask-${id}`, class: wide ? 'wide' : '', 'aria-labelledby': 'question', 'data-test': test, made: node => {
    node.showModal();
    // Without a field to begin with, what changes nothing has the focus.
    if (!node.querySelector('[autofocus]')) node.querySelector('.body :is(input, select, textarea), footer button')?.focus();
  },
    oncancel: event => { event.preventDefault(); close(); } },
  h('form', { onsubmit: submit, novalidate: true },
    h('header', h('h2', { id: 'question' }, title), button('Close', { icon: 'close', ...ICON_ONLY, onclick: close })),
    h('div.body', result ? result() : body(form), refused(error)),
    h('footer', !result && button(question.submit ? 'Cancel' : 'Close', { onclick: close }), tools?.(),
      (result || question.submit) && h('button', { type: 'submit', class: kind, disabled: !isReady, 'aria-busy': isBusy && 'true', 'data-test': 'confirm' }, result ? 'Done' : typeof action === 'function' ? action() : action))));
}
