// SPDX-License-Identifier: Apache-2.0
internal import ClusterMembership
internal import DaemonSupport
internal import Model
internal import Replication
internal import Store

extension NodeBackend {
    /// `host:port` of this node's API, the public address first if the API listens there. Empty without a TCP listener.
    package func apiAddresses() async throws -> [String] {
        let usual: [String] = membership.api.map { ["\($0)"] } ?? []
        guard let listen = membership.listen, listen.isEverywhere else { return usual }
        let outside: IPv4Address? = try await state.read { [id = identity.id] view in
            try view.node(id).flatMap { try view.publicAddresses(of: $0).first?.v4 }
        }
        guard let first = outside.map({ "\($0):\(listen.port)" }) else { return usual }
        return [first] + usual.filter { $0 != first }
    }
}
