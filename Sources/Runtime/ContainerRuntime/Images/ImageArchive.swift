// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials
internal import Model

/// What an OCI-layout or docker-archive tar offers, in one shape. Blocking.
struct ImageArchive: Sendable {
    /// One blob and where its bytes are.
    struct Blob: Sendable {
        var descriptor: Descriptor
        var source: Source
    }

    enum Source: Sendable {
        case entry(TarArchive.Entry)
        /// Made here, for archives without manifests.
        case bytes([UInt8])
    }

    struct Image: Sendable {
        /// nil when the archive has none.
        var name: String?
        /// Index or manifest the name stands for.
        var target: Blob
        var manifest: Manifest
        var manifestBlob: Blob
        var config: Blob
        var layers: [Blob]
    }

    let tar: TarArchive
    let images: [Image]

    private struct LegacyImage: Decodable {
        var Config: String
        var RepoTags: [String]?
        var Layers: [String]
    }

    /// Many entries of an archive can name one large document, which is then parsed and kept for each.
    private struct Budget {
        static let bytesMax: Int64 = 32 << 20
        private var spent: Int64 = 0

        mutating func spend(_ bytes: Int64) throws(ImageError) {
            spent += min(bytes, Self.bytesMax) + 512
            guard spent <= Self.bytesMax else {
                throw TarArchive.invalid(
                    "lists more than \(Self.bytesMax >> 20) MiB of manifests and configs",
                    hint: "save fewer images in one archive")
            }
        }
    }

    init(path: String, platform: Platform) throws(ImageError) {
        let tar = try TarArchive(path: path)
        self.tar = tar
        if tar.entries["index.json"] != nil, tar.entries["oci-layout"] != nil {
            images = try Self.layoutImages(tar, platform)
        } else if tar.entries["manifest.json"] != nil {
            images = try Self.legacyImages(tar)
        } else {
            var error = TarArchive.invalid("has neither index.json (OCI layout) nor manifest.json (docker save)")
            error.problemCause = .notImageArchive
            throw error
        }
        guard !images.isEmpty else { throw TarArchive.invalid("contains no image") }
    }

    // MARK: OCI layout

    private static func layoutImages(_ tar: TarArchive, _ platform: Platform) throws(ImageError) -> [Image] {
        let bytes = try tar.readAll(try tar.file("index.json"), bytesMax: ImageLimits.manifestBytesMax)
        let index = try decode(ManifestIndex.self, bytes, "index.json")
        var images: [Image] = []
        var budget: Budget = Budget()
        for descriptor in index.manifests {
            let isImage = MediaType.isIndex(descriptor.mediaType) || MediaType.isManifest(descriptor.mediaType)
            guard isImage, descriptor.platform?.os != "unknown" else { continue }
            images.append(try layoutImage(tar, descriptor, platform, &budget))
        }
        return images
    }

    private static func layoutImage(
        _ tar: TarArchive, _ target: Descriptor, _ platform: Platform, _ budget: inout Budget
    ) throws(ImageError) -> Image {
        let targetBlob = try blob(tar, target)
        var manifestBlob = targetBlob
        var depth = 0
        while MediaType.isIndex(manifestBlob.descriptor.mediaType) {
            let bytes = try document(tar, manifestBlob, bytesMax: ImageLimits.manifestBytesMax, &budget)
            let index = try decode(ManifestIndex.self, bytes, manifestBlob.descriptor.digest)
            depth += 1
            let candidates = platform.candidates(from: index.manifests)
            // Where no platform is named, the images themselves say what they are for.
            let chosen = candidates.count < 2 ? candidates.first : candidates.first { runs(tar, $0, platform, &budget) }
            guard depth <= 3, let chosen else {
                throw ImageError(
                    .platformUnavailable,
                    "the archive has no image for \(platform); it has "
                        + Platform.names(of: index.manifests).joined(separator: ", "),
                    hint: "save the image for \(platform)")
            }
            manifestBlob = try blob(tar, chosen)
        }
        let bytes = try document(tar, manifestBlob, bytesMax: ImageLimits.manifestBytesMax, &budget)
        let manifest = try decode(Manifest.self, bytes, manifestBlob.descriptor.digest)
        var layers: [Blob] = []
        for layer in manifest.layers { layers.append(try blob(tar, layer)) }
        return Image(
            name: name(target.annotations), target: targetBlob, manifest: manifest, manifestBlob: manifestBlob,
            config: try blob(tar, manifest.config), layers: layers)
    }

    private static func runs(_ tar: TarArchive, _ descriptor: Descriptor, _ platform: Platform, _ budget: inout Budget)
        -> Bool
    {
        do throws(ImageError) {
            let bytes = try document(tar, try blob(tar, descriptor), bytesMax: ImageLimits.manifestBytesMax, &budget)
            let manifest = try Documents.manifest(bytes, of: descriptor.digest)
            let config = try document(
                tar, try blob(tar, manifest.config), bytesMax: ImageLimits.configBytesMax, &budget)
            _ = try Documents.config(config, layers: manifest.layers.count, platform: platform, of: descriptor.digest)
            return true
        } catch {
            return false
        }
    }

    /// A bare tag (`latest`) is not a name: it would become an image called like the tag.
    private static func name(_ annotations: [String: String]?) -> String? {
        if let name = annotations?["io.containerd.image.name"], !name.isEmpty { return name }
        guard let name = annotations?["org.opencontainers.image.ref.name"] else { return nil }
        return name.contains(where: { $0 == "/" || $0 == ":" }) ? name : nil
    }

