// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Deploys
internal import Model

/// In a project's directory, a volume can be named as in the Compose file.
enum VolumeName {
    /// `shop-pgdata` for `pgdata`, unless a volume has exactly the given name.
    static func resolve(_ name: String, _ client: Client, _ terminal: Terminal) async throws -> String {
        guard let full = LocalProject.volume(name, terminal), full != name, !ReplicaVolumes.isOwn(full) else {
            return name
        }
        // Compose allows names that no volume here can have, such as `db_data`.
        guard (try? Validation.name(name, kind: "volume")) != nil else { return full }
        return try await view(name, client) == nil ? full : name
    }

    /// Nil if there is no such volume.
    static func view(_ name: String, _ client: Client) async throws -> Answer<VolumeView>? {
        try await ifFound { try await client.call(VolumeAPI.get, name) }
    }
}
