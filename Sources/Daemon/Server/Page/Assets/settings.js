// SPDX-License-Identifier: Apache-2.0
// What holds for the whole cluster, and what for this browser.
import { ask } from './api.js';
import { draw, h } from './dom.js';
import { gpus, hubSettings } from './hub.js';
import { button, choice, facts, field, input, note, open, tabs, tell, waiting } from './parts.js';
import { quotas } from './quotas.js';
import { signOnSettings } from './signon.js';
import { known, may, mayAll } from './state.js';
import { logTargets } from './targets.js';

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
  // What the system has by itself needs no choice, and follows it again.
  look.theme = wantsDark === system.matches ? '' : wantsDark ? 'dark' : 'light';
  draw();
}

const browser = () => h('div.fields', field('Theme', choice(look, 'theme', Object.entries(themes), { 'data-test': 'colours' }), 'Applies only to this browser.'));

/** Only what was changed here is sent: the rest may be somebody else's by now. */
function change(now) {
  const before = { silence: now.down_after ?? '', port: String(now.overlay_port ?? '') };
  const changed = (form, name) => (form[name].trim() !== before[name] && form[name].trim()) || undefined;
  open({ title: 'Cluster settings', test: 'cluster-form', form: { ...before }, ready: form => changed(form, 'silence') || changed(form, 'port'),
    body: form => [field('Mark an unreachable node as down after', input(form, 'silence', { autofocus: true, placeholder: '5s', 'data-test': 'down-after' }), 'From `3s` to `1h`. Its replicas are then started on other nodes.'),
      field('Overlay UDP port', input(form, 'port', { inputmode: 'numeric', placeholder: '4789', 'data-test': 'overlay-port' }), 'Carries container traffic between nodes.'),
      changed(form, 'port') && note('warn', h('p', 'All nodes switch to the new port at the same time, which briefly interrupts traffic between them. Open the port in your firewalls first.'))],
    submit: async form => {
      const port = changed(form, 'port');
      if (port && !(/^\d+$/.test(port) && port >= 1 && port <= 65535)) throw new Error('The port must be a number from 1 to 65535.');
      known.cluster = await ask('PATCH', '/v1/cluster', { body: { down_after: changed(form, 'silence'), overlay_port: port && Number(port) } });
      tell('Cluster settings saved.');
    } });
}

function cluster() {
  const now = known.cluster;
  if (!now) return waiting();
  return [h('header.split', h('p.dim', 'These settings apply to all nodes.'), may('admin') && button('Edit', { kind: 'primary', 'data-test': 'change-cluster', onclick: () => change(known.cluster) })),
    facts([['Node down timeout', now.down_after], ['Overlay UDP port', now.overlay_port], ['Traffic between nodes', now.encryption === 'none' ? 'not encrypted' : now.encryption], ['Feature level', now.feature_level]])];
}

export function settingsPage(tab) {
  const parts = [mayAll('viewer') && ['cluster', 'Cluster', cluster], ['quotas', 'Quotas', quotas], ['hub', 'Model hub', hubSettings], mayAll('viewer') && ['gpus', 'GPUs', gpus], may('admin') && ['logs', 'Log targets', logTargets], may('admin') && ['sso', 'Single sign-on', signOnSettings], ['browser', 'This browser', browser]].filter(Boolean);
  const [here, , body] = parts.find(([id]) => id === tab) ?? parts[0];
  return h('div.page', h('h1', 'Settings'), tabs(parts.map(([id, name]) => [id, name, `#/settings/${id}`]), here, 'Settings'), h('section', { key: here, 'data-test': `settings-${here}` }, body()));
}
