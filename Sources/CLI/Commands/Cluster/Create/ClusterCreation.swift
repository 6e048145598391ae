// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// The steps of `cluster create` that change the servers. Each leaves a state from which a new plan continues.
struct ClusterCreation: Sendable {
    private typealias Server = CreationPlan.Server

    let wanted: WantedCluster
    let context: NewContext
    let board: ServerBoard

    /// - Parameter sources: for each server that needs a package.
    func perform(_ plan: CreationPlan, _ sources: [SSHDestination: InstallSource]) async throws -> CreationReport {
        let stopped: [Server] = plan.servers.filter { $0.machine.daemon == nil }
        let installers: [NodeInstaller] = try await upload(to: stopped, sources)
        do {
            try await board.each(on: stopped.map(\.destination)) { try await start(stopped[$0], installers[$0]) }
            try await form(plan.servers)
            let setup = DomainSetup(wanted: wanted, first: plan.servers[0].machine, board: board)
            let cluster: ClusterView = try await setup.configure()
            let code: String? = try await recoveryCode(plan.servers)
            let nodes: [NodeView] = try await plan.servers[0].machine.remote.call(NodeAPI.list).value.items
            let link: PageLinkView = try await setup.loginLink(for: cluster)
            return CreationReport(cluster, context: context.name, link: link, recoveryCode: code, nodes: nodes)
        } catch var error as CLIError {
            error.hint = (error.hint.map { "\($0)\nthen " } ?? "") + "run the same command again to continue"
            throw error
        }
    }

    /// The package has checks of its own. No server is changed until all have passed them.
    private func upload(to servers: [Server], _ sources: [SSHDestination: InstallSource]) async throws
        -> [NodeInstaller]
    {
        let results = try await board.results(on: servers.map(\.destination)) { index in
            let server: Server = servers[index]
            let source: InstallSource? = sources[server.destination]
            if let source { board.show(server.destination, "uploading \(source.description)") }
            return try await NodeInstaller(server.destination, source: source, name: server.newName)
        }
        guard let error = CLIError(all: results.failures()) else { return results.successes() }
        for installer in results.successes() { _ = await installer.undo() }
        throw error.beforeAnyChange
    }

    private func start(_ server: Server, _ installer: NodeInstaller) async throws {
        board.show(server.destination, server.machine.needsPackage ? "installing" : "starting the daemon")
        let warning: String? = try await installer.start {
            // A daemon that was stopped could not be asked before.
            if !server.isMember { try await ServerSurvey.requireEmpty(server.machine) }
        }
        if let warning { board.warn(warning) }
        board.show(server.destination, server.machine.needsPackage ? "installed" : "started")
    }

    private func form(_ servers: [Server]) async throws {
        let cluster: Client = servers[0].machine.remote
        let joining: [Server] = servers.dropFirst().filter { !$0.isMember }
        let id: String
        if let existing = servers[0].machine.membership { id = existing } else { id = try await initialize(servers[0]) }
        try context.save()
        let request = JoinTokenRequest(ttl: "1h", uses: max(joining.count, 1))
        let token: JoinTokenView = try await Membership.firstToken(cluster, cluster: id, request)
        try await NodeJoining.using(token, of: cluster) { token in
            let members: [Server] = [servers[0]] + servers.dropFirst().filter(\.isMember)
            try await board.each(on: members.map(\.destination)) { index in
                // A member that was stopped has to find the leader again.
                if members[index].machine.daemon == nil {
                    try await Membership.wait(members[index].machine.remote) { $0.isReady }
                }
                board.show(members[index].destination, "ready")
            }
            try await board.each(on: joining.map(\.destination)) { try await join(joining[$0], id, token: token) }
        }
        try await notePublicAddresses(servers)
        if !joining.isEmpty { try await waitForVoters(cluster) }
    }

    private func initialize(_ server: Server) async throws -> String {
        board.show(server.destination, "creating the cluster")
        let request = ClusterInitRequest(
            advertise: server.address?.description, peerPort: wanted.peerPort, apiPort: wanted.apiPort,
            encrypt: wanted.encrypts)
        try Task.checkCancellation()
        let made: ClusterInitView = try await uninterrupted {
            let made = try await FirstServer.initialize(server.machine, request)
            try await Membership.wait(server.machine.remote) { $0.id == made.id && $0.isOpen }
            return made
        }
        if let warning = made.warning { board.warn("warning: \(warning.message)") }
        return made.id
    }

    private func join(_ server: Server, _ cluster: String, token: String) async throws {
        board.show(server.destination, "joining")
        try await FirstServer.mark(server.machine, cluster: cluster)
        // If the nodes cannot reach the address that SSH uses, the daemon may find a better one.
        let advertised: [String?] = [server.address?.description] + (wanted.addresses.isEmpty ? [nil] : [])
        let joining = NodeJoining(machine: server.machine, advertised: advertised)
        let request = ClusterJoinRequest(
            token: token, peerPort: wanted.peerPort, apiPort: wanted.apiPort, encrypt: wanted.encrypts ? nil : false)
        try await joining.join(try await joining.checked(request, nameHint: CreationPlan.nameHint))
        board.show(server.destination, "ready")
    }

    /// A node behind NAT that joined with a private address cannot know its public one.
    private func notePublicAddresses(_ servers: [Server]) async throws {
        let cluster: Client = servers[0].machine.remote
        let nodes: [NodeView] = try await cluster.call(NodeAPI.list).value.items
        for server in servers {
            guard let address = server.machine.dialedAddress, address.isPublic,
                let node = nodes.first(where: { $0.name == server.name }), node.publicAddress == nil
            else { continue }
            var patch = NodePatch()
            patch.publicAddresses = [address.description]
            _ = try await cluster.call(NodeAPI.patch, node.name, body: patch)
        }
    }

    /// A cluster of three survives the loss of a node only when all three vote. Roles that the user chose can prevent that.
    private func waitForVoters(_ cluster: Client) async throws {
        let terminal: Terminal = board.output.terminal
        let end: Duration = terminal.elapsed() + .seconds(30)
        while terminal.elapsed() < end {
            let nodes: [NodeView] = try await cluster.call(NodeAPI.list).value.items
            if nodes.count < 3 || nodes.count(where: { $0.role == "voter" }) >= 3 { return }
            board.show("cluster", "waiting for three voters")
            try await terminal.sleep(.milliseconds(250))
        }
        board.warn("warning: the cluster has fewer than three voters; see `hivemind cluster status`")
    }

    private func recoveryCode(_ servers: [Server]) async throws -> String? {
        for server in servers {
            if let code = try await FirstServer.recoveryCode(server.destination) { return code }
        }
        return nil
    }
}
