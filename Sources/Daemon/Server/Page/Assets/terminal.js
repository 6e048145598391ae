// SPDX-License-Identifier: Apache-2.0
// A terminal: what programs expect of an xterm, as far as shells, editors, pagers and monitors use it.
// Source: ECMA-48, and "XTerm Control Sequences" for what is private.

const INKS = ['#3b4048', '#f0747c', '#8fce7f', '#e5c07b', '#7cb2f5', '#d490e6', '#62c9d6', '#d5dae3', '#7d8696', '#ff959b', '#aee59f', '#f5d795', '#a3cbff', '#e6b1f3', '#8ee3ee', '#ffffff'];
const palette = n => {
  if (n < 16) return INKS[n];
  if (n > 231) return `rgb(${Array(3).fill((n - 232) * 10 + 8)})`;
  const level = value => (value ? value * 40 + 55 : 0);
  return `rgb(${[level(Math.floor((n - 16) / 36)), level(Math.floor((n - 16) / 6) % 6), level((n - 16) % 6)]})`;
};
/** Lines and corners of the set that `ESC ( 0` chooses. */
const LINES = Object.fromEntries([...'`afgjklmnopqrstuvwxyz{|}~'].map((name, at) => [name, [...'◆▒°±┘┐┌└┼⎺⎻─⎼⎽├┤┴┬│≤≥π≠£·'][at]]));
const isWide = code => code >= 0x1100 && (code <= 0x115f || (code >= 0x2e80 && code <= 0xa4cf) || (code >= 0xac00 && code <= 0xd7a3)
  || (code >= 0xf900 && code <= 0xfaff) || (code >= 0xfe30 && code <= 0xfe6f) || (code >= 0xff00 && code <= 0xff60) || (code >= 0x1f300 && code <= 0x1faff) || (code >= 0x20000 && code <= 0x3fffd));
const isMark = code => (code >= 0x300 && code <= 0x36f) || code === 0x200d || (code >= 0xfe00 && code <= 0xfe0f) || (code >= 0x20d0 && code <= 0x20ff);
/** Marks that turn the text around them have no place in a grid. */
const isTurn = code => (code >= 0x200b && code <= 0x200f) || (code >= 0x202a && code <= 0x202e) || (code >= 0x2060 && code <= 0x206f) || code === 0x61c || code === 0xfeff;

const PLAIN = Object.freeze({});
const BLANK = Object.freeze({ text: ' ', pen: PLAIN });
const PAST = 2000;

const KEYS = { ArrowUp: 'A', ArrowDown: 'B', ArrowRight: 'C', ArrowLeft: 'D', Home: 'H', End: 'F' };
const NUMBERED = { Insert: 2, Delete: 3, PageUp: 5, PageDown: 6, F5: 15, F6: 17, F7: 18, F8: 19, F9: 20, F10: 21, F11: 23, F12: 24 };
const LETTERED = { F1: 'P', F2: 'Q', F3: 'R', F4: 'S' };

export class Terminal {
  /** @param send takes what is typed, as text. @param resized is told columns and rows. */
  constructor(send, resized) {
    this.send = send;
    this.resized = resized;
    this.node = document.createElement('div');
    this.node.className = 'terminal';
    this.screen = document.createElement('div');
    this.screen.className = 'screen';
    this.field = document.createElement('textarea');
    for (const [name, value] of Object.entries({ 'aria-label': 'Terminal. Press Shift+Escape to leave.', autocapitalize: 'off', autocomplete: 'off', autocorrect: 'off', spellcheck: 'false', rows: 1 })) this.field.setAttribute(name, value);
    this.node.append(this.screen, this.field);
    this.columns = 80;
    this.rows = 24;
    this.reset();
    this.listen();
  }

