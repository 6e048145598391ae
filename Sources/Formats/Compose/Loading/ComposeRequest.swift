// SPDX-License-Identifier: Apache-2.0

/// What to read, in the words of `docker compose`.
public struct ComposeRequest: Sendable {
    /// `-f`, in order; later files change what earlier ones say. `-` is standard input. With none, `COMPOSE_FILE` counts, then
    /// the usual names in the project directory and its parents.
    public var files: [String] = []
    /// `--env-file`, instead of the `.env` in the project directory.
    public var environmentFiles: [String] = []
    /// `--environment`: adds `compose.NAME.yaml` and `.env.NAME` if they exist.
    public var environmentName: String?
    /// `--profile`; `*` is all of them. With none, `COMPOSE_PROFILES` counts.
    public var profiles: [String] = []
    /// `-p`.
    public var projectName: String?
    /// `--project-directory`, where relative paths begin: the directory of the first file, unless said otherwise.
    public var projectDirectory: String?
    /// Only these, and what they depend on.
    public var services: [String] = []
    /// Beside all that profiles turn on: services whose own profiles are on, too.
    public var namedServices: [String] = []
    /// Nothing is to run: profiles that exclude each other may all be on, and files of variables and labels stay unread.
    public var isForNames = false
    /// It is only printed: a port of the host that two services have is a remark, not a fault.
    public var isForShowing = false
    /// The caller's variables, which win over those of files.
    public var environment: [String: String]
    /// An absolute path.
    public var currentDirectory: String

    public init(environment: [String: String], currentDirectory: String) {
        self.environment = environment
        self.currentDirectory = currentDirectory
    }

    /// Reads the files and all they name, and resolves them to one project.
    /// - Throws: what is wrong with them, up to ten faults at a time.
    public func load(_ access: FileAccess) throws(ComposeError) -> Project {
        var findings = Findings()
        var variables = ProjectVariables(environment)
        if variables["PWD"] == nil { variables["PWD"] = currentDirectory }
        let given = environmentFiles.isEmpty ? split(variables["COMPOSE_ENV_FILES"], at: ",") : environmentFiles
        let usesDefault = given.isEmpty && !variables.isOn("COMPOSE_DISABLE_ENV_FILE")

        let shell: [String: String] = variables.values
        var paths = files.map(absolute)
        let first = directory(of: paths)
        try variables.add(given.map(absolute), access, &findings)
        if usesDefault { try variables.addDefault(in: first, access, &findings) }
        if paths.isEmpty {
            paths = split(variables["COMPOSE_FILE"], at: variables["COMPOSE_PATH_SEPARATOR"] ?? ":").map(absolute)
        }
        if paths.isEmpty { paths = ProjectFiles.find(from: first, access, &findings) }
        guard !paths.isEmpty else {
            throw ComposeError(
                .noProject, "no compose.yaml found in `\(first)` or its parent directories",
                hint: "specify the file with -f")
        }
        let directory = directory(of: paths)
        if usesDefault, directory != first { try variables.addDefault(in: directory, access, &findings) }
        var own: (compose: String?, variables: String?) = (nil, nil)
        if let environmentName { own = ProjectFiles.find(ofEnvironment: environmentName, in: directory, access) }
        if let file: String = own.compose, !paths.contains(file) { paths.append(file) }
        if let file: String = own.variables {
            // It overrides `.env` and can use its variables. The shell and `--env-file` override it.
            try variables.add([file], access, &findings, keeping: usesDefault ? shell : variables.values)
        }

        let documents = try paths.map { path throws(ComposeError) in try Documents(access.text(path), file: path) }
        let name = try name(documents, variables, directory)
        variables["COMPOSE_PROJECT_NAME"] = name
        var loader = ModelLoader(access: access, home: variables["HOME"], findings: findings)
        loader.environmentFile = own.compose
        do throws(ComposeError) {
            var project: Project = try complete(
                documents, named: name, in: directory, variables, own.variables, &loader)
            (project.origin.environment, project.origin.environmentFile) = (environmentName, own.compose)
            (project.origin.composeFiles, project.origin.variableFiles) = (paths, variables.files)
            project.origin.values = variables.values
            return project
        } catch {
            var failure: ComposeError = error
            failure.uses = loader.findings.uses
            throw failure
        }
    }

    private func complete(
        _ documents: [Documents], named name: String, in directory: String, _ variables: ProjectVariables,
        _ ownVariables: String?, _ loader: inout ModelLoader
    ) throws(ComposeError) -> Project {
        let model = try loader.load(documents, ModelLoader.Scope(directory: directory, variables: variables))
        var completion = Completion(name: name, directory: directory, variables: variables, findings: loader.findings)
        completion.environmentVariables = ownVariables
        completion.namedServices = namedServices
        completion.isForNames = isForNames
        completion.isForShowing = isForShowing
        completion.extending = loader.extending
        completion.included = loader.included
        let profiles = profiles.isEmpty ? split(variables["COMPOSE_PROFILES"], at: ",") : profiles
        var project: Project = try completion.complete(model, profiles: profiles, services: services, loader.access)
        project.origin.profiles = profiles
        return project
    }

    private func absolute(_ path: String) -> String {
        path == "-" ? path : PathText.absolute(path, from: currentDirectory)
    }

    private func directory(of paths: [String]) -> String {
        projectDirectory.map(absolute) ?? paths.first { $0 != "-" }.map(PathText.directory) ?? currentDirectory
    }

    private func split(_ text: String?, at separator: String) -> [String] {
        guard let text, !separator.isEmpty else { return [] }
        return text.split(separator: separator).map { $0.trimmingBlanks }.filter { !$0.isEmpty }
    }

    private func name(
        _ documents: [Documents], _ variables: ProjectVariables, _ directory: String
    ) throws(ComposeError) -> String {
        if let projectName, !projectName.isEmpty { return try ProjectName.check(projectName, from: "-p") }
        if let name = variables["COMPOSE_PROJECT_NAME"], !name.isEmpty {
            return try ProjectName.check(name, from: "COMPOSE_PROJECT_NAME")
        }
        var interpolation = Interpolation { variables[$0] }
        // What is wrong with it is said when the file is read.
        let written = documents.compactMap(\.projectName).last.flatMap { try? interpolation.expand($0) } ?? ""
        for text in [written, PathText.name(of: directory)] {
            let name = ProjectName.make(text)
            if !name.isEmpty { return name }
        }
        throw ComposeError(
            .missing, "the project has no name", key: "name", hint: "add `name: …` to the file, or use -p")
    }
}

extension StringProtocol {
    var trimmingBlanks: String {
        var text = self[...]
        while text.first?.isWhitespace == true { text.removeFirst() }
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text)
    }
}
