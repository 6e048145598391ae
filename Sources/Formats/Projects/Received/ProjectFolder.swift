// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model

/// The files of a commit or an archive. Its Compose file can read neither other files of the node nor the node's environment.
struct ProjectFolder: Sendable {
    static let timeZoneFiles: [String] = ["/etc/localtime", "/etc/timezone"]
    /// macOS adds these to a folder or an archive.
    private static let finderNames: Set<String> = [".DS_Store", "__MACOSX"]

    let confined: ConfinedFiles
    let files: LocalFiles
    /// Has the directory and the Compose files.
    private(set) var request: ComposeRequest
    private let job: ProjectJob

    init(_ job: ProjectJob) throws(CLIError) {
        self.job = job
        let isCommit: Bool = job.origin == .commit
        let confined: ConfinedFiles = ConfinedFiles(
            directory: isCommit ? job.folder : Self.unwrapped(job), noun: isCommit ? "repository" : "archive")
        let plain: LocalFiles = confined.files()
        let named: [String] = job.paths.isEmpty ? ["."] : job.paths
        let paths: [String] = named.map { PathText.clean("\(ConfinedFiles.root)/\($0)") }
        var appended: [String: String] = [:]
        // The variables of a commit name its revision, and would restart the app each time.
        let variables: [String] =
            VariableFile.split(job.env?.text ?? "").definitions.map(\.name)
            + (isCommit ? [] : Array(job.variables.keys))
        for (name, path) in zip(named, paths) {
            // `COMPOSE_FILE` in .env can name a file with another name.
            let names: [String] = LoneDockerfile.composeNames + (plain.mentionsComposeFile(in: path) ? [".env"] : [])
            let hasFile: Bool = paths.count == 1 && names.contains { plain.kind("\(path)/\($0)") == .file }
            guard confined.real(path) == nil || plain.kind(path) != .file && !hasFile else { continue }
            if paths.count == 1, confined.real(path) != nil,
                let text = LoneDockerfile.composeText(
                    in: path, plain.access, names: variables,
                    files: job.environmentName.map { [".env.\($0)"] }?.filter { plain.kind("\(path)/\($0)") == .file }
                        ?? [])
            {
                appended["\(path)/compose.yaml"] = text
                continue
            }
            let option: String = isCommit ? "--path" : "?file=PATH"
            throw .usage(
                "the \(confined.noun) has no Compose file at `\(name)`, and no Dockerfile",
                hint: Self.findComposeFile(in: confined).map {
                    "the \(confined.noun) has `\($0)`; choose it with \(option)"
                }
                    ?? "\(isCommit ? "commit" : "add") one of them, or name the file or its directory with \(option)"
            )
        }
        let isFile: Bool = plain.kind(paths[0]) == .file
        let directory: String = isFile ? PathText.directory(of: paths[0]) : paths[0]
        self.confined = confined
        appended["\(directory)/.env"] = job.env?.text
        if let name: String = job.environmentName, plain.kind("\(directory)/.env.\(name)") == .file {
            // The variables that were given override those of both files.
            appended["\(directory)/.env.\(name)"] = job.env?.text
        }
        files = confined.files(appending: appended)
        request = ComposeRequest(environment: job.variables, currentDirectory: directory)
        if isFile { request.files = paths }
    }

    /// `tar -c shop` and the downloads of git servers put the project into one directory.
    static func unwrapped(_ job: ProjectJob) -> String {
        let names = directoryEntries(job.folder).filter {
            !finderNames.contains($0)
        }
        // A link could lead to any directory of the node.
        var info = stat()
        guard names.count == 1, lstat("\(job.folder)/\(names[0])", &info) == 0, info.st_mode & S_IFMT == S_IFDIR,
            job.paths.allSatisfy({ LocalFiles.real.kind("\(job.folder)/\($0)") == .missing })
        else { return job.folder }
        return "\(job.folder)/\(names[0])"
    }

    /// Searches the entries nearest to the root, for a hint.
    private static func findComposeFile(in confined: ConfinedFiles) -> String? {
        var queue: ArraySlice<String> = [""]
        for _ in 0..<1_000 {
            guard let prefix: String = queue.popFirst() else { break }
            guard let path: String = confined.real(PathText.clean("\(ConfinedFiles.root)/\(prefix)")),
                let names: [String] = try? FileManager.default.contentsOfDirectory(atPath: path)
            else { continue }
            if let name = LoneDockerfile.composeNames.first(where: { names.contains($0) }) { return prefix + name }
            queue += names.sorted().prefix(100).map { "\(prefix)\($0)/" }
        }
        return nil
    }

    func checkMounts(of project: Project, running: [ServiceSpec]) throws(CLIError) {
        for volume in project.volumes where ["none", "bind"].contains(volume.driverOptions["type"] ?? "none") {
            guard let device = volume.driverOptions["device"] else { continue }
            // `${PWD}/..` starts with the root, and is a relative path.
            let isAbsolute: Bool = device.hasBytePrefix("/") && !device.hasBytePrefix(ConfinedFiles.root)
            if job.origin == .archive, isAbsolute, mayMountFromNode(device) { continue }
            try requireInside(PathText.absolute(device, from: project.directory), "volume `\(volume.name)`")
        }
        for service in project.services {
            let mounts: [MountSpec] = running.first { $0.name == ObjectName.make(service.name) }?.mounts ?? []
            for mount in service.mounts where mount.kind == .bind {
                // `up` never mounts the node's own Docker socket.
                guard let source = mount.source, !mayMountFromNode(source), !source.hasSuffix("/docker.sock")
                else { continue }
                try requireInside(source, "a bind mount of service `\(service.name)`")
                guard !mount.isReadOnly, files.kind(source) != .file,
                    case .bind(let path)? = mounts.first(where: { $0.target == mount.target })?.source
                else { continue }
                throw CLIError.usage(
                    "service `\(service.name)` would lose access to its data in `\(path)` on the node",
                    hint:
                        "copy the data with `hivemind volume import` and mount that volume, or add `:ro` if the files are in the \(confined.noun)"
                )
            }
        }
    }

    /// Everyone who can push writes a commit. For an upload, the deploy checks its caller's permission to mount the path.
    func mayMountFromNode(_ path: String) -> Bool {
        job.origin == .commit
            ? Self.timeZoneFiles.contains(path) : !"\(PathText.clean(path))/".hasBytePrefix("\(ConfinedFiles.root)/")
    }

    /// - Returns: the path on the node.
    @discardableResult
    func requireInside(_ path: String, _ user: String) throws(CLIError) -> String {
        if let real: String = confined.real(path) { return real }
        throw .usage(
            "\(user) uses `\(path)`, which is outside the \(confined.noun)",
            hint: "add the files to the \(confined.noun), or use a named volume, a secret or a config")
    }
}

extension LocalFiles {
    fileprivate func mentionsComposeFile(in directory: String) -> Bool {
        String(utf8: (try? read("\(directory)/.env")) ?? []).containsBytes("COMPOSE_FILE")
    }
}
