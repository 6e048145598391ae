// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import Images
package import Model
internal import Orchestrator
internal import Replication
internal import Store

/// Models that are installed: their wish in the state, their files in volumes. `WeightsKeeper` brings them there.
package struct InstalledModels: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    static let weightsLimit = Duration.seconds(3)
    /// For volumes that are deleted with a model.
    private static let removalLimit = Duration.seconds(30)

    package func weights(namespace: String?) async throws -> ItemList<WeightsView> {
        let (rows, index) = try await backend.state.read {
            (try $0.weights(namespace: namespace), try $0.meta().appliedIndex)
        }
        var views = try await weightsViews(rows)
        for place in views.indices { views[place].files = nil }
        return ItemList(items: views, index: index)
    }

    package func weights(_ key: ObjectKey) async throws -> WeightsView {
        guard let row = try await backend.state.read({ try $0.weights(key) }),
            var view = try await weightsViews([row], asking: { _ in true }).first
        else { throw Self.noModel(key) }
        view.proposal = try await backend.state.read { try Self.proposal(for: row, in: $0) }
        return view
    }

    private static func noModel(_ key: ObjectKey) -> Problem {
        Problem(.notFound, "no model `\(key)`", hint: "run `hivemind model ls\(key.namespaceFlag)` to list the models")
    }

    /// As the state has it, without how far its nodes are.
    package func storedWeights(_ key: ObjectKey) async throws -> WeightsView? {
        guard let row = try await backend.state.read({ try $0.weights(key) }) else { return nil }
        return try await weightsViews([row], asking: { _ in false }).first
    }

    /// - Parameter asking: of which volumes nodes are asked what they do; those that have all files may be checking them.
    func weightsViews(
        _ rows: [WeightsRow], asking: @Sendable (WeightsVolumeRow) -> Bool = { !$0.phase.isOver }
    ) async throws -> [WeightsView] {
        guard !rows.isEmpty else { return [] }
        let (nodes, volumes, needs) = try await backend.state.read { view in
            (try view.nodes(), try view.volumes(), try Needs(in: view))
        }
        let now: Timestamp = Clock.now()
        let uses: [ObjectKey: Timestamp] = try await backend.state.read {
            try WeightsUse.times(of: rows, in: $0, now: now)
        }
        let users = Dictionary(keepingFirst: volumes.map { ($0.key, $0.users) })
        let busy = rows.flatMap(\.volumes).filter(asking).compactMap(\.node)
        var work: [ObjectKey: WeightsWorkView] = [:]
        for (_, answer) in await weightsAnswers(of: nodes.filter { busy.contains($0.id) }) {
            for item in answer.work { work[item.volume] = item }
        }
        return rows.map { row in
            let volumes = row.volumes.map { volume in
                let there = volume.phase == .ready ? row.sizeBytes : nil
                var reason: Reason? = volume.reason ?? work[volume.key]?.delay
                if !volume.phase.isOver, work[volume.key] == nil,
                    let node = nodes.first(where: { $0.id == volume.node }), node.liveness == .down
                {
                    reason = Reason(
                        .nodeDown, "node `\(node.name)` is down; the download resumes when it is back",
                        hint:
                            "start the node, or run `hivemind model cancel \(row.key.argument)` and install the model "
                            + "on another node")
                }
                if volume.phase == .failed, reason?.code == .registryUnreachable {
                    let job: String = InstallationJob.id(of: row.key.name)
                    let retry: FixAction = FixAction(.jobRetry, [job], namespace: row.key.namespace)
                    let hints: [Hint?] = [reason?.advice, "`\(retry)` resumes the download"]
                    reason?.advice = Hint.joined(hints)
                }
                return WeightsVolumeView(
                    volume: volume.key.name,
                    node: volume.node.map { id in nodes.first { $0.id == id }?.name ?? id.raw } ?? "",
                    phase: volume.phase, reason: reason,
                    usedBy: users[volume.key] ?? [],
                    isNeeded: needs.contains(volume: volume.key),
                    receivedBytes: there ?? work[volume.key]?.receivedBytes,
                    bytesPerSecond: volume.phase.isOver ? nil : work[volume.key]?.bytesPerSecond,
                    check: work[volume.key]?.check)
            }
            var view: WeightsView = WeightsView(
                name: row.key.name, namespace: row.key.namespace, model: row.source.model,
                endpoint: row.source.endpoint, revision: row.source.revision, commit: row.source.commit,
                sizeBytes: row.sizeBytes, fileCount: row.files.count, files: row.files, volumes: volumes,
                createdAt: row.createdAt)
            view.lastUsedAt = uses[row.key]
            return view
        }
    }

    /// Who keeps silent is left out.
    private func weightsAnswers(of nodes: [NodeRow]) async -> [(node: NodeRow, answer: WeightsAnswer)] {
        let asked: [NodeRow] = nodes.filter { $0.liveness != .down || $0.id == backend.identity.id }
        let call: ModelCall = .weights(.look)
        var answers: [(node: NodeRow, answer: WeightsAnswer)] = []
        for (node, answer) in await backend.calls.answers(to: call, of: asked, deadline: Self.weightsLimit) {
            do { if let weights = try answer.get().weights { answers.append((node, weights)) } } catch {
                backend.log.info(
                    "cannot get model status from a node",
                    metadata: ["node": "\(node.name)", "reason": "\(failureText(error))"])
            }
        }
        return answers.sorted(on: \.node.name)
    }

    // MARK: - Room

    /// Of all nodes that answer.
    package func weightsRooms() async throws -> [WeightsRoomView] {
        let (nodes, rows, volumes, devices) = try await backend.state.read { view in
            (try view.nodes(), try view.weights(), try view.volumes(), try view.devices())
        }
        let unused = Set(volumes.filter(\.users.isEmpty).map(\.key))
        return await weightsAnswers(of: nodes).compactMap { node, answer in
            guard let free = answer.freeBytes, let total = answer.totalBytes else { return nil }
            var view = WeightsRoomView(
                node: node.name, volumes: 0, sizeBytes: 0, unusedBytes: 0, freeBytes: free, totalBytes: total,
                comingBytes: WeightsPlan.comingBytes(to: node.id, among: rows, left: answer.left))
            let cards = (devices[node.id] ?? []).filter(\.isGPU)
            if !cards.isEmpty {
                view.gpuCount = cards.count
                let memories = cards.compactMap(\.memoryBytes)
                if memories.count == cards.count { view.gpuMemoryBytes = memories.reduce(0, +) }
            }
            for row in rows {
                for volume in row.volumes where volume.node == node.id && volume.phase == .ready {
                    view.volumes += 1
                    view.sizeBytes += row.sizeBytes
                    if unused.contains(volume.key) { view.unusedBytes += row.sizeBytes }
                }
            }
            return view
        }
    }

    // MARK: - Changes

    /// Makes their volumes, which their nodes fill; nothing changes when they are there.
    package func installWeights(
        _ request: InstallWeightsRequest, namespace: String
    ) async throws -> Written<WeightsView> {
        let key = ObjectKey(namespace: namespace, name: request.name ?? HubModelName.short(request.model))
        try HubModelName.check(name: key.name)
        try await backend.catchUp()
        let hubs = ModelHubs(backend)
        let hub: HubReader = try await hubs.hubReader(of: request.endpoint, request.token)
        let found = try await hubs.findModel(
            request.model, request.revision, at: hub, include: request.include, exclude: request.exclude,
            takesOld: false)
        let (model, files) = (found.model, found.files)
        let endpoint: HubAddress = hub.hub
        let size = files.reduce(0) { $0 + $1.sizeBytes }
        let places = try await places(of: key, request.nodes ?? [], for: size)
        let source = WeightsSource(
            model: model.model, endpoint: endpoint.description,
            revision: request.revision ?? HubModelName.standardRevision, commit: model.commit)
        try await backend.admitInstallation(of: source, license: model.license, sizeBytes: size, in: namespace)
        try await keep(model.traits, of: source)
        let token = hub.token.flatMap { endpoint.takesToken ? $0 : nil }
        var sealed: String?
        if let token { sealed = try await backend.seal.seal(token) }
        let (index, effect) = try await backend.write(
            .putWeights(PutWeights(weights: key, source: source, files: files, places: places, sealedToken: sealed)))
        return Written(value: try await weights(key), created: effect == .created, index: index)
    }

    /// Where the volumes are, or are to be.
    /// - Throws: `noSpace` before anything is made.
    private func places(of key: ObjectKey, _ names: [String], for size: Int64) async throws -> [PutWeights.Place] {
        var wanted: [NodeRow] = []
        for name in names {
            let node = try await backend.nodeRow(name)
            guard !wanted.contains(where: { $0.id == node.id }) else {
                throw Problem(
                    .badRequest, "node `\(node.name)` is specified twice",
                    hint: "specify each node once: a model has one volume per node")
            }
            wanted.append(node)
        }
        if let known = try await backend.state.read({ try $0.weights(key) }) {
            let homes = known.volumes.compactMap(\.node)
            guard wanted.isEmpty || Set(wanted.map(\.id)) == Set(homes) else {
                throw Problem(
                    .conflict, "model `\(key)` is already installed on other nodes",
                    hint: "choose another name with --name, or inspect the model: hivemind model info \(key.argument)")
            }
            return known.volumes.compactMap { volume in
                volume.node.map { PutWeights.Place(volume: volume.key.name, node: $0) }
            }
        }
        let asked = wanted.isEmpty ? try await backend.nodeRows() : wanted
        for node in wanted where node.liveness != .ready || node.availability != .active {
            throw Problem(
                .conflict, "node `\(node.name)` is not responding or does not accept tasks",
                hint: "hivemind why node \(node.name)")
        }
        let models = try await backend.state.read { try $0.weights() }
        let rooms = await weightsAnswers(of: asked.filter { $0.liveness == .ready && $0.availability == .active })
            .compactMap { node, answer -> WeightsPlan.Room? in
                guard let free = answer.freeBytes, let total = answer.totalBytes else { return nil }
                let coming = WeightsPlan.comingBytes(to: node.id, among: models, left: answer.left)
                return WeightsPlan.Room(
                    node: node.id, name: node.name, freeBytes: max(0, free - coming), totalBytes: total)
            }
        guard !wanted.isEmpty else {
            let best = try WeightsPlan.choose(rooms, for: size)
            return [PutWeights.Place(volume: HubModelName.volumes(of: key.name, count: 1)[0], node: best.node)]
        }
        for room in rooms { if let problem = room.refusal(of: size) { throw problem } }
        return zip(HubModelName.volumes(of: key.name, count: wanted.count), wanted).map {
            PutWeights.Place(volume: $0, node: $1.id)
        }
    }

    /// With their volumes.
    /// - Parameter unfinished: only if not all of them are there.
    package func removeWeights(_ key: ObjectKey, unfinished: Bool) async throws -> UInt64 {
        try await backend.catchUp()
        let volumes = try await backend.state.read { try $0.weightsVolumes(of: key) }.map(\.key)
        let index = try await backend.write(
            .changeWeights(ChangeWeights(weights: key, action: .remove(unfinished: unfinished)))
        ).index
        // Names are free again once the data is gone.
        let deadline = ContinuousClock.now + Self.removalLimit
        while ContinuousClock.now < deadline {
            if try await backend.state.read({ view in try volumes.allSatisfy { try view.volume($0) == nil } }) {
                return index
            }
            try await Task.sleep(for: .milliseconds(20))
        }
        throw Problem(
            .timeout, "the files of model `\(key)` are still being deleted",
            hint: "the nodes keep retrying; check their logs")
    }

    /// Begins on every node that has them.
    package func verifyWeights(_ key: ObjectKey) async throws -> WeightsView {
        let (row, nodes) = try await backend.state.read { (try $0.weights(key), try $0.nodes()) }
        guard let row else { throw Self.noModel(key) }
        let ready = row.volumes.filter { $0.phase == .ready }
        guard !ready.isEmpty else {
            throw Problem(
                .conflict, "model `\(key)` is not fully installed yet",
                hint: "run `hivemind model info \(key.argument)` to see the progress"
            )
        }
        for volume in ready {
            guard let node = nodes.first(where: { $0.id == volume.node }) else { continue }
            do {
                _ = try await backend.calls.ask(
                    ModelCall.weights(.check(volume.key)), ofAny: node, deadline: Self.weightsLimit)
            } catch let problem as Problem { throw problem } catch {
                throw Problem(
                    .conflict,
                    "node `\(node.name)`, which has volume `\(volume.key)`, is not responding: \(failureText(error))",
                    hint: "hivemind why node \(node.name)")
            }
        }
        return try await weights(key)
    }
}
