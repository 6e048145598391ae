// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
package import Logging
package import Model
package import Orchestrator
package import Raft
package import Replication
internal import ServiceLifecycle
package import Store
internal import Synchronization
internal import X509

/// What one member does for all nodes while it leads: lets machines in, issues certificates, gives out votes. On every
/// other node it forwards such requests to the leader.
package final class LeaderDuties: Service {
    /// Clocks further apart than this make certificates and expiry worthless.
    static let clockDifferenceMax: Int64 = 60_000
    static let callDeadline = Duration.seconds(10)
    /// For the leader's answer about a node whose certificate has expired. Shorter than that node waits.
    static let proofDeadline = Duration.seconds(2)

    private let clusterID: String
    private let core: CoreOwner
    private let state: StateMachine
    private let calls: NodeCalls
    private let log: Logger
    private let roster: Roster
    private let changes: AsyncStream<Void>
    private let changesInput: AsyncStream<Void>.Continuation
    private let watch = Mutex<Watch?>(nil)
    /// Rises when the rows of nodes may have changed.
    private let nodesVersion: Atomic<UInt64> = Atomic(1)
    /// For each node that announced a restart, the monotonic time until which it is not marked down.
    private let restarts = Mutex<[NodeID: Int64]>([:])

    package init(clusterID: String, core: CoreOwner, state: StateMachine, calls: NodeCalls, log: Logger) {
        self.clusterID = clusterID
        self.core = core
        self.state = state
        self.calls = calls
        self.log = log
        roster = Roster(core)
        (changes, changesInput) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    /// Nodes or votes changed.
    package func nodesChanged() {
        nodesVersion.add(1, ordering: .sequentiallyConsistent)
        changesInput.yield()
    }

    package var size: ClusterSize { core.consensus.size }

    // MARK: - Calls

    /// Asks the leader.
    /// - Parameter isDone: whether the others have said that the call took effect, in case the answer is lost.
    /// - Throws: `Problem`.
    package func ask(
        _ call: LeaderCall, deadline: Duration = LeaderDuties.callDeadline, isDone: @Sendable () -> Bool = { false }
    ) async throws -> LeaderAnswer {
        let body = Array(try JSON.encode(call))
        return try await core.askLeader(PeerRequest.call(body).encoded(), deadline: deadline) { [self] in
            await answer(body, from: core.member)
        } known: {
            isDone() ? LeaderAnswer() : nil
        } read: { bytes in
            let reply: LeaderAnswer
            do { reply = try JSON.decode(LeaderAnswer.self, from: Data(bytes)) } catch {
                throw Problem(
                    .internal, "cannot read the leader's response: \(error)",
                    hint: "check that all nodes run the same version")
            }
            guard let problem = reply.problem else { return reply }
            guard problem.code == .noLeader else { throw problem }
            return nil
        }
    }

    /// JSON of a `LeaderAnswer`.
    package func answer(_ body: [UInt8], from member: MemberID) async -> [UInt8] {
        var answer = LeaderAnswer()
        do {
            guard core.consensus.status.isLeader else { throw CoreOwner.noLeader }
            answer = try await carryOut(try JSON.decode(LeaderCall.self, from: Data(body)), for: member)
        } catch let problem as Problem {
            answer.problem = problem
        } catch {
            log.warning("request from a node failed", metadata: ["member": "\(member)", "error": "\(error)"])
            answer.problem = Problem(.internal, "\(error)")
        }
        return (try? JSON.encode(answer)).map { Array($0) } ?? []
    }

    private func carryOut(_ call: LeaderCall, for member: MemberID) async throws -> LeaderAnswer {
        switch call {
        case .admit(let application): return LeaderAnswer(welcome: try await admit(application))
        case .renew(let request):
            guard let node = try await state.read({ try $0.nodes() }).first(where: { $0.member == member }) else {
                throw Problem(.notFound, "member \(member) does not belong to this cluster")
            }
            let (certificate, authorities) = try await issue(request, to: node)
            log.info("node certificate renewed", metadata: ["node": "\(node.name)"])
            return LeaderAnswer(certificate: certificate, authorities: authorities)
        case .prove(let proof): return LeaderAnswer(welcome: try await take(proof))
        case .removeNode(let id):
            try await remove(id)
            return LeaderAnswer()
        case .report(let report):
            heard(of: report)
            if let certificate = report.certificate { await record(certificate, of: report.node, member) }
            var answer: LeaderAnswer = LeaderAnswer()
            if report.hasIPv6 == true { answer = try await tallied { LeaderAnswer(isIPv6Shared: $0.isIPv6Shared) } }
            if watched({ $0.isTimeChecked }) == true { answer.time = Clock.now().milliseconds }
            return answer
        case .isReleased(let index): return try await tallied { LeaderAnswer(isReleased: $0.isReleased(index)) }
        case .nodesServing(let index): return try await tallied { LeaderAnswer(nodes: $0.nodes(serving: index)) }
        case .rotateAuthority:
            try await addAuthority()
            return LeaderAnswer()
        }
    }

    // MARK: - Letting go

    private func remove(_ id: NodeID) async throws {
        _ = try await core.readBarrier()
        guard let node = try await state.read({ try $0.node(id) }) else { return }
        if core.status.consensus.configuration?.membership.contains(node.member) == true {
            // A node that led until now asks the next one, which may not be ready yet.
            try await core.changeMembership(.remove(node.member), isPatient: true)
        }
        try await core.propose(.removeNode(NodeChange(node: id)), as: .duty("membership"), deadline: Self.callDeadline)
        log.notice("node removed", metadata: ["node": "\(node.name)", "member": "\(node.member)"])
    }

    // MARK: - Letting in

    /// - Throws: when the secret is not that of the token, or there is no token.
    package static func check(_ token: JoinTokenRow?, secret: String) throws(Problem) {
        // The same work whether the token exists or not: an answer's time tells nothing.
        let given = Array(SHA256.hash(data: Data(Base32.bytes(secret) ?? [])))
        let wanted = token.flatMap { Hexadecimal.bytes($0.hash) } ?? [UInt8](repeating: 0, count: 32)
        guard ConstantTime.isEqual(given, wanted), token != nil else {
            throw Problem(
                .unauthenticated,
                "unknown join token: it was revoked, rotated, used up or has expired, or it belongs to another "
                    + "cluster",
                hint: "create a new token on a node of the cluster: hivemind cluster token create")
        }
    }

    /// - Parameters:
    ///   - version: of the machine's program.
    ///   - level: of the cluster.
    package static func versionFinding(_ version: String, _ level: FeatureLevel) -> JoinFinding? {
        guard !level.isKnown(to: version) else { return nil }
        let problem = LevelGap.refusal(ofMachineWith: version, level)
        return JoinFinding(.version, problem.code, problem.detail, hint: problem.hint)
    }

    /// - Parameter now: the machine's time in milliseconds since 1970.
    package static func clockFinding(_ now: Int64) -> JoinFinding? {
        let (difference, isHuge) = now.subtractingReportingOverflow(Clock.now().milliseconds)
        guard isHuge || difference.magnitude > UInt64(clockDifferenceMax) else { return nil }
        return JoinFinding(
            .clock, .conflict,
            "this machine's clock is \(difference.magnitude / 1000) s \(now > 0 && difference > 0 ? "ahead of" : "behind") the cluster's",
            hint: "synchronize the clock (systemctl enable --now systemd-timesyncd, or chrony), then join again")
    }

    private func admit(_ application: JoinApplication) async throws -> JoinWelcome {
        // Got before anything is changed: without the key no certificate can be issued.
        _ = try await clusterKey()
        // A token may be younger than what this leader has applied.
        _ = try await core.readBarrier()
        let (token, level) = try await state.read { (try $0.joinToken(application.tokenId), try $0.meta().level) }
        do throws(Problem) { try Self.check(token, secret: application.secret) } catch {
            log.warning(
                "rejected a join request: unknown join token",
                metadata: ["name": "\(Validation.shown(application.name))"])
            throw error
        }
        if let token, Clock.skew() > 0, Clock.hasExpired(token.expiresAt, createdAt: token.createdAt) {
            throw Problem(
                .unauthenticated, "join token \(token.id) expired at \(token.expiresAt) by the leader's system clock",
                hint: "run `hivemind doctor`, or create a new token: hivemind cluster token create")
        }
        let version = application.program ?? application.version
        if let finding = Self.versionFinding(version, level) ?? Self.clockFinding(application.now) {
            throw Problem(finding.code, finding.message, hint: finding.hint)
        }
        guard application.name == NodeIdentity.label(application.name) else {
            throw Problem(
                .invalidName, "invalid node name `\(application.name)`",
                hint: "use at most 40 letters, digits and dashes")
        }
        let node = NodeRow(
            id: application.node, name: application.name, member: 0, address: application.address,
            peerAddress: application.peerAddress, apiAddress: application.apiAddress,
            subnet: AddressRanges.standard.containers, pin: NodeRow.Pin(rawValue: application.pin) ?? .auto,
            cpuMillis: application.cpuMillis, memoryBytes: application.memoryBytes, version: version)
        try await add(node, application)
        let (row, meta, nodes, settings) = try await state.read { view in
            (try view.node(application.node), try view.meta(), try view.nodes(), try view.settings())
        }
        guard let row else { throw Problem(.conflict, "the node was removed while it was joining", hint: "join again") }
        let (certificate, authorities) = try await issue(application.request, to: row)
        log.notice(
            "node joined the cluster",
            metadata: ["node": "\(row.name)", "address": "\(row.peerAddress)", "token": "\(application.tokenId)"])
        return welcome(row, meta, nodes, certificate, authorities, settings)
    }

    /// The record comes first: a node that has the row but not the record may have no way to the new node.
    private func add(_ node: NodeRow, _ application: JoinApplication) async throws {
        func propose(_ change: Change) async throws {
            try await core.propose(change, as: .duty("membership"), deadline: .seconds(20))
        }
        let admission: Change = .admitNode(AdmitNode(token: application.tokenId, node: node))
        let (token, isKnown, orphans) = try await state.read { (view: StateView) -> (JoinTokenRow?, Bool, [NodeID]) in
            let ids: Set<NodeID> = Set(try view.nodes().map(\.id))
            let old: Timestamp = Timestamp(milliseconds: Clock.now().milliseconds - 60_000)
            let orphans: [NodeID] = try view.list(NodeAddresses.records).filter {
                !ids.contains($0.key) && $0.updatedAt < old
            }.map(\.key)
            return (try view.joinToken(application.tokenId), ids.contains(node.id), orphans)
        }
        // The admission rejects the other cases, which must not write anything.
        guard let given = application.addresses, !isKnown, let token,
            token.expiresAt > Clock.now(), token.usesLeft ?? 1 > 0
        else { return try await propose(admission) }
        var record = NodeAddresses()
        record.local = Array(given.local.prefix(NodeAddresses.addressesMax))
        record.paths = Array(given.paths.prefix(Self.pathsMax))
        record.mtu = given.mtu
        var (book, level) = try await state.read { (try $0.addressBook(), try $0.meta().level) }
        book.records[node.id] = record
        book.clusterAddresses[node.id] = IPv4Address(node.address)
        if level >= .level9 { book.foldPaths(of: node.id) }
        record = book.records[node.id] ?? record
        // Failed joins leave their records behind.
        let cleanup: [ChangeRecords.Item] = orphans.filter { $0 != node.id }.prefix(50).map {
            NodeAddresses.records.delete($0)
        }
        try await propose(.changeRecords(ChangeRecords(cleanup + [try NodeAddresses.records.put(node.id, record)])))
        try await propose(admission)
    }

    private static let pathsMax: Int = 1024

    private func welcome(
        _ row: NodeRow, _ meta: MetaRow, _ nodes: [NodeRow], _ certificate: String, _ authorities: [String],
        _ settings: ClusterSettings? = nil
    ) -> JoinWelcome {
        JoinWelcome(
            clusterId: clusterID, member: row.member, subnet: row.subnet, ranges: meta.ranges,
            overlayPort: settings?.overlayPort, isEncrypted: settings?.isEncrypted, certificate: certificate,
            authorities: authorities,
            seeds: nodes.filter {
                !$0.peerAddress.isEmpty && meta.configuration.membership.contains($0.member)
            }.map {
                NodeFile.Seed(node: $0.id, member: $0.member, name: $0.name, peerAddress: $0.peerAddress)
            })
    }

    // MARK: - Taking back

    /// The leader decides. Without one, a node that holds the cluster's key decides by its own state: when all
    /// certificates have expired and most voters lack the key, there is no leader until some of them are back. If that
    /// state is too old to know that the node was removed, the nodes that do know still refuse its new certificate.
    package func takeBack(_ proof: IdentityProof) async throws -> JoinWelcome {
        do {
            guard let welcome = try await ask(.prove(proof), deadline: Self.proofDeadline).welcome else {
                throw Problem(.internal, "the leader accepted the node but did not return its join data")
            }
            return welcome
        } catch let problem as Problem where problem.code == .noLeader && calls.holdsClusterKey {
            return try await take(proof)
        }
    }

    /// Issues a new certificate to a node that proves that an old one is its own; also to nodes of the cluster that
    /// this one was recovered from.
    private func take(_ proof: IdentityProof) async throws -> JoinWelcome {
        let (authorities, meta, nodes, removed) = try await state.read {
            (try $0.authorities(), try $0.meta(), try $0.nodes(), try $0.removedNodes())
        }
        let claim = try proof.verify(by: authorities.filter { $0.phase != .gone }.map(\.certificate))
        guard claim.clusterID == clusterID || claim.clusterID == meta.previousClusterID else {
            throw Problem(
                .forbidden,
                "the certificate belongs to cluster `\(claim.clusterID)`, but this is cluster `\(clusterID)`",
                hint: "reset the node so that it can join: hivemind cluster leave --yes")
        }
        guard let row = nodes.first(where: { $0.id == claim.node }) else {
            let name = removed.first { $0.id == claim.node }?.name
            log.warning("a removed node requested a certificate", metadata: ["node": "\(name ?? claim.node.raw)"])
            throw Problem(
                .forbidden, "node \(name.map { "`\($0)`" } ?? claim.node.raw) was removed from the cluster",
                hint: "reset the node so that it can join: hivemind cluster leave --yes")
        }
        let known = try await state.read { try $0.certificate(of: claim.node) }
        if let known, claim.notBefore < known.shown.notBefore {
            log.warning("a client presented an outdated node certificate", metadata: ["node": "\(row.name)"])
            throw Problem(
                .forbidden, "node `\(row.name)` has already used a newer certificate than this one",
                hint: "empty the data directory and join again; an old copy of a data directory must not be used")
        }
        let (certificate, believed) = try await issue(proof.request, to: row)
        log.notice(
            "renewed the expired certificate of a node",
            metadata: ["node": "\(row.name)", "member": "\(row.member)"])
        return welcome(row, meta, nodes, certificate, believed)
    }

    // MARK: - Certificates

    /// Records the certificate that a node says it uses, when the state has another one.
    private func record(_ certificate: NodeCertificate, of node: NodeID, _ member: MemberID) async {
        guard certificate.trusted.count <= NodeCertificate.trustedMax else { return }
        // Nil: this member does not lead any more.
        guard let isKnown = watched({ $0.recorded[node] == certificate }), !isKnown else { return }
        do {
            let (row, known) = try await state.read { (try $0.node(node), try $0.certificate(of: node)) }
            // Nodes speak for themselves only.
            guard row?.member == member else { return }
            if known?.shown != certificate {
                try await core.propose(
                    .changeCertificates(.record(node: node, certificate)), as: .duty("membership"),
                    deadline: .seconds(2))
            }
            watched { $0.recorded[node] = certificate }
        } catch {
            log.debug("cannot record a node's certificate", metadata: ["error": "\(error)"])
        }
    }

    /// A second authority beside the one that issues; `AuthorityExchange` says how it goes on.
    private func addAuthority() async throws {
        let key = try await clusterKey()
        let authority = try CertificateAuthority.make(clusterID: clusterID, now: Date(Clock.now()))
        let id = Hexadecimal.text(authority.digest)
        try await core.propose(
            .changeAuthority(
                .add(
                    AuthorityRow(
                        id: id, certificate: try authority.certificateText,
                        sealedKey: try key.seal(try authority.keyText), createdAt: Clock.now(), phase: .coming))),
            as: .duty("membership"),
            deadline: Self.callDeadline)
        log.notice("started rotating the cluster's certificate authority", metadata: ["authority": "\(id)"])
    }

    /// A node that became a voter a moment ago may lead before it has got the key from the others.
    private func clusterKey() async throws -> ClusterKey {
        guard let key = try await calls.clusterKey() else {
            throw Problem(.busy, "the leader does not have the cluster key yet", hint: "try again in a moment")
        }
        return key
    }

    private func issue(_ request: String, to node: NodeRow) async throws -> (certificate: String, authorities: [String])
    {
        let rows = try await state.read { try $0.authorities() }.filter { $0.phase != .gone }
        guard let newest = rows.first(where: { $0.phase == .issuing }) else {
            throw Problem(
                .conflict, "this cluster has no certificate authority yet", hint: "wait a moment, then join again")
        }
        let authority = try CertificateAuthority(
            certificate: newest.certificate, key: try await clusterKey().open(newest.sealedKey))
        let signed: CertificateSigningRequest
        do { signed = try CertificateSigningRequest(pemEncoded: request) } catch {
            throw Problem(.badRequest, "cannot read the certificate signing request: \(error)")
        }
        let certificate = try authority.issue(
            signed, to: CertificateAuthority.Subject(name: node.name, node: node.id.raw, clusterID: clusterID),
            now: Date())
        return (try CertificateAuthority.text(of: certificate), rows.map(\.certificate))
    }

    // MARK: - Who answers

    /// What is known of the nodes in one term of this leader.
    private struct Watch {
        var term: UInt64
        var detector: FailureDetector
        /// What is in the state for certain.
        var recorded: [NodeID: NodeCertificate] = [:]
        var tally: ReportTally = ReportTally()
        /// The `nodesVersion` of the nodes in `tally`.
        var tallyVersion: UInt64 = 0
        var clocks = ClockDifferences()
        var voterClocks: VoterClocks = VoterClocks()
        var isTimeChecked: Bool = false
    }

    /// Nil while this member does not lead.
    @discardableResult
    private func watched<Value>(_ body: (inout Watch) -> Value) -> Value? {
        let status = core.consensus.status
        return watch.withLock { watch in
            guard status.isReady else {
                watch = nil
                return nil
            }
            var known =
                watch.flatMap { $0.term == status.term ? $0 : nil }
                ?? Watch(term: status.term, detector: FailureDetector(since: Clock.monotonic()))
            // With a second reference, each report would copy the tables of all nodes.
            watch = nil
            defer { watch = known }
            return body(&known)
        }
    }

    private func detector<Value>(_ body: (inout FailureDetector) -> Value) -> Value? {
        watched { body(&$0.detector) }
    }

    private func heard(of report: NodeReport) {
        watched { watch in
            watch.detector.heard(of: report.node, at: Clock.monotonic())
            watch.tally.heard(of: report.node, inForce: report.inForce ?? .max, hasIPv6: report.hasIPv6 == true)
            watch.tally.served[report.node] = report.served
            if let time = report.now, let roundTrip = report.roundTrip {
                watch.clocks.heard(
                    of: report.node, time: time, roundTrip: roundTrip, now: Clock.now(), at: Clock.monotonic())
                watch.voterClocks.heard(
                    of: report.node, system: time, trusted: time &- (report.skew ?? 0), at: Clock.monotonic())
            }
        }
    }

    /// How the clocks of nodes differ from this one; nil while this member does not lead.
    package var clocks: ClockDifferences? { watched { $0.clocks } }

    /// Answers a question about the current nodes. Every node asks, so their rows are read only after a change.
    private func tallied(_ question: (ReportTally) -> LeaderAnswer) async throws -> LeaderAnswer {
        let version: UInt64 = nodesVersion.load(ordering: .sequentiallyConsistent)
        let known: LeaderAnswer?? = watched { $0.tallyVersion >= version ? question($0.tally) : nil }
        if case let answer?? = known { return answer }
        let serving: [NodeID] = try await state.read { try $0.nodes() }.filter { $0.liveness != .down }.map(\.id)
        let answer: LeaderAnswer? = watched { watch in
            if watch.tallyVersion < version {
                watch.tally.setServing(serving)
                watch.tallyVersion = version
            }
            return question(watch.tally)
        }
        guard let answer else { throw CoreOwner.noLeader }
        return answer
    }

    /// Keeps the node from being marked down for this long, so that its tasks stay. It can still become suspect.
    package func expectRestart(of node: NodeID, milliseconds: Int64) {
        let now: Int64 = Clock.monotonic()
        restarts.withLock { restarts in
            restarts[node] = now + milliseconds
            restarts = restarts.filter { $0.value > now }
        }
    }

    private func sparingRestarts(_ items: [SetLiveness.Item], _ nodes: [NodeRow]) -> [SetLiveness.Item] {
        let now: Int64 = Clock.monotonic()
        let ends: [NodeID: Int64] = restarts.withLock { $0 }
        return items.compactMap { (item: SetLiveness.Item) -> SetLiveness.Item? in
            guard item.liveness == .down, let end = ends[item.node], end > now else { return item }
            let isReady: Bool = nodes.contains { $0.id == item.node && $0.liveness == .ready }
            return isReady ? SetLiveness.Item(node: item.node, liveness: .suspect) : nil
        }
    }

    /// The leader takes no time that the voters contradict.
    private func checkTime(voters: [NodeID]) {
        watched { watch in
            let (system, trusted): (Int64?, Int64?) = watch.voterClocks.agreed(by: voters, at: Clock.monotonic())
            TrustedClock.lead(system: system, trusted: trusted)
            if system != nil { watch.isTimeChecked = true }
        }
    }

    private func judge() async {
        let status = core.consensus.status
        guard status.isReady else {
            watch.withLock { $0 = nil }
            return
        }
        do {
            let (nodes, meta) = try await roster.current()
            checkTime(voters: nodes.filter { $0.role == .voter }.map(\.id))
            let own: NodeID? = nodes.first { $0.member == core.member }?.id
            let judged = detector { detector in
                detector.limits = FailureDetector.Limits(downMilliseconds: meta.downAfterMilliseconds)
                let isYoung =
                    !meta.previousClusterID.isEmpty
                    && Clock.now() - meta.succeededAt < detector.limits.massMilliseconds
                return detector.judge(nodes, isYoung: isYoung, own: own, at: Clock.monotonic())
            }
            let items: [SetLiveness.Item] = sparingRestarts(judged ?? [], nodes).filter { item in
                !nodes.contains { $0.id == item.node && DirectUpgrade.isAwaited($0, meta, now: Clock.now()) }
            }
            guard !items.isEmpty else { return }
            for item in items {
                log.notice(
                    "node is \(item.liveness.rawValue)",
                    metadata: ["node": "\(nodes.first { $0.id == item.node }?.name ?? item.node.raw)"])
            }
            try await core.propose(
                .setLiveness(SetLiveness(items: items)), as: .leader(term: status.term), deadline: .seconds(2))
        } catch {
            log.debug("cannot record node liveness", metadata: ["error": "\(error)"])
        }
    }

    // MARK: - Votes

    static let lookInterval = Duration.milliseconds(250)

    /// Looks after nodes and votes whenever something changed, and four times a second.
    package func run() async throws {
        await cancelWhenGracefulShutdown {
            await withDiscardingTaskGroup { group in
                group.addTask { [self] in
                    while !Task.isCancelled {
                        // Not in the loop below: a change of votes can take seconds, and lost nodes must not wait.
                        await judge()
                        if core.consensus.status.isReady { changesInput.yield() }
                        try? await Task.sleep(for: core.consensus.isObserver ? .seconds(1) : Self.lookInterval)
                    }
                }
                group.addTask { [self] in
                    for await _ in changes { await steer() }
                }
            }
        }
    }

    private func steer() async {
        for _ in 0..<64 {
            let status = core.consensus.status
            guard status.isReady, let membership = status.configuration?.membership else { return }
            let members = status.progress.filter { $0.silentTicks < 20 || $0.id == core.member }.map(\.id)
            do {
                let nodes: [NodeRow] = try await roster.current().nodes
                let observers = nodes.filter { !membership.contains($0.member) }
                let heard = detector { detector in
                    observers.filter { detector.hears($0.id, at: Clock.monotonic()) }.map(\.member)
                }
                let answering = Set(members + (heard ?? []))
                guard
                    let change = MembershipPlan.next(
                        nodes: nodes, membership: membership, answering: answering, leader: core.member)
                else { return }
                try await core.changeMembership(change)
                log.info("changing the Raft membership", metadata: ["change": "\(change)"])
            } catch {
                log.debug("cannot change the Raft membership", metadata: ["error": "\(error)"])
                return
            }
        }
    }
}
