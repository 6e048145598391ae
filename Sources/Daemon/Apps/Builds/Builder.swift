// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import BaseText
internal import ClusterAdmin
internal import ContainerRuntime
package import DaemonSupport
internal import Dockerfiles
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
package import HTTPAPI
internal import HTTPClient
package import Model
internal import Programs

/// Builds an image from a context and imports it on this node. Every build of the daemon passes here.
package struct Builder: Sendable {
    /// For a build that a client waits for.
    package static let timeLimitMilliseconds: Int64 = 7_200_000
    static let simulated: Problem = Problem(.conflict, "a node with the simulated runtime cannot build images")
    private static let baseImagesMax: Int = 64
    /// The Raft log needs the rest of the disk.
    private static let freeBytesMin: Int64 = 512 << 20

    let backend: NodeBackend
    package let configuration: DaemonConfiguration
    private let image: BuilderImage = BuilderImage()
    private let slots: CallerPool = CallerPool(of: "image builds", capacity: 4)
    private let accepted: CallerPool = CallerPool(of: "running and waiting image builds", capacity: 16)

    /// Also deletes the files of builds that a crash interrupted.
    package init(backend: NodeBackend, configuration: DaemonConfiguration) {
        BuildDirectory.removeAll(configuration)
        self.backend = backend
        self.configuration = configuration
    }

    /// Resolves the links of a path. Nil if it does not exist, or leaves the directory.
    package static func path(_ path: String, inside directory: String) -> String? {
        func resolved(_ path: String) -> String? {
            guard let real = realpath(path, nil) else { return nil }
            defer { free(real) }
            return String(cString: real)
        }
        guard let base = resolved(directory), let real = resolved(path) else { return nil }
        return "\(real)/".hasBytePrefix("\(base)/") ? real : nil
    }

    /// The cache for a build that a client starts. It holds base images and layers, so only administrators share one.
    package static func cacheKey(for caller: Caller) -> String {
        if caller.role == .admin, !caller.isRestricted { return "docker" }
        // Each task has another token, and would leave a cache of its own.
        let name: String = caller.kind == .task ? "" : caller.token ?? caller.name
        let identity: String = "\(caller.kind) \(name) \(caller.without.map(\.rawValue).sorted())"
        return "api\(String(StableHash.of(identity.utf8), radix: 36))"
    }

    /// Limits the builds that keep their upload and description on this node. Hold the slot until the build ends.
    package func accept(_ caller: Caller) async throws -> CallerPool.Slot {
        try await accepted.take(for: caller, within: .seconds(900))
    }

    var runsContainers: Bool { backend.effects.runtime is ContainerdRuntime }

    var view: BuilderView {
        let isPinned: Bool = BuilderImage.pinned != nil
        return BuilderView(available: runsContainers && (isPinned || BuilderImage.hasOwn), pinned: isPinned)
    }

    func checkNames(of request: BuildRequest) async throws {
        let check: @Sendable (String) throws -> Void = try await backend.imageNameCheck(
            for: request.caller, projectPrefix: request.projectPrefix)
        for name in request.build.names { try check(name) }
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
        try await checkNames(of: request)
        let directory: BuildDirectory = try BuildDirectory(configuration)
        return try await withThrowingTaskGroup(of: [ImageSummary].self) { group in
            defer { group.cancelAll() }
            group.addTask {
                // That program has the rights of the node's root, which a restricted caller must not get.
                if let program = Self.nodeProgram, !request.caller.isRestricted, case .directory = request.source {
                    return try await buildOnNode(request, with: program, in: directory, log: log)
                }
                return try await buildInJob(request, in: directory, log: log)
            }
            group.addTask {
                try await Timeout.sleep(for: .milliseconds(max(0, request.deadline - Clock.monotonic())))
                throw Problem(.timeout, "the build did not finish in time")
            }
            return try await group.next() ?? []
        }
    }

    private func buildInJob(_ request: BuildRequest, in directory: BuildDirectory, log: @escaping BuildLog) async throws
        -> [ImageSummary]
    {
        guard runsContainers else { throw Self.simulated }
        let digest: String = try await image.ensure(backend, configuration)
        let archive: String = "\(directory.path)/archive.tar"
        if !request.build.ssh.isEmpty { try await log("warning: a build on the cluster has no SSH agent or keys\n") }
        try await BuildRun(backend: backend, request: request, digest: digest, log: log).perform { steps in
            try await run(try await BuildInputs(request, to: steps, scratch: "\(directory.path)/pack"), log: log)
            let file: ArchiveFile = try ArchiveFile(archive, leaving: Self.freeBytesMin)
            try await steps.require(["save"], to: "save the image") { try file.append($0) }
        }
        // The build wrote the archive, so the names in it do not count.
        let names: [String] = request.build.names.map { ScopedName(owner: request.owner, name: $0).description }
        var images: [ImageSummary] = try await ImageLibrary(backend).importImages(
            archive: archive, name: request.build.image
        ) { _ in
            names[0]
        }.items
        for name in names.dropFirst() { images.append(try await ImageLibrary(backend).tagImage(names[0], as: name)) }
        return images
    }

    private func run(_ inputs: BuildInputs, log: BuildLog) async throws {
        let (request, steps): (BuildRequest, BuildSteps) = (inputs.request, inputs.steps)
        let build: ImageBuild = request.build
        let bases: [BaseImage] = try await baseImages(in: inputs.dockerfile, request, pull: request.basePull, log: log)
        // The network of the host is here that of the task.
        var flags: [String] = build.commonFlags + inputs.flags + ["--network=\(build.network ?? "host")"]
        // Otherwise Buildah would pull the provided images again, without the cluster's logins.
        if build.pulls, bases.isEmpty { flags.append("--pull") }
        var images: [String: String] = build.contextImages
        for base in bases {
            let cached: String = "localhost/base:\(base.digest.suffix(64))"
            images = images.mapValues { $0 == base.name ? cached : $0 }
            // A name with a digest cannot be a tag.
            let isPinned: Bool = base.name.containsBytes("@")
            if isPinned { images[base.name] = images[base.name] ?? cached }
            let use: [String] = ["use", cached] + (isPinned ? [] : [base.name])
            guard try await steps.run(use).code != 0 else { continue }
            let action: String = "load base image `\(base.name)`"
            var config: [UInt8] = []
            try await steps.require(["receive"], to: action, input: .image(base.archive)) {
                if config.count < 1 << 20 { config += $0 }
            }
            let completed: String = ImageHistory.completed(String(decoding: config, as: UTF8.self)) ?? ""
            try await steps.require(["load", cached], to: action, input: .bytes(Array(completed.utf8)))
            try await steps.require(use, to: "use base image `\(base.name)`")
        }
        flags += images.map { "--build-context=\($0.key)=container-image://\($0.value)" }.sorted()
        // A proxy's address may contain a password, and it leads past the network policies.
        let proxies: [String: String] = ProcessInfo.processInfo.environment.filter {
            !request.caller.isRestricted && ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"].contains($0.key.uppercased())
        }
        let ended: BuildSteps.Ended = try await steps.run(
            ["build"] + flags + [inputs.context], environment: proxies, log: log)
        guard ended.code != 0 else { return }
        let note: String =
            BuilderImage.pinned != nil
            ? ""
            : " (node `\(backend.identity.name)` lacks Hivemind's builder and used its own Buildah, which may not know "
                + "heredocs or `COPY --link`; install Hivemind's package there)"
        throw Problem(.invalidSpec, "the build failed with exit code \(ended.code): \(ended.lastLine)\(note)")
            .because(.buildFailed)
    }

    /// The base images that the cluster can provide, with its logins, mirrors and imported images.
    func baseImages(in dockerfile: String, _ request: BuildRequest, pull: PullPolicy, log: BuildLog) async throws
        -> [BaseImage]
    {
        let build: ImageBuild = request.build
        var arguments: [String: String] = build.argumentValues
        for side in ["BUILD", "TARGET"] {
            arguments.merge(["\(side)OS": "linux", "\(side)ARCH": BuilderImage.architecture]) { given, _ in given }
        }
        let named = await CPUShare.value { [arguments] in Dockerfile.images(in: dockerfile, arguments: arguments) }
        let names: Set<String> = Set(named.filter { build.contexts[$0] == nil } + build.contextImages.values)
        // Git sources and admins have no share of their own.
        let share: String = HTTPClient.share ?? "builds of \(request.namespace)"
        return try await HTTPClient.$share.withValue(share) { () async throws -> [BaseImage] in
            var bases: [BaseImage] = []
            for name in names.sorted().prefix(Self.baseImagesMax) where (try? ImageReference(name)) != nil {
                do {
                    bases.append(try await ImageLibrary(backend).baseImage(name, for: request.caller, pull: pull))
                } catch let problem as Problem {
                    if pull != .never {
                        try await log("the cluster cannot provide base image \(name): \(problem.detail)\n")
                    }
                }
            }
            return bases
        }
    }
}
