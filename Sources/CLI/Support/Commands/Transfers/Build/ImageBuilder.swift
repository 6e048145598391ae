// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import ArgumentParser
package import Console
internal import Dockerfiles
package import FeatureAPI
internal import FoundationEssentials
internal import Glibc
package import Model

extension ImageBuild {
    package enum Builder: String, CaseIterable, ExpressibleByArgument, Sendable {
        case docker, podman, buildah

        /// A client without its daemon builds nothing: then another program is better.
        static func choose(among there: [Self], hasDocker: Bool) -> Self? {
            there.first { $0 != .docker || hasDocker } ?? there.first
        }

        /// Command lines that make the image and write it into an archive.
        /// - Parameter secrets: `id=ID,src=FILE`.
        package func commands(_ build: ImageBuild, archive: String, secrets: [String] = []) -> [[String]] {
            var words = [rawValue, "build", "-t", build.image]
            for tag in build.tags { words += ["-t", tag] }
            if let file = build.file { words += ["-f", file] }
            words +=
                build.commonFlags
                + build.contexts.sorted(by: <).flatMap { ["--build-context", "\($0.key)=\($0.value)"] }
            words += secrets.flatMap { ["--secret", $0] } + build.ssh.flatMap { ["--ssh", $0] }
            if let network = build.network { words += ["--network", network] }
            if build.pulls { words.append("--pull") }
            // Without it buildah would keep no step for the next time.
            if self == .buildah { words.append("--layers") }
            // Their default, the OCI format, has no HEALTHCHECK, SHELL or ONBUILD.
            if self != .docker { words += ["--format", "docker"] }
            words.append(build.context)
            return [words, saving(build.image, archive: archive)]
        }

        /// The command line that writes an image it has into an archive.
        func saving(_ image: String, archive: String) -> [String] {
            switch self {
            case .docker: [rawValue, "save", "-o", archive, image]
            case .podman: [rawValue, "save", "--format", "docker-archive", "-o", archive, image]
            case .buildah: [rawValue, "push", "-q", image, "docker-archive:\(archive):\(image)"]
            }
        }

        package func save(_ image: String, to archive: String, _ terminal: Terminal) throws(CLIError) {
            try ImageBuild.execute(
                saving(image, archive: archive), terminal, fault: "image `\(image)` was not imported",
                hint: "check its output above, and list its images with: \(rawValue) images")
        }
    }

    /// - Throws: `CLIError` where there is none, or another than was asked for.
    package static func builder(_ terminal: Terminal) throws(CLIError) -> Builder {
        let path = terminal.environment("PATH")
        if let wanted = terminal.setting("HIVEMIND_BUILDER"), wanted != "local" {
            guard let builder = Builder(rawValue: wanted) else {
                throw .usage(
                    "invalid HIVEMIND_BUILDER `\(wanted)`", hint: "use docker, podman, buildah, buildctl or local")
            }
            return builder
        }
        let there = Builder.allCases.filter { ChildProgram.find($0.rawValue, path: path) != nil }
        let hasDocker =
            ["DOCKER_HOST", "DOCKER_CONTEXT"].contains { terminal.setting($0) != nil }
            || access("/var/run/docker.sock", F_OK) == 0
        guard let builder = Builder.choose(among: there, hasDocker: hasDocker) else {
            throw CLIError(
                .general, "no image builder is installed on this machine",
                hint: "install one, for example with apt install buildah; docker, podman and buildctl also work")
        }
        return builder
    }

    private static func execute(
        _ command: [String], _ terminal: Terminal, fault: String, hint: String
    ) throws(CLIError) {
        let program = ChildProgram.find(command[0], path: terminal.environment("PATH")) ?? command[0]
        let code = try ChildProgram.run([program] + command.dropFirst())
        guard code == 0 else {
            let shown = command.prefix(2).joined(separator: " ")
            throw CLIError(.general, "`\(shown)` exited with code \(code): \(fault)", hint: hint)
        }
    }

    /// Builds the image on the cluster, or else on this machine.
    package func run(_ client: Client, _ terminal: Terminal) async throws -> Answer<ItemList<ImageSummary>> {
        // The files of an archive are already here.
        let build: ImageBuild =
            try terminal.laptopPath == nil ? self : LaptopFiles.current?.localBuild(self, terminal) ?? self
        let cluster: ClusterBuild = ClusterBuild(client: client, terminal: terminal)
        guard let builder = try await cluster.builder(for: build) else {
            return try await build.runHere(client, terminal)
        }
        let images: ItemList<ImageSummary> = try await cluster.run(build, on: builder)
        return Answer(value: images, body: Array(try JSON.encode(images)), status: 200)
    }

    /// The files that a builder may take for the Dockerfile. Docker looks for `-f` in the working directory, and
    /// Buildah also in the context.
    var dockerfilePaths: [String] {
        file.map { [$0, "\(context)/\($0)"] } ?? Dockerfile.defaultNames.map { "\(context)/\($0)" }
    }

    private var hasUncacheableStep: Bool {
        dockerfilePaths.contains { path in
            // Reading a pipe would leave nothing for the builder.
            var info = stat()
            guard stat(path, &info) == 0, info.st_mode & S_IFMT == S_IFREG else { return false }
            let bytes = fileContents(path) ?? Data()
            return Dockerfile.hasUncacheableStep(String(utf8: bytes))
        }
    }

    private func runHere(_ client: Client, _ terminal: Terminal) async throws -> Answer<ItemList<ImageSummary>> {
        let builder: Builder? = try BuildKitCommand.isChosen(terminal) ? nil : Self.builder(terminal)
        let archive = try TemporaryFile("image")
        defer { archive.remove() }
        var files: [TemporaryFile] = []
        defer { for file in files { file.remove() } }
        func stored(_ bytes: [UInt8]) throws -> String {
            let file: TemporaryFile = try TemporaryFile("build")
            files.append(file)
            try Data(bytes).write(to: URL(filePath: file.path))
            return file.path
        }
        var build: ImageBuild = self
        if let dockerfileText { build.file = try stored(Array(dockerfileText.utf8)) }
        // These two read the Dockerfile themselves, so the cache cannot be bypassed for a single step.
        if builder == .podman || builder == .buildah, build.hasUncacheableStep { build.isWithoutCache = true }
        let mounts: [String] = try secrets.map { "id=\($0.key),src=\(try stored($0.value.bytes))" }.sorted()
        let commands: [[String]] =
            builder?.commands(build, archive: archive.path, secrets: mounts)
            ?? [BuildKitCommand.words(build, archive: archive.path, secrets: mounts, environment: terminal.environment)]
        for var command in commands {
            // The flag would override Buildah's own setting.
            if terminal.environment("BUILDAH_LAYERS") == "false" { command.removeAll { $0 == "--layers" } }
            try Self.execute(
                command, terminal, fault: "image `\(image)` was not built",
                hint: "check the builder's output above, or select another builder, such as "
                    + "HIVEMIND_BUILDER=buildah")
        }
        let reply = try await ImageUpload(client: client, isBuilt: true).send(
            archive.path, name: image, timeout: .seconds(1_800)
        ) {
            terminal.note("\(image): \($0)")
        }
        var images: Answer<ItemList<ImageSummary>> = try client.decode(reply)
        guard !tags.isEmpty else { return images }
        for tag in tags {
            let tagged = try await client.call(ImageAPI.tag, body: TagImageRequest(image: image, target: tag))
            images.value.items.append(tagged.value)
        }
        images.body = Array(try JSON.encode(images.value))
        return images
    }
}
