// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import Model
internal import Store

/// Tests the connections between this machine, at one cluster address, and a sample of the nodes. Both sides send real packets.
struct JoinTrial: Sendable {
    struct Outcome: Sendable {
        var findings: [JoinFinding] = []
        var paths: [PrivatePath] = []
        /// Some node has reached this machine at its cluster address.
        var isReached: Bool = false
    }

    /// One node's part in a round.
    private struct Attempt: Sendable {
        var node: PreflightAnswer.Node
        /// Nil for the cluster addresses.
        var way: NodeEndpoint.Way?

        /// The node, with the addresses that this attempt uses.
        var target: PreflightAnswer.Node { way.map { node.moved(to: $0.remote) } ?? node }
    }

    /// The results of both sides in one round.
    private struct Round: Sendable {
        var knocks: [String: KnockAnswer] = [:]
        /// By the name of the node.
        var heard: [String: Knocks] = [:]
        var closedPorts: [String: [Int]] = [:]
        /// Until the nodes' results came.
        var duration: Duration = .zero
    }

    private static let knockLimit: Duration = .seconds(3)
    /// For this long, a round that the cluster answers late does not count as a failure.
    private static let patience: Duration = .seconds(90)

    let preflight: Preflight
    let joining: Joining
    let known: PreflightAnswer
    let own: NodeEndpoint
    /// The TCP ports at which this machine must be reachable.
    let ports: [Int]

    /// Tries each node's private networks before its cluster address.
    /// - Parameter passes: a busy machine or a new network may lose packets once; a firewall does so again.
    func run(passes: Int) async -> Outcome {
        await listening { (nonce: [UInt8], usable: NodeEndpoint, ports: [Int]) async throws(Stop) -> Outcome in
            var pending: [[Attempt]] = known.testedNodes.map { (node: PreflightAnswer.Node) -> [Attempt] in
                let ways: [NodeEndpoint.Way] =
                    node.endpoint.map { usable.privateWays(to: $0, source: HostAddresses.source) } ?? []
                let pass: [Attempt] = ways.map { Attempt(node: node, way: $0) } + [Attempt(node: node)]
                return Array(repeatElement(pass, count: passes).joined())
            }
            var (outcome, failed, failures) = (Outcome(), [Attempt](), Round())
            let end: ContinuousClock.Instant = .now + Self.patience
            var limit: Duration = Self.knockLimit
            while !pending.isEmpty {
                let round: Round = try await perform(pending.map { $0[0] }, nonce, ports, within: limit)
                // A busy node may have begun its side of the test when this side had ended.
                let isLate: Bool = round.duration > limit && .now < end
                if isLate { limit = min(round.duration * 2, .seconds(20)) }
                pending = pending.compactMap { (attempts: [Attempt]) -> [Attempt]? in
                    let (attempt, name) = (attempts[0], attempts[0].node.name)
                    if attempt.way == nil, round.knocks[name]?.closed.isEmpty == true { outcome.isReached = true }
                    if passed(attempt, round, ports) {
                        if let way = attempt.way, let id = attempt.node.id {
                            outcome.paths.append(PrivatePath(node: id, local: way.local, remote: way.remote))
                        }
                        return nil
                    }
                    if isLate { return attempts }
                    guard attempts.count == 1 else { return Array(attempts.dropFirst()) }
                    failed.append(attempt)
                    failures.knocks[name] = round.knocks[name]
                    failures.heard[name] = round.heard[name]
                    failures.closedPorts[name] = round.closedPorts[name]
                    return nil
                }
            }
            outcome.findings = findings(failed, failures, ports)
            return outcome
        }
    }

    /// Whether some node reaches this machine at its cluster address, even if all have a private network.
    func isReachedAtClusterAddress() async -> Bool {
        await listening { (nonce: [UInt8], _: NodeEndpoint, ports: [Int]) async throws(Stop) -> Outcome in
            let round: Round = try await perform(
                known.testedNodes.map { Attempt(node: $0) }, nonce, ports, within: Self.knockLimit)
            return Outcome(isReached: round.knocks.values.contains { $0.closed.isEmpty })
        }.isReached
    }

    /// A finding that ends the trial.
    private struct Stop: Error { var finding: JoinFinding }

    /// - Parameter body: gets the nonce, and the addresses and ports at which this machine answers with it.
    private func listening(_ body: ([UInt8], NodeEndpoint, [Int]) async throws(Stop) -> Outcome) async -> Outcome {
        let nonce: [UInt8] = NonceListener.makeNonce()
        var (listeners, taken) = await NonceListener.listen(own.local[0], ports: ports, nonce: nonce)
        let open: [Int] = listeners.map(\.port)
        var usable = NodeEndpoint(address: own.address, local: [own.local[0]])
        for address in own.local.dropFirst() {
            let more = await NonceListener.listen(address, ports: open, nonce: nonce)
            listeners += more.listeners
            if more.taken.isEmpty { usable.local.append(address) }
        }
        var outcome: Outcome
        do { outcome = try await body(nonce, usable, open) } catch { outcome = Outcome(findings: [error.finding]) }
        for listener in listeners { await listener.close() }
        taken += outcome.findings
        outcome.findings = taken
        return outcome
    }

