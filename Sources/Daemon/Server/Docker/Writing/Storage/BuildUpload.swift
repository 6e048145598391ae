// SPDX-License-Identifier: Apache-2.0
internal import Builds
internal import DaemonSupport
internal import DockerReading
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import Model

extension BuildDirectory {
    /// The request's body.
    var upload: String { "\(path)/upload.tar" }

    /// Stores the body of a build or an import.
    /// - Parameter unpacksOnNode: the node's root will unpack it, so a limited socket cannot send it.
    static func receiving(
        _ request: DockerRequest, _ configuration: DaemonConfiguration, hasBody: Bool = true, unpacksOnNode: Bool = true
    ) async throws -> BuildDirectory {
        try await request.audited(
            "build", .image, ObjectKey(namespace: request.namespace, name: request.query("t") ?? "")
        ) {
            guard unpacksOnNode else { return }
            try requireAdmin(request, to: "import images", hint: "use `docker load`, or pull the image from a registry")
        }
        let directory: BuildDirectory = try BuildDirectory(configuration)
        guard hasBody else { return directory }
        try await request.withUpload { try FileManager.default.moveItem(atPath: $0, toPath: directory.upload) }
        return directory
    }

    static func requireAdmin(_ request: DockerRequest, to action: String, hint: String) throws {
        guard request.caller.role == .admin else {
            throw Problem(.forbidden, "a limited Docker socket cannot \(action)", hint: hint)
        }
    }
}

extension BuildRequest {
    init(_ build: ImageBuild, from source: Source, for request: DockerRequest) throws {
        try self.init(
            build, from: source, caller: request.caller, namespace: request.namespace,
            cacheKey: Builder.cacheKey(for: request.caller), deadline: Clock.monotonic() + Builder.timeLimitMilliseconds
        )
    }
}
