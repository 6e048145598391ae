// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store

/// Something that took time, as OpenTelemetry knows it.
package struct TraceSpan: Hashable, Sendable {
    /// 32 hexadecimal digits: the same for all that belongs together.
    package var trace: String
    /// 16 of them.
    package var id: String
    package var parent: String?
    package var name: String
    /// Somebody asked for it from outside.
    package var isServer: Bool
    /// Nanoseconds since 1970.
    package var start: Int64
    package var end: Int64
    package var attributes: [String: String]
    /// The attributes that OpenTelemetry defines as integers.
    package var numbers: [String: Int64] = [:]
    /// Why it failed.
    package var failure: String?

    package init(
        trace: String, id: String, parent: String? = nil, name: String, isServer: Bool = false, start: Int64,
        end: Int64, attributes: [String: String] = [:], failure: String? = nil
    ) {
        self.trace = trace
        self.id = id
        self.parent = parent
        self.name = name
        self.isServer = isServer
        self.start = start
        self.end = end
        self.attributes = attributes
        self.failure = failure
    }
}

/// Whose work a request is part of, as its `traceparent` says (W3C Trace Context).
struct TraceParent: Hashable, Sendable {
    var trace: String
    var span: String
    /// Whoever asked records it, too.
    var isSampled: Bool

    /// Nil for what is none.
    init?(_ header: String?) {
        let parts = (header ?? "").parts(between: "-").map(String.init)
        // Only later versions may have further fields.
        guard parts.count >= 4, parts.count == 4 || parts[0] != "00", parts[0] != "ff",
            parts.prefix(4).map(\.utf8.count) == [2, 32, 16, 2],
            parts.prefix(4).joined().utf8.allSatisfy({ "0123456789abcdef".utf8.contains($0) }),
            let trace = Hexadecimal.bytes(parts[1]), let span = Hexadecimal.bytes(parts[2]),
            trace.contains(where: { $0 != 0 }), span.contains(where: { $0 != 0 }),
            let flags = Hexadecimal.bytes(parts[3])?.first
        else { return nil }
        (self.trace, self.span, isSampled) = (parts[1], parts[2], flags & 1 == 1)
    }
}

/// Rollouts that have ended, as traces: one span for the deploy and one for each of its tasks until it ran. Pure.
package enum DeployTrace {
    package static func spans(of rollout: RolloutRow, _ tasks: [TaskRow], nodes: [NodeID: String]) -> [TraceSpan] {
        guard let end = rollout.endedAt else { return [] }
        func id(_ text: String) -> String { number(StableHash.of("\(rollout.id) \(rollout.startedAt) \(text)".utf8)) }
        let trace = id("trace") + id("trace, second half"), root = id("root")
        var deploy = TraceSpan(
            trace: trace, id: root, name: "deploy \(rollout.app.name)", start: nanoseconds(rollout.startedAt),
            end: nanoseconds(end),
            attributes: [
                "hivemind.namespace": rollout.app.namespace, "hivemind.app": rollout.app.name,
                "hivemind.release": "\(rollout.release)", "hivemind.state": rollout.state.rawValue,
            ])
        if rollout.state == .failed || rollout.state == .rolledBack {
            deploy.failure = rollout.reason?.message ?? "the release was rolled back"
        }
        let own = tasks.filter { $0.createdAt >= rollout.startedAt && $0.createdAt <= end }
        return [deploy]
            + own.map { task in
                let replica = task.replica.map { ".\($0)" } ?? ""
                return TraceSpan(
                    trace: trace, id: id(task.id.raw), parent: root, name: "start \(task.service)\(replica)",
                    start: nanoseconds(task.createdAt),
                    end: nanoseconds(max(task.createdAt, task.status.startedAt ?? task.endedAt ?? end)),
                    attributes: [
                        "hivemind.task": task.id.raw, "hivemind.node": nodes[task.node] ?? task.node.raw,
                        "hivemind.release": "\(task.release)", "hivemind.image": task.image,
                    ],
                    failure: task.status.startedAt == nil
                        ? task.status.reason?.message ?? "the task never started" : nil)
            }
    }

    private static func nanoseconds(_ time: Timestamp) -> Int64 { time.milliseconds * 1_000_000 }

    /// 16 hexadecimal digits.
    package static func number(_ value: UInt64) -> String {
        Hexadecimal.text((0..<8).map { UInt8(truncatingIfNeeded: value >> UInt64(56 - 8 * $0)) })
    }
}
