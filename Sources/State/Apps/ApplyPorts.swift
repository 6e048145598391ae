// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Ports that apps publish: no two have the same one.
extension Applier {
    static let automaticPorts: ClosedRange<Int> = 30_000...32_767

    func portConflict(_ key: ObjectKey, _ spec: AppSpec) throws -> Problem? {
        var seen: [HostPort: [PortSpec]] = [:]
        for service in spec.services {
            for port in service.ports {
                guard let number = port.hostPort else { continue }
                let name = HostPort(number, protocol: port.protocol)
                // Services with the same port of their nodes are kept apart by placement.
                for other in seen[name] ?? [] where other.mode == .ingress || port.mode == .ingress {
                    if !port.overlaps(other) { continue }
                    return Problem(.invalidSpec, "port \(name) is published twice in app `\(key)`")
                }
                seen[name, default: []].append(port)
                if let owner = try owner(of: name, for: port.mode, besides: key) {
                    return Problem(
                        .portConflict, "port \(name) is published by app `\(owner)`",
                        hint: "choose another host port" + ""
                    ).about(
                        Problem.Subject(kind: "port", name: "\(name)"), ownedBy: Problem.Subject(kind: "app", owner))
                }
            }
        }
        return nil
    }

    /// The app that keeps another from a port: one that has it on every node, or on some where it is wanted on every node.
    private func owner(of port: HostPort, for mode: PortMode, besides key: ObjectKey) throws -> ObjectKey? {
        for table in mode == .ingress ? ["published_ports", "host_ports"] : ["published_ports"] {
            let row = try db.row(
                """
                SELECT namespace, app FROM \(table) WHERE protocol = ? AND host_port = ? AND NOT (namespace = ? AND app = ?)
                ORDER BY namespace, app LIMIT 1
                """, [port.protocol.rawValue, Int(port.number), key.namespace, key.name])
            if let row { return ObjectKey(namespace: row.text("namespace"), name: row.text("app")) }
        }
        return nil
    }

    /// Publishes the ports of an app anew, all services at once: they may swap ports or take them over.
    ///
    /// Named ports come first, then chosen ones that stay, then new ones, so that none takes another's place.
    /// - Returns: the services with every port chosen, without those that cannot be had, and these.
    func publishPorts(
        _ key: ObjectKey, _ services: [ServiceSpec], before old: [ServiceRow]
    ) throws -> (services: [ServiceSpec], lost: [PortSpec]) {
        for table in ["published_ports", "host_ports"] {
            try db.run("DELETE FROM \(table) WHERE namespace = ? AND app = ?", [key.namespace, key.name])
        }
        func publish(_ hostPort: UInt16, _ port: PortSpec, _ service: String) throws -> Bool {
            let name = HostPort(hostPort, protocol: port.protocol)
            guard try owner(of: name, for: port.mode, besides: key) == nil else { return false }
            let table = port.mode == .host ? "host_ports" : "published_ports"
            try db.run(
                "INSERT INTO \(table) VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING",
                [port.protocol.rawValue, Int(hostPort), key.namespace, key.name, service, Int(port.containerPort)])
            return db.changesCount == 1
        }
        var services = services
        var isPublished = services.map { $0.ports.map { _ in false } }
        var named: [HostPort: [PortSpec]] = [:]
        for (index, service) in services.enumerated() {
            for (portIndex, port) in service.ports.enumerated() {
                guard let hostPort = port.hostPort else { continue }
                let name: HostPort = HostPort(hostPort, protocol: port.protocol)
                // One row reserves the port for the app on all addresses.
                let isReserved: Bool = named[name]?.contains(where: port.overlaps) == false
                guard try isReserved || publish(hostPort, port, service.name) else { continue }
                isPublished[index][portIndex] = true
                named[name, default: []].append(port)
            }
        }
        var free: [PortProtocol: [UInt16]] = [:]
        func takeFreePort(_ transport: PortProtocol) throws -> UInt16? {
            if free[transport] == nil { free[transport] = try freePorts(transport) }
            return free[transport]?.popLast()
        }
        for keepsChosen in [true, false] {
            for (index, service) in services.enumerated() {
                let oldPorts: [PortSpec] = old.first { $0.name == service.name }?.spec.ports ?? []
                let before: [UInt16: [PortSpec]] = Dictionary(grouping: oldPorts, by: { $0.containerPort })
                for (portIndex, port) in service.ports.enumerated() where port.hostPort == nil {
                    let chosen =
                        keepsChosen
                        ? before[port.containerPort]?.first { $0.protocol == port.protocol }?.hostPort
                        : try takeFreePort(port.protocol)
                    guard let chosen, try publish(chosen, port, service.name) else { continue }
                    services[index].ports[portIndex].hostPort = chosen
                    isPublished[index][portIndex] = true
                }
            }
        }
        var lost: [PortSpec] = []
        for index in services.indices {
            let ports = zip(services[index].ports, isPublished[index])
            lost += ports.filter { !$0.1 }.map(\.0)
            services[index].ports = ports.filter(\.1).map(\.0)
        }
        return (services, lost)
    }

    /// The lowest port comes last.
    private func freePorts(_ transport: PortProtocol) throws -> [UInt16] {
        let taken = Set(
            try db.rows(
                """
                SELECT host_port FROM published_ports WHERE protocol = ?1
                UNION SELECT host_port FROM host_ports WHERE protocol = ?1 ORDER BY host_port
                """, [transport.rawValue]
            ).map { $0.integer("host_port") })
        return Self.automaticPorts.reversed().filter { !taken.contains($0) }.map { UInt16($0) }
    }
}
