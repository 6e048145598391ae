// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Names that lead out of the cluster.
extension Applier {
    func putExternalService(_ change: PutExternalService) throws -> Applied.Outcome {
        let key = change.service
        if try appRow(key) != nil {
            return .refused(
                Problem(
                    .conflict,
                    "cannot create external service `\(key)`: an app has that name",
                    hint: "choose another name for the external service")
            )
        }
        if case .address(.v4(let address)) = change.place.host {
            let ranges = try StateMachine.meta(db).ranges
            guard !ranges.containers.contains(address), !ranges.virtual.contains(address) else {
                return .refused(
                    Problem(
                        .invalidSpec,
                        "\(address) is a cluster address and may later be assigned to another app",
                        hint: "use the app's name, or give the app another DNS name with --network-alias"))
            }
        }
        let known = try StateView(db: db).externalService(key)
        if known?.place == change.place { return .done(.unchanged) }
        if known == nil {
            let count = try db.row("SELECT count(*) AS n FROM external_services")?.integer("n") ?? 0
            guard
                try allowsAnother(.externalServices, used: count, in: key.namespace, rows: "external_services WHERE 1")
            else {
                return .refused(
                    Problem(
                        .conflict,
                        "limit of \(count) external services reached",
                        hint: "hivemind service rm NAME\(key.namespaceFlag)"))
            }
            try takeName(key)
        }
        try db.run(
            """
            INSERT INTO external_services VALUES (?, ?, ?, ?, ?)
            ON CONFLICT (namespace, name) DO UPDATE SET place = excluded.place, version = excluded.version
            """, [key.namespace, key.name, change.place.description, version, now.milliseconds])
        touched.policies = true
        return .done(known == nil ? .created : .changed)
    }

    func removeExternalService(_ change: ExternalServiceChange) throws -> Applied.Outcome {
        let key = change.service
        try db.run("DELETE FROM external_services WHERE namespace = ? AND name = ?", [key.namespace, key.name])
        guard db.changesCount > 0 else {
            let isApp = try appRow(key) != nil
            return .refused(
                Problem(
                    .notFound,
                    isApp
                        ? "`\(key)` is an app, not an external service" : "no external service `\(key)`",
                    hint: isApp
                        ? "hivemind app rm \(key.argument)"
                        : "run `hivemind service ls\(key.namespaceFlag)` to list the services"))
        }
        touched.policies = true
        return .done(.changed)
    }

    /// An app would never be reached by a name that leads elsewhere.
    func refusal(ofNaming key: ObjectKey) throws -> Problem? {
        guard let other = try StateView(db: db).externalService(key) else { return nil }
        return Problem(
            .conflict,
            "the name `\(key)` belongs to an external service that points to \(other.place)",
            hint: "choose another name for the app, or delete the external service: hivemind service "
                + "rm \(key.argument)")
    }
}
