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
    /// The tar's first file is `hivemind-build.json`, with `image` and any of `context, dockerfile, dockerfile_inline,
    /// dockerignore, target, args, labels, tags, no_cache, pull, secrets, additional_contexts, extra_hosts, network,
    /// shm_size, ulimits, logins`. `args` and `labels` list `NAME=VALUE`, and `secrets` maps IDs to Base64. Each line
    /// of the reply has `log` or nothing, and the last `images` or `error`. A disconnect ends the build.
    package static let build = Endpoint<RawBody, RawBody>(
        .post, "/v1/images/build", access: .write(.image), group: .images, summary: "Build an image from an archive",
        query: ["owner", "namespace"], bodyType: "application/x-tar", replyType: "application/x-ndjson")
    /// The session's input and output are a gRPC connection to BuildKit. Each frame of its error output is a `BuildEvent`.
    package static let connect = Endpoint<BuilderSessionRequest, SessionView>(
        .post, "/v1/images/builder/sessions", access: .write(.image), group: .images,
        summary: "Open a session with BuildKit", query: ["owner", "namespace"], statuses: [201])
}

package struct BuilderView: Codable, Sendable {
    /// False if the node cannot start builds.
    package var available: Bool
    /// True for the builder that Hivemind ships.
    package var pinned: Bool
    /// True if the node opens sessions with BuildKit.
    package var buildkit: Bool?

    package init(available: Bool) { (self.available, pinned, buildkit) = (available, available, available) }
}

package struct BuilderSessionRequest: Codable, Sendable {
    /// The names of each image that the session builds.
    package var names: [String]

    package init(names: [String]) { self.names = names }
}

/// The last event has `images` or `error`. One without any field is a heartbeat.
package struct BuildEvent: Codable, Sendable {
    package var log: String?
    package var images: ItemList<ImageSummary>?
    package var error: Problem?
    /// Only in a session: the builder takes input from now on.
    package var ready: Bool?
    /// Only in a session: the names of an image whose build has started.
    package var started: [String]?

    package init(
        log: String? = nil, images: ItemList<ImageSummary>? = nil, error: Problem? = nil, ready: Bool? = nil,
        started: [String]? = nil
    ) {
        (self.log, self.images, self.error, self.ready, self.started) = (log, images, error, ready, started)
    }
}
