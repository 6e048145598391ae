// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Synchronization

/// A NameTable made ready for lookups; never changed after it is built.
///
/// Names are kept in lower case, in wire form, without the zone: `namespace`, `app.namespace`,
/// `service.app.namespace`. A lookup allocates nothing.
final class Table: Sendable {
    /// `hive.internal`.
    static let zone = DNSName(uncheckedWire: [4] + Array("hive".utf8) + [8] + Array("internal".utf8))
    private static let tasks: [UInt8] = [5] + Array("tasks".utf8)

    /// The SOA's serial.
    let serial: UInt32
    let twins: IPv6Twins?
    let ranges: AddressRanges?
    /// As they were handed over, for names of addresses.
    let services: [NamedService]
    private let nodes: ByName<Node>
    /// Further names of services, asked for without the zone: behind each stands its app, or the namespace alone.
    private let aliases: ByName<ServiceAddresses>
    private let clients: [UInt32: Client]
    private let networkNames: NetworkNames
    let taskNames: TaskNames
    private let hasExternals: Bool
    /// Namespaces that other namespaces reach only by names in the zone. Otherwise the tenant of `shop` could answer for every
    /// public domain below `.shop`.
    private let confined: ByName<Bool>

    private enum Node: Sendable {
        case service(ServiceAddresses)
        case external(ExternalRecord)
        /// Has names below it but no addresses of its own: NODATA, not NXDOMAIN (RFC 8020).
        case parent
    }

    /// What completes a bare name of one container.
    private struct Client: Sendable {
        /// `app.namespace`
        var app: [UInt8]
        /// `namespace`
        var namespace: [UInt8]
    }

    enum Answer {
        case service(ServiceAddresses, tasks: Bool)
        case external(ExternalRecord)
        case zone
        case noData
        case noSuchName
        /// Not ours to answer.
        case foreign
    }

    /// A name that is not a DNS label (which admission refuses) is left out.
    ///
    /// - Complexity: O(services + clients + endpoints).
    init(_ table: NameTable) {
        serial = UInt32(truncatingIfNeeded: table.index)
        twins = table.twins
        ranges = table.ranges
        services = table.services
        networkNames = NetworkNames(table)
        taskNames = TaskNames(table)
        var nodes = ByName<Node>(capacity: 2 * table.services.count)
        var aliases = ByName<ServiceAddresses>()
        for service in table.services where service.standalone?.contains(where: \.isOpen) ?? true {
            guard let label = Self.label(service.service), let app = Self.label(service.app.name),
                let namespace = Self.label(service.app.namespace)
            else { continue }
            let addresses = ServiceAddresses(service)
            nodes[label + app + namespace] = .service(addresses)
            if service.isAppDefault {
                nodes[app + namespace] = .service(addresses)
            } else if nodes[app + namespace] == nil {
                nodes[app + namespace] = .parent
            }
            nodes[namespace] = .parent
            for alias in service.aliases {
                guard let name = DNSName(alias)?.wire else { continue }
                // Of two the first one counts, wherever it is asked.
                for suffix in [app + namespace, namespace] where aliases[name + suffix] == nil {
                    aliases[name + suffix] = addresses
                }
            }
        }
        let headless = Self.headless(table.services)
        for service in table.services {
            guard let discovery = service.discovery, let label = Self.label(service.service),
                let app = Self.label(service.app.name), let namespace = Self.label(service.app.namespace)
            else { continue }
            for alias in (discovery.headless ?? []) + (discovery.unready ?? []) {
                guard let name = DNSName(alias)?.wire,
                    let addresses = headless[ObjectKey(namespace: service.app.namespace, name: alias)]
                else { continue }
                for suffix in [app + namespace, namespace] { aliases[name + suffix] = addresses }
                // A service's own names are found before aliases.
                if name == label { nodes[label + app + namespace] = .service(addresses) }
                if name == app, service.isAppDefault { nodes[app + namespace] = .service(addresses) }
            }
        }
        for external in table.externals {
            guard let label = Self.label(external.key.name), let namespace = Self.label(external.key.namespace),
                let record = ExternalRecord(external, at: label + namespace)
            else { continue }
            // A run of a job may have the name; whoever has it keeps it.
            if nodes[label + namespace] == nil { nodes[label + namespace] = .external(record) }
            if nodes[namespace] == nil { nodes[namespace] = .parent }
        }
        hasExternals = !table.externals.isEmpty
        var confined = ByName<Bool>()
        for namespace in table.tenants ?? [] where Self.mayBeTopLevelDomain(namespace) {
            if let label = Self.label(namespace) { confined[label] = true }
        }
        self.confined = confined
        var clients: [UInt32: Client] = [:]
        for client in table.clients {
            guard let app = Self.label(client.app.name), let namespace = Self.label(client.app.namespace) else {
                continue
            }
            clients[client.address.value] = Client(app: app + namespace, namespace: namespace)
        }
        self.nodes = nodes
        self.aliases = aliases
        self.clients = clients
    }

