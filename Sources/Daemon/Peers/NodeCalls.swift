// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Logging
internal import Model
internal import Orchestrator
internal import Raft
internal import Store
internal import Synchronization

/// Both ends of what nodes ask one another.
final class NodeCalls: Sendable {
    /// For a probe's packets to come back.
    static let probeLimit = Duration.milliseconds(1_500)
    /// For each thing that is tried on a node by itself.
    static let trialLimit = Duration.milliseconds(500)
    static let knockLimit = Duration.seconds(2)
    /// Over which the use of processors is measured.
    static let usageInterval = Duration.seconds(1)
    private static let keyLimit = Duration.seconds(2)

    let logs: LocalLogs
    private let networking: any Networking
    private let names: any NameService
    private let networkRepair: NetworkRepair
    private let webObstacles: WebObstacles
    private let volumes: any VolumeDriver
    private let files: ClusterFiles
    private let metrics: MetricStore
    private let copies: LogCopies
    private let log: Logger
    /// How far this node is with files of models.
    let weights = WeightsDesk()
    let jobProgress: LocalJobProgress
    private let logSessions = LogSessions()
    private let sessions = ServedSessions()
    private let link = Mutex<(any PeerLink)?>(nil)
    private let logTargets = Mutex<LogTargetDesk?>(nil)

    init(
        logs: LocalLogs, networking: any Networking, names: any NameService, networkRepair: NetworkRepair,
        webObstacles: WebObstacles, volumes: any VolumeDriver, files: ClusterFiles, metrics: MetricStore,
        copies: LogCopies, log: Logger
    ) {
        self.logs = logs
        jobProgress = LocalJobProgress(logs: logs)
        self.networking = networking
        self.names = names
        self.networkRepair = networkRepair
        self.webObstacles = webObstacles
        self.volumes = volumes
        self.files = files
        self.metrics = metrics
        self.copies = copies
        self.log = log
    }

    func connect(_ link: any PeerLink) { self.link.withLock { $0 = link } }
    func connect(_ desk: LogTargetDesk) { logTargets.withLock { $0 = desk } }
    /// Called when the node stops: both hold a reference to this in turn.
    func disconnect() {
        link.withLock { $0 = nil }
        logTargets.withLock { $0 = nil }
    }

    /// - Parameter isLong: it goes where nothing else waits behind it.
    /// - Returns: an answer without a problem.
    /// - Throws: `PeerError` when it does not come, `Problem` of the other node.
    @discardableResult
    func ask(
        _ call: NodeCall, of node: NodeRow, deadline: Duration, isLong: Bool = false
    ) async throws -> NodeAnswer {
        guard let link = link.withLock({ $0 }) else { throw PeerError(.unknownPeer, "this node knows no other") }
        let request = PeerRequest.node(Array(try JSON.encode(call))).encoded()
        let bytes =
            isLong
            ? try await link.fetch(request, from: node.member, deadline: deadline)
            : try await link.forward(request, to: node.member, deadline: deadline)
        let answer: NodeAnswer
        do { answer = try JSON.decode(NodeAnswer.self, from: Data(bytes)) } catch {
            throw Problem(
                .internal, "what `\(node.name)` answers cannot be read: \(error)",
                hint: "do all nodes run the same version?")
        }
        if let problem = answer.problem { throw problem }
        return answer
    }

    /// - Returns: nil when the other node has no such blob.
    /// - Throws: `PeerError`; `Problem` when it gives nothing now.
    func fetch(_ request: BlobRequest, from node: NodeRow, deadline: Duration) async throws -> [UInt8]? {
        guard let link = link.withLock({ $0 }) else { throw PeerError(.unknownPeer, "this node knows no other") }
        let answer = try await link.fetch(PeerRequest.blob(request).encoded(), from: node.member, deadline: deadline)
        switch PeerReply.piece(answer) {
        case .bytes(let bytes): return bytes
        case .absent: return nil
        case nil: throw Problem(.busy, "`\(node.name)` gives no layers now")
        }
    }

    /// Bytes into or out of a session there.
    /// - Throws: `PeerError`; `Problem` when it is no more.
    func exchange(_ traffic: SessionTraffic, with node: NodeRow, deadline: Duration) async throws -> [UInt8] {
        guard let link = link.withLock({ $0 }) else { throw PeerError(.unknownPeer, "this node knows no other") }
        let answer = try await link.fetch(
            PeerRequest.session(traffic).encoded(), from: node.member, deadline: deadline)
        switch PeerReply.piece(answer) {
        case .bytes(let bytes): return bytes
        case .absent: throw Problem(.notFound, "`\(node.name)` has no such session any more", hint: "open another one")
        case nil: throw PeerError(.protocolFault, "what `\(node.name)` says of a session cannot be read")
        }
    }

