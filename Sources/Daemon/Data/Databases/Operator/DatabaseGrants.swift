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
            func add(_ work: StoredWork, _ action: String, _ field: WritableKeyPath<DatabaseState, StoredGrant?>) {
                items.append(
                    WorkItem(
                        work, judge: { try view.permit($0, dataOf: stored.volume, to: action) },
                        assign: { grant in
                            var state: DatabaseState = stored.state
                            state[keyPath: field] = grant
                            return [try stored.replaced(by: state)]
                        }))
            }
            if stored.state.backup != nil {
                let work: StoredWork = Self.backups(of: stored, stored.state.backupGrant)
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
        StoredWork(kind: "database", key: stored.databaseKey, grant: grant, ending: .continues)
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
                hint: "turn off its backups, or check the bucket: \(backups(of: stored, grant).takeOverHint)")
        }
    }
}