    /// - Parameters:
    ///   - name: wire form without the root, lower case.
    ///   - client: the source address, nil when it is not IPv4.
    ///   - key: scratch space, kept by the caller so that its storage is reused.
    func find(_ name: [UInt8], client: UInt32?, key: inout [UInt8]) -> Answer {
        if Self.isInZone(name) {
            let end = name.count - Self.zone.wire.count
            if end == 0 { return .zone }
            if let rest = Self.afterTasks(name, end: end), case .service(let found) = node(name[rest..<end], [], &key) {
                return .service(found, tasks: true)
            }
            switch node(name[..<end], [], &key) {
            case .service(let found): return .service(found, tasks: false)
            case .external(let found): return .external(found)
            case .parent: return .noData
            case nil: return .noSuchName
            }
        }
        guard let client, let asker = clients[client], !name.isEmpty else { return .foreign }
        if let found = networkNames.find(name, client: client, isFallback: false) {
            return .service(found, tasks: false)
        }
        if let rest = Self.afterTasks(name, end: name.count),
            let found = bare(name[rest...], asker, &key)
        {
            return .service(found, tasks: true)
        }
        if let found = bare(name[...], asker, &key) { return .service(found, tasks: false) }
        if hasExternals, let found = external(name[...], asker, &key) { return .external(found) }
        if let found = networkNames.find(name, client: client, isFallback: true) {
            return .service(found, tasks: false)
        }
        guard let short = Self.clusterLocal(name) else { return .foreign }
        if let found = alias(short, [], &key) { return .service(found, tasks: false) }
        switch node(short, [], &key) {
        case .service(let found): return .service(found, tasks: false)
        case .external(let found): return .external(found)
        case .parent, nil: return .foreign
        }
    }

    /// `name` of the asker's namespace, then `name.namespace`.
    private func external(_ name: ArraySlice<UInt8>, _ asker: Client, _ key: inout [UInt8]) -> ExternalRecord? {
        if case .external(let found) = node(name, asker.namespace, &key) { return found }
        if case .external(let found) = node(endingInNamespace: name, asker, &key) { return found }
        return nil
    }

    /// Looks up `name.namespace` without the zone.
    private func node(endingInNamespace name: ArraySlice<UInt8>, _ asker: Client, _ key: inout [UInt8]) -> Node? {
        guard let first = name.first, let found = node(name, [], &key) else { return nil }
        key.removeFirst(min(key.count, 1 + Int(first)))
        return key == asker.namespace || confined[key] == nil ? found : nil
    }

    /// A top-level domain has letters only, or is the ASCII form of an international name.
    private static func mayBeTopLevelDomain(_ namespace: String) -> Bool {
        guard namespace != ObjectKey.defaultNamespace else { return false }
        return namespace.hasPrefix("xn--") || namespace.allSatisfy(\.isLetter)
    }

    /// Wire form without the zone of the app that a container belongs to.
    func app(at address: IPv4Address) -> [UInt8]? { clients[address.value]?.app }

