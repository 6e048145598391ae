// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Store

/// Lists the objects to restore with a deleted app, and those that still exist. Its methods block.
struct Undeletion: Sendable {
    let namespace: String
    /// The app, and the deleted apps whose databases it uses.
    let apps: Set<String>
    let secrets: Set<String>
    /// Their volumes that still exist, and all replicas of the databases that have one of these.
    private(set) var keptVolumes: [String] = []
    private(set) var notes: [String] = []
    /// The volumes and the databases whose data comes from the backup. A database is named by the pattern of its volumes.
    private var restoredData: Set<String> = []

    init(of app: ObjectKey, old: StateView, live: StateView) throws {
        let needs: CopyNeeds = try CopyNeeds(of: app, in: old)
        func key(_ name: String) -> ObjectKey { app.sibling(name) }
        (namespace, secrets) = (app.namespace, needs.secrets)
        apps = try needs.apps.filter { try $0 == app.name || live.app(key($0)) == nil }
        notes = apps.subtracting([app.name]).sorted().map {
            "app `\($0)` is restored too, because `\(app.name)` uses its database"
        }
        let specs: [ServiceSpec] = try apps.flatMap { try old.services(of: key($0)) }.map(\.spec)
        let patterns: [String] = specs.compactMap { DatabaseService.volume(of: $0) }
        let present: [VolumeRow] = try live.volumes(namespace: namespace)
        var found: Set<String> = []
        restoredData = Set(patterns)
        for volume in try old.volumes(namespace: namespace) {
            let name: String = volume.key.name
            // The data of a database is kept or restored as a whole.
            let pattern: String? = patterns.first { ReplicaVolumes.stands($0, for: name) }
            let same: [VolumeRow] = present.filter { ReplicaVolumes.stands(pattern ?? name, for: $0.key.name) }
            guard !same.isEmpty else {
                restoredData.insert(name)
                continue
            }
            keptVolumes.append(name)
            restoredData.remove(pattern ?? name)
            guard !apps.isDisjoint(with: volume.users) else { continue }
            for row in same { try Self.check(row, formerUsers: volume.users, for: app) }
            found.formUnion(same.map { "`\($0.key.name)`" })
        }
        guard !found.isEmpty else { return }
        notes.append("these volumes were not deleted, and keep their data: \(found.sorted().joined(separator: ", "))")
    }

    private static func check(_ volume: VolumeRow, formerUsers: [String], for app: ObjectKey) throws(Problem) {
        guard !volume.deleting else {
            throw Problem(
                .conflict, "cannot restore app `\(app)`: its volume `\(volume.key.name)` is still being deleted",
                hint: "try again when `hivemind volume ls\(app.namespaceFlag)` no longer lists it")
        }
        guard let other = volume.users.first(where: { !formerUsers.contains($0) }) else { return }
        throw Problem(
            .conflict, "cannot restore app `\(app)`: app `\(other)` now uses its volume `\(volume.key.name)`",
            hint: "restore a copy with --into-namespace")
    }

    /// Whether a record of the namespace comes back.
    /// - Parameters:
    ///   - volumes, secrets: those in the draft.
    func keeps(_ id: RecordID, _ rule: RecordImport, volumes: [String], secrets: Set<String>) -> Bool {
        let name: String = id.name.split(separator: "/").dropFirst().first.map(String.init) ?? ""
        switch rule {
        // The leader deletes the grants that no work uses.
        case .grant: return true
        case .app: return apps.contains(name)
        case .secret: return secrets.contains(name)
        case .volume, .volumeSetting, .standby: return volumes.contains(name)
        case .database: return restoredData.contains(name)
        case .whole, .wholeIfFinished, .leftOut: return false
        }
    }
}
