// SPDX-License-Identifier: Apache-2.0

/// The endpoints for monitoring tools, at the paths that they expect.
public enum MonitorAPI {
    public static let health = Endpoint<NoBody, MonitorHealthView>(
        .get, "/api/health/detailed", access: .read(.status), group: .events,
        summary: "Show the health of this node (monitoring API)")
    public static let features = Endpoint<NoBody, MonitorFeaturesView>(
        .get, "/api/status/features", access: .read(.status), group: .events,
        summary: "Show the available features of this node (monitoring API)")
    public static let connectivity = Endpoint<NoBody, MonitorConnectivityView>(
        .get, "/api/status/connectivity", access: .read(.status), group: .events,
        summary: "Show the connectivity of this node (monitoring API)")
    public static let runtime = Endpoint<NoBody, MonitorRuntimeView>(
        .get, "/api/metrics/runtime", access: .read(.metrics), group: .events,
        summary: "Show the metrics of this node (monitoring API)")
    public static let events = Endpoint<NoBody, RawBody>(
        .get, "/api/realtime/events", access: .read(.event), group: .events, summary: "Stream events (monitoring API)",
        query: ["after", "kind", "namespace", "metrics"], replyType: "text/event-stream")
    public static let webSocket = Endpoint<NoBody, NoBody>(
        .get, "/ws", access: .read(.event), group: .events,
        summary: "Receive events and send commands over a WebSocket (monitoring API)",
        query: ["after", "kind", "namespace", "token"], statuses: [101])
    public static let logs = Endpoint<NoBody, RawBody>(
        .get, "/api/realtime/logs", access: .read(.task), group: .events,
        summary: "Stream app logs (monitoring API)",
        query: ["target", "task", "label", "follow", "tail", "since", "until", "grep", "previous"],
        replyType: "text/event-stream")
}
