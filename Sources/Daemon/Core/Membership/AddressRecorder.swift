// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
package import Replication
package import Store

/// Keeps this node's `NodeAddresses` record current: its addresses, its MTU and the private networks that work.
package struct AddressRecorder: NodeLoop {
    /// Listing the interfaces is slow on a node with many containers.
    private static let lookInterval: Duration = Period.seconds(10)
    /// After a test that has found no private network.
    private static let searchInterval: Duration = .seconds(300)
    private static let testsPerRoundMax: Int = 8
    /// On each private network, a node watches this many others.
    private static let neighbours: Int = 3
    /// Between two tests of a further node on such a network.
    private static let sampleInterval: Duration = .seconds(60)

    private struct Test {
        var node: NodeRow
        var ways: [NodeEndpoint.Way]
        var isInUse: Bool
    }

    package var pace: Pace { .state(every: .seconds(2), core.proposals) }

    private let identity: NodeIdentity
    /// Nil unless the node is in a cluster that was formed with join tokens.
    private let own: NodeEndpoint?
    private let core: CoreOwner
    private let state: StateMachine
    private let calls: NodeCalls
    private let networking: any Networking
    private let log: Logger
    private var nextLook: ContinuousClock.Instant = .now
    private var nextSample: ContinuousClock.Instant = .now + Self.sampleInterval
    private var lastTests: [NodeID: (ways: [NodeEndpoint.Way], next: ContinuousClock.Instant)] = [:]

    package init(
        identity: NodeIdentity, own: NodeEndpoint?, core: CoreOwner, state: StateMachine, calls: NodeCalls,
        networking: any Networking, log: Logger
    ) {
        self.identity = identity
        // Nodes on loopback addresses have no overlay.
        self.own = own.flatMap { IPAddress.v4($0.address).isLoopback ? nil : $0 }
        self.core = core
        self.state = state
        self.calls = calls
        self.networking = networking
        self.log = log
    }

    package func report(_ error: any Error) {
        log.debug("cannot record the addresses of this node", metadata: ["error": "\(error)"])
    }

    package mutating func round() async throws -> Wake {
        guard ContinuousClock.now >= nextLook, core.consensus.status.leader != nil else { return .onTimer }
        let id: NodeID = identity.id
        let (row, old) = try await state.read { (try $0.node(id), try $0.get(NodeAddresses.records, id)) }
        guard let row else { return .onWrite }
        let before: NodeAddresses = old?.value ?? NodeAddresses()
        var record: NodeAddresses = before
        record.detectedPublic = detectPublic().filter { $0.description != row.address }
        record.local = own?.local ?? []
        if let own {
            try await updatePaths(in: &record, own)
        } else {
            (record.paths, record.networks, record.failed, record.mtu) = ([], nil, nil, nil)
        }
        if record != before {
            let change = ChangeRecords([try NodeAddresses.records.put(id, record, over: old)])
            try await core.propose(.changeRecords(change), as: .duty("node registration"), deadline: .seconds(5))
        }
        nextLook = .now + Self.lookInterval
        // The wait for a write has a limit, so an idle node still notices a new address or MTU.
        return lastTests.isEmpty ? .onWrite : .onTimer
    }

    private func detectPublic() -> [IPAddress] {
        let found: [IPAddress] = HostAddresses.publicOnInterfaces()
        guard let chosen = identity.standaloneAddress.flatMap({ IPv4Address($0) }),
            HostAddresses.usualNATTarget(of: chosen) != nil
        else { return found }
        return [.v4(chosen)] + found.filter { $0.v4 == nil }
    }

    private mutating func updatePaths(in record: inout NodeAddresses, _ own: NodeEndpoint) async throws {
        let id: NodeID = identity.id
        // A node with only a public address has nothing to test, and needs no other node's record.
        let hasOneWay: Bool = own.local == [own.address] && !own.address.isPrivate
        var used: [IPv4Address] = []
        if hasOneWay {
            (record.paths, record.networks, record.failed) = ([], nil, nil)
        } else {
            var (book, nodes, port, level) = try await state.read {
                (try $0.addressBook(), try $0.nodes(), try $0.settings().underlayPort, try $0.meta().level)
            }
            book.records[id] = record
            record.paths = record.paths.filter { book.path(from: id, to: $0.node) == $0 }
            record.failed?.removeAll { book.records[$0.node]?.local.contains($0.remote) != true }
            book.records[id] = record
            if level >= .level9 { book.foldPaths(of: id) }
            let tester = PathTester(own: own, port: port, mtu: book.mtu, calls: calls, networking: networking)
            for test in dueTests(nodes, book, own) {
                let way: NodeEndpoint.Way? = await perform(test, tester)
                let interval: Duration = way == nil ? Self.searchInterval : .zero
                lastTests[test.node.id] = (test.ways, .now + interval)
                let tested: NodeEndpoint.Way = way ?? test.ways[0]
                let path = PrivatePath(node: test.node.id, local: tested.local, remote: tested.remote)
                if way == nil || !test.isInUse { book.record(path, from: id, works: way != nil) }
            }
            if level >= .level9 { book.foldPaths(of: id) }
            record = book.records[id] ?? record
            record.paths.sort { $0.node < $1.node }
            used = book.paths(from: id).map(\.local)
            lastTests = lastTests.filter { book.records[$0.key] != nil }
        }
        // An interface that is away for a moment must not change the MTU of all containers.
        record.mtu = own.mtu(using: used) ?? record.mtu
    }

    /// The paths in its own record, and on each network those to the nodes with the next IDs.
    private mutating func watchedPaths(_ book: AddressBook, ready: Set<NodeID>) -> [PrivatePath] {
        let id: NodeID = identity.id
        let all: [PrivatePath] = book.paths(from: id).filter { ready.contains($0.node) }
        let implied: [PrivatePath] = all.filter { book.impliedPath(from: id, to: $0.node) == $0 }
        let ring: [PrivatePath] = implied.filter { $0.node > id } + implied.filter { $0.node < id }
        var watched: [PrivatePath] = book.records[id]?.paths ?? []
        for paths in Dictionary(grouping: ring, by: \.local).values { watched += paths.prefix(Self.neighbours) }
        if nextSample <= .now, let sample = ring.randomElement() {
            nextSample = .now + Self.sampleInterval
            watched.append(sample)
        }
        return watched
    }

    /// A node searches for paths to nodes with higher IDs, and tests its failed paths again.
    private mutating func dueTests(_ nodes: [NodeRow], _ book: AddressBook, _ own: NodeEndpoint) -> [Test] {
        let now: ContinuousClock.Instant = .now
        let watched: [PrivatePath] = watchedPaths(book, ready: Set(nodes.filter { $0.liveness == .ready }.map(\.id)))
        let failed: [PrivatePath] = book.records[identity.id]?.failed ?? []
        var due: [(test: Test, since: ContinuousClock.Instant)] = []
        for node in nodes where node.id != identity.id && node.liveness == .ready {
            guard let address = IPv4Address(node.address), let there = book.records[node.id] else { continue }
            var test = Test(node: node, ways: [], isInUse: false)
            if let path = (failed + watched).first(where: { $0.node == node.id }) {
                test.ways = [NodeEndpoint.Way(local: path.local, remote: path.remote)]
                test.isInUse = !failed.contains(path)
            } else if identity.id < node.id, book.path(from: identity.id, to: node.id) == nil {
                let other = NodeEndpoint(address: address, local: there.local)
                test.ways = own.privateWays(to: other, source: HostAddresses.source)
            }
            let since: ContinuousClock.Instant =
                lastTests[node.id].flatMap { $0.ways == test.ways ? $0.next : nil } ?? nextLook
            if !test.ways.isEmpty, since <= now { due.append((test, since)) }
        }
        return due.sorted { $0.since < $1.since }.prefix(Self.testsPerRoundMax).map(\.test)
    }

    /// - Returns: the way to use from now on; nil for the cluster addresses.
    private func perform(_ test: Test, _ tester: PathTester) async -> NodeEndpoint.Way? {
        let name: Logger.MetadataValue = "\(test.node.name)"
        for way in test.ways {
            if test.isInUse {
                if await tester.works(way, to: test.node) { return way }
                // Some nodes have no other way to each other, and the first test may have met a restart.
                guard await tester.works(nil, to: test.node) else { return way }
                if await tester.works(way, to: test.node) { return way }
                log.warning(
                    "a private network has failed; using the cluster address of a node", metadata: ["node": name])
            } else if await tester.connects(way, to: test.node), await tester.works(way, to: test.node) {
                log.notice("using a private network to a node", metadata: ["node": name, "address": "\(way.remote)"])
                return way
            }
        }
        return nil
    }
}

