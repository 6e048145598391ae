// SPDX-License-Identifier: Apache-2.0
// The pages. Each section has a `list`, and most have a `detail` that receives the rest of the address.

import { get, getRows } from "./api.js";
import { histogram, lineageGraph } from "./charts.js";
import { address, dim, facts, html, link, number, section, table, time } from "./dom.js";

const yes = (flag) => (flag ? "yes" : "");
const versioned = (part, { name, version }) => link(`${name} v${version}`, part, name, version);
const metrics = (model) => Object.entries(model.metrics ?? {});

function heading(item, name = item.name) {
  return [html("h1", {}, name, " ", html("small", {}, `version ${item.version}`)), item.description && html("p", {}, item.description)];
}

function addressOf({ kind, name, version }) {
  // A dataset is named after its view and the view's version.
  if (kind === "training dataset") return address("datasets", ...name.match(/^(.*)_(\d+)$/).slice(1), version);
  const part = { "feature group": "groups", "feature view": "views", model: "models" }[kind];
  return part && address(part, name, version);
}

function lineage(kind, { name, version }) {
  return section("Lineage", get(["lineage"], { kind, name, version }).then((graph) => lineageGraph(graph, addressOf)));
}

async function preview(parts, query) {
  const { columns, rows } = await getRows(parts, query);
  const text = (value) => (typeof value === "string" ? value : value === null ? html("span", { class: "dim" }, "NULL") : JSON.stringify(value));
  return table(rows, Object.fromEntries(columns.map(({ name }) => [name, (row) => text(row[name])])), "No rows.");
}

async function histograms(name, version) {
  const { featureDescriptiveStatistics: features } = await get(["groups", name, "statistics"], { version });
  return html("div", { class: "cards" }, features.map(histogram));
}

function onRequest(label, load) {
  const button = html("button", { click: () => button.replaceWith(...load()) }, label);
  return button;
}

const groups = {
  title: "Feature groups",
  list: async () =>
    table(await get(["groups"]), {
      Name: (group) => link(group.name, "groups", group.name, group.version),
      Version: (group) => group.version,
      Type: (group) => group.type,
      Online: (group) => yes(group.onlineEnabled),
      Features: (group) => group.features.length,
      Rows: (group) => number(group.numRows),
      Description: (group) => group.description,
    }, "No feature groups. Create one with `hops fg create`."),
  async detail(name, version) {
    const group = await get(["groups", name], { version });
    const data = () => [
      section("Statistics", histograms(name, version)),
      section("First rows", preview(["groups", name, "rows"], { version, limit: 10 })),
    ];
    const role = (feature) =>
      [feature.primary && "primary key", feature.partition && "partition key", feature.name === group.eventTime && "event time"].filter(Boolean).join(", ");
    return [
      heading(group),
      facts({
        Type: group.type,
        Rows: number(group.numRows),
        Online: group.onlineEnabled ? "yes" : "no",
        TTL: group.ttlSeconds && `${number(group.ttlSeconds)} s`,
        Embeddings: group.embeddingIndex?.features.map((item) => `${item.name} (${item.dimension}, ${item.similarityFunctionType})`).join(", "),
        Created: time(group.created),
      }),
      section("Features", table(group.features, { Name: (item) => item.name, Type: (item) => item.type, Role: role, Description: (item) => item.description })),
      // Statistics of an external group read its whole source.
      group.type === "external" ? html("p", {}, onRequest("Read statistics and rows from the source", data)) : data(),
      lineage("feature group", group),
    ];
  },
};

function datasetTable(items) {
  return table(items, {
    "Feature view": (item) => versioned("views", item.featureView),
    Dataset: (item) => link(`version ${item.version}`, "datasets", item.featureView.name, item.featureView.version, item.version),
    Format: (item) => item.dataFormat,
    Rows: (item) => number(item.numRows) ?? "not computed",
    Splits: (item) => item.splits.map((split) => split.name).join(", "),
    Created: (item) => time(item.created),
    Description: (item) => item.description,
  }, "No training datasets. Create one with `hops td compute`.");
}

const datasetsOf = ({ name, version }) => get(["views", name, "datasets"], { version });

