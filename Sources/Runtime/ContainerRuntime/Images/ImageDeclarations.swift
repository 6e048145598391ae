// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model

/// What an image says of itself, known without its layers.
struct ImageDeclarations: Hashable, Sendable {
    /// Paths.
    var volumes: [String] = []
    /// TCP.
    var ports: [UInt16] = []

    init() {}

    init(_ config: ImageConfig) {
        volumes = config.volumes
        ports = config.exposedPorts.compactMap(Listening.Port.init).filter { $0.protocol == .tcp }.map(\.number)
            .sorted()
    }
}

extension ImageStore {
    /// Throws what `ImageOrigin` throws.
    func declarations(of text: String, digest: String) async throws -> ImageDeclarations {
        let reference = try ImageReference(text)
        let twin = Self.twin(reference, digest)
        // Content that is here under another owner's name must not answer for a namespace.
        let key = reference.owner == nil ? digest : twin
        let isReadable = reference.owner == nil ? true : try await image(named: twin) != nil
        if isReadable {
            do { return ImageDeclarations(try await unpacked(image: text, digest: digest).config) } catch is ImageError
            {}
        }
        if let known = declared.withLock({ $0[key] }) { return known }
        let origin = ImageOrigin(
            reference, await elsewhere(twin), registry: registry, log: log)
        var fetched = try await origin.manifest(digest)
        if let index = try? JSON.decode(ManifestIndex.self, from: Data(fetched.bytes)) {
            // One of another platform says the same of its volumes.
            guard let chosen = platform.choose(from: index.manifests) ?? index.manifests.first else {
                return ImageDeclarations()
            }
            fetched = try await origin.manifest(chosen.digest)
        }
        let manifest = try Documents.manifest(fetched.bytes, of: text)
        let declarations = ImageDeclarations(
            try ImageConfig(document: Data(try await origin.config(manifest.config))))
        declared.withLock { known in
            if known.count >= 1000 { known = [:] }
            known[key] = declarations
        }
        return declarations
    }
}
