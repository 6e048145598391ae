// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import FoundationEssentials
internal import Model

/// Images as one archive: an OCI layout, with the `manifest.json` that older programs look for. Pure.
///
/// Each is there for one platform, so its name stands for the manifest and not for an index whose other images are missing.
struct SavedImages {
    private let images: [StoredImage]

    init(_ images: [StoredImage]) { self.images = images }

    /// How `docker load` knows them.
    private struct Legacy: Encodable {
        var Config: String
        var RepoTags: [String]
        var Layers: [String]
    }

    func parts() throws -> [ImageArchivePart] {
        var parts: [ImageArchivePart] = []
        var written: Set<String> = []
        func add(_ path: String, _ bytes: [UInt8]) {
            let size = Int64(bytes.count)
            parts.append(.bytes(TarMember.head(path, sizeBytes: size) + bytes + TarMember.padding(size)))
        }
        add("oci-layout", Array(#"{"imageLayoutVersion":"1.0.0"}"#.utf8))
        for image in images {
            for blob in image.blobs where written.insert(blob.digest).inserted {
                parts.append(.bytes(TarMember.head(Self.path(blob.digest), sizeBytes: blob.size)))
                parts.append(.blob(digest: blob.digest, sizeBytes: blob.size))
                parts.append(.bytes(TarMember.padding(blob.size)))
            }
            if written.insert(image.manifestDescriptor.digest).inserted {
                add(Self.path(image.manifestDescriptor.digest), image.manifestBytes)
            }
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let index = ManifestIndex(schemaVersion: 2, mediaType: MediaType.ociIndex, manifests: images.map(Self.named))
        add("index.json", Array(try encoder.encode(index)))
        add(
            "manifest.json",
            Array(
                try encoder.encode(
                    images.map { image in
                        Legacy(
                            Config: Self.path(image.manifest.config.digest),
                            RepoTags: Self.tag(image.reference).map { [$0] } ?? [],
                            Layers: image.manifest.layers.map { Self.path($0.digest) })
                    })))
        parts.append(.bytes(TarMember.end))
        return parts
    }

    private static func path(_ digest: String) -> String { "blobs/sha256/\(digest.dropFirst(7))" }

    /// A digest is of the index perhaps, which is not in the archive: only a tag is a name for what is.
    private static func tag(_ reference: ImageReference) -> String? {
        reference.tag.map { "\(ScopedName(reference.name).name):\($0)" }
    }

    private static func named(_ image: StoredImage) -> Descriptor {
        var descriptor = image.manifestDescriptor
        if let name = tag(image.reference) {
            descriptor.annotations = [
                "io.containerd.image.name": name, "org.opencontainers.image.ref.name": image.reference.tag ?? "",
            ]
        }
        return descriptor
    }
}
