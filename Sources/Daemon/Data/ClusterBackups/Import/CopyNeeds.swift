// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Store

/// The apps and secrets of its namespace without which the copy of an app does not work.
struct CopyNeeds: Sendable {
    /// The app, and those with a database whose secrets one of them uses.
    var apps: Set<String>
    /// The secrets of these databases, also those that no service mounts.
    var secrets: Set<String> = []

    init(of app: ObjectKey, in view: StateView) throws {
        var specs: [String: [ServiceSpec]] = [:]
        for row in try view.apps() where row.key.namespace == app.namespace && !row.deleting {
            guard try view.job(row.key) == nil else { continue }
            specs[row.key.name] = try view.services(of: row.key).filter { !$0.removed }.map(\.spec)
        }
        guard specs[app.name] != nil else {
            throw Problem(
                .notFound, "the backup has no app `\(app)`",
                hint: specs.isEmpty
                    ? "check the namespace" : "use one of \(specs.keys.sorted().prefix(20).joined(separator: ", "))")
        }
        let databases: [(app: String, name: String)] = specs.flatMap { owner, services in
            services.filter(DatabaseService.isDatabase).map {
                (owner, DatabaseService.name(app: owner, service: $0.name))
            }
        }
        var found: Set<String> = [app.name]
        var unseen: [String] = [app.name]
        while let next = unseen.popLast() {
            for database in databases
            where (specs[next] ?? []).contains(where: { $0.usesSecret(ofDatabase: database.name) }) {
                if found.insert(database.app).inserted { unseen.append(database.app) }
            }
        }
        apps = found
        let names: [String] = try view.secrets(namespace: app.namespace).map(\.name)
        for database in databases where found.contains(database.app) {
            secrets.formUnion(names.filter { $0.hasPrefix("\(database.name).") })
        }
    }
}

extension ServiceSpec {
    /// The secrets of a database are named `NAME.url`, `NAME.password` and so on.
    func usesSecret(ofDatabase name: String) -> Bool { self[.secret].contains { $0.name.hasPrefix("\(name).") } }
}
