// SPDX-License-Identifier: Apache-2.0
// The terminal of a shell: xterm.js, in the size of its element.
import { loadLibraries } from '../base/libraries.js';

const COLOURS = {
  background: '#14161a', foreground: '#d5dae3', cursor: '#a3acff', selectionBackground: '#a3acff55',
  black: '#3b4048', red: '#f0747c', green: '#8fce7f', yellow: '#e5c07b', blue: '#7cb2f5', magenta: '#d490e6', cyan: '#62c9d6', white: '#d5dae3',
  brightBlack: '#7d8696', brightRed: '#ff959b', brightGreen: '#aee59f', brightYellow: '#f5d795', brightBlue: '#a3cbff', brightMagenta: '#e6b1f3',
  brightCyan: '#8ee3ee', brightWhite: '#ffffff',
};

export class Terminal {
  node = Object.assign(document.createElement('div'), { className: 'console' });

  /**
   * Call it once the element is on the page.
   * @param send takes what is typed, as bytes. @param resized takes the new columns and rows.
   */
  async open(send, resized) {
    await loadLibraries('xterm.js', 'xterm.css', 'xterm-fit.js', 'xterm-canvas.js');
    if (this.isDropped) return;
    const xterm = this.xterm = new window.Terminal({
      theme: COLOURS, fontFamily: getComputedStyle(document.documentElement).getPropertyValue('--mono'), fontSize: 14, lineHeight: 1.15, scrollback: 5000,
      screenReaderMode: true, macOptionIsMeta: true,
      // The output of a container must not open pages.
      linkHandler: { activate() {} },
    });
    const fit = new window.FitAddon.FitAddon();
    xterm.loadAddon(fit);
    // The default renderer adds inline styles, which the content security policy forbids.
    xterm.loadAddon(new window.CanvasAddon.CanvasAddon());
    xterm.open(this.node);
    xterm.textarea.ariaLabel = 'Terminal. Press Shift+Escape to leave.';
    xterm.attachCustomKeyEventHandler(event => this.takes(event));
    // The page's shortcuts must not see these keys.
    this.node.onkeydown = event => event.stopPropagation();
    // In screen reader mode, xterm.js drops text that comes without a key: from dictation or an emoji picker.
    let isKeyDown = false;
    for (const type of ['keydown', 'keyup', 'blur']) xterm.textarea.addEventListener(type, () => { isKeyDown = type === 'keydown'; }, true);
    xterm.textarea.addEventListener('input', ({ inputType, data }) => { if (inputType === 'insertText' && data && !isKeyDown) send(new TextEncoder().encode(data)); });
    xterm.onData(text => send(new TextEncoder().encode(text)));
    xterm.onBinary(text => send(Uint8Array.from(text, byte => byte.charCodeAt(0))));
    fit.fit();
    xterm.onResize(({ cols, rows }) => resized(cols, rows));
    this.sight = new ResizeObserver(() => { if (this.node.clientHeight) fit.fit(); });
    this.sight.observe(this.node);
    this.focus();
  }

  get size() { return { columns: this.xterm.cols, rows: this.xterm.rows }; }

  /** Resolves when the bytes are on the screen, so that a fast program cannot fill the browser's memory. */
  write(bytes) { return new Promise(done => { this.xterm.write(bytes, done); }); }

  focus() { this.xterm?.focus(); }

  /** Whether a key goes to the program. The others leave the terminal, copy or paste. */
  takes(event) {
    const { key, ctrlKey, shiftKey, type } = event;
    if (key === 'Escape' && shiftKey) {
      event.preventDefault();
      this.node.closest('section')?.querySelector('button')?.focus();
      return false;
    }
    const isCopy = ctrlKey && /^c$/i.test(key) && (shiftKey || this.xterm.hasSelection());
    if (isCopy && type === 'keydown') {
      event.preventDefault();
      document.execCommand('copy');
      // The next Ctrl+C interrupts the program.
      this.xterm.clearSelection();
    }
    return !isCopy && !(ctrlKey && shiftKey && /^v$/i.test(key));
  }

  drop() {
    this.isDropped = true;
    this.sight?.disconnect();
    this.xterm?.dispose();
  }
}
