// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Replication
internal import Sessions
package import Store
package import VolumeData

extension NodeBackend {
    /// Only for the cluster's backups and restores: it checks no permission.
    package func openHostDirectory(_ call: HostDirectoryCall, on node: NodeRow) async throws -> any ContainerSession {
        try await core.require(.level8)
        guard node.id != identity.id else { return try await nodeVolumes.open(call) }
        return try await RemoteSession(VolumeCall.openHostDirectory(call), on: node, calls)
    }
}
