// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Dockerfiles
package import Model

/// The description of a build. The CLI, Compose files, git sources and the Docker socket all translate into it.
package struct ImageBuild: Hashable, Sendable {
    /// Marks an entry of `contexts` that is an image.
    package static let imageScheme: String = "docker-image://"
    package static let textBytesMax: Int = 1 << 20

    package var image: String
    /// A directory, or the URL of a git repository with an optional `#REF:FOLDER`.
    package var context: String
    /// The path of the Dockerfile; nil for the one in the context. In a repository, it is relative to the context.
    package var file: String?
    /// The Dockerfile itself. It takes precedence over `file`.
    package var dockerfileText: String?
    /// Replaces the context's `.dockerignore`.
    package var ignoreText: String?
    package var target: String?
    /// `NAME=value`. Only the CLI fills in a bare name, from its own environment.
    package var arguments: [String]
    package var labels: [String]
    package var isWithoutCache: Bool
    package var pulls: Bool
    /// Further names of the image.
    package var tags: [String]
    /// The values for `RUN --mount=type=secret`, by ID.
    package var secrets: [String: SecretBytes] = [:]
    /// Named contexts: directories, `docker-image://IMAGE` or URLs.
    package var contexts: [String: String] = [:]
    /// `HOST:ADDRESS`.
    package var extraHosts: [String] = []
    /// `none`, or nil for the network of the build's job.
    package var network: String?
    package var sharedMemoryBytes: Int64?
    /// `NAME=SOFT:HARD`.
    package var ulimits: [String] = []
    /// `ID` or `ID=PATH`. Only a builder on the client's machine can use them.
    package var ssh: [String] = []
    /// The caller's own registry logins, by host. They are used for this build only.
    package var logins: [String: RegistryLogin] = [:]

    package init(
        image: String, context: String, file: String? = nil, target: String? = nil, arguments: [String] = [],
        labels: [String] = [], isWithoutCache: Bool = false, pulls: Bool = false, tags: [String] = []
    ) {
        (self.image, self.context, self.file, self.target) = (image, context, file, target)
        (self.arguments, self.labels, self.tags) = (arguments, labels, tags)
        (self.isWithoutCache, self.pulls) = (isWithoutCache, pulls)
    }

    package var names: [String] { [image] + tags.filter { $0 != image } }
    package var isRemote: Bool { !Self.isDirectory(context) }
    /// The local directories that the build reads.
    package var directories: [String] { ([context] + contexts.values.sorted()).filter(Self.isDirectory) }

    package var argumentValues: [String: String] {
        let pairs: [[String]] = arguments.map { $0.splitBytes(at: "=", maxSplits: 1, omittingEmpty: false) }
        return Dictionary(pairs.filter { $0.count == 2 }.map { ($0[0], $0[1]) }) { $1 }
    }

    /// The images that `contexts` names, by the name of the context.
    package var contextImages: [String: String] {
        contexts.filter { $0.value.hasBytePrefix(Self.imageScheme) }.mapValues {
            String($0.dropFirst(Self.imageScheme.count))
        }
    }

    /// The registries of the base images that `dockerfileText` and `contexts` name.
    package var registries: [String] {
        let names: [String] =
            Dockerfile.images(in: dockerfileText ?? "", arguments: argumentValues) + contextImages.values
        let hosts: [String] = names.map { name in
            let parts: [String] = name.splitBytes(at: "/")
            let hasHost: Bool = parts.count > 1 && (parts[0] == "localhost" || parts[0].contains { ".:".contains($0) })
            return RegistryName.canonical(hasHost ? parts[0] : "docker.io")
        }
        return Array(Set(hosts).sorted().prefix(64))
    }

    package static func isDirectory(_ context: String) -> Bool {
        !context.containsBytes("://") && !["git@", "github.com/"].contains { context.hasBytePrefix($0) }
    }

    /// The flags that mean the same to Docker, Podman and Buildah.
    package var commonFlags: [String] {
        var flags: [String] = target.map { ["--target", $0] } ?? []
        flags += arguments.flatMap { ["--build-arg", $0] } + labels.flatMap { ["--label", $0] }
        flags += extraHosts.flatMap { ["--add-host", $0] } + ulimits.flatMap { ["--ulimit", $0] }
        if let sharedMemoryBytes { flags += ["--shm-size", "\(sharedMemoryBytes)"] }
        return flags + (isWithoutCache ? ["--no-cache"] : [])
    }

    /// Follows the renaming of an image that this build uses as a context.
    package mutating func rename(image old: String, to new: String) {
        contexts = contexts.mapValues { $0 == Self.imageScheme + old ? Self.imageScheme + new : $0 }
    }

    /// Whether this builds the image that the daemon lists as `name`.
    package func isNamed(_ name: String) -> Bool {
        let last = image.split(separator: "/").last ?? ""
        let full = last.contains(":") ? image : "\(image):latest"
        return name == full || name.hasSuffix("/\(full)")
    }

    package func validate() throws(Problem) {
        func require(_ isValid: Bool, _ fault: String) throws(Problem) {
            guard isValid else { throw Problem(.badRequest, "invalid build: \(fault)") }
        }
        let words: [String] =
            commonFlags + names + [context, file ?? ""] + contexts.flatMap { [$0.key, $0.value] } + secrets.keys
        try require(
            words.count <= 4_096 && words.reduce(0) { $0 + $1.utf8.count } <= 256 << 10,
            "its arguments, labels and other options exceed 256 KiB or 2000 entries")
        try require(!words.contains { $0.utf8.contains(0) }, "an option contains a zero byte")
        try require(
            max(tags.count, contexts.count, secrets.count, logins.count) <= 64,
            "it has more than 64 tags, contexts, secrets or logins")
        try require(
            [dockerfileText, ignoreText].allSatisfy { $0?.utf8.count ?? 0 <= Self.textBytesMax },
            "the Dockerfile or its ignore file is larger than 1 MiB")
        try require(secrets.values.allSatisfy { $0.bytes.count <= 500 << 10 }, "a secret is larger than 500 KiB")
        for name in Array(secrets.keys) + contexts.keys {
            try require(
                !name.isEmpty && !name.utf8.contains { ",=".utf8.contains($0) },
                "the name \(Validation.shown(name)) is empty, or contains `,` or `=`")
        }
        try require([nil, "none"].contains(network), "`network` must be `none` or absent")
        try require(sharedMemoryBytes ?? 1 > 0, "`shm_size` must be positive")
        for name in names + contextImages.values { try Validation.image(name) }
    }
}

