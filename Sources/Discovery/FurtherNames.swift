// SPDX-License-Identifier: Apache-2.0
internal import Idioms
internal import Model

/// Names that stand for no service, but for a port of one, a single replica, or the name server itself. They are looked for
/// when `find` knows nothing, so that they cost the others nothing.
extension Table {
    enum Further {
        /// At least one port.
        case ports([HostPort], ServiceAddresses, tasks: Bool)
        /// Has a port.
        case external(ExternalRecord)
        case replica(UInt32)
        case nameServer
        /// Has names below it, and no records.
        case noData
        case noSuchName
    }

    /// What the zone's SOA and NS name.
    static let nameServer = DNSName(uncheckedWire: [2] + Array("ns".utf8) + zone.wire)

    /// Parameters are those of `find`.
    func findFurther(_ name: [UInt8], client: UInt32?, key: inout [UInt8]) -> Further {
        if name == Self.nameServer.wire { return .nameServer }
        return findBelowService(name, client: client, key: &key) ?? .noSuchName
    }

    /// The same for a bare name. Nil when nothing of ours is behind it.
    func findBelowService(_ name: [UInt8], client: UInt32?, key: inout [UInt8]) -> Further? {
        if Self.isKubeDNS(name) { return .nameServer }
        if let ports = findPorts(name, client: client, key: &key) { return ports }
        return findReplica(name, client: client, key: &key) ?? findContainer(name, client: client, key: &key)
    }

    /// A generated host name, or Compose's name for a further replica, such as `shop-web-2`.
    private func findContainer(_ name: [UInt8], client: UInt32?, key: inout [UInt8]) -> Further? {
        guard let first = DNSName.split(name[...]), first.rest.isEmpty else { return nil }
        let text: String = String(utf8: first.label)
        if let host = taskNames.host(text, client: client) { return .replica(host) }
        guard let end = text.lastIndex(where: { $0 == "-" || $0 == "_" }),
            let number = Int(text[end...].dropFirst()), let label = DNSName.label("\(text[...end])1"),
            case .service(let found, _) = find(label, client: client, key: &key),
            TaskNames.isContainerName("\(text[...end])1", of: found.service)
        else { return nil }
        return found.service.replicas[number].map { .replica($0.value) }
    }

    private func findPorts(_ name: [UInt8], client: UInt32?, key: inout [UInt8]) -> Further? {
        guard let question = PortQuestion(name) else { return nil }
        func further(_ ports: [HostPort], _ records: Further) -> Further {
            ports.isEmpty ? .noSuchName : question.port == nil ? .noData : records
        }
        switch find(question.service, client: client, key: &key) {
        case .service(let addresses, let tasks):
            let named = (addresses.service.discovery?.ports ?? []).first {
                $0.name != nil && $0.name == question.port && $0.outer.protocol == question.protocol
            }
            let ports =
                named.map { [addresses.vip == nil || tasks ? $0.inner : $0.outer] }
                ?? question.select(from: addresses.ports)
            return further(ports, .ports(ports, addresses, tasks: tasks))
        case .external(let external):
            return further(question.select(from: external.port.map { [$0] } ?? []), .external(external))
        case .zone, .noData, .noSuchName, .foreign: return nil
        }
    }

    /// `2.web`, `web-1.web` or `10-210-0-5.web`. Nil for an unknown replica: `360.shop` may be a public domain.
    private func findReplica(_ name: [UInt8], client: UInt32?, key: inout [UInt8]) -> Further? {
        guard let first = DNSName.split(name[...]) else { return nil }
        guard case .service(let addresses, _) = find(Array(first.rest), client: client, key: &key) else { return nil }
        let text = String(utf8: first.label)
        if let host = addresses.service.hosts[text] { return .replica(host.value) }
        if let number = Int(text), String(number) == text {
            guard let replica = addresses.service.replicas[number] else { return nil }
            return .replica(replica.value)
        }
        guard let address = Self.replicaAddress(first.label) else { return nil }
        let isReplica =
            addresses.endpoints.contains(address) || addresses.service.replicas.values.contains { $0.value == address }
        return isReplica ? .replica(address) : nil
    }

    // MARK: - Names as they are written out

    /// What everybody finds a service by, in wire form, or what `prefix` makes of it.
    static func fullName(of service: NamedService, prefix: [String] = []) -> [UInt8]? {
        var labels = prefix
        if !service.isAppDefault { labels.append(service.service) }
        labels += [service.app.name, service.app.namespace, NameTable.zone]
        return DNSName(labels.joined(separator: ".").lowercased())?.wire
    }

    /// `10-210-0-5.web.default.hive.internal`, as in Kubernetes. Never too long: four labels, the first of at most 15 bytes.
    static func replicaName(_ address: UInt32, of service: [UInt8]) -> [UInt8] {
        let text = IPv4Address(value: address).description.utf8.map { $0 == dot ? dash : $0 }
        return [UInt8(text.count)] + text + service
    }

    private static func replicaAddress(_ label: ArraySlice<UInt8>) -> UInt32? {
        let text = String(utf8: label.map { $0 == dash ? dot : $0 })
        return IPv4Address(text)?.value
    }

    private static let dot = UInt8(ascii: ".")
    private static let dash = UInt8(ascii: "-")
}
