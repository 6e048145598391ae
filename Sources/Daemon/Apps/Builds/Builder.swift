// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import BaseText
internal import ContainerRuntime
package import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
package import HTTPAPI
package import Model
internal import Programs

/// Builds images with BuildKit and imports them on this node. Every build on the cluster passes here.
package struct Builder: Sendable {
    /// For a build that a client waits for.
    package static let timeLimitMilliseconds: Int64 = 7_200_000
    static let simulated: Problem = Problem(.conflict, "a node with the simulated runtime cannot build images")

    let backend: NodeBackend
    package let configuration: DaemonConfiguration
    let local: LocalBuilders
    let slots: CallerPool = CallerPool(of: "image builds", capacity: 4)
    private let accepted: CallerPool = CallerPool(of: "running and waiting image builds", capacity: 16)

    /// Also deletes the files of builds that a crash interrupted.
    package init(backend: NodeBackend, configuration: DaemonConfiguration) {
        BuildDirectory.removeAll(configuration)
        self.backend = backend
        self.configuration = configuration
        local = LocalBuilders(backend: backend, configuration: configuration)
    }

    package var isBusy: Bool { local.isBusy }

    static func missing(on node: String) -> Problem {
        Problem(
            .runtimeUnavailable, "node `\(node)` lacks the image builder",
            hint: "install Hivemind's package on the node; in a checkout, run: scripts/setup builder")
    }

    /// The daemon's proxy settings. A proxy's address may contain a password, and it leads past the network policies.
    static func proxies(for caller: Caller) -> [String: String] {
        ProcessInfo.processInfo.environment.filter {
            !caller.isRestricted && ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"].contains($0.key.uppercased())
        }
    }

    /// Resolves the links of a path. Nil if it does not exist, or leaves the directory.
    package static func path(_ path: String, inside directory: String) -> String? {
        guard let base = realPath(directory), let real = realPath(path) else { return nil }
        return "\(real)/".hasBytePrefix("\(base)/") ? real : nil
    }

    /// The cache for a build that a client starts. It holds base images and layers, so only administrators share one.
    package static func cacheKey(for caller: Caller) -> String {
        if caller.role == .admin, !caller.isRestricted { return "docker" }
        // Each task and each login has another token, and would start with an empty cache.
        let isLogin: Bool = caller.session != nil || caller.grant?.login != nil
        let name: String = caller.kind == .task ? "" : isLogin ? caller.name : caller.token ?? caller.name
        let identity: String = "\(caller.kind) \(name) \(caller.without.map(\.rawValue).sorted())"
        return "api\(String(StableHash.of(identity.utf8), radix: 36))"
    }

    /// Limits the builds that keep their upload and description on this node. Hold the slot until the build ends.
    package func accept(_ caller: Caller) async throws -> CallerPool.Slot {
        try await accepted.take(for: caller, within: .seconds(900))
    }

    var runsContainers: Bool { backend.effects.runtime is ContainerdRuntime }

    var view: BuilderView {
        BuilderView(available: runsContainers && BuilderImage.nodeFiles != nil && Buildx.program != nil)
    }

    /// Tells a client of BuildKit why it cannot build.
    package func reject(_ client: BuildClient, with message: String) async throws {
        try await BuildKitProxy.reject(client, with: message, in: try BuildDirectory(configuration))
    }

    /// Like `build`, but first waits until the node runs few enough builds for clients.
    @discardableResult
    package func queue(_ request: BuildRequest, log: @escaping BuildLog) async throws -> [ImageSummary] {
        let slot: CallerPool.Slot = try await slots.take(for: request.caller, within: .seconds(1800))
        defer { slot.release() }
        return try await build(request, log: log)
    }

    /// - Returns: the image under each of its names.
    /// - Throws: `timeout` at the request's deadline.
    @discardableResult
    package func build(_ request: BuildRequest, log: @escaping BuildLog) async throws -> [ImageSummary] {
        try await request.terms.checkNames(request.build.names, backend)
        let directory: BuildDirectory = try BuildDirectory(configuration)
        return try await Self.limited(to: request.deadline - Clock.monotonic()) {
            // That program has the rights of the node's root, which a restricted caller must not get.
            if let program = Self.nodeProgram, !request.caller.isRestricted, case .directory = request.source {
                return try await buildOnNode(request, with: program, in: directory, log: log)
            }
            guard runsContainers else { throw Self.simulated }
            return try await BuildxRun(builder: self, log: log).perform(request, in: directory)
        }
    }

    /// - Throws: `timeout` if the work takes longer.
    package static func limited<Value: Sendable>(
        to milliseconds: Int64 = timeLimitMilliseconds, _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Value?.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await work() }
            group.addTask {
                try await Timeout.sleep(for: .milliseconds(max(0, milliseconds)))
                return nil
            }
            guard case let value?? = try await group.next() else {
                throw Problem(.timeout, "the build did not finish in time")
            }
            return value
        }
    }
}