    func answer(_ traffic: SessionTraffic, from member: MemberID) async -> [UInt8] {
        do {
            guard let input = traffic.input else {
                return PeerReply.encode(
                    piece: try await sessions.page(traffic.session, traffic.sequence, for: member))
            }
            let taken = try await sessions.write(input, traffic.session, traffic.sequence, for: member)
            return PeerReply.encode(piece: Array("\(taken)".utf8))
        } catch {
            log.debug("a session is over", metadata: ["member": "\(member)", "why": "\(error)"])
            return PeerReply.encode(piece: nil)
        }
    }

    /// JSON of a `NodeAnswer`.
    func answer(_ body: [UInt8], from member: MemberID) async -> [UInt8] {
        var answer = NodeAnswer()
        do {
            answer = try await carryOut(try JSON.decode(NodeCall.self, from: Data(body)), for: member)
        } catch let problem as Problem {
            answer.problem = problem
        } catch {
            log.warning("a node's question has no answer", metadata: ["member": "\(member)", "error": "\(error)"])
            answer.problem = Problem(classifying: error)
        }
        return (try? JSON.encode(answer)).map { Array($0) } ?? []
    }

    /// Asks every node the same at the same time, this one among them.
    func askAll(
        _ call: NodeCall, deadline: Duration
    ) async throws -> [(node: NodeRow, answer: Result<NodeAnswer, any Error>)] {
        await answers(to: call, of: try await logs.state.read { try $0.nodes() }, deadline: deadline)
    }

    /// Asks one node, which may be this one.
    func ask(_ call: NodeCall, ofAny node: NodeRow, deadline: Duration) async throws -> NodeAnswer {
        node.id == logs.own
            ? try await carryOut(call, for: node.member) : try await ask(call, of: node, deadline: deadline)
    }

    /// Asks all other nodes at the same time something that nodes of 0.1.0 do not understand; asks none while there may
    /// be such a node. Nodes that are down fail at once.
    /// - Parameter chosen: only these; nil for all.
    func askOthers(
        _ call: NodeCall, among chosen: Set<NodeID>? = nil, deadline: Duration
    ) async throws -> [(node: NodeRow, answer: Result<NodeAnswer, any Error>)] {
        func unasked(
            _ nodes: [NodeRow], _ why: any Error
        ) -> [(node: NodeRow, answer: Result<NodeAnswer, any Error>)] {
            nodes.map { node in (node: node, answer: .failure(why)) }
        }
        let end = ContinuousClock.now + deadline
        var others: [NodeRow]
        while true {
            let (meta, nodes) = try await logs.state.read { (try $0.meta(), try $0.nodes()) }
            others = nodes.filter { $0.id != logs.own && chosen?.contains($0.id) ?? true }
            if meta.level >= .level5 || others.isEmpty { break }
            guard LevelPlan.gap(to: .level5, meta, nodes).isClosing else { return [] }
            // All know it, and the level says so in a moment.
            guard ContinuousClock.now < end else {
                return unasked(others, Problem(.busy, "the cluster's feature level is about to rise"))
            }
            try await Task.sleep(for: .milliseconds(50))
        }
        let there = others.filter { $0.liveness != .down }
        return await answers(to: call, of: there, deadline: deadline)
            + unasked(others.filter { $0.liveness == .down }, PeerError(.notConnected, "it is down"))
    }

