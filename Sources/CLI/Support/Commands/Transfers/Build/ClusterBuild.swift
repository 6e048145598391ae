// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import BaseText
internal import Console
internal import Dockerfiles
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model

/// Uploads the files of a build to a node, and shows the log of the cluster's builder.
struct ClusterBuild {
    let client: Client
    let terminal: Terminal

    /// Whether the cluster should build, and not a program of this machine.
    func isChosen(for build: ImageBuild) async throws -> Bool {
        let wanted: String? = terminal.setting("HIVEMIND_BUILDER")
        guard wanted == nil || wanted == "buildah" else { return false }
        let view: BuilderView
        do { view = try await client.call(BuildAPI.builder).value } catch let error as CLIError
            where error.exit == .notFound || error.code == Problem.Code.methodNotAllowed.rawValue
        {
            // Release 0.3.0 has no such endpoint.
            return false
        }
        guard view.available else { return false }
        guard let local = try? ImageBuild.builder(terminal) else {
            return !BuildKitCommand.isChosen(terminal) || view.pinned
        }
        // Only this machine has the user's SSH keys, and its builder may be newer than that of the node's system.
        let needsThisMachine: Bool =
            !build.ssh.isEmpty || build.isRemote && GitContext(build.context) == nil
            || build.contexts.values.contains { value in
                ["git@", "ssh:", "oci-layout:"].contains { value.hasBytePrefix($0) }
            }
        return !needsThisMachine && (view.pinned || local == .buildah)
    }

    func run(_ build: ImageBuild) async throws -> ItemList<ImageSummary> {
        let archive: NamelessFile = try pack(build)
        defer { withExtendedLifetime(archive) {} }
        // The daemon limits the time of the upload and of the build.
        let request: APIRequest = client.request(
            BuildAPI.build.description, body: .file(archive.path), timeout: .seconds(4 * 3_600))
        var line: [UInt8] = []
        defer { show(line) }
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
                for byte in (event.log ?? "").utf8 {
                    if byte != 10 { line.append(byte) }
                    guard byte == 10 || line.count >= 1 << 16 else { continue }
                    show(line)
                    line = []
                }
            }
        } catch let refused as RefusedReply { throw Client.error(refused.reply, request) }
        throw CLIError(
            .general, "the node ended the build of `\(build.image)` without a result",
            hint: "check `hivemind status`, then try again")
    }

    /// A step must not control the user's terminal.
    private func show(_ line: [UInt8]) {
        guard !line.isEmpty else { return }
        terminal.writeError(Array("\(String(decoding: line, as: UTF8.self).printable)\n".utf8))
    }

    private func text(at path: String) -> String? {
        (try? terminal.readFile(InputSource(argument: path))).map { String(decoding: $0, as: UTF8.self) }
    }

    private func ignoreText(in directory: String, dockerfile: String?) -> String {
        let folders: [String] = (dockerfile.map { [$0] } ?? []) + ["\(directory)/"]
        let paths: [String] = folders.flatMap { ["\($0).dockerignore", "\($0).containerignore"] }
        return paths.lazy.compactMap { text(at: $0) }.first ?? ""
    }

    /// Writes the description and the files that `.dockerignore` does not exclude.
    private func pack(_ given: ImageBuild) throws -> NamelessFile {
        var build: ImageBuild = given
        var folders: [(name: String, path: String, ignore: String)] = []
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
            let ignore: String = ignoreText(in: given.context, dockerfile: given.dockerfileText == nil ? file : nil)
            folders.append(("context", given.context, ignore))
            (build.context, build.file, build.dockerfileText, build.ignoreText) = ("context", nil, dockerfile, "")
        }
        for (name, path) in given.contexts.sorted(by: <) where ImageBuild.isDirectory(path) {
            build.contexts[name] = "context\(folders.count)"
            folders.append(("context\(folders.count)", path, ignoreText(in: path, dockerfile: nil)))
        }
        build.logins = logins(for: build)
        let archive: NamelessFile = try NamelessFile()
        var buffer: [UInt8] = FileSystemArchive.member(BuildAPI.descriptionFile, Array(try JSON.encode(build)))
        var offset: Int64 = 0
        for folder in folders {
            let directory: Int32 = open(folder.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard directory >= 0 else {
                throw CLIError(
                    .general, "cannot read the build context `\(folder.path)`: \(String(cString: strerror(errno)))",
                    hint: "specify a directory")
            }
            defer { close(directory) }
            let rules: IgnoreRules = IgnoreRules(folder.ignore)
            let choose: (String) -> TarWriter.Choice = {
                !rules.excludes($0) ? .whole : rules.mayInclude(below: $0) ? .content : .nothing
            }
            let output: TarWriter.Output = { bytes throws(ArchiveError) in
                buffer += bytes
                guard buffer.count >= 1 << 20 else { return }
                do throws(CLIError) { try archive.write(buffer, at: offset) } catch {
                    throw ArchiveError(error.message)
                }
                offset += Int64(buffer.count)
                buffer.removeAll(keepingCapacity: true)
            }
            do { try TarWriter.write(directory, as: folder.name, choosing: choose, to: output) } catch {
                throw CLIError(
                    .general, "cannot pack the build context `\(folder.path)`: \(error.message)",
                    hint: "list files that the build does not need in .dockerignore")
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
