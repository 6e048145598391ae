// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for status, health, diagnosis, disk usage and schemas.
public enum SystemAPI {
    public static let appSchema = Endpoint<NoBody, RawBody>(
        .get, "/v1/schema/app", access: .public, group: .apps, summary: "Get the JSON Schema of an app",
        replyType: "application/schema+json")
    public static let openAPI = Endpoint<NoBody, RawBody>(
        .get, "/v1/openapi.json", access: .read(.status), group: .apps, summary: "Get this OpenAPI document",
        replyType: "application/json")
    /// The kinds are those of `hivemind why`, or `any`.
    public static let why = Endpoint<NoBody, WhyView>(
        .get, "/v1/why/{kind}/{id}", access: .read(.why), group: .apps, summary: "Explain the state of an object")
    /// Do not poll it: it inspects containers and tests the network.
    public static let findings = Endpoint<NoBody, FindingReport>(
        .get, "/v1/findings", access: .read(.why), group: .cluster, summary: "Check the cluster for problems")
    public static let controllerFailures = Endpoint<NoBody, ItemList<ControllerFailure>>(
        .get, "/v1/why/controllers", access: .read(.why), group: .cluster,
        summary: "List the errors of the leader's controllers")
    public static let diskUsage = Endpoint<NoBody, NodesList<NodeDiskView>>(
        .get, "/v1/system/df", access: .read(.disk), group: .images, summary: "Show disk usage")
    public static let prunable = Endpoint<NoBody, NodesList<LeftoverView>>(
        .get, "/v1/system/prune", access: .read(.disk), group: .images, summary: "List unused data",
        query: ["volumes", "build_cache", "all"])
    // Most of the data that a prune removes is images.
    /// Takes items from its GET, and skips those that are in use again.
    public static let prune = Endpoint<PruneRequest, NodesList<LeftoverView>>(
        .post, "/v1/system/prune", access: .write(.disk), group: .images, summary: "Remove unused data")
    public static let status = Endpoint<NoBody, StatusView>(
        .get, "/v1/status", access: .read(.status), group: .cluster, summary: "Show the status of this node")
    // The SQL is sent in a body, but it cannot write.
    /// One `SELECT`, `WITH`, `VALUES` or `EXPLAIN`. Without the permission `secret`, hidden values are placeholders,
    /// and tables cannot have the prefix `main.`.
    public static let query = Endpoint<QueryRequest, QueryView>(
        .post, "/v1/query", access: .read(.query), group: .events, summary: "Query the cluster state with SQL")
    public static let health = Endpoint<NoBody, [String: String]>(
        .get, "/health", access: .public, group: .events, summary: "Check that the daemon is running")
    public static let healthz = Endpoint<NoBody, [String: String]>(
        .get, "/healthz", access: .public, group: .events, summary: "Check that the daemon is running")
    /// Returns 503 until the node accepts requests.
    public static let ready = Endpoint<NoBody, [String: String]>(
        .get, "/ready", access: .public, group: .events, summary: "Check that the daemon is ready for requests")
    public static let version = Endpoint<NoBody, VersionView>(
        .get, "/version", access: .public, group: .events, summary: "Show the version")
}
