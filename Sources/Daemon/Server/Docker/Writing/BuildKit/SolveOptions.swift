// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DaemonSupport
internal import Dockerfiles
internal import FeatureAPI
internal import FoundationEssentials
internal import Model

/// The options of BuildKit's Dockerfile frontend, and their translation into a build.
struct SolveOptions: Sendable {
    /// The client copies this key of a result into the options of the builds that depend on it.
    static let imageKey: String = "containerimage.config"
    private static let ignored: [String] = ["cache-from", "cgroup-parent", "cmdline", "hostname"]

    let values: [String: String]

    var warnings: [String] {
        var names: [String] = Self.ignored.filter { values[$0] != nil }
        if values["force-network-mode"] == "host" { names.append("network") }
        return names.map { "WARNING: Hivemind ignores the build option `\($0)`\n" }
    }

    private func pairs(_ prefix: String) -> [(name: String, value: String)] {
        values.filter { $0.key.hasBytePrefix(prefix) }.sorted(by: <).map {
            (String($0.key.dropFirst(prefix.count)), $0.value)
        }
    }

    /// Fetches the files, secrets and logins that the build needs from the client.
    /// - Parameters:
    ///   - names: not empty.
    ///   - session: finds a session by its ID.
    func build(
        named names: [String], from main: String, into archive: ContextArchive,
        session: (String) async throws -> ClientSession
    ) async throws -> ImageBuild {
        var build: ImageBuild = try settings(named: names)
        // Builds that use the same directory share a further session for it.
        func copy(_ name: String, only: [String] = [], excluding: [String] = [], as folder: String) async throws {
            try await session(values["local-sessionid:\(name)"] ?? main)
                .copy(name, only: only, excluding: excluding, to: archive, as: folder)
        }
        func copyContext(_ name: String, ignoring given: String?, as folder: String) async throws {
            var text: String? = given
            if text == nil {
                try await copy(name, only: [".dockerignore"], as: "\(folder).ignore")
                text = await archive.text(of: ".dockerignore")
            }
            try await copy(name, excluding: IgnoreRules(text ?? "").patterns, as: folder)
        }
        let file: String = values["filename"] ?? "Dockerfile"
        var ignore: String?
        if build.isRemote, values["dockerfilekey"] == nil {
            build.file = file
        } else {
            try await copy(
                values["dockerfilekey"] ?? "dockerfile", only: [file, "\(file).dockerignore"], as: "dockerfile")
            guard let text = await archive.text(of: file) else {
                throw Problem(.badRequest, "cannot read the Dockerfile: `\(file)` must be a file of at most 1 MiB")
            }
            (build.dockerfileText, ignore) = (text, await archive.text(of: "\(file).dockerignore"))
        }
        if !build.isRemote {
            try await copyContext("context", ignoring: ignore, as: build.context)
            build.ignoreText = ""
        }
        for (index, (name, value)) in pairs("context:").prefix(65).enumerated() {
            if value.hasBytePrefix("local:") {
                try await copyContext(String(value.dropFirst(6)), ignoring: nil, as: "context\(index)")
                build.contexts[name] = "context\(index)"
            } else {
                build.contexts[name] =
                    value.hasBytePrefix("input:") ? try result(named: String(value.dropFirst(6))) : value
            }
        }
        let client: ClientSession = try await session(main)
        let (secrets, registries) = await CPUShare.value { [build] in
            (Dockerfile.secrets(in: build.dockerfileText ?? ""), build.registries)
        }
        for name in secrets.prefix(65) { build.secrets[name] = try await client.secret(name) }
        for registry in registries { build.logins[registry] = await client.login(for: registry) }
        return build
    }

    func settings(named names: [String]) throws -> ImageBuild {
        guard values["requestid"] == nil, values["context"]?.hasBytePrefix("http://buildkit-session/") != true else {
            throw Problem(
                .badRequest, "Hivemind does not implement --check, --call, or an archive on standard input",
                hint: "build a directory, or set DOCKER_BUILDKIT=0")
        }
        var build: ImageBuild = ImageBuild(
            image: names[0], context: values["context"] ?? "context",
            target: values["target"].flatMap { $0.isEmpty ? nil : $0 },
            arguments: pairs("build-arg:").map { "\($0.name)=\($0.value)" },
            labels: pairs("label:").map { "\($0.name)=\($0.value)" }, isWithoutCache: values["no-cache"] != nil,
            pulls: values["image-resolve-mode"] == "pull", tags: Array(names.dropFirst()))
        build.extraHosts = (values["add-hosts"] ?? "").splitBytes(at: ",").map { $0.replacingBytes("=", with: ":") }
        build.ulimits = (values["ulimit"] ?? "").splitBytes(at: ",")
        build.sharedMemoryBytes = values["shm-size"].flatMap { Int64($0) }
        build.network = values["force-network-mode"] == "none" ? "none" : nil
        return build
    }

    /// The image of another target of the same bake, as a context.
    func result(named name: String) throws -> String {
        guard let text = JSONValue(parsing: values["input-metadata:\(name)"] ?? "")?[Self.imageKey]?.text,
            let image = Data(base64Encoded: text)
        else { throw Problem(.badRequest, "Hivemind cannot use context \(Validation.shown(name)) of the build") }
        return ImageBuild.imageScheme + String(decoding: image, as: UTF8.self)
    }
}
