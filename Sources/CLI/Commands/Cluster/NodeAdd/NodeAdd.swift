// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import DaemonVerbs
internal import Model

struct NodeAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Install Hivemind on a machine over SSH and join it to the cluster.",
        discussion: """
            Uses your ssh with its configuration, keys and known hosts. The user must be
            root or have sudo without a password. A machine without Hivemind gets the
            package of --package, or else a copy of the programs on this machine. If a
            check fails, the installation is undone. It is safe to run the command again.

            Examples:
              hivemind node add root@10.0.0.2
              hivemind node add ubuntu@edge.example:2222 --package hivemind_0.5.0_arm64.deb
              hivemind node add root@10.0.0.3 --name gpu1 --role observer
            """)

    @Argument(help: "The machine: user@host, user@host:port, ssh://user@host:port or a host of ~/.ssh/config.")
    var machine: String
    @Option(
        name: .customLong("package"),
        help: ArgumentHelp("Path or URL of the .deb or .tar.gz package to install.", valueName: "file"),
        completion: .file())
    var packageFile: String?
    @Option(
        name: .customLong("sha256"),
        help: ArgumentHelp("Checksum of the package (default: the one in FILE.sha256 or SHA256SUMS).", valueName: "hex")
    )
    var checksum: String?
    @Option(help: "Name of the node (default: its host name).") var name: String?
    @Option(help: "Role of the node: voter or observer (default: chosen by the cluster).") var role: String?
    @OptionGroup var address: AdvertiseOptions
    @Flag(help: "Check the machine and print the steps without changing anything.") var dryRun = false
    @OptionGroup(title: "Common") var global: GlobalOptions

    private struct Added: Encodable {
        var id: String
        var node: String?
        /// Empty if the machine was a member already.
        var steps: [String]
    }

    func validate() throws {
        if let role, !["voter", "observer"].contains(role) {
            throw ValidationError("invalid --role `\(role)`: expected voter or observer")
        }
        if let text = address.advertise, IPv4Address(text) == nil {
            throw ValidationError("invalid --advertise `\(text)`: expected an IPv4 address")
        }
        if let name, !NodeName.isValid(name) {
            throw ValidationError("invalid --name `\(name)`: \(NodeName.rule)")
        }
        if checksum != nil, packageFile == nil { throw ValidationError("--sha256 needs --package") }
    }

    func run() async throws {
        let destination: SSHDestination = try SSHDestination(machine)
        let output: Output = try global.result()
        guard let packageFile else { return try await add(destination, package: nil, output) }
        try await withVerifiedPackage(packageFile, checksum: checksum, output) { (path: String, name: String) in
            try await add(destination, package: try InstallSource(package: path, name: name), output)
        }
    }

    private func add(_ destination: SSHDestination, package: InstallSource?, _ output: Output) async throws {
        let cluster: Client = Terminal.client(transport: global.client().transport, namespace: nil)
        let remote: Client = Client(transport: SSHTransport(destination), namespace: nil)
        let id: String = try await cluster.call(ClusterAPI.get).value.id
        let facts: MachineFacts = try await MachineFacts(destination)
        let running: (cluster: String, node: String)? = facts.hasSocket ? try await identity(remote) : nil
        let isMember: Bool = (running?.cluster ?? facts.cluster) == id
        try check(facts, running: running, isMember: isMember, destination)
        var source: InstallSource?
        if running == nil, !facts.isInstalled {
            source = try package ?? InstallSource(for: facts.architecture)
        } else if package != nil {
            output.note("Hivemind is installed on \(destination) already, so the package is not used")
        }
        let steps: [String] =
            (source == nil ? [] : ["install"]) + (running == nil ? ["start"] : []) + (isMember ? [] : ["join"])
        if dryRun {
            let plan: Added = Added(id: id, node: running?.node ?? name, steps: steps)
            return try output.show(json: Array(try JSON.encode(plan)), names: []) { _ in
                steps.isEmpty ? "would change nothing\n" : "would \(steps.joined(separator: ", ")): \(destination)\n"
            }
        }
        let joining: NodeJoining = NodeJoining(
            destination: destination, cluster: id, remote: remote, output: output, source: source, name: name,
            starts: running == nil)
        if isMember {
            try await joining.run(nil, sshAddress: nil)
        } else {
            // The token travels only inside the SSH connection, as the body of a request.
            let token: JoinTokenView = try await cluster.call(
                JoinTokenAPI.create, body: JoinTokenRequest(role: role, ttl: "1h", uses: 1)
            ).value
            let request: ClusterJoinRequest = ClusterJoinRequest(
                token: token.token ?? "", advertise: address.advertise, role: role, peerPort: address.peerPort,
                apiPort: address.apiPort)
            do {
                try await output.terminal.wait(interrupted: "interrupted", hint: "run the command again") {
                    try await joining.run(request, sshAddress: facts.address)
                }
            } catch {
                _ = try? await cluster.send(JoinTokenAPI.delete, token.id, timeout: .seconds(10))
                throw error
            }
            _ = try? await cluster.send(JoinTokenAPI.delete, token.id, timeout: .seconds(10))
        }
        let node: String = try await remote.call(SystemAPI.status).value.node
        if isMember { try await requireListed(node, cluster, destination) }
        try output.show(json: Array(try JSON.encode(Added(id: id, node: node, steps: steps))), names: [node]) { _ in
            "node `\(node)` \(isMember ? "is already a member of" : "joined") cluster \(id)\n"
        }
        if !isMember {
            output.note(
                "note: daemon settings such as registry-mirror are not copied; set them in /etc/hivemind/daemon.yaml "
                    + "on the new node and restart its daemon")
        }
        output.next("node ls")
    }

    /// Nil if the daemon is not running.
    private func identity(_ remote: Client) async throws -> (cluster: String, node: String)? {
        do {
            let view: ClusterView = try await remote.call(ClusterAPI.get, query: [("consistency", "local")]).value
            return (view.id, try await remote.call(SystemAPI.status).value.node)
        } catch let error as CLIError where error.exit == .connection {
            return nil
        }
    }

    private func check(
        _ facts: MachineFacts, running: (cluster: String, node: String)?, isMember: Bool, _ destination: SSHDestination
    ) throws {
        let node: String? = running?.node
        guard facts.system == "Linux" else {
            throw CLIError(.general, "\(destination) runs \(facts.system), not Linux", hint: "use a Linux machine")
        }
        // A running daemon may have been given another data directory by a flag.
        if let other = facts.cluster, !isMember, (running?.cluster ?? other) == other {
            throw CLIError(
                .conflict, "\(destination) belongs to another cluster, \(other)",
                hint: "to move it, first run on it: hivemind cluster leave")
        }
        guard node != nil || facts.hasRoot else {
            throw CLIError(
                .permission, "\(destination): the user is not root, and sudo is missing or needs a password",
                hint: "log in as root, or allow this user to run sudo without a password")
        }
        if let node, let name, node != name {
            throw CLIError(
                .conflict, "the daemon on \(destination) is running as `\(node)`, not `\(name)`",
                hint: "omit --name, or set node-name in its /etc/hivemind/daemon.yaml and restart it")
        }
    }

    /// A node that was removed keeps the ID of its former cluster.
    private func requireListed(_ node: String, _ cluster: Client, _ destination: SSHDestination) async throws {
        let nodes: [NodeView] = try await cluster.call(NodeAPI.list).value.items
        guard !nodes.contains(where: { $0.name == node }) else { return }
        throw CLIError(
            .conflict, "the cluster removed node `\(node)` on \(destination)",
            hint: "run `hivemind cluster leave --yes` on it, then add it again")
    }
}
