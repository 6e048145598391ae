// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import Logging
package import Model
package import Store

/// Why a volume exists. Its name cannot tell: a user, an image and two Compose projects can all arrive at `shop-db-data`.
package struct VolumeOrigin: Codable, Hashable, Sendable {
    /// The project that owns a volume.
    static let records: RecordType<ObjectKey, VolumeOrigin> = RecordType(
        "volume_origin", coding: .snakeCase, owner: { .volume($0) })

    /// The volume's creation time, so that the record does not apply to a later volume of the same name.
    var createdAt: Timestamp
    /// The app of the Compose project that owns it.
    package var project: String?
    /// It was created for an image's `VOLUME` or a mount without a source.
    package var anonymous: Bool?
}

extension AppSpec {
    /// The app of the Compose project that these services belong to. It differs from `key` for `app run`.
    fileprivate var project: String? {
        if let run = services.lazy.compactMap(RunOf.init).first { return run.app }
        return services.contains(where: \.isOfComposeFile) ? key.name : nil
    }
}

extension ServiceSpec {
    var isOfComposeFile: Bool { standalone == nil && labels["com.docker.compose.project"] != nil }
}

extension StateView {
    package func origin(of volume: VolumeRow) throws -> VolumeOrigin {
        try recordedOrigin(of: volume) ?? inferredOrigin(of: volume)
    }

    func recordedOrigin(of volume: VolumeRow) throws -> VolumeOrigin? {
        let origin = try get(VolumeOrigin.records, volume.key)?.value
        return origin?.createdAt == volume.createdAt ? origin : nil
    }

    /// The existing volumes of these names, which may be templates such as `data-{replica}`.
    func volumes(named names: Set<String>, in namespace: String) throws -> [VolumeRow] {
        guard names.contains(where: ReplicaVolumes.isOwn) else {
            return try names.sorted().compactMap { try volume(ObjectKey(namespace: namespace, name: $0)) }
        }
        return try volumes(namespace: namespace).filter { row in
            names.contains { ReplicaVolumes.stands($0, for: row.key.name) }
        }
    }

    /// Rejects a deploy in which a derived volume name would give the app the data of another Compose project.
    /// - Parameter derived: the names that the user did not choose.
    /// - Returns: the names of the app's volumes that do not exist yet.
    fileprivate func checkVolumes(of spec: AppSpec, derived: Set<String>) throws -> Set<String> {
        let mounted = Set(spec.services.flatMap(\.volumeNames))
        let app = spec.key.sibling(spec.project ?? spec.key.name)
        // An app keeps a volume that it mounts already.
        for row in try volumes(named: derived.intersection(mounted), in: app.namespace)
        where !row.users.contains(app.name) {
            guard let owner = try origin(of: row).project, owner != app.name, try !formerNames(of: app).contains(owner)
            else { continue }
            throw Problem(
                .conflict,
                "volume `\(row.key.name)` belongs to Compose project `\(owner)`, and `\(app.name)` would use the same "
                    + "name for a volume of its own",
                hint: "mount a volume with another name; to share the data, set `name: \(row.key.name)` on the volume "
                    + "in the Compose file")
        }
        return try mounted.filter { try volume(ObjectKey(namespace: app.namespace, name: $0)) == nil }
    }

    /// The origins that are not recorded yet, of the volumes that an app mounts.
    fileprivate func newOrigins(
        of spec: AppSpec, created: Set<String>, claimed: Set<String>, anonymous: Set<String>
    ) throws -> [ObjectKey: VolumeOrigin] {
        var origins: [ObjectKey: VolumeOrigin] = [:]
        let project = spec.project, mounted = Set(spec.services.flatMap(\.volumeNames))
        let claimed = claimed.intersection(mounted)
        for row in try volumes(named: mounted, in: spec.key.namespace)
        where try recordedOrigin(of: row) == nil {
            var origin = try origin(of: row)
            if created.contains(row.key.name) {
                origin.project = project
                if anonymous.contains(row.key.name) { origin.anonymous = true }
            } else if claimed.contains(where: { ReplicaVolumes.stands($0, for: row.key.name) }) {
                origin.project = origin.project ?? project
            } else {
                continue
            }
            if origin.project != nil || origin.anonymous != nil { origins[row.key] = origin }
        }
        return origins
    }

}

/// Checks and records which project owns the volumes of a deploy.
package struct VolumeOwners: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// - Returns: the names of the app's volumes that the deploy will create.
    /// - Throws: `conflict` if a derived name is that of another project's volume.
    @discardableResult
    package func checkVolumeOwners(_ spec: AppSpec, imageVolumes: [String], _ claims: VolumeClaims?) async throws
        -> Set<String>
    {
        guard spec.services.contains(where: { !$0.volumeNames.isEmpty }) else { return [] }
        let derived = Set((claims?.project ?? []) + imageVolumes)
        return try await backend.state.read { try $0.checkVolumes(of: spec, derived: derived) }
    }

    /// Call it after the deploy.
    /// - Parameter created: the result of `checkVolumeOwners`.
    package func recordVolumeOwners(
        _ spec: AppSpec, imageVolumes: [String], _ claims: VolumeClaims?, created: Set<String>
    ) async throws {
        guard !created.isEmpty || claims != nil else { return }
        let anonymous = Set((claims?.anonymous ?? []) + imageVolumes)
        let origins = try await backend.state.read {
            try $0.newOrigins(
                of: spec, created: created, claimed: Set(claims?.project ?? []), anonymous: anonymous)
        }
        await record(origins)
    }

    /// A failure is only logged: the app has changed, and `rm --volumes` keeps a volume without a record.
    package func record(_ origins: [ObjectKey: VolumeOrigin]) async {
        guard let namespace = origins.keys.first?.namespace else { return }
        do {
            let items = try origins.sorted(on: \.key).map { try VolumeOrigin.records.put($0.key, $0.value) }
            // The request's idempotency key belongs to the change of the app.
            _ = try await NodeBackend.$writeKey.withValue(nil) {
                try await backend.write(.records(items))
            }
        } catch {
            backend.log.warning(
                "cannot record the owners of volumes", metadata: ["namespace": "\(namespace)", "reason": "\(error)"])
        }
    }
}
