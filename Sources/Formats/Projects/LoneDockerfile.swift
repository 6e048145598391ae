// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import BaseText
package import Compose
internal import Dockerfiles
internal import Model

/// The Compose file that a folder with only a Dockerfile stands for.
package enum LoneDockerfile {
    static let composeNames: [String] = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"]
    static let key: String = "x-only-dockerfile"
    /// The key's value in a file that is not the user's, and so cannot state all settings.
    fileprivate static let keepsSettings: String = "keep-settings"
    private static let portsMax: Int = 8

    /// Nil if the directory has no Dockerfile.
    /// - Parameters:
    ///   - names: the variables of a git source or an upload. The container gets all of them, because no file could
    ///     pass them on.
    ///   - files: those of `--env-file`, for the same reason.
    static func composeText(in directory: String, _ access: FileAccess, names: [String] = [], files: [String] = [])
        -> String?
    {
        guard let name = Dockerfile.defaultNames.first(where: { access.kind("\(directory)/\($0)") == .file }) else {
            return nil
        }
        // The build reports a Dockerfile that cannot be read.
        let text = String(utf8: (try? access.read("\(directory)/\(name)")) ?? [])
        let ports = ownPorts(in: text).map { "\"127.0.0.1::\($0)\"" }.joined(separator: ", ")
        let environment = Set(names.filter(canSubstitute)).sorted().map { "\"\($0)\": \"${\($0)}\"" }
        let paths = files.map { "'\($0.replacingBytes("'", with: "''").replacingBytes("$", with: "$$"))'" }
        return """
            \(key): \(keepsSettings)
            services:
              web:
                build: {context: ., dockerfile: \(name)}
                restart: always
                ports: [\(ports)]
                labels: {\(ServiceSpec.publishExposedLabel): "true"}

            """ + (environment.isEmpty ? "" : "    environment: {\(environment.joined(separator: ", "))}\n")
                + (paths.isEmpty ? "" : "    env_file: [\(paths.joined(separator: ", "))]\n")
    }

    /// Changes only the fields in which `new` differs from `old`, so that the app keeps all other settings.
    /// - Parameter old: the service before an edit of the file; nil for a deploy of the folder.
    static func patch(
        from old: ServiceSpec?, to new: ServiceSpec, over deployed: ServiceSpec, isScaled: Bool,
        _ ground: ProjectPlan.Ground
    ) throws -> ServicePatch {
        var (base, wanted): (ServiceSpec, ServiceSpec) = (old ?? ServiceSpec(name: new.name, image: ""), new)
        if old == nil {
            base.restart = new.restart
            (base.ports, wanted.ports) = (deployed.ports, ports(exposing: new.ports, over: deployed.ports))
        }
        if isScaled { base.replicas = deployed.replicas }
        for (name, value) in ground.setVariables { (base.environment[name], wanted.environment[name]) = (nil, value) }
        for name in ground.clearedVariables where wanted.environment[name] == nil { base.environment[name] = "" }
        return try ServicePatch(from: base, to: wanted)
    }

    /// The ports of `EXPOSE` follow the Dockerfile, and those that the user has published stay.
    /// - Returns: none if the daemon is to take them from the image.
    private static func ports(exposing exposed: [PortSpec], over deployed: [PortSpec]) -> [PortSpec] {
        let own: [PortSpec] = deployed.filter {
            $0.hostAddress != loopback || !chosenPorts.contains($0.hostPort ?? 30000)
        }
        guard !exposed.isEmpty else { return own.isEmpty ? [] : deployed }
        let kept: [PortSpec] = deployed.filter {
            own.contains($0) || exposed.map(\.containerPort).contains($0.containerPort)
        }
        return kept + exposed.filter { !kept.map(\.containerPort).contains($0.containerPort) }
    }

    private static let loopback: IPAddress? = IPAddress("127.0.0.1")
    private static let chosenPorts: ClosedRange<UInt16> = 30000...32767

    private static func canSubstitute(_ name: String) -> Bool {
        name.first?.isNumber == false && name.allSatisfy { $0.isASCIIAlphanumeric(or: "_") }
    }

    /// The TCP ports that the last stage exposes itself. They replace those of its base image, which it may not serve.
    /// Empty if one is a variable or a range, because only the built image knows those.
    static func ownPorts(in dockerfile: String) -> [UInt16] {
        var words: [String] = []
        let joined = dockerfile.replacingBytes("\r", with: "").replacingBytes("\\\n", with: " ")
        for line in joined.replacingBytes("\t", with: " ").lowercased().splitBytes(at: "\n") {
            let parts = line.splitBytes(at: " ")
            if parts.first == "from" { words = [] }
            if parts.first == "expose" { words += parts.dropFirst() }
        }
        let tcp = words.filter { !$0.hasByteSuffix("/udp") }
        let ports = tcp.compactMap { UInt16($0.replacingBytes("/tcp", with: "")) }.filter { $0 > 0 }
        return ports.count == tcp.count ? Array(Set(ports).sorted().prefix(portsMax)) : []
    }

    /// Says how to reach the app.
    package static func note(app: String) -> String {
        "the folder has no Compose file, so its Dockerfile runs with the exposed ports on 127.0.0.1 of the nodes only; "
            + "to make it public, deploy it with --route, or run `hivemind route create DOMAIN --app \(app)`"
    }
}

extension Project {
    /// A user may have saved the implied file, and added services to it.
    package var isLoneDockerfile: Bool { extensions[LoneDockerfile.key] != nil && services.count == 1 }

    /// The cluster has the settings of such a project.
    var keepsSettings: Bool {
        isLoneDockerfile && extensions[LoneDockerfile.key]?.text == LoneDockerfile.keepsSettings
    }

    /// For a file that the user may save, which then states all settings.
    package mutating func forgetImpliedFile() {
        if keepsSettings { values.put(LoneDockerfile.key, nil, at: services[0].place) }
    }

    /// A Compose file that was deleted or renamed by mistake must not take the app's other services and settings along.
    /// - Parameter deployed: the services of the app.
    func checkLoneDockerfile(over deployed: [ServiceSpec]) throws(CLIError) {
        guard isLoneDockerfile, deployed.contains(where: { $0.labels[OriginLabel.compose] != nil }),
            !deployed.contains(where: \.isLoneDockerfile)
        else { return }
        throw .usage(
            "app `\(ObjectName.make(name))` was deployed from a Compose file, but this folder has only a Dockerfile",
            hint: "add the Compose file again, or deploy the Dockerfile under another name")
    }
}

extension ComposeRequest {
    /// The files of this machine. If no Compose file would be found, they include the one of a lone Dockerfile.
    package var localFiles: FileAccess {
        let real = LocalFiles.real.access
        let start = projectDirectory ?? currentDirectory
        var directories = [start]
        while let last = directories.last, last != "/" { directories.append(PathText.directory(of: last)) }
        let usual = directories.flatMap { directory in
            LoneDockerfile.composeNames.map { PathText.absolute($0, from: directory) }
        }
        let own: [String] = environmentName.map { [PathText.absolute(".env.\($0)", from: start)] } ?? []
        let given: [String] =
            own.filter { real.kind($0) == .file }
            + environmentFiles.map { PathText.absolute($0, from: currentDirectory) }
        guard files.isEmpty, !usual.contains(where: { real.kind($0) == .file }),
            let text = LoneDockerfile.composeText(in: start, real, files: given)
        else { return real }
        // The reader opens each file of variables twice, and a pipe has its content only once.
        var texts: [String: [UInt8]] = [usual[0]: Array(text.utf8)]
        for path in given { texts[path] = try? real.read(path) }
        return FileAccess(
            kind: { $0 == usual[0] ? .file : real.kind($0) },
            read: { [texts] (path: String) throws(FileAccess.Failure) -> [UInt8] in
                if let bytes: [UInt8] = texts[path] { return bytes }
                return try real.read(path)
            })
    }
}
