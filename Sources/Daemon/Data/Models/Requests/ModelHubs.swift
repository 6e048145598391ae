// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Model
internal import Orchestrator
internal import Secrets
internal import Store

/// What hubs of models have, and where it fits.
package struct ModelHubs: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    private static let recallLimit = Duration.seconds(2)

    package func hubModel(_ request: HubModelRequest) async throws -> HubModelView {
        let found = try await findModel(
            request.model, request.revision, at: try await hubReader(of: request.endpoint, request.token),
            include: request.include, exclude: request.exclude, takesOld: true)
        let size = found.files.reduce(0) { $0 + $1.sizeBytes }
        let memory = WeightsMemory.estimate(found.files)
        var nodes = try await InstalledModels(backend).weightsRooms()
        for place in nodes.indices {
            let node = nodes[place]
            let room = WeightsPlan.Room(
                node: NodeID(""), name: node.node, freeBytes: max(0, node.freeBytes - (node.comingBytes ?? 0)),
                totalBytes: node.totalBytes)
            nodes[place].hasRoom = room.takes(size)
            if let memory, let there = node.gpuMemoryBytes { nodes[place].hasGpuMemory = memory <= there }
        }
        var view: HubModelView = HubModelView(
            model: found.model.model, revision: request.revision ?? HubModelName.standardRevision,
            commit: found.model.commit, isGated: found.model.isGated, license: found.model.license, sizeBytes: size,
            files: found.files, gpuMemoryBytes: memory, nodes: nodes, answeredAt: found.answeredAt)
        let plan: RuntimePlan = RuntimePlan(
            found.model.traits, files: found.files, name: HubModelName.short(request.model))
        view.proposal = plan.proposal(on: try await backend.state.read { try InstalledModels.candidates(nil, in: $0) })
        return view
    }

    /// A model with those of its files that are wanted.
    struct FoundModel: Sendable {
        var model: HubModel
        var files: [WeightsFile]
        /// Nil where the hub has just said it.
        var answeredAt: Timestamp?
    }

    func findModel(
        _ id: String, _ revision: String?, at hub: HubReader, include: [String]?, exclude: [String]?, takesOld: Bool
    ) async throws -> FoundModel {
        try HubModelName.check(id)
        let revision = revision ?? HubModelName.standardRevision
        try HubModelName.check(revision: revision)
        let selection = try FileSelection(include: include ?? [], exclude: exclude ?? [])
        let found = try await asking { try await hub.find(hub.question(id, revision: revision), takesOld: takesOld) }
        guard let model = found.answer.model else {
            throw Problem(.internal, "no cached information about model `\(id)`")
        }
        // Sums of such sizes would overflow.
        if let file = model.files.first(where: { $0.sizeBytes > 1 << 46 }) {
            throw Problem(.conflict, "the hub reports an impossible size for the file \(Validation.shown(file.path))")
        }
        // Negative sizes would hide others, or overflow the sum. The selection rejects them.
        let totalMax: Int64 = 1 << 48
        var total: Int64 = 0
        for file in model.files where file.sizeBytes > 0 { total = min(total + file.sizeBytes, totalMax) }
        guard total < totalMax else {
            throw Problem(.conflict, "the hub reports an impossible size for model `\(id)`")
        }
        return FoundModel(
            model: model, files: try WeightsPlan.select(model.files, selection), answeredAt: found.answeredAt)
    }

    func asking<Value: Sendable>(_ body: () async throws -> Value) async throws -> Value {
        do { return try await body() } catch let fault as HubFault { throw fault.problem }
    }

    /// Fills in the hub and the token from the settings. The stored token goes only to the hub that it was stored for.
    func hubReader(of endpoint: String?, _ token: Secret?) async throws -> HubReader {
        let stored: StoredHub? = try await storedHub()
        let hub: HubAddress = try HubAddress(endpoint ?? stored?.value.endpoint ?? HubAddress.standard)
        var token: Secret? = token
        if token == nil, hub.description == stored?.value.endpoint, let sealed = stored?.sealed {
            token = try await backend.seal.hubToken(sealed)
        }
        return HubReader(
            hub: hub, token: token, client: .shared,
            catalogue: HubCatalogue(beside: backend.state),
            others: { [backend] question in
                var kept: [HubCatalogue.Answer] = []
                do {
                    let answers = try await backend.calls.askOthers(
                        ModelCall.weights(.recall(question)), deadline: Self.recallLimit)
                    for (_, result) in answers {
                        if case .success(let answer) = result, let found = answer.weights?.kept { kept.append(found) }
                    }
                } catch {
                    backend.log.debug(
                        "cannot get cached hub responses from other nodes", metadata: ["error": "\(error)"])
                }
                return kept
            }, log: backend.log)
    }
}
