// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Raft
package import Replication

/// Calls about a node's images and disk space.
package enum ImageCall: NodeCall {
    /// What it has under this full reference. From feature level 5 on.
    case image(String)
    /// Images on their way there. From feature level 5 on.
    case pulls
    case disk
    /// What nobody needs there.
    case leftovers(withVolumes: Bool)
    /// Removes those of these images that nobody needs.
    case removeImages(Set<String>)

    package struct Answer: Codable, Sendable {
        package var image: HeldImage?
        package var pulls: [PullProgress]?
        package var disk: NodeDiskView?
        package var leftovers: [LeftoverView]?

        package init(
            image: HeldImage? = nil, pulls: [PullProgress]? = nil, disk: NodeDiskView? = nil,
            leftovers: [LeftoverView]? = nil
        ) {
            self.image = image
            self.pulls = pulls
            self.disk = disk
            self.leftovers = leftovers
        }
    }
}

extension ImageCall {
    package static func register(with calls: NodeCalls, runtime: any Runtime, disk: NodeDisk) {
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
