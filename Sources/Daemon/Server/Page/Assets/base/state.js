// SPDX-License-Identifier: Apache-2.0
// What the page knows: lists that were read once and are kept up by the events of the cluster.
import { lists } from '../early.js';
import { at, get, lines, Refusal, whenLoggedOut } from './api.js';
import { draw, drawSoon } from './dom.js';

export const known = {
  /** Nil until it is known who asks; false when nobody is logged in. */
  me: undefined,
  /** Nil until the stream has told them; `use` has the newest measures of each node, by its name. */
  status: null, cluster: null, alerts: null, timeline: null, use: null,
  /** `live`, `waiting` or `connecting`, and since when. */
  link: { state: 'connecting', since: Date.now() },
};

/** Whether the caller may use an endpoint, such as `PUT /v1/quotas/{name}`. */
export const can = endpoint => Boolean(known.me?.endpoints?.includes(endpoint));

export const ownNamespace = () => known.me.namespace ?? 'default';

export const keyOf = object => (object.namespace ? `${object.namespace}/${object.name}` : object.name);

const shelves = {
  app: {}, task: { key: task => task.id, gone: task => ['stopped', 'failed'].includes(task.state) }, node: {}, volume: {},
  job: { key: job => `${job.namespace}/${job.id}` }, cron: {},
};
for (const kind in shelves) Object.assign(shelves[kind], { path: lists[kind], items: new Map(), sorted: [], isSorted: true, isRead: false });

const keyFor = (kind, object) => (shelves[kind].key ?? keyOf)(object);

/** The same array until something of that kind changes. */
export function all(kind) {
  const shelf = shelves[kind];
  if (!shelf.isSorted) {
    shelf.isSorted = true;
    shelf.sorted = [...shelf.items.values()];
  }
  return shelf.sorted;
}
export const one = (kind, key) => shelves[kind].items.get(key);
export const isRead = kind => shelves[kind].isRead;

/** Stores the reply to a change. The stream may have sent newer replica counts before it, so an app is read again. */
export function keep(kind, object) {
  store(kind, object);
  if (kind !== 'app') return;
  dirty.add(keyOf(object));
  refreshApps();
}
function store(kind, object) {
  const shelf = shelves[kind], key = keyFor(kind, object);
  if (shelf.gone?.(object)) shelf.items.delete(key); else shelf.items.set(key, object);
  shelf.isSorted = false;
  grouped = undefined;
  drawSoon();
}
export function forget(kind, key) {
  shelves[kind].items.delete(key);
  shelves[kind].isSorted = false;
  grouped = undefined;
  drawSoon();
}

/** A collator is many times quicker than `localeCompare`, and puts `app-9` before `app-10`. */
const names = new Intl.Collator('en', { numeric: true }).compare;
let grouped;
/** Running tasks by their node (`on`) and by their app (`of`). */
export function tasks() {
  if (grouped) return grouped;
  grouped = { on: new Map(), of: new Map() };
  const put = (map, key, task) => (map.has(key) ? map.get(key).push(task) : map.set(key, [task]));
  for (const task of all('task')) {
    put(grouped.on, task.node, task);
    put(grouped.of, `${task.namespace}/${task.app}`, task);
  }
  const order = (a, b) => names(a.app, b.app) || names(a.service, b.service) || (a.replica ?? 0) - (b.replica ?? 0);
  for (const list of [...grouped.on.values(), ...grouped.of.values()]) list.sort(order);
  return grouped;
}

function fill(kind, items) {
  const shelf = shelves[kind];
  shelf.items = new Map(items.filter(item => !shelf.gone?.(item)).map(item => [keyFor(kind, item), item]));
  shelf.isSorted = false;
  shelf.isRead = true;
  grouped = undefined;
}

async function read(kind) {
  const shelf = shelves[kind];
  try {
    const list = await get(shelf.path);
    fill(kind, list.items);
    draw();
    return list.index;
  } catch (error) {
    if (error.status !== 403) throw error;
    // Not for this role.
    shelf.isRead = true;
    return Infinity;
  }
}

// Tasks come and go without a new version of their app: its counts follow them in the stream. Where they do not, as when many apps
// change together or the stream breaks, they are asked for, one by one or all at once.
const dirty = new Set();
let isAsking = false, awaitsReply = false;
async function refreshApps() {
  if (isAsking || !dirty.size) return;
  isAsking = true;
  await new Promise(done => setTimeout(done, 300));
  // A new app comes by an event of its own; jobs are none.
  const keys = [...dirty].filter(key => one('app', key));
  dirty.clear();
  const areMany = keys.length > Math.max(6, shelves.app.items.size / 20);
  let pause = areMany ? 1500 : 0;
  awaitsReply = true;
  try {
    if (areMany) await read('app');
    else {
      await Promise.all(keys.map(async key => {
        const [namespace, name] = key.split('/');
        try {
          store('app', await get(at('apps', name), { namespace, consistency: 'local' }));
        } catch (error) {
          if (error.status !== 404) throw error;
          forget('app', key);
        }
      }));
    }
  } catch (error) {
    // Their events do not come again.
    if (![401, 403].includes(error.status)) for (const key of keys) dirty.add(key);
    pause = 3000;
  }
  awaitsReply = false;
  await new Promise(done => setTimeout(done, pause));
  isAsking = false;
  refreshApps();
}

