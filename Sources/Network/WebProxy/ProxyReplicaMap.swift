// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The web proxy's copy of the kernel's endpoints, and the commands that change it. Pure.
///
/// The key `VIP` has a service's number of slots, and `VIP/SLOT` the replica in that slot. The file is always empty, so a new
/// process never starts with outdated replicas. A request that finds no entry goes to the virtual IP.
struct ProxyReplicaMap: Sendable {
    /// The slots of each virtual IP. Beside a canary, a replica may have several.
    typealias Replicas = [IPv4Address: [IPv4Address]]

    static let file: String = "replicas.map"
    /// A line must fit into the proxy's buffer.
    private static let commandsPerLine: Int = 100

    let path: String

    /// - Parameter directory: the proxy's.
    init(directory: String) { path = "\(directory)/\(Self.file)" }

    /// - Parameter ports: the ports that routes use, by virtual IP.
    static func replicas(of services: [BalancedService], routedAt ports: [IPv4Address: Set<UInt16>]) -> Replicas {
        var replicas: Replicas = [:]
        for service in services {
            guard let routed = ports[service.vip], !service.publicEndpoints.isEmpty else { continue }
            // Only the kernel translates such a port.
            let isForwarded = (service.forwarded ?? []).contains { routed.contains($0.port) && $0.outer != $0.inner }
            if !isForwarded { replicas[service.vip] = Array(service.endpoints.prefix(RuleElements.endpointsMax)) }
        }
        return replicas
    }

    var question: String { "show map \(path)" }

    /// The lines that turn the proxy's map into `replicas`.
    /// - Parameter answer: to `question`, with lines like `0x55d0 10.211.0.1/0 10.210.0.2`.
    func lines(correcting answer: String, to replicas: Replicas) -> [String] {
        var found: [String: String] = [:]
        for line in answer.split(separator: "\n") where line.hasPrefix("0x") {
            let words = line.split(separator: " ").map(String.init)
            guard words.count == 3 else { continue }
            // A command that timed out may have added a key twice. `set map` corrects both.
            let isAmbiguous = found[words[1]].map { $0 != words[2] } ?? false
            found[words[1]] = isAmbiguous ? "" : words[2]
        }
        // Each `del map` searches the whole map.
        if replicas.isEmpty, !found.isEmpty { return ["clear map \(path)"] }
        return lines(changing: found, to: Self.entries(replicas))
    }

    func lines(from before: Replicas, to now: Replicas) -> [String] {
        let old = Self.entries(before.filter { now[$0.key] != $0.value })
        let new = Self.entries(now.filter { before[$0.key] != $0.value })
        return lines(changing: old, to: new)
    }

    /// Between two commands, a request finds an old replica, a new one or none.
    private func lines(changing old: [String: String], to new: [String: String]) -> [String] {
        var commands: [String] = []
        for (key, value) in new where old[key] != value {
            commands.append("\(old[key] == nil ? "add" : "set") map \(path) \(key) \(value)")
        }
        for key in old.keys where new[key] == nil { commands.append("del map \(path) \(key)") }
        commands.sort()
        return stride(from: 0, to: commands.count, by: Self.commandsPerLine).map { start in
            commands[start...].prefix(Self.commandsPerLine).joined(separator: "; ")
        }
    }

    private static func entries(_ replicas: Replicas) -> [String: String] {
        var entries: [String: String] = [:]
        for (vip, slots) in replicas {
            entries["\(vip)"] = "\(slots.count)"
            for (slot, replica) in slots.enumerated() { entries["\(vip)/\(slot)"] = "\(replica)" }
        }
        return entries
    }
}
