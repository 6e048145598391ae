// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
package import FeatureAPI
package import HTTPAPI
internal import Model

/// Who builds, with which cache and limits, and what the result is called. The node of the builder applies them.
package struct BuildTerms: Codable, Sendable {
    /// Builds share a running builder only if these are equal.
    struct Limits: Codable, Hashable, Sendable {
        /// The memory that a step must get. If it is nil, the job takes as much of `ceiling` as the quota allows.
        var memoryBytes: Int64?
        var ceiling: Resources = Resources()
    }

    /// The parts of a `Caller` that decide which images it can use and replace.
    private struct Rights: Codable, Sendable {
        var kind: String
        var name: String
        var token: String?
        var role: APIRole
        var namespace: String?
        var without: [APIRight]
    }

    private var rights: Rights
    /// The namespace that owns the result; nil for the cluster.
    var owner: String?
    var lender: String? = ImageChoice.lender
    /// The builder's job runs here.
    var namespace: String
    var cacheKey: String
    var limits: Limits = Limits()
    var basePull: PullPolicy = .missing
    var projectPrefix: String?
    /// The names of the result.
    var names: [String]
    /// Set if the client names its images. One without a name gets this repository.
    package var untaggedRepository: String?
    /// Set for a connection that carries the client's files and no calls: the header lines of Docker's `POST /session`.
    package var sessionHeaders: [String]?

    package init(names: [String], caller: Caller, namespace: String) {
        rights = Rights(
            kind: caller.kind.rawValue, name: caller.name, token: caller.token, role: caller.role,
            namespace: caller.namespace, without: caller.without)
        (self.names, self.namespace) = (names, namespace)
        (owner, cacheKey) = (namespace, Builder.cacheKey(for: caller))
    }

    /// The builds of a namespace delay neither its deploys nor the builds of others.
    var downloadShare: String { "builds of \(namespace)" }

    var caller: Caller {
        Caller(
            kind: Caller.Kind(rawValue: rights.kind) ?? .anybody, name: rights.name, token: rights.token,
            role: rights.role, namespace: rights.namespace, without: rights.without)
    }
}

/// The end of a connection to BuildKit at which buildx is. Nothing is read before the event `ready` was reported.
package struct BuildClient: Sendable {
    /// Nil at the end, and when the task is cancelled.
    package var read: @Sendable () async -> [UInt8]?
    package var write: @Sendable ([UInt8]) async throws -> Void
    package var report: @Sendable (BuildEvent) async throws -> Void

    package init(
        read: @escaping @Sendable () async -> [UInt8]?, write: @escaping @Sendable ([UInt8]) async throws -> Void,
        report: @escaping @Sendable (BuildEvent) async throws -> Void
    ) {
        (self.read, self.write, self.report) = (read, write, report)
    }
}
