// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AutomationPlan
internal import Backend
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Store

/// The plan together with the steps that failed. Failures are feature records, so that every node can report them.
struct DeclarationStatus: Sendable {
    /// Why a declared object cannot be set up, by app and the hash of the step.
    static let failures: RecordType<ObjectPart, Reason> = RecordType(
        "declaration_failure", coding: .snakeCase)
    private static let retryMilliseconds: Int64 = Period.milliseconds(60_000)

    /// An item has no step while it waits for its retry.
    private(set) var items: [AutomationPlan.Item] = []
    /// The keys of failure records whose step is no longer needed.
    private(set) var resolved: [ObjectPart] = []
    /// The time until an item may get a step without any write; nil if there are no items.
    private(set) var waitMilliseconds: Int64?

    init(_ view: StateView, namespace: String?, now: Timestamp) throws {
        var failures = try view.list(Self.failures, in: namespace).byKey
        for var item in try AutomationPlan.read(view, namespace: namespace).items(now: now) {
            // A pending schedule without a step waits until its next run has started.
            var wait: Int64 = item.view.state == .pending && item.step == nil ? 500 : Self.retryMilliseconds
            if item.step != nil, let record = failures.removeValue(forKey: try Self.recordKey(of: item)) {
                item.view.state = .failed
                item.view.reason = record.value
                if abs(now - record.updatedAt) < Self.retryMilliseconds {
                    item.step = nil
                    wait = Self.retryMilliseconds - (now - record.updatedAt)
                }
            }
            waitMilliseconds = min(waitMilliseconds ?? wait, wait)
            items.append(item)
        }
        resolved = failures.keys.sorted { $0.recordName < $1.recordName }
    }

    func releaseStatus(of app: String, nodeCount: Int, paused: [GrantView]) -> ReleaseStatus {
        var status: ReleaseStatus = ReleaseStatus()
        // An object that is being removed no longer names its app.
        for view in items.map(\.view) where view.app == app || view.state == .removing {
            switch view.state {
            case .pending, .removing: status.waitsFor = "\(view.id)"
            case .failed:
                status.failures.append(
                    Reason(
                        .waiting, "a declaration failed: \(view.reason?.message ?? view.id.description)",
                        advice: Hint.joined([view.reason?.advice, "the cluster retries every minute"])))
            case .active where view.kind == .standby && nodeCount < 2:
                status.warnings.append(
                    Reason(
                        .waiting, "\(view.id) has no copy, because there is no other node",
                        hint: "the copy starts when a second node joins; until then, only a backup protects the data"))
            case .active:
                let grant = paused.first {
                    $0.kind == view.kind.rawValue && $0.name == view.name && $0.part == view.part
                }
                if let reason = grant?.reason {
                    status.warnings.append(reason)
                } else {
                    status.notes.append("\(view.id) is active")
                }
            case .waiting:
                if let reason = view.reason {
                    status.warnings.append(reason)
                } else {
                    status.notes.append("\(view.id) starts when a task uses the volume")
                }
            }
        }
        return status
    }

    /// A step with other settings has another key, so a corrected declaration is tried immediately.
    static func recordKey(of item: AutomationPlan.Item) throws -> ObjectPart {
        let content: [UInt8] = Array(item.view.id.description.utf8) + (try JSON.encodeExact(item.step))
        let app = ObjectKey(namespace: item.view.namespace, name: item.view.app ?? "")
        return ObjectPart(app, String(StableHash.of(content), radix: 16))
    }
}
