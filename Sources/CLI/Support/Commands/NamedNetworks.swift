// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
internal import Console
internal import Model
internal import Parse

extension ServiceFlags {
    /// Checks the names in `--network`. A network exists while a service of the namespace is on it.
    /// - Throws: `.usage` for an unknown name, which would otherwise isolate the container in silence.
    package func checkingNetworks(_ client: Client) async throws -> ServiceFlags {
        let names: [String] = container.networkNames
        guard !names.isEmpty else { return self }
        let namespace: String = client.namespace ?? ObjectKey.defaultNamespace
        let services: [ServiceView] = try await client.call(ServiceAPI.list).value.items.filter {
            $0.namespace == namespace
        }
        let known: Set<String> = Set(services.flatMap { $0.spec.joinedNetworks ?? [] })
        var checked: ServiceFlags = self
        for name in names where !known.contains(name) {
            // An app without a Compose file accepts its namespace, so its default network needs no joining.
            guard services.contains(where: { "\($0.app)_default" == name && $0.spec.joinedNetworks == nil }) else {
                let list: String = known.sorted().prefix(10).joined(separator: ", ")
                throw CLIError.usage(
                    "--network `\(name.printable)`: namespace `\(namespace)` has no such network",
                    hint: known.isEmpty
                        ? "omit --network: apps reach each other by name. Only Compose files create networks"
                        : "use one of its networks: \(list)")
            }
            checked.container.network.removeAll { $0 == name }
        }
        return checked
    }
}
