// SPDX-License-Identifier: Apache-2.0
// What containers print: followed, paused, cleared, searched and saved. Colours are kept, everything else a line could do is not.
import { lines as stream, send } from '../base/api.js';
import { draw, h, plain } from '../base/dom.js';
import { inSight, whenAsleep } from '../base/state.js';
import { button, save, tell } from '../widgets/parts.js';

const KEPT = 10_000, CHUNK = 250;
// A sequence that moves the cursor or names a window; SGR, which ends in m, is told apart below.
const SEQUENCE = /\u001b(?:\[([0-?]*)[ -/]*([@-~])|\][^\u0007\u001b]*(?:\u0007|\u001b\\)|[PX^_][^\u001b]*\u001b\\|[ -/]*[0-~])/g;

/** Of the 256 colours the nearest of the 16 that can be read on this page. */
const nearest = (r, g, b) => {
  const top = Math.max(r, g, b), low = Math.min(r, g, b);
  if (top - low < 40) return top > 180 ? 15 : top > 60 ? 8 : 0;
  const cut = (top + low) / 2;
  return (r > cut ? 1 : 0) + (g > cut ? 2 : 0) + (b > cut ? 4 : 0) + (top > 200 ? 8 : 0);
};
const fromPalette = n => {
  if (n < 16) return n;
  if (n > 231) return nearest(...Array(3).fill((n - 232) * 10 + 8));
  const level = value => (value ? value * 40 + 55 : 0);
  return nearest(level(Math.floor((n - 16) / 36)), level(Math.floor((n - 16) / 6) % 6), level((n - 16) % 6));
};

/** Text with its style, as `[text, classes]`. */
export function coloured(text) {
  if (!text.includes('\u001b')) return [[text, '']];
  const parts = [];
  let at = 0, pen = {};
  const style = () => [pen.bold && 'bold', pen.dim && 'faint', pen.italic && 'italic', pen.under && 'under', pen.ink !== undefined && `ink${pen.ink}`,
    pen.ground !== undefined && `ground${pen.ground}`].filter(Boolean).join(' ');
  for (const found of text.matchAll(SEQUENCE)) {
    if (found.index > at) parts.push([text.slice(at, found.index), style()]);
    at = found.index + found[0].length;
    if (found[2] !== 'm') continue;
    const codes = found[1].split(/[;:]/).map(Number);
    for (let i = 0; i < codes.length; i += 1) {
      const code = codes[i];
      if (code === 0) pen = {};
      else if (code === 1) pen.bold = true;
      else if (code === 2) pen.dim = true;
      else if (code === 3) pen.italic = true;
      else if (code === 4) pen.under = true;
      else if (code === 22) pen.bold = pen.dim = false;
      else if (code === 23) pen.italic = false;
      else if (code === 24) pen.under = false;
      else if (code === 39) pen.ink = undefined;
      else if (code === 49) pen.ground = undefined;
      else if (code === 38 || code === 48) {
        const colour = codes[i + 1] === 5 ? fromPalette(codes[i + 2]) : nearest(...codes.slice(i + 2, i + 5));
        i += codes[i + 1] === 5 ? 2 : 4;
        pen[code === 38 ? 'ink' : 'ground'] = colour;
      } else if (code >= 30 && code <= 37) pen.ink = code - 30;
      else if (code >= 90 && code <= 97) pen.ink = code - 82;
      else if (code >= 40 && code <= 47) pen.ground = code - 40;
      else if (code >= 100 && code <= 107) pen.ground = code - 92;
    }
  }
  if (at < text.length) parts.push([text.slice(at), style()]);
  return parts;
}

export const bare = text => (text.includes('\u001b') ? text.replace(SEQUENCE, '') : text);
const clock = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' });

const nameOf = (line, isOfAll) => (!line.app ? line.task.slice(0, 8) : `${isOfAll ? `${line.app}${line.service === line.app ? '.' : '/'}` : ''}${line.service === line.app ? '' : `${line.service}.`}${line.replica ?? line.task.slice(0, 6)}`);

function addText(parent, text, style, tag = 'span') {
  const part = document.createElement(tag);
  if (style) part.className = style;
  part.textContent = plain(text);
  parent.append(part);
}

