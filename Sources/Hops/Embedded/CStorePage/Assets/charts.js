// SPDX-License-Identifier: Apache-2.0
// Draws histograms and the lineage graph.

import { dim, html, number, svg } from "./dom.js";

function shorten(text, length) {
  const characters = [...String(text)];
  return characters.length > length ? characters.slice(0, length - 1).join("") + "…" : String(text);
}

function bar(bin, place) {
  return svg("rect", { class: "bar", rx: 1, ...place }, svg("title", {}, `${bin.value}: ${number(bin.count)}`));
}

/** Ranges of values, from left to right. */
function columns(bins, most, feature) {
  const width = 280 / bins.length;
  const bars = bins.map((bin, index) => {
    const height = bin.count && Math.max(1, (96 * bin.count) / most);
    return bar(bin, { x: index * width, y: 96 - height, width: Math.max(width - 1, 0.5), height });
  });
  const low = svg("text", { y: 111 }, shorten(number(feature.min ?? bins[0].low), 20));
  const high = svg("text", { x: 280, y: 111, "text-anchor": "end" }, shorten(number(feature.max ?? bins.at(-1).high), 20));
  return [114, [...bars, low, high]];
}

/** The most frequent values, from top to bottom. */
function rows(bins, most) {
  const shown = bins.slice(0, 7).flatMap((bin, index) => [
    svg("text", { y: index * 16 + 12 }, shorten(bin.value, 14)),
    bar(bin, { x: 100, y: index * 16 + 2, width: Math.max(1, (120 * bin.count) / most), height: 12 }),
    svg("text", { x: 280, y: index * 16 + 12, "text-anchor": "end" }, number(bin.count)),
  ]);
  return [114, shown];
}

export function histogram(feature) {
  const bins = feature.histogram ?? [];
  const most = Math.max(1, ...bins.map((bin) => bin.count));
  const [height, shapes] = (bins[0]?.low === undefined ? rows : columns)(bins, most, feature);
  const summary = { mean: feature.mean, stddev: feature.stddev, distinct: feature.exactNumDistinctValues, nulls: feature.numNullValues };
  const label = `Histogram of ${feature.featureName}`;
  return html(
    "figure",
    { class: "panel" },
    html("figcaption", {}, feature.featureName, " ", html("small", {}, feature.featureType)),
    bins.length ? svg("svg", { viewBox: `0 0 280 ${height}`, role: "img", "aria-label": label }, shapes) : dim("No histogram."),
    html("small", {}, Object.entries(summary).filter(([, value]) => value !== undefined).map(([name, value]) => `${name} ${number(value)}`).join(" · ")),
  );
}

/** Puts each node one column right of its furthest parent, and near its parents' rows. */
function layout({ nodes, edges }) {
  const places = new Map();
  const parents = new Map(nodes.map((node) => [node.id, []]));
  for (const edge of edges) parents.get(edge.child)?.push(edge.parent);
  const levels = [];
  // A record is always created after its parents, so it has a greater ID.
  for (const node of [...nodes].sort((left, right) => left.id - right.id)) {
    const column = Math.max(-1, ...parents.get(node.id).map((id) => places.get(id)?.column ?? -1)) + 1;
    places.set(node.id, { node, column });
    (levels[column] ??= []).push(places.get(node.id));
  }
  for (const level of levels) {
    for (const place of level) {
      const above = parents.get(place.node.id).map((id) => places.get(id)?.row ?? 0);
      place.row = above.reduce((sum, row) => sum + row, 0) / (above.length || 1);
    }
    let next = 0;
    for (const place of level.sort((left, right) => left.row - right.row)) next = (place.row = Math.max(place.row, next)) + 1;
  }
  return places;
}

/** `addressOf` returns the page of a node, or undefined. */
export function lineageGraph(graph, addressOf) {
  if (graph.nodes.length === 0) return dim("The store is empty.");
  const places = layout(graph);
  const [width, height] = [176, 46];
  const corner = (place) => [16 + place.column * (width + 56), 16 + place.row * (height + 16)];
  const arrows = graph.edges.map(({ parent, child }) => {
    const [[left, top], [x, bottom]] = [parent, child].map((id) => corner(places.get(id)));
    const [start, from, to] = [left + width, top + height / 2, bottom + height / 2];
    return svg("path", { d: `M${start} ${from}C${start + 30} ${from} ${x - 34} ${to} ${x} ${to}m-6-4 6 4-6 4` });
  });
  const boxes = [...places.values()].map((place) => {
    const { node } = place;
    const box = svg(
      "g",
      { transform: `translate(${corner(place)})`, class: node.id === graph.root ? "root" : undefined },
      svg("title", {}, `${node.kind} ${node.name}, version ${node.version}`),
      svg("rect", { width, height, rx: 8 }),
      svg("text", { x: 10, y: 19, class: "name" }, shorten(node.name, 19)),
      svg("text", { x: 10, y: 36 }, `${node.kind} · v${node.version}`),
    );
    return addressOf(node) ? svg("a", { href: addressOf(node) }, box) : box;
  });
  const extent = (axis) => Math.max(...[...places.values()].map((place) => corner(place)[axis])) + 16;
  const size = { width: extent(0) + width, height: extent(1) + height };
  return html("div", { class: "panel" }, svg("svg", { class: "lineage", "aria-label": "Lineage graph", ...size }, arrows, boxes));
}
