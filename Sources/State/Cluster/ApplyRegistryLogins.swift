// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Logins of registries.
extension Applier {
    static let registryLoginsMax = 1_000
    static let namespaceLoginsMax = 50

    func putRegistryLogin(_ login: RegistryLoginRow) throws -> Applied.Outcome {
        let isNew = try db.row("SELECT 1 FROM registry_logins WHERE registry = ?", [login.registry]) == nil
        if isNew {
            let owner = ScopedName(login.registry).owner
            let count = try StateView(db: db).registryLogins().count { ScopedName($0.registry).owner == owner }
            guard count < (owner == nil ? Self.registryLoginsMax : Self.namespaceLoginsMax) else {
                return .refused(
                    Problem(
                        .conflict,
                        "limit of \(count) registry logins reached",
                        hint: "delete a login: hivemind registry logout REGISTRY"))
            }
        }
        try db.run(
            """
            INSERT INTO registry_logins VALUES (?, ?, ?, ?)
            ON CONFLICT (registry) DO UPDATE SET username = excluded.username, sealed_secret = excluded.sealed_secret,
                version = excluded.version
            """, [login.registry, login.username, login.sealedSecret, version])
        return .done(isNew ? .created : .changed)
    }

    func removeRegistryLogin(_ change: RegistryLoginChange) throws -> Applied.Outcome {
        try db.run("DELETE FROM registry_logins WHERE registry = ?", [change.registry])
        return .done(db.changesCount > 0 ? .changed : .unchanged)
    }
}
