// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// The rows of an app's services.
extension Applier {
    func serviceRows(_ key: ObjectKey) throws -> [ServiceRow] {
        try db.rows(
            "\(ServiceRow.select) WHERE s.namespace = ? AND s.app = ? ORDER BY s.name", [key.namespace, key.name]
        ).map(ServiceRow.init)
    }

    func nextGeneration(_ key: ObjectKey, _ service: String) throws -> Int {
        let row = try db.row(
            "SELECT max(generation) AS latest FROM specs WHERE namespace = ? AND app = ? AND service = ?",
            [key.namespace, key.name, service])
        return (row?.optionalInteger("latest") ?? 0) + 1
    }

    /// Writes service, spec and VIP. Returns a problem when no address can be had.
    /// - Parameter isRecreated: its containers start without their files even if the spec is the same.
    func putService(
        _ key: ObjectKey, _ spec: ServiceSpec, generation: Int, previous: ServiceRow?, isRecreated: Bool = false
    ) throws -> Problem? {
        if let previous, !previous.removed, !isRecreated, previous.spec.taskFields == spec.taskFields {
            try passFiles(of: previous, to: generation)
        }
        var vip = previous?.vip
        if vip == nil, spec.standalone == nil {
            guard try allowsAnotherVirtualAddress(in: key.namespace),
                let address = try takeVirtualAddress(owner: "service/\(key.namespace)/\(key.name)/\(spec.name)")
            else {
                return Problem(
                    .conflict,
                    "no free virtual IP address for service `\(spec.name)`",
                    hint: "delete unused apps")
            }
            vip = address
        }
        try db.run(
            """
            INSERT INTO specs VALUES (?, ?, ?, ?, ?)
            ON CONFLICT (namespace, app, service, generation) DO UPDATE SET spec = excluded.spec
            """,
            [key.namespace, key.name, spec.name, generation, try encodeText(spec)])
        try db.run(
            """
            INSERT INTO services VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, 0, ?)
            ON CONFLICT (namespace, app, name) DO UPDATE SET image = excluded.image,
                image_digest = excluded.image_digest, replicas = excluded.replicas, generation = excluded.generation,
                vip = excluded.vip, endpoint_mode = excluded.endpoint_mode, removed = 0, version = excluded.version
            """,
            [
                key.namespace, key.name, spec.name, spec.image, spec.imageDigest ?? "", spec.replicas, generation,
                vip?.description, spec.endpointMode.rawValue, version,
            ])
        noteService(key, spec.name, previous == nil ? .created : .updated)
        return nil
    }

    /// The service leaves the app; its row goes when its tasks have and no rollout may bring it back.
    func markRemoved(_ key: ObjectKey, _ service: String) throws {
        try db.run(
            "UPDATE services SET removed = 1, replicas = 0, version = ? WHERE namespace = ? AND app = ? AND name = ?",
            [version, key.namespace, key.name, service])
        noteService(key, service, .updated)
    }
}
