// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for status, health, diagnosis, disk usage and schemas.
public enum SystemAPI {
    public static let appSchema = Endpoint<NoBody, RawBody>(
        .get, "/v1/schema/app", access: .public, group: .apps, summary: "Show what an app may be, as a JSON Schema",
        replyType: "application/schema+json")
    public static let openAPI = Endpoint<NoBody, RawBody>(
        .get, "/v1/openapi.json", access: .read(.status), group: .apps, summary: "Show this document",
        replyType: "application/json")
    public static let why = Endpoint<NoBody, WhyView>(
        .get, "/v1/why/{kind}/{id}", access: .read(.why), group: .apps, summary: "Say what is in the way")
    public static let diskUsage = Endpoint<NoBody, NodesList<NodeDiskView>>(
        .get, "/v1/system/df", access: .read(.disk), group: .images, summary: "Show what lies on the disks")
    public static let prunable = Endpoint<NoBody, NodesList<LeftoverView>>(
        .get, "/v1/system/prune", access: .read(.disk), group: .images, summary: "List what nobody needs",
        query: ["volumes"])
    // Most of the data that a prune removes is images.
    public static let prune = Endpoint<PruneRequest, NodesList<LeftoverView>>(
        .post, "/v1/system/prune", access: .write(.disk), group: .images, summary: "Remove what nobody needs")
    public static let status = Endpoint<NoBody, StatusView>(
        .get, "/v1/status", access: .read(.status), group: .cluster, summary: "Show how this node is")
    // The SQL is sent in a body, but it cannot write.
    public static let query = Endpoint<QueryRequest, QueryView>(
        .post, "/v1/query", access: .read(.query), group: .events, summary: "Ask the state by SQL")
    public static let health = Endpoint<NoBody, [String: String]>(
        .get, "/health", access: .public, group: .events, summary: "Say that the process runs")
    public static let ready = Endpoint<NoBody, [String: String]>(
        .get, "/ready", access: .public, group: .events, summary: "Say that it takes requests")
    public static let version = Endpoint<NoBody, VersionView>(
        .get, "/version", access: .public, group: .events, summary: "Show the version")
}