    private func answers(
        to call: NodeCall, of nodes: [NodeRow], deadline: Duration
    ) async -> [(node: NodeRow, answer: Result<NodeAnswer, any Error>)] {
        let answers = await withTaskGroup(of: (Int, Result<NodeAnswer, any Error>).self) { group in
            for (index, node) in nodes.enumerated() {
                group.addTask { [self] in
                    do {
                        let answer =
                            node.id == logs.own
                            ? try await carryOut(call, for: node.member)
                            : try await ask(call, of: node, deadline: deadline)
                        return (index, .success(answer))
                    } catch { return (index, .failure(error)) }
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        return nodes.enumerated().compactMap { index, node in answers[index].map { (node, $0) } }
    }

    var holdsClusterKey: Bool { files.clusterKey() != nil }

    /// The key that this node holds. Without one it asks all voters in turn, as the leader may lack it, too, and keeps
    /// what it gets.
    /// - Returns: nil when none of them has it for this node now.
    /// - Throws: when it cannot be kept.
    func clusterKey() async throws -> ClusterKey? {
        if let held = files.clusterKey() { return held }
        let (nodes, membership) = try await logs.state.read { (try $0.nodes(), try $0.meta().configuration.membership) }
        for node in nodes where node.id != logs.own && membership.isVoter(node.member) {
            let answer: NodeAnswer
            do { answer = try await ask(.clusterKey, of: node, deadline: Self.keyLimit) } catch {
                log.debug("no cluster key from a voter", metadata: ["node": "\(node.name)", "error": "\(error)"])
                continue
            }
            guard let key = answer.key.flatMap({ Base32.bytes($0) }).flatMap({ ClusterKey($0) }) else { continue }
            try files.write(key)
            log.info("this node holds the cluster's key now", metadata: ["from": "\(node.name)"])
            return key
        }
        return nil
    }

    /// What this node knows of its own past.
    func series(_ query: MetricQuery) async throws -> [MetricSeries] {
        let own = logs.own
        return try await metrics.sharedSeries(query) { [state = logs.state] in
            try await state.read { try $0.node(own)?.name ?? own.raw }
        }
    }

    private var disk: NodeDisk {
        NodeDisk(own: logs.own, state: logs.state, runtime: logs.runtime, volumes: volumes, log: log)
    }

    private func knock(_ call: KnockCall) async throws -> KnockAnswer {
        guard let nonce = Hexadecimal.bytes(call.nonce), nonce.count == NonceListener.nonceBytes,
            let own = try await logs.state.read({ [own = logs.own] view in
                let port = try view.settings().underlayPort
                return try view.node(own).flatMap { IPv4Address($0.address) }.map {
                    OverlayEnd(address: $0, port: port)
                }
            })
        else { throw Problem(.badRequest, "a knock needs a nonce of \(NonceListener.nonceBytes) bytes") }
        async let closed = NonceListener.closed(call.ports.prefix(4), of: call.address, nonce: nonce)
        var answer = KnockAnswer(closed: [:], heard: [])
        do {
            answer.heard =
                try await networking.knock([call.address], from: own, nonce: nonce, within: Self.knockLimit)[
                    call.address] ?? []
        } catch { answer.fault = reason(for: error).message }
        answer.closed = await closed
        return answer
    }

    /// A volume nobody has used yet has no directory; asking for it makes one, so that its path is true.
    func facts(of call: VolumesCall) async throws -> [VolumeFacts] {
        var facts: [VolumeFacts] = []
        for key in call.keys {
            let path = try await volumes.ensure(key).path
            facts.append(
                VolumeFacts(
                    key: key, path: path, usedBytes: call.isMeasured ? try await volumes.usedBytes(key) : nil,
                    isMount: VolumeFacts.isMount(path)))
        }
        return facts
    }

    private func listFiles(_ key: ObjectKey, _ path: String) async throws -> VolumeFilesView {
        try await logs.state.read { [logs] in try $0.checkHome(of: key, is: logs.own) }
        return try await VolumeFolder(root: try await volumes.ensure(key).path, volume: key).list(path)
    }

    /// All files of a volume of this node.
    func openVolume(_ key: ObjectKey, _ purpose: FilePurpose) async throws -> any ContainerSession {
        switch purpose {
        case .read, .copy, .changes:
            return try await VolumeReading(node: logs.own, state: logs.state, runtime: logs.runtime, volumes: volumes)
                .open(key, purpose)
        case .write:
            let session = try await logs.runtime.openFiles(below: try await volumes.stage(key), .write)
            return VolumeReplacement(session) { [logs, volumes] in
                // Somebody may have started it meanwhile: a running container keeps the files it has.
                try await logs.state.read { try $0.checkUnused(key) }
                try await volumes.replaceByStaged(key)
            } discard: { [volumes] in
                // Else the next copy or the end of the volume does it.
                try? await volumes.discardStaged(key)
            }
        }
    }

    /// Those of volumes of this node.
    var backups: VolumeBackupWork {
        // It opens what is sealed, and seals nothing.
        let seal = ClusterSeal(own: logs.own, state: logs.state, files: files, calls: self, makesKey: false, log: log)
        return VolumeBackupWork(
            own: logs.own, state: logs.state, runtime: logs.runtime, volumes: volumes, calls: self,
            places: BackupPlaces(seal: seal), log: log)
    }

    /// Copies all files of a volume, wherever it is, into one of this node.
    func cloneVolume(_ source: ObjectKey, into target: ObjectKey) async throws -> any ContainerSession {
        let home = try await logs.state.read { view in try view.volume(source)?.node.flatMap { try view.node($0) } }
        guard let home else { throw Problem(.notFound, "volume `\(source)` is on no node of the cluster") }
        let stream = VolumeStream(own: logs.own, calls: self, runtime: logs.runtime)
        return VolumeWork { [logs, volumes] count in
            do {
                try await stream.copyAtRest(
                    source, from: home, into: { try await volumes.stage(target) }, count: count)
                // An app may use the new one already: a running container keeps the files it has.
                try await logs.state.read { try $0.checkUnused(target) }
                try await volumes.replaceByStaged(target)
                return nil
            } catch {
                // Else the end of the volume does it.
                try? await volumes.discardStaged(target)
                throw error
            }
        }
    }

    /// Of those volumes it asks for that are this node's.
    private func ownVolumes(_ call: VolumesCall) async throws -> [VolumeFacts] {
        let own = logs.own
        let ours = Set(
            try await logs.state.read { try $0.volumes() }.filter { $0.node == own && !$0.deleting }.map(\.key))
        return try await facts(of: VolumesCall(keys: call.keys.filter(ours.contains), isMeasured: call.isMeasured))
    }

    private func probe() async throws -> [PathDiagnosis] {
        let remotes = try await logs.state.read { [own = logs.own] in try $0.remoteNodes(of: own) }
        guard !remotes.isEmpty else { return [] }
        return try await networking.probe(remotes, within: Self.probeLimit)
    }

    private func logTargetDesk() throws(Problem) -> LogTargetDesk {
        guard let desk = logTargets.withLock({ $0 }) else {
            throw Problem(.busy, "this node is starting or stopping", hint: "try again in a moment")
        }
        return desk
    }

    // MARK: - Secrets that other nodes ask for

    private func webCertificate(of domain: String) async throws -> SecretBytes {
        let row = try await logs.state.read { try $0.webCertificates().first { $0.name == domain } }
        // What signs others, and the account's key, stay with those who vote.
        guard let row, row.source == .local || row.source == .acme else {
            throw Problem(.notFound, "there is no certificate of \(Validation.shown(domain))")
        }
        return try WebCertificates.open(row, domain, files)
    }

    /// To those who vote only.
    private func ownClusterKey(for member: MemberID) async throws -> String {
        let membership = try await logs.state.read { try $0.meta() }.configuration.membership
        guard membership.isVoter(member), let key = files.clusterKey() else {
            throw Problem(.forbidden, "member \(member) does not vote, or this node has no key")
        }
        return Base32.text(key.bytes)
    }

    private func logTargetSettings(_ name: String, for member: MemberID) async throws -> SecretBytes {
        let (rows, isHere) = try await logs.state.read { view in
            (
                try view.logTargets(),
                try view.nodes().contains { $0.member == member }
                    && !view.meta().configuration.membership.removed.contains(member)
            )
        }
        guard isHere else { throw Problem(.forbidden, "member \(member) does not belong to the cluster") }
        guard let row = rows.first(where: { $0.name == name }) else {
            throw Problem(.notFound, "there is no log target \(Validation.shown(name))")
        }
        return try LogTargetDesk.open(row, files)
    }

    // MARK: - What is asked of this node

    private func carryOut(_ call: NodeCall, for member: MemberID) async throws -> NodeAnswer {
        switch call {
        case .openLogs(let call):
            let lines = try await logs.read(LogSelection(call.key, call.filter), resume: call.resume)
            return NodeAnswer(session: try await logSessions.open(lines, for: member))
        case .selectLogs(let call):
            let lines = try await logs.read(call.selection, resume: call.resume)
            return NodeAnswer(session: try await logSessions.open(lines, for: member))
        case .nextLogs(let session):
            let page = try await logSessions.page(session, for: member)
            return NodeAnswer(lines: page.lines, isEnd: page.isEnd, isCurrent: page.isCurrent)
        case .nextLogText(let session):
            let page = try await logSessions.page(session, for: member)
            var answer = NodeAnswer(isEnd: page.isEnd, isCurrent: page.isCurrent)
            if page.isLong { answer.lines = page.lines } else { answer.text = AppLogLine.text(of: page.lines) }
            return answer
        case .closeLogs(let session):
            await logSessions.close(session, for: member)
            return NodeAnswer()
        case .copyLogs(let call):
            guard let sender = try await logs.state.read({ try $0.nodes() }).first(where: { $0.member == member })
            else { throw Problem(.forbidden, "member \(member) does not belong to the cluster") }
            return NodeAnswer(lacking: try await copies.take(call, from: sender.id))
        case .copiedLogs(let call):
            let (lines, until) = try await copies.read(call.selection, of: call.node, logs.state)
            return NodeAnswer(session: try await logSessions.open(lines, for: member), copiedUntil: until)
        case .addresses: return NodeAnswer(addresses: try await networking.addresses())
        case .knock(let call): return NodeAnswer(knock: try await knock(call))
        case .volumes(let call): return NodeAnswer(volumes: try await ownVolumes(call))
        case .obstacles: return NodeAnswer(obstacles: networkRepair.obstacles)
        case .lookups: return NodeAnswer(lookups: names.lookups())
        case .hiddenDevices:
            let reason = await (logs.runtime as? any DeviceFinding)?.hiddenDevices()
            return NodeAnswer(obstacles: reason.map { [$0] })
        case .webState: return NodeAnswer(web: webObstacles.all)
        case .webCertificate(let domain): return NodeAnswer(secret: try await webCertificate(of: domain))
        case .probe:
            async let trial = networking.tryTraffic(within: Self.trialLimit)
            return NodeAnswer(paths: try await probe(), obstacles: networkRepair.obstacles, trial: try await trial)
        case .portsInUse(let ports): return NodeAnswer(ports: await networking.portsInUse(ports))
        case .image(let reference): return NodeAnswer(image: try await logs.runtime.held(image: reference))
        case .signal(let call):
            return NodeAnswer(isSignalled: try await logs.runtime.signal(call.container, call.name))
        case .pulls: return NodeAnswer(pulls: await logs.runtime.pulls())
        case .login(let call):
            return try await LoginResponder(state: logs.state, files: files).answer(call, for: member)
        case .openSession(let spec):
            let session: any ContainerSession
            do { session = try await logs.runtime.open(spec) } catch {
                throw Problem(classifying: error, absent: .notFound)
            }
            return NodeAnswer(session: try await sessions.add(session, for: member))
        case .openVolume(let key, let purpose):
            return NodeAnswer(session: try await sessions.add(try await openVolume(key, purpose), for: member))
        case .openWeights(let file, let key, let offset):
            let session = try await WeightsReading(node: logs.own, state: logs.state, volumes: volumes, desk: weights)
                .open(file, of: key, at: offset)
            return NodeAnswer(session: try await sessions.add(session, for: member))
        case .listFiles(let key, let path): return NodeAnswer(files: try await listFiles(key, path))
        case .cloneVolume(let source, let target):
            return NodeAnswer(session: try await sessions.add(try await cloneVolume(source, into: target), for: member))
        case .backups(let call):
            switch try await backups.carryOut(call) {
            case .session(let session): return NodeAnswer(session: try await sessions.add(session, for: member))
            case .seen(let seen): return NodeAnswer(backups: seen)
            case .done: return NodeAnswer()
            }
        case .session(let number, let order):
            try await sessions.carryOut(order, number, for: member)
            return NodeAnswer()
        case .secret(let call):
            return try await SecretResponder(state: logs.state, files: files).answer(call, for: member)
        case .clusterKey: return NodeAnswer(key: try await ownClusterKey(for: member))
        case .usage(let tasks):
            return NodeAnswer(usage: try await logs.runtime.usage(of: tasks, over: Self.usageInterval))
        case .processes(let task): return NodeAnswer(processes: try await logs.runtime.processes(of: task))
        case .connected(let addresses):
            return NodeAnswer(connected: try await networking.connected(among: addresses))
        case .forwarded(let routes):
            let traffic: [WebTraffic] = await networking.webTraffic()
            let counts: [ForwardedCount] = traffic.filter { routes.contains($0.address) }.map {
                ForwardedCount(address: $0.address, goal: $0.source.goal, requests: $0.forwarded)
            }
            return NodeAnswer(forwarded: counts)
        case .disk: return NodeAnswer(disk: try await disk.view())
        case .leftovers(let withVolumes):
            return NodeAnswer(leftovers: try await disk.leftovers(withVolumes: withVolumes))
        case .removeImages(let names): return NodeAnswer(leftovers: try await disk.remove(images: names))
        case .metrics(let query): return NodeAnswer(metrics: try await series(query))
        case .logTargetSettings(let name):
            return NodeAnswer(secret: try await logTargetSettings(name, for: member))
        case .logProgress: return NodeAnswer(logProgress: try logTargetDesk().progress.all(now: Clock.now()))
        case .jobProgress: return NodeAnswer(jobProgress: try await jobProgress.look())
        case .tryLogTarget(let name): return NodeAnswer(logTrial: try await logTargetDesk().greet(name))
        case .weights(let call):
            return try await WeightsResponder(own: logs.own, state: logs.state, files: files, desk: weights)
                .answer(call, for: member)
        }
    }
}
