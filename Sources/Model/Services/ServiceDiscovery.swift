// SPDX-License-Identifier: Apache-2.0

/// The parts of a Kubernetes Service that aliases cannot express. A change replaces no task.
public struct ServiceDiscovery: Hashable, Codable, Sendable {
    /// A port at the service's virtual address.
    public struct Port: Hashable, Codable, Sendable {
        /// For SRV queries: `_NAME._tcp.SERVICE`.
        public var name: String?
        public var port: UInt16
        public var containerPort: UInt16
        /// Nil for TCP.
        public var `protocol`: PortProtocol?

        public init(name: String? = nil, port: UInt16, containerPort: UInt16, protocol: PortProtocol = .tcp) {
            self.name = name
            self.port = port
            self.containerPort = containerPort
            self.protocol = `protocol` == .tcp ? nil : `protocol`
        }

        public var outer: HostPort { HostPort(port, protocol: self.protocol ?? .tcp) }
        public var inner: HostPort { HostPort(containerPort, protocol: self.protocol ?? .tcp) }
    }

    public static let portsMax = 100

    /// Names that resolve to the addresses of the ready replicas. Services of one namespace may share such a name.
    public var headless: [String]?
    /// The same, but for all replicas, ready or not.
    public var unready: [String]?
    public var ports: [Port]?

    public init(headless: [String]? = nil, unready: [String]? = nil, ports: [Port]? = nil) {
        self.headless = headless
        self.unready = unready
        self.ports = ports
    }

    /// The ports that are forwarded to another container port, each once and without names.
    public var forwarded: [Port] {
        var seen: Set<HostPort> = []
        return (ports ?? []).filter { $0.port != $0.containerPort && seen.insert($0.outer).inserted }.map {
            Port(port: $0.port, containerPort: $0.containerPort, protocol: $0.outer.protocol)
        }
    }
}

/// Gives each replica a stable host name, as a StatefulSet does: `db-0`, `db-1`, and so on.
public struct Ordinals: Hashable, Codable, Sendable {
    public var prefix: String
    /// The ordinal of the first replica; nil for 0.
    public var start: Int?

    public static let startMax = 1_000_000

    public init(prefix: String, start: Int? = nil) {
        self.prefix = prefix
        self.start = start
    }

    /// - Parameter replica: counts from 1.
    public func ordinal(of replica: Int) -> Int { (start ?? 0) + replica - 1 }
    public func hostname(of replica: Int) -> String { "\(prefix)-\(ordinal(of: replica))" }
}

extension Validation {
    static func discovery(_ given: ServiceDiscovery?, _ field: String, _ faults: inout SpecFaults) -> ServiceDiscovery?
    {
        guard var result = given else { return nil }
        result.headless = aliases(result.headless, "\(field).headless", &faults)
        result.unready = aliases(result.unready, "\(field).unready", &faults)
        let ports = result.ports ?? []
        if ports.count > ServiceDiscovery.portsMax {
            faults.add("\(field).ports", "has more than \(ServiceDiscovery.portsMax) entries")
        }
        var targets: [HostPort: UInt16] = [:]
        for port in ports {
            if port.port == 0 || port.containerPort == 0 {
                faults.add("\(field).ports", "0 is not between 1 and 65535")
            }
            if let name = port.name, let fault = labelFault(name, max: 63) {
                faults.add("\(field).ports", "\(shown(name)) \(fault)")
            }
            if let other = targets.updateValue(port.containerPort, forKey: port.outer), other != port.containerPort {
                faults.add("\(field).ports", "\(port.outer) is forwarded to both \(other) and \(port.containerPort)")
            }
        }
        if ports.isEmpty { result.ports = nil }
        return result == ServiceDiscovery() ? nil : result
    }

    static func checkHostNames(_ options: inout ContainerOptions, _ field: String, _ faults: inout SpecFaults) {
        if let ordinals = options.ordinals {
            if !(0...Ordinals.startMax).contains(ordinals.start ?? 0) {
                faults.add("\(field).ordinals.start", "is not between 0 and \(Ordinals.startMax)")
            } else if let fault = labelFault(ordinals.hostname(of: replicasMax), max: 63) {
                faults.add("\(field).ordinals.prefix", "\(shown(ordinals.prefix)) with its ordinal \(fault)")
            }
            if ordinals.start == 0 { options.ordinals?.start = nil }
        }
        options.domainName = options.domainName.flatMap { aliases([$0], "\(field).domain_name", &faults)?.first }
    }
}
