// SPDX-License-Identifier: Apache-2.0
// Reads a project from files that the user has chosen or dropped.
import { pack } from '../base/tar.js';

const TEXT_BYTES_MAX = 1 << 20, ARCHIVE_BYTES_MAX = 1 << 30, ARCHIVE = /\.(tar|tar\.gz|tgz)$/;

/** The top-level `name` of a Compose file, only as a suggestion. */
export const nameIn = text => text?.match(/^\{?name:\s*["']?([\w-]+)/m)?.[1];

function archive(blob, label, name) {
  if (blob.size > ARCHIVE_BYTES_MAX) throw new Error(`\`${label}\` is too large: the limit for a project is 1 GiB.`);
  return { upload: { blob, label, name } };
}

/** `entries` are `[path, File]` pairs whose paths start with the folder's name. */
export async function readFolder(entries) {
  if (!entries.length) throw new Error('The folder is empty.');
  const [folder] = entries[0][0].split('/'), files = entries.map(([path, file]) => [path.slice(folder.length + 1), file]).filter(([path]) => !path.startsWith('.git/'));
  const text = await files.find(([path]) => /^(docker-)?compose\.ya?ml$/.test(path))?.[1].slice(0, TEXT_BYTES_MAX).text();
  return archive(await pack(files), `${folder}/`, nameIn(text) ?? folder);
}

/** The files below a dropped folder. */
export async function filesBelow(entry) {
  if (entry.isFile) return [[entry.fullPath.slice(1), await new Promise((done, fail) => { entry.file(done, fail); })]];
  const reader = entry.createReader(), found = [], next = () => new Promise((done, fail) => { reader.readEntries(done, fail); });
  for (let batch = await next(); batch.length; batch = await next()) found.push(await Promise.all(batch.map(filesBelow)));
  return found.flat(2);
}

/** One Compose file or archive, and its `.env`. */
export async function readFiles(files) {
  const isEnv = file => /(^|\.)env$/.test(file.name), [main, other] = files.filter(file => !isEnv(file)), env = files.find(isEnv);
  const large = files.find(file => file.size > TEXT_BYTES_MAX && !ARCHIVE.test(file.name));
  if (large) throw new Error(`\`${large.name}\` is too large: the limit for a Compose file is 1 MiB.`);
  if (other) throw new Error('Choose one Compose file or archive, optionally with its `.env`. For a project with more files, upload its folder.');
  return { ...env && { env: await env.text() },
    ...main && (ARCHIVE.test(main.name) ? archive(main, main.name, main.name.replace(ARCHIVE, '')) : { text: await main.text(), upload: undefined }) };
}

/** Proxies limit the size of a header. */
const HEADER_BYTES_MAX = 6000;

/** The body and headers of `PUT /v1/apps/{name}/project`. `encode` turns text into base64. */
export async function projectRequest({ upload, text }, env, encode) {
  const isLong = new Blob([env]).size > HEADER_BYTES_MAX;
  if (isLong && upload) throw new Error('The variables are too long. Put them into the `.env` of the project.');
  if (isLong) return { body: await pack([['compose.yaml', new Blob([text])], ['.env', new Blob([env])]]), headers: { 'Content-Type': 'application/x-tar' } };
  return { body: upload?.blob ?? new Blob([text]), headers: { 'Content-Type': upload ? 'application/x-tar' : 'application/yaml', ...env && { 'Hivemind-Env-File': encode(env) } } };
}
