// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
internal import DatabasePlan
package import FeatureAPI
package import Model
package import Store

/// The stored facts about a database that the cluster's backups and restores need.
package struct DatabaseSummary: Hashable, Sendable {
    /// The namespace and the name of the database.
    package var key: ObjectKey
    package var app: ObjectKey
    package var service: String
    package var id: String
    /// The volumes of the replicas, in their order. The primary's is the one to copy for a target that is no bucket.
    package var volumes: [ObjectKey]
    package var primaryVolume: ObjectKey
    /// False before the first replica has created the data, and while the data is lost.
    package var hasData: Bool
    package var isLost: Bool
    package var isStopped: Bool
    /// The nodes of all its replicas are down.
    package var isUnreachable: Bool = false
    /// Egress policies keep its replicas from every address outside the cluster, and so from every bucket.
    package var isConfined: Bool = false
    package var ownRule: DatabaseBackupRule?
    package var clusterRule: DatabaseBackupRule?
    /// In the cluster's target, oldest first.
    package var clusterBackups: [DatabaseBackupFile]

    package static func all(_ view: StateView, namespace: String? = nil) throws -> [DatabaseSummary] {
        try Database.all(view, namespace: namespace).compactMap { database in
            guard let stored = database.stored else { return nil }
            let state: DatabaseState = stored.state
            return DatabaseSummary(
                key: stored.databaseKey, app: database.service.app, service: state.service, id: state.id,
                volumes: database.replicas.map { database.volume(of: $0.number) },
                primaryVolume: database.volume(of: state.holder ?? state.lastPrimary),
                hasData: state.systemId != nil && state.lost == nil, isLost: state.lost != nil,
                isStopped: database.view.status == .stopped,
                isUnreachable: !database.replicas.isEmpty && database.replicas.allSatisfy { $0.nodeState == .down },
                isConfined: try view.confines(state.service, of: database.service.app, database: stored.databaseKey),
                ownRule: state.backup,
                clusterRule: state.clusterBackup?.rule, clusterBackups: state.clusterBackup?.backups ?? [])
        }
    }

    /// The databases whose records this write has changed.
    package static func keys(touchedBy touched: Touched, in view: StateView) throws -> [ObjectKey] {
        try touched.keys(StoredState.records).compactMap { try StoredState.find($0, view)?.databaseKey }
    }
}

extension ClusterTarget {
    /// If not, the cluster backs up a copy of the primary's volume.
    package func takes(_ database: DatabaseSummary) -> Bool { takesDatabases && !database.isConfined }
}

extension StateView {
    fileprivate func confines(_ service: String, of app: ObjectKey, database: ObjectKey) throws -> Bool {
        // A restore deletes its own exception as soon as the database has its data.
        let exception: String = ImportDraft.policyName("load", database.name)
        let policies: [EgressPolicyRow] = try egressPolicies(namespace: app.namespace).filter {
            $0.spec.from.app == app.name && ($0.spec.from.service ?? service) == service && $0.key.name != exception
        }
        guard try !policies.isEmpty || egressClosedNamespaces().contains(app.namespace) else { return false }
        return try !policies.flatMap(\.spec.to).contains { goal in
            switch goal.place {
            case .clients: true
            case .app(let name, _): try externalService(app.sibling(name)) != nil
            case .namespace: false
            }
        }
    }
}

