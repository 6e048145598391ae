// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Logging
package import Logs
internal import Model
internal import Replication
internal import ServiceLifecycle
internal import Store
internal import Synchronization

/// Sends the audit log to its log targets while this node is the leader.
///
/// The cursor is stored after the target has the entries. A crash in between repeats them, but never loses one.
package final class AuditShipping: Service {
    private let backend: NodeBackend
    private let desk: LogTargetDesk
    private let running: Mutex<Set<String>> = Mutex<Set<String>>([])

    package init(backend: NodeBackend, desk: LogTargetDesk) {
        self.backend = backend
        self.desk = desk
    }

    private var isLeading: Bool { backend.core.consensus.status.isReady }

    package func run() async throws {
        await Authority.duty("audit shipping").performUntilShutdown {
            await withDiscardingTaskGroup { group in
                while !Task.isCancelled {
                    for name in await self.targets() where self.running.withLock({ $0.insert(name).inserted }) {
                        group.addTask { await self.ship(to: name) }
                    }
                    do { try await Task.sleep(for: .seconds(2)) } catch { return }
                }
            }
        }
    }

    /// Also deletes the cursors of targets that no longer exist.
    private func targets() async -> [String] {
        guard isLeading else { return [] }
        do {
            let (names, cursors): ([String], [(key: String, version: UInt64)]) = try await backend.state.read {
                (try $0.logTargets().filter(\.isForAudit).map(\.name), try $0.versions(AuditCursor.records))
            }
            let stale: [ChangeRecords.Item] = cursors.filter { !names.contains($0.key) }
                .map { AuditCursor.records.delete($0.key, if: .version($0.version)) }
            if !stale.isEmpty { _ = try await backend.write(.changeRecords(ChangeRecords(stale))) }
            return names
        } catch {
            backend.log.debug("cannot read the audit log's targets", metadata: ["error": "\(failureText(error))"])
            return []
        }
    }

    private func ship(to name: String) async {
        var shipment: AuditShipment = AuditShipment(name: name, backend: backend, sender: AuditSender(desk: desk))
        do {
            while isLeading, let pause = try await shipment.step() { try await Task.sleep(for: pause) }
        } catch {
            // The next attempt starts from the stored cursor.
            backend.log.debug("cannot send the audit log", metadata: ["error": "\(failureText(error))"])
        }
        desk.progress.remove(name)
        _ = running.withLock { $0.remove(name) }
    }
}

/// The work for one target.
private struct AuditShipment {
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
            condition = .version(try await backend.write(.changeRecords(ChangeRecords([item]))).index)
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
