// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DockerReading
internal import Model

/// A port that a new container publishes on its node.
struct PortDraft: Hashable {
    /// Below the ports that the kernel gives to outgoing connections.
    private static let automatic: ClosedRange<UInt16> = 30_000...32_767

    var spec: PortSpec
    /// The host ports that it may get.
    var range: ClosedRange<UInt16> = automatic

    static func all(_ config: RequestFields, _ host: RequestFields, image: JSONValue) throws -> [PortDraft] {
        var ports: [PortDraft] = []
        let bindings: RequestFields = try host.object("PortBindings")
        for name in bindings.value.members.keys.sorted() {
            for binding in try bindings.objects(name) {
                let port: PortDraft = try PortDraft(name, binding)
                // `0.0.0.0` and `::` are one binding here.
                if !ports.contains(port) { ports.append(port) }
                guard ports.count <= Validation.portsMax else {
                    throw host.invalid("PortBindings", "at most \(Validation.portsMax) ports")
                }
            }
        }
        let exposed: Set<String> = Set(try config.map("ExposedPorts").keys)
        guard try host.flag("PublishAllPorts") else { return ports }
        for name in exposed.union((image["ExposedPorts"]?.members ?? [:]).keys).sorted() {
            let port: PortDraft = try PortDraft(name, RequestFields(.null))
            let isBound: Bool = ports.contains {
                $0.spec.containerPort == port.spec.containerPort && $0.spec.protocol == port.spec.protocol
            }
            if !isBound { ports.append(port) }
            guard ports.count <= Validation.portsMax else {
                throw config.invalid("ExposedPorts", "at most \(Validation.portsMax) ports")
            }
        }
        return ports
    }

    private init(_ name: String, _ binding: RequestFields) throws {
        let (digits, word) = name.halves(at: "/")
        guard let number = UInt16(digits), let transport = PortProtocol(rawValue: word?.lowercased() ?? "tcp") else {
            throw DockerError(400, "invalid port \(Validation.shown(name)): use NUMBER/tcp or NUMBER/udp")
        }
        spec = PortSpec(hostPort: nil, containerPort: number, protocol: transport, mode: .host)
        if let text = try binding.text("HostIp"), text != "0.0.0.0", text != "::" {
            guard let address = IPAddress(text) else { throw binding.invalid("HostIp", "an IP address") }
            spec.hostAddress = address
        }
        guard let text = try binding.text("HostPort"), text != "0" else { return }
        let (first, last) = text.halves(at: "-")
        guard let low = UInt16(first), let high = UInt16(last ?? first), low <= high else {
            throw binding.invalid("HostPort", "a port or a range of ports")
        }
        range = low...high
    }
}