/// The calls of other features. They write with the authority of the running task, and work on any node.
package struct DatabaseControl: Sendable {
    package enum Progress: Hashable, Sendable {
        /// With a few words about the step.
        case running(String)
        case failed(String)
        /// A restore from a bucket has a result.
        case done(DatabaseRecovery?)
    }

    package enum Source: Hashable, Sendable {
        /// A place in the cluster's target, with `BucketAccess.ofCluster`.
        case cluster(DatabaseRepository)
        case ownBucket
        /// The volume of replica 1, into which a copy of the primary's volume was restored before the service started.
        case volumeCopy
    }

    private let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// With the leader's facts, such as `targets[].restorableUntil`.
    package func views(namespace: String? = nil) async throws -> [DatabaseView] {
        await DatabaseRoutes.views(
            of: try await backend.state.read { try Database.all($0, namespace: namespace) }, backend)
    }

    // MARK: - Backups

    /// Writes nothing if the rule is set already. The primary makes the first backup immediately.
    /// - Parameter rule: nil ends the backups. Its URL must contain `DatabaseSummary.id`.
    package func setClusterBackup(_ rule: DatabaseBackupRule?, of key: ObjectKey) async throws {
        try await backend.updateRecords(of: "database `\(key)`") { () -> (ChangeRecords?, Void) in
            guard let stored = try await backend.state.read({ try Database.named(key, $0).stored }) else {
                return (nil, ())
            }
            var state: DatabaseState = stored.state
            // A rule from before `restore --empty` would put the new data among the backups of the lost data.
            guard rule?.repository.url.hasSuffix("/\(state.id)") != false else { return (nil, ()) }
            state.setClusterBackup(rule)
            return (state == stored.state ? nil : ChangeRecords([try stored.replaced(by: state)]), ())
        }
    }

    /// Starts a full backup to the cluster's target.
    /// - Returns: the ticket for `clusterBackup(_:of:)`.
    /// - Throws: `conflict` if the database is lost or has no primary.
    package func startClusterBackup(of key: ObjectKey) async throws -> Int {
        try await change(key) { try $0.requestClusterBackup($1) }
    }

    /// The backup waits while there is no primary, so the caller needs a deadline.
    package func clusterBackup(_ ticket: Int, of key: ObjectKey) async throws -> Progress {
        let state: DatabaseState? = try await backend.state.read { try Database.named(key, $0).stored?.state }
        guard let backup = state?.clusterBackup, backup.requested >= ticket else {
            return .failed("its backups to the cluster's target were turned off")
        }
        guard backup.ended >= ticket else { return .running("backing up") }
        return backup.error.map(Progress.failed) ?? .done(nil)
    }

    /// Starts `database verify`.
    /// - Returns: the ticket for `verification(_:of:)`.
    package func startVerification(of key: ObjectKey) async throws -> Int {
        try await change(key) { state, view in
            try state.requestVerification(view, now: Clock.now())
            return state.verification?.id ?? 0
        }
    }

    package func verification(_ ticket: Int, of key: ObjectKey) async throws -> Progress {
        let state: DatabaseState? = try await backend.state.read { try Database.named(key, $0).stored?.state }
        guard let test = state?.verification, test.id >= ticket else { return .failed("its backups were turned off") }
        return test.running ? .running("verifying") : test.error.map(Progress.failed) ?? .done(nil)
    }

    // MARK: - Restores

    /// Takes the next step of the restore of a lost database. Call it about once a second, after starting the service.
    /// - Parameter retries: starts again after a failure. Otherwise the failure is returned.
    package func restore(_ key: ObjectKey, from source: Source, until time: Timestamp? = nil, retries: Bool = false)
        async throws -> Progress
    {
        try await change(key) { state, view in
            guard state.lost != nil else {
                let isReady: Bool = [.healthy, .degraded].contains(view.status)
                return isReady ? .done(state.job?.result) : .running(view.problems.first?.message ?? "starting")
            }
            if let job = view.job, job.kind == .restore {
                if job.running { return .running(job.progress ?? "restoring") }
                if let error = job.error, !retries { return .failed(error) }
            }
            let waiting: [DatabaseView.Member] = view.members.filter { source != .volumeCopy || $0.replica == 1 }
            guard waiting.contains(where: { $0.hasData != nil }) else {
                return .running(view.problems.dropFirst().first?.message ?? "waiting for a replica")
            }
            let repository: DatabaseRepository? =
                switch source {
                case .cluster(let place): place
                case .ownBucket: try state.repository(ofCluster: false, view)
                case .volumeCopy: nil
                }
            try state.restore(
                from: repository, microseconds: time.map { $0.milliseconds * 1_000 }, view, now: Clock.now())
            return .running("restoring")
        }
    }

    private func change<Result>(_ key: ObjectKey, _ body: (inout DatabaseState, DatabaseView) throws -> Result)
        async throws -> Result
    {
        try await backend.updateRecords(of: "database `\(key)`") { () -> (ChangeRecords?, Result) in
            let database: Database = try await backend.state.read { try Database.named(key, $0) }
            guard let view = await DatabaseRoutes.views(of: [database], backend).first, view.status != .unknown,
                let stored = database.stored
            else { throw Keepers.noLeader }
            var state: DatabaseState = stored.state
            let result: Result = try body(&state, view)
            return (state == stored.state ? nil : ChangeRecords([try stored.replaced(by: state)]), result)
        }.result
    }
}
