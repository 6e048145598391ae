// SPDX-License-Identifier: Apache-2.0
// Reads from the store. The key stays in this tab and is never a cookie, so other sites cannot use it.

export const session = window.sessionStorage;

export class Unauthenticated extends Error {}

async function request(parts, query) {
  const headers = {};
  if (session.getItem("key")) headers.Authorization = `Bearer ${session.getItem("key")}`;
  const project = new URLSearchParams(location.search).get("project");
  const search = new URLSearchParams(project && parts[0] !== "projects" ? { ...query, project } : query);
  const response = await fetch(`v1/${parts.map(encodeURIComponent).join("/")}?${search}`, { headers });
  if (response.ok) return response;
  const error = await response.json().catch(() => ({ message: `the server returned status ${response.status}` }));
  throw new (response.status === 401 ? Unauthenticated : Error)(error.message);
}

export async function get(parts, query = {}) {
  return (await request(parts, query)).json();
}

/** The columns and rows of a result. Numbers keep their digits, because a bigint may not fit into a double. */
export async function getRows(parts, query) {
  const parse = (text) =>
    JSON.parse(text, (_, value, context) => (typeof value === "number" && context ? JSON.rawJSON(context.source) : value));
  const result = parse(await (await request(parts, query)).text());
  if (!result.file) return result;
  const lines = await (await request(["files", result.file.id], {})).text();
  return { columns: result.columns, rows: lines.split("\n").filter(Boolean).map(parse) };
}
