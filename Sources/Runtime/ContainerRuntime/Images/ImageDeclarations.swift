// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model

/// What an image says of itself, known without its layers.
struct ImageDeclarations: Hashable, Sendable {
    /// Paths.
    var volumes: [String] = []
    /// TCP.
    var ports: [UInt16] = []
    /// As in `ResolvedImage`.
    var architectures: [String]?

    init() {}

    init(_ config: ImageConfig, architectures: [String]?) {
        self.architectures = architectures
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
        let isReadable = reference.owner == nil ? true : try await image(digest: digest, ownedLike: reference) != nil
        if isReadable {
            do { return try await storedDeclarations(of: text, digest: digest, twin: twin) } catch is ImageError {}
        }
        if let known = declared.withLock({ $0[key] }) { return known }
        let survey: ImageSurvey = await elsewhere(twin)
        let origin = ImageOrigin(reference, survey, registry: registry, elsewhere: elsewhere, log: log)
        var fetched = try await origin.manifest(digest)
        var architectures: [String]?
        var isFinal: Bool = true
        if let index = try? JSON.decode(ManifestIndex.self, from: Data(fetched.bytes)) {
            var images: [ImageOfIndex] = Self.images(in: index)
            isFinal = !survey.sources.contains { $0.image.importedAt != nil }
            if !isFinal { images = await held(images, by: survey) }
            // One of another platform says the same of its volumes.
            let own: ImageOfIndex? = images.first { $0.architecture == platform.architecture }
            guard let chosen = (own ?? images.first)?.digest ?? index.manifests.first?.digest else {
                return ImageDeclarations()
            }
            fetched = try await origin.manifest(chosen)
            if !images.isEmpty { architectures = images.map(\.architecture) }
        }
        let manifest = try Documents.manifest(fetched.bytes, of: text)
        let config: Data = Data(try await origin.config(manifest.config))
        if fetched.descriptor.digest == digest, let built = try? JSON.decode(Platform.self, from: config),
            !built.architecture.isEmpty
        {
            architectures = NodePlatform.architectures.filter { $0 == built.architecture }
        }
        let declarations = ImageDeclarations(try ImageConfig(document: config), architectures: architectures)
        guard isFinal else { return declarations }
        declared.withLock { known in
            if known.count >= 1000 { known = [:] }
            known[key] = declarations
        }
        return declarations
    }

    private func storedDeclarations(of text: String, digest: String, twin: String) async throws -> ImageDeclarations {
        let config: ImageConfig = try await unpacked(image: text, digest: digest).config
        guard let bytes = try await content.read(digest, bytesMax: ImageLimits.manifestBytesMax),
            let index = try? JSON.decode(ManifestIndex.self, from: Data(bytes))
        else { return ImageDeclarations(config, architectures: [platform.architecture]) }
        var others: [ImageOfIndex] = Self.images(in: index).filter { $0.architecture != platform.architecture }
        if !others.isEmpty, try await held(image: twin)?.importedAt != nil {
            others = await held(others, by: await elsewhere(twin))
        }
        return ImageDeclarations(config, architectures: (others.map(\.architecture) + [platform.architecture]).sorted())
    }

    /// See `Runtime.platformDigests`. An image without an index counts for every architecture.
    func platformDigests(of reference: ImageReference, digest: String) async throws -> [String: String] {
        var bytes: [UInt8]? = registry.documents.find(digest, of: reference)?.bytes
        if bytes == nil, try await image(digest: digest, ownedLike: reference) != nil {
            bytes = try await content.read(digest, bytesMax: ImageLimits.manifestBytesMax)
        }
        if bytes == nil {
            let survey: ImageSurvey = await elsewhere(Self.twin(reference, digest))
            let origin = ImageOrigin(reference, survey, registry: registry, elsewhere: elsewhere, log: log)
            bytes = try await origin.manifest(digest).bytes
        }
        let named: [ImageOfIndex] =
            (try? JSON.decode(ManifestIndex.self, from: Data(bytes ?? []))).map(Self.images) ?? []
        return Dictionary(uniqueKeysWithValues: named.isEmpty ? NodePlatform.architectures.map { ($0, digest) } : named)
    }

    private typealias ImageOfIndex = (architecture: String, digest: String)

    private static func images(in index: ManifestIndex) -> [ImageOfIndex] {
        NodePlatform.architectures.compactMap { name in
            Platform.node(name).choose(from: index.manifests).map { (name, $0.digest) }
        }
    }

    /// An import stores only the node's own platform, and no registry may have the others.
    private func held(_ images: [ImageOfIndex], by survey: ImageSurvey) async -> [ImageOfIndex] {
        var found: [ImageOfIndex] = []
        for image in images where Digest.isValid(image.digest) {
            for source in survey.sources where (try? await source.read(image.digest, 0, 1)) != nil {
                found.append(image)
                break
            }
        }
        return found
    }
}
