// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import HTTPAPI
package import Model

/// The input, options and caller of a build. The front end has checked that the caller may read the two paths.
package struct BuildRequest: Sendable {
    /// Decides which images and registry logins the build can use, and who owns the result.
    package var caller: Caller
    /// The job runs here.
    package var namespace: String
    /// The names of the result; not empty.
    package var names: [String]
    /// A directory of this node.
    package var context: String
    package var dockerfile: String
    /// Builds of a namespace with the same key share layers, so they must trust each other.
    package var cacheKey: String
    /// On the monotonic clock.
    package var deadline: Int64
    package var target: String?
    package var arguments: [String: String] = [:]
    package var labels: [String: String] = [:]
    package var isWithoutCache: Bool = false
    /// The user's `--pull`, for base images that the builder pulls itself.
    package var pulls: Bool = false
    /// For base images that the cluster provides.
    package var basePull: PullPolicy = .missing
    /// The memory that a step must get. If it is nil, the job takes as much of `ceiling` as the quota allows.
    package var memoryBytes: Int64?
    package var ceiling: Resources = Resources()

    package init(
        caller: Caller, namespace: String, names: [String], context: String, dockerfile: String, cacheKey: String,
        deadline: Int64
    ) {
        (self.caller, self.namespace, self.names) = (caller, namespace, names)
        (self.context, self.dockerfile, self.cacheKey, self.deadline) = (context, dockerfile, cacheKey, deadline)
    }

    /// The flags that Buildah and `hivemind build` have in common.
    var flags: [String] {
        var flags: [String] = arguments.map { "--build-arg=\($0.key)=\($0.value)" }.sorted()
        flags += labels.map { "--label=\($0.key)=\($0.value)" }.sorted()
        if let target { flags.append("--target=\(target)") }
        if isWithoutCache { flags.append("--no-cache") }
        return flags
    }
}

/// Receives the builder's messages as they arrive. An error ends the build.
package typealias BuildLog = @Sendable (String) async throws -> Void
