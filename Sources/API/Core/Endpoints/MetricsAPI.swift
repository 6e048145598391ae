// SPDX-License-Identifier: Apache-2.0

/// The endpoints for metrics.
public enum MetricsAPI {
    /// `name` lists metrics, or is PromQL: `NAME{app="web"}` with `=`, `!=`, `=~` and `!~`, or `sum by (app) (NAME)`
    /// with `sum`, `avg`, `max`, `min` or `count`. `from` and `to` are RFC 3339 or Unix seconds, by default the last
    /// hour. A point is the mean of its `step`, which is rounded to 10 or 60 s.
    public static let range = Endpoint<NoBody, MetricsRangeView>(
        .get, "/v1/metrics/range", access: .read(.task), group: .apps,
        summary: "Query the metrics of the last 30 days", query: ["name", "target", "from", "to", "step"],
        requiredQuery: ["name"])
    public static let prometheus = Endpoint<NoBody, RawBody>(
        .get, "/metrics", access: .read(.metrics), group: .events, summary: "Get metrics in Prometheus format",
        replyType: "text/plain")
}
