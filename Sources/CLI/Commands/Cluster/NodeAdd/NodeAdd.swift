// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import DaemonVerbs
internal import Model

struct NodeAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "add", abstract: "Install Hivemind on a machine over SSH and join it to the cluster.",
        discussion: """
            Uses your ssh with its configuration, keys and known hosts. The user must be
            root or have sudo without a password. A machine without Hivemind gets the
            package of --package, or else a copy of the programs on this machine. A client
            without them uses the release that it came from. If a check fails, the
            installation is undone. It is safe to run the command again.
            """,
        examples: "node add root@10.0.0.2", "node add ubuntu@edge.example:2222 --package hivemind_0.6.0_arm64.deb",
        "node add root@10.0.0.3 --name gpu1 --role observer")

    @Argument(help: "The machine: user@host, user@host:port, ssh://user@host:port or a host of ~/.ssh/config.")
    var machine: String
    @OptionGroup var packages: PackageOptions
    @Option(help: "Name of the node (default: its host name).") var name: String?
    @Option(help: "Role of the node: voter or observer (default: chosen by the cluster).") var role: String?
    @OptionGroup var address: AdvertiseOptions
    @OptionGroup var encryption: NoEncryptOption
    @Flag(help: "Check the machine and print the steps without changing anything.") var dryRun = false
    @OptionGroup var global: GlobalOptions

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
    }

    func run() async throws {
        let destination: SSHDestination = try SSHDestination(machine)
        let output: Output = try global.result()
        try await output.terminal.wait(interrupted: "interrupted", hint: "run the command again") {
            var supply = try await PackageSupply(packages, prefersRelease: false, output)
            defer { supply.deleteDownloads() }
            try await add(destination, &supply, output)
        }
    }

    private func add(_ destination: SSHDestination, _ supply: inout PackageSupply, _ output: Output) async throws {
        let cluster: Client = Terminal.client(transport: global.client().transport, namespace: nil)
        let id: String = try await cluster.call(ClusterAPI.get).value.id
        let machine = try await Machine.inspect(destination) {
            output.note("waiting for an earlier installation on \(destination) to end")
        }
        let isMember: Bool = (machine.daemon?.cluster.id ?? machine.facts.cluster) == id
        try check(machine, cluster: id)
        let source: InstallSource? = machine.needsPackage ? try await supply.source(for: machine) : nil
        if source == nil, !packages.files.isEmpty {
            output.note("Hivemind is installed on \(destination) already, so the package is not used")
        }
        let steps: [String] = machine.setupSteps + (isMember ? [] : ["join"])
        if dryRun {
            let plan: Added = Added(id: id, node: machine.daemon?.node ?? name, steps: steps)
            return try output.show(encoding: plan, names: []) { _ in
                steps.isEmpty ? "would change nothing\n" : "would \(steps.joined(separator: ", ")): \(destination)\n"
            }
        }
        if isMember {
            try await start(machine, source, output) {}
        } else {
            try await join(machine, cluster, source, output)
        }
        let node: String = try await machine.remote.call(SystemAPI.status).value.node
        if isMember, let error = machine.removal(of: node, from: try await cluster.call(NodeAPI.list).value.items) {
            throw error
        }
        try output.show(encoding: Added(id: id, node: node, steps: steps), names: [node]) { _ in
            "node `\(node)` \(isMember ? "is already a member of" : "joined") cluster \(id)\n"
        }
        if !isMember {
            output.note(
                "note: daemon settings such as registry-mirror are not copied; set them in /etc/hivemind/daemon.yaml "
                    + "on the new node and restart its daemon")
        }
        if case .context(let used) = try Target.chosen(socket: global.socket, context: global.context, output.terminal)
        {
            await ContextFile(output.terminal).learnNodes(of: used.name, output.terminal)
        }
        output.next("node ls")
    }

    private func check(_ machine: Machine, cluster id: String) throws {
        if let error = machine.wrongSystem ?? machine.otherCluster(than: id) { throw error }
        if machine.daemon == nil, let error = machine.missingRoot { throw error }
        if let node = machine.daemon?.node, let name, node != name {
            throw CLIError(
                .conflict, "the daemon on \(machine.destination) is running as `\(node)`, not `\(name)`",
                hint: "omit --name, or set node-name in its /etc/hivemind/daemon.yaml and restart it")
        }
    }

    private func join(_ machine: Machine, _ cluster: Client, _ source: InstallSource?, _ output: Output) async throws {
        // The address that the daemon chooses may be one that the other nodes cannot reach.
        let automatic: [String?] = [nil, machine.facts.address?.description, machine.dialedAddress?.description]
        let joining = NodeJoining(machine: machine, advertised: address.advertise.map { [$0] } ?? automatic)
        let token = try await cluster.call(JoinTokenAPI.create, body: JoinTokenRequest(role: role, ttl: "1h", uses: 1))
        try await NodeJoining.using(token.value, of: cluster) { token in
            var request = ClusterJoinRequest(
                token: token, role: role, peerPort: address.peerPort, apiPort: address.apiPort,
                encrypt: encryption.encrypt)
            try await start(machine, source, output) {
                output.note("checking that \(machine.destination) can join")
                request = try await joining.checked(request, nameHint: "choose another name with --name")
            }
            try await joining.join(request)
        }
    }

    /// Installs and starts the daemon, if needed. Both are undone if `check` then fails.
    private func start(
        _ machine: Machine, _ source: InstallSource?, _ output: Output, check: () async throws -> Void
    ) async throws {
        guard machine.daemon == nil else { return try await check() }
        output.note(source.map { "installing \($0.description) on \(machine.destination)" } ?? "starting the daemon")
        let installer = try await NodeInstaller(machine.destination, source: source, name: name)
        if let warning = try await installer.start(check: check) { output.terminal.note(warning) }
    }
}
