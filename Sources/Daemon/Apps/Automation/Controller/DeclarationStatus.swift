// SPDX-License-Identifier: Apache-2.0
internal import AutomationPlan
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Store

/// The plan together with the steps that failed. Failures are feature records, so that every node can report them.
struct DeclarationStatus: Sendable {
    static let failureKind: String = "declaration_failure"
    private static let retryMilliseconds: Int64 = 60_000

    /// An item has no step while it waits for its retry.
    private(set) var items: [AutomationPlan.Item] = []
    /// The names of failure records whose step is no longer needed.
    private(set) var resolved: [String] = []

    init(_ view: StateView, namespace: String?, now: Timestamp) throws {
        guard try view.meta().level >= .level6 else { return }
        var failures: [String: FeatureRecord] = [:]
        for record in try view.records(Self.failureKind, prefix: namespace.map { "\($0)/" } ?? "") {
            failures[record.name] = record
        }
        for var item in try AutomationPlan.read(view, namespace: namespace).items(now: now) {
            if item.step != nil, let record = failures.removeValue(forKey: try Self.recordName(of: item)) {
                item.view.state = .failed
                item.view.reason = try JSON.decode(Reason.self, from: Data(record.value.utf8))
                if abs(now - record.updatedAt) < Self.retryMilliseconds { item.step = nil }
            }
            items.append(item)
        }
        resolved = failures.keys.sorted()
    }

    static func recordPrefix(of app: ObjectKey) -> String { "\(app.namespace)/\(app.name)/" }

    /// A step with other settings has another name, so a corrected declaration is tried immediately.
    static func recordName(of item: AutomationPlan.Item) throws -> String {
        let content: [UInt8] = Array(item.view.id.description.utf8) + (try JSON.encodeExact(item.step))
        return recordPrefix(of: ObjectKey(namespace: item.view.namespace, name: item.view.app ?? ""))
            + String(StableHash.of(content), radix: 16)
    }
}
