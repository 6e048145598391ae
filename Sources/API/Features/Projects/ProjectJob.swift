// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// A Compose project on a node's disk, which a child process of the runner translates into a deploy request.
package struct ProjectJob: Codable, Sendable {
    /// The first part of the names of the images that previews build, and of old images of any project.
    /// No such registry exists.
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
    /// As for `up --environment`.
    package var environment: String?
    /// Added to the project's `.env`.
    package var env: Secret?
    /// For a commit: its ID, and the ways in which its files differ from those of the user.
    package var revision: String = ""
    package var notes: [String] = []
    /// For an archive: the ID of a plan must cover the files that are built.
    package var comparesFiles: Bool = false
    /// The variables that a user has removed from a git source or in an edit. These may empty a value of the running app.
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

    /// An app that was deployed as an environment stays one.
    package var environmentName: String? { environment ?? cluster.services.environment }
    package var upload: String { "\(directory)/upload" }
    package var folder: String { "\(directory)/repository" }
    /// The first part of the names of a preview's images.
    package var imagePrefix: String { "\(Self.imagePrefix)\(app.namespace)/\(app.name)/" }

    package static func check(environment: String?, in namespace: String) throws(Problem) {
        guard let environment, environment != namespace else { return }
        throw Problem(
            .badRequest, "environment \(Validation.shown(environment)) cannot be in namespace `\(namespace)`",
            hint: "an environment is a namespace: give both the same name"
        ).at("environment")
    }

    /// Names some files in a note.
    package static func list(_ paths: [String]) -> String {
        let first: String = paths.prefix(3).map { Validation.shown($0) }.joined(separator: ", ")
        return paths.count > 3 ? "\(first) and others" : first
    }
}

/// The result of a `ProjectJob`.
package struct ProjectTranslation: Codable, Sendable {
    package var request: PutAppRequest
    /// All images that the project builds, bases first. Their paths are those of the node.
    package var builds: [ImageBuild] = []
    /// Set for a job with `comparesFiles`.
    package var filesDigest: String?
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
