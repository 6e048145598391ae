// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// The network as a whole.
package enum NetworkRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(NetworkAPI.list, reads: .local) { _ in
                let list = try await backend.networks()
                return try .json(list, index: list.index)
            },
            Route(NetworkAPI.get, reads: .local) { request in
                let list = try await backend.networks()
                let name = request.names["name"] ?? ""
                guard let network = list.items.first(where: { $0.name == name }) else {
                    throw Problem(
                        .notFound, "no network \(Validation.shown(name))",
                        hint: "use \(list.items.map(\.name).joined(separator: " or "))")
                }
                return try .json(network, index: list.index)
            },
            Route(NetworkAPI.doctor, endsByItself: true, reads: .local) { _ in
                try .json(try await backend.diagnoseNetwork(), index: nil)
            },
            Route(NetworkAPI.addresses, endsByItself: true, reads: .local) { _ in
                try .json(try await backend.checkAddresses(), index: nil)
            },
        ]
    }
}
