// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// A Compose project on a node's disk, which a child process of the runner translates into a deploy request.
package struct ProjectJob: Codable, Sendable {
    /// The first part of the names of built images. No such registry exists.
    package static let imagePrefix: String = "git.hive.internal/"
    /// The limits of an archive and of a commit, both for their unpacked files.
    package static let bytesMax: Int = 1 << 30
    package static let filesMax: Int = 200_000

    package enum Origin: String, Codable, Sendable {
        /// `upload` is one Compose file.
        case composeFile
        /// `upload` is a tar archive. The first run unpacks it to `folder`, and deletes it.
        case archive
        /// `folder` is the checkout of a git source.
        case commit
        /// `edit` has the files.
        case edit
    }

    /// The facts of the cluster on which the translation depends.
    package struct Cluster: Codable, Equatable, Sendable {
        /// The app's deployed services.
        package var services: [ServiceSpec] = []
        package var formerNames: [String] = []
        /// The volumes of the app's namespace.
        package var volumes: Set<String> = []
        package var level: FeatureLevel = .newest
        /// The SHA-256 of each stored config in `ProjectTranslation.comparedConfigs`, in hexadecimal, by name.
        package var configs: [String: String] = [:]

        package init() {}
    }

    package var app: ObjectKey
    package var origin: Origin
    /// The child owns it. It is deleted after the deploy.
    package var directory: String
    /// Compose files, or one directory that has them; relative to the folder. Empty for the usual names.
    package var paths: [String] = []
    package var profiles: [String] = []
    /// Like the variables of a shell, these override `.env`.
    package var variables: [String: String] = [:]
    /// Added to the project's `.env`.
    package var env: Secret?
    /// Part of the name of each image that must be built for every deploy.
    package var revision: String = ""
    /// Names the build cache. It is part of each image's name, because a build can plant files in its cache.
    package var cacheKey: String = ""
    /// Whether a running image may keep a name from before 0.5.0, which does not tell who built it.
    package var keepsOlderImages: Bool = false
    /// For a commit: the variables that a user has removed or emptied. Only these may empty a value of the running app.
    package var clearedVariables: Set<String> = []
    /// Set for a preview of a git branch.
    package var previewDomain: String?
    /// Routes to add, as `ProjectDomain` reads them.
    package var domains: [String] = []
    /// The `origin` of the project that the cluster keeps.
    package var label: String = "upload"
    /// For an edit: the kept project, and what the user has made of it.
    package var kept: KeptProject?
    package var edit: KeptProject?
    /// A fault of the project is part of the result, so that its inputs are known anyway.
    package var isReview: Bool = false
    package var cluster: Cluster = Cluster()

    package init(app: ObjectKey, origin: Origin, directory: String) {
        (self.app, self.origin, self.directory) = (app, origin, directory)
    }

    package var upload: String { "\(directory)/upload" }
    package var folder: String { "\(directory)/repository" }
    /// The first part of the names of this app's images.
    package var imagePrefix: String { "\(Self.imagePrefix)\(app.namespace)/\(app.name)/" }
}

/// The result of a `ProjectJob`.
package struct ProjectTranslation: Codable, Sendable {
    package var request: PutAppRequest
    /// All images that the project builds, bases first. Their paths are those of the node.
    package var builds: [ImageBuild] = []
    package var findings: [ComposeCheckView.Finding] = []
    /// The remarks and changed keys that `hivemind up` would print.
    package var notes: [String] = []
    /// If `cluster.configs` lacks a stored config of these, the job must run again with it.
    package var comparedConfigs: Set<String> = []
    /// For a review. With a `problem`, the request is empty.
    package var inputs: ProjectInputs?
    package var problem: Problem?

    package init(request: PutAppRequest) { self.request = request }
}
