// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import BaseText
internal import ContainerRuntime
internal import DaemonSupport
internal import DockerReading
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
internal import Model

/// `POST /build`: unpacks the context and runs `hivemind build` on it.
struct ImageBuild: Sendable {
    /// Parameters that `hivemind build` has no flag for.
    private static let unused: [String] = [
        "cachefrom", "cgroupparent", "cpuperiod", "cpuquota", "cpusetcpus", "cpusetmems", "cpushares", "extrahosts",
        "isolation", "memory", "memswap", "securityopt", "shmsize", "squash", "ulimits",
    ]

    let images: DockerImages
    let configuration: DaemonConfiguration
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
        let flags: [String] = try Self.flags(request, arguments) + names.map { "--tag=\($0)" }
        let warnings: [String] = (Self.unused + ["networkmode"]).filter(isSet)
        let workspace: Workspace = try await Workspace(for: request, configuration)
        let builder: String = try builder()
        let context: String = "\(workspace.path)/context"
        let dockerfile: String = try await Thread.value {
            Result { try Self.unpack(workspace.upload, to: context, reading: file) }
        }.get()
        return .stream { output in
            func show(_ text: String) async throws {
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
                var settings: [String: String] = ["HIVEMIND_BUILDER": builder]
                for base in Dockerfile.images(in: dockerfile, arguments: arguments) {
                    guard builder != "buildctl", let image = try? await images.find(base, request),
                        !image.stored.isEmpty
                    else { continue }
                    try await supply(image, to: builder, workspace)
                    // Buildah and Podman fail to cache steps on top of an image that has no history.
                    if (image.document["history"]?.array ?? []).isEmpty { settings["BUILDAH_LAYERS"] = "false" }
                }
                let words: [String] = [try Workspace.cli(), "build", "--file=\(context)/\(file)", context]
                try await workspace.run(words + flags, settings: settings, show: show)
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

    private static func flags(_ request: DockerRequest, _ arguments: [String: String]) throws -> [String] {
        var flags: [String] = arguments.map { "--build-arg=\($0.key)=\($0.value)" }.sorted()
        flags += try pairs("labels", request).map { "--label=\($0.key)=\($0.value)" }.sorted()
        if let target = request.query("target") { flags.append("--target=\(target)") }
        if request.flag("nocache") { flags.append("--no-cache") }
        if request.flag("pull") { flags.append("--pull") }
        return flags
    }

    /// Docker is used only on request, because its client may be connected to this daemon.
    private func builder() throws -> String {
        let environment: [String: String] = ProcessInfo.processInfo.environment
        let directories: [String] = (environment["PATH"] ?? "").splitBytes(at: ":")
        let installed: String? = ["podman", "buildah", "buildctl"].first { name in
            directories.contains { access("\($0)/\(name)", X_OK) == 0 }
        }
        guard let chosen = environment["HIVEMIND_BUILDER"] ?? installed else {
            throw DockerError(
                501, "no image builder is installed on this node; install one, for example with `apt install buildah`")
        }
        return chosen
    }

    /// The builder has its own image store, and would not find a base image that was loaded into this node.
    private func supply(_ image: DockerImage, to builder: String, _ workspace: Workspace) async throws {
        let archive: String = "\(workspace.path)/base.tar"
        defer { unlink(archive) }
        try await workspace.run([try Workspace.cli(), "image", "save", image.reference, "--output=\(archive)"])
        try await workspace.run(
            builder == "buildah" ? [builder, "pull", "docker-archive:\(archive)"] : [builder, "load", "-i", archive])
    }

    /// Blocks. Returns the text of the Dockerfile.
    private static func unpack(_ archive: String, to context: String, reading name: String) throws -> String {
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
        let (base, path): (String, String) = (resolved(context), resolved("\(context)/\(name)"))
        var status: stat = stat()
        guard path.hasBytePrefix("\(base)/"), stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            status.st_size <= 1 << 20, let text = FileManager.default.contents(atPath: path)
        else {
            throw DockerError(
                400, "Cannot locate specified Dockerfile: \(name) must be a file of at most 1 MiB in the context")
        }
        return String(decoding: text, as: UTF8.self)
    }

    private static func resolved(_ path: String) -> String {
        guard let real = realpath(path, nil) else { return "" }
        defer { free(real) }
        return String(cString: real)
    }
}