    private func perform(_ attempts: [Attempt], _ nonce: [UInt8], _ ports: [Int], within limit: Duration)
        async throws(Stop) -> Round
    {
        var question: PreflightQuestion = preflight.question
        let usual = KnockCall(address: own.address, ports: ports, nonce: Hexadecimal.text(nonce))
        question.knock = usual
        question.knocks = [:]
        for attempt in attempts {
            var call: KnockCall = usual
            call.address = attempt.way?.local ?? own.address
            call.source = attempt.way?.remote
            call.mtu = mtu(from: attempt.way?.local ?? own.local[0])
            question.knocks?[attempt.node.name] = call
        }
        let asked: PreflightQuestion = question
        let start: ContinuousClock.Instant = .now
        async let answer: (PreflightAnswer, ContinuousClock.Instant) = (joining.check(asked), .now)
        async let closed: [String: [Int]] = closedPorts(attempts.map(\.target))
        var round = Round()
        do { round.heard = try await knock(attempts, nonce, within: limit) } catch {
            let reason: Reason = reason(for: error)
            throw Stop(finding: JoinFinding(.address, .conflict, reason.message, hint: reason.hint))
        }
        round.closedPorts = await closed
        do {
            let (results, time) = try await answer
            (round.knocks, round.duration) = (results.knocks, time - start)
        } catch { throw Stop(finding: Preflight.finding(of: error)) }
        return round
    }

    /// The MTU that the cluster would have with this machine. Nil if its nodes are too old to agree on one.
    private func mtu(from local: IPv4Address) -> Int? { known.mtu.map { min($0, own.mtu(using: [local]) ?? $0) } }

    private func knock(_ attempts: [Attempt], _ nonce: [UInt8], within limit: Duration) async throws -> [String: Knocks]
    {
        try await withThrowingTaskGroup(of: [String: Knocks].self) { group in
            for (local, attempts) in Dictionary(grouping: attempts, by: { $0.way?.local ?? own.local[0] }) {
                group.addTask {
                    var end = OverlayEnd(address: local, port: known.underlayPort)
                    end.mtuLimit = mtu(from: local)
                    let targets: [PreflightAnswer.Node] = attempts.map(\.target)
                    let heard: [IPv4Address: Knocks] = try await preflight.networking.knock(
                        targets.compactMap { IPv4Address($0.address) }, from: end, nonce: nonce, within: limit
                    )
                    var named: [String: Knocks] = [:]
                    for node in targets { named[node.name] = IPv4Address(node.address).flatMap { heard[$0] } }
                    return named
                }
            }
            var all: [String: Knocks] = [:]
            for try await part in group { all.merge(part) { first, _ in first } }
            return all
        }
    }

    private func closedPorts(_ nodes: [PreflightAnswer.Node]) async -> [String: [Int]] {
        await withTaskGroup(of: (name: String, port: Int)?.self) { group in
            for node in nodes {
                for address in [node.peerAddress, node.apiAddress].compactMap({ PeerAddress($0) }) {
                    group.addTask {
                        let fault: String? = await NonceListener.fault(host: address.host, port: address.port)
                        return fault == nil ? nil : (node.name, address.port)
                    }
                }
            }
            var closed: [String: [Int]] = [:]
            for await case let (name, port)? in group { closed[name, default: []].append(port) }
            return closed
        }
    }

    /// A node that cannot be asked says nothing against the cluster addresses, but it proves no private network.
    private func passed(_ attempt: Attempt, _ round: Round, _ ports: [Int]) -> Bool {
        let there: KnockAnswer? = round.knocks[attempt.node.name]
        // It may have joined a moment ago, and still be restarting.
        guard let there else { return attempt.way == nil }
        if attempt.way != nil, there.fault != nil { return false }
        return findings([attempt], round, ports).isEmpty
    }

    private func findings(_ attempts: [Attempt], _ round: Round, _ ports: [Int]) -> [JoinFinding] {
        var answer: PreflightAnswer = known
        answer.nodes = attempts.map(\.target)
        answer.knocks = [:]
        var (heard, closed) = ([IPv4Address: Knocks](), [Int: [PreflightAnswer.Node]]())
        for node in answer.nodes {
            answer.knocks[node.name] = round.knocks[node.name]
            if let address = IPv4Address(node.address) { heard[address] = round.heard[node.name] }
            for port in round.closedPorts[node.name] ?? [] { closed[port, default: []].append(node) }
        }
        let outbound: [JoinFinding] = closed.sorted { $0.key < $1.key }.map { port, nodes in
            var hint: String =
                "allow the port in the firewalls between the machines, and check that the daemon on that node is running"
            if let node = nodes.first(where: { IPv4Address($0.address)?.isPrivate == true }), own.address.isPublic {
                hint +=
                    "; if \(node.address) is in another network, run `hivemind node set-address PUBLIC_ADDRESS` on "
                    + "`\(node.name)`"
            }
            let names: String = Preflight.list(nodes.map(\.name))
            return JoinFinding(.tcpOut, .conflict, "this machine cannot reach TCP port \(port) of \(names)", hint: hint)
        }
        return outbound + Preflight.judge(answer, heard, ports: ports)
    }
}
