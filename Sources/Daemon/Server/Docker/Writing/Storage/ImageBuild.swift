// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import BaseText
internal import Builds
internal import ContainerRuntime
internal import DaemonSupport
internal import DockerReading
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
internal import Model

/// `POST /build`: unpacks the context and passes it to the builder.
struct ImageBuild: Sendable {
    /// Parameters that the builder has no option for.
    private static let unused: [String] = [
        "cachefrom", "cgroupparent", "cpuperiod", "cpuquota", "cpusetcpus", "cpusetmems", "cpushares", "extrahosts",
        "isolation", "memory", "memswap", "securityopt", "shmsize", "squash", "ulimits",
    ]
    private static let timeLimitMilliseconds: Int64 = 7_200_000

    let images: DockerImages
    let configuration: DaemonConfiguration
    let builder: Builder
    let slots: CallerPool = CallerPool(of: "image builds", capacity: 4)

    func reply(_ request: DockerRequest) async throws -> DockerReply {
        func isSet(_ name: String) -> Bool {
            !["0", "null", "[]", "default", "false"].contains(request.query(name)?.lowercased() ?? "0")
        }
        guard request.query("version") != "2", !isSet("outputs"), !isSet("remote") else {
            throw DockerError(
                501,
                "Hivemind does not implement BuildKit or remote contexts; set DOCKER_BUILDKIT=0, and build a local directory"
            )
        }
        guard request.query("networkmode") != "none" else {
            throw DockerError(400, "Hivemind cannot build without a network; omit --network")
        }
        try request.requireOwnPlatform()
        let file: String = request.query("dockerfile") ?? "Dockerfile"
        guard !file.splitBytes(at: "/").contains("..") else {
            throw DockerError(400, "the Dockerfile must be inside the build context")
        }
        let tags: [String] = try request.queries("t").map { try DockerImages.reference($0).description }
        let names: [String] = tags.isEmpty ? [DockerImage.newUntaggedName()] : tags
        let arguments: [String: String] = try Self.pairs("buildargs", request)
        let labels: [String: String] = try Self.pairs("labels", request)
        let warnings: [String] = (Self.unused + ["networkmode"]).filter(isSet)
        let directory: BuildDirectory = try await BuildDirectory.receiving(request, configuration)
        let context: String = "\(directory.path)/context"
        let dockerfile: String = try await Thread.value {
            Result { try Self.unpack(directory.upload, to: context, finding: file) }
        }.get()
        return .stream { output in
            defer { withExtendedLifetime(directory) {} }
            let show: BuildLog = { text in
                if !request.flag("q") { try await output.write(json: ["stream": .text(text)]) }
            }
            do {
                for name in warnings { try await show("WARNING: Hivemind ignores the build option `\(name)`\n") }
                if request.header("X-Registry-Config")?.utf8.count ?? 0 > 8 {
                    try await show(
                        "WARNING: the builder does not get your registry logins; pull private base images first\n")
                }
                let slot: CallerPool.Slot = try await slots.take(for: request.caller, within: .seconds(1800))
                defer { slot.release() }
                var build: BuildRequest = BuildRequest(
                    caller: request.caller, namespace: request.namespace, names: names, context: context,
                    dockerfile: dockerfile, cacheKey: "docker", deadline: Clock.monotonic() + Self.timeLimitMilliseconds
                )
                (build.target, build.arguments, build.labels) = (request.query("target"), arguments, labels)
                (build.isWithoutCache, build.pulls) = (request.flag("nocache"), request.flag("pull"))
                build.basePull = build.pulls ? .always : .missing
                try await builder.build(build, log: show)
                let id: String = try await images.find(names[0], request).id
                try await output.write(
                    json: request.flag("q") ? ["stream": .text("\(id)\n")] : ["aux": ["ID": .text(id)]])
                try await show("Successfully built \(id.dropFirst(7).prefix(12))\n")
                for tag in tags {
                    images.publish("tag", id, name: tag, request)
                    try await show("Successfully tagged \(DockerImage.familiar(tag))\n")
                }
            } catch { try await output.write(json: request.errorLine(error)) }
        }
    }

    private static func pairs(_ name: String, _ request: DockerRequest) throws -> [String: String] {
        guard let value = JSONValue(parsing: request.query(name) ?? "{}"),
            value == .null || value == .object(value.members)
        else {
            throw DockerError(400, "invalid \(name): expected a JSON object")
        }
        return value.members.filter { $0.value != .null }.mapValues(\.plainText)
    }

    /// Blocks. Returns the path of the Dockerfile.
    private static func unpack(_ archive: String, to context: String, finding name: String) throws -> String {
        try ensureDirectory(context, mode: 0o755)
        let (root, file): (Int32, Int32) = (open(context, O_RDONLY | O_CLOEXEC), open(archive, O_RDONLY | O_CLOEXEC))
        defer {
            close(root)
            close(file)
            unlink(archive)
        }
        do { try TarReader.read(to: "/", of: root, TarReader.Options(keepsPrivileges: true), file: file) } catch {
            throw DockerError(400, "invalid build context: \(error.message)")
        }
        var status: stat = stat()
        guard let path = Builder.path("\(context)/\(name)", inside: context), stat(path, &status) == 0,
            status.st_mode & S_IFMT == S_IFREG, status.st_size <= 1 << 20
        else {
            throw DockerError(
                400, "Cannot locate specified Dockerfile: \(name) must be a file of at most 1 MiB in the context")
        }
        return path
    }
}
