// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Console
internal import FoundationEssentials
internal import Glibc
internal import Programs
internal import Projects
internal import Synchronization

/// The folder on this machine from which a moved project is deployed. It gets the files that the project reads, but not its data.
struct MovedFolder: Sendable {
    static let overrideFile: String = "compose.hivemind.yaml"
    private static let heading: String = "# Written by `hivemind import docker`.\n"
    private static let ending: String = "# End of the import's lines.\n"

    let path: String
    private let server: DockerServer
    /// The project as Docker Compose read it on the server.
    private let origin: ComposeRequest

    /// - Parameter container: the newest one of the project.
    init(in parent: String, _ container: DockerContainer, _ server: DockerServer) async throws {
        let names: [String] = ["", "-hivemind"].map { "\(parent)/\(ObjectName.make(container.project))\($0)" }
        let own: String? = names.first { LocalFiles.real.kind("\($0)/\(Self.overrideFile)") == .file }
        guard let path = own ?? names.first(where: { LocalFiles.real.kind($0) == .missing }) else {
            throw CLIError(
                .conflict, "the folder `\(names[1])` exists already", hint: "run the import in another directory")
        }
        func paths(_ key: String) -> [String] {
            container.label("project.\(key)").split(separator: ",").map { String($0) }
        }
        let home: String = try await server.run(#"printf %s "$HOME""#)
        var origin = ComposeRequest(
            environment: ["HOME": home],
            currentDirectory: PathText.absolute(container.label("project.working_dir"), from: "/"))
        (origin.files, origin.environmentFiles) = (paths("config_files"), paths("environment_file"))
        (origin.projectName, origin.projectDirectory) = (container.project, origin.currentDirectory)
        (self.path, self.server, self.origin) = (path, server, origin)
        try FileManager.default.createDirectory(
            atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        if own == nil { try write(override: [:]) }
    }

    /// The place of a path of the server, relative to the folder.
    func relative(_ remote: String) -> String {
        let clean: String = PathText.clean(remote)
        return clean.isInside(origin.currentDirectory)
            ? "./\(clean.below(origin.currentDirectory))" : "./outside\(clean)"
    }

    func local(_ remote: String) -> String { PathText.absolute(relative(remote), from: path) }

    /// Loads the project with the server's paths, fetches the files that it reads, and writes `.env`.
    /// - Returns: also the project with its `env_file` keys, once with the server's paths and once with the folder's.
    func load(_ containers: [DockerContainer]) async throws -> (project: Project, there: Project, here: Project) {
        var request: ComposeRequest = origin
        var fetched: Set<String> = []
        (request.isForNames, request.profiles) = (true, ["*"])
        let there: Project = try await load(&request, containers, &fetched)
        let used: [Project.Service] = there.services.filter { service in
            containers.contains { $0.service == service.name }
        }
        (request.isForNames, request.profiles) = (false, Set(used.compactMap(\.profiles.first)).sorted())
        let project: Project = try await load(&request, containers, &fetched)

        var added: [String: String] = request.environment.filter { $0.key != "HOME" }
        added["COMPOSE_FILE"] = (project.origin.composeFiles.map(relative) + [Self.overrideFile]).joined(separator: ":")
        (added["COMPOSE_PROJECT_NAME"], added["COMPOSE_PROFILES"]) = (
            project.name, project.origin.profiles.joined(separator: ",")
        )
        let others: [String] = project.origin.variableFiles.map(local).filter { $0 != "\(path)/.env" }
        var text: [UInt8] = Self.original("\(path)/.env") + Array(Self.heading.utf8) + others.flatMap(Self.original)
        for (name, value) in added.sorted(on: \.key) {
            let escaped: String = ["\\", "\"", "$"].reduce(value) { $0.replacingBytes($1, with: "\\\($1)") }
            text += "\(name)=\"\(escaped)\"\n".utf8
        }
        try replaceFile("\(path)/.env", with: text + Self.ending.utf8)
        var own = ComposeRequest(environment: [:], currentDirectory: path)
        (own.files, own.isForNames, own.profiles) = (project.origin.composeFiles.map(local), true, ["*"])
        do { return (project, there, try own.load(own.localFiles)) } catch { throw CLIError.faults(error) }
    }

    /// Repeats the load until it asks for no new file, and misses no variable that a container has.
    private func load(_ request: inout ComposeRequest, _ containers: [DockerContainer], _ fetched: inout Set<String>)
        async throws -> Project
    {
        let asked: Mutex<Set<String>> = Mutex(
            Set(request.files.map { PathText.absolute($0, from: origin.currentDirectory) }))
        let access = FileAccess(
            kind: { remote in
                asked.withLock { _ = $0.insert(remote) }
                return LocalFiles.real.kind(local(remote))
            },
            read: { (remote: String) throws(FileAccess.Failure) -> [UInt8] in
                PathText.name(of: remote) == ".env"
                    ? Self.original(local(remote)) : try LocalFiles.real.access.read(local(remote))
            })
        while true {
            let result = Result { () throws(ComposeError) -> Project in try request.load(access) }
            let new: Set<String> = asked.withLock { $0.subtracting(fetched) }
            guard new.isEmpty || fetched.count > 1_000 else {
                try await fetch(new.sorted(), test: "-f")
                fetched.formUnion(new)
                continue
            }
            let uses: [VariableUse] =
                switch result {
                case .success(let project): project.origin.uses
                case .failure(let error): error.uses
                }
            let count: Int = request.environment.count
            // Those came from the shell that ran `docker compose up`.
            for use in uses where !use.isSet && use.fallback == nil {
                request.environment[use.name] = containers.lazy.compactMap { $0.environment[use.name] }.first
            }
            if request.environment.count <= count { return try result.mapError { CLIError.faults($0) }.get() }
        }
    }

    /// A file of variables without the lines of an earlier import.
    private static func original(_ path: String) -> [UInt8] {
        // A byte order mark is valid only at the start of a file.
        var bytes: [UInt8] = Array(((try? LocalFiles.real.read(path)) ?? []).trimmingPrefix("\u{feff}".utf8))
        if let first = bytes.firstRange(of: heading.utf8),
            let last = bytes[first.upperBound...].firstRange(of: ending.utf8)
        {
            bytes.removeSubrange(first.lowerBound..<last.upperBound)
        }
        return bytes.isEmpty || bytes.last == 10 ? bytes : bytes + [10]
    }

    /// Copies those paths that exist. A file that was edited here later than on the server stays.
    /// - Parameter hidden: directories whose content is left out.
    func fetch(_ paths: [String], test: String = "-e", hiding hidden: [String] = []) async throws {
        func isBelow(_ path: String, _ others: [String]) -> Bool { others.contains { $0 != path && path.isInside($0) } }
        func target(_ path: String) -> String { PathText.absolute(relative(path), from: "/data") }
        let roots: [String] = Set(paths).filter { test == "-f" || !isBelow($0, paths) }.sorted()
        // Nothing can be mounted below the project's own directory, which is read-only.
        for group in Dictionary(grouping: roots, by: { target($0) == "/data" }).values {
            var script: String = ""
            for root in group {
                script +=
                    "! test \(test) \(root.singleQuoted) || " + DockerServer.mount(.init(name: root), at: target(root))
            }
            for path in Set(hidden) where isBelow(path, group) && !isBelow(path, hidden) {
                script += DockerServer.mount(nil, at: target(path))
            }
            script += "[ $# != 0 ] || " + DockerServer.mount(nil, at: "/data")
            try await receive(script, deletingIn: test == "-f" ? [] : group.map { String(target($0).dropFirst(5)) })
        }
    }

    /// - Parameter directories: below the folder, with a leading slash.
    private func receive(_ mounts: String, deletingIn directories: [String]) async throws {
        let terminal: Terminal = Terminal.current
        let backups: String = "\(path).replaced/\(terminal.now().milliseconds)"
        // On the old server itself, this folder may be inside the project's.
        let own: [String] = path.isInside(origin.currentDirectory) ? [path, "\(path).replaced"] : []
        let rules: [String] =
            ["- /\(Self.overrideFile)", "P /.env", "P /outside"] + own.map { "- /\($0.below(origin.currentDirectory))" }
            + directories.map { "R \($0)/**" } + ["P *"]
        let flags: [String] =
            [
                "-a", "--no-D", "--safe-links", "--update", "--chmod=ug-s", "--delete", "--backup",
                "--backup-dir=\(backups)",
            ]
            + rules.map { "--filter=\($0)" }
        let session: SSHSession = try await server.start(mounts + DockerServer.tools(CopyTools.sender))
        let stream: ProgramStart.File = .open(session.handOver())
        let script: String =
            "umask 77; " + CopyTools.receiver(flags.map(\.singleQuoted).joined(separator: " "), into: path)
        let start: ProgramStart = .command(["sh", "-c", script], files: [0: .nothing, 3: stream, 4: stream])
        let outcome: ProgramStart.Outcome? = try start.run(bytesMax: 2_000, within: nil)
        chmod(path, 0o700)
        if LocalFiles.real.kind(backups) == .directory {
            terminal.note(
                "note: files of the folder have changed on the server; their earlier versions are in `\(backups)`")
        }
        guard outcome?.status != 0, outcome?.status != 24 else { return }
        try await session.finish(within: .seconds(30))
        throw CLIError(
            .general, "cannot copy the project's files to `\(path)`: \(outcome?.text.printable ?? "")",
            hint: "check the free space of this machine")
    }

    /// - Parameter override: a key of a service that ends with `!` replaces the value of the earlier files.
    func write(override: JSONValue) throws {
        var yaml: String = try JSONText.yaml(override)
        for key in ["ports", "env_file"] {
            yaml = yaml.replacingBytes("\n    \(key)!:", with: "\n    \(key): !override")
        }
        try replaceFile(
            "\(path)/\(Self.overrideFile)", with: (Self.heading + (override == [:] ? "services: {}\n" : yaml)).utf8)
    }
}