/// Tests a way to another node. The node confirms on its authenticated connection that the packets have reached it.
private struct PathTester: Sendable {
    let own: NodeEndpoint
    let port: UInt16
    let mtu: Int?
    let calls: NodeCalls
    let networking: any Networking

    func connects(_ way: NodeEndpoint.Way, to node: NodeRow) async -> Bool {
        guard let port = PeerAddress(node.peerAddress)?.port else { return false }
        return await NonceListener.fault(host: way.remote.description, port: port) == nil
    }

    /// Whether packets of both sizes arrive in both directions.
    /// - Parameter way: nil for the cluster addresses.
    func works(_ way: NodeEndpoint.Way?, to node: NodeRow) async -> Bool {
        guard let remote = way?.remote ?? IPv4Address(node.address) else { return false }
        let nonce: [UInt8] = NonceListener.makeNonce()
        var end = OverlayEnd(address: way?.local ?? own.local[0], port: port)
        end.mtuLimit = [mtu, own.mtu(using: [end.address])].compactMap { $0 }.min()
        let call = KnockCall(
            address: way?.local ?? own.address, ports: [], nonce: Hexadecimal.text(nonce), source: way?.remote,
            mtu: end.mtuLimit)
        async let answer: JoinCall.Answer = calls.ask(JoinCall.knock(call), of: node, deadline: JoinCall.knockLimit * 2)
        // An error on either side means that the way does not work.
        let heard: [IPv4Address: Knocks]? = try? await networking.knock(
            [remote], from: end, nonce: nonce, within: JoinCall.knockLimit)
        let there: KnockAnswer? = try? await answer.knock
        return heard?[remote] == .all && there?.heard == .all
    }
}
