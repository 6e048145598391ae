// SPDX-License-Identifier: Apache-2.0
internal import ClusterAdmin
internal import Discovery
internal import Idioms
internal import Model
internal import NodeDiscovery

/// The name servers to which the parent zone delegates a domain.
struct Delegation: Hashable, Sendable {
    /// A record that is wrong or missing, or a server that does not answer.
    struct Fault: Hashable, Sendable {
        var message: String
        var hint: String
        /// False if visitors do not notice it.
        var isError: Bool = true
    }

    /// The zone that holds the NS records.
    var parent: String
    /// The addresses of each name server, by its name.
    var servers: [String: [IPv4Address]]

    /// Compares the records with the nodes. Pure.
    func faults(for plan: ZonePlan) -> [Fault] {
        guard !servers.isEmpty else {
            let records = plan.records(isDelegated: true).map { "`\($0.name) \($0.type) \($0.value)`" }
            return [
                Fault(
                    message: "the zone `\(parent)` has no NS record for `\(plan.domain)`",
                    hint: "add these records at your DNS provider: \(records.joined(separator: ", "))")
            ]
        }
        let wrong = servers.keys.sorted().flatMap { faults(ofServer: $0, plan) }
        let addresses = Set(servers.values.joined())
        let missing = plan.nameServers.filter { !addresses.contains($0.address) && servers[plan.name(of: $0)] == nil }
        return wrong
            + missing.map { entry in
                let name = plan.name(of: entry)
                return Fault(
                    message: "the record `\(plan.domain) NS \(name)` is missing in the zone `\(parent)`",
                    hint: "add it, and `\(name) A \(entry.address)`, at your DNS provider", isError: false)
            }
    }

    private func faults(ofServer name: String, _ plan: ZonePlan) -> [Fault] {
        // The name comes from another server.
        let shown = name.filter { $0.isASCIIAlphanumeric(or: "-._") }
        let record = "`\(plan.domain) NS \(shown)`"
        let addresses = servers[name] ?? []
        let strangers = addresses.filter { address in !plan.entries.contains { $0.address == address } }
        guard let own = plan.entries.first(where: { plan.name(of: $0) == name }) else {
            guard addresses.isEmpty || !strangers.isEmpty else { return [] }
            let target =
                strangers.first.map { "points to \($0), which is not a node" } ?? "names a host without address"
            return [Fault(message: "the record \(record) \(target)", hint: "delete it from the zone `\(parent)`")]
        }
        let right = "`\(name) A \(own.address)`"
        guard !addresses.isEmpty else {
            return [Fault(message: "the glue record \(right) is missing", hint: "add it to the zone `\(parent)`")]
        }
        return strangers.map {
            Fault(
                message: "the record `\(name) A \($0)` does not have the address of a node",
                hint: "replace it with \(right) in the zone `\(parent)`")
        }
    }
}

extension Delegation {
    private static let serversMax: Int = 13
    private static let limit: Duration = .seconds(4)

    /// Asks the parent zone's own servers, because a resolver would answer from its cache or from the nodes. Blocks.
    static func lookUp(_ domain: String) throws -> Delegation {
        let hosts = SystemResolver(path: "/etc/resolv.conf").servers.compactMap { IPv4Address($0) }
        let resolver = DNSClient(hosts: hosts, limit: limit)
        let (parent, names) = try parentZone(of: domain, resolver)
        let addresses = try names.prefix(3).flatMap { try resolver.query($0, ServiceMessage.addressType).answers.hosts }
        guard !addresses.isEmpty else {
            throw Problem(.notFound, "the DNS servers of `\(parent)` have no IPv4 address")
        }
        let referral = try DNSClient(hosts: addresses, limit: limit)
            .query(domain, ServiceMessage.nameServerType, isRecursive: false)
        let records = referral.answers + referral.additionals
        var servers: [String: [IPv4Address]] = [:]
        for name in nameServers(of: domain, in: records).prefix(serversMax) {
            let glue = records.filter { $0.name == name }.hosts
            // A name inside the domain can be found only through its glue.
            let needsGlue = name == domain || name.hasSuffix("." + domain)
            servers[name] =
                needsGlue || !glue.isEmpty ? glue : try resolver.query(name, ServiceMessage.addressType).answers.hosts
        }
        return Delegation(parent: parent, servers: servers)
    }

    private static func parentZone(of domain: String, _ resolver: DNSClient) throws -> (name: String, servers: [String])
    {
        var labels = domain.split(separator: ".").dropFirst()
        while true {
            let name = labels.joined(separator: ".")
            let servers = nameServers(of: name, in: try resolver.query(name, ServiceMessage.nameServerType).answers)
            if !servers.isEmpty { return (name.isEmpty ? "." : name, servers) }
            guard labels.popFirst() != nil else { throw Problem(.notFound, "no zone above `\(domain)` exists") }
        }
    }

    private static func nameServers(of zone: String, in records: [ServiceMessage.Record]) -> [String] {
        var names: Set<String> = []
        for record in records where record.name == zone {
            if case .nameServer(let name) = record.value { names.insert(name) }
        }
        return names.sorted()
    }
}
