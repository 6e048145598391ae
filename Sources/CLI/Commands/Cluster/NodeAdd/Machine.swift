// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// A machine that is to become a node, as SSH finds it.
struct Machine: Sendable {
    struct Daemon: Sendable {
        let node: String
        let cluster: ClusterView
    }

    let destination: SSHDestination
    let facts: MachineFacts
    /// Nil if none is running.
    var daemon: Daemon?
    /// The address to which SSH connected, unless only one port of it is forwarded to the machine. It may be a NAT's.
    var dialedAddress: IPv4Address?

    /// The API on the daemon's socket.
    var remote: Client { Client(transport: SSHTransport(destination), namespace: nil) }
    var needsPackage: Bool { daemon == nil && !facts.isInstalled }

    /// The ID of the cluster whose member it is; nil for a standalone node.
    var membership: String? {
        // A running daemon may have been given another data directory by a flag.
        (daemon?.cluster.id ?? facts.cluster) == facts.cluster ? facts.cluster : nil
    }

    /// `install`, `start`, or neither.
    var setupSteps: [String] { (needsPackage ? ["install"] : []) + (daemon == nil ? ["start"] : []) }

    var wrongSystem: CLIError? {
        guard facts.system != "Linux" else { return nil }
        return CLIError(.general, "\(destination) runs \(facts.system), not Linux", hint: "use a Linux machine")
    }

    var missingRoot: CLIError? {
        guard !facts.hasRoot else { return nil }
        return CLIError(
            .permission, "\(destination): the user is not root, and sudo is missing or needs a password",
            hint: "log in as root, or allow this user to run sudo without a password")
    }

    func otherCluster(than id: String?) -> CLIError? {
        guard let other = membership, other != id else { return nil }
        return CLIError(
            .conflict, "\(destination) belongs to another cluster, \(other)",
            hint: "to move it, first run on it: hivemind cluster leave")
    }

    /// A node that was removed keeps the ID of its former cluster.
    func removal(of node: String, from nodes: [NodeView]) -> CLIError? {
        guard !nodes.contains(where: { $0.name == node }) else { return nil }
        return CLIError(
            .conflict, "the cluster removed node `\(node)` on \(destination)",
            hint: "run `hivemind cluster leave --yes` on it, then add it again")
    }

    /// Changes nothing. The parameters are those of `MachineFacts`.
    static func inspect(_ destination: SSHDestination, ports: [Int] = [], waiting: () -> Void) async throws -> Machine {
        let facts = try await MachineFacts(destination, ports: ports, now: Terminal.current.now, waiting: waiting)
        var machine = Machine(destination: destination, facts: facts)
        let settings = SSHSettings(destination)
        if settings.port == facts.sshPort { machine.dialedAddress = settings.resolveAddress() }
        guard facts.hasSocket else { return machine }
        do {
            let cluster = try await machine.remote.call(ClusterAPI.get, query: [("consistency", "local")]).value
            let node = try await machine.remote.call(SystemAPI.status).value.node
            machine.daemon = Daemon(node: node, cluster: cluster)
        } catch  where error.hasExit(.connection) {
            // The socket is left from a daemon that was killed.
        }
        return machine
    }
}
