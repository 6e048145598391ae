// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Model

/// The steps of `cluster create` for each server. They depend only on its state, so a second run continues the first.
struct CreationPlan: Sendable {
    struct Server: Sendable {
        let machine: Machine
        let name: String
        /// Nil lets the daemon choose.
        let address: IPv4Address?
        /// `install`, `start`, and `init` or `join`. Empty for a running member.
        let steps: [String]

        var destination: SSHDestination { machine.destination }
        var isMember: Bool { machine.membership != nil }
        /// The name to write into its settings; nil if the daemon takes it anyway.
        var newName: String? { isMember || name == machine.facts.name ? nil : name }
    }

    /// A joining node is rejected at 60 seconds.
    private static let clockSecondsMax: Int64 = 55

    /// The first one creates the cluster, or is a member.
    let servers: [Server]
    /// The plan must not be carried out unless this is empty.
    private(set) var problems: [CLIError] = []

    /// - Parameter nodes: those of the first machine's cluster; nil if it has none, or no member runs.
    init(_ machines: [Machine], _ wanted: WantedCluster, nodes: [NodeView]?) {
        let names: [String] = Self.names(machines, taken: (nodes ?? []).map(\.name))
        servers = machines.indices.map { index in
            let machine: Machine = machines[index]
            let last: [String] = machine.membership != nil ? [] : [index == 0 ? "init" : "join"]
            let address =
                wanted.addresses.isEmpty ? Self.address(of: machine, among: machines) : wanted.addresses[index]
            return Server(machine: machine, name: names[index], address: address, steps: machine.setupSteps + last)
        }
        problems = membershipProblems(wanted, nodes: nodes)
        guard problems.isEmpty else { return }
        problems = servers.indices.compactMap { conflict(ofServer: $0, nodes: nodes ?? []) }
    }

    /// The address that SSH connected to, which a NAT may map to the server. A tunnel's end or an address that several
    /// servers share is of no use to other nodes.
    private static func address(of machine: Machine, among machines: [Machine]) -> IPv4Address? {
        let isShared: Bool = machines.count { $0.dialedAddress == machine.dialedAddress } > 1
        let candidates: [IPv4Address?] = [isShared ? nil : machine.dialedAddress, machine.facts.address]
        return candidates.compactMap { $0 }.first { $0.value >> 24 != 127 }
    }

    /// Servers from one image often have the same host name. They become `debian`, `debian-2` and so on.
    private static func names(_ machines: [Machine], taken others: [String]) -> [String] {
        var taken = Set(others + machines.compactMap { $0.daemon?.node })
        return machines.map { machine in
            if let node = machine.daemon?.node { return node }
            let label: Substring = machine.facts.name.lowercased().prefix { $0 != "." }.prefix(36)
            let words: [Substring] = label.split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
            let base: String = words.isEmpty ? "node" : words.joined(separator: "-")
            var (name, number): (String, Int) = (base, 1)
            while machine.membership == nil, !taken.insert(name).inserted {
                number += 1
                name = "\(base)-\(number)"
            }
            return name
        }
    }

    /// Only the cluster of the first server is continued, and only if this command created it.
    private func membershipProblems(_ wanted: WantedCluster, nodes: [NodeView]?) -> [CLIError] {
        let first: Machine = servers[0].machine
        let isOurs: Bool = servers.contains { $0.machine.facts.createdCluster == first.membership }
        let id: String? = isOurs ? first.membership : nil
        var problems: [CLIError] = servers.compactMap { server in
            guard var error = server.machine.otherCluster(than: id) else { return nil }
            let way: String =
                server.machine.facts.createdCluster == server.machine.membership
                ? "name this server first" : "use `hivemind node add`"
            error.hint = "to add servers to that cluster, \(way); " + (error.hint ?? "")
            return error
        }
        guard problems.isEmpty else { return problems }
        let running: [Machine] = servers.map(\.machine).filter { $0.membership != nil && $0.daemon != nil }
        if let cluster = running.first?.daemon?.cluster,
            let error = wanted.conflict(with: cluster, on: first.destination)
        {
            problems.append(error)
        }
        guard let nodes else { return problems }
        return problems + running.compactMap { $0.removal(of: $0.daemon?.node ?? "", from: nodes) }
    }

    /// With an earlier server, or with a node of the cluster.
    private func conflict(ofServer index: Int, nodes: [NodeView]) -> CLIError? {
        let (server, earlier): (Server, ArraySlice<Server>) = (servers[index], servers[..<index])
        let facts: MachineFacts = server.machine.facts
        if let twin = earlier.first(where: { $0.machine.facts.identity == facts.identity }), facts.identity != nil {
            return .usage("\(twin.destination) and \(server.destination) are the same server", hint: "name it once")
        }
        guard !server.isMember else { return nil }
        let offset: Int64 = abs(facts.clockOffset - servers[0].machine.facts.clockOffset)
        if offset > Self.clockSecondsMax {
            return CLIError(
                .conflict, "the clocks of \(servers[0].destination) and \(server.destination) differ by \(offset) s",
                hint: "synchronize them: timedatectl set-ntp true")
        }
        if let address = server.address {
            if let node = nodes.first(where: { $0.address == address.description }) {
                return CLIError(
                    .conflict, "node `\(node.name)` has the address of \(server.destination), \(address)",
                    hint: "if this server replaces that node, first run: hivemind node rm \(node.name)")
            }
            if let twin = earlier.first(where: { !$0.isMember && $0.address == address }) {
                return CLIError(
                    .conflict, "\(twin.destination) and \(server.destination) both have the address \(address)",
                    hint: "pass --advertise for each server, with the address at which the others reach it")
            }
        }
        guard (nodes.map(\.name) + earlier.map(\.name)).contains(server.name) else { return nil }
        return CLIError(
            .conflict, "the daemon on \(server.destination) is running as `\(server.name)`, like another node",
            hint: Self.nameHint)
    }

    static let nameHint: String = "set another node-name in its /etc/hivemind/daemon.yaml, and restart its daemon"
}
