// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft

/// Calls about a node's images and disk space.
enum ImageCall: NodeCall {
    /// What it has under this full reference. From feature level 5 on.
    case image(String)
    /// Images on their way there. From feature level 5 on.
    case pulls
    case disk
    /// What nobody needs there.
    case leftovers(withVolumes: Bool)
    /// Removes those of these images that nobody needs.
    case removeImages(Set<String>)

    struct Answer: Codable, Sendable {
        var image: HeldImage?
        var pulls: [PullProgress]?
        var disk: NodeDiskView?
        var leftovers: [LeftoverView]?
    }
}

extension ImageCall {
    static func register(with calls: NodeCalls, runtime: any Runtime, disk: NodeDisk) {
        calls.register(Self.self) { call, _ in
            switch call {
            case .image(let reference): Answer(image: try await runtime.held(image: reference))
            case .pulls: Answer(pulls: await runtime.pulls())
            case .disk: Answer(disk: try await disk.view())
            case .leftovers(let withVolumes): Answer(leftovers: try await disk.leftovers(withVolumes: withVolumes))
            case .removeImages(let names): Answer(leftovers: try await disk.remove(images: names))
            }
        }
    }
}
