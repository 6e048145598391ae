// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
package import Logging
package import Model
internal import Orchestrator
internal import Programs
internal import Raft
package import Replication
internal import ServiceLifecycle
package import Store
internal import Synchronization
internal import X509

/// Keeps this node in touch with the others as the state names them: connections, the overlay, its own certificate and key.
package final class NodeFollower: Service {
    /// Not a tuple: a closure that is directly in a `Mutex` is wrapped once more on every access.
    private struct SharedIPv6: Sendable {
        var isShared: Bool = false
        var changed: @Sendable () -> Void = {}
    }

    private struct Proxy: Sendable { var index: @Sendable () -> UInt64 = { 0 } }

    struct EncryptionProgress: Sendable {
        /// Of the state that was applied last.
        var index: UInt64 = 0
        var answer: EncryptionCall.Answer = EncryptionCall.Answer()
    }

    /// Between two looks at what somebody else may have changed in the kernel, and at the certificate.
    static let lookInterval = Duration.seconds(30)
    static let reportInterval = Duration.milliseconds(500)
    /// Between two attempts at another certificate.
    package static let retryInterval = Duration.seconds(1)
    /// After the first attempt at the cluster's key, twice as long after each other one.
    static let keyPause = Duration.milliseconds(20)
    /// How long a node that was removed is still listened to: answers it waits for must reach it.
    static let farewell = Duration.seconds(2)

    private let cluster: PeerConfiguration
    private let own: NodeID
    private let core: CoreOwner
    private let state: StateMachine
    private let transport: PeerTransport
    private let networking: any Networking
    /// This node's part of it as it was prepared; its overlay's port follows the state.
    private let network: NodeNetwork
    private let overlayFault: Mutex<String?>
    private let duties: LeaderDuties
    private let calls: NodeCalls
    private let readmission: Readmission
    private let files: ClusterFiles
    private let log: Logger
    private let changes: AsyncStream<Void>
    private let changesInput: AsyncStream<Void>.Continuation
    private let looks: AsyncStream<Void>
    private let looksInput: AsyncStream<Void>.Continuation
    private let keys: AsyncStream<Void>
    private let keysInput: AsyncStream<Void>.Continuation
    private let news: AsyncStream<Void>
    private let newsInput: AsyncStream<Void>.Continuation
    private let encryption: Mutex<EncryptionProgress> = Mutex(EncryptionProgress())
    private let inForce = Atomic<UInt64>(0)
    /// The next round reads all rows again, and repairs the kernel's overlay.
    private let isRepairDue: Atomic<Bool> = Atomic(false)
    private let proxy: Mutex<Proxy> = Mutex(Proxy())
    private let sharedIPv6: Mutex<SharedIPv6> = Mutex(SharedIPv6())

    package init(
        cluster: PeerConfiguration, own: NodeID, core: CoreOwner, state: StateMachine, transport: PeerTransport,
        networking: any Networking, network: NodeNetwork, overlayFault: String?, duties: LeaderDuties, calls: NodeCalls,
        readmission: Readmission,
        files: ClusterFiles, log: Logger
    ) {
        self.cluster = cluster
        self.own = own
        self.core = core
        self.state = state
        self.transport = transport
        self.networking = networking
        self.network = network
        self.overlayFault = Mutex(overlayFault)
        self.duties = duties
        self.calls = calls
        self.readmission = readmission
        self.files = files
        self.log = log
        (changes, changesInput) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
        (looks, looksInput) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
        (keys, keysInput) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
        (news, newsInput) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    /// Names and rules of this node follow the state at this index. Any thread; never blocks.
    package func isInForce(_ index: UInt64) {
        let (old, _) = inForce.max(index, ordering: .relaxed)
        if old < index { newsInput.yield() }
    }

    /// - Parameter index: of the state that the web proxy follows.
    package func reportProxy(_ index: @escaping @Sendable () -> UInt64) { proxy.withLock { $0.index = index } }

    /// Why this node's containers do not reach those of others; nil while they do.
    package var condition: String? {
        overlayFault.withLock { $0 }.map { "containers on other nodes are unreachable: \($0)" }
    }

    var encryptionProgress: EncryptionProgress { encryption.withLock { $0 } }

    /// Whether the containers of all nodes have IPv6, as a leader said last.
    package var hasSharedIPv6: Bool { sharedIPv6.withLock { $0.isShared } }

    /// Calls `changed` whenever that becomes otherwise.
    package func onSharedIPv6(_ changed: @escaping @Sendable () -> Void) {
        sharedIPv6.withLock { $0.changed = changed }
    }

    private func heard(sharedIPv6 isShared: Bool) {
        let previous: SharedIPv6 = sharedIPv6.withLock { known in
            defer { known.isShared = isShared }
            return known
        }
        guard previous.isShared != isShared else { return }
        log.notice(
            isShared
                ? "DNS now also returns IPv6 addresses, because all nodes have IPv6"
                : "DNS now returns only IPv4 addresses, because a node has no IPv6")
        previous.changed()
    }

    /// Any thread; never blocks.
    package func nodesChanged() {
        changesInput.yield()
        looksInput.yield()
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            await withDiscardingTaskGroup { group in
                group.addTask { [self] in
                    while !Task.isCancelled {
                        isRepairDue.store(true, ordering: .relaxed)
                        nodesChanged()
                        try? await Task.sleep(for: Self.lookInterval)
                    }
                }
                group.addTask { [self] in await follow() }
                group.addTask { [self] in
                    // The overlay is made as soon as an address that was missing at the start is there.
                    if await HostAddresses.wait(for: cluster.listen.host) { nodesChanged() }
                }
                group.addTask { [self] in
                    while !Task.isCancelled {
                        newsInput.yield()
                        try? await Task.sleep(for: Self.reportInterval)
                    }
                }
                group.addTask { [self] in await report() }
                group.addTask { [self] in
                    for await _ in keys {
                        // The others may hear a moment later than this node that it votes.
                        var pause = Self.keyPause
                        while await !fetchKey(), !Task.isCancelled {
                            try? await Task.sleep(for: pause)
                            pause = min(pause * 2, Self.retryInterval)
                        }
                    }
                }
                group.addTask { [self] in
                    for await _ in looks {
                        while await !look(), !Task.isCancelled {
                            try? await Task.sleep(for: Self.retryInterval)
                        }
                    }
                }
            }
        }
    }

    private func follow() async {
        var peers: Set<Peer> = []
        var removed: Set<MemberID> = []
        var members: Set<MemberID> = []
        var refused: [RefusedNode] = []
        var prepared = overlayFault.withLock { $0 } == nil ? network : nil
        var stage: EncryptionStage = network.overlay?.encryptionStage ?? .off
        var applied: (known: Known, index: UInt64)?
        for await _ in changes {
            // The changes of a large cluster gather.
            let pause: Int64 = core.consensus.size.pauseMilliseconds
            if pause > 0 { try? await Task.sleep(for: .milliseconds(pause)) }
            var progress = EncryptionProgress()
            defer { encryption.withLock { $0 = progress } }
            do {
                let last = isRepairDue.exchange(false, ordering: .relaxed) ? nil : applied
                applied = nil
                let (known, index) = try await read(from: last.map { ($0.known.locations, $0.index) })
                if known.membership.isVoter(cluster.own.id) { keysInput.yield() }
                if known == last?.known {
                    (applied, progress.index, progress.answer.stage) = ((known, index), index, stage)
                    continue
                }
                let (nodes, goneNow) = (known.nodes, known.removed)
                ProxyExceptions.keep(nodes: nodes + nodes.map { known.addresses.row($0, seenFrom: own) })
                core.consensus.size = ClusterSize(nodes: nodes.count)
                // Before its first entry of a cluster a node knows only what it was told when it came.
                if !known.isSucceeding, nodes.contains(where: { $0.id == own }) {
                    let now = Set(nodes.filter { $0.id != own }.compactMap { peer($0, known) })
                    let membersNow = raftPeers(known)
                    if now != peers || goneNow != removed || membersNow != members {
                        let leaving = peers.filter { goneNow.contains($0.id) }
                        transport.replacePeers(
                            now.union(leaving).sorted { $0.id < $1.id },
                            removed: goneNow.subtracting(leaving.map(\.id)), members: membersNow)
                        (peers, removed, members) = (now, goneNow, membersNow)
                        if !leaving.isEmpty { dismiss(after: Self.farewell) }
                    }
                }
                // Until the address comes the network stays that of a node alone, which can be looked after without it.
                if prepared == nil, HostAddresses.lacks(cluster.listen.host) { continue }
                var network = network
                // A state that does not know this node yet is behind.
                if nodes.contains(where: { $0.id == own }) {
                    network.overlay?.port = known.settings.overlayPort
                    network.overlay = network.overlay.map { known.addresses.adjust($0, of: own) }
                }
                // A state that is behind must not undo encryption.
                stage = max(known.settings.encryptionStage, stage.sendsEncrypted ? stage : .off)
                progress.index = index
                network.overlay?.encryption = stage == .off ? nil : try files.ensureTrafficKey()
                network.overlay?.encryption?.stage = stage
                // One that has just come says its key in a moment.
                let remotes = known.locations.remotes(of: own).filter { !stage.sendsEncrypted || $0.encrypted != nil }
                if prepared != network {
                    // After a failure, the kernel has neither the old nor the new settings.
                    prepared = nil
                    try await prepare(network)
                    prepared = network
                }
                let refusedNow = try await networking.connect(remotes)
                for node in refusedNow where !refused.contains(node) {
                    let name = nodes.first { $0.id == node.node }?.name ?? node.node.raw
                    log.error(
                        "containers on a node are unreachable",
                        metadata: ["node": "\(name)", "reason": "\(node.reason.message)"])
                }
                refused = refusedNow
                progress.answer.stage = stage
                // The next cluster's state may have lower indexes.
                if !known.isSucceeding { applied = (known, index) }
            } catch {
                progress.answer.fault = reason(for: error)
                log.warning("cannot apply changes to the list of nodes", metadata: ["error": "\(error)"])
            }
        }
    }

    /// An observer's Raft connections carry only pings. In a large cluster, those would be most of the idle traffic.
    private func raftPeers(_ known: Known) -> Set<MemberID> {
        let isObserver: Bool = !known.membership.contains(cluster.own.id)
        return isObserver && ClusterSize(nodes: known.nodes.count).isLarge ? [] : Set(known.membership.members)
    }

    private func prepare(_ network: NodeNetwork) async throws {
        do { try await networking.prepare(network) } catch {
            overlayFault.withLock { $0 = reason(for: error).message }
            throw error
        }
        overlayFault.withLock { $0 = nil }
        log.notice(
            "overlay network is ready on this node", metadata: ["port": "\(network.overlay?.port ?? 0)"])
    }

    /// Call it before the transport listens. Otherwise it would reject the nodes that joined after this one.
    package func loadPeers() async throws {
        let known = try await read().known
        if !known.isSucceeding, known.nodes.contains(where: { $0.id == own }) { replacePeers(with: known) }
    }

    private func replacePeers(with known: Known) {
        transport.replacePeers(
            known.nodes.filter { $0.id != own }.compactMap { peer($0, known) },
            removed: known.removed, members: raftPeers(known))
    }

    /// Closes the door behind nodes that were removed, with what is known by then.
    private func dismiss(after pause: Duration) {
        Task { [self] in
            do {
                try await Task.sleep(for: pause)
                replacePeers(with: try await read().known)
            } catch {
                log.warning(
                    "cannot update the peer list; removed nodes stay connected until the next change",
                    metadata: ["error": "\(error)"])
            }
        }
    }

    private struct Known: Equatable {
        var locations: NodeLocations
        /// Member ids that never come back.
        var removed: Set<MemberID>
        var membership: Membership
        /// Whose place this cluster took.
        var formerCluster: String?
        /// All this is of that one still.
        var isSucceeding: Bool
        var settings: ClusterSettings

        var nodes: [NodeRow] { locations.nodes }
        var addresses: AddressBook { locations.book }
    }

    private func read(from old: (NodeLocations, UInt64)? = nil) async throws -> (known: Known, index: UInt64) {
        try await state.read { view in
            let meta = try view.meta()
            let membership = meta.configuration.membership
            let known = Known(
                locations: try NodeLocations(view, from: old),
                removed: Set(try view.removedNodes().map(\.member)).union(membership.removed), membership: membership,
                formerCluster: meta.previousClusterID.isEmpty ? nil : meta.previousClusterID,
                isSucceeding: meta.isSucceeding, settings: try view.settings())
            return (known, meta.appliedIndex)
        }
    }

    private func peer(_ node: NodeRow, _ known: Known) -> Peer? {
        guard let address = PeerAddress(node.peerAddress) else { return nil }
        var peer = Peer(
            id: node.member, name: node.name, address: address,
            uri: PeerConfiguration.uri(clusterID: cluster.clusterID, node: node.id),
            formerURI: known.formerCluster.map { PeerConfiguration.uri(clusterID: $0, node: node.id) })
        let path: PrivatePath? = known.addresses.path(from: own, to: node.id)
        peer.privateAddress = path.map { PeerAddress(host: $0.remote.description, port: address.port) }
        return peer
    }

    /// Who may have to lead must be able to open the cluster's secrets.
    /// - Returns: false when it is to be tried again soon.
    private func fetchKey() async -> Bool {
        do {
            let membership = try await state.read { try $0.meta() }.configuration.membership
            guard membership.isVoter(cluster.own.id) else { return true }
            return try await calls.clusterKey() != nil
        } catch {
            log.debug("the cluster key is not available yet", metadata: ["error": "\(error)"])
            return false
        }
    }

    /// Says that this node is there, as long as it is.
    private func report() async {
        var roundTrip: Int64?
        var last: (certificate: NodeCertificate, term: UInt64)?
        var repeats: Int = 0
        for await _ in news {
            // The certificate is most of a report. Only a new leader needs it again, or one that failed to record it.
            let certificate: NodeCertificate = transport.certificates.current.shown
            let term: UInt64 = core.consensus.status.term
            repeats = last?.certificate == certificate && last?.term == term ? repeats + 1 : 0
            last = (certificate, term)
            let showsCertificate: Bool = !core.consensus.size.isLarge || repeats < 3 || repeats % 10 == 0
            do {
                let hasIPv6 = await networking.twins() != nil
                let begun = Clock.monotonic()
                let index: UInt64 = inForce.load(ordering: .relaxed)
                let skew: Int64 = Clock.skew()
                let answer = try await duties.ask(
                    .report(
                        NodeReport(
                            node: own, certificate: showsCertificate ? certificate : nil,
                            inForce: index, served: min(index, proxy.withLock { $0 }.index()),
                            hasIPv6: hasIPv6 ? true : nil,
                            now: WallClock.system, skew: skew == 0 ? nil : skew, roundTrip: roundTrip)),
                    deadline: Self.reportInterval * 2)
                roundTrip = Clock.monotonic() - begun
                // A reply that waited in a paused process has an old time.
                if let time = answer.time, Clock.monotonic() - begun < 5_000 {
                    TrustedClock.follow(time)
                }
                if let isShared = answer.isIPv6Shared { heard(sharedIPv6: isShared) }
            } catch {
                log.debug("cannot report this node's status to the leader", metadata: ["error": "\(error)"])
            }
            let pause: Int = ReportTally.pauseMilliseconds(nodes: core.consensus.size.nodes)
            try? await Task.sleep(for: .milliseconds(pause))
        }
    }

    /// - Returns: false when there is something to be tried again soon.
    private func look() async -> Bool {
        let isTold = await tellKey()
        let isKept = await keepIdentity()
        return isTold && isKept
    }

    /// Says with what the others are to encrypt for this node, where they do.
    /// - Returns: false when it is to be tried again soon.
    private func tellKey() async -> Bool {
        do {
            let (settings, isKnown, told) = try await state.read { [own] view in
                (try view.settings(), try view.node(own) != nil, try view.nodeKeys()[own])
            }
            guard settings.encryptionStage != .off, isKnown else { return true }
            let end = try files.ensureTrafficKey().end
            guard end != told else { return true }
            try await core.propose(
                .recordNodeKey(RecordNodeKey(node: own, end: end)), as: .duty("node registration"),
                deadline: .seconds(5))
            log.notice("published this node's encryption key", metadata: ["key": "\(end.key)"])
            return true
        } catch {
            log.debug("cannot publish this node's encryption key yet", metadata: ["error": "\(error)"])
            return false
        }
    }

    // MARK: - The own certificate

    /// - Returns: false when it is to be tried again soon.
    private func keepIdentity() async -> Bool {
        do {
            let (authorities, certificate) = try await state.read { [own] view in
                (try view.authorities(), try view.certificate(of: own))
            }
            try await believe(authorities)
            let shown = transport.certificates.current.shown
            let due = Renewal.due(
                from: Date(shown.notBefore), to: Date(shown.notAfter), spread: Renewal.spread(of: cluster.own.id))
            let phase = authorities.first { $0.id == shown.authority }?.phase
            let isForeign = !transport.certificates.current.names.contains(
                PeerConfiguration.uri(clusterID: cluster.clusterID, node: own))
            guard
                due <= Date() || certificate?.renewSerial == shown.serial || phase == .going || phase == .gone
                    || isForeign || Renewal.isInvalid(from: Date(shown.notBefore), to: Date(shown.notAfter))
            else { return true }
            try await renew()
            return true
        } catch {
            log.warning("cannot renew this node's certificate yet", metadata: ["error": "\(error)"])
            return false
        }
    }

    private func renew() async throws {
        let shown: NodeCertificate = transport.certificates.current.shown
        if Renewal.isInvalid(from: Date(shown.notBefore), to: Date(shown.notAfter)) {
            // Nobody takes a connection of this node any more.
            var faults: [String] = []
            guard try await readmission.renew(&faults) else {
                throw DaemonError("the certificate is not valid now: \(faults.joined(separator: "; "))")
            }
            return try await transport.reloadCertificates()
        }
        let request = try CertificateRequest(name: cluster.own.name)
        let answer = try await duties.ask(.renew(request: try request.request.serializeAsPEM().pemString))
        guard let certificate = answer.certificate, let authorities = answer.authorities else { return }
        // Whoever is believed stays so until the state says otherwise.
        var believed = transport.certificates.current.authorities
        for text in authorities { believed[CertificateAuthority.id(of: try Certificate(pemEncoded: text))] = text }
        try files.write(
            certificate: certificate, key: try request.keyText,
            authorities: believed.sorted { $0.key < $1.key }.map(\.value))
        try await transport.reloadCertificates()
        log.notice(
            "this node's certificate was renewed",
            metadata: [
                "valid until": "\(transport.certificateExpiry.formatted(.iso8601))",
                "authority": "\(transport.certificates.current.shown.authority)",
            ])
    }

    /// Takes up authorities that are new in the state and lets go of those that are gone. One the state does not know is
    /// believed on: a node that is behind was told of it when it came.
    private func believe(_ authorities: [AuthorityRow]) async throws {
        let current = transport.certificates.current
        var believed = current.authorities
        for authority in authorities {
            if authority.phase != .gone {
                believed[authority.id] = authority.certificate
            } else if authority.id != current.shown.authority {
                believed[authority.id] = nil
            }
        }
        guard believed.keys.sorted() != current.shown.trusted else { return }
        try files.write(authorities: believed.sorted { $0.key < $1.key }.map(\.value))
        try await transport.reloadCertificates()
        log.notice(
            "updated the trusted certificate authorities",
            metadata: ["authorities": "\(believed.keys.sorted().joined(separator: ", "))"])
    }
}
