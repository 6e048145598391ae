// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import Logging
internal import Model
internal import ModelWeights
internal import Replication
internal import ServiceLifecycle
internal import Store

/// Publishes the `model.*` events and records the last use of weights, while this node leads.
///
/// Events and the status that they report are one conditional write, so a new leader neither repeats nor skips any.
package struct ModelWatcher: Service {
    static let statuses: RecordType<ObjectKey, ModelStatus> = RecordType(
        "model_status", coding: .snakeCase, level: .level6)
    private static let pauseMin: Duration = .milliseconds(100)
    /// Of one write.
    private static let modelsMax: Int = 100

    private let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var seen: UInt64 = 0
            while true {
                var pause: Duration = .seconds(1)
                do {
                    if try await isInCharge() {
                        try await backend.waitForIndex(beyond: seen, limit: .seconds(10))
                        let (index, start): (UInt64, ContinuousClock.Instant) = (backend.appliedIndex, .now)
                        let change: Change? = try await change(since: seen)
                        // With many models, this keeps the watcher below a fifth of a core.
                        pause = min(max(Self.pauseMin, (ContinuousClock.now - start) * 4), .seconds(2))
                        if let change, backend.core.consensus.status.isReady {
                            try await backend.core.propose(change, as: .duty("model events"), deadline: .seconds(5))
                        } else if change == nil {
                            seen = index
                        }
                    }
                } catch {
                    pause = .seconds(1)
                    backend.log.debug("cannot publish model events", metadata: ["error": "\(failureText(error))"])
                }
                do { try await Task.sleep(for: pause) } catch { return }
            }
        }
    }

    private func isInCharge() async throws -> Bool {
        guard backend.core.consensus.status.isReady else { return false }
        return try await backend.state.read { try $0.meta().level >= .level6 }
    }

    /// Nil if the records are up to date.
    private func change(since index: UInt64) async throws -> Change? {
        let found: ([ObjectKey], RecordList<ObjectKey, ModelStatus>, [ChangeRecords.Item])? = try await backend.state
            .read { view in
                let records = try view.list(Self.statuses)
                guard try !records.isEmpty || view.hasWorkloadEvents(after: index) else { return nil }
                return (try view.modelApps(), records, try WeightsUse.changes(in: view))
            }
        guard let (apps, records, uses) = found else { return nil }
        let known = records.byKey
        var (events, items): ([Announcement], [ChangeRecords.Item]) = ([], [])
        for key in Set(apps).union(known.keys).subtracting(records.unreadable.map(\.key)).sorted()
        where items.count < Self.modelsMax {
            let previous: ModelStatus? = known[key]?.value
            let condition: Precondition = .unchanged(known[key]?.version)
            if let status = try await status(of: key, after: previous) {
                guard status != previous else { continue }
                events += status.events(of: key, after: previous)
                items.append(try Self.statuses.put(key, status, if: condition))
            } else if let previous {
                events += previous.deleted.events(of: key, after: previous)
                items.append(Self.statuses.delete(key, if: condition))
            }
        }
        return items.isEmpty && uses.isEmpty ? nil : try Announcement.change(events, with: items + uses)
    }

    /// Nil if the app is gone or serves no model.
    private func status(of key: ObjectKey, after previous: ModelStatus?) async throws -> ModelStatus? {
        let app: AppView
        do { app = try await backend.app(key) } catch let problem as Problem where problem.code == .notFound {
            return nil
        }
        let tasks: ModelStatus.Tasks = try await backend.state.read { view in
            let live: [TaskRow] = try view.tasks(app: key).filter { !$0.status.state.isTerminal }
            let lost: NodeRow? = try view.nodes().first { node in
                node.liveness == .down && live.contains { $0.node == node.id }
            }
            return ModelStatus.Tasks(
                count: live.count,
                obstacle: lost.map { "node `\($0.name)` is down, so its replica may still be running" })
        }
        return ModelStatus(app, tasks: tasks, after: previous)
    }
}
