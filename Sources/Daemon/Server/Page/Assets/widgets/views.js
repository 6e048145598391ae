// SPDX-License-Identifier: Apache-2.0
// Lists and detail pages from descriptions.
import { get } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { isRead, keyOf, need } from '../base/state.js';
import { prose, when } from '../base/words.js';
import { anchor, empty, facts, headerBar, refused, small, waiting } from './parts.js';
import { table } from './table.js';

const NO_ITEMS = [];

/** A view whose file is loaded when it is first shown, which keeps the first screen small. `file` is a path below Assets. */
export function onDemand(file, name, wrap = body => body) {
  let view = null;
  return (...names) => {
    if (!view) {
      view = () => wrap(waiting());
      // A browser does not retry a failed import until the page is reloaded.
      const failed = () => wrap(h('p.note', 'This view could not be loaded. Reload the page.'));
      import(`../${file}`).then(module => module[name], () => failed).then(loaded => { view = loaded; draw(); });
    }
    return view(...names);
  };
}

/** Reads a path, and again when the cluster changes. The path is the key for `renew`. */
export const live = (path, query) => need(`${path}?${JSON.stringify(query ?? {})}`, () => get(path, query), { every: 15_000, isLive: true, retries: true });

/** The buttons of the actions that the caller may use on a subject. */
export const buttons = (actions, subject, props) => (actions ?? []).filter(Boolean).map(one => one.button(subject, props));

/** Draws the value of `live` or `need` once it has loaded, and its error. */
export const loaded = (found, view) => [refused(found.error), found.value === undefined ? !found.error && waiting() : view(found.value)];

export const notFound = (kind, noun, name) => ({ title: name, body: isRead(kind) ? empty(`${noun} \`${name}\` was not found.`) : waiting() });

export const NAME_COLUMN = ['Name', item => h('b', item.name)];
export const SCOPE_COLUMN = ['Namespace', item => item.namespace ?? 'all'];
export const CREATED_COLUMN = ['Created', item => when(item.created_at)];

const sourceOf = ({ path, query, items }) => (path ? live(path, query) : { value: items && { items } });
const keyFor = ({ key }) => key ?? (item => item.id ?? keyOf(item));
const textOf = cell => (Array.isArray(cell) ? cell.map(textOf).join(' ') : cell?.tag ? textOf(cell.kids) : String(cell || ''));
const rowButtons = (actions, item) => h('span.tools', buttons(actions, item, { kind: 'quiet', icon: undefined }));

/**
 * A short list inside a page, with a heading.
 *
 * `path` and `query`, or `items`, give the rows. `columns` are `[name, cell(item)]`. `actions` appear beside the `title` and get `subject`;
 * `rowActions` appear in each row. `text` explains the list, and `none` is shown when it is empty.
 */
export function section(description) {
  const { title, label = title, text, columns, actions, subject, rowActions = [], none, test, heading = 'h2' } = description, key = keyFor(description);
  return h('section', { key: label, 'data-test': test },
    (title || text || actions) && headerBar(h('div', title && h(heading, title), text && h('p.dim', prose(text))), buttons(actions, subject)),
    loaded(sourceOf(description), ({ items }) => {
      const hasActions = items.some(item => rowActions.some(one => one.allowed(item)));
      return items.length ? small([...columns.map(([name]) => name), ...hasActions ? [''] : []], items.map(item => ({ key: key(item), 'data-row': key(item),
        cells: [...columns.map(([, cell]) => cell(item)), ...hasActions ? [rowButtons(rowActions, item)] : []] })), label) : empty(none ?? `No ${label.toLowerCase()}.`);
    }));
}

/**
 * A list that fills the page, with a filter and sorting, for any number of rows. Its description is that of `section` with `items`, plus `id`,
 * `href(item)`, `words(item)` and `chips`. A column may have a third part with the options of `table`. A phone shows the first two columns.
 */
export function listPage(description) {
  const { id, title, columns, actions, href, none, items } = description;
  return table({ label: title, ...description, items: items ?? NO_ITEMS, isRead: Boolean(items), keyOf: keyFor(description), tools: buttons(actions),
    words: description.words ?? (item => columns.map(([, cell]) => textOf(cell(item)))), none: none.tag ? none : empty(none),
    columns: columns.map(([name, cell, options], at) => ({ id: `${id}-${at}`, name, width: `minmax(0, ${at ? 1 : 1.5}fr)`, narrow: at < 2 && 'minmax(0, 1fr)',
      by: item => textOf(cell(item)), cell: at === 0 && href ? item => anchor(href(item), cell(item)) : cell, ...options })) });
}

/**
 * The panel of one object, for the `detail` of a view in main.js. `path` and `query`, or `object`, give the object.
 *
 * `head`, `facts` and `body` are functions of the object.
 */
export function detailPage({ title, path, query, object, head, actions, facts: pairs, body }) {
  const { value, error } = path ? live(path, query) : { value: object };
  if (!value || error?.status === 404) return { title, body: h('div.pad', error ? refused(error) : waiting()) };
  return { title, head: head?.(value), tools: buttons(actions, value), body: h('div.pad', refused(error), pairs && facts(pairs(value)), body(value)) };
}
