// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import DaemonSupport
package import Model
internal import Raft
package import Replication
package import Store

/// Changes the address of this node.
///
/// The change is one atomic write of `node.json`, followed by a restart of the node. The node then announces the address
/// on each connection that it opens, and records it in the cluster state as soon as it has a leader.
package struct AddressChange: Sendable {
    /// Longer than a dead connection from the old address needs to time out.
    private static let probeDeadline: Duration = .seconds(8)

    private let identity: NodeIdentity
    private let others: [NodeRow]
    private let paths: [PrivatePath]
    private let voters: Membership
    private let rules: AddressRules
    private let isEncrypted: Bool

    /// - Parameter configuration: its address ranges replace those of a standalone node that is about to start.
    package init(_ identity: NodeIdentity, state: StateMachine, configuration: DaemonConfiguration? = nil) async throws
    {
        let (nodes, meta, book) = try await state.read { (try $0.nodes(), try $0.meta(), try $0.addressBook()) }
        isEncrypted = try await state.read { try $0.settings().isEncrypted }
        paths = book.paths(from: identity.id)
        self.identity = identity
        others = nodes.filter { $0.id != identity.id && identity.joined != nil }
        voters = meta.configuration.membership
        let wanted: AddressRanges? = identity.joined == nil ? configuration?.ranges(insteadOf: meta.ranges) : nil
        rules = AddressRules(
            others: others, ranges: wanted ?? meta.ranges, local: HostAddresses.all(),
            external: HostAddresses.external())
    }

    /// Applies the daemon's `--advertise` setting before the node starts. No other node can be asked at that time.
    /// - Returns: whether the address changed, so that the node must read its identity again.
    package func apply(configured address: IPv4Address) throws -> Bool {
        guard address.description != (identity.joined?.advertise ?? identity.standaloneAddress) else { return false }
        let mappedTo: IPv4Address? = HostAddresses.usualNATTarget(of: address)
        do throws(Problem) {
            try rules.check(address, isForced: false, isMapped: mappedTo != nil)
            try checkEncryption(address, encrypt: nil)
        } catch {
            throw DaemonError(
                "cannot use --advertise \(address): \(error.detail)",
                hint: "\(error.hint ?? ""). Without --advertise, the node starts with its previous address")
        }
        try write(address, mappedTo: mappedTo, movedPeers: [])
        return true
    }

    /// Checks the request with the other nodes, then restarts the node at the new address.
    /// - Throws: `Problem`; nothing has changed then.
    package func apply(
        _ request: NodeAddressRequest, membership: NodeMembership, calls: NodeCalls, transport: PeerTransport?
    ) async throws -> NodeAddressView {
        let address: IPv4Address = try AddressRules.parse(request.address)
        try checkTarget(request, address, membership)
        let moved: [NodeFile.Seed] = try movedPeers(request.peers ?? [:])
        let mappedTo: IPv4Address? = try natTarget(of: address)
        let isNew: Bool = address.description != identity.address || mappedTo?.description != identity.joined?.mappedTo
        let isForced: Bool = request.force == true
        if isNew || HostAddresses.lacks(identity.address) {
            try rules.check(address, isForced: isForced, isMapped: mappedTo != nil)
        }
        try checkEncryption(address, encrypt: request.encrypt)

        var probes: [NodeID: AddressRules.Probe] = [:]
        if let joined = identity.joined {
            let local: IPv4Address = mappedTo ?? address
            let ports: [Int] = membership.newPorts(peer: joined.peerPort, api: joined.apiPort, at: local.description)
            // The node's own listeners answer at an address that it already uses.
            let isListening: Bool = membership.endpoint?.local.contains(local) == true
            probes = try await probe(
                address, ports: isNew ? ports : [], listenAt: isListening ? nil : local, moved, calls, transport)
            // Neighbours behind the same NAT keep their private network, and may not reach the public address.
            for path in paths where path.local == mappedTo {
                if case .failed? = probes[path.node] { probes[path.node] = .reached }
            }
        }
        if isNew || !moved.isEmpty, !isForced { try rules.checkReachability(of: address, probes) }
        try write(address, mappedTo: mappedTo, movedPeers: moved)
        if isNew || !moved.isEmpty { membership.restart() }
        let responding: [MemberID] = others.filter { probes[$0.id] != .noResponse }.map(\.member) + [identity.member]
        return NodeAddressView(
            node: identity.name, address: address.description, isRegistered: false,
            hasQuorum: responding.count(where: { voters.isVoter($0) }) >= voters.quorum)
    }

    /// A node that is already on a public address must be able to follow a change of it.
    private func checkEncryption(_ address: IPv4Address, encrypt: Bool?) throws(Problem) {
        guard let joined = identity.joined, !isEncrypted, joined.isEncrypted != true else { return }
        let wasPublic: Bool = IPv4Address(joined.advertise)?.needsEncryption == true
        if let problem = EncryptionRule.refusal(ofUnencrypted: wasPublic ? [] : [address], encrypt: encrypt) {
            throw problem
        }
    }

    /// Nil unless NAT can map the address to this machine.
    private func natTarget(of address: IPv4Address) throws(Problem) -> IPv4Address? {
        // Other nodes test the mapping.
        guard others.isEmpty else { return HostAddresses.natTarget(of: address) }
        let target: IPv4Address? = HostAddresses.usualNATTarget(of: address)
        guard target == nil || identity.joined != nil else {
            throw Problem(
                .badRequest, "this machine does not have the address \(address)",
                hint: "if NAT maps it to this machine, run `hivemind node set-public-address \(identity.name) "
                    + "\(address)`, or `hivemind cluster init --advertise \(address)`")
        }
        return target
    }

    private func checkTarget(
        _ request: NodeAddressRequest, _ address: IPv4Address, _ membership: NodeMembership
    ) throws(Problem) {
        if let name = request.node, name != identity.name, name != identity.id.raw {
            throw Problem(
                .badRequest, "this is node `\(identity.name)`, and a node can change only its own address",
                hint: "run the command on the machine of node `\(Validation.shown(name))`")
        }
        guard membership.cluster?.isFixed != true else {
            throw Problem(
                .conflict, "the static peer list sets the address of this node",
                hint: "change the address in the peer list of every node, then restart the daemons")
        }
        guard !membership.isRemoved() else {
            throw Problem(
                .conflict, "the cluster removed this node", hint: "reset the node: hivemind cluster leave --yes")
        }
        try membership.checkConfiguredAddress(address.description)
    }

    private func movedPeers(_ addresses: [String: String]) throws(Problem) -> [NodeFile.Seed] {
        var moved: [NodeFile.Seed] = []
        for (name, text) in addresses.sorted(by: { $0.key < $1.key }) {
            guard let node = others.first(where: { $0.name == name }), var address = PeerAddress(node.peerAddress)
            else {
                throw Problem(
                    .notFound, "the cluster has no other node named `\(Validation.shown(name))`",
                    hint: "run `hivemind node ls` to list the nodes")
            }
            address.host = try AddressRules.parse(text).description
            moved.append(NodeFile.Seed(node: node.id, member: node.member, name: name, peerAddress: "\(address)"))
        }
        return moved
    }

    private func write(_ address: IPv4Address, mappedTo: IPv4Address?, movedPeers: [NodeFile.Seed]) throws {
        try identity.updateFile { (file: inout NodeFile) in
            file.standaloneAddress = file.joined == nil ? address.description : nil
            file.joined?.advertise = address.description
            file.joined?.mappedTo = mappedTo?.description
            if !movedPeers.isEmpty { file.joined?.movedPeers = movedPeers }
        }
    }

    /// Listens on the ports at the new address, and has every other node connect to them.
    /// - Parameter local: nil if the node listens there already. A connection is enough then.
    private func probe(
        _ address: IPv4Address, ports: [Int], listenAt local: IPv4Address?, _ moved: [NodeFile.Seed],
        _ calls: NodeCalls, _ transport: PeerTransport?
    ) async throws -> [NodeID: AddressRules.Probe] {
        let nonce: [UInt8] = local == nil ? [] : NonceListener.makeNonce()
        let (listeners, taken) = await NonceListener.listen(
            local ?? address, ports: local == nil ? [] : ports, nonce: nonce)
        var probes: [NodeID: AddressRules.Probe] = [:]
        if taken.isEmpty {
            transport?.suggest(moved.addresses, from: .request)
            let call: AddressCall = .probeAddress(
                KnockCall(address: address, ports: ports, nonce: Hexadecimal.text(nonce)))
            await withTaskGroup(of: (NodeID, AddressRules.Probe).self) { group in
                for node in others { group.addTask { (node.id, await Self.probe(call, by: node, calls)) } }
                for await (node, probe) in group { probes[node] = probe }
            }
            transport?.suggest([:], from: .request)
        }
        for listener in listeners { await listener.close() }
        if let first = taken.first {
            throw Problem(.portConflict, first.message, hint: "stop the program that uses the port (`ss -ltnp`)")
        }
        return probes
    }

    /// Tries twice: a network that has just changed may lose the first attempt, or the connection that carries it.
    private static func probe(_ call: AddressCall, by node: NodeRow, _ calls: NodeCalls) async -> AddressRules.Probe {
        var result: AddressRules.Probe = .noResponse
        for _ in 0..<2 {
            do {
                let answer: AddressCall.Answer = try await calls.ask(call, of: node, deadline: probeDeadline)
                guard let closed = answer.closed?.min(by: { $0.key < $1.key }) else { return .reached }
                result = .failed(port: closed.key, reason: closed.value)
            } catch {
                continue
            }
        }
        return result
    }
}

extension NodeMembership {
    /// The setting would replace any other address at the next start of the daemon.
    package func checkConfiguredAddress(_ address: String) throws(Problem) {
        guard let configuredAddress, configuredAddress != address else { return }
        throw Problem(
            .conflict, "the daemon's `advertise` setting fixes the address of this node at \(configuredAddress)",
            hint: "change --advertise, HIVEMIND_ADVERTISE or `advertise` in the configuration file to \(address), "
                + "then restart the daemon")
    }
}

extension [NodeFile.Seed] {
    var addresses: [MemberID: PeerAddress] {
        var found: [MemberID: PeerAddress] = [:]
        for seed in self { found[seed.member] = PeerAddress(seed.peerAddress) }
        return found
    }
}
