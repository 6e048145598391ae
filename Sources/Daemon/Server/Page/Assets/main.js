// SPDX-License-Identifier: Apache-2.0
// Puts the views together: addresses, keys, who is logged in, and the way to the node.
import { appList } from './apps/apps.js';
import { ask, whenWarned } from './base/api.js';
import { draw, h, onDraw, patch, plain } from './base/dom.js';
import { all, begin, can, known } from './base/state.js';
import { moment, needsLook, nodeState, plainDot, span } from './base/words.js';
import { clusterName, selectCluster } from './cluster/clusters.js';
import { isModel } from './models/inventory.js';
import { logPage, overview } from './monitoring/overview.js';
import { find, finder, isFinding } from './search/find.js';
import { endSession, finishSignOn, signOnButton } from './security/signon.js';
import { turnTheme } from './settings/appearance.js';
import { button, check, drawFixesWith, empty, facts, field, ICON_ONLY, input, isOpen, leaveQuestion, open, questions, refused, tabs, tell } from './widgets/parts.js';
import { isNarrow } from './widgets/table.js';
import { onDemand } from './widgets/views.js';

drawFixesWith(onDemand('monitoring/fixes.js', 'fixView', () => null));

const inDrawer = body => ({ title: 'Loading', body });

const main = document.getElementById('main'), side = document.getElementById('side'), over = document.getElementById('over'), nav = document.getElementById('nav');

const withPanel = (file, list, detail) => ({ list: onDemand(file, list), detail: onDemand(file, detail, inDrawer), size: 2 });

const modelTabs = here => tabs([['models', 'Models', '#/models'], ['weights', 'Weights', '#/weights'], ['library', 'Library', '#/library']], here, 'Models, weights and library');
const withModelTabs = (here, view) => ({ ...view, list: () => [modelTabs(here), view.list()] });

/** The tabs below an entry of the navigation: an address, a name, and the endpoint that the tab needs. */
const sections = {
  apps: [['apps', 'Apps'], ['jobs', 'Jobs'], ['schedules', 'Schedules'], ['templates', 'Templates'], ['images', 'Images', 'GET /v1/images']],
  volumes: [['volumes', 'Volumes'], ['databases', 'Databases'], ['configs', 'Configs'], ['resources', 'Resources']],
  risks: [['risks', 'Risks'], ['cluster/backup', 'Cluster backup', 'GET /v1/cluster/backup'], ['deleted', 'Deleted apps', 'GET /v1/cluster/backup']],
  security: [['security', 'Access and policies'], ['secrets', 'Secrets', 'GET /v1/secrets']],
};
const sectionOf = place => Object.keys(sections).find(entry => sections[entry].some(([id]) => id === place));

/**
 * Each view has a `list`, and may have a `detail` panel for addresses with `size` further parts; one that `isWhole` replaces the list.
 * `nav` is the entry or the tab that it belongs to. It is hidden without the endpoint that it `needs`.
 */
