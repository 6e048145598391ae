// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import ArgumentParser
package import Compose
package import Console
internal import Model
package import Projects

extension ArgumentHelp {
    // Also of the verb whose `-p` is a port.
    package static let projectVariables = ArgumentHelp(
        "Read Compose variables from this file instead of .env; repeatable.", valueName: "file")
    package static let projectProfile = ArgumentHelp("Enable a Compose profile; repeatable.", valueName: "name")
    package static let projectName = ArgumentHelp("Name of the app (default: the directory name).", valueName: "name")
    package static let projectDirectory = ArgumentHelp(
        "Base directory for relative paths (default: the directory of the first Compose file).", valueName: "directory")
}

/// Which Compose file is meant, in the words of `docker compose`.
package struct ProjectOptions: ParsableArguments {
    @Option(
        "Compose file, or - for standard input; later files override earlier ones.", valueName: "file", short: "f",
        completion: .file(extensions: ["yaml", "yml"]))
    package var file: [String] = []

    @Option(help: .projectVariables, completion: .file()) package var envFile: [String] = []
    @OptionGroup package var environment: EnvironmentOption
    @Option(help: .projectProfile) package var profile: [String] = []
    @Option(name: [.customShort("p"), .customLong("project-name")], help: .projectName) package var projectName: String?
    @Option(help: .projectDirectory, completion: .directory) package var projectDirectory: String?

    @Argument(
        help: "Directory of the Compose file (default: the current directory or a parent).", completion: .directory)
    package var directory: String?

    package init() {}

    /// Tells services from the directory, as in `up shop` and `up web db`.
    /// - Parameter more: words after the first.
    package func parted(from more: [String], _ terminal: Terminal) -> (project: ProjectOptions, services: [String]) {
        guard let first = directory, !first.contains("/"), first != ".", first != ".." else { return (self, more) }
        var here = self
        here.directory = nil
        let path = terminal.absolutePath(first)
        if LocalFiles.real.kind(path) != .missing {
            // What is built of `./web` may well be the service `web`.
            let names = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"]
            let hasOwn = names.contains { LocalFiles.real.kind("\(path)/\($0)") == .file }
            guard !hasOwn, here.hasService(first, terminal) else { return (self, more) }
        }
        return (here, [first] + more)
    }

    /// Nothing can be read from standard input twice.
    private func hasService(_ name: String, _ terminal: Terminal) -> Bool {
        guard !file.contains("-") else { return false }
        do {
            let project = try loadNames(terminal)
            guard !project.isLoneDockerfile else { return false }
            return project.leftOut.contains(name) || project.services.contains { $0.name == name }
        } catch { return false }
    }

    private var source: ProjectSource {
        ProjectSource(
            files: file, environmentFiles: envFile, profiles: profile, name: projectName, directory: directory,
            projectDirectory: projectDirectory, environment: environment.name)
    }

    /// - Parameter services: whoever names one turns its profiles on.
    /// - Throws: `CLIError` with everything that is wrong with the files.
    package func load(_ terminal: Terminal, naming services: [String] = []) throws(CLIError) -> Project {
        var source = source
        source.namedServices = services
        return try source.load(terminal)
    }

    /// Like `load`, with the text that the cluster keeps for its editor.
    package func record(_ terminal: Terminal, naming services: [String]) throws(CLIError) -> RecordedProject {
        var source = source
        source.namedServices = services
        return try source.record(terminal)
    }

    /// To be printed, also where its services cannot all be up together.
    package func loadToShow(_ terminal: Terminal) throws(CLIError) -> Project {
        var project: Project = try source.read(terminal) { (given) throws(ComposeError) in
            var request: ComposeRequest = given
            request.isForShowing = true
            return try request.load(request.localFiles)
        }
        project.forgetImpliedFile()
        return project
    }

    /// What `load` reads.
    package func request(_ terminal: Terminal) throws(CLIError) -> ComposeRequest { try source.request(terminal) }

    /// For what its services, volumes and files are called: nothing is to run.
    package func loadNames(_ terminal: Terminal) throws(CLIError) -> Project {
        var source = source
        source.isForNames = true
        return try source.load(terminal)
    }
}

extension ProjectSource {
    /// - Throws: `CLIError` with everything that is wrong with the files.
    package func load(_ terminal: Terminal) throws(CLIError) -> Project {
        try read(terminal) { (request) throws(ComposeError) in try request.load(request.localFiles) }
    }

