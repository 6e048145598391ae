// SPDX-License-Identifier: Apache-2.0
// Finds one file in a tar stream while it arrives, and packs files into an archive.

const BLOCK = 512, decoder = new TextDecoder(), encoder = new TextEncoder();
const word = (block, from, length) => decoder.decode(block.subarray(from, from + length)).replace(/\0.*$/s, '');
const clean = path => path.replace(/^(\.?\/)+/, '').replace(/\/$/, '');

/** What a header has no room for: lines of `LENGTH KEY=VALUE`, the length in bytes and counting itself. */
function records(bytes) {
  const found = new Map();
  for (let at = 0; at < bytes.length;) {
    const space = bytes.indexOf(32, at), length = Number(decoder.decode(bytes.subarray(at, space)));
    if (space < 0 || !(length > 0)) break;
    const line = decoder.decode(bytes.subarray(space + 1, at + length - 1)), equals = line.indexOf('=');
    found.set(line.slice(0, equals), line.slice(equals + 1));
    at += length;
  }
  return found;
}

export class Member {
  /** @param keep is handed the content as it comes. */
  constructor(path, keep) {
    Object.assign(this, { path: clean(path), keep, rest: new Uint8Array(), more: new Map(), isDone: false });
  }

  /** True once all of the file was there. */
  take(piece) {
    const bytes = new Uint8Array(this.rest.length + piece.length);
    bytes.set(this.rest);
    bytes.set(piece, this.rest.length);
    let at = 0;
    while (!this.isDone) {
      if (this.left === undefined) {
        if (bytes.length - at < BLOCK) break;
        this.begin(bytes.subarray(at, at + BLOCK));
        at += BLOCK;
      }
      const part = bytes.subarray(at, at + this.left);
      if (this.isWanted) this.keep(part);
      else if (this.head) this.head.push(...part);
      at += part.length;
      this.left -= part.length;
      if (this.left > 0) break;
      this.isDone = this.isWanted;
      if (bytes.length - at < this.padding) break;
      at += this.padding;
      if (this.head) this.more = records(new Uint8Array(this.head));
      this.left = undefined;
    }
    this.rest = bytes.slice(at);
    return this.isDone;
  }

  begin(block) {
    const kind = String.fromCharCode(block[156]), { more } = this, path = clean(more.get('path') ?? word(block, 0, 100));
    this.left = Number(more.get('size') ?? parseInt(word(block, 124, 12), 8)) || 0;
    this.padding = (BLOCK - this.left % BLOCK) % BLOCK;
    this.head = kind === 'x' ? [] : undefined;
    this.more = new Map();
    if (kind === '1' && path === this.path) throw new Error(`This file is a link to \`${clean(more.get('linkpath') ?? word(block, 157, 100))}\`. Download that file instead.`);
    this.isWanted = kind === '0' && path === this.path;
  }
}

function header(kind, size, mode) {
  const block = new Uint8Array(BLOCK), put = (at, text) => block.set(encoder.encode(text), at);
  const octal = (at, length, number) => put(at, number.toString(8).padStart(length - 1, '0'));
  put(0, 'file');
  for (const [at, length, number] of [[100, 8, mode], [108, 8, 0], [116, 8, 0], [124, 12, size], [136, 12, Math.floor(Date.now() / 1000)]]) octal(at, length, number);
  put(148, `        ${kind}`);
  put(257, 'ustar\x0000');
  put(148, `${block.reduce((sum, byte) => sum + byte).toString(8).padStart(6, '0')}\0`);
  return block;
}

/** A tar archive of `[path, Blob]` pairs. A browser hides the modes of files, so scripts and programs become executable. */
export async function pack(files) {
  const parts = [], add = (kind, content, mode) => parts.push(header(kind, content.size, mode), content, new Uint8Array((BLOCK - content.size % BLOCK) % BLOCK));
  for (const [path, content] of files) {
    // The length of a pax record counts its own digits.
    const record = ` path=${path}\n`, rest = encoder.encode(record).length;
    add('x', new Blob([`${rest + `${rest + `${rest}`.length}`.length}${record}`]), 0o644);
    const start = await content.slice(0, 4).text();
    add('0', content, start.startsWith('#!') || start === '\x7fELF' ? 0o755 : 0o644);
  }
  return new Blob([...parts, new Uint8Array(2 * BLOCK)]);
}
