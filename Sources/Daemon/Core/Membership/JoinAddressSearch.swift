// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import Model
internal import Store

/// Finds the cluster address with which this machine can join, or tests the one that the user gave.
struct JoinAddressSearch: Sendable {
    private typealias Candidate = (address: IPv4Address, local: IPv4Address)

    /// No further address is tried after this time, so that the client still gets an answer.
    private static let patience: Duration = .seconds(30)

    let preflight: Preflight
    /// It knows the address of the token that has answered.
    let joining: Joining
    let known: PreflightAnswer

    /// - Returns: the findings for the first address if none works.
    func run(_ choice: Preflight.AddressChoice) async -> (findings: [JoinFinding], own: Preflight.Placement?) {
        if case .given(let address, let local) = choice {
            return await test(address, local: local, isGiven: true, passes: 2)
        }
        let end: ContinuousClock.Instant = .now + Self.patience
        var (tried, firstFindings) = (Set<IPv4Address>(), [JoinFinding]?.none)
        let hosts: [String] = joining.token.addresses
        for asksOthers in [false, true] {
            let queue: [Candidate] =
                asksOthers
                ? await candidates(toward: Array(hosts.dropFirst()))
                : candidates(toward: hosts[0], seenAs: known.seenAs)
            for (address, local) in queue {
                guard ContinuousClock.now < end, tried.insert(address).inserted else { continue }
                let result = await test(address, local: local, isGiven: false, passes: firstFindings == nil ? 2 : 1)
                if result.findings.isEmpty { return result }
                firstFindings = firstFindings ?? result.findings
            }
        }
        return (firstFindings ?? [], nil)
    }

    /// Asks all at once, because some addresses of a token never answer.
    private func candidates(toward hosts: [String]) async -> [Candidate] {
        await withTaskGroup(of: (index: Int, found: [Candidate]).self) { group in
            for (index, host) in hosts.enumerated() {
                group.addTask {
                    let answer: PreflightAnswer? = await joining.check(preflight.question, at: host)
                    return (index, answer.map { candidates(toward: host, seenAs: $0.seenAs) } ?? [])
                }
            }
            var all: [[Candidate]] = hosts.map { _ in [] }
            for await (index, found) in group { all[index] = found }
            return Array(all.joined())
        }
    }

    /// The address that the node saw, then the one that this machine sent from, then that of its default route.
    private func candidates(toward host: String, seenAs: IPv4Address?) -> [Candidate] {
        let usual: IPv4Address? = IPv4Address(HostAddresses.primary())
        let node: IPv4Address? = PeerAddress(host).flatMap { IPv4Address($0.host) }
        let source: IPv4Address? = node.flatMap(HostAddresses.source)
        let own: [Candidate] = [source, usual].compactMap { $0 }.map { ($0, $0) }
        guard let source, let seenAs, HostAddresses.natTarget(of: seenAs) != nil else { return own }
        return [(seenAs, source)] + own
    }

    private func test(
        _ address: IPv4Address, local: IPv4Address, isGiven: Bool, passes: Int
    ) async -> (findings: [JoinFinding], own: Preflight.Placement?) {
        if address != local, let owner = known.nodes.first(where: { $0.address == address.description }) {
            return ([Self.shared(address, with: owner.name)], nil)
        }
        let offered: [IPv4Address] = HostAddresses.offered(by: address, local: local).filter {
            $0 == local || !(known.ranges.containers.contains($0) || known.ranges.virtual.contains($0))
        }
        let own = NodeEndpoint(address: address, local: Array(offered.prefix(NodeAddresses.addressesMax)))
        let trial = JoinTrial(
            preflight: preflight, joining: joining, known: known, own: own, ports: preflight.ports(local))
        let outcome: JoinTrial.Outcome = await trial.run(passes: passes)
        if own.isBehindNAT, !outcome.isReached {
            // NAT without hairpinning keeps a machine's neighbours from confirming its public address.
            var isAccepted: Bool = !outcome.findings.contains { $0.check == .tcpIn }
            if outcome.findings.isEmpty, !(isGiven && address.isPublic) {
                isAccepted = await trial.isReachedAtClusterAddress()
            }
            guard isAccepted else { return ([unreachable(own, isGiven: isGiven, ports: trial.ports)], nil) }
        }
        guard outcome.findings.isEmpty else { return (outcome.findings, nil) }
        var record = NodeAddresses()
        record.local = own.local
        record.paths = outcome.paths
        record.mtu = own.mtu(using: outcome.paths.map(\.local))
        return ([], Preflight.Placement(address: address, record: record))
    }

    private static func shared(_ address: IPv4Address, with name: String) -> JoinFinding {
        JoinFinding(
            .address, .conflict, "the address \(address) belongs to node `\(name)`, and two nodes cannot share one",
            hint: "give this machine its own public address, or connect the machines through a VPN such as Tailscale")
    }

    private func unreachable(_ own: NodeEndpoint, isGiven: Bool, ports: [Int]) -> JoinFinding {
        let tcp: String = ports.sorted().map(String.init).joined(separator: " and ")
        let start: String =
            isGiven
            ? "this machine does not have the address \(own.address), and accepts no inbound connection through it"
            : "this machine is behind NAT, and accepts no inbound connection at its outside address \(own.address)"
        return JoinFinding(
            .address, isGiven ? .badRequest : .conflict, start,
            hint: "allow or forward TCP \(tcp) and UDP \(known.underlayPort) to \(own.local[0]), or use --advertise "
                + "with an address that does. If the machine cannot accept inbound connections, connect all nodes "
                + "through a VPN such as Tailscale or WireGuard")
    }
}
