// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
internal import Logging
internal import Model
internal import Orchestrator
internal import Replication
internal import ResourceAPI
internal import ResourcePlan
internal import ServiceLifecycle
package import Store

/// Looks after all databases while this node is the leader.
package struct DatabaseOperator: Service {
    private let backend: NodeBackend
    private let keepers: Keepers

    /// Also registers the operator's calls and checks with the node.
    package init(backend: NodeBackend, dataDirectory: String) {
        self.backend = backend
        keepers = Keepers(backend)
        backend.register(DatabaseAdmission(tools: ToolsImage(dataDirectory: dataDirectory)))
        backend.calls.register(DatabaseCall.self) { [keepers] in try await keepers.answer($0, from: $1) }
    }

    package func run() async throws {
        await Authority.duty("databases").performUntilShutdown {
            // Heartbeats drive the keepers, so a slow pass here does not delay a failover.
            var memory: Memory = Memory()
            while (try? await Task.sleep(for: .seconds(1))) != nil {
                await attempt("databases") { try await pass(&memory) }
            }
        }
    }

    package func alerts() async throws -> [Alert] {
        var alerts: [Alert] = []
        for database in try await backend.state.read({ try Database.all($0) }) {
            // A database that was deleted meanwhile has no alert.
            guard let view = try? await keepers.step(database.service.app, database.service.name).view,
                view.status != .starting,
                let problem = view.problems.first(where: { $0.code != .replicasPerNode })
            else { continue }
            alerts.append(
                Alert(
                    rule: AlertRule.databaseDegraded.rawValue, kind: "database", namespace: view.namespace,
                    name: view.name,
                    message: "database `\(view.name)`: \(problem.message)", hint: "hivemind why \(view.app)"))
        }
        return alerts
    }

    /// Monotonic times, by `DatabaseState.id`.
    private struct Memory {
        var removeAt: [String: Int64] = [:]
        var movedAt: [String: Int64] = [:]
    }

    private func pass(_ memory: inout Memory) async throws {
        guard backend.core.consensus.status.isReady else { return await keepers.keep(only: []) }
        let (databases, abandoned, resources): ([Database], [StoredState], [Resource]) = try await backend.state.read {
            view in
            (
                try Database.all(view), try StoredState.readable(view).filter { try $0.isAbandoned(view) },
                try view.resources(of: DatabaseResources.kind, namespace: nil).map(\.resource)
            )
        }
        let now: Int64 = Clock.monotonic()
        await keepers.keep(only: Set(databases.compactMap { $0.stored?.state.id }))
        memory.movedAt = memory.movedAt.filter { now - $0.value < 600_000 }
        for database in databases {
            await attempt(database.view.name) { try await DatabaseSecrets(backend: backend).publishURL(of: database) }
            await attempt(database.view.name) {
                let outcome: Keepers.Outcome = try await keepers.step(database.service.app, database.service.name)
                await attempt(database.view.name) { try await relocate(outcome, &memory.movedAt) }
                try await DatabaseResources(backend: backend).reconcile(outcome.view)
            }
        }
        for resource in resources
        where !databases.contains(where: { $0.view.name == resource.name && $0.view.namespace == resource.namespace }) {
            await attempt(resource.name) {
                try await DatabaseResources(backend: backend).reconcile(unmatched: resource)
            }
        }
        for stored in try await backend.state.read({ try StoredState.readable($0) }) where stored.state.discarded != nil
        {
            await attempt(stored.databaseName) { try await DataRemoval(backend: backend).proceed(stored) }
        }
        memory.removeAt = memory.removeAt.filter { entry in abandoned.contains { $0.state.id == entry.key } }
        for stored in abandoned {
            // A state that no keeper has seen may belong to a deploy in progress.
            let due: Int64 = memory.removeAt[stored.state.id] ?? now + (stored.state.keeper.isEmpty ? 60_000 : 0)
            memory.removeAt[stored.state.id] = due > now ? due : now + 60_000
            if due <= now { await attempt(stored.databaseName) { try await remove(stored) } }
        }
    }

    private func relocate(_ outcome: Keepers.Outcome, _ movedAt: inout [String: Int64]) async throws {
        let database: Database = outcome.database
        // Paths of one node may not exist on another.
        let hasPaths: Bool = database.service.spec.mounts.contains { if case .bind = $0.source { true } else { false } }
        guard !hasPaths, let relocation = Relocation(outcome.plan) else { return }
        let spare: NodeRow? = try await backend.state.read { view in
            let free: [NodeRow] = try view.nodes().filter { node in
                node.liveness == .ready && Scheduler.suits(database.service.spec, node)
                    && !database.replicas.contains { $0.node == node.name && $0.nodeState != .removed }
            }
            guard !free.isEmpty else { return nil }
            var service: ServiceRow = database.service
            service.spec.mounts = []
            return Scheduler(try ClusterPicture(view), now: Clock.now()).verdicts(on: service).first { node, refusal in
                refusal == nil && free.contains { $0.id == node.id }
            }?.node
        }
        guard let spare else { return }
        switch relocation {
        case .replace(let replica):
            for step in [RestoreVolume.Step.begin, .commit] {
                try await backend.write(
                    .restoreVolume(RestoreVolume(volume: database.volume(of: replica), node: spare.id, step: step)))
            }
        case .move(let replica):
            // A move that fails is not repeated immediately.
            let move: String = "\(outcome.state.id)/\(replica)/\(spare.id)"
            guard movedAt[move] == nil else { return }
            movedAt[move] = Clock.monotonic()
            _ = try await backend.moveVolume(database.volume(of: replica), VolumeMoveRequest(to: spare.name))
        }
    }

    /// The state stays while an app uses one of its secrets, to show that they are the operator's.
    private func remove(_ stored: StoredState) async throws {
        let namespace: String = stored.volume.namespace
        let names: [String] = (stored.state.ownsPassword ? ["url", "password"] : ["url"]).map {
            "\(stored.databaseName).\($0)"
        }
        let (isNameUsed, secrets): (Bool, [SecretView]) = try await backend.state.read { view in
            (
                try StoredState.all(view, namespace: namespace).contains {
                    $0.databaseName == stored.databaseName && $0.state.id != stored.state.id
                },
                try names.flatMap { try view.secrets(namespace: namespace, name: $0) }
            )
        }
        var items: [ChangeRecords.Item] = [stored.record.deletion]
        if !isNameUsed {
            guard secrets.allSatisfy(\.usedBy.isEmpty) else { return }
            for secret in secrets {
                _ = try await backend.deleteSecret(ObjectKey(namespace: namespace, name: secret.name))
            }
            let app = ObjectKey(namespace: namespace, name: stored.state.app)
            items.append(ServiceRoles.records.delete(ObjectPart(app, stored.state.service)))
        }
        try await backend.write(.changeRecords(ChangeRecords(items)))
    }

    private func attempt(_ name: String, _ work: () async throws -> Void) async {
        do { try await work() } catch {
            let isPassing: Bool =
                Task.isCancelled
                || [.noLeader, .timeout, .preconditionFailed, .notFound].contains((error as? Problem)?.code)
            backend.log.log(
                level: isPassing ? .debug : .warning, "cannot reconcile a database",
                metadata: ["name": "\(name)", "error": "\(failureText(error))"])
        }
    }
}