/// The JSON names are those of Compose. Only `image` is required.
extension ImageBuild: Codable {
    private enum CodingKeys: String, CodingKey {
        case image, context, target, labels, tags, secrets, extraHosts, network, ulimits, ssh, logins
        case file = "dockerfile", dockerfileText = "dockerfileInline", ignoreText = "dockerignore"
        case arguments = "args", isWithoutCache = "noCache", pulls = "pull"
        case contexts = "additionalContexts", sharedMemoryBytes = "shmSize"
    }

    package init(from decoder: any Decoder) throws {
        let values: KeyedDecodingContainer<CodingKeys> = try decoder.container(keyedBy: CodingKeys.self)
        func read<Value: Decodable>(_ key: CodingKeys) throws -> Value? {
            try values.decodeIfPresent(Value.self, forKey: key)
        }
        self.init(image: try values.decode(String.self, forKey: .image), context: try read(.context) ?? ".")
        file = try read(.file)
        dockerfileText = try read(.dockerfileText)
        ignoreText = try read(.ignoreText)
        target = try read(.target)
        arguments = try read(.arguments) ?? []
        labels = try read(.labels) ?? []
        isWithoutCache = try read(.isWithoutCache) ?? false
        pulls = try read(.pulls) ?? false
        tags = try read(.tags) ?? []
        secrets = try read(.secrets) ?? [:]
        contexts = try read(.contexts) ?? [:]
        extraHosts = try read(.extraHosts) ?? []
        network = try read(.network)
        sharedMemoryBytes = try read(.sharedMemoryBytes)
        ulimits = try read(.ulimits) ?? []
        ssh = try read(.ssh) ?? []
        logins = try read(.logins) ?? [:]
    }
}
