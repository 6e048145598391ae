// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// Volumes of replicas that do not run any more: their data is there until somebody deletes it.
package struct KeptVolumes: Sendable {
    /// In the order of their replicas.
    package let names: [String]
    /// So many are named one by one.
    static let namedMax = 10

    /// - Parameters:
    ///   - services: with the replicas they are to have.
    ///   - volumes: those there are, of any namespace.
    package init(of services: [ServiceSpec], in namespace: String, among volumes: [VolumeView]) {
        let templates = services.flatMap { service in
            service.mounts.compactMap { mount -> (name: String, replicas: Int)? in
                guard case .volume(let name) = mount.source, ReplicaVolumes.isOwn(name) else { return nil }
                return (name, service.isGlobal ? .max : service.replicas)
            }
        }
        var found: [(replica: Int, name: String)] = []
        for volume in volumes where volume.namespace == namespace {
            let owners = templates.compactMap { template in
                ReplicaVolumes.replica(of: volume.name, named: template.name).map {
                    (replica: $0, isGone: $0 > template.replicas)
                }
            }
            // Another service may have it still.
            guard let first = owners.first, owners.allSatisfy({ $0.isGone }) else { continue }
            found.append((first.replica, volume.name))
        }
        names = found.sorted { ($0.replica, $0.name) < ($1.replica, $1.name) }.map(\.name)
    }

    /// `volumes data-2, data-3`; nil when there are none.
    package var text: String? {
        guard !names.isEmpty else { return nil }
        let more = names.count > Self.namedMax ? " and \(names.count - Self.namedMax) more" : ""
        return (names.count == 1 ? "volume " : "volumes ") + names.prefix(Self.namedMax).joined(separator: ", ") + more
    }
}
