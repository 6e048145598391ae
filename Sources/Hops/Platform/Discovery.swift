// SPDX-License-Identifier: Apache-2.0
public import APIModel
internal import BaseText
internal import HopsCluster
internal import HopsModel
internal import HopsTerminal
internal import HopsViews
internal import Model

extension Platform {
    /// A service of the namespace with the kind's label, or else with one of its usual names.
    func inCluster(_ kind: ServiceKind) throws -> ServiceAddress? {
        let all = try services()
        func best(_ services: [ServiceView]) -> ServiceView? {
            services.first { $0.replicas.ready > 0 } ?? services.first
        }
        if let service = best(all.filter { $0.spec.labels[ServiceKind.label] == kind.rawValue }) {
            return try address(of: service, as: kind, usualPort: kind.defaultPort, foundBy: "label")
        }
        for (name, port) in kind.usualNames {
            let named = all.filter { service in
                let isWholeApp = service.app == name && all.count { $0.app == name } == 1
                return service.spec.labels[ServiceKind.label] == nil
                    && (isWholeApp || service.name == name || service.spec.aliases?.contains(name) == true)
            }
            if let service = best(named) { return try address(of: service, as: kind, usualPort: port, foundBy: "name") }
        }
        for (name, port) in kind.usualNames {
            guard let external = try externalServices().first(where: { $0.name == name })?.external else { continue }
            let place = external.splitBytes(at: "/").first ?? external
            let hasPort = place.containsBytes(":") && !place.hasByteSuffix("]")
            return try ServiceAddress(kind: kind, parsing: hasPort ? place : "\(place):\(port)", foundBy: "name")
        }
        return nil
    }

    /// The first usual name that DNS knows.
    func resolved(_ kind: ServiceKind) -> ServiceAddress? {
        let names = kind.usualNames.map { (name: $0.key, port: $0.value) }
        let answers = concurrently(names, within: min(timeout, .seconds(1))) { Sockets.resolves($0.name) }
        return zip(names, answers).first { (try? $1?.get()) == true }.map { usual, _ in
            ServiceAddress(kind: kind, host: usual.name, port: usual.port, foundBy: "name")
        }
    }

    private func address(
        of service: ServiceView, as kind: ServiceKind, usualPort: UInt16, foundBy: String
    ) throws -> ServiceAddress {
        let labels = service.spec.labels
        func invalid(_ label: String, _ hint: String) -> HopsError {
            HopsError(.invalid, "invalid label \(label) on app `\(service.app)`", hint: hint)
        }
        let declared = service.containerPorts.filter { !kind.otherPorts.contains($0) }
        var port =
            declared.first { port in kind.usualNames.contains { $0.value == port } } ?? declared.first ?? usualPort
        if let text = labels["hops.port"] {
            guard let number = UInt16(text), number > 0 else { throw invalid("hops.port", "use 1 to 65535") }
            port = number
        }
        var address = ServiceAddress(kind: kind, host: service.hostName, port: port, foundBy: foundBy)
        address.scheme = labels["hops.scheme"] ?? address.scheme
        guard kind.schemes.contains(address.scheme) else {
            throw invalid("hops.scheme", "use " + kind.schemes.joined(separator: " or "))
        }
        address.path = labels["hops.path"]?.splitBytes(at: "/").joined(separator: "/") ?? ""
        address.workload = (service.app, service.name)
        if !Container.hasIdentity {
            let cluster = try requireCluster()
            address.tunnel = ServiceTunnel { [port] in
                try cluster.forward(app: service.app, service: service.name, port: port, localPort: $0)
            }
        }
        return address
    }
}

extension ServiceView {
    /// The name by which containers reach the service.
    public var hostName: String { (name == app ? "" : "\(name).") + "\(app).\(namespace).hive.internal" }

    /// The TCP ports that the service declares or checks.
    public var containerPorts: [UInt16] {
        let published = spec.ports.filter { $0.protocol == .tcp }.map(\.containerPort)
        return (published + [spec.health?.probe.port].compactMap(\.self)).withoutDuplicates
    }
}
