// SPDX-License-Identifier: Apache-2.0
// Shows the page that the address names, and prompts for a key if the server needs one.

import { get, session, Unauthenticated } from "./api.js";
import { address, dim, html } from "./dom.js";
import { sections } from "./pages.js";

const [main, nav, projects, signOut] = ["main", "nav", "header select", "header button"].map((name) => document.querySelector(name));
let visit = 0;

function signIn() {
  const input = html("input", { type: "password", "aria-label": "API key", required: "", pattern: "\\s*[!-~]+\\s*", size: 40 });
  const submit = (event) => {
    event.preventDefault();
    session.setItem("key", input.value.trim());
    show();
  };
  const wasRejected = session.getItem("key") !== null;
  session.removeItem("key");
  return [
    html("h1", {}, "Sign in"),
    dim("Enter an API key of this store. A read key is enough."),
    html("form", { submit }, input, html("button", {}, "Sign in")),
    wasRejected && html("p", { class: "error", role: "alert" }, "The API key is not valid."),
  ];
}

async function listProjects() {
  const current = new URLSearchParams(location.search).get("project");
  const names = await get(["projects"]);
  // The server lists its own default project first.
  projects.replaceChildren(...names.map((name) => html("option", { selected: name === current ? "" : undefined }, name)));
  projects.parentElement.hidden = names.length < 2;
}

async function content(name, parts) {
  const section = sections.get(name);
  if (!section || (parts.length > 0 && !section.detail)) throw new Error("This page does not exist.");
  if (projects.length === 0) await listProjects();
  if (parts.length > 0) return section.detail(...parts.map(decodeURIComponent));
  return [html("h1", {}, section.title), await section.list()];
}

async function show({ isRefresh = false } = {}) {
  const mine = ++visit;
  const [name = "groups", ...parts] = location.hash.split("/").slice(1).filter(Boolean);
  if (!isRefresh) {
    nav.replaceChildren(...[...sections].map(([key, { title }]) => html("a", { href: address(key), "aria-current": key === name ? "page" : undefined }, title)));
    main.replaceChildren(html("div", { "aria-busy": "true" }, dim("Loading…")));
  }
  let refresh = sections.get(name)?.refreshMilliseconds;
  const page = await content(name, parts).catch((error) => {
    if (!(error instanceof Unauthenticated)) return [html("h1", {}, "Error"), html("p", { class: "error", role: "alert" }, error.message)];
    refresh = undefined;
    return signIn();
  });
  if (mine !== visit) return;
  main.replaceChildren(html("div", {}, page));
  document.title = `${main.querySelector("h1").textContent} · hops`;
  signOut.hidden = session.getItem("key") === null;
  if (!isRefresh) (main.querySelector("input") ?? main).focus({ preventScroll: true });
  if (refresh) setTimeout(() => mine === visit && show({ isRefresh: true }), refresh);
}

projects.addEventListener("change", () => {
  location.href = `?${new URLSearchParams({ project: projects.value })}${location.hash.split("/").slice(0, 2).join("/")}`;
});
signOut.addEventListener("click", () => {
  session.removeItem("key");
  location.reload();
});
window.addEventListener("hashchange", () => show());
show();