/** One open log; lives as long as it is shown. */
class Log {
  constructor(source) {
    this.source = source;
    this.lines = [];
    this.waiting = [];
    this.query = '';
    this.isHeld = false;
    this.isAtEnd = true;
    this.seen = new Set();
    this.follow();
  }

  async follow() {
    const { path, query, isOver } = this.source;
    while (!this.isDropped) {
      const link = this.link = new AbortController();
      try {
        await stream(path, { ...query, follow: isOver ? undefined : 'true', ...(this.last ? { since: this.last } : { tail: 1000 }) }, link.signal, parts => {
          if (link.signal.aborted) return;
          this.error = null;
          this.take(parts.filter(Boolean).map(part => JSON.parse(part)));
        });
        if (isOver) break;
      } catch (error) {
        if (this.isDropped) return;
        if (!link.signal.aborted) {
          this.error = error;
          draw();
          if (error.status >= 400 && error.status < 500) break;
        }
      }
      await new Promise(done => setTimeout(done, 1500));
      await inSight();
    }
    this.isDone = true;
    draw();
  }

  take(lines) {
    const fresh = lines.filter(line => {
      // After a new connection the lines of the last moment come again.
      const mark = `${line.at}${line.task}${line.text}`;
      if (line.at === this.last && this.seen.has(mark)) return false;
      if (line.at > (this.last ?? '')) {
        this.last = line.at;
        this.seen.clear();
      }
      this.seen.add(mark);
      return true;
    });
    (this.isHeld ? this.waiting : this.lines).push(...fresh);
    if (this.isHeld) {
      this.waiting.splice(0, this.waiting.length - KEPT);
      draw();
    } else this.append(fresh);
  }

  hold(isHeld) {
    this.isHeld = isHeld;
    if (!isHeld) {
      this.isAtEnd = true;
      this.lines.push(...this.waiting);
      this.append(this.waiting.splice(0));
    }
    draw();
  }

  /** Only in this view. `last` stays, so a new connection does not bring the lines back. */
  clear() {
    this.lines = [];
    this.waiting = [];
    this.isCleared = this.isAtEnd = true;
    this.redraw();
  }

  mount(node) {
    this.node = node;
    node.onscroll = () => {
      const isAtEnd = node.scrollTop + node.clientHeight > node.scrollHeight - 30;
      if (isAtEnd !== this.isAtEnd) { this.isAtEnd = isAtEnd; draw(); }
    };
    this.redraw();
  }

  redraw() {
    this.node.replaceChildren();
    this.append(this.lines);
  }

  search(query) {
    this.query = query;
    this.redraw();
    draw();
  }

  append(lines) {
    if (!this.node) return;
    const width = lines.reduce((most, line) => Math.max(most, line.notice ? 0 : nameOf(line, this.source.isOfAll).length), this.width ?? 1);
    if (width !== this.width) this.node.style.setProperty('--from', `${Math.min(this.width = width, 24)}ch`);
    const needle = this.query.toLowerCase();
    const fits = needle ? lines.filter(line => bare(line.text ?? '').toLowerCase().includes(needle)) : lines;
    for (let at = 0; at < fits.length;) {
      let chunk = this.node.lastElementChild;
      if (!chunk || chunk.childElementCount >= CHUNK) {
        chunk = document.createElement('div');
        this.node.append(chunk);
      }
      const piece = fits.slice(at, at + CHUNK - chunk.childElementCount);
      chunk.append(...piece.map(line => this.row(line, needle)));
      at += piece.length;
    }
    if (this.lines.length > KEPT + CHUNK) {
      this.lines.splice(0, this.lines.length - KEPT);
      while (this.node.childElementCount * CHUNK > KEPT + CHUNK) this.node.firstElementChild.remove();
    }
    this.shown = needle ? this.node.querySelectorAll('p').length : undefined;
    if (this.isAtEnd) this.node.scrollTop = this.node.scrollHeight;
    draw();
  }

