// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AutomationPlan
package import Backend
package import Control
internal import DaemonSupport
package import FeatureAPI
internal import Logging
package import Model
package import Replication
package import Store
internal import Synchronization

/// Creates, updates and removes declared objects.
package final class DeclarationController: Controller {
    package enum Key: Hashable, Sendable {
        /// Plans the steps. The apps of a namespace are planned together, because two may declare the same object.
        case namespace(String)
        /// Performs the planned step of one object.
        case object(DeclarationID)
    }

    package struct Memory: Sendable {
        fileprivate var nextPlanAt: ContinuousClock.Instant?
    }

    private struct PlannedStep: Sendable {
        var step: AutomationPlan.Step
        var record: ObjectPart
        var plannedAt: ContinuousClock.Instant
    }

    package static let name: String = "declarations"
    /// For each kind in a namespace. An unreachable backup target takes a minute and must not delay other steps.
    private static let concurrentStepsMax: Int = 8
    /// A node that restarts during a deploy, such as the previous leader, must not fail that deploy.
    private static let nodeRestartWait: Duration = .seconds(30)

    private let backend: NodeBackend
    /// The steps that have not ended.
    private let planned: Mutex<[DeclarationID: PlannedStep]> = Mutex([:])
    /// The names of the apps and objects in the last plan of each namespace that has declarations.
    private let watched: Mutex<[String: Set<String>]> = Mutex([:])

    package init(backend: NodeBackend) { self.backend = backend }

    /// A namespace can plan while all its steps hang.
    package var limits: WorkLimits {
        WorkLimits(
            workers: 128, workersPerNamespace: 4 * Self.concurrentStepsMax + 1, deadline: .seconds(300),
            pause: .milliseconds(200), backoff: .seconds(1) ... .seconds(10))
    }

    package func allKeys(in state: StateView) throws -> [Key] {
        let status = try DeclarationStatus(state, namespace: nil, now: Clock.now())
        return Set(status.items.map(\.view.namespace) + status.resolved.map(\.object.namespace)).map(Key.namespace)
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [Key] {
        let watched = watched.withLock { $0 }
        var namespaces = Set(touched.keys(DeclarationStatus.failures).map(\.object.namespace))
        if !watched.isEmpty {
            for key in AutomationPlan.objects(touchedBy: touched)
            where watched[key.namespace]?.contains(key.name) == true {
                namespaces.insert(key.namespace)
            }
        }
        let apps = touched.events.filter { $0.kind == .app }.map { ObjectKey(namespace: $0.namespace, name: $0.name) }
        for app in Set(apps) where !namespaces.contains(app.namespace) {
            if try AutomationPlan.mayDeclare(app, state) { namespaces.insert(app.namespace) }
        }
        return namespaces.map(Key.namespace)
    }

    package func subject(of key: Key) -> ControllerSubject {
        switch key {
        case .namespace(let namespace): .namespace(namespace)
        case .object(let id): ControllerSubject(kind: id.kind.rawValue, id.key)
        }
    }

    package func makeMemory() -> Memory { Memory() }

    package func reconcile(_ key: Key, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        switch key {
        case .namespace(let namespace): return try await plan(namespace, &memory, as: leader)
        case .object(let id):
            guard let work = planned.withLock({ $0[id] }) else { return .done }
            if try await isCurrent(work, of: id) { try await perform(work, on: id, as: leader) }
            planned.withLock { $0[id] = nil }
            backend.controllers.wake(Self.self, .namespace(id.key.namespace))
            return .done
        }
    }

    package func termEnded() async {
        planned.withLock { $0 = [:] }
        watched.withLock { $0 = [:] }
    }

    /// One alert for each app with a failed declaration.
    package func alerts(known: [AlertRow], now: Timestamp) async throws -> [Alert] {
        let rule = AlertRule.declarationFailed.rawValue
        // A new leader may not have planned yet, and must not end an alert for that reason.
        guard watched.withLock({ !$0.isEmpty }) || known.contains(where: { $0.alert.rule == rule && $0.endedAt == nil })
        else { return [] }
        let status = try await backend.state.read { try DeclarationStatus($0, namespace: nil, now: now) }
        var seen: Set<ObjectKey> = []
        return status.items.map(\.view).compactMap { (view: DeclarationView) -> Alert? in
            guard view.state == .failed, let app = view.app, let reason = view.reason,
                seen.insert(ObjectKey(namespace: view.namespace, name: app)).inserted
            else { return nil }
            return Alert(
                rule: rule, kind: "app", namespace: view.namespace, name: app, message: reason.message,
                advice: reason.advice)
        }
    }

    /// Keeps the operation of a deploy running until the app's declarations are written or have failed.
    package static func registerReleaseCheck(with backend: NodeBackend) {
        backend.releaseChecks.register { [state = backend.state, grants = backend.grants] app in
            try await state.read { view in
                guard try AutomationPlan.mayDeclare(app, view) else { return ReleaseStatus() }
                let status = try DeclarationStatus(view, namespace: app.namespace, now: Clock.now())
                let active = status.items.map(\.view).filter { $0.app == app.name && $0.state == .active }
                let paused = try grants.paused(Set(active.map(\.name)), in: app.namespace, view)
                return status.releaseStatus(of: app.name, nodeCount: try view.nodes().count, paused: paused)
            }
        }
    }

    /// Deletes the failure records of an app, so that its steps do not wait for their retry.
    static func retryFailures(of app: ObjectKey, _ backend: NodeBackend) async throws {
        let failures = try await backend.reader.read {
            try $0.keys(DeclarationStatus.failures, prefix: ObjectPart.prefix(app))
        }
        try await forget(failures, backend, as: .duty("declarations"))
    }

    private static func forget(_ records: [ObjectPart], _ backend: NodeBackend, as authority: Authority) async throws {
        guard !records.isEmpty else { return }
        let items: [ChangeRecords.Item] = records.map { DeclarationStatus.failures.delete($0) }
        try await backend.core.propose(.records(items), as: authority, deadline: .seconds(10))
    }

    // MARK: - Planning

    private func plan(_ namespace: String, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        let begun = ContinuousClock.now
        if let next = memory.nextPlanAt, next > begun { return .after(next - begun) }
        // The release of the namespace lists all keys again.
        if try await backend.state.read({ try $0.namespacesHeldByImport() }).contains(namespace) { return .done }
        // Taken before the state is read, so that a step that ends meanwhile is not repeated.
        let busy = planned.withLock { Set($0.keys.filter { $0.key.namespace == namespace }) }
        let status = try await status(of: namespace)
        // A large, busy namespace takes at most a twentieth of a core.
        memory.nextPlanAt = begun + min(.seconds(5), (ContinuousClock.now - begun) * 20)
        let names = Set(status.items.flatMap { [$0.view.app, $0.view.id.key.name].compactMap(\.self) })
        let hasNewNames = watched.withLock { watched in
            defer { watched[namespace] = names.nilIfEmpty }
            return !names.isSubset(of: watched[namespace] ?? [])
        }
        try startSteps(of: status.items, besides: busy)
        try await Self.forget(status.resolved, backend, as: leader)
        // `keys` has ignored the writes to these names since the read.
        if hasNewNames { return .after(.zero) }
        return status.waitMilliseconds.map { .after(.milliseconds($0)) } ?? .done
    }

    private func startSteps(of items: [AutomationPlan.Item], besides running: Set<DeclarationID>) throws {
        var busy = running
        let isRemoving = items.contains { $0.step == .remove }
        for item in items {
            let id = item.view.id
            // Removals go first, because they free the quota for their replacements.
            guard let step = item.step, step == .remove || !isRemoving,
                busy.count(where: { $0.kind == id.kind }) < Self.concurrentStepsMax, busy.insert(id).inserted
            else { continue }
            let work = PlannedStep(step: step, record: try DeclarationStatus.recordKey(of: item), plannedAt: .now)
            planned.withLock { $0[id] = work }
            backend.controllers.wake(Self.self, .object(id))
        }
    }

    private func status(of namespace: String) async throws -> DeclarationStatus {
        try await backend.state.read { try DeclarationStatus($0, namespace: namespace, now: Clock.now()) }
    }

    // MARK: - Steps

    /// A step that has waited for a worker or for a retry may no longer be wanted.
    private func isCurrent(_ work: PlannedStep, of id: DeclarationID) async throws -> Bool {
        if ContinuousClock.now - work.plannedAt < .milliseconds(500) { return true }
        return try await status(of: id.key.namespace).items.contains { $0.view.id == id && $0.step == work.step }
    }

    /// A failed step is stored as the status of its declaration.
    /// - Throws: if the cluster cannot take writes, or the step's node may be restarting.
    private func perform(_ work: PlannedStep, on id: DeclarationID, as leader: Authority) async throws {
        do { try await DeclaredObjects.perform(work.step, on: id, backend) } catch {
            let problem = error as? Problem
            let isRemoval = work.step == .remove
            if Task.isCancelled || problem?.code == .noLeader || problem?.code == .busy { throw error }
            if problem?.cause == .nodeUnreachable, ContinuousClock.now - work.plannedAt < Self.nodeRestartWait {
                throw error
            }
            if isRemoval, problem?.code == .notFound { return }
            let text = "cannot \(isRemoval ? "remove" : "set up") \(id): \(problem?.detail ?? failureText(error))"
            let reason = Reason(.waiting, String(text.prefix(2000)), advice: problem?.advice)
            backend.log.warning("a declaration failed", metadata: ["reason": "\(reason.message)"])
            let change = ChangeRecords([try DeclarationStatus.failures.put(work.record, reason)])
            try await backend.core.propose(.changeRecords(change), as: leader, deadline: .seconds(10))
        }
    }
}
