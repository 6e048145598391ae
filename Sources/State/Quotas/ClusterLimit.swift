// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// The objects of namespaces whose number the cluster limits. The values decide which commands are rejected, so changing
/// one takes a new feature level.
enum ClusterLimit: CaseIterable {
    case crons, egressPolicies, externalServices, headerRoutes, models, networkPolicies, queuedJobs, routes, secrets
    case volumeMoves

    var limit: SharedLimit {
        switch self {
        case .crons: SharedLimit(unreserved: 5_000, total: 20_000)
        case .egressPolicies, .externalServices, .models, .networkPolicies: SharedLimit(unreserved: 1_000, total: 4_000)
        // A request is compared with each header route of its domain and path.
        case .headerRoutes: SharedLimit(unreserved: 500, total: 2_000)
        case .queuedJobs, .routes: SharedLimit(unreserved: 10_000, total: 40_000)
        case .secrets: SharedLimit(unreserved: 1_000, total: 10_000)
        case .volumeMoves: SharedLimit(unreserved: 16, total: 64)
        }
    }
}

extension Applier {
    /// - Parameters:
    ///   - used: the number of such objects in the cluster.
    ///   - own: counts those of the namespace. It runs only when the reserve is needed.
    func allowsAnother(_ kind: ClusterLimit, used: Int, own: () throws -> Int) throws -> Bool {
        if used < kind.limit.unreserved { return true }
        return kind.limit.allows(own: try own(), used: used)
    }

    /// A namespace with a quota or a tenant cannot use up the last quarter of the virtual addresses.
    func allowsAnotherVirtualAddress(in namespace: String) throws -> Bool {
        guard try StateView(db: db).hasStorageLimits(namespace) else { return true }
        let total: Int = AddressPool.virtualOffsets(of: try StateMachine.meta(db).ranges.virtual).count
        let sql = """
            SELECT count(*) AS used, coalesce(sum(instr(owner, ?) = 1), 0) AS own FROM addresses
            WHERE kind = 'vip' AND released_at IS NULL
            """
        guard let row = try db.row(sql, ["service/\(namespace)/"]) else { return true }
        return SharedLimit(unreserved: total - total / 4, total: total).allows(
            own: row.integer("own"), used: row.integer("used"))
    }

    /// - Parameter rows: a table and a condition, such as `jobs WHERE state = 'queued'`.
    func allowsAnother(_ kind: ClusterLimit, used: Int, in namespace: String, rows: String) throws -> Bool {
        try allowsAnother(kind, used: used) {
            try db.row("SELECT count(*) AS n FROM \(rows) AND namespace = ?", [namespace])?.integer("n") ?? 0
        }
    }
}
