// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model
internal import ModelWeights
internal import Orchestrator
internal import Store

/// What hubs of models have, and where it fits.
extension NodeBackend {
    private static let recallLimit = Duration.seconds(2)

    /// What the hub says, or said last while it is silent.
    package func searchModels(_ request: HubSearchRequest) async throws -> HubSearchView {
        let hub = try hubReader(of: request.endpoint, request.token)
        let found = try await asking { try await hub.find(hub.question(request.query), takesOld: true) }
        let items = (found.answer.found ?? []).prefix(min(max(request.limit ?? 20, 1), HubClient.foundMax))
        return HubSearchView(items: Array(items), index: appliedIndex, answeredAt: found.answeredAt)
    }

    /// Asks it once more, so that the answers of this node are new.
    package func refreshHub(_ request: HubRefreshRequest) async throws -> [HubRefreshView] {
        try await hubReader(of: request.endpoint, request.token).refresh(request.models)
    }

    package func hubModel(_ request: HubModelRequest) async throws -> HubModelView {
        let found = try await findModel(
            request.model, request.revision, request.endpoint, request.token, include: request.include,
            exclude: request.exclude, takesOld: true)
        let size = found.files.reduce(0) { $0 + $1.sizeBytes }
        let memory = WeightsMemory.estimate(found.files)
        var nodes = try await weightsRooms()
        for place in nodes.indices {
            let node = nodes[place]
            let room = WeightsPlan.Room(
                node: NodeID(""), name: node.node, freeBytes: max(0, node.freeBytes - (node.comingBytes ?? 0)),
                totalBytes: node.totalBytes)
            nodes[place].hasRoom = room.takes(size)
            if let memory, let there = node.gpuMemoryBytes { nodes[place].hasGpuMemory = memory <= there }
        }
        return HubModelView(
            model: found.model.model, revision: request.revision ?? HubModelName.standardRevision,
            commit: found.model.commit, isGated: found.model.isGated, license: found.model.license, sizeBytes: size,
            files: found.files, gpuMemoryBytes: memory, nodes: nodes, answeredAt: found.answeredAt)
    }

    /// A model with those of its files that are wanted.
    struct FoundModel: Sendable {
        var model: HubModel
        var files: [WeightsFile]
        /// Nil where the hub has just said it.
        var answeredAt: Timestamp?
    }

    func findModel(
        _ id: String, _ revision: String?, _ endpoint: String?, _ token: Secret?, include: [String]?,
        exclude: [String]?, takesOld: Bool
    ) async throws -> FoundModel {
        try HubModelName.check(id)
        let revision = revision ?? HubModelName.standardRevision
        try HubModelName.check(revision: revision)
        let hub = try hubReader(of: endpoint, token)
        let selection = try FileSelection(include: include ?? [], exclude: exclude ?? [])
        let found = try await asking { try await hub.find(hub.question(id, revision: revision), takesOld: takesOld) }
        guard let model = found.answer.model else {
            throw Problem(.internal, "no cached information about model `\(id)`")
        }
        return FoundModel(
            model: model, files: try WeightsPlan.select(model.files, selection), answeredAt: found.answeredAt)
    }

    private func asking<Value: Sendable>(_ body: () async throws -> Value) async throws -> Value {
        do { return try await body() } catch let fault as HubFault { throw fault.problem }
    }

    private func hubReader(of endpoint: String?, _ token: Secret?) throws(Problem) -> HubReader {
        HubReader(
            hub: try HubAddress(endpoint ?? HubAddress.standard), token: token, client: .shared,
            catalogue: HubCatalogue(beside: state),
            others: { [calls, log] question in
                var kept: [HubCatalogue.Answer] = []
                do {
                    let answers = try await calls.askOthers(
                        ModelCall.weights(.recall(question)), deadline: Self.recallLimit)
                    for (_, result) in answers {
                        if case .success(let answer) = result, let found = answer.weights?.kept { kept.append(found) }
                    }
                } catch {
                    log.debug("cannot get cached hub responses from other nodes", metadata: ["error": "\(error)"])
                }
                return kept
            }, log: log)
    }
}
