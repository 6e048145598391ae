// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Names that count only among the members of a network, as in Docker: those of standalone containers and of other apps.
struct NetworkNames: Sendable {
    private struct Key: Hashable {
        var network: ObjectKey
        /// In wire form.
        var name: [UInt8]
    }

    private struct Client {
        var networks: [ObjectKey]
        var links: [[UInt8]: [UInt8]] = [:]
        var isStandalone: Bool
    }

    private var targets: [Key: ServiceAddresses] = [:]
    private var clients: [UInt32: Client] = [:]

    init(_ table: NameTable) {
        var used: Set<ObjectKey> = []
        for client in table.clients {
            if client.links != nil { used.formUnion(Self.networks(client.networks, of: client.app)) }
            // Within one app, the cluster's own names suffice. A shared network is foreign to at least one of its apps.
            for name in client.networks ?? [] where !Self.isNetwork(name, of: client.app) {
                used.insert(ObjectKey(namespace: client.app.namespace, name: name))
            }
        }
        guard !used.isEmpty else { return }
        for client in table.clients {
            let shared: [ObjectKey] = Self.networks(client.networks, of: client.app).filter(used.contains)
            guard !shared.isEmpty else { continue }
            var entry: Client = Client(networks: shared, isStandalone: client.links != nil)
            for (alias, target) in client.links ?? [:] {
                if let name = Self.wire(alias) { entry.links[name] = Self.wire(target) }
            }
            clients[client.address.value] = entry
        }
        var merged: [Key: NamedService] = [:]
        for service in table.services {
            for (network, names) in Self.names(of: service) where used.contains(network) {
                for name in Set(names.flatMap { [$0, "\($0).\(network.name)"] }.compactMap(Self.wire)) {
                    let key: Key = Key(network: network, name: name)
                    // Replicas share an alias.
                    if merged[key] == nil { merged[key] = service } else { merged[key]?.endpoints += service.endpoints }
                }
            }
        }
        targets = merged.mapValues(ServiceAddresses.init)
    }

    /// - Parameter isFallback: false before the cluster's own names are tried, true after. Only a standalone container prefers the
    ///   names of its networks, so that it cannot take over a name that an app uses.
    func find(_ name: [UInt8], client address: UInt32, isFallback: Bool) -> ServiceAddresses? {
        guard let client = clients[address], client.isStandalone != isFallback else { return nil }
        for network in client.networks {
            if let found = targets[Key(network: network, name: client.links[name] ?? name)] { return found }
        }
        return nil
    }

    private static func names(of service: NamedService) -> [(network: ObjectKey, names: [String])] {
        guard let endpoints = service.standalone else {
            return networks(service.networks, of: service.app).map { ($0, [service.service] + service.aliases) }
        }
        return endpoints.map { (ObjectKey(namespace: service.app.namespace, name: $0.network), $0.aliases) }
    }

    /// A service that names no network is on its app's default network, as in Compose.
    private static func networks(_ names: [String]?, of app: ObjectKey) -> [ObjectKey] {
        (names ?? ["\(app.name)_default"]).map { ObjectKey(namespace: app.namespace, name: $0) }
    }

    private static func isNetwork(_ name: String, of app: ObjectKey) -> Bool {
        name.utf8.starts(with: app.name.utf8) && name.utf8.dropFirst(app.name.utf8.count).first == UInt8(ascii: "_")
    }

    private static func wire(_ name: String) -> [UInt8]? { DNSName(name.lowercased())?.wire }
}