// No event marks the end of a crash loop: the process only stays up.
setInterval(() => {
  if (document.hidden || known.link.state !== 'live') return;
  for (const app of all('app')) if (app.reason?.code === 'crash_loop') dirty.add(keyOf(app));
  refreshApps();
}, 5000);

let usersTimer;
/** A volume has no event when an app starts or stops using it. */
function refreshVolumeUsers() {
  usersTimer = usersTimer || setTimeout(async () => {
    usersTimer = 0;
    const { items } = await get(lists.volume).catch(() => ({ items: [] }));
    for (const volume of items) if (one('volume', keyOf(volume))) keep('volume', volume);
  }, 1000);
}
const hasMounts = app => app?.services.some(service => service.spec.mounts?.length);

const counts = new Map();
const note = kind => counts.set(kind, (counts.get(kind) ?? 0) + 1);
/** A `stamp` for `need`. It changes with each event of these kinds, and when events may have been missed. */
export const revision = (...kinds) => ['all', ...kinds].reduce((sum, kind) => sum + (counts.get(kind) ?? 0), 0);

let position, heardAt = 0, stream, turn = 0;

/** What the stream tells beside events. A node has hundreds of open pages: none asks for it. Benchmarks/page.py does the same. */
function takeOverview(name, value) {
  if (name === 'timeline') note(name);
  if (name === 'app') {
    const key = keyOf(value);
    // A reply that is still on its way may be older, and would overwrite this.
    if (awaitsReply) dirty.add(key); else dirty.delete(key);
    if (!value.object) forget('app', key);
    // Only one that is known, as a job is told here, too. The answer to a change made here may have come first.
    else if (one('app', key)?.version <= value.object.version) store('app', value.object);
  } else if (name === 'nodes') {
    // An app has no event when a node of its replicas goes down or returns.
    const changed = value.filter(node => (one('node', node.name)?.state ?? node.state) !== node.state);
    for (const task of changed.flatMap(node => tasks().on.get(node.name) ?? [])) dirty.add(`${task.namespace}/${task.app}`);
    fill('node', value);
    refreshApps();
  } else if (['status', 'cluster', 'alerts', 'timeline', 'use'].includes(name)) known[name] = value;
  drawSoon();
}

/** A job that runs has events as an app of its id, too. Its own come first, but not always with the job. */
const jobsHeardOf = new Set();

function take(event) {
  const { kind, name, namespace, object, change } = event, own = `${namespace}/${name}`;
  if (kind === 'job') jobsHeardOf[change === 'deleted' ? 'delete' : 'add'](own);
  if (kind === 'app' && (jobsHeardOf.has(own) || one('job', own))) return;
  note(kind === 'job' && name.endsWith('.install') ? 'installation' : kind);
  if (kind === 'hub') drawSoon();
  if (kind === 'app' && (hasMounts(object) || hasMounts(one('app', own)))) refreshVolumeUsers();
  if (kind === 'cluster') known.cluster = object ?? known.cluster;
  if (kind === 'task' && object) dirty.add(`${object.namespace}/${object.app}`);
  if (kind === 'service') dirty.add(`${namespace}/${name.split('/')[0]}`);
  if (dirty.size) refreshApps();
  if (!shelves[kind]) return;
  if (object) store(kind, object);
  else if (change === 'deleted') {
    const key = kind === 'task' ? name : namespace ? `${namespace}/${name}` : name;
    const old = shelves[kind].items.get(key);
    if (kind === 'task' && old) dirty.add(`${old.namespace}/${old.app}`);
    forget(kind, key);
  }
}

function setLink(state) {
  if (known.link.state === state) return;
  known.link = { state, since: Date.now() };
  draw();
  // A gap is shown once it has lasted.
  if (state === 'waiting') setTimeout(draw, 2100);
}

async function follow(signal) {
  let data = '', id, name;
  await lines('/v1/events', { after: position, overview: true }, signal, parts => {
    heardAt = Date.now();
    setLink('live');
    for (const line of parts) {
      if (line.startsWith('id:')) id = line.slice(3).trim();
      else if (line.startsWith('event:')) name = line.slice(6).trim();
      else if (line.startsWith('data:')) data += line.slice(5);
      else if (line === '') {
        if (name === 'compacted') throw new Refusal(410);
        if (name?.startsWith('overview.')) takeOverview(name.slice(9), JSON.parse(data));
        else if (data) take(JSON.parse(data));
        if (id) position = id;
        data = ''; id = undefined; name = undefined;
      }
    }
  });
}

