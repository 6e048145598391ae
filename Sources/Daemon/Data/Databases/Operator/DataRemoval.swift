// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DatabasePlan
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import Store

/// Deletes the volumes of deleted databases. The request is stored, so it does not depend on the client that made it.
struct DataRemoval: Sendable {
    let backend: NodeBackend

    func request(_ key: ObjectKey, by caller: Caller) async throws -> DatabaseData {
        let action: String = "delete the data and secrets of database `\(key)`"
        try Authorization.require(.secret, of: caller, to: action)
        let grant: StoredGrant? = try await backend.currentGrant()
        // The keeper writes the state too, until the last replica has stopped.
        var volumes: [VolumeRow] = []
        do {
            return try await backend.updateRecords(of: "database `\(key)`") { () -> (ChangeRecords?, DatabaseData) in
                let (stored, found): (StoredState, [VolumeRow]) = try await backend.state.read { view in
                    let stored: StoredState = try Self.deleted(key, view)
                    try view.permit(caller, dataOf: stored.volume, to: action)
                    return (stored, try stored.volumes(view))
                }
                volumes = found
                var state: DatabaseState = stored.state
                (state.discarded, state.removalGrant) = (found.map(\.createdAt), grant)
                let data = DatabaseData(app: state.app, volumes: found.map(\.key.name))
                return (ChangeRecords([try stored.replaced(by: state)]), data)
            }.result
        } catch is DryRun.Ended {
            throw DryRun.Ended(
                changes: volumes.map {
                    DryRunView.Item(kind: "volume", namespace: key.namespace, name: $0.key.name, change: "deleted")
                })
        }
    }

    /// Deletes the requested volumes that are no longer in use.
    func proceed(_ stored: StoredState) async throws {
        let (database, volumes): (Database?, [VolumeRow]) = try await backend.state.read {
            (try stored.database($0), try stored.discardedVolumes($0))
        }
        if database?.isDeleted == false {
            // A concurrent deploy has brought the database back.
            var state: DatabaseState = stored.state
            (state.discarded, state.removalGrant) = (nil, nil)
            try await backend.write(.records([try stored.replaced(by: state)]))
        }
        for volume in volumes where database == nil && !volume.deleting && volume.users.isEmpty {
            _ = try await backend.perform(as: DatabaseGrants.removal(of: stored)) {
                try await backend.write(.deleteVolume(VolumeChange(volume: volume.key)))
            }
        }
    }

    private static func deleted(_ key: ObjectKey, _ view: StateView) throws -> StoredState {
        let found: [StoredState] = try StoredState.all(view, namespace: key.namespace).filter {
            try $0.databaseName == key.name && !$0.isAbandoned(view)
        }
        guard let stored = found.first else {
            throw Problem(
                .notFound, "no database \(Validation.shown(key.description))",
                hint: "run `hivemind database ls\(key.namespaceFlag)` to list the databases")
        }
        guard found.count == 1 else {
            throw Problem(
                .conflict, "several databases were named `\(key)`", hint: "delete their data with `hivemind volume rm`")
        }
        guard try stored.database(view)?.isDeleted != false else {
            throw Problem(.conflict, "database `\(key)` still exists", hint: "delete app `\(stored.state.app)` first")
        }
        return stored
    }
}