  reset() {
    this.pen = PLAIN;
    this.x = this.y = 0;
    this.top = 0;
    this.bottom = this.rows - 1;
    this.isWrapping = true;
    this.isShown = true;
    this.isApplication = this.isBracketed = this.isInserting = this.isOrigin = this.isLines = this.isOther = false;
    this.pending = '';
    this.saved = null;
    this.tabs = null;
    this.screen.replaceChildren();
    this.grid = Array.from({ length: this.rows }, () => this.newRow());
    this.screen.append(...this.grid.map(row => row.node));
  }

  newRow() {
    const node = document.createElement('div');
    return { cells: this.blanks(this.columns), node, isDirty: true };
  }
  /** Erased cells keep the ground of the pen, as editors rely on. */
  blanks(n) { return Array(n).fill(this.pen?.ground ? { text: ' ', pen: { ground: this.pen.ground } } : BLANK); }

  fit() {
    const probe = document.createElement('span');
    probe.textContent = 'M'.repeat(20);
    this.screen.append(probe);
    const box = probe.getBoundingClientRect();
    probe.remove();
    if (!box.width || !this.node.clientHeight) return;
    const columns = Math.max(20, Math.floor((this.node.clientWidth - 24) / (box.width / 20)));
    const rows = Math.max(4, Math.floor((this.node.clientHeight - 16) / this.lineHeight()));
    if (columns === this.columns && rows === this.rows) return;
    this.resize(columns, rows);
    this.resized(columns, rows);
  }
  lineHeight() { return parseFloat(getComputedStyle(this.screen).lineHeight) || 18; }

  resize(columns, rows) {
    for (const row of [...this.grid, ...(this.main?.grid ?? [])]) {
      row.cells.length = Math.min(row.cells.length, columns);
      while (row.cells.length < columns) row.cells.push(BLANK);
      row.isDirty = true;
    }
    this.columns = columns;
    const fitRows = grid => {
      while (grid.length > rows && grid.length - 1 > this.y) grid.pop().node.remove();
      while (grid.length > rows) { grid.shift(); this.y = Math.max(0, this.y - 1); }
      while (grid.length < rows) {
        const row = this.newRow();
        grid.at(-1).node.after(row.node);
        grid.push(row);
      }
    };
    fitRows(this.grid);
    if (this.main) fitRows(this.main.grid);
    this.rows = rows;
    this.top = 0;
    this.bottom = rows - 1;
    this.x = Math.min(this.x, columns - 1);
    this.y = Math.min(this.y, rows - 1);
    this.show();
  }

  // MARK: What comes from the program

  write(text) {
    text = this.pending + text;
    this.pending = '';
    for (let at = 0; at < text.length;) {
      const code = text.codePointAt(at);
      if (code === 0x1b) {
        const used = this.escape(text, at);
        // The rest of the sequence is on its way; one that never ends is dropped.
        if (used === 0) {
          if (text.length - at < 100_000) this.pending = text.slice(at);
          break;
        }
        at += used;
      } else {
        if (code < 0x20 || code === 0x7f) this.control(code); else this.put(code);
        at += code > 0xffff ? 2 : 1;
      }
    }
    this.show();
  }

  control(code) {
    if (code === 8) this.x = Math.max(0, Math.min(this.x, this.columns - 1) - 1);
    else if (code === 9) this.x = Math.min(this.columns - 1, (Math.floor(this.x / 8) + 1) * 8);
    else if (code >= 10 && code <= 12) this.feed();
    else if (code === 13) this.x = 0;
    else if (code === 14) this.isLines = true;
    else if (code === 15) this.isLines = false;
  }

  put(code) {
    if (isTurn(code) && code !== 0x200d) return;
    let text = String.fromCodePoint(code);
    if (this.isLines && LINES[text]) text = LINES[text];
    const row = () => this.grid[this.y];
    if (isMark(code)) {
      const at = Math.max(0, Math.min(this.x, this.columns) - 1), cell = row().cells[at];
      row().cells[at] = { text: cell.text.slice(0, 12) + text, pen: cell.pen };
      return;
    }
    const width = isWide(code) ? 2 : 1;
    if (this.x + width > this.columns) {
      if (this.isWrapping) { this.x = 0; this.feed(); } else this.x = this.columns - width;
    }
    const { cells } = row();
    if (this.isInserting) { cells.splice(this.x, 0, ...this.blanks(width)); cells.length = this.columns; }
    cells[this.x] = { text, pen: this.pen };
    if (width === 2) cells[this.x + 1] = { text: '', pen: this.pen };
    this.x += width;
    row().isDirty = true;
  }