    private static func blob(_ tar: TarArchive, _ descriptor: Descriptor) throws(ImageError) -> Blob {
        guard Digest.isValid(descriptor.digest) else {
            throw TarArchive.invalid("contains a digest that is not sha256: `\(descriptor.digest.prefix(80))`")
        }
        let entry = try tar.file("blobs/sha256/\(descriptor.digest.dropFirst(7))")
        guard entry.size == descriptor.size else {
            throw ImageError(
                .digestMismatch,
                "blob \(descriptor.digest) in the archive has size \(entry.size), expected \(descriptor.size)",
                hint: "the archive is corrupt: save it again")
        }
        return Blob(descriptor: descriptor, source: .entry(entry))
    }

    private static func document(_ tar: TarArchive, _ blob: Blob, bytesMax: Int, _ budget: inout Budget)
        throws(ImageError) -> [UInt8]
    {
        try budget.spend(min(blob.descriptor.size, Int64(bytesMax)))
        let bytes: [UInt8]
        switch blob.source {
        case .entry(let entry): bytes = try tar.readAll(entry, bytesMax: bytesMax)
        case .bytes(let own): bytes = own
        }
        guard Digest.of(bytes) == blob.descriptor.digest else {
            throw ImageError(
                .digestMismatch,
                "the content of blob \(blob.descriptor.digest) in the archive does not match its digest",
                hint: "the archive is corrupt: save it again")
        }
        return bytes
    }

    // MARK: docker save

    private static func legacyImages(_ tar: TarArchive) throws(ImageError) -> [Image] {
        let bytes = try tar.readAll(try tar.file("manifest.json"), bytesMax: ImageLimits.manifestBytesMax)
        var images: [Image] = []
        var budget: Budget = Budget()
        var known: [TarArchive.Entry: Descriptor] = [:]
        for item in try decode([LegacyImage].self, bytes, "manifest.json") {
            guard item.Layers.count <= ImageLimits.layersMax else {
                throw TarArchive.invalid("contains an image with too many layers (\(item.Layers.count))")
            }
            let config = try tar.readAll(try tar.file(item.Config), bytesMax: ImageLimits.configBytesMax)
            try budget.spend(Int64(config.count + 256 * item.Layers.count + 512 * (item.RepoTags?.count ?? 0)))
            let configBlob = Blob(
                descriptor: Descriptor(
                    mediaType: MediaType.ociConfig, digest: Digest.of(config), size: Int64(config.count)),
                source: .bytes(config))
            var layers: [Blob] = []
            for name in item.Layers {
                let entry = try tar.file(name)
                if known[entry] == nil {
                    known[entry] = Descriptor(
                        mediaType: try layerType(tar, entry), digest: try digest(tar, entry), size: entry.size)
                }
                guard let descriptor = known[entry] else { continue }
                layers.append(Blob(descriptor: descriptor, source: .entry(entry)))
            }
            let manifest = Manifest(
                schemaVersion: 2, mediaType: MediaType.ociManifest, config: configBlob.descriptor,
                layers: layers.map(\.descriptor))
            let manifestBytes = try encode(manifest)
            let target = Blob(
                descriptor: Descriptor(
                    mediaType: MediaType.ociManifest, digest: Digest.of(manifestBytes),
                    size: Int64(manifestBytes.count)),
                source: .bytes(manifestBytes))
            let names: [String?] = item.RepoTags?.isEmpty == false ? item.RepoTags?.map { $0 } ?? [] : [nil]
            for name in names {
                images.append(
                    Image(
                        name: name, target: target, manifest: manifest, manifestBlob: target, config: configBlob,
                        layers: layers))
            }
        }
        return images
    }

    private static func layerType(_ tar: TarArchive, _ entry: TarArchive.Entry) throws(ImageError) -> String {
        if let layer = entry.leftOut { return layer.mediaType }
        let head = try tar.read(entry, at: 0, count: 4)
        if head.starts(with: [0x1f, 0x8b]) { return MediaType.ociLayer + "+gzip" }
        if head.starts(with: [0x28, 0xb5, 0x2f, 0xfd]) { return MediaType.ociLayer + "+zstd" }
        return MediaType.ociLayer
    }

    private static func digest(_ tar: TarArchive, _ entry: TarArchive.Entry) throws(ImageError) -> String {
        if let layer = entry.leftOut { return layer.digest }
        var hash = SHA256()
        var offset: Int64 = 0
        while offset < entry.size {
            let bytes = try tar.read(entry, at: offset, count: 1 << 20)
            hash.update(data: bytes)
            offset += Int64(bytes.count)
        }
        return Digest.text(hash.finalize())
    }

    // MARK: JSON

    private static func decode<Value: Decodable>(
        _ type: Value.Type, _ bytes: [UInt8], _ name: String
    ) throws(ImageError) -> Value {
        do { return try JSON.decode(type, from: Data(bytes)) } catch {
            throw TarArchive.invalid("contains an invalid `\(name)`")
        }
    }

    /// OCI documents have camelCase keys, so not through `Model.JSON`.
    private static func encode(_ manifest: Manifest) throws(ImageError) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        do { return Array(try encoder.encode(manifest)) } catch {
            throw TarArchive.invalid("cannot be converted to an image manifest: \(error)")
        }
    }
}
