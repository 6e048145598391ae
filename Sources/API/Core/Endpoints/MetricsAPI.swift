// SPDX-License-Identifier: Apache-2.0

/// The endpoints for metrics.
public enum MetricsAPI {
    public static let range = Endpoint<NoBody, MetricsRangeView>(
        .get, "/v1/metrics/range", access: .read(.task), group: .apps,
        summary: "Query the metrics of the last 30 days", query: ["name", "target", "from", "to", "step"],
        requiredQuery: ["name"])
    public static let prometheus = Endpoint<NoBody, RawBody>(
        .get, "/metrics", access: .read(.metrics), group: .events, summary: "Get metrics in Prometheus format",
        replyType: "text/plain")
}
