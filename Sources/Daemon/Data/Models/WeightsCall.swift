// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Raft
internal import Replication
internal import Secrets
internal import Store

/// What nodes ask one another about files of models.
package enum WeightsCall: Codable, Sendable {
    /// The room on its disk, and how far it is with what it fetches, copies and checks.
    case look
    /// Begins to read all files of a volume there again.
    case check(ObjectKey)
    /// What the hub is shown for these files, from a node that holds the cluster's key to the one that fetches them.
    case token(ObjectKey)
    /// What a hub answered there last.
    case recall(HubCatalogue.Question)
    /// The token in the hub settings, from a node that holds the cluster key.
    case storedToken
}

package struct WeightsAnswer: Hashable, Codable, Sendable {
    /// Nil where it cannot be read.
    package var freeBytes: Int64?
    package var totalBytes: Int64?
    package var work: [WeightsWorkView]
    /// Of `recall`.
    package var kept: HubCatalogue.Answer?

    /// What its disk still has to take, by volume, where it has begun.
    package var left: [ObjectKey: Int64] {
        var left: [ObjectKey: Int64] = [:]
        for item in work { left[item.volume] = item.leftBytes }
        return left
    }
}

struct WeightsResponder: Sendable {
    let own: NodeID
    let state: StateMachine
    let files: ClusterFiles
    let desk: WeightsDesk

    func answer(_ call: WeightsCall, for member: MemberID) async throws -> ModelCall.Answer {
        switch call {
        case .look:
            // Volumes are on the disk of the state, unless an operator mounts another one.
            let room = state.path.flatMap { DiskRoom(at: $0) }
            return ModelCall.Answer(
                weights: WeightsAnswer(freeBytes: room?.freeBytes, totalBytes: room?.totalBytes, work: desk.work))
        case .check(let volume):
            let own = own
            let isHere = try await state.read { view in
                try view.weightsVolumes().contains { $0.key == volume && $0.node == own && $0.phase == .ready }
            }
            guard isHere else {
                throw Problem(
                    .conflict, "volume `\(volume)` does not have all files of its model",
                    hint: "hivemind model ls\(volume.namespaceFlag)")
            }
            try desk.want(volume)
            return ModelCall.Answer()
        case .token(let weights): return try await token(of: weights, for: member)
        case .storedToken:
            let sealed: String? = try await state.read { view in
                try view.meta().configuration.membership.removed.contains(member)
                    ? nil : view.get(HubSettings.record)?.sealed
            }
            guard let sealed else { throw Problem(.notFound, "this node has no stored hub token for member \(member)") }
            return ModelCall.Answer(secret: try Self.open(sealed, files))
        case .recall(let question):
            let kept = await HubCatalogue(beside: state).find(question)
            return ModelCall.Answer(weights: WeightsAnswer(work: [], kept: kept))
        }
    }

    /// - Throws: `forbidden` for a caller that does not fetch them; `conflict` where this node cannot do it.
    private func token(of weights: ObjectKey, for member: MemberID) async throws -> ModelCall.Answer {
        let sealed = try await state.read { view -> String? in
            guard let node = try view.currentNode(member),
                try view.weightsVolumes(of: weights).contains(where: { $0.node == node.id && $0.phase == .fetching })
            else { return nil }
            return try view.sealedHubToken(of: weights)
        }
        guard let sealed else {
            throw Problem(
                .forbidden,
                "according to this node's state, Raft member \(member) is not downloading model `\(weights)`")
        }
        return ModelCall.Answer(secret: try Self.open(sealed, files))
    }

    /// - Throws: `Problem` without a key, `DaemonError` with another than it was sealed with.
    static func open(_ sealed: String, _ files: ClusterFiles) throws -> SecretBytes {
        guard let key = files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        return SecretBytes(Array(try key.open(sealed).utf8))
    }
}
