// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import FoundationEssentials
internal import Model

/// The documents of an image that is here, for this platform.
struct StoredImage: Sendable {
    /// The full form its name has here.
    var reference: ImageReference
    /// Digest of what the name stands for.
    var target: Descriptor
    var manifestDescriptor: Descriptor
    var manifestBytes: [UInt8]
    var manifest: Manifest
    var configBytes: [UInt8]

    /// Without a layer that stands in it several times.
    var blobs: [Descriptor] {
        var seen: Set<String> = []
        return ([manifest.config] + manifest.layers).filter { seen.insert($0.digest).inserted }
    }
}

extension ImageStore {
    /// - Throws: `imageNotFound` for a name nothing is stored under.
    func stored(_ text: String) async throws -> StoredImage {
        let reference = try ImageReference(text)
        guard let image = try await image(named: reference.description) else { throw await notStored(reference) }
        let name = reference.description
        let (descriptor, bytes) = try await platformManifest(
            of: image.target.digest, type: image.target.mediaType, name)
        let manifest = try Documents.manifest(bytes, of: name)
        guard let config = try await content.read(manifest.config.digest, bytesMax: ImageLimits.configBytesMax) else {
            throw Self.incomplete(name)
        }
        return StoredImage(
            reference: reference,
            target: Descriptor(
                mediaType: image.target.mediaType, digest: image.target.digest, size: image.target.size),
            manifestDescriptor: descriptor, manifestBytes: bytes, manifest: manifest, configBytes: config)
    }

    private func notStored(_ reference: ImageReference) async -> ImageError {
        let others = await otherTags(of: reference)
        return ImageError(
            .imageNotFound, "image \(reference) is not stored on this node",
            hint: others.map { "this node has \($0)" } ?? "pull it: hivemind image pull \(reference)")
    }

    /// What is here of the same repository helps whoever took the wrong tag; nil when there is none.
    private func otherTags(of reference: ImageReference) async -> String? {
        // What cannot be listed now is no more than a hint.
        let names = ((try? await images()) ?? []).map(\.name).filter { $0.hasPrefix("\(reference.name):") }
        return names.isEmpty ? nil : names.prefix(5).joined(separator: ", ")
    }

    func naming(otherTagsOf reference: ImageReference, in error: ImageError) async -> ImageError {
        guard error.isWithoutAnswer, let others = await otherTags(of: reference) else { return error }
        var error = error
        error.reason.hint = "this node has \(others)" + (error.reason.hint.map { "; \($0)" } ?? "")
        return error
    }

    private static func incomplete(_ name: String) -> ImageError {
        ImageError(
            .imageNotFound, "image \(name) is only partly stored on this node",
            hint: "pull it again: hivemind image pull \(name)")
    }

    /// The manifest itself, or the one of an index that was chosen when the image came.
    private func platformManifest(
        of digest: String, type: String, _ name: String
    ) async throws -> (Descriptor, [UInt8]) {
        var found = Descriptor(mediaType: type, digest: digest, size: 0)
        guard var bytes = try await content.read(digest, bytesMax: ImageLimits.manifestBytesMax) else {
            throw Self.incomplete(name)
        }
        for _ in 0..<3 {
            guard let index = try? JSON.decode(ManifestIndex.self, from: Data(bytes)) else { break }
            var next: (Descriptor, [UInt8])?
            for candidate in platform.candidates(from: index.manifests) where next == nil {
                let bytes = try await content.read(candidate.digest, bytesMax: ImageLimits.manifestBytesMax)
                next = bytes.map { (candidate, $0) }
            }
            guard let next else { throw Self.incomplete(name) }
            (found, bytes) = next
        }
        return (Descriptor(mediaType: found.mediaType, digest: found.digest, size: Int64(bytes.count)), bytes)
    }

    /// Gives an image another name, which no registry is asked about from then on, as for an imported one.
    func tag(_ text: String, as target: String) async throws -> ImageSummary {
        let new = try ImageReference(target)
        guard new.digest == nil else {
            throw ImageError(
                .imageInvalid,
                "invalid new name `\(target)`: it must not contain a digest, which identifies an image's "
                    + "content",
                hint: "specify a tag, for example \(new.name):1")
        }
        let stored = try await stored(text)
        let now = ContainerdRuntime.now()
        let isBuilt = try await held(image: text)?.isBuilt == true
        let labels = ImportLabel.imported(at: now, isBuilt: isBuilt, isTrusted: ImageCaller.isTrusted)
        try await name(new, stored.target, labels: labels)
        return ImageSummary(
            name: new.description, digest: stored.target.digest,
            sizeBytes: stored.blobs.reduce(stored.manifestDescriptor.size) { $0 + $1.size }, createdAt: now)
    }

    func details(of text: String) async throws -> ImageDetails { try ImageDetails(try await stored(text)) }

    /// - Parameter texts: names; images that share layers have them once.
    func archive(of texts: [String]) async throws -> [ImageArchivePart] {
        var images: [StoredImage] = []
        for text in texts { images.append(try await stored(text)) }
        // All is there before the first byte is sent.
        for blob in images.flatMap(\.blobs) {
            guard try await content.info(blob.digest) != nil else {
                throw Self.incomplete(images.first { $0.blobs.contains(blob) }?.reference.description ?? "")
            }
        }
        return try SavedImages(images).parts()
    }
}