const views = {
  '': { nav: 'overview', title: 'Overview', list: overview },
  alerts: { nav: 'overview', title: 'Alerts', list: onDemand('monitoring/notify.js', 'alertPage') },
  checkup: { nav: 'overview', title: 'Checkup', list: onDemand('monitoring/checkup.js', 'checkupPage') },
  logs: { nav: 'overview', title: 'Logs', list: logPage },
  apps: { title: 'Apps', list: appList, detail: onDemand('apps/app.js', 'appView', inDrawer), size: 2, isWhole: true },
  new: { nav: 'apps', isBare: true, title: 'New app', list: onDemand('deploy/deploy.js', 'newAppPage') },
  templates: { title: 'Templates', ...withPanel('deploy/templates.js', 'templateList', 'templateView') },
  'template-sources': { nav: 'templates', title: 'Sources of templates', list: onDemand('deploy/templates.js', 'sourceList') },
  databases: { title: 'Databases', ...withPanel('data/databases.js', 'databaseList', 'databaseView') },
  cluster: { nav: 'nodes', title: 'Cluster', list: onDemand('cluster/cluster.js', 'clusterPage') },
  deleted: { title: 'Deleted apps', needs: 'GET /v1/cluster/backup', list: onDemand('cluster/cluster.js', 'deletedPage') },
  helm: { nav: 'apps', title: 'Helm releases', ...withPanel('apps/helm.js', 'releaseList', 'releaseView') },
  jobs: { title: 'Jobs', ...withPanel('apps/jobs.js', 'jobList', 'jobView') },
  schedules: { title: 'Schedules', ...withPanel('apps/jobs.js', 'cronList', 'cronView') },
  volumes: { title: 'Volumes', ...withPanel('data/volumes.js', 'volumeList', 'volumeView') },
  secrets: { title: 'Secrets', ...withPanel('data/secrets.js', 'secretList', 'secretView') },
  configs: { title: 'Configs', ...withPanel('data/secrets.js', 'configList', 'configView') },
  resources: { title: 'Custom resources', ...withPanel('data/resources.js', 'resourceList', 'resourceView'), size: 3 },
  kinds: { nav: 'resources', title: 'Kinds of custom resources', list: onDemand('data/resources.js', 'kindList') },
  risks: { title: 'Risks', list: onDemand('data/risks.js', 'riskList') },
  images: { title: 'Images', needs: 'GET /v1/images', ...withPanel('images/images.js', 'imageList', 'imageView') },
  models: { title: 'Models', ...withModelTabs('models', withPanel('models/models.js', 'modelList', 'modelView')) },
  weights: { nav: 'models', title: 'Weights', ...withModelTabs('weights', withPanel('models/weights.js', 'weightsList', 'weightsView')) },
  library: { nav: 'models', title: 'Library', ...withModelTabs('library', withPanel('models/library.js', 'libraryList', 'libraryView')), size: 1 },
  registries: { nav: 'images', title: 'Registries', needs: 'GET /v1/registries', list: onDemand('images/registries.js', 'registryList') },
  updates: { nav: 'images', title: 'Updates', list: onDemand('images/updates.js', 'updateList') },
  scans: { nav: 'images', title: 'Scans', list: onDemand('images/scans.js', 'scanList') },
  network: { title: 'Network', list: onDemand('network/network.js', 'network') },
  https: { nav: 'network', title: 'HTTPS and proxies', list: onDemand('network/https.js', 'httpsPage') },
  routes: { nav: 'network', title: 'Routes', ...withPanel('network/routes.js', 'routeList', 'routeView') },
  nodes: { title: 'Nodes', ...withPanel('cluster/nodes.js', 'nodeList', 'nodeView'), size: 1 },
  security: { title: 'Security', list: onDemand('security/security.js', 'security') },
  settings: { title: 'Settings', list: onDemand('settings/settings.js', 'settingsPage') },
};