    /// `service` of the asker's app, then another name of one there, then `app` of its namespace; `service.app` of its namespace,
    /// then `app.namespace`. Last comes another name of any app of the namespace.
    private func bare(_ name: ArraySlice<UInt8>, _ asker: Client, _ key: inout [UInt8]) -> ServiceAddresses? {
        guard let first = name.first else { return nil }
        let second = name.startIndex + 1 + Int(first)
        if second == name.endIndex, case .service(let found) = node(name, asker.app, &key) { return found }
        if aliases.isEmpty { return below(name, second, asker, &key) }
        return alias(name, asker.app, &key) ?? below(name, second, asker, &key) ?? alias(name, asker.namespace, &key)
    }

    private func below(
        _ name: ArraySlice<UInt8>, _ second: Int, _ asker: Client, _ key: inout [UInt8]
    ) -> ServiceAddresses? {
        if second != name.endIndex, second + 1 + Int(name[second]) != name.endIndex { return nil }
        if case .service(let found) = node(name, asker.namespace, &key) { return found }
        if second != name.endIndex, case .service(let found) = node(endingInNamespace: name, asker, &key) {
            return found
        }
        return nil
    }

    private func alias(_ name: ArraySlice<UInt8>, _ suffix: [UInt8], _ key: inout [UInt8]) -> ServiceAddresses? {
        key.removeAll(keepingCapacity: true)
        key.append(contentsOf: name)
        key.append(contentsOf: suffix)
        return aliases[key]
    }

    private func node(_ name: ArraySlice<UInt8>, _ suffix: [UInt8], _ key: inout [UInt8]) -> Node? {
        key.removeAll(keepingCapacity: true)
        key.append(contentsOf: name)
        key.append(contentsOf: suffix)
        return nodes[key]
    }

    /// Where the name goes on after a leading `tasks.`, nil when it has none.
    private static func afterTasks(_ name: [UInt8], end: Int) -> Int? {
        end > tasks.count && name.starts(with: tasks) ? tasks.count : nil
    }

    /// The zone's labels end the name, at a label's border.
    static func isInZone(_ name: [UInt8]) -> Bool {
        let start = name.count - zone.wire.count
        guard start >= 0, name[start...].elementsEqual(zone.wire) else { return false }
        var at = 0
        while at < start { at += 1 + Int(name[at]) }
        return at == start
    }

    private static func label(_ text: String) -> [UInt8]? { DNSName.label(text.lowercased()) }
}

/// A dictionary by names in wire form. An array as the key would be hashed byte by byte, at an eighth of an answer's time.
private struct ByName<Value: Sendable>: Sendable {
    private struct Key: Hashable, Sendable {
        let wire: [UInt8]

        func hash(into hasher: inout Hasher) { wire.withUnsafeBytes { hasher.combine(bytes: $0) } }
    }

    private var values: [Key: Value]

    init(capacity: Int = 0) { values = Dictionary(minimumCapacity: capacity) }

    var isEmpty: Bool { values.isEmpty }

    subscript(wire: [UInt8]) -> Value? {
        get { values[Key(wire: wire)] }
        set { values[Key(wire: wire)] = newValue }
    }
}

/// The addresses one name stands for.
final class ServiceAddresses: Sendable {
    /// Nil for `dnsrr`.
    let vip: UInt32?
    let endpoints: [UInt32]
    /// For names that are written out.
    let service: NamedService
    var ports: [HostPort] { service.ports }
    /// Each name turns on its own: one counter for all would favour some endpoints when names are asked in a pattern.
    private let turn = Atomic<UInt32>(0)

    init(_ service: NamedService) {
        self.service = service
        vip = service.vip?.value
        endpoints = service.endpoints.map(\.value)
    }

    /// Index of the endpoint that comes first this time. Zero when there are none.
    func nextStart() -> Int {
        guard !endpoints.isEmpty else { return 0 }
        return Int(turn.wrappingAdd(1, ordering: .relaxed).oldValue % UInt32(endpoints.count))
    }
}
