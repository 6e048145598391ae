// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import BaseText
internal import Dockerfiles
package import FeatureAPI
internal import Glibc
package import HTTPAPI
package import Model

/// A valid build with its caller and its limits. Its paths do not leave its source.
package struct BuildRequest: Sendable {
    package enum Source: Sendable {
        /// A directory of this node. The build's paths are absolute.
        case directory(String)
        /// A tar file of this node, which is unpacked without privileges. The build's paths are relative.
        case archive(String)
    }

    package private(set) var build: ImageBuild
    private(set) var source: Source
    /// Decides which images and registry logins the build can use.
    package var caller: Caller
    /// The namespace that owns the result; nil for the cluster.
    package var owner: String?
    /// The job runs here.
    package var namespace: String
    /// Builds of a namespace with the same key share layers, so they must trust each other.
    package var cacheKey: String
    /// On the monotonic clock.
    package var deadline: Int64
    /// For base images that the cluster provides.
    package var basePull: PullPolicy
    /// The memory that a step must get. If it is nil, the job takes as much of `ceiling` as the quota allows.
    package var memoryBytes: Int64?
    package var ceiling: Resources = Resources()
    /// The share of the runner whose user can read a directory source. Nil reads it as root, for an administrator's files.
    package var fileShare: String?
    /// Set for a project, whose images have reserved names that start with it.
    package var projectPrefix: String?
    /// Builds with the same key send only the files whose size or modification time has changed. Nil sends all files.
    package var contextKey: String?

    /// A build whose files are in a directory of this node.
    package init(
        _ build: ImageBuild, inside directory: String, caller: Caller, namespace: String, cacheKey: String,
        deadline: Int64
    ) throws(Problem) {
        try self.init(
            build, from: .directory(directory), caller: caller, namespace: namespace, cacheKey: cacheKey,
            deadline: deadline)
    }

    package init(
        _ given: ImageBuild, from source: Source, caller: Caller, namespace: String, cacheKey: String, deadline: Int64
    ) throws(Problem) {
        try given.validate()
        func confined(_ path: String, _ what: String) throws(Problem) -> String {
            switch source {
            case .directory(let root):
                if let real = Builder.path(path, inside: root) { return real }
            case .archive:
                if !path.hasBytePrefix("/"), !path.splitBytes(at: "/").contains("..") { return path }
            }
            throw Problem(
                .badRequest, "\(what) does not exist, or is outside the files of the project",
                hint: "check `context`, `dockerfile` and `additional_contexts` of the build")
        }
        build = given
        // A bare name would take its value from the builder's environment.
        build.arguments.removeAll { !$0.containsBytes("=") }
        if !given.isRemote {
            build.context = try confined(given.context, "the build context")
            if given.dockerfileText == nil {
                build.file = try confined(given.file ?? Self.dockerfile(in: given.context, source), "the Dockerfile")
            }
        } else if given.file?.hasBytePrefix("/") == true {
            throw Problem(.badRequest, "the Dockerfile of a repository must have a relative path")
        } else if GitContext(given.context) == nil {
            throw Problem(
                .badRequest, "the cluster cannot fetch the build context \(Validation.shown(given.context))",
                hint: "use a directory, or a git URL that starts with https:// and ends in .git")
        }
        for (name, value) in given.contexts where given.contextImages[name] == nil {
            if ImageBuild.isDirectory(value) {
                build.contexts[name] = try confined(value, "context \(Validation.shown(name))")
            } else if GitContext(value) == nil, !["http://", "https://"].contains(where: { value.hasBytePrefix($0) }) {
                throw Problem(
                    .badRequest, "the cluster cannot fetch context \(Validation.shown(name))",
                    hint: "use a directory, docker-image://IMAGE or an HTTP URL")
            }
        }
        (self.source, self.caller, self.owner, self.namespace) = (source, caller, namespace, namespace)
        (self.cacheKey, self.deadline, self.basePull) = (cacheKey, deadline, given.pulls ? .always : .missing)
    }

    var terms: BuildTerms {
        var terms = BuildTerms(names: build.names, caller: caller, namespace: namespace)
        (terms.owner, terms.cacheKey, terms.basePull, terms.projectPrefix) = (owner, cacheKey, basePull, projectPrefix)
        terms.limits = BuildTerms.Limits(memoryBytes: memoryBytes, ceiling: ceiling)
        return terms
    }

    /// The same request, once its archive is in a directory. The archive's links must not lead out of it.
    func unpacked(into directory: String) throws(Problem) -> BuildRequest {
        var moved = build
        if !build.isRemote {
            (moved.context, moved.file) = ("\(directory)/\(build.context)", build.file.map { "\(directory)/\($0)" })
        }
        moved.contexts = build.contexts.mapValues { ImageBuild.isDirectory($0) ? "\(directory)/\($0)" : $0 }
        let checked = try BuildRequest(
            moved, inside: directory, caller: caller, namespace: namespace, cacheKey: cacheKey, deadline: deadline)
        var request = self
        (request.build, request.source) = (checked.build, checked.source)
        return request
    }

    private static func dockerfile(in context: String, _ source: Source) -> String {
        let paths: [String] = Dockerfile.defaultNames.map { "\(context)/\($0)" }
        guard case .directory = source else { return paths[0] }
        return paths.first { access($0, F_OK) == 0 } ?? paths[0]
    }
}

/// Receives the builder's messages as they arrive. An error ends the build.
package typealias BuildLog = @Sendable (String) async throws -> Void
