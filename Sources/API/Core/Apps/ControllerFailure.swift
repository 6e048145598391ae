// SPDX-License-Identifier: Apache-2.0
public import Model

/// The last error of a controller for one object. The leader keeps it in memory until a run succeeds or its term ends.
public struct ControllerFailure: Hashable, Codable, Sendable {
    public var controller: String
    /// The object's kind, such as `app`, `namespace` or `cluster`.
    public var kind: String
    public var namespace: String?
    public var name: String?
    public var reason: Reason
    /// Failed runs in a row.
    public var count: Int
    /// When the first of them failed.
    public var since: Timestamp

    public init(
        controller: String, kind: String, namespace: String?, name: String?, reason: Reason, count: Int,
        since: Timestamp
    ) {
        self.controller = controller
        self.kind = kind
        self.namespace = namespace
        self.name = name
        self.reason = reason
        self.count = count
        self.since = since
    }

    /// The reason as `why` and `doctor` show it.
    public var explanation: Reason {
        let times = count == 1 ? "" : " \(count) times in a row"
        return Reason(
            reason.code, "controller `\(controller)` failed\(times): \(reason.message)",
            advice: reason.advice ?? "it retries automatically; run `journalctl -u hivemind` on the leader for details")
    }
}