    package func record(_ terminal: Terminal) throws(CLIError) -> RecordedProject {
        try read(terminal) { (request) throws(ComposeError) in
            try RecordedProject(request, request.localFiles, origin: "up")
        }
    }

    /// The launcher reveals a variable only with a file that names it, so reading goes on until no new one arrives.
    fileprivate func read<Value>(_ terminal: Terminal, _ body: (ComposeRequest) throws(ComposeError) -> Value)
        throws(CLIError) -> Value
    {
        while true {
            let request: ComposeRequest = try request(terminal)
            let result: Result<Value, ComposeError> = Result { () throws(ComposeError) in try body(request) }
            guard Laptop.current == nil || terminal.variables() == request.environment else { continue }
            do { return try result.get() } catch { throw .faults(error) }
        }
    }

    package func request(_ terminal: Terminal) throws(CLIError) -> ComposeRequest {
        let start = directory.map(terminal.absolutePath) ?? terminal.workingDirectory
        if let directory, LocalFiles.real.kind(start) != .directory {
            let isFile = LocalFiles.real.kind(start) == .file
            throw .usage(
                isFile ? "`\(directory)` is a file, not a directory" : "directory `\(directory)` does not exist",
                hint: isFile
                    ? "pass a Compose file with -f; for Kubernetes manifests, use `hivemind import kube`"
                    : "for a single service, run `hivemind stop \(directory)` or `hivemind up \(directory)`")
        }
        var request = ComposeRequest(environment: terminal.variables(), currentDirectory: start)
        request.files = files.map { terminal.laptopPath?($0) ?? $0 }
        request.environmentFiles = environmentFiles.map { terminal.laptopPath?($0) ?? $0 }
        request.environmentName = environment
        request.profiles = profiles
        request.projectName = name
        request.namedServices = namedServices
        request.isForNames = isForNames
        if let projectDirectory {
            let path = terminal.absolutePath(projectDirectory)
            guard LocalFiles.real.kind(path) == .directory else {
                throw .usage(
                    "directory `\(projectDirectory)` does not exist",
                    hint: "set --project-directory to the base directory for the Compose file's relative paths")
            }
            request.projectDirectory = path
        }
        return request
    }
}

/// On verbs that may change a cluster: where the project would run.
extension ProjectPlan.Ground {
    /// - Parameters:
    ///   - isSocket: the daemon of this machine is asked.
    ///   - present: the app of that name, as it is now.
    package static func find(for project: Project, _ client: Client, isSocket: Bool, present: CurrentApp?) async throws
        -> Self
    {
        try project.checkIsOwner(of: present?.services ?? [])
        var ground = Self(isThisMachine: false, files: .real, present: present?.services ?? [])
        ground.formerNames = present?.formerNames ?? []
        ground.uploaded = LocalFiles.real.folder
        if isSocket, ground.uploaded == nil {
            let nodes = try await client.call(NodeAPI.list, query: [("consistency", "local")])
            ground.isThisMachine = nodes.value.items.count == 1
        }
        if project.origin.environment != nil { ground.sharedFolder = project.directory }
        let mounts = project.services.flatMap(\.mounts)
        let hasPaths =
            (!ground.isThisMachine || ground.sharedFolder != nil)
            && (mounts.contains { $0.kind == .bind } || project.volumes.contains { !$0.driverOptions.isEmpty })
        ground.level = await client.featureLevel() ?? .newest
        let hasAnonymous: Bool = mounts.contains { $0.kind == .volume && $0.source == nil }
        // The existing volumes decide whether `a_b` keeps the name that separates it from `a-b`.
        let mounted: Set<MountSpec.Source> = Set(ground.present.flatMap(\.mounts).map(\.source))
        let hasSimilar: Bool =
            Set(project.volumes.map(\.nameHere)).count < project.volumes.count
            || project.volumes.contains {
                mounted.contains(.volume(ObjectName.make($0.realName, besides: [$0.nameHere])))
            }
        if hasPaths || hasAnonymous || hasSimilar || project.volumes.contains(where: \.isExternal) {
            let volumes = try await client.call(VolumeAPI.list).value.items
            var namespace: String = client.namespace ?? ObjectKey.defaultNamespace
            // A token may be limited to a namespace that the command does not name.
            if client.namespace == nil, volumes.contains(where: { $0.namespace != namespace }) {
                namespace = try await client.call(TokenAPI.whoAmI).value.namespace ?? namespace
            }
            ground.volumes = Set(volumes.filter { $0.namespace == namespace }.map(\.name))
        }
        return ground
    }
}
