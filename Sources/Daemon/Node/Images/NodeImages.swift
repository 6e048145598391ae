// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
package import Logging
package import Model
package import Raft
package import Replication
package import ServiceLifecycle
internal import Store
internal import Synchronization

/// Images between nodes: finds those of other nodes for the runtime of this one, and gives them the layers it has.
///
/// Made with the runtime and kept while the node restarts; it knows the others from `connect` to `disconnect`.
package final class NodeImages: Sendable {
    /// For the question whether a node has an image. A slower node is not worth fetching from.
    package static let answerLimit = Duration.seconds(1)
    /// For a piece of a layer, including the wait for a free slot.
    static let pieceLimit = Duration.seconds(60)

    private let directory: Mutex<ImageDirectory?> = Mutex(nil)
    private let served = ServedBlobs()
    private let log: Logger

    package init(log: Logger) { self.log = log }

    /// - Returns: the service that keeps this node's entry in the directory.
    package func connect(_ calls: NodeCalls, _ core: CoreOwner, _ runtime: any Runtime) -> any Service {
        let made = ImageDirectory(calls: calls, core: core, runtime: runtime)
        directory.withLock { $0 = made }
        return made
    }

    package func disconnect() { directory.withLock { $0 = nil } }

    /// Call it before the caller learns that this node has stored these names.
    package func announce(_ names: [String]) async { await directory.withLock { $0 }?.add(names) }

    /// What the other nodes have under a full reference.
    package func search(_ reference: String, within limit: Duration = answerLimit) async -> ImageSurvey {
        guard let directory = directory.withLock({ $0 }) else { return ImageSurvey() }
        // Every pull starts with the search for a digest. Nodes that pull at the same time must find each other.
        if reference.contains("@") { await directory.add([reference]) }
        let (calls, holders) = (directory.calls, await directory.holders(of: reference))
        var survey = ImageSurvey()
        do {
            for (node, answer) in try await calls.askOthers(ImageCall.image(reference), among: holders, deadline: limit)
            {
                switch answer {
                case .success(let answer):
                    survey.manifest = survey.manifest ?? answer.manifest.map { Array($0) }
                    guard let image = answer.image else { continue }
                    let isReadable = image.arrival == nil || answer.isArrivalReadable == true
                    survey.sources.append(
                        ImageSource(name: node.name, image: image) { digest, offset, count in
                            guard isReadable, let request = BlobRequest(digest, at: offset, count: count) else {
                                return nil
                            }
                            return try await calls.fetch(request, from: node, deadline: Self.pieceLimit)
                        })
                case .failure(let error):
                    log.debug(
                        "cannot list the images of a node",
                        metadata: ["node": "\(node.name)", "reason": "\(error)"])
                    survey.silent.append(node.name)
                }
            }
        } catch {
            log.warning("cannot look for an image on other nodes", metadata: ["error": "\(error)"])
            survey.silent.append(calls.own.raw)
        }
        // In random order, so that nodes that need the same image at the same time do not all ask the same node first.
        survey.sources.shuffle()
        return survey
    }

    /// Answers another node's request for a piece of a blob.
    package func answer(_ request: BlobRequest, from member: MemberID, _ runtime: any Runtime) async -> [UInt8] {
        do {
            return PeerReply.encode(
                piece: try await served.piece(request, for: member) {
                    try await runtime.read(blob: $0, at: $1, count: $2)
                })
        } catch {
            // Only for debugging: the node that asks reports it if no other node has the layer either.
            log.debug("cannot send an image layer to a node", metadata: ["member": "\(member)", "reason": "\(error)"])
            return []
        }
    }
}
