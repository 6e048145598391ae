// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// What people, or the rules of a service, say about a rollout that is under way. Without a row it simply goes on.
public struct RolloutGuideRow: Hashable, Sendable {
    public var app: ObjectKey
    /// One that is over is guided by nothing.
    public var rollout: String
    /// Only so many replicas of each service get the release.
    public var canary: CanaryShare?
    /// Since when these are known to run well.
    public var stoodAt: Timestamp?
    public var pausedAt: Timestamp?
    /// What failed, where that is why it rests.
    public var reason: Reason?
    /// Somebody had it go on after a failure: what failed and is older gets another try.
    public var retryAt: Timestamp?

    /// It goes no further until somebody says so.
    public var rest: RolloutView.Rest? { pausedAt != nil ? .paused : canary != nil && stoodAt != nil ? .canary : nil }
}

enum RolloutGuideTable {
    static let statements = """
        -- Canaries and pauses. `stood_at` is when the canary was found healthy.
        CREATE TABLE IF NOT EXISTS rollout_guides (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            rollout TEXT NOT NULL,
            canary TEXT,
            stood_at INTEGER,
            paused_at INTEGER,
            reason_code TEXT,
            reason_message TEXT,
            reason_hint TEXT,
            retry_at INTEGER,
            PRIMARY KEY (namespace, app)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("rollout_guides", "namespace, app")]
}

extension StateView {
    /// Of its last rollout, also when that has ended since.
    public func rolloutGuide(of app: ObjectKey) throws -> RolloutGuideRow? {
        return try db.row("SELECT * FROM rollout_guides WHERE namespace = ? AND app = ?", [app.namespace, app.name])
            .map { row in
                RolloutGuideRow(
                    app: app, rollout: row.text("rollout"),
                    canary: try row.optionalText("canary").map { try CanaryShare($0) },
                    stoodAt: row.optionalTime("stood_at"), pausedAt: row.optionalTime("paused_at"),
                    reason: row.reason, retryAt: row.optionalTime("retry_at"))
            }
    }

    /// Apps of which only some replicas have a release.
    public func appsWithCanary() throws -> [ObjectKey] {
        let rows = try db.rows(
            "SELECT namespace, app FROM rollout_guides WHERE canary IS NOT NULL ORDER BY namespace, app")
        return rows.map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("app")) }
    }

    /// The services of an app as the release before the one of a rollout has them, with the replicas they have now; those that the
    /// rollout leaves out with what they had.
    /// - Returns: by name, without those it did not have.
    public func formerServices(of rollout: RolloutRow, now services: [ServiceRow]) throws -> [String: ServiceRow] {
        guard let release = rollout.previousRelease,
            let row = try db.row(
                "SELECT services FROM releases WHERE namespace = ? AND app = ? AND release = ?",
                [rollout.app.namespace, rollout.app.name, release])
        else { return [:] }
        let kept = try ReleaseService.all(row.text("services"))
        var former: [String: ServiceRow] = [:]
        for service in services {
            guard let old = kept.first(where: { $0.name == service.name }) else { continue }
            var row = service
            row.generation = old.generation
            row.spec = old.spec
            if service.removed { (row.removed, row.replicas) = (false, old.replicas) }
            row.spec.replicas = row.replicas
            former[service.name] = row
        }
        return former
    }
}
