// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FeatureAPI
internal import FoundationEssentials
internal import Idioms
internal import Model
internal import Store

/// How far a log target has the audit log. It is a feature record, so the next leader continues from it.
struct AuditCursor: Hashable, Codable, Sendable {
    /// By the target's name.
    static let records: RecordType<String, AuditCursor> = RecordType(
        "audit_target", coding: .exact, owner: { .logTarget($0) })
    static let pageSize: Int = 500
    /// An entry from a node whose clock is this far ahead does not hold up the others.
    private static let skewMilliseconds: Int64 = 60_000

    /// Identifies the target: another one with the same name starts again.
    var createdAt: Timestamp
    /// The last entry that the target has.
    var position: AuditPosition = AuditPosition()
    /// False while the cursor skips the entries from before the target was added.
    var hasStarted: Bool = false
    /// The number of pruned entries when the cursor last moved.
    var pruned: Int = 0
    var progress: LogTargetProgress = LogTargetProgress(node: "")

    /// Moves past the entries that are ready to be sent, and returns them. Pure.
    /// - Parameters:
    ///   - rows: the entries after `position`.
    ///   - namespaces: empty for the whole log.
    mutating func take(_ rows: [TimelineRow], pruning: AuditPruning?, namespaces: [String], now: Timestamp)
        -> [AuditEntry]
    {
        var entries: [AuditEntry] = []
        if let pruning, pruning.count > pruned {
            if pruning.index > position.index, pruning.through >= createdAt {
                var gap: AuditEntry = AuditEntry(
                    id: "gap-\(pruning.count)", at: now, actor: "cluster", what: "pruned", kind: "audit", name: "")
                gap.detail = "up to \(pruning.count - pruned) entries were pruned before they could be sent"
                entries.append(gap)
                progress.lostLines += Int64(pruning.count - pruned)
            }
            pruned = pruning.count
        }
        for row in rows {
            // A young entry may still count repeats of its request.
            let age: Int64 = now - row.at
            guard age > AuditPosition.finalMilliseconds || age < -Self.skewMilliseconds else { break }
            position = AuditPosition(index: row.index, sub: row.sub)
            hasStarted = hasStarted || row.at >= createdAt
            if hasStarted, namespaces.isEmpty || namespaces.contains(row.namespace) { entries.append(AuditEntry(row)) }
        }
        return entries
    }
}

extension AuditEntry {
    init(_ row: TimelineRow) {
        self.init(
            id: "\(row.index)_\(row.sub)", at: row.at, actor: row.actor ?? "", what: row.what, kind: row.kind,
            name: row.name)
        namespace = row.namespace.nilIfEmpty
        app = row.app
        detail = row.detail
        times = row.times
        address = row.address
    }

    func json() throws -> String { String(utf8: try JSON.encode(self)) }
}
