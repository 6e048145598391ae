// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Idioms
internal import Model

extension ImageDetails {
    /// The parts of an image's configuration that `ImageConfig` has no use for.
    private struct Document: Decodable {
        struct Step: Decodable {
            var created: String?
            var createdBy: String?
            var comment: String?
            var emptyLayer: Bool?

            enum CodingKeys: String, CodingKey {
                case created, comment
                case createdBy = "created_by"
                case emptyLayer = "empty_layer"
            }
        }
        struct Config: Decodable { var Labels: [String: String]? }
        var created: String?
        var author: String?
        var os: String?
        var architecture: String?
        var variant: String?
        var config: Config?
        var history: [Step]?
    }

    private static let stepsMax = 1_000

    /// - Throws: `imageInvalid` for a configuration that cannot be understood.
    init(_ image: StoredImage) throws(ImageError) {
        let document: Document
        let config: ImageConfig
        do {
            document = try JSONDecoder().decode(Document.self, from: Data(image.configBytes))
            config = try ImageConfig(document: Data(image.configBytes))
        } catch {
            throw ImageError(
                .imageInvalid, "cannot parse the config of \(image.reference)",
                hint: "check that it is a container image"
            )
        }
        // Each step that changed files has made the next layer.
        var layers = image.manifest.layers[...]
        let history = (document.history ?? []).prefix(Self.stepsMax).map { step in
            Step(
                createdAt: step.created.flatMap { Timestamp($0) }, createdBy: step.createdBy ?? "",
                comment: step.comment?.nilIfEmpty,
                sizeBytes: step.emptyLayer == true ? 0 : layers.popFirst()?.size ?? 0)
        }
        func given(_ text: String?) -> String? { text?.nilIfEmpty }
        self.init(
            name: image.reference.description, digest: image.target.digest, configDigest: image.manifest.config.digest,
            platform: [document.os, document.architecture, given(document.variant)].compactMap { $0 }
                .joined(separator: "/"),
            createdAt: document.created.flatMap { Timestamp($0) }, author: given(document.author),
            sizeBytes: image.manifestDescriptor.size + image.manifest.config.size
                + image.manifest.layers.reduce(0) { $0 + $1.size },
            entrypoint: config.entrypoint, command: config.command, environment: config.environment,
            user: given(config.user), workingDirectory: given(config.workingDirectory),
            stopSignal: given(config.stopSignal), ports: config.exposedPorts, volumes: config.volumes,
            labels: document.config?.Labels ?? [:], layers: image.manifest.layers.map(\.digest), history: history)
    }
}