const views = {
  title: "Feature views",
  list: async () =>
    table(await get(["views"]), {
      Name: (view) => link(view.name, "views", view.name, view.version),
      Version: (view) => view.version,
      Features: (view) => view.features.length,
      Labels: (view) => view.label.join(", "),
      "Feature groups": (view) => view.featureGroups.map((group) => group.name).join(", "),
      Description: (view) => view.description,
    }, "No feature views. Create one with `hops fv create`."),
  async detail(name, version) {
    const view = await get(["views", name], { version });
    return [
      heading(view),
      facts({ Labels: view.label.join(", "), "Request values": view.requestValues?.map((item) => item.name).join(", "), Created: time(view.created) }),
      section("Features", table(view.features, {
        Name: (item) => item.name,
        Type: (item) => item.type,
        "Feature group": (item) => versioned("groups", view.featureGroups[item.source.table]),
        Label: (item) => yes(view.label.includes(item.name)),
        Transformations: (item) => view.transformations.filter((step) => step.features.some((input) => input.name === item.name)).map((step) => step.definition.name).join(", "),
      })),
      section("Training datasets", datasetsOf(view).then(datasetTable)),
      lineage("feature view", view),
    ];
  },
};

const datasets = {
  title: "Training datasets",
  async list() {
    const found = [];
    for (const view of await get(["views"])) found.push(...(await datasetsOf(view)));
    return datasetTable(found);
  },
  async detail(name, viewVersion, version) {
    const dataset = await get(["views", name, "datasets", version], { version: viewVersion });
    return [
      heading(dataset, `Training dataset of ${name}`),
      facts({
        "Feature view": versioned("views", dataset.featureView),
        Format: dataset.dataFormat,
        Rows: number(dataset.numRows) ?? "not computed",
        Seed: dataset.seed,
        Filter: dataset.filter,
        From: time(dataset.startTime),
        Until: time(dataset.endTime),
        Created: time(dataset.created),
      }),
      section("Splits", table(dataset.splits, {
        Name: (split) => split.name,
        Share: (split) => split.share,
        From: (split) => time(split.start),
        Until: (split) => time(split.end),
        Rows: (split) => number(split.numRows),
      })),
      section("Sources", table(dataset.commits, { "Feature group": (item) => versioned("groups", item.featureGroup), Commit: (item) => item.commit })),
      section("Columns", table(dataset.columns, { Name: (item) => item.name, Type: (item) => item.type })),
      lineage("training dataset", dataset),
    ];
  },
};

const models = {
  title: "Models",
  list: async () =>
    table(await get(["models"]), {
      Name: (model) => link(model.name, "models", model.name, model.version),
      Version: (model) => model.version,
      Framework: (model) => model.framework,
      Metrics: (model) => metrics(model).map(([name, value]) => `${name} ${number(value)}`).join(", "),
      Created: (model) => time(model.created),
      Description: (model) => model.description,
    }, "No models. Add one with `hops model register`."),
  async detail(name, version) {
    const model = await get(["models", name], { version });
    const schema = ["inputs", "outputs"].flatMap((side) => (model.modelSchema?.[side] ?? []).map((column) => ({ side, ...column })));
    return [
      heading(model),
      facts({
        Aliases: model.aliases?.join(", "),
        Framework: model.framework,
        "Feature view": model.featureView && versioned("views", model.featureView),
        "Training dataset": model.trainingDatasetVersion,
        Created: time(model.created),
      }),
      section("Metrics", table(metrics(model), { Name: ([name]) => name, Value: ([, value]) => String(value) })),
      section("Schema", table(schema, { Side: (item) => item.side, Name: (item) => item.name, Type: (item) => item.type })),
      section("Files", table(model.files, { Path: (file) => file.path, Bytes: (file) => number(file.size), "SHA-256": (file) => file.sha256 })),
      lineage("model", model),
    ];
  },
};

const jobs = {
  title: "Jobs",
  refreshMilliseconds: 2000,
  async list() {
    const runs = (await get(["jobs"])).sort((left, right) => right.id - left.id);
    const status = (run) => (run.state === "RUNNING" ? run.state : run.finalStatus);
    return table(runs, {
      Name: (run) => run.name,
      Type: (run) => run.type,
      Status: (run) => html("span", { class: status(run) }, status(run).toLowerCase()),
      Progress: (run) => html("progress", { value: run.progress }),
      Started: (run) => time(run.submissionTime),
      Duration: (run) => `${number(run.duration / 1000)} s`,
      Creator: (run) => run.creator,
      Message: (run) => run.message,
    }, "No jobs have run.");
  },
};

const wholeLineage = {
  title: "Lineage",
  list: async () => [dim("Arrows point from a source to what is made from it."), lineageGraph(await get(["lineage"]), addressOf)],
};

export const sections = new Map(Object.entries({ groups, views, datasets, models, jobs, lineage: wholeLineage }));
