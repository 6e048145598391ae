// SPDX-License-Identifier: Apache-2.0
package import Model

package struct DatabaseView: Hashable, Codable, Sendable {
    package enum Status: String, Codable, Sendable, CaseIterable {
        case starting, healthy, degraded, unavailable, stopped, unknown
    }

    package struct Member: Hashable, Codable, Sendable {
        package enum Role: String, Codable, Sendable, CaseIterable { case primary, sync, replica }

        /// A target for `logs` and `exec`, such as `db.2`.
        package var name: String
        package var replica: Int
        package var volume: String
        package var node: String?
        package var task: TaskID?
        package var address: IPv4Address?
        package var role: Role = .replica
        package var state: String = "unknown"
        package var timeline: Int?
        package var lagBytes: Int64?
        /// True if it may still run old tools, which do not report their version.
        package var hasOldTools: Bool?
        /// The major version of PostgreSQL in its image.
        package var version: Int?
        /// The numbers of the directories `before-upgrade-N` in its volume.
        package var oldData: [Int]?
        /// Whether its volume has a data directory; nil until the replica has reported that.
        package var hasData: Bool?

        package init(name: String, replica: Int, volume: String) {
            (self.name, self.replica, self.volume) = (name, replica, volume)
        }
    }

    /// A requested backup or restore.
    package struct Job: Hashable, Codable, Sendable {
        package enum Kind: String, Codable, Sendable, CaseIterable { case backup, restore }

        package var id: Int
        package var kind: Kind
        package var running: Bool = true
        package var error: String?
        /// A few words, such as `copying files: 40%`.
        package var progress: String?
        /// Set by a successful restore.
        package var result: DatabaseRecovery?

        package init(id: Int, kind: Kind) { (self.id, self.kind) = (id, kind) }
    }

    package var name: String
    package var namespace: String
    package var app: String
    package var service: String
    package var engine: String = DatabaseService.engine
    package var image: String
    package var replicas: Int
    package var synchronous: Bool
    package var status: Status = .unknown
    /// The name of the member that accepts writes.
    package var primary: String?
    package var primaryNode: String?
    package var host: String
    package var readerHost: String
    package var port: UInt16 = DatabaseService.port
    package var user: String
    package var database: String
    /// The name of the secret with the connection URL.
    package var secret: String
    /// Nil if the service sets its own password.
    package var passwordSecret: String?
    /// The name of the secret with the URL for apps, whose role is no superuser; nil until that secret exists.
    package var appSecret: String?
    /// The major version of PostgreSQL that the data has.
    package var version: Int?
    /// The latest one.
    package var upgrade: DatabaseUpgrade?
    package var oldData: DatabaseOldData?
    package var members: [Member] = []
    package var problems: [Reason] = []
    /// The member that is about to become the primary.
    package var switchoverTo: String?
    package var backup: DatabaseBackupRule?
    /// Oldest first. A long list leaves out the backups after the first.
    package var backups: [DatabaseBackupFile] = []
    /// The latest one.
    package var job: Job?
    /// Identifies the data, also in its backups.
    package var dataId: String?
    /// True if its data should exist, but no replica has it. It then waits for a restore.
    package var lost: Bool?
    /// Its own bucket first, then the cluster's target.
    package var targets: [DatabaseTarget]?
    /// The latest one.
    package var verification: DatabaseVerification?

    package init(_ spec: ServiceSpec, of key: ObjectKey) {
        name = DatabaseService.name(app: key.name, service: spec.name)
        (namespace, app, service) = (key.namespace, key.name, spec.name)
        (image, replicas, synchronous) = (spec.image, spec.replicas, DatabaseService.isSynchronous(spec))
        let domain: String = "\(key.name).\(key.namespace).hive.internal"
        host = spec.name == key.name ? domain : "\(spec.name).\(domain)"
        readerHost = "\(ServiceSpec.readerName(of: spec.name)).\(domain)"
        func variable(_ name: String) -> String? { spec.environment[name].flatMap { $0.isEmpty ? nil : $0 } }
        user = variable("POSTGRES_USER") ?? "postgres"
        database = variable("POSTGRES_DB") ?? user
        secret = "\(name).url"
        let hasPassword: Bool =
            variable("POSTGRES_PASSWORD") ?? variable("POSTGRES_PASSWORD_FILE") != nil
            || spec[.secret].contains { $0.variable == "POSTGRES_PASSWORD" }
        passwordSecret = hasPassword ? nil : "\(name).password"
    }

    /// Whether every replica does its part. Failing backups or used-up connections can still make the database degraded.
    package var isComplete: Bool {
        let hasStandby: Bool = !synchronous || replicas == 1 || members.contains { $0.role == .sync }
        return status == .healthy
            || status == .degraded && hasStandby && members.allSatisfy { ["running", "streaming"].contains($0.state) }
    }

    package func memberName(_ replica: Int) -> String { (app == service ? app : "\(app)/\(service)") + ".\(replica)" }

    /// - Parameter word: the name or number of a replica, its task or its node.
    package var key: ObjectKey { ObjectKey(namespace: namespace, name: name) }
    package var appKey: ObjectKey { ObjectKey(namespace: namespace, name: app) }
    /// Its service, as the argument of `app scale` or `app restart`.
    package var serviceKey: ObjectKey {
        ObjectKey(namespace: namespace, name: app == service ? app : "\(app)/\(service)")
    }
    package var infoCommand: String { "hivemind database info \(key.argument)" }
    package var whyCommand: String { "hivemind why \(appKey.argument)" }

    package func logsCommand(of source: String) -> String { "hivemind logs \(source)\(key.namespaceFlag)" }

    package func member(_ word: String) throws(Problem) -> Member {
        let matching: [Member] = members.filter {
            [$0.name, "\($0.replica)", "\(service).\($0.replica)", $0.node, $0.task?.raw].contains(word)
        }
        guard let found = matching.first(where: { $0.role != .primary }) ?? matching.first else {
            throw Problem(
                .notFound, "database `\(name)` has no replica \(Validation.shown(word))",
                hint: "use one of \((members.map(\.name) + members.compactMap(\.node)).joined(separator: ", "))")
        }
        return found
    }
}
