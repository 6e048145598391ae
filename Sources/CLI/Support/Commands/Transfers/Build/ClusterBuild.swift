// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import BaseText
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model

/// Builds an image with the cluster's builder, and shows its log.
struct ClusterBuild {
    let client: Client
    let terminal: Terminal

    /// Nil if a program of this machine should build.
    func builder(for build: ImageBuild) async throws -> BuilderView? {
        let wanted: String? = terminal.setting("HIVEMIND_BUILDER")
        guard wanted == nil || wanted == "buildah" else { return nil }
        let view: BuilderView = try await client.call(BuildAPI.builder).value
        guard view.available else { return nil }
        if view.buildkit == true, Buildx.program != nil { return view }
        guard let local = try? ImageBuild.builder(terminal) else {
            return !BuildKitCommand.isChosen(terminal) || view.pinned ? view : nil
        }
        // An upload has no SSH keys, and a local builder may be newer than that of the node's system.
        let needsThisMachine: Bool =
            !build.ssh.isEmpty || build.isRemote && GitContext(build.context) == nil
            || build.contexts.values.contains { value in
                ["git@", "ssh:", "oci-layout:"].contains { value.hasBytePrefix($0) }
            }
        return !needsThisMachine && (view.pinned || local == .buildah) ? view : nil
    }

    func run(_ given: ImageBuild, on builder: BuilderView) async throws -> ItemList<ImageSummary> {
        try await client.requireSupportedCluster()
        let build: ImageBuild = try completed(given)
        try build.validate()
        if let program: String = Buildx.program {
            return try await terminal.wait(interrupted: "the build of `\(build.image)` was cancelled") {
                try await BuildxSession(client: client, terminal: terminal, program: program).run(build)
            }
        }
        terminal.note(
            "note: the whole build context is uploaded, also its ignored files, because this client was "
                + "installed without "
                + "its package")
        return try await upload(build)
    }

    private func upload(_ build: ImageBuild) async throws -> ItemList<ImageSummary> {
        let archive: NamelessFile = try pack(build)
        defer { withExtendedLifetime(archive) {} }
        // The daemon limits the time of the upload and of the build.
        let request: APIRequest = client.request(
            BuildAPI.build.description, body: .file(archive.path), timeout: .seconds(4 * 3_600))
        let log: BuildOutput = BuildOutput(terminal)
        defer { log.finish() }
        do {
            for try await bytes in client.transport.lines(request) where !bytes.isEmpty {
                let event: BuildEvent = try JSON.decode(BuildEvent.self, from: Data(bytes))
                if let images = event.images { return images }
                if let problem = event.error {
                    let reply: APIReply = APIReply(status: problem.status, body: Array(try JSON.encode(problem)))
                    guard problem.cause == .buildFailed else { throw Client.error(reply, request) }
                    throw CLIError(
                        .general, "image `\(build.image)` was not built: \(problem.detail)",
                        hint: "check the builder's output above")
                }
                log.show(Array((event.log ?? "").utf8))
            }
        } catch let refused as RefusedReply { throw Client.error(refused.reply, request) }
        throw CLIError(
            .general, "the node ended the build of `\(build.image)` without a result",
            hint: "check `hivemind status`, then try again")
    }

    private func text(at path: String) -> String? {
        (try? terminal.readFile(InputSource(argument: path))).map { String(utf8: $0) }
    }

    /// Adds the Dockerfile, its ignore file, the values of bare arguments, and logins.
    private func completed(_ given: ImageBuild) throws -> ImageBuild {
        var build: ImageBuild = given
        build.arguments = given.arguments.compactMap { name in
            name.containsBytes("=") ? name : terminal.environment(name).map { "\(name)=\($0)" }
        }
        if !given.isRemote {
            let paths: [String] = given.dockerfilePaths
            let file: String = paths.first { $0 == "-" || access($0, F_OK) == 0 } ?? paths[0]
            guard let dockerfile = given.dockerfileText ?? text(at: file) else {
                throw CLIError(
                    .general, "cannot read the Dockerfile `\(file)`",
                    hint: "check the context, or name the file with -f")
            }
            let ignoreFiles: [String] = given.ignoreFiles(dockerfile: given.dockerfileText == nil ? file : nil)
            (build.file, build.dockerfileText) = (nil, dockerfile)
            build.ignoreText = given.ignoreText ?? ignoreFiles.lazy.compactMap { text(at: $0) }.first
        }
        build.logins = logins(for: build)
        return build
    }

    /// Writes the description and the contexts.
    private func pack(_ given: ImageBuild) throws -> NamelessFile {
        var build: ImageBuild = given
        var folders: [(name: String, path: String)] = []
        if !given.isRemote {
            folders.append(("context", given.context))
            build.context = "context"
        }
        for (name, path) in given.contexts.sorted(by: <) where ImageBuild.isDirectory(path) {
            build.contexts[name] = "context\(folders.count)"
            folders.append(("context\(folders.count)", path))
        }
        let archive: NamelessFile = try NamelessFile()
        var buffer: [UInt8] = FileSystemArchive.member(BuildAPI.descriptionFile, Array(try JSON.encode(build)))
        var offset: Int64 = 0
        for folder in folders {
            let directory: Int32 = open(folder.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard directory >= 0 else {
                throw CLIError(
                    .general, "cannot read the build context `\(folder.path)`: \(errorText(errno))",
                    hint: "specify a directory")
            }
            defer { close(directory) }
            let output: TarWriter.Output = { bytes throws(ArchiveError) in
                buffer += bytes
                guard buffer.count >= 1 << 20 else { return }
                do throws(CLIError) { try archive.write(buffer, at: offset) } catch {
                    throw ArchiveError(error.message)
                }
                offset += Int64(buffer.count)
                buffer.removeAll(keepingCapacity: true)
            }
            do { try TarWriter.write(directory, as: folder.name, to: output) } catch {
                throw CLIError(
                    .general, "cannot pack the build context `\(folder.path)`: \(error.message)",
                    hint: "move files that the build does not need out of the context")
            }
        }
        try archive.write(buffer + TarMember.end, at: offset)
        return archive
    }

    /// The user's Docker logins, only for the registries of the build's base images.
    private func logins(for build: ImageBuild) -> [String: RegistryLogin] {
        // Work that another caller stored must not get this user's logins.
        guard client.limits == nil else { return [:] }
        let handover: LoginHandover = LoginHandover(client: client, terminal: terminal)
        return build.registries.reduce(into: [:]) { $0[$1] = handover.login(for: $1) }
    }
}
