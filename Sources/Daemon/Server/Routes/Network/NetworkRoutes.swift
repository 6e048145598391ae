// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// The network as a whole.
package enum NetworkRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let networks = Networks(backend)
        return [
            .list(NetworkAPI.list) { _ in try await networks.networks() },
            Route(NetworkAPI.get, reads: .local) { request in
                let list = try await networks.networks()
                let name = request.names["name"] ?? ""
                guard let network = list.items.first(where: { $0.name == name }) else {
                    throw Problem(
                        .notFound, "no network \(Validation.shown(name))",
                        hint: "use \(list.items.map(\.name).joined(separator: " or "))")
                }
                return try .json(network, index: list.index)
            },
            Route(NetworkAPI.doctor, endsByItself: true, reads: .local) { _ in
                try .json(try await networks.diagnoseNetwork())
            },
            Route(NetworkAPI.addresses, endsByItself: true, reads: .local) { _ in
                try .json(try await networks.checkAddresses())
            },
        ]
    }
}
