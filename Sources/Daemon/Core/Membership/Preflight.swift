// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import Model
package import Store

/// What a machine shows and asks before it applies.
package struct PreflightQuestion: Codable, Sendable, CustomStringConvertible, CustomReflectable {
    package var tokenId = ""
    /// Base32. It is sent only over a connection whose CA the token names.
    package var secret = ""
    package var name: String
    /// As in `JoinApplication`.
    package var version: String = BuildInfo.version
    package var program: String?
    /// Of its clock, in milliseconds since 1970.
    package var now: Int64
    /// Nil asks only what needs no ways between the machines.
    package var knock: KnockCall?
    /// Replaces `knock` with a call for each node that is to take part, by name.
    package var knocks: [String: KnockCall]?

    package var description: String { "join check from `\(name)` with join token \(tokenId)" }
    package var customMirror: Mirror { Mirror(self, children: ["name": name, "tokenId": tokenId]) }
}

/// What the cluster says to it.
package struct PreflightAnswer: Codable, Sendable {
    package struct Node: Codable, Hashable, Sendable {
        package var name: String
        package var address: String
        package var peerAddress: String
        package var apiAddress: String
        package var id: NodeID?
        package var local: [IPv4Address]?

        package init(name: String, address: String, peerAddress: String, apiAddress: String) {
            self.name = name
            self.address = address
            self.peerAddress = peerAddress
            self.apiAddress = apiAddress
        }

        /// Nil if the node has not recorded its addresses.
        var endpoint: NodeEndpoint? {
            guard let address = IPv4Address(address), let local else { return nil }
            return NodeEndpoint(address: address, local: local)
        }

        /// The same node at another of its addresses.
        func moved(to host: IPv4Address) -> Node {
            func moved(_ text: String) -> String {
                PeerAddress(text).map { "\(PeerAddress(host: host.description, port: $0.port))" } ?? text
            }
            return Node(
                name: name, address: host.description, peerAddress: moved(peerAddress), apiAddress: moved(apiAddress))
        }
    }

    package var findings: [JoinFinding]
    package var ranges: AddressRanges
    /// Nil means the default port.
    package var overlayPort: UInt16?
    /// UDP, of what nodes encrypt for one another; nil: they do not.
    var encryptionPort: UInt16?
    package var nodes: [Node]
    /// The nodes with which the machine tests its connections. Nil for all.
    package var sample: [NodeID]?
    /// By name of the node; of those that could be asked.
    package var knocks: [String: KnockAnswer]
    /// The address from which the request came. It differs from the machine's own behind NAT.
    package var seenAs: IPv4Address?
    /// In bytes, the smallest of all nodes. Nil if no node has recorded its addresses.
    package var mtu: Int?
    /// The previous release leaves it out.
    package var featureLevel: Int?

    package init(
        findings: [JoinFinding], ranges: AddressRanges, overlayPort: UInt16? = nil, encryptionPort: UInt16? = nil,
        nodes: [Node], knocks: [String: KnockAnswer]
    ) {
        self.findings = findings
        self.ranges = ranges
        self.overlayPort = overlayPort
        self.encryptionPort = encryptionPort
        self.nodes = nodes
        self.knocks = knocks
    }

    var testedNodes: [Node] { nodes.filter { node in sample?.contains { $0 == node.id } ?? true } }

    /// UDP, of what comes over the network between the machines.
    package var underlayPort: UInt16 { encryptionPort ?? overlayPort ?? OverlayEnd.standardPort }
}