  feed() { if (this.y === this.bottom) this.scroll(1); else if (this.y < this.rows - 1) this.y += 1; }

  /** Up by so many lines, down when negative; within the region only. */
  scroll(lines, top = this.top) {
    for (let n = Math.min(Math.abs(lines), this.rows); n > 0; n -= 1) {
      const fresh = this.newRow();
      if (lines > 0) {
        const [gone] = this.grid.splice(top, 1);
        this.grid.splice(this.bottom, 0, fresh);
        (this.bottom === top ? gone : this.grid[this.bottom - 1]).node.after(fresh.node);
        // What leaves the whole screen stays above it.
        if (top > 0 || this.isOther) gone.node.remove(); else { this.paint(gone); this.past = (this.past ?? 0) + 1; }
      } else {
        const [gone] = this.grid.splice(this.bottom, 1);
        this.grid.splice(top, 0, fresh);
        (this.grid[top + 1] ?? gone).node.before(fresh.node);
        gone.node.remove();
      }
    }
    while (this.past > PAST && !this.isOther) { this.screen.firstElementChild.remove(); this.past -= 1; }
  }

  /** How long the sequence at `at` is; 0 when its end has yet to come. */
  escape(text, at) {
    const next = text[at + 1];
    if (next === undefined) return 0;
    if (next === '[') {
      const found = /^([<-?]?)([0-9;:]*)([ -/]*)([@-~])/.exec(text.slice(at + 2, at + 200));
      if (found) { this.sequence(found[1], found[2], found[3], found[4]); return found[0].length + 2; }
      return text.length - at < 190 && /^[ -?]*$/.test(text.slice(at + 2)) ? 0 : 2;
    }
    if (']PX^_'.includes(next)) {
      // Titles, clipboards and the like: not for a page.
      const found = /\u0007|\u001b\\/.exec(text.slice(at + 2));
      return found ? found.index + found[0].length + 2 : 0;
    }
    if ('()*+#% '.includes(next)) {
      if (text[at + 2] === undefined) return 0;
      if (next === '(') this.isLines = text[at + 2] === '0';
      return 3;
    }
    if (next === '7') this.save();
    else if (next === '8') this.restore();
    else if (next === 'D') this.feed();
    else if (next === 'E') { this.x = 0; this.feed(); }
    else if (next === 'M') { if (this.y === this.top) this.scroll(-1); else this.y = Math.max(0, this.y - 1); }
    else if (next === 'c') this.reset();
    return 2;
  }

  save() { this.saved = { x: this.x, y: this.y, pen: this.pen, isLines: this.isLines }; }
  restore() { Object.assign(this, this.saved ?? { x: 0, y: 0, pen: PLAIN, isLines: false }); this.move(this.x, this.y); }
  move(x, y) {
    this.x = Math.max(0, Math.min(this.columns - 1, x));
    this.y = Math.max(0, Math.min(this.rows - 1, y));
  }

  erase(row, from, to) {
    row.cells.splice(from, to - from, ...this.blanks(to - from));
    row.isDirty = true;
  }

