// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
package import Compose
internal import Dockerfiles
internal import Model

/// The Compose file that a folder with only a Dockerfile stands for.
package enum LoneDockerfile {
    static let composeNames: [String] = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"]
    fileprivate static let key: String = "x-only-dockerfile"
    private static let portsMax: Int = 8

    /// Nil if the directory has no Dockerfile.
    /// - Parameter variables: the `.env` text of a git source or an upload. The container gets all of them, because no
    ///   file could pass them on.
    static func composeText(in directory: String, _ access: FileAccess, variables: String = "") -> String? {
        guard let name = Dockerfile.defaultNames.first(where: { access.kind("\(directory)/\($0)") == .file }) else {
            return nil
        }
        // The build reports a Dockerfile that cannot be read.
        let text = String(decoding: (try? access.read("\(directory)/\(name)")) ?? [], as: UTF8.self)
        let ports = ownPorts(in: text).map { "\"127.0.0.1::\($0)\"" }.joined(separator: ", ")
        let names = Set(VariableFile.split(variables).definitions.map(\.name).filter(canSubstitute)).sorted()
        let environment = names.map { "\"\($0)\": \"${\($0)}\"" }.joined(separator: ", ")
        return """
            \(key): true
            services:
              web:
                build: {context: ., dockerfile: \(name)}
                pull_policy: build
                restart: always
                ports: [\(ports)]
                labels: {\(ServiceSpec.publishExposedLabel): "true"}

            """ + (names.isEmpty ? "" : "    environment: {\(environment)}\n")
    }

    private static func canSubstitute(_ name: String) -> Bool {
        name.first?.isNumber == false && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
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

    /// A Compose file that was deleted or renamed by mistake must not take the app's other services and settings along.
    /// - Parameter deployed: the services of the app.
    func checkLoneDockerfile(over deployed: [ServiceSpec]) throws(CLIError) {
        guard isLoneDockerfile, deployed.contains(where: { $0.labels[OriginLabel.compose] != nil }),
            !deployed.contains(where: \.publishesExposedPorts)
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
        guard files.isEmpty, !usual.contains(where: { real.kind($0) == .file }),
            let text = LoneDockerfile.composeText(in: start, real)
        else { return real }
        return FileAccess(
            kind: { $0 == usual[0] ? .file : real.kind($0) },
            read: { (path: String) throws(FileAccess.Failure) -> [UInt8] in
                path == usual[0] ? Array(text.utf8) : try real.read(path)
            })
    }
}
