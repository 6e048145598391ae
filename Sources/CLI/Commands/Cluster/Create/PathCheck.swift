// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Model

/// Finds a provider's firewall between new servers, before anything listens on them. A server refuses a connection to a
/// closed port, whereas a firewall drops it. The join later tests all paths, also UDP.
struct PathCheck: Sendable {
    private static let functions: String = #"""
        command -v bash >/dev/null && command -v timeout >/dev/null || { say end; exit; }
        reaches() { # ADDRESS PORT
            reply=$(LC_ALL=C timeout 6 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>&1) || echo "$reply" | grep -q refused
        }

        """#

    let source: CreationPlan.Server
    private let targets: [CreationPlan.Server]
    private let ports: [Int]

    /// Between the first server and each new one, in both directions.
    static func all(for plan: CreationPlan, _ wanted: WantedCluster) -> [PathCheck] {
        // The daemon opens its ports in ufw and firewalld, which may still block them.
        let open: [CreationPlan.Server] = plan.servers.filter { !$0.machine.facts.hasManagedFirewall }
        guard let first = open.first, first.destination == plan.servers[0].destination else { return [] }
        let others: [CreationPlan.Server] = open.dropFirst().filter { !$0.isMember }
        let ports: [Int] = [wanted.nodePorts.api, wanted.nodePorts.peers]
        let back: [PathCheck] =
            first.isMember ? [] : others.map { PathCheck(source: $0, targets: [first], ports: ports) }
        return others.isEmpty ? [] : [PathCheck(source: first, targets: others, ports: ports)] + back
    }

    func run() async throws {
        var script: String = Self.functions
        var paths: [String] = []
        for target in targets {
            guard let address = target.address else { continue }
            // Servers behind the same NAT may reach each other only at their own addresses.
            let addresses: [IPv4Address] =
                [address] + [target.machine.facts.address].compactMap { $0 }.filter { $0 != address }
            for port in ports {
                let attempts: String = addresses.map { "reaches \($0) \(port) || " }.joined()
                script += "{ \(attempts)say \(paths.count); } &\n"
                paths.append("TCP port \(port) of \(target.destination) at \(address)")
            }
        }
        let session = try await SSHSession(source.destination, script: script + "wait; say end")
        var blocked: [Int] = []
        while blocked.count < paths.count, let index = Int(try await session.next()), paths.indices.contains(index) {
            blocked.append(index)
        }
        guard !blocked.isEmpty else { return }
        throw CLIError(
            .conflict,
            "\(source.destination) cannot reach " + blocked.sorted().map { paths[$0] }.joined(separator: ", or "),
            hint: "open the ports between the servers in your provider's firewall, and also UDP for container traffic "
                + "(4486, or 4789 with --no-encrypt); for other addresses, pass --advertise")
    }
}