  sequence(mark, words, between, end) {
    const numbers = words.split(/[;:]/).map(word => (word === '' ? undefined : Math.min(Number(word), 99_999)));
    const first = numbers[0], n = Math.max(1, first ?? 1), row = this.grid[this.y], x = Math.min(this.x, this.columns - 1);
    if (between) { if (between === '!' && end === 'p') { this.pen = PLAIN; this.isShown = this.isWrapping = true; this.top = 0; this.bottom = this.rows - 1; } return; }
    if (mark === '?') { if (end === 'h' || end === 'l') for (const mode of numbers) this.mode(mode, end === 'h'); return; }
    if (mark) { if (mark === '>' && end === 'c') this.send('\u001b[>0;0;0c'); return; }
    switch (end) {
      case 'A': this.move(x, Math.max(this.y >= this.top ? this.top : 0, this.y - n)); break;
      case 'B': case 'e': this.move(x, Math.min(this.y <= this.bottom ? this.bottom : this.rows - 1, this.y + n)); break;
      case 'C': case 'a': this.move(x + n, this.y); break;
      case 'D': this.move(x - n, this.y); break;
      case 'E': this.move(0, this.y + n); break;
      case 'F': this.move(0, this.y - n); break;
      case 'G': case '`': this.move(n - 1, this.y); break;
      case 'd': this.move(x, n - 1 + (this.isOrigin ? this.top : 0)); break;
      case 'H': case 'f': this.move((numbers[1] || 1) - 1, n - 1 + (this.isOrigin ? this.top : 0)); break;
      case 'I': this.move((Math.floor(x / 8) + n) * 8, this.y); break;
      case 'Z': this.move((Math.ceil(x / 8) - n) * 8, this.y); break;
      case 'J':
        if (first === 3) { while (this.past > 0 && !this.isOther) { this.screen.firstElementChild.remove(); this.past -= 1; } break; }
        if (first === 1) this.erase(row, 0, x + 1); else if (first === 2) this.erase(row, 0, this.columns); else this.erase(row, x, this.columns);
        this.grid.forEach((other, y) => { if (first === 2 || (first === 1 ? y < this.y : y > this.y)) this.erase(other, 0, this.columns); });
        break;
      case 'K': this.erase(row, first === 1 || first === 2 ? 0 : x, first === 1 ? x + 1 : this.columns); break;
      case 'X': this.erase(row, x, Math.min(this.columns, x + n)); break;
      case 'P': row.cells.splice(x, n); row.cells.push(...this.blanks(this.columns - row.cells.length)); row.isDirty = true; break;
      case '@': row.cells.splice(x, 0, ...this.blanks(Math.min(n, this.columns))); row.cells.length = this.columns; row.isDirty = true; break;
      case 'L': if (this.y >= this.top && this.y <= this.bottom) this.scroll(-Math.min(n, this.bottom - this.y + 1), this.y); break;
      case 'M': if (this.y >= this.top && this.y <= this.bottom) this.remove(Math.min(n, this.bottom - this.y + 1)); break;
      case 'S': this.scroll(n); break;
      case 'T': this.scroll(-n); break;
      case 'b': { const last = row.cells[Math.max(0, this.x - 1)]?.text; if (last) for (let i = 0; i < Math.min(n, this.columns); i += 1) this.put(last.codePointAt(0)); break; }
      case 'r':
        this.top = Math.min(this.rows - 2, n - 1);
        this.bottom = Math.max(this.top + 1, Math.min(this.rows, numbers[1] || this.rows) - 1);
        this.move(0, this.isOrigin ? this.top : 0);
        break;
      case 's': this.save(); break;
      case 'u': this.restore(); break;
      case 'h': case 'l': if (first === 4) this.isInserting = end === 'h'; break;
      case 'm': this.style(numbers); break;
      case 'n': if (first === 6) this.send(`\u001b[${this.y + 1};${x + 1}R`); else if (first === 5) this.send('\u001b[0n'); break;
      case 'c': this.send('\u001b[?1;2c'); break;
    }
  }

  /** Lines out of the middle leave nothing above the screen. */
  remove(lines) {
    for (; lines > 0; lines -= 1) {
      const [gone] = this.grid.splice(this.y, 1), fresh = this.newRow();
      this.grid.splice(this.bottom, 0, fresh);
      (this.grid[this.bottom - 1] && this.bottom > this.y ? this.grid[this.bottom - 1] : gone).node.after(fresh.node);
      gone.node.remove();
    }
  }

