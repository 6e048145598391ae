// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for databases. A database is deleted, scaled and updated through its app.
package enum DatabaseAPI {
    package static let list = Endpoint<NoBody, ItemList<DatabaseView>>(
        .get, "/v1/databases", access: .read(.app), group: .data, summary: "List databases")
    /// After a 202, poll until `switchover_to` is gone, `job` or `verification` stops running, or `upgrade.phase` is
    /// `finished` or `failed`.
    package static let get = Endpoint<NoBody, DatabaseView>(
        .get, "/v1/databases/{name}", access: .read(.app), group: .data, summary: "Get a database")
    /// Gets 409 if it exists. Scale, update and delete a database through its app.
    package static let create = Endpoint<DatabaseSpec, DatabaseView>(
        .put, "/v1/databases/{name}", access: .write(.app), group: .data, summary: "Create a database", statuses: [201])
    package static let switchover = Endpoint<SwitchoverRequest, DatabaseView>(
        .post, "/v1/databases/{name}/switchover", access: .write(.app), group: .data,
        summary: "Make another replica the primary", statuses: [202])
    package static let backUp = Endpoint<DatabaseBackupRequest, DatabaseView>(
        .post, "/v1/databases/{name}/backup", access: .write(.app), group: .data,
        summary: "Start a backup of a database", statuses: [202])
    package static let endBackups = Endpoint<NoBody, NoBody>(
        .delete, "/v1/databases/{name}/backup", access: .write(.app), group: .data,
        summary: "Turn off the backups of a database", statuses: [204])
    package static let restore = Endpoint<DatabaseRestoreRequest, DatabaseView>(
        .post, "/v1/databases/{name}/restore", access: .write(.app), group: .data,
        summary: "Restore a database to a point in time", statuses: [202])
    package static let verify = Endpoint<NoBody, DatabaseView>(
        .post, "/v1/databases/{name}/verify", access: .write(.app), group: .data,
        summary: "Restore the backups of a database into a scratch replica, and check it", statuses: [202])
    /// Needs the permission `secret`, as does deleting the data.
    package static let upgrade = Endpoint<DatabaseUpgradeRequest, DatabaseView>(
        .post, "/v1/databases/{name}/upgrade", access: .write(.app), group: .data,
        summary: "Move a database to another major version, or undo that", statuses: [202])
    package static let deleteData = Endpoint<NoBody, DatabaseData>(
        .delete, "/v1/databases/{name}/data", access: .write(.volume), group: .data,
        summary: "Delete the volumes and secrets of a deleted database", statuses: [202])
}

/// The volumes of a deleted database, and the app that it belonged to.
package struct DatabaseData: Hashable, Codable, Sendable {
    package var app: String
    package var volumes: [String]

    package init(app: String, volumes: [String]) { (self.app, self.volumes) = (app, volumes) }
}

/// The settings of a new database. Nil selects the default.
package struct DatabaseSpec: Hashable, Codable, Sendable {
    package var engine: String?
    package var image: String?
    package var replicas: Int?
    package var synchronous: Bool?
    package var user: String?
    package var database: String?
    /// PostgreSQL parameters, each as `NAME=VALUE`.
    package var settings: [String]?
    package var ports: [PortSpec]?
    package var resources: Resources?
    package var constraints: [String]?

    package init() {}

    package func service(named name: String) throws(Problem) -> ServiceSpec {
        try Problem.at("engine", DatabaseService.check(engine: engine ?? DatabaseService.engine))
        var spec: ServiceSpec = ServiceSpec(
            name: name, image: image ?? DatabaseService.defaultImage,
            replicas: replicas ?? DatabaseService.defaultReplicas,
            ports: ports ?? [], resources: resources ?? Resources(),
            placement: constraints.map { Placement(constraints: $0) })
        try Problem.at("replicas", DatabaseService.check(replicas: spec.replicas, least: 1))
        for case let word? in [user, database] where !(1...63).contains(word.utf8.count) {
            throw Problem(
                .invalidSpec, "invalid user or database name \(Validation.shown(word))", hint: "use 1 to 63 bytes"
            ).at(word == user ? "user" : "database")
        }
        for setting in settings ?? [] where !setting.dropFirst().contains("=") {
            throw Problem(
                .invalidSpec, "invalid setting \(Validation.shown(setting))",
                hint: "use NAME=VALUE, such as max_connections=200"
            ).at("settings")
        }
        (spec.environment["POSTGRES_USER"], spec.environment["POSTGRES_DB"]) = (user, database)
        if let settings, !settings.isEmpty { spec.command = ["postgres"] + settings.flatMap { ["-c", $0] } }
        return try DatabaseService.expanded(spec, app: name, isSynchronous: synchronous ?? true)
    }
}

package struct SwitchoverRequest: Hashable, Codable, Sendable {
    /// A replica's name or number, or its node; nil for the synchronous standby.
    package var to: String?
    /// Promotes the replica although it may lack commits. It has no effect while there is a primary.
    package var force: Bool?

    package init(to: String?, force: Bool?) { (self.to, self.force) = (to, force) }
}
