// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AutomationPlan
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Logging
package import Model
internal import Replication
internal import ServiceLifecycle
package import Store
internal import Synchronization

/// Creates, updates and removes declared objects while this node is the leader.
package final class DeclarationController: Service {
    /// For each kind in a namespace. An unreachable backup target takes a minute and must not delay other steps.
    private static let concurrentStepsMax: Int = 8

    private let backend: NodeBackend
    private let running: Mutex<Set<DeclarationID>> = Mutex([])

    package init(backend: NodeBackend) { self.backend = backend }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            await withDiscardingTaskGroup { group in
                while !Task.isCancelled {
                    do { try await self.pass(&group) } catch {
                        guard !Task.isCancelled, !(error is CancellationError) else { return }
                        self.backend.log.warning(
                            "cannot apply the declarations of apps", metadata: ["error": "\(failureText(error))"])
                        try? await Task.sleep(for: .seconds(2))
                    }
                }
            }
        }
    }

    /// One alert for each app with a failed declaration.
    package static func alerts(_ state: StateMachine, now: Timestamp) async throws -> [Alert] {
        let status: DeclarationStatus = try await state.read { try DeclarationStatus($0, namespace: nil, now: now) }
        var seen: Set<ObjectKey> = []
        return status.items.map(\.view).compactMap { (view: DeclarationView) -> Alert? in
            guard let app = view.app, let reason = view.reason,
                seen.insert(ObjectKey(namespace: view.namespace, name: app)).inserted
            else { return nil }
            return Alert(
                rule: AlertRule.declarationFailed.rawValue, kind: "app", namespace: view.namespace, name: app,
                message: reason.message, hint: reason.hint)
        }
    }

    private func pass(_ group: inout DiscardingTaskGroup) async throws {
        let term: UInt64 = backend.core.consensus.status.term
        guard backend.core.consensus.status.isReady else { return try await Task.sleep(for: .seconds(1)) }
        let begun: ContinuousClock.Instant = .now
        let index: UInt64 = await backend.appliedIndex()
        // Taken before the state is read, so that a step that ends meanwhile is not repeated.
        var busy: Set<DeclarationID> = running.withLock { $0 }
        let status: DeclarationStatus = try await backend.state.read {
            try DeclarationStatus($0, namespace: nil, now: Clock.now())
        }
        // In a large, busy cluster the passes take at most a twentieth of a core.
        let pause: Duration = min(.seconds(5), (ContinuousClock.now - begun) * 20)
        // A former leader must not act on its old state.
        if status.items.contains(where: { $0.step != nil }), try await backend.readBarrier(.linearizable) > index,
            !backend.core.consensus.status.isReady
        {
            return
        }
        let removing: Set<String> = Set(status.items.filter { $0.step == .remove }.map(\.view.namespace))
        for item in status.items {
            let id: DeclarationID = item.view.id
            func isPeer(_ other: DeclarationID) -> Bool {
                other.kind == id.kind && other.key.namespace == id.key.namespace
            }
            // Removals go first, because they free the quota for their replacements.
            guard let step = item.step, step == .remove || !removing.contains(id.key.namespace),
                busy.count(where: isPeer) < Self.concurrentStepsMax, busy.insert(id).inserted
            else { continue }
            let record: ObjectPart = try DeclarationStatus.recordKey(of: item)
            running.withLock { _ = $0.insert(id) }
            group.addTask {
                await Authority.leader(term: term).perform { await self.perform(step, on: id, record: record) }
            }
        }
        try await Self.forget(status.resolved, backend)
        try await Task.sleep(for: max(pause, .milliseconds(status.items.isEmpty ? 500 : 200)))
        guard !status.items.contains(where: { [.pending, .removing].contains($0.view.state) }) else { return }
        try await backend.waitForIndex(beyond: index, limit: .seconds(15))
    }

    static func forget(_ records: [ObjectPart], _ backend: NodeBackend) async throws {
        guard !records.isEmpty else { return }
        let items: [ChangeRecords.Item] = records.map { DeclarationStatus.failures.delete($0) }
        try await backend.core.propose(
            .changeRecords(ChangeRecords(items)), as: .duty("declarations"), deadline: .seconds(10))
    }

    private func perform(_ step: AutomationPlan.Step, on id: DeclarationID, record: ObjectPart) async {
        defer { running.withLock { _ = $0.remove(id) } }
        do { try await DeclaredObjects.perform(step, on: id, backend) } catch {
            let problem: Problem? = error as? Problem
            let isRemoval: Bool = step == .remove
            let isTransient: Bool = problem?.code == .noLeader || problem?.code == .busy
            if Task.isCancelled || isTransient || isRemoval && problem?.code == .notFound { return }
            let text: String =
                "cannot \(isRemoval ? "remove" : "set up") \(id): \(problem?.detail ?? failureText(error))"
            await report(Reason(.waiting, String(text.prefix(2000)), hint: problem?.hint), as: record)
        }
    }

    private func report(_ reason: Reason, as record: ObjectPart) async {
        backend.log.warning("a declaration failed", metadata: ["reason": "\(reason.message)"])
        do {
            let change: ChangeRecords = ChangeRecords([try DeclarationStatus.failures.put(record, reason)])
            try await backend.core.propose(.changeRecords(change), as: .duty("declarations"), deadline: .seconds(10))
        } catch {
            // Without the record, nothing else delays the retry.
            try? await Task.sleep(for: .seconds(10))
        }
    }
}
