// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Builds
internal import ContainerRuntime
internal import DaemonSupport
internal import DockerReading

/// `docker import`, which creates an image from the tar file of a root file system.
struct ImageImport: Sendable {
    let images: DockerImages
    let configuration: DaemonConfiguration

    func reply(_ request: DockerRequest) async throws -> DockerReply {
        try request.requireOwnPlatform()
        guard request.query("fromSrc") == "-" else {
            throw DockerError(501, "Hivemind does not import from a URL; download the file, and import that")
        }
        let name: String =
            try request.query("repo").map { try request.imageName($0).description } ?? DockerImage.newUntaggedName()
        let directory: BuildDirectory = try await BuildDirectory.receiving(request, configuration)
        var words: [String] = [try BuildDirectory.cli(), "image", "import", directory.upload, name]
        words +=
            request.queries("changes").map { "--change=\($0)" } + request.queries("message").map { "--message=\($0)" }
        try await directory.run(words + ["--namespace=\(request.namespace)"])
        let id: String = try await images.find(name, request).id
        images.publish("import", id, name: name, request)
        return .stream { try await $0.write(json: ["status": .text(id)]) }
    }
}
