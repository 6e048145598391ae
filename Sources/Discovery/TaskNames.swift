// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Names that resolve to tasks, as in Docker: a container's own names, and generated host names (ADR 44).
struct TaskNames: Sendable {
    private struct Host: Hashable {
        var app: ObjectKey
        var name: String
    }

    private var clients: [UInt32: NameClient] = [:]
    private var hosts: [Host: UInt32] = [:]
    /// The aliases that several services of an app have.
    private var shared: [Host: [NamedService]] = [:]

    init(_ table: NameTable) {
        for service in table.services {
            for alias in service.aliases { shared[Host(app: service.app, name: alias), default: []].append(service) }
        }
        shared = shared.filter { $0.value.count > 1 }
        for client in table.clients {
            clients[client.address.value] = client
            if let name = client.own?.hostname { hosts[Host(app: client.app, name: name)] = client.address.value }
        }
    }

    /// The addresses that replace the usual answer for a service; nil if that answer applies.
    /// - Parameters:
    ///   - name: as for `Table.find`, which has found `service` by it.
    ///   - tasks: whether the name starts with `tasks.`.
    func addresses(_ name: [UInt8], of service: NamedService, tasks: Bool, client address: UInt32?) -> [UInt32]? {
        guard let address, let client = clients[address], client.app == service.app, let own = client.own else {
            return nil
        }
        let isOwnService: Bool = own.service == service.service
        // Most queries are for another service with one replica, and need no text.
        guard isOwnService || service.replicas.count > 1 || !shared.isEmpty else { return nil }
        func withPeers() -> [UInt32] { [address] + own.peers.map(\.value).filter { $0 != address } }
        // A task that is not ready looks for the peers that it needs to become ready.
        if tasks { return isOwnService && !service.endpoints.contains(client.address) ? withPeers() : nil }
        let text: String = String(DNSName(uncheckedWire: name).description.dropLast())
        if service.replicas.count > 1, Self.isContainerName(text, of: service), let first = service.replicas[1] {
            return [first.value]
        }
        // A resolver with search domains asks for the long form of a bare name.
        let isOwnName: Bool =
            text == own.service || text == "\(own.service).\(client.app.name).\(client.app.namespace).\(NameTable.zone)"
            || text != service.service && own.aliases.contains(text)
        if isOwnName { return own.hidesPeers ? [address] : withPeers() }
        guard text != service.service, let holders = shared[Host(app: client.app, name: text)] else { return nil }
        // As in Docker, a shared alias resolves to every service that has it on one of the client's networks.
        let reachable: [UInt32] = holders.filter { holder in
            guard let theirs = holder.networks, let ours = client.networks else { return true }
            return ours.contains(where: theirs.contains)
        }.flatMap { $0.vip.map { [$0] } ?? $0.endpoints }.map(\.value)
        return reachable.isEmpty ? nil : reachable
    }

    /// The task with this generated host name in the client's app.
    func host(_ label: String, client address: UInt32?) -> UInt32? {
        address.flatMap { clients[$0] }.flatMap { hosts[Host(app: $0.app, name: label)] }
    }

    /// Whether `name` is Compose's name for the first container of the service: `shop-web-1` or `shop_web_1`.
    static func isContainerName(_ name: String, of service: NamedService) -> Bool {
        guard service.aliases.contains(name) else { return false }
        return String(name.map { $0 == "_" ? "-" : $0 }).hasSuffix("-\(service.service)-1")
    }
}
