// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension Applier {
    /// - Parameter key: the app as it is called now.
    func noteFormerName(_ name: String, of key: ObjectKey) throws {
        // It is called so again.
        try db.run(
            "DELETE FROM former_names WHERE namespace = ? AND app = ? AND name = ?",
            [key.namespace, key.name, key.name])
        try db.run(
            "INSERT OR REPLACE INTO former_names VALUES (?, ?, ?, ?, 1)",
            [key.namespace, key.name, name, now.milliseconds])
        try db.run(
            """
            DELETE FROM former_names WHERE namespace = ?1 AND app = ?2 AND name NOT IN (
                SELECT name FROM former_names WHERE namespace = ?1 AND app = ?2 ORDER BY since DESC, name LIMIT ?3)
            """, [key.namespace, key.name, FormerNameTable.countMax])
    }

    /// An app that is called so now: the name leads to no other any more.
    func takeName(_ key: ObjectKey) throws {
        let others = try db.rows(
            "SELECT app FROM former_names WHERE namespace = ? AND name = ? AND resolves = 1 ORDER BY app",
            [key.namespace, key.name])
        guard !others.isEmpty else { return }
        try db.run(
            "UPDATE former_names SET resolves = 0 WHERE namespace = ? AND name = ?", [key.namespace, key.name])
        for row in others { touched.apps.insert(key.sibling(row.text("app"))) }
    }

    /// A release of the app is in, under its name of now.
    func endAliases(of key: ObjectKey) throws {
        try db.run(
            "UPDATE former_names SET resolves = 0 WHERE namespace = ? AND app = ?", [key.namespace, key.name])
    }

    func forgetFormerNames(of key: ObjectKey) throws {
        try db.run("DELETE FROM former_names WHERE namespace = ? AND app = ?", [key.namespace, key.name])
    }

    /// As the app of that name is called now; the name itself where it was never another's.
    func presentName(of key: ObjectKey) throws -> String {
        if try appRow(key) != nil { return key.name }
        return try db.row(
            "SELECT app FROM former_names WHERE namespace = ? AND name = ? ORDER BY since DESC, app LIMIT 1",
            [key.namespace, key.name])?.text("app") ?? key.name
    }

    /// Volumes that images ask for are named after their app. One that gets the former name of another must not get its data.
    func refusal(ofInheriting spec: AppSpec) throws -> Problem? {
        let key = spec.key
        let heirs = try db.rows(
            "SELECT app FROM former_names WHERE namespace = ? AND name = ? AND app <> ? ORDER BY app",
            [key.namespace, key.name, key.name]
        ).map { $0.text("app") }
        guard !heirs.isEmpty else { return nil }
        for service in spec.services {
            for mount in service.mounts where ImageVolumes.made(mount, service: service.name, app: key.name) {
                guard case .volume(let name) = mount.source else { continue }
                let users = try volumeUsers(key.sibling(name))
                guard let heir = heirs.first(where: users.contains) else { continue }
                let problem = Problem(
                    .conflict,
                    "volume `\(name)` holds the data of app `\(heir)`, which was renamed from "
                        + "`\(key.name)`",
                    hint: "specify another volume for this app: --volume NAME:\(mount.target)")
                return problem.about(
                    .init(kind: "volume", name: name, namespace: key.namespace),
                    ownedBy: .init(kind: "app", name: heir, namespace: key.namespace))
            }
        }
        return nil
    }
}
