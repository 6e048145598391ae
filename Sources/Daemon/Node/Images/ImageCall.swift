// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import FoundationEssentials
package import Model
internal import Raft
package import Replication

/// Calls about a node's images and disk space.
package enum ImageCall: NodeCall {
    /// What it has under this full reference.
    case image(String)
    /// Images on their way there.
    case pulls
    case disk
    /// Lists the node's unused data.
    case leftovers(withVolumes: Bool, withCaches: Bool)
    /// Removes those of these images that nobody needs.
    case removeImages(Set<String>, all: Bool?)
    /// Removes these build caches, given with their sizes. Only for a node that has listed them.
    case removeCaches([String: Int64])

    package struct Answer: Codable, Sendable {
        package var image: HeldImage?
        /// Of an image that the node has resolved, but does not have.
        package var manifest: Data?
        /// The image is still arriving, and its owner may already copy its blobs.
        package var isArrivalReadable: Bool?
        package var pulls: [PullProgress]?
        package var disk: NodeDiskView?
        package var leftovers: [LeftoverView]?
    }
}

extension ImageCall {
    private static let manifestBytesMax: Int = 128 << 10

    private static func answer(about reference: String, _ runtime: any Runtime) async throws -> Answer {
        var answer = Answer(image: try await runtime.held(image: reference))
        // A pull that has received bytes has also got the manifest, so its owner has more than just the image's digest.
        answer.isArrivalReadable = answer.image?.arrival.map { $0.receivedBytes > 0 }
        // Also during a pull: the other node may have started its own earlier, and then does not wait for this one.
        let isStored: Bool = answer.image != nil && answer.image?.arrival == nil
        if !isStored, let bytes = runtime.cachedManifest(reference), bytes.count <= manifestBytesMax {
            answer.manifest = Data(bytes)
        }
        return answer
    }

    package static func register(with calls: NodeCalls, runtime: any Runtime, disk: NodeDisk) {
        calls.register(Self.self) { call, _ in
            switch call {
            case .image(let reference): try await answer(about: reference, runtime)
            case .pulls: Answer(pulls: await runtime.pulls())
            case .disk: Answer(disk: try await disk.view())
            case .leftovers(let withVolumes, let withCaches):
                Answer(leftovers: try await disk.leftovers(withVolumes: withVolumes, withCaches: withCaches))
            case .removeCaches(let sizes): Answer(leftovers: await disk.remove(caches: sizes))
            case .removeImages(let names, let all):
                Answer(leftovers: try await disk.prune(images: names, all: all == true))
            }
        }
    }
}
