// SPDX-License-Identifier: Apache-2.0

/// The endpoints for the event stream, the timeline and the audit log.
public enum EventAPI {
    /// `overview=true` adds the frames `overview.*` for the web UI. They have no `id`, and each replaces the last of
    /// its name.
    public static let stream = Endpoint<NoBody, RawBody>(
        .get, "/v1/events", access: .read(.event), group: .events, summary: "Stream events",
        query: ["after", "kind", "namespace", "overview"], replyType: "text/event-stream")
    public static let timeline = Endpoint<NoBody, ItemList<TimelineView>>(
        .get, "/v1/timeline", access: .read(.timeline), group: .events, summary: "List past events",
        query: ["app", "since", "until", "limit"])
    // Only those who manage tokens may see what each token did.
    public static let audit = Endpoint<NoBody, ItemList<TimelineView>>(
        .get, "/v1/audit", access: .read(.token), group: .events, summary: "List audit log entries",
        query: ["app", "since", "until", "limit"])
}
