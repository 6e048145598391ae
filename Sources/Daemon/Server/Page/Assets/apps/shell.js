// SPDX-License-Identifier: Apache-2.0
// A shell in a running container. One at a time, and it goes on while its page shows something else.
import { ask, send } from '../base/api.js';
import { draw, h } from '../base/dom.js';
import { Frames, problem } from '../base/session.js';
import { button, note, refused } from '../widgets/parts.js';
import { Terminal } from '../widgets/terminal.js';

const SHELL = ['sh', '-c', 'command -v bash >/dev/null 2>&1 && exec bash; exec sh'];

class Shell {
  constructor(task) {
    this.task = task;
    this.typed = [];
    this.control = new AbortController();
    this.terminal = new Terminal();
    this.run();
  }

  async run() {
    // Its place on the page says how large it is.
    await new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)));
    try {
      await this.terminal.open(bytes => this.type(bytes), (columns, rows) => this.size(columns, rows));
      const { columns, rows } = this.terminal.size;
      const session = await ask('POST', '/v1/sessions', { body: { task: this.task.id, purpose: { run: {
        command: SHELL, terminal: { columns, rows }, has_input: true, environment: { TERM: 'xterm-256color' } } } } });
      this.path = `/v1/sessions/${session.id}`;
      const answer = await send('GET', `${this.path}/output`, { signal: this.control.signal });
      const { size } = this.terminal;
      if (size.columns !== columns || size.rows !== rows) this.size(size.columns, size.rows);
      this.isOpen = true;
      this.push();
      draw();
      const reader = answer.body.getReader(), frames = new Frames();
      for (;;) {
        const { done, value } = await reader.read();
        if (done) break;
        let written;
        for (const [kind, bytes] of frames.take(value)) {
          if (kind === 1 || kind === 2) written = this.terminal.write(bytes);
          else if (kind === 3) this.code = Number(new TextDecoder().decode(bytes));
          else if (kind === 4) this.error = problem(new TextDecoder().decode(bytes));
        }
        await written;
      }
    } catch (error) {
      if (!this.control.signal.aborted) this.error = error;
    }
    this.isOpen = false;
    this.isOver = true;
    draw();
  }

  type(bytes) {
    for (const byte of bytes) this.typed.push(byte);
    this.push();
  }

  /** What is typed goes in order: one request at a time, with all that came meanwhile. */
  async push() {
    if (this.isSending || !this.path || this.isOver) return;
    this.isSending = true;
    try {
      while (this.typed.length && !this.isOver) {
        const { taken } = await ask('POST', `${this.path}/input`, { body: new Uint8Array(this.typed.slice(0, 65_536)), headers: { 'Content-Type': 'application/octet-stream' } });
        this.typed.splice(0, taken);
      }
    } catch { /* The output says how it ended. */ }
    this.isSending = false;
  }

  size(columns, rows) {
    if (this.path && !this.isOver) ask('POST', `${this.path}/resize`, { body: { columns, rows } }).catch(() => { /* The next size is sent, too. */ });
  }

  end() {
    this.control.abort();
    this.terminal.drop();
  }
}

let open;
export const shellOf = app => open && !open.isOver && open.task.app === app.name && open.task.namespace === app.namespace;

export function shellView(app, tasks, wanted) {
  const running = tasks.filter(task => task.state === 'running');
  const isHere = open && open.task.app === app.name && open.task.namespace === app.namespace;
  const name = task => `${task.service === app.name ? app.name : `${app.name}/${task.service}`}.${task.replica ?? task.id.slice(0, 6)}`;
  const start = task => {
    open?.end();
    open = new Shell(task);
    draw();
  };
  const end = () => { open?.end(); open = undefined; draw(); };
  if (!isHere) {
    return h('section.pad', h('p', 'Open a shell in a running replica. It uses bash if the image has it, otherwise sh.'),
      running.length === 0 && note('idle', 'No replica is running.'),
      h('div.choices', running.map(task => button(name(task), { key: task.id, icon: 'shell', kind: task.id === wanted ? 'primary' : '', 'data-test': 'open-shell', onclick: () => start(task) }))));
  }
  const { terminal } = open;
  return h('section.shell', { key: open.task.id, 'aria-label': 'Shell' },
    h('div.bar', h('span', h('b', name(open.task)), h('span.dim', ` on ${open.task.node}`)),
      h('div.tools', open.isOver && button('Reconnect', { kind: 'primary', onclick: () => start(open.task) }), button('Disconnect', { icon: 'close', 'data-test': 'end-shell', onclick: end }))),
    refused(open.error),
    open.isOver && !open.error && note('idle', `The shell exited${open.code === undefined ? '' : ` with code ${open.code}`}.`),
    h('div.host', { key: open.terminal.id ??= Math.random(), 'data-test': 'terminal', island: node => { node.append(terminal.node); },
      made: () => terminal.focus() }));
}
