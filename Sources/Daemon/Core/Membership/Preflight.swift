// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import Model

/// What a machine shows and asks before it applies.
package struct PreflightQuestion: Codable, Sendable, CustomStringConvertible, CustomReflectable {
    package var tokenId = ""
    /// Base32. Goes to nodes of the cluster only, over a connection whose authority the token names.
    package var secret = ""
    package var name: String
    /// As in `JoinApplication`.
    package var version = FeatureLevel.first.release
    package var program: String?
    /// Of its clock, in milliseconds since 1970.
    package var now: Int64
    /// Nil asks only what needs no ways between the machines.
    package var knock: KnockCall?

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

        package init(name: String, address: String, peerAddress: String, apiAddress: String) {
            self.name = name
            self.address = address
            self.peerAddress = peerAddress
            self.apiAddress = apiAddress
        }
    }

    package var findings: [JoinFinding]
    package var ranges: AddressRanges
    /// Of the overlay; nil from 0.1.0, which has the standard one.
    package var overlayPort: UInt16?
    /// UDP, of what nodes encrypt for one another; nil: they do not.
    var encryptionPort: UInt16?
    package var nodes: [Node]
    /// By name of the node; of those that could be asked.
    package var knocks: [String: KnockAnswer]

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

    /// Without the nodes that became ready after the earlier answer: the machine has sent no packets to them.
    package func limited(to earlier: PreflightAnswer) -> PreflightAnswer {
        var answer: PreflightAnswer = self
        answer.nodes = nodes.filter(Set(earlier.nodes).contains)
        return answer
    }

    /// UDP, of what comes over the network between the machines.
    package var underlayPort: UInt16 { encryptionPort ?? overlayPort ?? OverlayEnd.standardPort }
}

/// Tries out whether a machine could join, from its side. Changes nothing.
package struct Preflight: Sendable {
    package static let knockLimit = Duration.seconds(3)

    let joining: Joining
    package let networking: any Networking
    package let name: String
    /// Nil when the address is not one of this machine's: ways cannot be tried then.
    package let address: IPv4Address?
    package let peerPort: Int
    /// Nil when this daemon has it already, so that nothing else can answer there.
    package let apiPort: Int?

    package init(
        joining: Joining, networking: any Networking, name: String, address: IPv4Address?, peerPort: Int, apiPort: Int?
    ) {
        self.joining = joining
        self.networking = networking
        self.name = name
        self.address = address
        self.peerPort = peerPort
        self.apiPort = apiPort
    }

    private var question: PreflightQuestion {
        PreflightQuestion(name: name, program: BuildInfo.version, now: Clock.now().milliseconds)
    }

    /// - Returns: everything that is in the way, and the nodes the ways to which were tried.
    package func run() async -> (findings: [JoinFinding], nodes: [String]) {
        var findings: [JoinFinding] = []
        let answer: PreflightAnswer
        do { answer = try await joining.check(question) } catch {
            return ([Self.finding(of: error)], [])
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
        guard let address else { return (findings, []) }
        var ways = await tryWays(address, answer)
        // Busy machines and networks that have just come up lose something once; a firewall does so again.
        if !ways.isEmpty { ways = await tryWays(address, answer) }
        findings += ways
        return (findings, answer.nodes.map(\.name).sorted())
    }

    /// A machine that cannot encrypt stays out: no node sends in the clear what the others take for secret.
    private func encryptionFinding() async -> JoinFinding? {
        do {
            return try await networking.problemOfEncryption().map {
                JoinFinding($0.code == .portConflict ? .ports : .encryption, .conflict, $0.detail, hint: $0.hint)
            }
        } catch { return Self.finding(of: error) }
    }

    private static func finding(of error: any Error) -> JoinFinding {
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

    // MARK: - Ways

    private func tryWays(_ address: IPv4Address, _ known: PreflightAnswer) async -> [JoinFinding] {
        var generator = SystemRandomNumberGenerator()
        let nonce = (0..<NonceListener.nonceBytes).map { _ in UInt8.random(in: 0...255, using: &generator) }
        let ports: [Int] = apiPort.map { [peerPort, $0] } ?? [peerPort]
        let (listeners, taken) = await NonceListener.listen(address, ports: ports, nonce: nonce)
        var findings = taken
        var question = question
        question.knock = KnockCall(
            address: address, ports: listeners.map(\.port), nonce: Hexadecimal.text(nonce))
        let asked = question
        async let theirs = self.answer(to: asked)
        async let closed = closedPorts(known.nodes)
        let addresses = known.nodes.compactMap { IPv4Address($0.address) }
        let heard: [IPv4Address: Knocks]
        let end = OverlayEnd(address: address, port: known.underlayPort)
        do {
            heard = try await networking.knock(addresses, from: end, nonce: nonce, within: Self.knockLimit)
        } catch {
            let reason = reason(for: error)
            findings.append(JoinFinding(.address, .conflict, reason.message, hint: reason.hint))
            heard = Dictionary(addresses.map { ($0, .all) }, uniquingKeysWith: { first, _ in first })
        }
        let answer = await theirs
        for (port, nodes) in await closed.sorted(by: { $0.key < $1.key }) {
            findings.append(
                JoinFinding(
                    .tcpOut, .conflict, "this machine cannot reach TCP port \(port) of \(Self.list(nodes))",
                    hint: "allow the port in the firewalls between the machines, and check that the daemon on that "
                        + "node is running"))
        }
        for listener in listeners { await listener.close() }
        switch answer {
        case .failure(let finding): return findings + [finding]
        case .success(let answer):
            return findings + Self.judge(answer.limited(to: known), heard, ports: listeners.map(\.port))
        }
    }

    private func answer(to question: PreflightQuestion) async -> Answer {
        do { return .success(try await joining.check(question)) } catch { return .failure(Self.finding(of: error)) }
    }

    private enum Answer: Sendable { case success(PreflightAnswer), failure(JoinFinding) }

    /// Ports of nodes that take no connection, with the nodes.
    private func closedPorts(_ nodes: [PreflightAnswer.Node]) async -> [Int: [String]] {
        await withTaskGroup(of: (Int, String)?.self) { group in
            for node in nodes {
                for address in [node.peerAddress, node.apiAddress].compactMap({ PeerAddress($0) }) {
                    group.addTask {
                        await NonceListener.fault(host: address.host, port: address.port, nonce: nil) == nil
                            ? nil : (address.port, node.name)
                    }
                }
            }
            var closed: [Int: [String]] = [:]
            for await found in group { if let (port, name) = found { closed[port, default: []].append(name) } }
            return closed
        }
    }

    private static func list(_ names: [String]) -> String {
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
                    hint: "allow the port in the firewalls between the machines"))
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
                        "set the same MTU on all interfaces, no larger than the network between them supports: ip "
                        + "link set DEV mtu N"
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
