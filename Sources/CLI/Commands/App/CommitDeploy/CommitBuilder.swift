// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import Projects

/// Builds the images of a commit on this node, and imports them.
struct CommitBuilder: Sendable {
    private static let processesMax: Int = 4_096

    let job: CommitJob

    private var terminal: Terminal { Terminal.current }
    private var archive: String { "\(job.directory)/image.tar" }

    private var client: Client {
        Client(
            transport: SocketTransport(socket: job.socket, identity: IdentityFile(path: job.builderTokenFile)),
            namespace: nil)
    }

    /// Buildah in its own process and mount namespaces, so that a killed build leaves no process and no mount.
    private var buildah: [String] {
        [
            "setpriv", "--pdeathsig", "KILL", "unshare", "--pid", "--kill-child", "--mount-proc", "buildah",
            "--root", job.cacheDirectory, "--runroot", "\(job.directory)/run", "--cgroup-manager", "cgroupfs",
        ]
    }

    /// Builds the images that this node lacks.
    func ensure(_ builds: [ImageBuild]) async throws {
        guard !builds.isEmpty else { return }
        guard let memory: Int64 = job.buildMemoryBytes else {
            throw CLIError(
                .permission, "the token that set the source has limits, so it may not run builds on a node",
                hint: "build the image in CI, or ask an operator whose token has no limits to set the source")
        }
        let stored: [String] = try await client.call(ImageAPI.list).value.items.map(\.name)
        for build in builds where !stored.contains(build.image) {
            terminal.note("building \(build.image)")
            if (terminal.setting("HIVEMIND_BUILDER") ?? "buildah") == "buildah" {
                try await runBuildah(build, memory: memory)
            } else {
                _ = try await build.run(client, terminal)
            }
        }
    }

    private func runBuildah(_ build: ImageBuild, memory: Int64) async throws {
        guard ChildProgram.find("buildah", path: terminal.environment("PATH")) != nil else {
            throw CLIError(
                .general, "buildah is not installed on the leader", hint: "on every node, run: apt install buildah")
        }
        try FileManager.default.createDirectory(
            atPath: job.cacheDirectory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        var build: ImageBuild = build
        for image in Self.baseImages(String(decoding: try LocalFiles.real.read(build.file ?? ""), as: UTF8.self)) {
            do {
                try await provide(image)
                build.pulls = false
            } catch let error as CLIError {
                terminal.note("the cluster cannot provide base image \(image): \(error.message)")
            }
        }
        limitProcesses()
        // Without `--network host`, buildah would create a bridge and firewall rules on the node.
        let limits: [String] = [
            "--network", "host", "--force-rm", "--memory", "\(memory)", "--memory-swap", "\(memory)", "--cpu-period",
            "100000",
            "--cpu-quota", "200000", "--cgroup-parent", "/\(job.buildCgroup)/step", "--runtime-flag",
            "root=\(job.directory)/runc",
        ]
        unlink(archive)
        for command in ImageBuild.Builder.buildah.commands(build, archive: archive) {
            let code: Int32 = try ChildProgram.run(
                buildah + [command[1]] + (command[1] == "build" ? limits : []) + command.dropFirst(2))
            guard code == 0 else {
                throw CLIError(
                    .general, "the build of `\(build.file ?? "")` failed with exit code \(code)",
                    hint:
                        "see its log in `hivemind app source info`; a step that was killed may need more --build-memory"
                )
            }
        }
        _ = try await ImageUpload(client: client).send(archive, name: build.image, timeout: .seconds(1_800)) {
            terminal.note($0)
        }
    }

    /// Takes a base image from the cluster, so that its registry logins, mirrors and imported images apply to builds.
    private func provide(_ image: String) async throws {
        _ = try await client.call(ImageAPI.pull, body: PullImageRequest(image: image), timeout: .seconds(1_800))
        let file: Int32 = open(archive, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        defer { close(file) }
        try await client.pieces(ImageAPI.archive, query: [("name", image)], timeout: nil) { bytes in
            guard write(file, bytes, bytes.count) == bytes.count else {
                throw CLIError(.general, "cannot write `\(archive)`")
            }
        }
        let outcome: ProgramStart.Outcome? = try ProgramStart.command(
            buildah + ["pull", "--quiet", "docker-archive:\(archive)"]
        ).run(bytesMax: 65_536, within: nil)
        guard let outcome, outcome.status == 0, let id = outcome.text.split(separator: "\n").last,
            try ChildProgram.run(buildah + ["tag", String(id), image]) == 0
        else { throw CLIError(.general, outcome?.text ?? "") }
    }

    /// The images that FROM names by tag and without variables. Buildah pulls the others.
    private static func baseImages(_ dockerfile: String) -> [String] {
        var known: Set<String> = ["scratch"]
        var images: [String] = []
        for line in dockerfile.split(whereSeparator: \.isNewline) {
            let words: [String] = line.split(whereSeparator: \.isWhitespace).filter { !$0.hasPrefix("-") }.map {
                String($0)
            }
            guard words.first?.uppercased() == "FROM",
                words.count == 2 || words.count == 4 && words[2].uppercased() == "AS"
            else { continue }
            if known.insert(words[1].lowercased()).inserted, !words[1].contains(where: { "$@\\".contains($0) }) {
                images.append(words[1])
            }
            if words.count == 4 { known.insert(words[3].lowercased()) }
        }
        return images
    }

    /// Buildah has no option for this limit. It is set on a parent, because runc deletes its cgroup after each step.
    private func limitProcesses() {
        let root: String =
            access("/sys/fs/cgroup/cgroup.controllers", F_OK) == 0 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/pids"
        mkdir("\(root)/\(job.buildCgroup)", 0o755)
        let file: Int32 = open("\(root)/\(job.buildCgroup)/pids.max", O_WRONLY | O_CLOEXEC)
        defer { close(file) }
        let text: [UInt8] = Array("\(Self.processesMax)".utf8)
        if write(file, text, text.count) < 0 {
            terminal.note("warning: cannot limit the number of processes of the build")
        }
    }
}
