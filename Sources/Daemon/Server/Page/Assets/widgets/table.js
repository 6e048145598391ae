// SPDX-License-Identifier: Apache-2.0
// A list that draws only the rows that are seen, however many there are; made for keys as much as for a mouse.
import { draw, h, icon } from '../base/dom.js';
import { count } from '../base/words.js';
import { anchor, button, chipButton, chipGroup, empty, namespaceTag, waiting } from './parts.js';

/** A phone: what is open of a list covers it. */
export const isNarrow = matchMedia('(max-width: 760px)');
isNarrow.addEventListener('change', draw);
const order = new Intl.Collator('en', { numeric: true }).compare;
const places = new Map();
/** Rows are drawn so many at a time, and as many before and after those that are seen: most steps of scrolling draw nothing. */
const BLOCK = 8;
const CARDS = 48;

const place = id => {
  if (!places.has(id)) places.set(id, { query: '', top: 0, height: 900, active: -1, sort: undefined, down: false, chip: '', cards: CARDS });
  return places.get(id);
};

const textOf = (texts, item, words) => {
  if (!texts.has(item)) texts.set(item, words(item).filter(Boolean).join(' ').toLowerCase());
  return texts.get(item);
};

function pick(here, { items, words, columns, chips = [], stamp }) {
  if (!here.texts || here.stamp !== stamp) Object.assign(here, { texts: new WeakMap(), stamp });
  const memo = [items, stamp, here.query, here.sort, here.down, here.chip];
  if (here.memo?.every((value, at) => value === memo[at])) return here.shown;
  here.memo = memo;
  const parts = here.query.toLowerCase().split(/\s+/).filter(Boolean);
  const fits = chips.find(chip => chip.id === here.chip)?.fits;
  let shown = items.filter(item => (!fits || fits(item)) && parts.every(part => textOf(here.texts, item, words).includes(part)));
  const column = columns.find(one => one.id === here.sort) ?? columns[0];
  const values = new Map(shown.map(item => [item, column.by(item) ?? '']));
  shown = shown.sort((a, b) => {
    const [x, y] = [values.get(a), values.get(b)];
    return (typeof x === 'number' && typeof y === 'number' ? x - y : order(String(x), String(y))) * (here.down ? -1 : 1);
  });
  here.shown = shown;
  return shown;
}

/** Rows are gone through with arrows: Tab does not stop at every link of each. */
const passed = cell => (Array.isArray(cell) ? cell.map(passed) : !cell?.tag ? cell
  : { ...cell, props: cell.tag === 'a' || cell.tag === 'button' ? { ...cell.props, tabindex: '-1' } : cell.props, kids: cell.kids.map(passed) });

const cellOf = ({ cell, by, format = value => value }, item) => (cell ? cell(item) : format(by(item)));

function storedLayout(id) {
  try { return localStorage.getItem(`layout-${id}`) ?? 'list'; } catch { return 'list'; }
}

function layoutChoice(id, here) {
  const choose = layout => {
    here.layout = layout;
    try { localStorage.setItem(`layout-${id}`, layout); } catch { /* The choice lasts until the page is closed. */ }
    draw();
  };
  return chipGroup('Layout', [['list', 'List'], ['cards', 'Cards']].map(([layout, name]) =>
    button(name, { kind: 'chip', 'aria-pressed': String(here.layout === layout), 'data-test': `layout-${layout}`, onclick: () => choose(layout) })));
}

const cards = (here, shown, { id, label, keyOf, href, card }) => h('div.rows.deck', { key: 'cards', tabindex: '-1', 'data-test': `${id}-cards` },
  h('ul.cards', { 'aria-label': label }, shown.slice(0, here.cards).map(item => h('li', { key: keyOf(item), 'data-row': keyOf(item) }, h('a.tile', { href: href(item) }, card(item))))),
  shown.length > here.cards && button(`Show more (${count(shown.length - here.cards)})`, { 'data-test': 'more-cards', onclick: () => { here.cards += 4 * CARDS; draw(); } }),
  shown.length === 0 && noMatch(here));

const noMatch = here => h('p.none', { role: 'status' }, 'Nothing matches the filter. ', h('button.text', { type: 'button', onclick: () => { here.query = ''; here.chip = ''; draw(); } }, 'Show all'));

/** The first column of most tables. It links to the item. */
export const linkColumn = (href, { by = item => item.name, ...rest } = {}) => (
  { id: 'name', name: 'Name', width: 'minmax(140px, 2fr)', narrow: 'minmax(0, 1fr)', by, cell: item => [anchor(href(item), by(item)), namespaceTag(item)], ...rest });

export const USED_BY = { id: 'used', name: 'Used by', width: 'minmax(120px, 2fr)', narrow: 'minmax(0, 1fr)' };

const NO_ITEMS = [];
/** The options of `table` for a list from `need`. */
export const tableItems = ({ value, error }) => ({ items: value?.items ?? NO_ITEMS, isRead: Boolean(value || error) });

/**
 * @param columns `{id, name, width, by(item), cell(item), narrow}`; `narrow` is its width on a phone, without it it is left out there.
 *   Without `cell`, it shows the value of `by`, through `format(value)` if there is one.
 * @param words texts of an item that the filter looks at.
 * @param stamp changes when those texts change although the items do not.
 * @param chips `{id, name, fits(item)}`, each a filter with a count.
 * @param card the content of an item's card. With it, the user chooses between cards and rows.
 */
