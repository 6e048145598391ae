// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import Store

/// The work that callers store with a database: its backups, and the removal of its data. Failover needs no grant.
struct DatabaseGrants: StoredWorkSource {
    var kinds: [String] { ["database"] }

    func work(in view: StateView, namespace: String?) throws -> [WorkItem] {
        var items: [WorkItem] = []
        for stored in try StoredState.readable(view, namespace: namespace) {
            // All parts are in one record, so each write includes the earlier ones.
            var state: DatabaseState = stored.state
            func add(_ work: StoredWork, _ action: String, _ field: WritableKeyPath<DatabaseState, StoredGrant?>) {
                items.append(
                    WorkItem(
                        work, judge: { try view.permit($0, dataOf: stored.volume, to: action) },
                        assign: { grant in
                            state[keyPath: field] = grant
                            // The grant of a requested backup replaces this one once the bucket is checked.
                            if field == \DatabaseState.backupGrant, let requested = state.order?.rule,
                                state.backsUp(to: requested.repository)
                            {
                                state.orderGrant = grant
                            }
                            let write: ChangeRecords.Item = try stored.replaced(by: state)
                            guard field == \DatabaseState.backupGrant, let rule = state.backup, rule.declared == true
                            else { return [write] }
                            // The operator copies the grant of a declared rule from the declaration's record.
                            var endpoint: String? = rule.repository.bucket.endpoint
                            if let spec = try stored.database(view)?.service.spec,
                                let declared = DatabaseBackupRule(declaredBy: spec), state.meets(declared)
                            {
                                // The rule may have an endpoint that the declaration leaves out.
                                endpoint = declared.repository.bucket.endpoint
                            }
                            let key: ObjectPart = WorkKind.backup.grantKey(
                                of: stored.volume, content: [rule.repository.url, "", "", endpoint ?? ""])
                            return [write, try StoredGrant.records.put(key, grant)]
                        }))
            }
            if stored.state.backup != nil {
                var work: StoredWork = Self.backups(of: stored, stored.state.backupGrant)
                // A deleted database makes no backups. It stays listed, because a deploy brings its rule back.
                if try stored.database(view)?.isDeleted != false { work.ending = .continuesSilently }
                add(work, "back up database `\(stored.databaseName)`", \.backupGrant)
            }
            if stored.state.isUpgrading {
                add(DatabaseUpgrades.work(of: stored), "upgrade database `\(stored.databaseName)`", \.upgradeGrant)
            }
            if stored.state.discarded != nil {
                add(Self.removal(of: stored), "delete the data of database `\(stored.databaseName)`", \.removalGrant)
            }
        }
        return items
    }

    static func removal(of stored: StoredState) -> StoredWork {
        StoredWork(
            kind: "database", key: stored.databaseKey, part: "removal", grant: stored.state.removalGrant,
            ending: .pauses)
    }

    private static func backups(of stored: StoredState, _ grant: StoredGrant?) -> StoredWork {
        StoredWork(kind: "database", key: stored.databaseKey, part: "backups", grant: grant, ending: .continues)
    }

    /// Backups never pause, because that would leave a gap in the WAL. So a deploy is rejected instead if it would give a
    /// database privileges that the caller who chose its bucket lacks.
    static func checkBuckets(of spec: ServiceSpec, _ stored: StoredState, _ grants: Grants, in view: StateView) throws {
        let state: DatabaseState = stored.state, name: String = "database `\(stored.databaseName)`"
        let current: ServiceSpec? = try stored.database(view)?.service.spec
        for case let grant? in [state.backupGrant, state.order == nil ? nil : state.orderGrant] {
            let caller: Caller = try grants.resolve(grant, in: view, now: Clock.now()).caller
            func allows(_ spec: ServiceSpec) -> Bool {
                (try? Authorization.judge(caller, to: "use its data", affecting: name, [spec])) != nil
            }
            guard caller.isRestricted, !allows(spec), current.map(allows) ?? true else { continue }
            throw Problem(
                .conflict,
                "this deploy gives \(name) privileges that `\(grant.name)` lacks, who chose the bucket of its backups",
                advice: "turn off its backups; to keep the bucket, \(backups(of: stored, grant).takeOverHint)")
        }
    }
}

extension DatabaseState {
    /// Other keys or another CA do not change who gets the data.
    fileprivate func backsUp(to target: DatabaseRepository) -> Bool {
        backup?.repository.url == target.url && backup?.repository.bucket.endpoint == target.bucket.endpoint
    }

    /// The grant of a rule that `user` stores. A wider user does not take over a target that another has chosen.
    func grant(
        for rule: DatabaseBackupRule?, by user: StoredGrant?, of volume: ObjectKey, _ grants: Grants, in view: StateView
    ) throws -> StoredGrant? {
        guard let rule, backsUp(to: rule.repository) else { return user }
        return try grants.renewing(backupGrant, with: user, for: volume.namespace, in: view)
    }
}
