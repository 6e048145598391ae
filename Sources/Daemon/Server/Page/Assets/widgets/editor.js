// SPDX-License-Identifier: Apache-2.0
// The code editor: CodeMirror, with a plain text area until it has loaded.
import { h } from '../base/dom.js';
import { loadLibraries } from '../base/libraries.js';

const MODES = { yaml: 'yaml', json: 'application/json' };
/** Invisible characters, and marks that reverse text, are shown as dots. */
const HIDDEN = /[\u0000-\u001f\u007f-\u009f\u00ad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffc]/; // eslint-disable-line no-control-regex
const MARKS_MAX = 50;

class Editor {
  text = '';
  marks = [];
  attributes = {};
  undoMarks = [];

  constructor(node, { language, rows = 16 }) {
    this.node = node;
    this.area = Object.assign(document.createElement('textarea'), { className: 'area', spellcheck: false, autocapitalize: 'off' });
    this.area.oninput = event => {
      event.stopPropagation();
      this.edited(this.area.value);
    };
    node.style.setProperty('--rows', rows);
    node.append(this.area);
    node.addEventListener('keydown', event => {
      if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      node.closest('form')?.requestSubmit();
    });
    Object.defineProperties(node, {
      value: { get: () => this.text, set: text => this.show(text) },
      focus: { value: () => (this.mirror ?? this.area).focus() },
      select: { value: () => (this.mirror ? this.mirror.execCommand('selectAll') : this.area.select()) },
    });
    // On a touch screen, the browser's own selection and keyboard work better.
    if (matchMedia('(pointer: coarse)').matches) return;
    loadLibraries('codemirror.js', 'codemirror.css').then(() => MODES[language] && loadLibraries(`codemirror-${language}.js`))
      .then(() => this.upgrade(language), () => { /* The text area stays. */ });
  }

  upgrade(language) {
    const { area, node } = this, hadFocus = document.activeElement === area;
    const mirror = this.mirror = window.CodeMirror(node, {
      value: this.text, mode: MODES[language] ?? null, lineNumbers: true, tabSize: 2, specialChars: HIDDEN, inputStyle: 'textarea', dragDrop: false,
      // Tab moves the focus, so that the keyboard can leave the editor.
      extraKeys: { Tab: false, 'Shift-Tab': false, Esc: false },
    });
    mirror.setSelection(mirror.posFromIndex(area.selectionStart), mirror.posFromIndex(area.selectionEnd), { scroll: hadFocus });
    area.remove();
    mirror.getInputField().addEventListener('input', event => event.stopPropagation());
    mirror.on('changes', (_, changes) => { if (changes.some(change => change.origin !== 'setValue')) this.edited(mirror.getValue()); });
    // It cannot measure its lines while it is hidden, as in a folded section.
    this.sight = new ResizeObserver(() => mirror.refresh());
    this.sight.observe(node);
    this.describe(this.attributes);
    this.mark(this.marks);
    if (hadFocus) mirror.focus();
  }

  edited(text) {
    this.text = text;
    this.node.dispatchEvent(new Event('input', { bubbles: true }));
  }

  show(text) {
    if (text === this.text) return;
    this.text = text;
    if (!this.mirror) this.area.value = text;
    else {
      this.mirror.setValue(text);
      this.mirror.clearHistory();
      this.mark(this.marks);
    }
  }

  /** Sets the attributes by which labels and errors refer to the input. */
  describe(attributes) {
    const input = this.mirror?.getInputField() ?? this.area;
    this.attributes = attributes;
    for (const [name, value] of Object.entries(attributes)) {
      if (value && !(this.mirror && name === 'placeholder')) input.setAttribute(name, value); else input.removeAttribute(name);
    }
  }

  /** Shows each message below its line, and scrolls to the first. Lines count from 1. */
  mark(marks) {
    const { mirror } = this;
    this.marks = marks;
    if (!mirror) return;
    for (const undo of this.undoMarks.splice(0)) undo();
    const shown = marks.filter(({ line }) => line >= 1 && line <= mirror.lineCount()).slice(0, MARKS_MAX);
    for (const { line, message } of shown) {
      const note = Object.assign(document.createElement('div'), { className: 'line-note', textContent: message });
      const handle = mirror.addLineClass(line - 1, 'background', 'marked'), widget = mirror.addLineWidget(handle, note, { noHScroll: true });
      this.undoMarks.push(() => {
        widget.clear();
        mirror.removeLineClass(handle, 'background', 'marked');
      });
    }
    if (shown.length) mirror.scrollTo(0, mirror.heightAtLine(shown[0].line - 1, 'local') - 60);
  }

  update({ value, marks = [], attributes }) {
    this.show(value ?? '');
    this.describe(attributes);
    if (JSON.stringify(marks) !== JSON.stringify(this.marks)) this.mark(marks);
  }

  drop() { this.sight?.disconnect(); }
}

/**
 * The editor as a view. `language` is `yaml` or `json`, and `marks` is a list of `{ line, message }`.
 * Other properties, such as `id` and `aria-label`, become attributes of the input. Ctrl+Enter submits the form.
 */
export function editorView({ value, onInput, language, rows, marks, key, 'data-test': test, ...attributes }) {
  const args = { value, marks, attributes };
  return h('div.editor', {
    key: key ?? `editor-${test}`, 'data-test': test, args, oninput: event => onInput?.(event.currentTarget.value),
    island: node => {
      const made = new Editor(node, { language, rows });
      made.update(args);
      return made;
    },
  });
}
