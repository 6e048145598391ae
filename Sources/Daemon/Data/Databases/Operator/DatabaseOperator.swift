// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import Control
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
package import Model
internal import Orchestrator
package import Replication
internal import ResourceAPI
internal import ResourcePlan
package import Store
package import VolumeData

/// Manages the secrets, the resource, the placement and the deletion of each database.
///
/// The key is the database's name. Its resource and its secrets are named after it, and so are the states that earlier
/// databases left behind, so no two runs change the same object.
package struct DatabaseOperator: Controller {
    package struct Memory: Sendable {
        /// The volumes of the states with this name, as of the applied `index`.
        fileprivate var volumes: Set<ObjectKey> = []
        fileprivate var index: UInt64 = 0
        /// Each `DatabaseState.id` that may have a keeper.
        fileprivate var ids: Set<String> = []
        /// By `DatabaseState.id`.
        fileprivate var removals: [String: Delay] = [:]
        fileprivate var moves: [String: Delay] = [:]
    }

    /// Holds back the next attempt, and keeps the error of the last one visible until then.
    fileprivate struct Delay: Sendable {
        /// Monotonic.
        var until: Int64
        var error: (any Error)?
        /// The delay waits for a deploy, so it ends when a keeper has seen the state.
        var awaitsDeploy: Bool = false
    }

    private struct Snapshot: Sendable {
        var states: [StoredState]
        var databases: [Database]
        var abandoned: [StoredState]
        /// The resource, if it has no database.
        var unmatched: Result<Resource?, any Error>
        var index: UInt64
    }

    package static let name: String = "databases"
    /// Heartbeats drive the keepers. Without any, a keeper needs these steps to expire a lease.
    private static let interval: Duration = .seconds(1)

    private let backend: NodeBackend
    private let volumes: ClusterVolumes
    private let keepers: Keepers
    private let tools: ToolsImage

    /// The controller that moves databases to this release's Patroni and pgBackRest.
    package var toolsUpdate: any Controller { ToolsUpdate(backend: backend, tools: tools) }

    /// Also registers the operator's calls and checks with the node.
    package init(backend: NodeBackend, volumes: ClusterVolumes, dataDirectory: String) {
        self.backend = backend
        self.volumes = volumes
        keepers = Keepers(backend)
        backend.grants.register(DatabaseGrants())
        tools = ToolsImage(dataDirectory: dataDirectory)
        backend.register(DatabaseAdmission(tools: tools))
        backend.calls.register(DatabaseCall.self) { [keepers] in try await keepers.answer($0, from: $1) }
        backend.calls.register(ToolsImage.Call.self) { [tools] _, _ in
            ToolsImage.Call.Answer(digest: try await tools.ensureHere(backend))
        }
    }

    /// The backoff does not grow, because a keeper takes a longer gap for a stall and starts its lease again. There is no
    /// deadline, because the deploy of a resource lasts as long as the pull of its image.
    package var limits: WorkLimits {
        WorkLimits(deadline: nil, pause: Self.interval, backoff: Self.interval...Self.interval)
    }

    package func allKeys(in state: StateView) throws -> [ObjectKey] {
        try StoredState.readable(state).map(\.databaseKey)
            + state.resources(of: DatabaseResources.kind, namespace: nil).map { Self.key(of: $0.key) }
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [ObjectKey] {
        let resources = touched.records.compactMap(ResourceRecords.resource)
        return try DatabaseSummary.keys(touchedBy: touched, in: state)
            + resources.filter { $0.definition == DatabaseResources.kind }.map(Self.key)
    }

    private static func key(of resource: ResourceKey) -> ObjectKey {
        ObjectKey(namespace: resource.namespace ?? "", name: resource.name)
    }

    package func subject(of key: ObjectKey) -> ControllerSubject { ControllerSubject(kind: "database", key) }
    package func makeMemory() -> Memory { Memory() }
    package func termEnded() async { await keepers.dropAll() }

    package func alerts() async throws -> [Alert] {
        var alerts: [Alert] = []
        for database in try await backend.state.read({ try Database.all($0) }) {
            if let alert = BackupSchedules.alert(of: database) { alerts.append(alert) }
            // A database that was deleted meanwhile has no alert.
            guard let view = try? await keepers.step(database.service.app, database.service.name).view,
                view.status != .starting,
                let problem = view.problems.first(where: { $0.code != .replicasPerNode && !$0.isAboutDatabaseSetting })
            else { continue }
            alerts.append(
                Alert(
                    rule: AlertRule.databaseDegraded.rawValue, kind: "database", namespace: view.namespace,
                    name: view.name,
                    message: "database `\(view.name)`: \(problem.message)",
                    advice: problem.advice ?? "\(view.whyCommand)"))
        }
        return alerts
    }

    package func reconcile(_ key: ObjectKey, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        let found = try await backend.state.read { [memory] in try Self.read(key, memory, $0) }
        let now = Clock.monotonic()
        let ids = Set(found.states.map(\.state.id))
        await keepers.drop(memory.ids.union(ids).subtracting(found.databases.compactMap { $0.stored?.state.id }))
        (memory.volumes, memory.index, memory.ids) = (Set(found.states.map(\.volume)), found.index, ids)
        memory.moves = memory.moves.filter { $0.value.until > now }
        memory.removals = memory.removals.filter { entry in found.abandoned.contains { $0.state.id == entry.key } }

        // A part that fails must not hold up the others, above all the keeper's step.
        var failure: (any Error)?
        func attempt(_ work: () async throws -> Void) async {
            do { try await work() } catch { if !Self.isLostRace(error) { failure = failure ?? error } }
        }
        let resources = DatabaseResources(backend: backend)
        for database in found.databases {
            let secrets = DatabaseSecrets(backend: backend)
            await attempt { try await secrets.publishURL(of: database) }
            await attempt { try await secrets.publishAppURL(of: database) }
            await attempt { try await secrets.replaceUnreadablePassword(of: database) }
            await attempt {
                let outcome = try await keepers.step(database.service.app, database.service.name)
                await attempt { try await relocate(outcome, &memory.moves) }
                await attempt { try await BackupSchedules(backend: backend).reconcile(outcome) }
                try await resources.reconcile(outcome.view)
            }
        }
        await attempt {
            if let resource = try found.unmatched.get() { try await resources.reconcile(unmatched: resource) }
        }
        // The keeper may have written the state.
        let states = try await backend.state.read { view in
            try found.states.compactMap { try StoredState.find($0.volume, view) }
        }
        for stored in states where stored.state.upgrade != nil {
            await attempt { try await DatabaseUpgrades(backend: backend).proceed(stored.volume) }
        }
        for stored in states where stored.state.discarded != nil {
            await attempt { try await DataRemoval(backend: backend).proceed(stored) }
        }
        for stored in found.abandoned { await attempt { try await removeWhenDue(stored, &memory.removals, now: now) } }
        if let failure { throw failure }
        return try found.states.isEmpty && found.unmatched.get() == nil ? .done : .after(Self.interval)
    }

    private static func read(_ key: ObjectKey, _ memory: Memory, _ view: StateView) throws -> Snapshot {
        // Reading all states of the namespace for each of its databases would take quadratic time.
        let written = try view.list(StoredState.records, prefix: "\(key.namespace)/", after: memory.index)
        let volumes = memory.volumes.union(written.map(StoredState.init).filter { $0.databaseKey == key }.map(\.volume))
        let states = try volumes.sorted().compactMap { try StoredState.find($0, view) }.filter { $0.databaseKey == key }
        let databases = try states.compactMap { try $0.database(view) }.filter { !$0.isDeleted }
        return Snapshot(
            states: states, databases: databases, abandoned: try states.filter { try $0.isAbandoned(view) },
            unmatched: Result { databases.isEmpty ? try unmatchedResource(key, view) : nil },
            index: try view.meta().appliedIndex)
    }

    private static func unmatchedResource(_ key: ObjectKey, _ view: StateView) throws -> Resource? {
        let id = ResourceKey(definition: DatabaseResources.kind, namespace: key.namespace, name: key.name)
        guard let resource = try view.resource(id)?.resource else { return nil }
        // An unreadable state may be this database's. Deleting the resource would then delete a running app.
        _ = try StoredState.all(view, namespace: key.namespace)
        return resource
    }

    /// The next run decides again.
    private static func isLostRace(_ error: any Error) -> Bool { error.hasCode(.preconditionFailed) }

    private func relocate(_ outcome: Keepers.Outcome, _ moves: inout [String: Delay]) async throws {
        let database: Database = outcome.database
        // Paths of one node may not exist on another.
        let hasPaths: Bool = database.service.spec.mounts.contains { if case .bind = $0.source { true } else { false } }
        guard !hasPaths, !outcome.state.isUpgrading, let relocation = Relocation(outcome.plan) else { return }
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
            if moves[move] == nil {
                var delay = Delay(until: Clock.monotonic() + 600_000)
                do {
                    _ = try await volumes.moveVolume(database.volume(of: replica), VolumeMoveRequest(to: spare.name))
                } catch { delay.error = error }
                moves[move] = delay
            }
            if let error = moves[move]?.error { throw error }
        }
    }

    private func removeWhenDue(_ stored: StoredState, _ removals: inout [String: Delay], now: Int64) async throws {
        // A state that no keeper has seen may belong to a deploy in progress.
        let isUnseen: Bool = stored.state.keeper.isEmpty
        var delay = removals[stored.state.id] ?? Delay(until: now + (isUnseen ? 60_000 : 0), awaitsDeploy: isUnseen)
        if delay.until <= now || (delay.awaitsDeploy && !isUnseen) {
            delay = Delay(until: now + 60_000)
            do { try await remove(stored) } catch { delay.error = error }
        }
        removals[stored.state.id] = delay
        if let error = delay.error { throw error }
    }

    /// The state stays while an app uses one of its secrets, to show that they are the operator's.
    private func remove(_ stored: StoredState) async throws {
        let namespace: String = stored.volume.namespace
        let names: [String] =
            (stored.state.ownsPassword ? ["url", "password"] : ["url"]).map {
                "\(stored.databaseName).\($0)"
            } + (stored.state.ownsAppSecret == true ? [DatabaseSecrets.appSecret(of: stored.databaseName)] : [])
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
                _ = try await SecretStore(backend).deleteSecret(ObjectKey(namespace: namespace, name: secret.name))
            }
            let app = ObjectKey(namespace: namespace, name: stored.state.app)
            items.append(ServiceRoles.records.delete(ObjectPart(app, stored.state.service)))
        }
        try await backend.write(.records(items))
    }
}
