// SPDX-License-Identifier: Apache-2.0
// The colour theme of this browser.
import { draw, h } from '../base/dom.js';
import { choice, field } from '../widgets/parts.js';

const root = document.documentElement, system = matchMedia('(prefers-color-scheme: dark)');
const themes = { '': 'system default', light: 'light', dark: 'dark' };

const look = {
  get theme() { return root.dataset.theme ?? ''; },
  set theme(value) {
    if (value) root.dataset.theme = value; else delete root.dataset.theme;
    try { if (value) localStorage.setItem('theme', value); else localStorage.removeItem('theme'); } catch { /* It holds until the page is closed. */ }
    document.getElementById('theme').title = `Theme: ${themes[value]}`;
  },
};

/** From light to dark, and back. */
export function turnTheme() {
  const wantsDark = look.theme ? look.theme !== 'dark' : !system.matches;
  // If the theme is that of the system, no choice is stored, so the UI follows the system again.
  look.theme = wantsDark === system.matches ? '' : wantsDark ? 'dark' : 'light';
  draw();
}

export const browserSettings = () => h('div.fields', field('Theme', choice(look, 'theme', Object.entries(themes), { 'data-test': 'colours' }), 'Applies only to this browser.'));
