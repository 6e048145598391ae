// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import ClusterMembership
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
internal import Raft
internal import Replication
internal import Store
internal import X509

/// How this node founds, joins and leaves a cluster, and changes its address.
package struct ClusterSetup: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    // MARK: - Founding

    package func initializeCluster(_ request: ClusterInitRequest) async throws -> ClusterInitView {
        guard backend.membership.cluster == nil else {
            throw Problem(
                .conflict, "this node already belongs to cluster `\(backend.identity.clusterID)`",
                hint: "to add nodes, create a join token: hivemind cluster token create")
        }
        let host: String = request.advertise ?? backend.membership.configuredAddress ?? backend.identity.address
        let (address, local) = try resolve(host, natTarget: HostAddresses.usualNATTarget)
        let known = try await backend.state.read { try $0.settings().isEncrypted }
        let isEncrypted = request.encrypt ?? (known || address.needsEncryption)
        if isEncrypted {
            if let problem = try await backend.effects.networking.problemOfEncryption() {
                throw address.needsEncryption ? EncryptionRule.explain(problem, at: address) : problem
            }
        }
        var joined = try await place(address, local: local, peerPort: request.peerPort, apiPort: request.apiPort)
        joined.isEncrypted = isEncrypted
        try await tryPorts(of: joined)
        let port = try await backend.state.read { try $0.settings().overlayPort }
        let overlay = PublishedPort(hostPort: port, containerPort: port, protocol: .udp)
        guard await backend.effects.networking.portsInUse([overlay]).isEmpty else {
            throw Problem(
                .portConflict,
                "UDP port \(port), which the overlay network needs, is used by another program on this "
                    + "machine",
                hint: "run `ss -ulnp sport = \(port)` to find the program, or choose another port: hivemind "
                    + "cluster set --overlay-port N")
        }
        let now = Date()
        // Whoever believed this node while it was alone goes on doing so.
        let lone = try LoneAuthority.read(of: backend.identity.clusterID, in: backend.membership.dataDirectory)
        let authority = try lone ?? CertificateAuthority.make(clusterID: backend.identity.clusterID, now: now)
        // The key stays when there is one: logins of registries may be encrypted with it.
        let key = try ClusterFiles(dataDirectory: backend.membership.dataDirectory).ensureClusterKey()
        let own = try CertificateRequest(name: backend.identity.name)
        let certificate = try authority.issue(
            own.request,
            to: CertificateAuthority.Subject(
                name: backend.identity.name, node: backend.identity.id.raw, clusterID: backend.identity.clusterID),
            now: now)
        let files = try IdentityChange.files(backend.membership.dataDirectory)
        try files.write(
            certificate: try CertificateAuthority.text(of: certificate), key: try own.keyText,
            authorities: [try authority.certificateText])
        try files.write(key)
        // An authority without a node that uses it does no harm; a node without its authority would.
        try await backend.write(
            .putAuthority(
                AuthorityRow(
                    id: Hexadecimal.text(authority.digest), certificate: try authority.certificateText,
                    sealedKey: try key.seal(try authority.keyText), createdAt: Clock.now())))
        if isEncrypted != known { try await backend.write(.setNetwork(SetNetwork(isEncrypted: isEncrypted))) }
        try await recordAddresses(address, local: local)
        var file = try NodeFile.read(backend.membership.dataDirectory)
        (file.joined, file.standaloneAddress) = (joined, nil)
        try IdentityChange(kind: .found, node: file).write(backend.membership.dataDirectory)
        backend.log.notice(
            "cluster initialized; other nodes can now join", metadata: ["address": "\(joined.advertise)"])
        backend.membership.restart()
        var view = ClusterInitView(
            id: backend.identity.clusterID, node: backend.identity.name,
            address: "\(PeerAddress(host: joined.advertise, port: joined.apiPort))", recoveryCode: key.recoveryCode)
        view.localAddress = joined.mappedTo
        if !isEncrypted { view.warning = Self.warning(ofUnencrypted: address, local: local) }
        return view
    }

    /// Nil on a private address.
    private static func warning(ofUnencrypted address: IPv4Address, local: IPv4Address) -> Reason? {
        guard address.needsEncryption else { return nil }
        let inside = HostAddresses.offered(by: address, local: local).first(where: \.isPrivate)
        return Reason(
            .networkFailed,
            "\(address) is a public address, and container traffic between nodes is not encrypted: others on the "
                + "path can read and forge it",
            hint: "run `hivemind cluster set --encrypt`"
                + (inside.map { ", or use this node's private address: hivemind node set-address \($0)" } ?? ""))
    }

    /// The node keeps this record current later, but the first machine may join before that.
    private func recordAddresses(_ address: IPv4Address, local: IPv4Address) async throws {
        guard let mtu = HostAddresses.mtu(of: [local], isBehindNAT: address != local) else { return }
        let id: NodeID = backend.identity.id
        try await backend.updateRecords(of: "the addresses of this node") {
            let old = try await backend.state.read { try $0.get(NodeAddresses.records, id) }
            var record: NodeAddresses = old?.value ?? NodeAddresses()
            record.local = Array(HostAddresses.offered(by: address, local: local).prefix(NodeAddresses.addressesMax))
            record.mtu = mtu
            return (ChangeRecords([try NodeAddresses.records.put(id, record, over: old)]), ())
        }
    }

    /// Whoever joins tries them with the other nodes.
    private func tryPorts(of joined: NodeFile.JoinedCluster) async throws {
        guard let address = IPv4Address(joined.localAddress) else { return }
        let ports = backend.membership.newPorts(peer: joined.peerPort, api: joined.apiPort, at: joined.localAddress)
        let (listeners, taken) = await NonceListener.listen(address, ports: ports, nonce: [])
        for listener in listeners { await listener.close() }
        if let first = taken.first { throw Problem(.portConflict, first.message, hint: first.hint) }
    }

    /// - Returns: with `local`, the address itself or the one of this machine to which NAT maps it.
    private func resolve(
        _ host: String, natTarget: (IPv4Address) -> IPv4Address?
    ) throws(Problem) -> (address: IPv4Address, local: IPv4Address) {
        guard let address = IPv4Address(host) else {
            throw Problem(
                .badRequest, "invalid IPv4 address `\(host)`",
                hint: "specify an address of this machine, for example --advertise 10.0.0.1"
            ).at("advertise")
        }
        guard let local = HostAddresses.all().contains(host) ? address : natTarget(address) else {
            throw Problem(
                .badRequest, "this machine does not have the address \(address)",
                hint: "use a public address that NAT maps to it, or one of its own: "
                    + HostAddresses.all().joined(separator: ", ")
            ).at("advertise")
        }
        try backend.membership.checkConfiguredAddress(host)
        return (address, local)
    }

    private func place(
        _ address: IPv4Address, local: IPv4Address, peerPort: Int?, apiPort: Int?
    ) async throws -> NodeFile.JoinedCluster {
        // A new node answers /ready a moment before it has registered itself.
        for _ in 0..<100 {
            if try await backend.state.read({ [id = backend.identity.id] in try $0.node(id) != nil }) { break }
            try await Task.sleep(for: .milliseconds(50))
        }
        let meta = try await backend.state.read { try $0.meta() }
        let row: NodeRow = try await ownRow()
        var joined = NodeFile.JoinedCluster(
            advertise: address.description, peerPort: peerPort ?? PeerAddress.standardPort,
            apiPort: apiPort ?? PeerAddress.standardAPIPort,
            subnet: row.subnet, ranges: meta.ranges, seeds: [])
        joined.mappedTo = local == address ? nil : local.description
        try joined.checkPorts()
        return joined
    }

    private func ownRow() async throws -> NodeRow {
        guard let row = try await backend.state.read({ try $0.node(backend.identity.id) }) else {
            throw Problem(.noLeader, "this node has not finished starting", hint: "try again in a moment")
        }
        return row
    }

    // MARK: - Joining

    package func joinCluster(_ request: ClusterJoinRequest) async throws -> ClusterJoinView {
        let token = try Problem.at("token", JoinToken(request.token))
        if let cluster = backend.membership.cluster {
            if backend.membership.isRemoved() {
                throw Problem(
                    .conflict, "the cluster removed this node permanently: it cannot rejoin with the same id",
                    hint: "reset the node, then join again: hivemind cluster leave --yes")
            }
            // Harmless to repeat: the token names the cluster this node belongs to already.
            let known = try await backend.state.read { try $0.authorities() }
            if known.contains(where: { $0.id == Hexadecimal.text(token.digest) }) {
                return ClusterJoinView(
                    id: backend.identity.clusterID, node: backend.identity.name, member: backend.core.member)
            }
            throw Problem(
                .conflict, "this node belongs to cluster `\(cluster.clusterID)`, but the token is for another cluster",
                hint: "leave the current cluster first: hivemind cluster leave")
        }
        let report: Preflight.Report = try await inspect(request, token)
        if let problem = report.findings.problem { throw problem }
        guard let placement = report.own, let local = placement.record.local.first else {
            throw Problem(.conflict, "cannot find an address for this machine", hint: "specify one with --advertise")
        }
        guard let pin = NodeRow.Pin(rawValue: request.role ?? "auto") else {
            throw Problem(.badRequest, "unknown role `\(request.role ?? "")`", hint: "use voter or observer").at("role")
        }
        var joined = try await place(
            placement.address, local: local, peerPort: request.peerPort, apiPort: request.apiPort)
        let row: NodeRow = try await ownRow()
        let own = try CertificateRequest(name: backend.identity.name)
        // Each attempt has a new id: the cluster may have taken the last one although its answer was lost.
        var generator = SystemRandomNumberGenerator()
        let id = NodeID(IdentifierMaker.make(using: &generator))
        var application = JoinApplication(
            tokenId: "", secret: "", node: id, name: backend.identity.name, address: joined.advertise,
            peerAddress: "\(PeerAddress(host: joined.advertise, port: joined.peerPort))",
            apiAddress: "\(PeerAddress(host: joined.advertise, port: joined.apiPort))", pin: pin.rawValue,
            cpuMillis: row.cpuMillis, memoryBytes: row.memoryBytes,
            request: try own.request.serializeAsPEM().pemString, now: Clock.now().milliseconds)
        application.addresses = placement.record.mtu == nil ? nil : placement.record
        let welcome = try await report.joining.apply(application)
        let files = try IdentityChange.files(backend.membership.dataDirectory)
        try files.write(certificate: welcome.certificate, key: try own.keyText, authorities: welcome.authorities)
        (joined.subnet, joined.ranges, joined.seeds) = (welcome.subnet, welcome.ranges, welcome.seeds)
        for (index, seed) in welcome.seeds.enumerated() {
            joined.seeds[index].privateHost = placement.record.paths.first { $0.node == seed.node }?.remote.description
        }
        (joined.overlayPort, joined.isEncrypted) = (welcome.overlayPort, welcome.isEncrypted)
        try IdentityChange(
            kind: .join,
            node: NodeFile(
                id: id, name: backend.identity.name, clusterId: welcome.clusterId, memberId: welcome.member,
                joined: joined)
        ).write(backend.membership.dataDirectory)
        backend.log.notice(
            "joining a cluster", metadata: ["cluster": "\(welcome.clusterId)", "member": "\(welcome.member)"])
        backend.membership.restart()
        var view = ClusterJoinView(id: welcome.clusterId, node: backend.identity.name, member: welcome.member)
        view.address = joined.advertise
        return view
    }

    /// What keeps this machine from joining; changes nothing.
    package func checkJoin(_ request: ClusterJoinRequest) async throws -> ClusterJoinCheckView {
        let token = try JoinToken(request.token)
        guard backend.membership.cluster == nil else {
            throw Problem(
                .conflict, "this node already belongs to cluster `\(backend.identity.clusterID)`",
                hint: "run `hivemind cluster status` to list the members")
        }
        let report: Preflight.Report = try await inspect(request, token)
        return ClusterJoinCheckView(findings: report.findings, nodes: report.nodes)
    }

    /// Everything that keeps this machine from joining, at once.
    private func inspect(
        _ request: ClusterJoinRequest, _ token: JoinToken
    ) async throws -> Preflight.Report {
        var findings: [JoinFinding] = []
        let (apps, volumes, configs) = try await backend.state.read {
            // Old copies stay on the disk, and are listed again in the new cluster.
            let copies = try $0.oldCopies().count
            return (
                try $0.apps().count, try $0.volumes().count - copies, try $0.configs(namespace: nil, prefix: "").count
            )
        }
        if apps > 0 || volumes > 0 || configs > 0 {
            findings.append(
                JoinFinding(
                    .empty, .conflict,
                    "this node has \(plural(apps, "app")), \(plural(volumes, "volume")) and "
                        + "\(plural(configs, "config")), which would be lost by joining",
                    hint: "delete them first (hivemind app ls, volume ls, config ls), or join from another machine"))
        }
        let peerPort: Int = request.peerPort ?? PeerAddress.standardPort
        let apiPort: Int = request.apiPort ?? PeerAddress.standardAPIPort
        var choice: Preflight.AddressChoice?
        do throws(Problem) {
            try NodeFile.JoinedCluster.checkPorts(peer: peerPort, api: apiPort)
            choice = try addressChoice(request, token)
        } catch {
            guard error.code == .badRequest else { throw error }
            findings.append(JoinFinding(.address, error.code, error.detail, hint: error.hint))
        }
        let preflight = Preflight(networking: backend.effects.networking, name: backend.identity.name) {
            [membership = backend.membership] in membership.newPorts(peer: peerPort, api: apiPort, at: $0.description)
        }
        var report: Preflight.Report = await preflight.run(token, address: choice, encrypt: request.encrypt)
        report.findings = findings + report.findings
        return report
    }

    private func addressChoice(_ request: ClusterJoinRequest, _ token: JoinToken) throws(Problem)
        -> Preflight.AddressChoice
    {
        let chosen: String? = backend.identity.standaloneAddress.flatMap { HostAddresses.lacks($0) ? nil : $0 }
        guard let host = request.advertise ?? backend.membership.configuredAddress ?? chosen else { return .automatic }
        // No NAT is between a machine and itself.
        let isLocal: Bool = token.addresses.allSatisfy { $0.hasPrefix("127.") }
        let (address, local) = try resolve(host) { isLocal ? nil : HostAddresses.natTarget(of: $0) }
        return .given(address, local: local)
    }

    // MARK: - Changing the address

    package func nodeAddress() async throws -> NodeAddressView {
        let address: String = backend.membership.cluster?.own.address.host ?? backend.identity.address
        let row: NodeRow? = try await backend.state.read { [id = backend.identity.id] in try $0.node(id) }
        return NodeAddressView(
            node: backend.identity.name, address: address,
            isRegistered: row?.address == address && backend.core.status.consensus.leader != nil)
    }

    package func setNodeAddress(_ request: NodeAddressRequest) async throws -> NodeAddressView {
        let view: NodeAddressView = try await AddressChange(backend.identity, state: backend.state)
            .apply(request, membership: backend.membership, calls: backend.calls, transport: backend.members.transport)
        backend.log.notice("set the address of this node", metadata: ["address": "\(view.address)"])
        return view
    }

    // MARK: - Leaving

    package func leaveCluster() async throws {
        guard let cluster = backend.membership.cluster, !cluster.isFixed else {
            throw Problem(
                .conflict, "this node is not in a cluster that was formed with join tokens",
                hint: "run `hivemind cluster status` to list the members")
        }
        if !backend.membership.isRemoved() {
            try await backend.catchUp()
            let others = try await backend.state.read { try $0.nodes().count { $0.id != backend.identity.id } }
            if others > 0 { _ = try await Nodes(backend).removeNode(backend.identity.id.raw) }
        }
        try IdentityChange(kind: .leave, node: nil).write(backend.membership.dataDirectory)
        backend.acts.end()
        backend.log.notice("leaving the cluster", metadata: ["cluster": "\(cluster.clusterID)"])
        backend.membership.restart()
    }
}
