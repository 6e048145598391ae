// SPDX-License-Identifier: Apache-2.0
package import Model

/// The deploy of one commit, which the leader passes to a `hivemind` child process.
package struct CommitJob: Codable, Sendable {
    /// The child's arguments are this word and `jobFile`.
    package static let verb: String = "__deploy-commit"
    /// The first part of the names of built images. No such registry exists.
    package static let imagePrefix: String = "git.hive.internal/"

    /// An image that the commit needs. The paths are absolute.
    package struct Build: Codable, Sendable {
        package var image: String
        package var context: String
        package var dockerfile: String
        package var target: String?
        package var arguments: [String: String] = [:]
        package var labels: [String: String] = [:]
        package var isWithoutCache: Bool = false
        package var pulls: Bool = false

        package init(image: String, context: String, dockerfile: String) {
            (self.image, self.context, self.dockerfile) = (image, context, dockerfile)
        }
    }

    package var app: ObjectKey
    /// Deleted after the job.
    package var directory: String
    /// The end of the builds and the deploy, on the monotonic clock.
    package var deadline: Int64 = 0
    package var commit: String = ""
    package var branch: String = ""
    package var path: String?
    package var env: Secret?
    /// The source has not deployed the app yet.
    package var isFirst: Bool?
    /// Nil for production.
    package var previewDomain: String?
    /// The images that the leader has built at the request of an earlier run.
    package var built: [String] = []

    package init(app: ObjectKey, directory: String) {
        self.app = app
        self.directory = directory
    }

    package var checkout: String { "\(directory)/repository" }
    package var socket: String { "\(directory)/api.sock" }
    package var jobFile: String { "\(directory)/job.json" }
    /// A child that fails writes a `SourceFailure` here.
    package var failureFile: String { "\(directory)/failure.json" }
    /// A child that lacks images writes a list of `Build` here and succeeds. The leader builds them and runs it again.
    package var buildsFile: String { "\(directory)/builds.json" }
    /// The first part of the names of this app's images.
    package var imagePrefix: String { "\(Self.imagePrefix)\(app.namespace)/\(app.name)/" }
}