export function table(options) {
  const { id, label, items, columns, keyOf, href, tools, isRead = true, none } = options;
  const chips = options.chips ? [{ id: '', name: 'All' }, ...options.chips] : [];
  const here = place(id);
  if (here.sort === undefined) {
    here.sort = options.sort ?? columns[0].id;
    here.down = Boolean(options.down);
    here.layout = options.card && storedLayout(id);
  }
  const hasCards = here.layout === 'cards';
  const shown = pick(here, options);
  if (here.counted !== items) {
    here.counted = items;
    here.counts = Object.fromEntries(chips.map(chip => [chip.id, chip.fits ? items.filter(chip.fits).length : items.length]));
  }
  const row = isNarrow.matches ? 56 : 38;
  if (here.active >= shown.length) here.active = shown.length - 1;
  const block = top => Math.floor(top / row / BLOCK);
  const first = Math.max(0, (block(here.top) - 1) * BLOCK), last = Math.min(shown.length, first + Math.ceil(here.height / row) + 3 * BLOCK);
  const seen = columns.filter(column => !isNarrow.matches || column.narrow);
  const grid = { 'grid-template-columns': seen.map(column => (isNarrow.matches ? column.narrow : column.width)).join(' ') };
  const go = item => { location.hash = href(item); };

  const onkeydown = event => {
    if (event.ctrlKey || event.metaKey || event.altKey || event.target !== event.currentTarget) return;
    const page = Math.max(1, Math.floor(here.height / row) - 2);
    const steps = { ArrowDown: 1, j: 1, ArrowUp: -1, k: -1, PageDown: page, PageUp: -page, Home: -Infinity, End: Infinity };
    if (event.key in steps) {
      here.active = Math.max(0, Math.min(shown.length - 1, here.active + steps[event.key]));
      const node = event.currentTarget, top = here.active * row;
      if (top < node.scrollTop) node.scrollTop = top;
      else if (top + row * 2 > node.scrollTop + node.clientHeight) node.scrollTop = top + row * 2 - node.clientHeight;
      here.top = node.scrollTop;
      draw();
    } else if (event.key === 'Enter' && shown[here.active] && href) go(shown[here.active]);
    else return;
    event.preventDefault();
  };

  return h('section.list', { key: id, 'aria-label': label }, h('h1.unseen', label),
    h('div.bar',
      h('label.filter', icon('search'), h('input', { type: 'search', placeholder: `Filter ${label.toLowerCase()}`, 'aria-label': `Filter ${label.toLowerCase()}`,
        'data-search': true, 'data-test': 'filter', spellcheck: 'false', autocomplete: 'off', value: here.query,
        oninput: event => { here.query = event.target.value; here.active = 0; scrollUp(event); draw(); },
        onkeydown: event => {
          if (event.key === 'Enter' && shown.length && href) go(shown[0]);
          else if (event.key === 'ArrowDown') event.target.closest('.list').querySelector('.rows').focus();
          else if (event.key === 'Escape' && here.query) { here.query = ''; event.stopPropagation(); draw(); } else return;
          event.preventDefault();
        } }), h('kbd', '/')),
      chipGroup('Filter by state', chips.map(chip => {
        const size = here.counts[chip.id];
        return (size > 0 || chip.id === here.chip || !chip.fits) && chipButton(chip.id === here.chip, { key: chip.id, onclick: () => { here.chip = chip.id; draw(); } }, chip.name, h('em', count(size)));
      })),
      h('div.tools', here.layout && items.length > 0 && layoutChoice(id, here), tools)),
    !isRead ? waiting() : items.length === 0 ? none ?? empty(`No ${label.toLowerCase()}.`) : hasCards ? cards(here, shown, options) : h('div.rows', {
      role: 'grid', tabindex: '0', 'aria-label': label, 'aria-rowcount': String(shown.length + 1), 'data-test': `${id}-list`, onkeydown,
      'aria-activedescendant': here.active >= first && here.active < last ? `${id}-${here.active}` : undefined,
      onfocus: () => { if (here.active < 0) { here.active = 0; draw(); } },
      onscroll: event => {
        const before = here.top;
        here.top = event.target.scrollTop;
        if (block(before) !== block(here.top)) draw();
      },
      made: node => {
        node.scrollTop = here.top;
        new ResizeObserver(() => { if (node.clientHeight && node.clientHeight !== here.height) { here.height = node.clientHeight; draw(); } }).observe(node);
      },
    },
    h('div.row.head', { role: 'row', style: grid }, seen.map(column => h('div', { role: 'columnheader', class: column.class, key: column.id,
      'aria-sort': here.sort === column.id ? (here.down ? 'descending' : 'ascending') : undefined },
    column.name ? h('button', { type: 'button', onclick: () => {
      here.down = here.sort === column.id && !here.down;
      here.sort = column.id;
      draw();
    } }, column.name) : h('span.unseen', 'Actions')))),
    h('div.space', { role: 'rowgroup', style: { height: `${shown.length * row}px` } }, shown.slice(first, last).map((item, index) => {
      const at = first + index;
      return h('div.row', { key: keyOf(item), id: `${id}-${at}`, role: 'row', 'aria-rowindex': String(at + 2), 'data-row': keyOf(item),
        class: at === here.active ? 'active' : '', style: { ...grid, top: `${at * row}px` },
        onclick: event => {
          if (event.target.closest('a, button') || String(getSelection())) return;
          here.active = at;
          if (href) go(item);
        } },
      seen.map(column => h('div', { role: 'gridcell', key: column.id, class: column.class }, href ? passed(cellOf(column, item)) : cellOf(column, item))));
    })),
    items.length > 0 && shown.length === 0 && noMatch(here)));
}

function scrollUp(event) {
  const rows = event.target.closest('.list').querySelector('.rows');
  if (rows) rows.scrollTop = 0;
}
