// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import Model
package import Store

/// Sends lines of the audit log to one log target, and reports the progress.
package struct AuditSender: Sendable {
    private let desk: LogTargetDesk
    private var open: (sealed: String, client: LogTargetClient)?

    package init(desk: LogTargetDesk) { self.desk = desk }

    /// Counts the lines in `progress`, or sets its error.
    /// - Parameter first: numbers the first line, so that a line which is sent again has the same timestamp.
    /// - Returns: false if the lines have to be sent again later.
    package mutating func send(
        _ lines: [TaskLogLine], first: Int64, to target: LogTargetRow, progress: inout LogTargetProgress
    ) async -> Bool {
        // No app can have this name, so a container cannot forge an entry.
        let app: ObjectKey = ObjectKey(namespace: "hivemind", name: "hivemind.audit")
        var batch: LogBatch = LogBatch()
        batch.add(
            lines, first: first,
            of: LineSource(node: progress.node, task: "audit", app: app, service: app.name, replica: nil))
        do {
            if open?.sealed != target.sealed { open = (target.sealed, try await desk.client(for: target)) }
            let refusal: LogTargetClient.Refusal? = try await open?.client.send(batch)
            progress.sentLines += Int64(max(0, lines.count - (refusal?.lines ?? 0)))
            progress.refusedLines += Int64(refusal?.lines ?? 0)
            progress.sentAt = Clock.now()
            progress.error = refusal?.why
            return true
        } catch {
            progress.error = (error as? LogTargetClient.Away)?.why ?? (error as? Problem)?.detail ?? "\(error)"
            return false
        }
    }

    /// - Parameter oldest: the time of the oldest entry that waits.
    package func report(_ progress: LogTargetProgress, of target: String, oldest: Timestamp?) {
        desk.progress.set(target, progress, oldest: oldest)
    }
}