  row(line, needle) {
    const row = document.createElement('p');
    if (line.notice) {
      row.className = 'notice';
      addText(row, line.notice);
      return row;
    }
    if (line.stream === 'stderr') row.className = 'err';
    addText(row, clock.format(new Date(line.at)), 'at');
    addText(row, nameOf(line, this.source.isOfAll), 'from');
    const text = document.createElement('span');
    text.className = 'text';
    for (const [piece, style] of coloured(line.text)) {
      let rest = piece;
      const push = (value, tag) => value && addText(text, value, style, tag);
      for (let at; needle && (at = rest.toLowerCase().indexOf(needle)) >= 0; rest = rest.slice(at + needle.length)) {
        push(rest.slice(0, at), 'span');
        push(rest.slice(at, at + needle.length), 'mark');
      }
      push(rest, 'span');
    }
    row.append(text);
    return row;
  }

  async save(name) {
    try {
      const answer = await send('GET', this.source.path, { query: this.source.query });
      const text = (await answer.text()).split('\n').filter(Boolean).map(part => {
        const line = JSON.parse(part);
        return line.notice ? `# ${line.notice}` : `${line.at} ${nameOf(line, this.source.isOfAll)} ${bare(line.text)}`;
      });
      save(new Blob([`${text.join('\n')}\n`], { type: 'text/plain' }), `${name}.log`);
    } catch (error) {
      tell(error.message, { tone: 'bad', hint: error.hint });
    }
  }

  rest() { if (!this.isDone) this.link?.abort(); }

  drop() {
    this.isDropped = true;
    this.link?.abort();
  }
}

let open;
whenAsleep(() => open?.log.rest());

/** @param source `{path, query, isOver, isOfAll}`; another one closes this one. */
export function logView(name, source, ...tools) {
  const key = JSON.stringify(source);
  if (open?.key !== key) {
    open?.log.drop();
    open = { key, log: new Log(source) };
  }
  const { log } = open;
  return h('section.logs', { key, 'aria-label': `Logs of ${name}` },
    h('div.bar', tools,
      h('label.filter', h('input', { type: 'search', placeholder: 'Search logs', 'aria-label': 'Search logs', 'data-search': true, 'data-test': 'log-search',
        value: log.query, oninput: event => log.search(event.target.value) })),
      log.shown !== undefined && h('span.dim', `${log.shown} of ${log.lines.length}`),
      h('div.tools',
        !source.isOver && button(log.isHeld ? `Resume${log.waiting.length ? ` (${log.waiting.length} new)` : ''}` : 'Pause', { icon: log.isHeld ? 'play' : 'pause', 'data-test': 'log-hold', onclick: () => log.hold(!log.isHeld) }),
        button('Clear', { icon: 'delete', title: 'Clear this view. The stored log is kept.', 'data-test': 'log-clear', onclick: () => log.clear() }),
        button('Download', { icon: 'save', 'data-test': 'log-save', onclick: () => log.save(name) }))),
    log.error && h('p.notice', log.error.message),
    h('div.lines', { role: 'log', 'aria-live': 'off', tabindex: '0', 'aria-label': 'Log lines', 'data-test': 'log-lines', island: node => {
      log.mount(node);
      return { drop() { if (open?.log === log) open = undefined; log.drop(); } };
    } }),
    log.lines.length === 0 && h('p.none', log.isCleared ? 'Cleared. Download still saves the whole log.' : log.isDone ? 'No output.' : 'No output yet.'),
    !log.isAtEnd && log.lines.length > 0 && h('button.end', { type: 'button', onclick: () => { log.isAtEnd = true; log.node.scrollTop = log.node.scrollHeight; draw(); } }, 'Jump to latest'));
}

const wanted = { typed: '', grep: '' };

/** What all apps print, or of all that is kept the lines that fit. */
export const allLogs = () => logView('all-apps', { path: '/v1/logs', query: { grep: wanted.grep || undefined }, isOfAll: true },
  h('label.filter', h('input', { type: 'search', placeholder: 'Filter by expression (Enter)', 'aria-label': 'Filter by expression', 'data-test': 'log-grep', value: wanted.typed,
    oninput: event => { wanted.typed = event.target.value; }, onchange: () => { wanted.grep = wanted.typed.trim(); draw(); } })));
