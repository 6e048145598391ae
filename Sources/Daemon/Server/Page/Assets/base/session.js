// SPDX-License-Identifier: Apache-2.0
// Reads and feeds the sessions that copy files, and shows their progress.
import { attempt, note, refused, save } from '../widgets/parts.js';
import { ask, errorWithAdvice, send } from './api.js';
import { draw, h } from './dom.js';
import { known } from './state.js';
import { bytes } from './words.js';

const PIECE_BYTES = 1 << 20, BATCH_BYTES = 16 << 20;

/** Splits a session's output into frames: a kind, a length in four bytes, and the payload. */
export class Frames {
  bytes = new Uint8Array();
  * take(piece) {
    const all = new Uint8Array(this.bytes.length + piece.length);
    all.set(this.bytes);
    all.set(piece, this.bytes.length);
    let at = 0;
    while (all.length - at >= 5) {
      const length = new DataView(all.buffer).getUint32(at + 1);
      if (all.length - at < 5 + length) break;
      yield [all[at], all.subarray(at + 5, at + 5 + length)];
      at += 5 + length;
    }
    this.bytes = all.slice(at);
  }
}

/** Whether the caller may read and write the data of volumes and databases. */
export const mayCopy = () => !known.me?.without?.some(right => ['exec', 'secret'].includes(right));

async function feed(session, blob, signal, count) {
  for (let at = 0, isLast = false; !isLast;) {
    const body = blob.slice(at, at + PIECE_BYTES), end = at + body.size === blob.size;
    const { taken } = await ask('POST', `/v1/sessions/${session.id}/input`, { body, signal, query: { end }, headers: { 'Content-Type': 'application/octet-stream' } });
    at += taken;
    isLast = at === blob.size;
    count(at);
  }
}

export function problem(text) {
  try {
    const refusal = JSON.parse(text);
    return errorWithAdvice(refusal.detail ?? refusal.title, refusal);
  } catch {
    return new Error(text);
  }
}

/** Passes the output to `take` until it returns true or the session ends. `count` gets the number of bytes of `input` that were sent. */
export async function follow(session, take, { input, count } = {}) {
  const control = new AbortController(), { signal } = control, frames = new Frames(), decoder = new TextDecoder();
  const reader = (await send('GET', `/v1/sessions/${session.id}/output`, { signal })).body.getReader();
  let code, faults = '';
  // A session that has ended rejects further input, and its output has the reason.
  if (input) feed(session, input, signal, count).catch(error => { if (error.status !== 404) control.abort(error); });
  try {
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      for (const [kind, payload] of frames.take(piece.value)) {
        if (kind === 1 && take(payload) === true) return;
        if (kind === 2) faults += decoder.decode(payload);
        if (kind === 3) code = Number(decoder.decode(payload));
        if (kind === 4) throw problem(decoder.decode(payload));
      }
    }
  } finally {
    // The session ends with its reader.
    control.abort();
  }
  if (code !== 0) throw new Error(faults.trim() || 'The session was interrupted.');
}

/** Follows a session that prints its bytes so far, and returns its last line. */
export async function followLines(session, count, input) {
  let rest = '', last;
  const decoder = new TextDecoder();
  await follow(session, payload => {
    const lines = (rest + decoder.decode(payload, { stream: true })).split('\n');
    rest = lines.pop();
    for (const line of lines.filter(Boolean)) if (/^\d+$/.test(line)) count(Number(line)); else last = line;
  }, { input, count });
  return last;
}

/** Saves the pieces that `read(keep)` passes to `keep` as a file. */
export async function download(name, read) {
  let kept = new Blob(), pieces = [], size = 0;
  await read(piece => {
    pieces.push(piece);
    size += piece.length;
    // A browser keeps the content of a blob on disk.
    if (size >= BATCH_BYTES) [kept, pieces, size] = [new Blob([kept, ...pieces]), [], 0];
  });
  // With a text type, a browser would add `.txt` to the name.
  save(new Blob([kept, ...pieces], { type: 'application/octet-stream' }), name);
}

const running = new Map(), failures = new Map();

// The node undoes work whose reader is gone, so closing the tab is safe, but it is rarely intended.
addEventListener('beforeunload', event => { if (running.size) event.preventDefault(); });

/** Runs `work(count)` after its dialog has closed. `progress(key)` shows it. */
export function inBackground(key, label, work, done) {
  running.set(key, `${label}…`);
  failures.delete(key);
  attempt(key, async () => {
    try {
      await work(size => { running.set(key, `${label}, ${bytes(size)} so far…`); draw(); });
    } catch (error) {
      failures.set(key, error);
      throw error;
    } finally {
      running.delete(key);
    }
  }, done);
}

export const isWorking = key => running.has(key);
export const progress = key => [running.has(key) && note('busy', h('p', { role: 'status' }, running.get(key))), refused(failures.get(key))];
