// SPDX-License-Identifier: Apache-2.0
// Builds elements. Text always becomes a text node, so nothing from the store is parsed as HTML.

function fill(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") node.addEventListener(name, value);
    else if (value !== undefined) node.setAttribute(name, value);
  }
  for (const child of children.flat(2)) if (child !== undefined && child !== null && child !== false) node.append(child);
  return node;
}

export function html(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

export function svg(tag, attributes = {}, ...children) {
  return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

export const address = (...parts) => "#/" + parts.map(encodeURIComponent).join("/");
export const link = (text, ...parts) => html("a", { href: address(...parts) }, text);
export const dim = (text) => html("p", { class: "dim" }, text);
export const time = (text) => text?.replace("T", " ").replace(/(\.\d+)?Z$/, " UTC");

export function number(value) {
  if (typeof value !== "number") return value;
  const size = Math.abs(value);
  if (size >= 1e15 || (size > 0 && size < 1e-4)) return value.toExponential(3);
  return value.toLocaleString("en", size >= 1000 ? { maximumFractionDigits: 1 } : { maximumSignificantDigits: 4 });
}

/** `columns` maps each heading to a function that returns the cell of an item. */
export function table(items, columns, empty = "None.") {
  if (items.length === 0) return dim(empty);
  const cell = (content) => html("td", { title: typeof content === "string" ? content : undefined }, content);
  const head = html("tr", {}, Object.keys(columns).map((name) => html("th", { scope: "col" }, name)));
  const rows = items.map((item) => html("tr", {}, Object.values(columns).map((read) => cell(read(item)))));
  return html("div", { class: "panel" }, html("table", {}, html("thead", {}, head), html("tbody", {}, rows)));
}

export function facts(pairs) {
  const known = Object.entries(pairs).filter(([, value]) => value !== undefined && value !== null && value !== "");
  return html("dl", {}, known.map(([name, value]) => html("div", {}, html("dt", {}, name), html("dd", {}, value))));
}

/** A part of a page that may load slowly, or fail without failing the page. */
export function section(title, content) {
  const body = html("div", { "aria-busy": "true" }, dim("Loading…"));
  Promise.resolve(content)
    .catch((error) => html("p", { class: "error" }, error.message))
    .then((result) => body.replaceWith(result));
  return html("section", {}, html("h2", {}, title), body);
}
