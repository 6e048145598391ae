// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// Prepares a run of Docker's `buildx`, which sends the files of a build to BuildKit and shows the progress.
package struct Buildx: Sendable {
    /// The program that `packaging/builder` downloads.
    package static var program: String? { ShippedArchive.path(of: "docker-buildx") }
    /// The name of the socket in the directory.
    package static let socketName: String = "builder.sock"

    package private(set) var arguments: [String] = ["build", "--builder=hivemind", "--provenance=false"]
    package let environment: [String: String]
    private let directory: String

    /// Writes the Dockerfile, the secrets and the settings of buildx.
    /// - Parameters:
    ///   - directory: empty, and closed to other users.
    ///   - socket: where buildx reaches BuildKit.
    ///   - contextKey: BuildKit keeps the files of the last build with this key. Nil sends all files.
    package init(_ build: ImageBuild, in directory: String, socket: String, contextKey: String?) throws {
        self.directory = directory
        environment = [
            "DOCKER_CONFIG": directory, "BUILDX_CONFIG": directory,
            // It pings Docker's daemon although it needs none.
            "DOCKER_HOST": "unix:///dev/null",
            "DOCKER_CONTEXT": "", "BUILDX_GIT_INFO": "false",
            // Otherwise buildx itself would call the URLs that a registry names, from outside the build's network.
            "BUILDKIT_NO_CLIENT_TOKEN": "true",
        ]
        let node: JSONValue = ["Name": "hivemind", "Endpoint": .text("unix://\(socket)")]
        let instance: JSONValue = ["Name": "hivemind", "Driver": "remote", "Nodes": [node]]
        // On a node, buildx runs as another user.
        mkdir("\(directory)/instances", 0o755)
        chmod("\(directory)/instances", 0o755)
        try store(Array(instance.jsonText.utf8), as: "instances/hivemind")
        let identity = contextKey.map { StableHash.of($0.utf8) } ?? UInt64.random(in: 0 ... .max)
        try store(Array(String(identity, radix: 36).utf8), as: ".buildNodeID")
        var logins = build.logins.mapValues(Self.entry)
        logins["https://index.docker.io/v1/"] = logins[RegistryName.canonical("docker.io")]
        try store(Array(try JSON.encodeExact(["auths": logins])), as: "config.json")

        // The daemon names the image.
        arguments += ["--output=type=image"] + build.commonFlags
        if let text = build.dockerfileText {
            arguments.append("--file=\(try store(Array(text.utf8), as: "Dockerfile"))")
            // BuildKit would take an empty file for a missing one.
            if let ignore = build.ignoreText { try store(Array("\(ignore)\n#".utf8), as: "Dockerfile.dockerignore") }
        } else if let file = build.file {
            arguments.append("--file=\(file)")
        }
        for (index, secret) in build.secrets.enumerated() {
            arguments.append("--secret=id=\(secret.key),src=\(try store(secret.value.bytes, as: "secret\(index)"))")
        }
        arguments += build.contexts.map { "--build-context=\($0.key)=\($0.value)" }.sorted()
        arguments += build.ssh.map { "--ssh=\($0)" }
        if let network = build.network { arguments.append("--network=\(network)") }
        if build.pulls { arguments.append("--pull") }
        arguments += ["--", build.context]
    }

    /// The cause of a failure, from the end of the plain log.
    package static func reason(in log: [UInt8]) -> String {
        let lines = String(decoding: log, as: UTF8.self).splitBytes(at: "\n")
        var reason = lines.last { $0.hasBytePrefix("ERROR: ") } ?? lines.last ?? "buildx printed no reason"
        for prefix in ["ERROR: ", "failed to build: ", "failed to solve: "] { reason.trimPrefix(prefix) }
        return String(reason.suffix(1_000))
    }

    private static func entry(_ login: RegistryLogin) -> [String: String] {
        let entry = ["auth": Data("\(login.username):\(login.secret.text)".utf8).base64EncodedString()]
        return login.isIdentityToken ? entry.merging(["identitytoken": login.secret.text]) { $1 } : entry
    }

    @discardableResult
    private func store(_ bytes: [UInt8], as name: String) throws -> String {
        let path = "\(directory)/\(name)"
        try Data(bytes).write(to: URL(filePath: path))
        chmod(path, 0o644)
        return path
    }
}

extension ImageBuild {
    /// The files that can list what the context leaves out. The first that exists applies.
    /// - Parameter dockerfile: nil if the Dockerfile is inline.
    package func ignoreFiles(dockerfile: String?) -> [String] {
        let prefixes = (dockerfile.map { [$0] } ?? []) + ["\(context)/"]
        return prefixes.flatMap { ["\($0).dockerignore", "\($0).containerignore"] }
    }
}