/// Tries out whether a machine could join, from its side. Changes nothing.
package struct Preflight: Sendable {
    package enum AddressChoice: Sendable {
        /// `local` is the address itself, or the machine's own address to which NAT maps it.
        case given(IPv4Address, local: IPv4Address)
        case automatic
    }

    /// Where a machine that has passed the checks is reached.
    package struct Placement: Sendable {
        /// The cluster address.
        package var address: IPv4Address
        package var record: NodeAddresses
    }

    package struct Report: Sendable {
        /// Everything that is in the way.
        package var findings: [JoinFinding] = []
        /// The nodes whose connections were tested.
        package var nodes: [String] = []
        /// Nil if no address works.
        package var own: Placement?
        /// For the application. It starts with an address that answers.
        package var joining: Joining
    }

    let networking: any Networking
    let name: String
    /// The TCP ports that the node would open at an address of this machine.
    let ports: @Sendable (IPv4Address) -> [Int]

    package init(networking: any Networking, name: String, ports: @escaping @Sendable (IPv4Address) -> [Int]) {
        self.networking = networking
        self.name = name
        self.ports = ports
    }

    var question: PreflightQuestion {
        PreflightQuestion(name: name, now: Clock.now().milliseconds)
    }

    /// - Parameter address: nil if the given one is invalid. Connections are not tested then.
    package func run(_ token: JoinToken, address: AddressChoice?, encrypt: Bool?) async -> Report {
        var joining = Joining(token: token)
        var findings: [JoinFinding] = []
        let answer: PreflightAnswer
        do { answer = try await joining.locate(question) } catch {
            return Report(findings: [Self.finding(of: error)], joining: joining)
        }
        if let finding = DirectUpgrade.objection(toJoining: answer) {
            return Report(findings: [finding], joining: joining)
        }
        findings += answer.findings
        do {
            for reason in try await networking.conflicts(answer.ranges) {
                findings.append(
                    JoinFinding(
                        .ranges, .conflict, "conflict with the cluster's address ranges: \(reason.message)",
                        hint: "remove that route from this machine; the address ranges of a cluster cannot change"))
            }
        } catch {
            findings.append(Self.finding(of: error))
        }
        let encryption = answer.encryptionPort == nil ? nil : await encryptionFinding()
        findings += encryption.map { [$0] } ?? []
        let port = answer.overlayPort ?? OverlayEnd.standardPort
        let overlay = PublishedPort(hostPort: port, containerPort: port, protocol: .udp)
        if await !networking.portsInUse([overlay]).isEmpty {
            findings.append(
                JoinFinding(
                    .ports, .conflict,
                    "UDP port \(port), needed for the overlay network, is in use by another program on this "
                        + "machine",
                    hint: "find the program (ss -ulnp sport = \(port)), or change the cluster's overlay port: "
                        + "hivemind cluster set --overlay-port N"))
        }
        guard let address else { return Report(findings: findings, joining: joining) }
        let found = await JoinAddressSearch(preflight: self, joining: joining, known: answer).run(address)
        let own: IPv4Address? = if case .given(let given, _) = address { given } else { found.own?.address }
        let addresses: [IPv4Address] = ([own] + answer.nodes.map { IPv4Address($0.address) }).compactMap { $0 }
        if answer.encryptionPort == nil,
            let problem = EncryptionRule.refusal(ofUnencrypted: addresses, encrypt: encrypt)
        {
            findings.append(JoinFinding(.encryption, problem.code, problem.detail, hint: problem.hint))
        }
        return Report(
            findings: findings + found.findings, nodes: answer.testedNodes.map(\.name).sorted(), own: found.own,
            joining: joining)
    }

    /// A machine that cannot encrypt stays out: no node sends in the clear what the others take for secret.
    private func encryptionFinding() async -> JoinFinding? {
        do {
            return try await networking.problemOfEncryption().map {
                JoinFinding($0.code == .portConflict ? .ports : .encryption, .conflict, $0.detail, hint: $0.hint)
            }
        } catch { return Self.finding(of: error) }
    }

    static func finding(of error: any Error) -> JoinFinding {
        guard let problem = error as? Problem else {
            return JoinFinding(.refused, .internal, "\(error)", hint: nil)
        }
        let check: JoinFinding.Check =
            switch problem.code {
            case .unauthenticated: .token
            case .noLeader: .reach
            default: .refused
            }
        return JoinFinding(check, problem.code, problem.detail, hint: problem.hint)
    }

    static func list(_ names: [String]) -> String {
        names.sorted().map { "`\($0)`" }.joined(separator: ", ")
    }

    /// What both ends saw, put together. Pure.
    package static func judge(_ answer: PreflightAnswer, _ heard: [IPv4Address: Knocks], ports: [Int]) -> [JoinFinding]
    {
        var findings: [JoinFinding] = []
        for port in ports {
            let nodes = answer.knocks.filter { $0.value.closed[port] != nil }
            guard let why = nodes.min(by: { $0.key < $1.key })?.value.closed[port] else { continue }
            findings.append(
                JoinFinding(
                    .tcpIn, .conflict,
                    "\(list(Array(nodes.keys))) cannot reach TCP port \(port) of this machine: \(why)",
                    hint: "allow the port in the firewalls between the machines; a machine that accepts no inbound "
                        + "connections can join only through a VPN"))
        }
        let port = answer.underlayPort
        var (out, back, outWhole, backWhole): ([String], [String], [String], [String]) = ([], [], [], [])
        for node in answer.nodes {
            guard let there = answer.knocks[node.name], there.fault == nil else { continue }
            let here = IPv4Address(node.address).flatMap { heard[$0] } ?? []
            if !there.heard.contains(.small) { out.append(node.name) }
            if !here.contains(.small) { back.append(node.name) }
            if there.heard == [.small] { outWhole.append(node.name) }
            if here == [.small] { backWhole.append(node.name) }
        }
        if !out.isEmpty {
            findings.append(
                JoinFinding(
                    .udpOut, .conflict, "packets from this machine do not reach UDP port \(port) of \(list(out))",
                    hint: "allow UDP port \(port) in both directions in the firewalls between the machines"))
        }
        if !back.isEmpty {
            findings.append(
                JoinFinding(
                    .udpIn, .conflict, "packets from \(list(back)) do not reach UDP port \(port) of this machine",
                    hint: "allow UDP port \(port) in both directions in the firewalls between the machines"))
        }
        if !outWhole.isEmpty || !backWhole.isEmpty {
            findings.append(
                JoinFinding(
                    .mtu, .conflict,
                    "small packets arrive, but packets of the full MTU are dropped between this machine and "
                        + list(Array(Set(outWhole + backWhole))),
                    hint:
                        "lower the MTU of this machine's interface to what the network supports: ip link set DEV mtu N"
                ))
        }
        return findings
    }
}

extension [JoinFinding] {
    /// One refusal for all of them.
    package var problem: Problem? {
        guard let first else { return nil }
        if count == 1 { return Problem(first.code, first.message, hint: first.hint) }
        var hints: [String] = []
        for hint in compactMap(\.hint) where !hints.contains(hint) { hints.append(hint) }
        return Problem(
            first.code,
            "\(count) problems prevent this machine from joining:\n"
                + map { "- \($0.message)" }.joined(separator: "\n"),
            hint: hints.joined(separator: "\n"))
    }
}
