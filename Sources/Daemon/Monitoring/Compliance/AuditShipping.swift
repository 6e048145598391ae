// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import Control
internal import DaemonSupport
internal import FeatureAPI
internal import Logging
package import Logs
internal import Model
package import Replication
package import Store
internal import Synchronization

/// Sends the audit log to its log targets.
///
/// The cursor is stored after the target has the entries. A crash in between repeats them, but never loses one.
package final class AuditShipping: Controller {
    package static let name: String = "audit_shipping"

    private let backend: NodeBackend
    private let desk: LogTargetDesk
    /// The targets whose progress this node reports.
    private let running: Mutex<Set<String>> = Mutex<Set<String>>([])

    package init(backend: NodeBackend, desk: LogTargetDesk) {
        self.backend = backend
        self.desk = desk
    }

    package var limits: WorkLimits {
        WorkLimits(
            workersPerNamespace: 16, deadline: .seconds(300), pause: .zero, backoff: .seconds(2) ... .seconds(16))
    }

    package func allKeys(in state: StateView) throws -> [String] {
        try state.logTargets().filter(\.isForAudit).map(\.name) + state.keys(AuditCursor.records)
    }

    package func keys(for touched: Touched, in state: StateView) -> [String] {
        touched.changes.compactMap { if case .putLogTarget(let row) = $0, row.isForAudit { row.name } else { nil } }
    }

    package func subject(of name: String) -> ControllerSubject { ControllerSubject(kind: "log target", name: name) }
    package func makeMemory() -> AuditShipment? { nil }

    package func reconcile(_ name: String, _ memory: inout AuditShipment?, as leader: Authority) async throws -> NextRun
    {
        var shipment = memory ?? AuditShipment(name: name, backend: backend, sender: AuditSender(desk: desk))
        // After an error, the next run starts from the stored cursor.
        memory = nil
        running.withLock { _ = $0.insert(name) }
        if let pause = try await shipment.step() {
            memory = shipment
            return .after(pause)
        }
        running.withLock { _ = $0.remove(name) }
        desk.progress.remove(name)
        if let version = try await backend.state.read({ try $0.version(AuditCursor.records, name) }) {
            try await backend.write(
                .records([AuditCursor.records.delete(name, if: .version(version))]))
        }
        return .done
    }

    package func termEnded() {
        running.withLock { names in
            for name in names { desk.progress.remove(name) }
            names = []
        }
    }
}

/// The work for one target.
package struct AuditShipment: Sendable {
    let name: String
    let backend: NodeBackend
    var sender: AuditSender
    var cursor: AuditCursor?
    /// The cursor's record must be unchanged, so that a former leader cannot move the cursor back.
    var condition: Precondition = .absent
    var failures: Int = 0

    /// Sends one page.
    /// - Returns: the pause before the next step; nil if the target is gone.
    mutating func step() async throws -> Duration? {
        let target: LogTargetRow? = try await backend.state.read { [name] view in
            try view.logTargets().first { $0.name == name && $0.isForAudit }
        }
        guard let target else { return nil }
        var known: AuditCursor = try await loadCursor(of: target)
        // After the barrier, the state has every repeat that was proposed before `now`.
        let now: Timestamp = Clock.now()
        _ = try await backend.readBarrier(.linearizable)
        let (rows, pruning): ([TimelineRow], AuditPruning?) = try await backend.state.read {
            [at = known.position] view in
            let rows: [TimelineRow] = try view.auditEntries(after: at, limit: AuditCursor.pageSize)
            return (rows, rows.isEmpty ? nil : try view.auditPruning())
        }
        var next: AuditCursor = known
        let entries: [AuditEntry] = next.take(rows, pruning: pruning, namespaces: target.namespaces, now: now)
        if let oldest = entries.first?.at {
            sender.report(known.progress, of: name, oldest: oldest)
            let lines: [TaskLogLine] = try entries.map { TaskLogLine(at: $0.at, stream: .stdout, text: try $0.json()) }
            let isSent: Bool = await sender.send(
                lines, first: known.progress.sentLines, to: target, progress: &next.progress)
            try Task.checkCancellation()
            if let error = next.progress.error, error != known.progress.error {
                backend.log.warning("cannot send the audit log", metadata: ["target": "\(name)", "error": "\(error)"])
            }
            guard isSent else {
                known.progress.error = next.progress.error
                cursor = known
                sender.report(known.progress, of: name, oldest: oldest)
                failures = min(failures + 1, 5)
                return Duration.seconds(1 << (failures - 1))
            }
            failures = 0
            let item: ChangeRecords.Item = try AuditCursor.records.put(name, next, if: condition)
            condition = .version(try await backend.write(.records([item])).index)
        }
        cursor = next
        sender.report(next.progress, of: name, oldest: nil)
        let hasMore: Bool = rows.count == AuditCursor.pageSize && next.position != known.position
        return hasMore ? Duration.zero : Duration.seconds(1)
    }

    private mutating func loadCursor(of target: LogTargetRow) async throws -> AuditCursor {
        if let cursor, cursor.createdAt == target.createdAt { return cursor }
        let record = try await backend.state.read { try $0.get(AuditCursor.records, target.name) }
        condition = .unchanged(record?.version)
        var found: AuditCursor = AuditCursor(createdAt: target.createdAt)
        if let stored = record?.value, stored.createdAt == target.createdAt { found = stored }
        found.progress.node = backend.identity.name
        return found
    }
}
