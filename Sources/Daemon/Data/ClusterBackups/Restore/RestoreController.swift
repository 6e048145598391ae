// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
package import Control
internal import DaemonSupport
internal import FeatureAPI
internal import Logging
internal import Model
internal import Orchestrator
package import Replication
package import Store
internal import VolumeData

/// Carries out the steps of `RestorePlan`. The key is the name of a restore. `RestoreCopier` does the long copies.
package struct RestoreController: Controller {
    package static let name: String = "cluster_restore"
    /// For this long, the same command reports the finished restore.
    private static let keptMilliseconds: Int64 = 7 * 86_400_000

    let backend: NodeBackend
    let webRoutes: WebRoutes

    package init(backend: NodeBackend, webRoutes: WebRoutes) {
        self.backend = backend
        self.webRoutes = webRoutes
    }

    package var limits: WorkLimits { WorkLimits(deadline: .seconds(600), backoff: .seconds(1) ... .seconds(10)) }

    package func allKeys(in state: StateView) throws -> [String] { try state.keys(RestoreRecord.records) }

    package func keys(for touched: Touched, in state: StateView) -> [String] {
        Array(Set(touched.keys(RestoreRecord.records) + touched.keys(RestorePart.records).map(StoredRestore.name)))
    }

    package func subject(of key: String) -> ControllerSubject { ControllerSubject(kind: "restore", name: key) }

    package func reconcile(_ name: String, _: inout Void, as leader: Authority) async throws -> NextRun {
        guard let stored = try await backend.state.read({ try StoredRestore(name, $0) }) else { return .done }
        if let end = stored.record.value.finishedAt {
            let left: Int64 = Self.keptMilliseconds - (Clock.now() - end)
            if left > 0 { return .after(.milliseconds(left)) }
            try await ClusterRestores(backend).forget(stored)
            return .done
        }
        var plan: RestorePlan = stored.plan(now: Clock.now())
        plan.facts = try await RestoreFacts(backend: backend, webRoutes: webRoutes, record: plan.record).of(plan.parts)
        plan.nodes = try await backend.state.read { view in
            try view.nodes().filter { $0.liveness == .ready && $0.availability == .active }.map(\.id)
        }
        let policies: Set<ObjectKey> = try await backend.state.read { Set(try $0.egressPolicies().map(\.key)) }
        for change in plan.databaseEgress(among: policies) { try await backend.write(change) }
        // The facts have used a user's request for another attempt.
        for index in plan.parts.indices where plan.parts[index].database?.retries == true {
            if case .restoring = plan.facts[plan.parts[index].id] { plan.parts[index].database?.retries = false }
        }
        var parts: [String: RestorePart] = Dictionary(keepingFirst: plan.parts.map { ($0.id, $0) })
        var record: RestoreRecord = plan.record
        var items: [ChangeRecords.Item] = []
        for step in plan.steps {
            switch step {
            case .record(let part): parts[part.id] = part
            case .transfer(let part, let node):
                parts[part.id] = try await assign(part, preferred: node, term: leader.term)
            case .startDatabase(let part): parts[part.id] = try await attempt(part) { try await startDatabase(part) }
            case .start(let part): parts[part.id] = try await attempt(part) { try await start(part) }
            case .release(let namespaces):
                try await ClusterRestores(backend).releaseImport(record.id, namespaces: namespaces)
                (record.isReleased, record.releasedNamespaces) = (
                    namespaces == nil, record.releasedNamespaces + (namespaces ?? [])
                )
            case .adopt: items += try await adopt(&record, stored)
            case .finish:
                record.finishedAt = Clock.now()
                items.append(StoredTarget.records.delete(record.sourceKey))
            }
        }
        for old in stored.parts {
            if let part = parts[old.value.id], part != old.value { items.append(try old.replaced(by: part)) }
        }
        if record != stored.record.value {
            let sealed: String? = record.finishedAt == nil ? stored.record.sealed : nil
            items.append(try RestoreRecord.records.put(name, record, sealed: sealed, over: stored.record))
        }
        guard !items.isEmpty else { return .after(plan.state == .running ? .milliseconds(500) : .seconds(3)) }
        do { try await backend.write(.records(items)) } catch
            where error.hasCode(.preconditionFailed)
        {
            // A user has resumed the restore meanwhile. Every step is safe to repeat.
        }
        return .after(.zero)
    }

    private func assign(_ part: RestorePart, preferred: NodeID?, term: UInt64?) async throws -> RestorePart {
        var next: RestorePart = part.with(.running, nil, at: Clock.now())
        next.term = term
        if let id = part.directory?.node { next.item.node = try await backend.state.read { try $0.node(id)?.name } }
        guard let volume = part.volume else { return next }
        let node: NodeRow? = try await backend.state.read { view in
            try volume.pinnedNode.flatMap(view.node)
                ?? VolumeRecovery.target(for: part.key, preferred: preferred, in: view, now: Clock.now())
        }
        (next.node, next.item.node) = (node?.id, node?.name)
        return next
    }

    /// A rejection, such as that of a quota, fails only this part.
    private func attempt(_ part: RestorePart, _ body: () async throws -> RestorePart) async throws -> RestorePart {
        do { return try await body() } catch let problem as Problem where !problem.isTransient {
            return part.with(.failed, Reason(restoreFailure: problem), at: Clock.now())
        }
    }

    private func startDatabase(_ part: RestorePart) async throws -> RestorePart {
        guard let database = part.database else { return part }
        let app: ObjectKey = part.key.sibling(database.app)
        try await backend.write(.changeService(ChangeService(app: app, service: database.service, action: .start)))
        return part.with(.running, nil, at: Clock.now())
    }

    private func start(_ part: RestorePart) async throws -> RestorePart {
        let (key, app): (ObjectKey, RestorePart.App) = (part.key, part.app ?? RestorePart.App())
        if app.staysStopped {
            // Its databases ran for their restores.
            try await backend.write(.stopApp(AppChange(app: key)))
            return part.with(.skipped, Reason(.stopped, "it stays stopped"), at: Clock.now())
        }
        if app.stoppedServices.isEmpty {
            try await backend.write(.startApp(AppChange(app: key)))
        } else {
            let names: [String] = try await backend.state.read {
                try $0.services(of: key).filter { !$0.removed }.map(\.name)
            }
            for name in names.filter({ !app.stoppedServices.contains($0) }) + names.filter(app.stoppedServices.contains)
            {
                let action: ServiceAction = app.stoppedServices.contains(name) ? .stop : .start
                try await backend.write(.changeService(ChangeService(app: key, service: name, action: action)))
            }
        }
        var started: RestorePart = part.with(.running, nil, at: Clock.now())
        started.app?.isStarted = true
        return started
    }

    /// - Returns: the records that turn on this cluster's backups. A failure goes into `record`.
    private func adopt(_ record: inout RestoreRecord, _ stored: StoredRestore) async throws -> [ChangeRecords.Item] {
        do {
            let repository: ClusterRepository = try await RestoreSource(stored.record, backend).open()
            let manifest: ClusterManifest = try await repository.manifest(for: record)
            let items: [ChangeRecords.Item] = try await TargetAdoption(backend).adopt(repository, manifest)
            if manifest.rule.schedule == nil {
                record.notes.append("the backups have no schedule; add one with `hivemind cluster backup --schedule`")
            }
            (record.ownsTarget, record.adoptionFault, record.adoptionFailedAt) = (true, nil, nil)
            backend.log.notice(
                "this cluster now owns the target of its restore", metadata: ["target": "\(record.target)"])
            return items
        } catch {
            try Task.checkCancellation()
            record.adoptionFault = Reason(
                .volumeFailed, "it has no backups yet, because it cannot take over the target: \(failureText(error))",
                hint: "check that the keys may write to the target, and that it has free space")
            record.adoptionFailedAt = Clock.now()
            return []
        }
    }
}

extension Problem {
    /// An election or a restart of a node causes it, and the same call may work a moment later.
    var isTransient: Bool { [.noLeader, .timeout, .busy, .runtimeUnavailable].contains(code) }
}
