// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

extension Problem.Cause {
    /// The builder ran, and rejected the Dockerfile or one of its steps.
    package static let buildFailed: Problem.Cause = Problem.Cause(rawValue: "build_failed")
}

/// The endpoints that build images on the cluster.
package enum BuildAPI {
    /// The first member of the uploaded archive, an `ImageBuild`. Its paths are relative to the archive's root.
    package static let descriptionFile: String = "hivemind-build.json"

    package static let builder = Endpoint<NoBody, BuilderView>(
        .get, "/v1/images/builder", access: .read(.image), group: .images,
        summary: "Show the image builder of this node")
    /// The reply has one `BuildEvent` on each line.
    package static let build = Endpoint<RawBody, RawBody>(
        .post, "/v1/images/build", access: .write(.image), group: .images, summary: "Build an image from an archive",
        query: ["owner"], bodyType: "application/x-tar", replyType: "application/x-ndjson")
}

package struct BuilderView: Codable, Sendable {
    /// False if the node cannot start builds.
    package var available: Bool
    /// True for the Buildah that Hivemind ships, false for that of the node's system.
    package var pinned: Bool

    package init(available: Bool, pinned: Bool) { (self.available, self.pinned) = (available, pinned) }
}

/// The last event has `images` or `error`. One without any field is a heartbeat.
package struct BuildEvent: Codable, Sendable {
    package var log: String?
    package var images: ItemList<ImageSummary>?
    package var error: Problem?

    package init(log: String? = nil, images: ItemList<ImageSummary>? = nil, error: Problem? = nil) {
        (self.log, self.images, self.error) = (log, images, error)
    }
}