  mode(mode, isOn) {
    if (mode === 1) this.isApplication = isOn;
    else if (mode === 6) this.isOrigin = isOn;
    else if (mode === 7) this.isWrapping = isOn;
    else if (mode === 25) this.isShown = isOn;
    else if (mode === 2004) this.isBracketed = isOn;
    else if (mode === 1048) isOn ? this.save() : this.restore();
    else if ([47, 1047, 1049].includes(mode) && isOn !== this.isOther) {
      if (isOn) {
        if (mode === 1049) this.save();
        this.main = { grid: this.grid, nodes: [...this.screen.children], saved: this.saved, top: this.top, bottom: this.bottom };
        this.isOther = true;
        this.grid = Array.from({ length: this.rows }, () => this.newRow());
        this.screen.replaceChildren(...this.grid.map(row => row.node));
      } else {
        this.isOther = false;
        this.screen.replaceChildren(...this.main.nodes);
        this.grid = this.main.grid;
        // Rows that a resize added are not among the nodes that were kept.
        this.screen.append(...this.grid.map(row => row.node));
        this.saved = this.main.saved;
        this.main = undefined;
        if (mode === 1049) this.restore();
      }
      this.top = 0;
      this.bottom = this.rows - 1;
    }
  }

  style(numbers) {
    let pen = { ...this.pen };
    for (let i = 0; i < numbers.length; i += 1) {
      const code = numbers[i] ?? 0;
      if (code === 0) pen = {};
      else if (code === 1) pen.bold = true;
      else if (code === 2) pen.faint = true;
      else if (code === 3) pen.italic = true;
      else if (code === 4) pen.under = true;
      else if (code === 7) pen.turned = true;
      else if (code === 9) pen.struck = true;
      else if (code === 22) { delete pen.bold; delete pen.faint; }
      else if (code === 23) delete pen.italic;
      else if (code === 24) delete pen.under;
      else if (code === 27) delete pen.turned;
      else if (code === 29) delete pen.struck;
      else if (code === 39) delete pen.ink;
      else if (code === 49) delete pen.ground;
      else if (code === 38 || code === 48) {
        pen[code === 38 ? 'ink' : 'ground'] = numbers[i + 1] === 5 ? palette((numbers[i + 2] ?? 0) & 255) : `rgb(${numbers.slice(i + 2, i + 5).map(n => (n ?? 0) & 255)})`;
        i += numbers[i + 1] === 5 ? 2 : 4;
      } else if (code >= 30 && code <= 37) pen.ink = INKS[code - 30];
      else if (code >= 90 && code <= 97) pen.ink = INKS[code - 82];
      else if (code >= 40 && code <= 47) pen.ground = INKS[code - 40];
      else if (code >= 100 && code <= 107) pen.ground = INKS[code - 92];
    }
    this.pen = Object.keys(pen).length ? Object.freeze(pen) : PLAIN;
  }

  // MARK: What is seen

  show() {
    if (this.isDue) return;
    this.isDue = true;
    requestAnimationFrame(() => {
      this.isDue = false;
      const isAtEnd = this.node.scrollTop + this.node.clientHeight > this.node.scrollHeight - 40;
      if (this.marked) this.marked.isDirty = true;
      this.marked = this.grid[this.y];
      this.marked.isDirty = true;
      this.grid.forEach(row => { if (row.isDirty) this.paint(row, row === this.marked && this.isShown ? Math.min(this.x, this.columns - 1) : -1); });
      if (isAtEnd) this.node.scrollTop = this.node.scrollHeight;
      this.field.style.top = `${this.marked.node.offsetTop}px`;
    });
  }

