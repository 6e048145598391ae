// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
internal import Model
internal import Orchestrator
internal import Store
internal import VolumeData

/// The operator's work on backups: it applies a declared rule, sets the times of full backups, and starts verifications.
struct BackupSchedules: Sendable {
    let backend: NodeBackend

    func reconcile(_ outcome: Keepers.Outcome) async throws {
        let database: Database = outcome.database
        guard outcome.state.hasBackups || outcome.state.verification != nil || database.service.spec.automation != nil
        else { return }
        let view: DatabaseView = outcome.view
        let change: ChangeRecords? = try await backend.state.read { [grants = backend.grants] state in
            guard let stored = try StoredState.find(database.volume, state) else { return nil }
            var next: DatabaseState = stored.state
            try Self.applyDeclaration(of: database, to: &next, grants, state)
            try next.scheduleBackups { try ZoneFile.rule(named: $0) }
            next.endStuckVerification(view, now: Clock.now())
            // Without a replica that can run it, the next pass tries again.
            if outcome.plan.isReadyForVerification, try Self.isTestDue(next) {
                try? next.requestVerification(view, now: Clock.now())
            }
            return next == stored.state ? nil : ChangeRecords([try stored.replaced(by: next)])
        }
        if let change { try await backend.write(.changeRecords(change)) }
    }

    static func alert(of database: Database) -> Alert? {
        guard let error = database.view.verification?.failure else { return nil }
        let (name, namespace): (String, String) = (database.view.name, database.view.namespace)
        var alert: Alert = Alert(
            rule: AlertRule.backupTestFailed.rawValue, kind: "database", namespace: namespace, name: name,
            message: "the test restore of database `\(name)` failed: \(error)",
            advice: "\(FixAction(.databaseVerify, database.view.key))")
        // A volume may have the same name.
        alert.id = "\(alert.rule)/\(namespace)/database/\(name)"
        return alert
    }

    /// As for volumes, the declaration of the last successful release counts.
    static func applyDeclaration(
        of database: Database, to state: inout DatabaseState, _ grants: Grants, _ view: StateView
    ) throws {
        let current: DatabaseBackupRule? = DatabaseBackupRule(declaredBy: database.service.spec)
        // A deploy with another token renews the grant of an unchanged declaration.
        if state.backup?.declared == true, let current, state.meets(current), let declaration = current.declaration,
            let renewed = try grants.grant(ofDeclared: declaration, of: database.volume, in: view)
        {
            state.backupGrant = try grants.renewing(
                state.backupGrant, with: renewed, for: database.volume.namespace, in: view)
        }
        // The query reads all declarations of the namespace.
        if current.map(state.meets) ?? (state.backup?.declared != true) { return }
        let spec: ServiceSpec? = try view.declaringServices(namespace: database.volume.namespace).first {
            $0.app == database.service.app && $0.service.name == database.service.name
        }?.service
        guard var rule = spec.flatMap(DatabaseBackupRule.init(declaredBy:)), let declaration = rule.declaration else {
            // A new app has no successful release yet.
            if current == nil { state.declare(nil, grant: nil) }
            return
        }
        let grant: StoredGrant? = try grants.grant(ofDeclared: declaration, of: database.volume, in: view)
        if let old = state.backup?.repository, (old.url, old.bucket) == (rule.repository.url, rule.repository.bucket) {
            rule.repository.authority = old.authority
        }
        rule.repository = try rule.repository.completed(for: database, by: grant, grants, in: view)
        state.declare(rule, grant: try state.grant(for: rule, by: grant, of: database.volume, grants, in: view))
    }

    private static func isTestDue(_ state: DatabaseState) throws -> Bool {
        guard let (cron, zone, newest) = state.testSchedule, state.order == nil, state.verification?.running != true
        else { return false }
        return BackupTestPlan.isDue(
            cron, zone: try ZoneFile.rule(named: zone).description,
            last: state.verification.map { ($0.startedAt, $0.error != nil, $0.startedAt >= newest) }, now: Clock.now())
    }
}

extension DatabaseRepository {
    /// Without an endpoint, this takes the one that the cluster knows for the bucket or its keys, instead of Amazon's.
    /// A server that a user with fewer permissions has chosen does not count.
    func completed(for database: Database, by user: StoredGrant?, _ grants: Grants, in view: StateView) throws
        -> DatabaseRepository
    {
        guard bucket.endpoint == nil else { return self }
        func isSameBucket(_ other: String) -> Bool {
            (try? BucketPlace(other))?.bucket == (try? BucketPlace(url))?.bucket
        }
        let trusted: [DatabaseRepository] = try StoredState.readable(view, namespace: database.volume.namespace)
            .sorted { $0.volume == database.volume && $1.volume != database.volume }.filter { stored in
                stored.state.backupGrant.map { !(user?.exceeds($0) ?? $0.isRestricted) } ?? true
            }.compactMap(\.state.backup?.repository)
        var known: DatabaseRepository? = trusted.first { $0.url == url } ?? trusted.first { isSameBucket($0.url) }
        var result: DatabaseRepository = self
        if known == nil {
            result.bucket = try grants.completed(bucket, at: url, for: database.volume(of: 1), by: user, in: view)
            guard result.bucket.endpoint == nil else { return try result.validated() }
            let target: ClusterTarget? = try view.list(StoredTarget.records).map(\.value.target).first {
                $0.isBucket && isSameBucket($0.url)
            }
            known =
                target.map {
                    DatabaseRepository(
                        url: url, bucket: BucketAccess(credentials: "", endpoint: $0.endpoint, region: $0.region),
                        authority: nil)
                } ?? trusted.first { $0.bucket.credentials == bucket.credentials && $0.bucket.endpoint != nil }
        }
        result.bucket.endpoint = known?.bucket.endpoint
        result.bucket.region = result.bucket.region ?? known?.bucket.region
        result.authority = authority ?? known?.authority
        return try result.validated()
    }
}
