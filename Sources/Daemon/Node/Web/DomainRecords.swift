// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model
internal import Store

/// Watches the DNS records of the names whose certificate orders have failed. A site often moves hours after its route
/// was created, and by then the pause between two orders is long.
struct DomainRecords: Sendable {
    static let interval: Duration = Period.seconds(10)
    /// Certificate authorities limit failed orders, so a name with ever new addresses gets no further ones.
    private static let addressesMax: Int = 64
    private static let lookupsMax: Int = 32

    private var seen: [String: Set<IPAddress>] = [:]
    private var lookedAt: [String: ContinuousClock.Instant] = [:]

    /// - Parameter nodes: the addresses of the cluster.
    /// - Returns: the names whose order is worth another try now.
    mutating func moved(among names: Set<String>, nodes: Set<IPAddress>) async -> [String] {
        seen = seen.filter { names.contains($0.key) }
        lookedAt = lookedAt.filter { names.contains($0.key) }
        let oldest: ContinuousClock.Instant = .now - Self.interval
        let due: [String] = names.filter { lookedAt[$0] ?? oldest <= oldest }.sorted {
            lookedAt[$0] ?? oldest < lookedAt[$1] ?? oldest
        }
        return await withTaskGroup(of: (String, [IPAddress]).self) { group in
            for name in due.prefix(Self.lookupsMax) {
                lookedAt[name] = .now
                group.addTask { (name, await Thread.value { Self.addresses(of: name) }) }
            }
            var moved: [String] = []
            for await (name, found) in group where note(found, of: name, nodes: nodes) { moved.append(name) }
            return moved
        }
    }

    /// The first addresses of a name are probably those with which the order has failed, unless they are the cluster's.
    mutating func note(_ found: [IPAddress], of name: String, nodes: Set<IPAddress>) -> Bool {
        let known: Set<IPAddress>? = seen[name]
        guard known?.count ?? 0 < Self.addressesMax else { return false }
        seen[name, default: []].formUnion(found)
        return known.map { !$0.isSuperset(of: found) } ?? !nodes.isDisjoint(with: found)
    }

    /// Resolvers remember that a name is missing. A wildcard record also answers for a name that they have not seen.
    private static func addresses(of name: String) -> [IPAddress] {
        let found: [IPAddress] = name.hasPrefix("*") ? [] : HostAddresses.addresses(of: name)
        guard found.isEmpty, let dot = name.firstIndex(of: "."), name.split(separator: ".").count > 2 else {
            return found
        }
        return HostAddresses.addresses(of: newID().lowercased() + name[dot...])
    }
}