  paint(row, cursor = -1) {
    row.isDirty = false;
    const runs = [];
    row.cells.forEach((cell, at) => {
      const last = runs.at(-1);
      if (last && last.pen === cell.pen && at !== cursor && !last.isCursor) last.text += cell.text;
      else runs.push({ text: cell.text, pen: cell.pen, isCursor: at === cursor });
    });
    row.node.replaceChildren(...runs.map(({ text, pen, isCursor }) => {
      const part = document.createElement('span');
      part.textContent = text;
      const [ink, ground] = pen.turned ? [pen.ground ?? '#14161a', pen.ink ?? '#d5dae3'] : [pen.ink, pen.ground];
      if (ink) part.style.color = ink;
      if (ground) part.style.background = ground;
      part.className = ['bold', 'faint', 'italic', 'under', 'struck'].filter(name => pen[name]).join(' ') + (isCursor ? ' cursor' : '');
      return part;
    }));
  }

  // MARK: What is typed

  listen() {
    const { field, node } = this;
    node.onmouseup = () => { if (!String(getSelection())) field.focus({ preventScroll: true }); };
    node.onwheel = event => {
      if (!this.isOther) return;
      event.preventDefault();
      this.send((event.deltaY > 0 ? '\u001bOB' : '\u001bOA').repeat(3));
    };
    field.onkeydown = event => this.key(event);
    field.oninput = event => {
      if (event.isComposing) return;
      if (field.value) this.send(field.value.replaceAll('\n', '\r'));
      field.value = '';
    };
    field.addEventListener('compositionend', () => {
      if (field.value) this.send(field.value);
      field.value = '';
    });
    field.onpaste = event => {
      event.preventDefault();
      // Nothing in it may look like the end of the paste.
      const text = event.clipboardData.getData('text').replace(/\r?\n/g, '\r').replaceAll('\u001b', '');
      this.send(this.isBracketed ? `\u001b[200~${text}\u001b[201~` : text);
    };
    this.sight = new ResizeObserver(() => this.fit());
    this.sight.observe(node);
  }

  key(event) {
    const { key, ctrlKey, altKey, shiftKey, metaKey } = event;
    event.stopPropagation();
    if (event.isComposing || metaKey) return;
    if (key === 'Escape' && shiftKey) {
      event.preventDefault();
      this.field.blur();
      this.node.closest('section')?.querySelector('button')?.focus();
      return;
    }
    if (ctrlKey && ((shiftKey && /^[cv]$/i.test(key)) || (key === 'c' && String(getSelection())))) {
      if (/^c$/i.test(key)) { document.execCommand('copy'); event.preventDefault(); }
      return;
    }
    const change = 1 + (shiftKey ? 1 : 0) + (altKey ? 2 : 0) + (ctrlKey ? 4 : 0);
    let text;
    if (KEYS[key]) text = change > 1 ? `\u001b[1;${change}${KEYS[key]}` : `\u001b${this.isApplication ? 'O' : '['}${KEYS[key]}`;
    else if (NUMBERED[key]) text = `\u001b[${NUMBERED[key]}${change > 1 ? `;${change}` : ''}~`;
    else if (LETTERED[key]) text = change > 1 ? `\u001b[1;${change}${LETTERED[key]}` : `\u001bO${LETTERED[key]}`;
    else if (key === 'Enter') text = '\r';
    else if (key === 'Backspace') text = ctrlKey ? '\b' : '\u007f';
    else if (key === 'Tab') text = shiftKey ? '\u001b[Z' : '\t';
    else if (key === 'Escape') text = '\u001b';
    else if (key.length === 1 && ctrlKey && !altKey) {
      const code = key.toUpperCase().charCodeAt(0);
      if (key === ' ') text = '\0'; else if (code >= 0x3f && code < 0x60) text = String.fromCharCode((code - 64) & 0x7f);
    } else if (key.length === 1 && altKey && !ctrlKey) text = `\u001b${key}`;
    if (text === undefined) return;
    event.preventDefault();
    this.send(text);
    this.node.scrollTop = this.node.scrollHeight;
  }

  drop() { this.sight.disconnect(); }
}
