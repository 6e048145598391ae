// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import Idioms
package import Logging
package import Model
internal import Orchestrator
package import Replication
package import Secrets
internal import Sessions
package import Store
internal import VolumeData

/// Fills the volumes of this node with the files of models, from their hub or from another node, and checks them when asked.
package struct WeightsKeeper: NodeLoop {
    private static let deadline = Duration.seconds(10)
    /// Models at the same time. A namespace that downloads none does not wait for the hubs of others.
    private static let limit: SharedLimit = SharedLimit(unreserved: 2, total: 16)
    /// For a minute: the nodes that hold the cluster's key may be starting.
    private static let tokenTries = 12
    private static let tokenPause = Duration.seconds(5)
    /// Of a copy that breaks off, as the other node may start again.
    private static let copiesMax = 5
    private static let copyPause: Duration = Period.seconds(10)

    package let node: NodeID
    package let core: CoreOwner
    package let state: StateMachine
    package let seal: ClusterSeal
    package let calls: NodeCalls
    package let volumes: any VolumeDriver
    let desk: WeightsDesk
    package let log: Logger
    private var fills: [ObjectKey: WeightsWork] = [:]
    private var checks: [ObjectKey: WeightsWork] = [:]

    package init(
        node: NodeID, core: CoreOwner, state: StateMachine, seal: ClusterSeal, calls: NodeCalls,
        volumes: any VolumeDriver, desk: WeightsDesk, log: Logger
    ) {
        self.node = node
        self.core = core
        self.state = state
        self.seal = seal
        self.calls = calls
        self.volumes = volumes
        self.desk = desk
        self.log = log
    }

    package var pace: Pace { .state(every: .seconds(1), core.proposals) }

    package func report(_ error: any Error) {
        log.debug("cannot continue model downloads", metadata: ["reason": "\(failureText(error))"])
    }

    package func finish() async {
        for work in fills.values { await work.end() }
        for work in checks.values { await work.end() }
    }

    package mutating func round() async throws -> Wake {
        let (mine, resting) = try await state.read { [node] view in
            let all = try view.weightsVolumes()
            let rows = all.filter { $0.node == node }
            // While one is copied to another node, nothing is written that would stay behind.
            let moving = rows.isEmpty ? [] : try view.volumeMoves().filter { !$0.phase.isOver }.flatMap(\.keys)
            let copying = rows.filter { $0.phase == .copying }
            let nodes = copying.isEmpty ? [] : try view.nodes()
            // The node that has the files is away: others are not to wait for it.
            let resting = copying.filter { row in
                let others = all.filter { $0.key.namespace == row.key.namespace && $0.weights == row.weights }
                return WeightsPlan.source(for: row, among: others, nodes) == .later
            }
            return (rows.filter { !moving.contains($0.key) }, resting)
        }
        try await check(mine)
        let wanted = mine.filter { !$0.phase.isOver && $0.phase != .waiting }
        for (key, work) in fills where !wanted.contains(work.row) {
            // The volume may be deleted next: nothing may be written any more.
            await work.end()
            fills[key] = nil
            desk.end(key)
        }
        for row in wanted {
            if let work = fills[row.key] {
                guard let outcome = work.outcome else { continue }
                if case .failure(let error) = outcome, error is CancellationError {
                    // Nothing is wrong with it: it begins again.
                    fills[row.key] = nil
                } else {
                    try await tell(outcome, of: row)
                }
            } else if Self.limit.allowsAnother(for: row.key.namespace, among: fills.keys.map(\.namespace)),
                !resting.contains(row)
            {
                fills[row.key] = begin(row)
            }
        }
        return mine.isEmpty && checks.isEmpty ? .onWrite : .onTimer
    }

    private func begin(_ row: WeightsVolumeRow) -> WeightsWork {
        desk.begin(row.key)
        return WeightsWork(for: row) { [self] in
            try await HTTPClient.$share.withValue(row.key.namespace) {
                if row.phase == .fetching { try await fetch(row) } else { try await copy(row) }
            }
        }
    }

    private func tell(_ outcome: Result<Void, any Error>, of row: WeightsVolumeRow) async throws {
        switch outcome {
        case .success: try await record(row, .ready, nil)
        case .failure(let error):
            let reason = Self.reason(of: error)
            try await record(row, .failed, reason)
            log.warning(
                "cannot install model files into a volume",
                metadata: ["volume": "\(row.key)", "reason": "\(reason.message)"])
        }
    }

    private func record(_ row: WeightsVolumeRow, _ phase: WeightsVolumeView.Phase, _ reason: Reason?) async throws {
        let change = ChangeWeights(
            weights: row.key.sibling(row.weights),
            action: .record(volume: row.key.name, version: row.version, phase: phase, reason: reason))
        try await core.propose(.changeWeights(change), as: .duty("model downloads"), deadline: Self.deadline)
    }

    package static func reason(of error: any Error) -> Reason {
        if let problem = error as? Problem, problem.code == .noSpace {
            return Reason(.noSpace, problem.detail, advice: problem.advice)
        }
        return VolumeCopy.fault(error)
    }

    // MARK: - Filling

    /// - Throws: `notFound` when it was deleted meanwhile.
    private func facts(of row: WeightsVolumeRow) async throws -> (WeightsRow, [NodeRow], own: String) {
        let (weights, nodes) = try await state.read { view in
            (try view.weights(row.key.sibling(row.weights)), try view.nodes())
        }
        guard let weights, weights.version == row.version, weights.volumes.contains(where: { $0.node == node }) else {
            throw Problem(.notFound, "model `\(row.weights)` was deleted")
        }
        return (weights, nodes, nodes.first { $0.id == node }?.name ?? node.raw)
    }

    /// Its directory, made when there is none.
    private func path(of row: WeightsVolumeRow) async throws -> String {
        let path = try await volumes.ensure(row.key).path
        // This node deletes nothing before its state says so: what is wanted now was not deleted in between.
        do { _ = try await facts(of: row) } catch {
            let isGone = try await state.read { try $0.volume(row.key) == nil }
            if isGone { try await volumes.delete(row.key) }
            throw error
        }
        return path
    }

    private func fetch(_ row: WeightsVolumeRow) async throws {
        let (weights, _, own) = try await facts(of: row)
        try await fill(row, weights, on: own, token: try await token(for: weights.key), asksHub: true)
    }

    private func fill(
        _ row: WeightsVolumeRow, _ weights: WeightsRow, on own: String, token: Secret?, asksHub: Bool
    ) async throws {
        let folder = WeightsFolder(path: try await path(of: row))
        // Nothing of an image is copied into it.
        try await volumes.markSeeded(row.key)
        let copies = try await copies(of: weights.files, for: row, asksHub: asksHub)
        let sharing = WeightsSharing(desk: desk) { [self] file in
            try await self.copies(of: [file], for: row, asksHub: true, comingFrom: weights.source.endpoint)[file.path]
                ?? []
        }
        var fetch = WeightsFetch(
            source: weights.source, token: token, hub: .shared, folder: folder, node: own,
            count: { [desk] bytes, isNew in desk.add(bytes, to: row.key, isNew: isNew) },
            copies: copies, asksHub: asksHub,
            sharing: asksHub ? sharing : nil,
            coming: { [desk] bytes in desk.coming(bytes, to: row.key) })
        fetch.waiting = { [desk] reason, time in desk.wait(for: time, with: row.key, because: reason) }
        try await fetch.run(weights.files)
    }

    /// - Parameters:
    ///   - asksHub: only it can say whether somebody may have the files of another namespace.
    ///   - hub: adds the volumes that are downloading from it. Another hub could promise the same digest and never deliver.
    private func copies(
        of files: [WeightsFile], for row: WeightsVolumeRow, asksHub: Bool,
        comingFrom hub: String? = nil
    ) async throws -> [String: [WeightsCopy]] {
        let found = try await state.read { view in
            var models: [WeightsRow] = try view.weights()
            for index in models.indices where models[index].source.endpoint != hub {
                models[index].volumes.removeAll { $0.phase != .ready }
            }
            return WeightsPlan.copies(of: files, for: row, among: models, try view.nodes(), in: [.ready, .fetching])
        }
        return found.mapValues { copies in
            copies.filter { asksHub || $0.volume.namespace == row.key.namespace }.map { copy in
                WeightsCopy(
                    place: "volume `\(copy.volume)` on node `\(copy.node.name)`",
                    isForeign: copy.volume.namespace != row.key.namespace,
                    open: { [self] offset in try await open(copy, at: offset) })
            }
        }
    }

    private func open(_ copy: WeightsPlan.Copy, at offset: Int64) async throws -> any ContainerSession {
        guard copy.node.id == node else {
            return try await RemoteSession(
                ModelCall.openWeights(copy.file, of: copy.volume, at: offset), on: copy.node, calls)
        }
        return try await WeightsReading(node: node, state: state, volumes: volumes)
            .open(copy.file, of: copy.volume, at: offset)
    }

    private func token(for weights: ObjectKey) async throws -> Secret? {
        guard let sealed = try await state.read({ try $0.sealedHubToken(of: weights) }) else { return nil }
        var fault = ClusterSeal.Fault(faults: [])
        for _ in 0..<Self.tokenTries {
            do {
                let bytes = try await seal.open(ModelCall.weights(.token(weights)), result: { $0.secret }) {
                    try WeightsResponder.open(sealed, seal.files)
                }
                return Secret(String(utf8: bytes.bytes))
            } catch let found as ClusterSeal.Fault { fault = found }
            try await Task.sleep(for: Self.tokenPause)
        }
        throw Problem(
            .busy, "no node can decrypt the hub token\(fault.text)",
            hint: "install the model again when the voters are reachable")
    }

    /// From the other volumes of the model.
    /// - Throws: `CancellationError` while the nodes that have the files are away.
    private func copy(_ row: WeightsVolumeRow) async throws {
        for last in 1...Self.copiesMax {
            let (weights, nodes, own) = try await facts(of: row)
            switch WeightsPlan.source(for: row, among: weights.volumes, nodes) {
            case .volume: break
            case .later: throw CancellationError()
            case .nowhere:
                throw Problem(
                    .conflict, "no other volume still has the files of model `\(weights.key)`",
                    hint: "install the model again")
            }
            do { return try await fill(row, weights, on: own, token: nil, asksHub: false) } catch {
                guard last < Self.copiesMax, Self.mayPass(error) else { throw error }
                log.info(
                    "model copy interrupted; will retry",
                    metadata: ["volume": "\(row.key)", "reason": "\(Self.reason(of: error).message)"])
                try await Task.sleep(for: Self.copyPause)
                desk.begin(row.key)
            }
        }
    }

    private static func mayPass(_ error: any Error) -> Bool {
        !(error is CancellationError || error is DamagedCopy) && (error as? Problem)?.code != .noSpace
    }

    // MARK: - Checking

    private mutating func check(_ mine: [WeightsVolumeRow]) async throws {
        let ready = mine.filter { $0.phase == .ready }
        desk.keep(only: Set(mine.map(\.key)))
        for (key, work) in checks where work.outcome != nil || !ready.contains(where: { $0.key == key }) {
            await work.end()
            checks[key] = nil
        }
        for key in desk.takeWanted() {
            guard let row = ready.first(where: { $0.key == key }), checks[key] == nil else {
                desk.end(check: key, reason: Reason(.stopped, "the volume no longer exists"))
                continue
            }
            checks[key] = WeightsWork(for: row) { [self] in await check(row) }
        }
    }

    private func check(_ row: WeightsVolumeRow) async {
        do {
            let (weights, _, _) = try await facts(of: row)
            let folder = WeightsFolder(path: try await path(of: row))
            var damaged: [String] = []
            for file in weights.files {
                let isWhole = try await folder.isWhole(file) { desk.checked($0, of: row.key) }
                if !isWhole { damaged.append(file.path) }
            }
            // Whoever reads of damage may install the model again at once: the state knows it first.
            defer { desk.end(check: row.key, damaged: damaged) }
            if !damaged.isEmpty {
                let names = damaged.prefix(3).quotedList
                // Installed once more, only these are fetched.
                let install: FixAction = FixAction(
                    .modelInstall, [weights.source.model], namespace: row.key.namespace,
                    options: [("name", row.weights)])
                try await record(
                    row, .failed,
                    Reason(
                        .digestMismatch,
                        "\(damaged.count) of \(plural(weights.files.count, "file")) "
                            + "\(damaged.count == 1 ? "is" : "are") corrupt or missing: \(names)",
                        advice: "\(install)"))
            }
        } catch {
            let reason = Self.reason(of: error)
            log.info("model verification stopped", metadata: ["volume": "\(row.key)", "reason": "\(reason.message)"])
            desk.end(check: row.key, reason: reason)
        }
    }
}
