// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import BaseText
internal import Builds
internal import ContainerRuntime
internal import DaemonSupport
internal import DockerReading
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
internal import Model

/// `POST /build`: passes the context to the builder.
struct ClassicBuild: Sendable {
    /// Parameters that the builder has no option for.
    private static let unused: [String] = [
        "cachefrom", "cgroupparent", "cpuperiod", "cpuquota", "cpusetcpus", "cpusetmems", "cpushares",
        "isolation", "memory", "memswap", "securityopt",
    ]

    let images: DockerImages
    let configuration: DaemonConfiguration
    let builder: Builder

    func reply(_ request: DockerRequest) async throws -> DockerReply {
        func isSet(_ name: String) -> Bool {
            !["0", "null", "[]", "default", "false"].contains(request.query(name)?.lowercased() ?? "0")
        }
        guard request.query("version") != "2", !isSet("outputs") else {
            throw DockerError(501, "Hivemind does not implement this form of BuildKit; install the buildx plugin")
        }
        guard !request.flag("squash") else {
            throw DockerError(400, "--squash is not supported, so deleted files would stay; use a multi-stage build")
        }
        try request.requireOwnPlatform()
        let file: String = request.query("dockerfile") ?? "Dockerfile"
        guard !file.splitBytes(at: "/").contains("..") else {
            throw DockerError(400, "the Dockerfile must be inside the build context")
        }
        let tags: [String] = try request.queries("t").map { try DockerImages.reference($0).description }
        let names: [String] = tags.isEmpty ? [DockerImage.newUntaggedName()] : tags
        let hasNetwork: Bool = request.query("networkmode") != "none"
        let warnings: [String] = (Self.unused + (hasNetwork ? ["networkmode"] : [])).filter(isSet)
        var described: ImageBuild = try Self.options(of: request, names: names)
        let slot: CallerPool.Slot = try await builder.accept(request.caller)
        let isAdmin: Bool = request.caller.role == .admin
        let directory: BuildDirectory = try await BuildDirectory.receiving(
            request, configuration, hasBody: !isSet("remote"), unpacksOnNode: isAdmin)
        if let remote = request.query("remote"), isSet("remote") {
            guard !ImageBuild.isDirectory(remote) else { throw DockerError(400, "`remote` must be a git URL") }
            (described.context, described.file) = (remote, file)
        } else if !isAdmin {
            (described.context, described.file) = (".", file)
        } else {
            let context: String = "\(directory.path)/context"
            described.context = context
            described.file = try await Thread.value {
                Result { try Self.unpack(directory.upload, to: context, finding: file) }
            }.get()
        }
        // The node's root does not unpack the context of a limited socket.
        let source: BuildRequest.Source =
            isAdmin || described.isRemote ? .directory(directory.path) : .archive(directory.upload)
        let build: BuildRequest = try BuildRequest(described, from: source, for: request)
        return .stream { output in
            defer { withExtendedLifetime(directory) { slot.release() } }
            let show: BuildLog = { text in
                if !request.flag("q") { try await output.write(json: ["stream": .text(text)]) }
            }
            do {
                for name in warnings { try await show("WARNING: Hivemind ignores the build option `\(name)`\n") }
                try await builder.queue(build, log: show)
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

    private static func options(of request: DockerRequest, names: [String]) throws -> ImageBuild {
        var build: ImageBuild = ImageBuild(
            image: names[0], context: "", target: request.query("target"), arguments: try pairs("buildargs", request),
            labels: try pairs("labels", request), isWithoutCache: request.flag("nocache"), pulls: request.flag("pull"),
            tags: Array(names.dropFirst()))
        build.extraHosts = request.queries("extrahosts")
        build.network = request.query("networkmode") == "none" ? "none" : nil
        build.sharedMemoryBytes = try request.integer("shmsize").flatMap { $0 > 0 ? Int64($0) : nil }
        build.ulimits = (JSONValue(parsing: request.query("ulimits") ?? "[]")?.array ?? []).map {
            "\($0["Name"]?.text ?? "")=\($0["Soft"]?.integer ?? 0):\($0["Hard"]?.integer ?? 0)"
        }
        // The header is JSON in the URL alphabet of Base64.
        let header: String = (request.header("X-Registry-Config") ?? "").replacingBytes("-", with: "+")
            .replacingBytes("_", with: "/")
        let logins: String = String(utf8: Data(base64Encoded: header) ?? Data())
        for (server, login) in JSONValue(parsing: logins)?.members ?? [:] {
            guard let username = login["username"]?.text, let password = login["password"]?.text else { continue }
            build.logins[RegistryName.canonical(RegistryName.host(of: server))] = RegistryLogin(
                username: username, secret: Secret(password))
        }
        return build
    }

    private static func pairs(_ name: String, _ request: DockerRequest) throws -> [String] {
        guard let value = JSONValue(parsing: request.query(name) ?? "{}"),
            value == .null || value == .object(value.members)
        else {
            throw DockerError(400, "invalid \(name): expected a JSON object")
        }
        return value.members.filter { $0.value != .null }.map { "\($0.key)=\($0.value.plainText)" }.sorted()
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
