// SPDX-License-Identifier: Apache-2.0

/// The endpoints for monitoring tools, at the paths that they expect.
public enum MonitorAPI {
    /// `control_plane` is the link to a fleet hub. Its failure gives `degraded`, but does not affect `/ready`.
    public static let health = Endpoint<NoBody, MonitorHealthView>(
        .get, "/api/health/detailed", access: .read(.status), group: .events,
        summary: "Show the health of this node (monitoring API)")
    public static let features = Endpoint<NoBody, MonitorFeaturesView>(
        .get, "/api/status/features", access: .read(.status), group: .events,
        summary: "Show the available features of this node (monitoring API)")
    /// The test `dns` resolves the fleet hub's name. Without a hub, it fails after three unanswered queries of
    /// containers.
    public static let connectivity = Endpoint<NoBody, MonitorConnectivityView>(
        .get, "/api/status/connectivity", access: .read(.status), group: .events,
        summary: "Show the connectivity of this node (monitoring API)")
    public static let runtime = Endpoint<NoBody, MonitorRuntimeView>(
        .get, "/api/metrics/runtime", access: .read(.metrics), group: .events,
        summary: "Show the metrics of this node (monitoring API)")
    /// Adds the event `metrics` every 10 s, by default only to streams without `kind` or `namespace`.
    public static let events = Endpoint<NoBody, RawBody>(
        .get, "/api/realtime/events", access: .read(.event), group: .events, summary: "Stream events (monitoring API)",
        query: ["after", "kind", "namespace", "metrics"], replyType: "text/event-stream")
    /// Send `{type, payload, id}`; replies come in order as `{type, id, status, payload}`, or with the type `error`.
    /// `command` takes a request as `{method, path, body}`, or a fleet command. `status` returns the health, `log`
    /// takes the parameters of `/v1/logs`, and `event` those of `/v1/timeline`. A page of another origin needs a token.
    /// Prefer `Authorization` to `?token=`, which a proxy may log.
    public static let webSocket = Endpoint<NoBody, NoBody>(
        .get, "/ws", access: .read(.event), group: .events,
        summary: "Receive events and send commands over a WebSocket (monitoring API)",
        query: ["after", "kind", "namespace", "token"], statuses: [101])
    /// Follows by default, after each task's last 10 lines. `label` is a Kubernetes selector on the service's labels,
    /// `app` and `service`.
    public static let logs = Endpoint<NoBody, RawBody>(
        .get, "/api/realtime/logs", access: .read(.task), group: .events,
        summary: "Stream app logs (monitoring API)",
        query: ["target", "task", "label", "follow", "tail", "since", "until", "grep", "previous"],
        replyType: "text/event-stream")
}
