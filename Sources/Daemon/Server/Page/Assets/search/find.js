// SPDX-License-Identifier: Apache-2.0
// Ctrl-K: every object and every action, a few letters away.
import { draw, h, icon } from '../base/dom.js';
import { dot } from '../base/words.js';
import { focused, giveBack, isOpen, tell } from '../widgets/parts.js';

let here = null, search, loading;

export function find() {
  here = { query: '', at: 0, back: focused() };
  loading ??= import('./search.js').then(module => { search = module; draw(); }, () => tell('The search could not be loaded. Reload the page.', { tone: 'bad' }));
  draw();
}
export const isFinding = () => here !== null;
const close = choice => {
  const { back } = here, before = location.hash;
  here = null;
  draw();
  choice?.go();
  // Another view has the focus, an action leaves it where it was, and a question takes it.
  if (!isOpen()) giveBack(location.hash === before ? back : null);
};

const choices = () => search?.choices(here.query.trim().toLowerCase()) ?? [];

export function finder() {
  if (!here) return null;
  const found = choices();
  here.at = Math.max(0, Math.min(here.at, found.length - 1));
  return h('dialog.finder', { key: 'finder', 'aria-label': 'Search', made: node => node.showModal(), oncancel: event => { event.preventDefault(); close(); }, onclick: event => { if (event.target === event.currentTarget) close(); } },
    h('label', icon('search'), h('input', { type: 'text', role: 'combobox', 'aria-expanded': 'true', 'aria-controls': 'found', 'aria-activedescendant': found.length ? `found-${here.at}` : undefined, 'aria-label': 'Search', placeholder: 'Search for an app, a node or an action',
      autofocus: true, autocomplete: 'off', spellcheck: 'false', value: here.query, 'data-test': 'find-field', oninput: event => { here.query = event.target.value; here.at = 0; draw(); },
      onkeydown: event => {
        const step = { ArrowDown: 1, ArrowUp: -1 }[event.key], size = choices().length;
        if (step) here.at = (here.at + step + size) % (size || 1);
        // A fast typist presses Enter before the choices are loaded or drawn.
        else if (event.key === 'Enter') loading.then(() => here && choices()[here.at] && close(choices()[here.at]));
        else return;
        event.preventDefault();
        draw();
      } })),
    h('div', { id: 'found', role: 'listbox', 'aria-label': 'Search results' }, found.map((choice, at) => h('div', { id: `found-${at}`, key: at, role: 'option', 'aria-selected': String(at === here.at), 'data-test': 'found', onclick: () => close(choice), onpointermove: () => { if (here.at !== at) { here.at = at; draw(); } } },
      choice.tone ? dot(choice.tone) : icon(choice.sign), h('span', choice.name), h('small', choice.kind)))),
    search && found.length === 0 && h('p.none', { role: 'status' }, 'No results.'));
}
