// SPDX-License-Identifier: Apache-2.0
package import Model

/// The deploy of one commit, which the leader passes to a `hivemind` child process.
package struct CommitJob: Codable, Sendable {
    /// The child's arguments are this word and `jobFile`.
    package static let verb: String = "__deploy-commit"
    /// The first part of the names of built images. No such registry exists.
    package static let imagePrefix: String = "git.hive.internal/"
    /// Selects the owner's identity instead of a preview's. It is no secret: only the daemon's user can open the socket.
    package static let builderToken: String = "builder"

    package var app: ObjectKey
    /// Deleted after the job.
    package var directory: String
    /// Keeps the builder's layers between jobs.
    package var cacheDirectory: String
    package var commit: String = ""
    package var branch: String = ""
    package var path: String?
    package var env: Secret?
    /// The source has not deployed the app yet.
    package var isFirst: Bool?
    /// Nil for production.
    package var previewDomain: String?
    /// Nil if the owner may not build.
    package var buildMemoryBytes: Int64?

    package init(app: ObjectKey, directory: String, cacheDirectory: String) {
        self.app = app
        self.directory = directory
        self.cacheDirectory = cacheDirectory
    }

    package var checkout: String { "\(directory)/repository" }
    package var socket: String { "\(directory)/api.sock" }
    package var jobFile: String { "\(directory)/job.json" }
    /// A child that fails writes a `SourceFailure` here.
    package var failureFile: String { "\(directory)/failure.json" }
    package var builderTokenFile: String { "\(directory)/builder" }
    package var buildCgroup: String { Self.buildCgroup(of: directory) }

    package static func buildCgroup(of directory: String) -> String { "hivemind-build-\(StableHash.short(directory))" }
}