const read = part => { try { return decodeURIComponent(part); } catch { return part; } };
function route() {
  // Bookmarks have it.
  if (location.hash === '#/security/quotas') history.replaceState(null, '', '#/settings/quotas');
  if (location.hash === '#/compose') history.replaceState(null, '', '#/new/compose');
  const [name = '', ...rest] = location.hash.replace(/^#\/?/, '').split('/').map(read);
  return { name: views[name] ? name : '', rest: rest.filter(Boolean) };
}

const login = { token: '', error: null, isBusy: false };

const entry = () => h('form.login', { key: 'login', 'data-test': 'login', onsubmit: async event => {
  event.preventDefault();
  login.isBusy = true;
  login.error = null;
  draw();
  try {
    await ask('POST', '/page/login', { body: { token: login.token.trim() } });
    login.token = '';
    known.me = undefined;
    await begin();
  } catch (error) {
    login.error = error.status === 401 ? { message: 'This token is invalid or has expired.', hint: 'Create a new token with `hivemind auth token create`.' } : error;
  }
  login.isBusy = false;
  draw();
} }, h('svg.logo', { 'aria-hidden': 'true' }, h('use', { href: '#i-logo' })), h('h1', 'Log in'), signOnButton(), field('Token', input(login, 'token', { type: 'password', autocomplete: 'current-password', placeholder: 'hm_…', autofocus: true, 'data-test': 'token', made: node => node.focus() })),
refused(login.error), h('button.primary', { type: 'submit', disabled: login.isBusy || !login.token.trim(), 'data-test': 'log-in' }, 'Log in'),
h('p.dim', 'On a node, ', h('code', 'hivemind ui'), ' logs you in without a token.'));

let opened = '', shown, back, counted, trouble = 0;

function drawer(view, here) {
  if (!view.detail || here.rest.length < view.size) {
    if (opened) {
      opened = '';
      requestAnimationFrame(() => (back?.isConnected ? back : main.querySelector('.rows'))?.focus({ preventScroll: true }));
    }
    return null;
  }
  const key = `${here.name}/${here.rest.slice(0, view.size).join('/')}`;
  const { title, label, head, tools, tabs: bar, body, isFull } = view.detail(...here.rest);
  if (opened !== key) {
    if (!opened) back = [document.body, main].includes(document.activeElement) ? null : document.activeElement;
    opened = key;
  }
  return h('aside', { key, 'aria-label': label ?? title, 'data-test': 'drawer', class: `${isFull ? 'full' : ''} ${view.isWhole ? 'whole' : ''}` }, h('header', h('div.title', view.isWhole && h('a.dim', { href: `#/${here.name}`, 'data-test': 'close' }, `${view.title} /`),
    h('h2', { tabindex: '-1', made: node => node.focus({ preventScroll: true }) }, title), head),
    h('div.tools', tools), !view.isWhole && button('Close', { icon: 'close', ...ICON_ONLY, 'data-test': 'close', onclick: leave })), bar, h('div.content', { key: here.rest[view.size] ?? '', ...(bar ? { role: 'tabpanel', 'aria-label': label ?? title } : {}) }, body));
}

function leave() {
  const here = route();
  location.hash = `#/${here.name}`;
}

const isAllowed = view => !view.needs || can(view.needs);
const forbidden = ({ title, nav: section }) => ({ title, nav: section, list: () => h('div.page', h('h1', title), empty('Your token does not allow this page.')) });

function paint() {
  const { me } = known, here = route(), view = isAllowed(views[here.name]) ? views[here.name] : forbidden(views[here.name]);
  document.body.className = me === false ? 'out' : me ? '' : 'starting';
  drawTop(me);
  if (me === false) {
    Object.assign(main, { hidden: false, inert: false });
    patch(main, [entry()]);
    patch(side, []);
    patch(over, []);
    document.title = 'Log in · Hivemind';
    return;
  }
  if (!me) return;
  const panel = drawer(view, here);
  const place = here.name === 'cluster' && !['membership', 'upgrade', 'state'].includes(here.rest[0]) ? 'cluster/backup' : view.nav ?? (here.name || 'overview'), current = sectionOf(place) ?? place;
  const bar = !view.isBare && sections[current] && tabs(sections[current].map(([id, name, needs]) => (!needs || can(needs)) && [`to-${id}`, name, `#/${id}`]), `to-${place}`, 'Section');
  main.hidden = Boolean(panel && view.isWhole);
  patch(main, [!main.hidden && h('div.view', { key: here.name, class: panel ? 'behind' : '' }, bar, view.list(...(view.detail ? [] : here.rest)))]);
  patch(side, [panel]);
  main.setAttribute('aria-label', view.title);
  const tab = (panel ? side : main).querySelector('[role=tab][aria-selected=true]');
  if (tab && shown !== location.hash + innerWidth) {
    shown = location.hash + innerWidth;
    tab.scrollIntoView({ block: 'nearest', inline: 'center' });
  }
  main.inert = Boolean(panel) && isNarrow.matches;
  patch(over, [questions(), finder()]);
  if (counted !== all('app')) {
    counted = all('app');
    trouble = counted.filter(needsLook).length;
  }
  document.title = `${trouble ? `(${trouble}) ` : ''}${panel ? plain(here.rest[view.size - 1]) : view.title} · Hivemind`;
  const usesModels = current === 'models' || all('app').some(isModel) || all('job').some(job => job.id.endsWith('.install'));
  for (const link of nav.children) {
    link.hidden = link.dataset.view === 'models' && !usesModels;
    if (link.dataset.view !== current) link.removeAttribute('aria-current');
    else if (!link.hasAttribute('aria-current')) {
      link.setAttribute('aria-current', 'page');
      // On a phone the bar is wider than the screen.
      nav.scrollLeft = link.offsetLeft - (nav.clientWidth - link.offsetWidth) / 2;
    }
    const mark = link.querySelector('em');
    if (!mark) continue;
    const n = { apps: trouble, nodes: all('node').filter(node => ['warn', 'bad'].includes(nodeState(node).tone)).length }[link.dataset.view];
    mark.textContent = n || '';
    mark.title = n ? 'Needs attention' : '';
  }
}

const links = { live: ['good', 'Live'], connecting: ['busy', 'Connecting'], waiting: ['warn', 'Disconnected'], asleep: ['idle', 'Paused'] };

function drawTop(me) {
  const link = document.getElementById('link'), { state, since } = known.link;
  const [tone, word] = links[state], away = (Date.now() - since) / 1000;
  // A short gap is nobody's business.
  const isShort = state === 'waiting' && away < 2;
  patch(link, [plainDot(isShort ? 'good' : tone), h('span', isShort ? 'Live' : word, !isShort && state === 'waiting' && h('span', { 'aria-hidden': 'true' }, ` for ${span(away)}`))]);
  link.dataset.state = isShort ? 'live' : state;
  document.getElementById('place').textContent = me && (known.status?.node ?? me.node) ? `via node ${known.status?.node ?? me.node}` : '';
  patch(document.querySelector('#cluster span'), [me ? clusterName() : '']);
}

document.getElementById('cluster').onclick = selectCluster;
document.getElementById('theme').onclick = turnTheme;

/** Keys of one character are pressed by accident where people speak to their machine: they can be turned off (WCAG 2.1.4). */
let hasLetters = true;
try { hasLetters = localStorage.getItem('letters') !== 'off'; } catch { /* Without storage they are on. */ }
const letters = {
  get on() { return hasLetters; },
  set on(value) {
    hasLetters = value;
    try { if (value) localStorage.removeItem('letters'); else localStorage.setItem('letters', 'off'); } catch { /* It holds until the page is closed. */ }
  },
};
const lettersSwitch = () => check(letters, 'on', 'Enable single-key shortcuts: /, ? and g');

document.getElementById('account').onclick = () => {
  const { me } = known;
  if (!me) return;
  open({ title: me.name || 'Your token', action: 'Log out', kind: '', test: 'account-view', body: () => [facts([['Role', me.role], ['Namespace', me.namespace ?? 'all'], me.expires_at && ['Expires', moment(me.expires_at)], ['Node', known.status?.node], ['Version', known.status?.version]]), lettersSwitch()],
    submit: async () => { await endSession(); await ask('POST', '/page/logout'); location.reload(); } });
};
document.getElementById('find').onclick = () => { if (known.me) find(); };
document.getElementById('skip').onclick = event => { event.preventDefault(); (side.querySelector('h2') ?? main).focus(); };

const keys = [['Ctrl K', 'search for an object or action'], ['/', 'filter the list, search the log'], ['↑ ↓', 'move through a list'], ['Enter', 'open'], ['Esc', 'close or return'], ['g, then a letter', 'go to a view: o a t b c j v k i d w l n m r s'], ['?', 'this']];
whenWarned(text => tell(text, { tone: 'warn' }));

const jumps = { o: '', a: 'apps', t: 'templates', b: 'databases', c: 'new/compose', j: 'jobs', v: 'volumes', k: 'secrets', i: 'images', d: 'models', w: 'weights', l: 'library', n: 'nodes', m: 'network', r: 'routes', s: 'security' };
let wantsJump = -Infinity;

addEventListener('keydown', event => {
  const { key, target } = event;
  if ((event.ctrlKey || event.metaKey) && key.toLowerCase() === 'k') {
    event.preventDefault();
    if (known.me && !isOpen() && !isFinding()) find();
    return;
  }
  if (!known.me || isOpen() || isFinding() || event.ctrlKey || event.metaKey || event.altKey) return;
  const isTyping = target.matches?.('input, textarea, select');
  if (key === 'Escape') {
    if (isTyping && target.value && target.type === 'search') return;
    if (isTyping) target.blur();
    else if (opened) leave();
    return;
  }
  if (isTyping || (key.length === 1 && !hasLetters)) return;
  if (key === '/') {
    const fields = [...side.querySelectorAll('[data-search]'), ...main.querySelectorAll('[data-search]')];
    fields[0]?.focus();
    fields[0]?.select();
  } else if (key === '?') open({ title: 'Keyboard shortcuts', test: 'keys', body: () => [h('dl.keys', keys.map(([name, text]) => h('div', h('dt', h('kbd', name)), h('dd', text)))), lettersSwitch()] });
  else if (event.timeStamp - wantsJump < 1500 && key in jumps) { wantsJump = -Infinity; location.hash = `#/${jumps[key]}`; }
  else if (key === 'g') { wantsJump = event.timeStamp; return; }
  else if ((key === 'ArrowDown' || key === 'ArrowUp') && target === document.body && !opened) main.querySelector('.rows')?.focus();
  else return;
  event.preventDefault();
});

const hasFiles = event => event.dataTransfer?.types.includes('Files') && can('PUT /v1/apps/{name}/project') && !isOpen() && event.target.type !== 'file';
// Without this, a browser leaves the page for the file.
addEventListener('dragover', event => { if (hasFiles(event)) event.preventDefault(); });
addEventListener('drop', event => {
  if (!hasFiles(event)) return;
  event.preventDefault();
  // The browser empties these when the event ends.
  const folder = [...event.dataTransfer.items].map(item => item.webkitGetAsEntry?.()).find(entry => entry?.isDirectory), files = [...event.dataTransfer.files];
  import('./deploy/deploy.js').then(module => module.takeDropped(folder, files));
});

addEventListener('hashchange', () => { leaveQuestion(); draw(); });

// The icons come as one file; they are drawn once it is here.
fetch(new URL('icons.svg', import.meta.url), { credentials: 'same-origin' }).then(answer => answer.text()).then(text => {
  const file = new DOMParser().parseFromString(text, 'image/svg+xml'), shelf = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
  shelf.setAttribute('class', 'shelf');
  shelf.setAttribute('aria-hidden', 'true');
  shelf.append(...[...file.querySelectorAll('symbol')].map(symbol => document.importNode(symbol, true)));
  document.body.append(shelf);
}).catch(() => { /* Every button has its name, too. */ });

onDraw(paint);
finishSignOn(begin);