async function readAll() {
  const indexes = await Promise.all(Object.keys(shelves).map(read));
  position = String(Math.min(...indexes.filter(Number.isFinite)));
  note('all');
}

/** Reads, follows, and begins again after every end, until `stop`. */
async function run() {
  const mine = ++turn;
  let pause = 500;
  while (mine === turn) {
    stream = new AbortController();
    const began = Date.now();
    try {
      if (position === undefined) await readAll();
      heardAt = Date.now();
      await follow(stream.signal);
    } catch (error) {
      if (error.status === 401) return;
      if (error.status === 410 || error.status === 400) position = undefined;
    }
    if (mine !== turn) return;
    setLink('waiting');
    pause = Date.now() - began > 10_000 ? 500 : Math.min(pause * 2, 10_000);
    await new Promise(done => { wake = done; setTimeout(done, pause); });
  }
}
let wake = () => {};

function stop() {
  turn += 1;
  stream?.abort();
}

export async function begin() {
  try {
    known.me = await get('/v1/whoami', { endpoints: true });
    stop();
    position = undefined;
    run();
  } catch (error) {
    if (error.status !== 401) {
      setLink('waiting');
      setTimeout(begin, 2000);
    }
  }
  draw();
}
whenLoggedOut(() => {
  if (known.me === false) return;
  Object.assign(known, { me: false, status: null, cluster: null, alerts: null, timeline: null, use: null });
  stop();
  // Whoever logs in next may see less, or another cluster.
  for (const shelf of Object.values(shelves)) Object.assign(shelf, { items: new Map(), isSorted: false, isRead: false });
  grouped = undefined;
  needs.clear();
  setLink('connecting');
  draw();
});

// A node says something every 5 s. Silence means that the way is gone, after sleep for instance, though no error came.
setInterval(() => {
  if (!known.me || document.hidden) return;
  if (known.link.state === 'live' && Date.now() - heardAt > 13_000) stream?.abort();
}, 3000);

// A browser has six connections to a node for all its tabs: one that nobody looks at gives its own back after a minute.
let asleep;
const sleepers = [];
export const whenAsleep = run => sleepers.push(run);
export const inSight = async () => { while (document.hidden) await new Promise(done => document.addEventListener('visibilitychange', done, { once: true })); };
function sleep() {
  if (!known.me) return;
  stop();
  known.link = { state: 'asleep', since: Date.now() };
  for (const run of sleepers) run();
}
function onSight() {
  clearTimeout(asleep);
  if (document.hidden) asleep = setTimeout(sleep, 60_000);
  else if (known.me) {
    if (known.link.state === 'asleep') {
      setLink('connecting');
      run();
    } else if (Date.now() - heardAt > 8000) stream?.abort();
    wake();
  } else if (known.me === false) begin(); // Somebody may have logged in by another tab.
}
// A browser may keep a page that was left, for the way back, and with it the connections that the next one waits for.
addEventListener('pagehide', sleep);
document.addEventListener('visibilitychange', onSight);
addEventListener('online', onSight);
addEventListener('pageshow', event => { if (event.persisted) onSight(); });

const needs = new Map();
/**
 * Something that is asked for when it is first drawn, and again when `stamp` changes or `every` milliseconds have passed; with `isLive`
 * also after every change of the cluster, once a second at most. The last answer stays until the next one is there. With `retries`, a request
 * that failed without a definite answer is repeated.
 */
export function need(key, ask, { stamp = 0, every = 0, isLive = false, retries = false } = {}) {
  let entry = needs.get(key);
  if (!entry) needs.set(key, entry = { value: undefined, error: undefined, stamp: undefined, at: 0, isBusy: false });
  const now = Date.now();
  entry.usedAt = now;
  const isOld = (every && now - entry.at > every) || (isLive && entry.position !== position && now - entry.at > 1000)
    || (retries && entry.error && !(entry.error.status >= 400 && entry.error.status < 429) && now - entry.at > 3000);
  if (!entry.isBusy && (entry.stamp !== stamp || isOld)) {
    entry.isBusy = true;
    entry.stamp = stamp;
    entry.position = position;
    ask().then(value => {
      entry.value = value;
      entry.error = undefined;
    }, error => { entry.error = error; }).finally(() => {
      entry.isBusy = false;
      entry.at = Date.now();
      draw();
    });
  }
  return entry;
}
/** Asks again for what begins so. */
export function renew(prefix) {
  for (const [key, entry] of needs) if (key.startsWith(prefix)) entry.stamp = undefined;
  draw();
}
setInterval(() => {
  for (const [key, entry] of needs) if (Date.now() - entry.usedAt > 120_000) needs.delete(key);
  if (!document.hidden) draw();
}, 5000);
