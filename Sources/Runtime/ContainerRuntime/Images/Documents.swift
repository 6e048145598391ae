// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model

/// Reads manifests and configs that strangers wrote: every number in them is checked before it is used.
enum Documents {
    struct Config: Sendable {
        var config: ImageConfig
        var diffIDs: [String]
    }

    static func manifest(_ bytes: [UInt8], of image: String) throws(ImageError) -> Manifest {
        let manifest: Manifest
        do { manifest = try JSON.decode(Manifest.self, from: Data(bytes)) } catch {
            throw ImageError(
                .imageInvalid, "cannot parse the manifest of \(image)",
                hint: "rebuild the image with an up-to-date tool")
        }
        guard manifest.layers.count <= ImageLimits.layersMax else {
            throw ImageError(
                .imageInvalid,
                "\(image) has \(manifest.layers.count) layers; the limit is \(ImageLimits.layersMax)",
                hint: "squash the image")
        }
        guard manifest.config.size <= ImageLimits.configBytesMax else {
            throw ImageError(
                .imageInvalid,
                "the config of \(image) is \(manifest.config.size) bytes; the limit is \(ImageLimits.configBytesMax)")
        }
        for blob in [manifest.config] + manifest.layers {
            guard Digest.isValid(blob.digest), (0...ImageLimits.layerBytesMax).contains(blob.size) else {
                throw ImageError(
                    .imageInvalid,
                    "the manifest of \(image) lists an invalid blob: digest `\(blob.digest.prefix(80))`, size "
                        + "\(blob.size)", hint: "only sha256 digests and sizes up to 64 GiB are accepted")
            }
            guard !MediaType.isForeign(blob.mediaType) else {
                throw ImageError(
                    .imageInvalid,
                    "\(image) has a foreign layer that is not stored in its registry (\(blob.mediaType))",
                    hint: "push the image with its foreign layers")
            }
        }
        return manifest
    }

    static func config(
        _ bytes: [UInt8], layers: Int, platform: Platform, of image: String
    ) throws(ImageError) -> Config {
        struct Document: Decodable {
            struct Root: Decodable { var diffIds: [String] }
            var os: String?
            var architecture: String?
            var rootfs: Root
        }
        let document: Document
        let config: ImageConfig
        do {
            document = try JSON.decode(Document.self, from: Data(bytes))
            config = try ImageConfig(document: Data(bytes))
        } catch {
            throw ImageError(
                .imageInvalid, "cannot parse the config of \(image)", hint: "check that it is a container image")
        }
        let diffIDs = document.rootfs.diffIds
        guard diffIDs.count == layers, layers > 0, diffIDs.allSatisfy(Digest.isValid) else {
            throw ImageError(
                .imageInvalid,
                "the manifest and config of \(image) list different numbers of layers: \(layers) and "
                    + "\(diffIDs.count)",
                hint: "the image is corrupt; build and push it again")
        }
        // Some tools say nothing of it, or leave it empty.
        let (os, architecture) = (document.os ?? "", Platform.common(document.architecture ?? ""))
        guard os.isEmpty || os == platform.os, architecture.isEmpty || architecture == platform.architecture else {
            throw ImageError(
                .platformUnavailable,
                "\(image) is built for \(os.isEmpty ? "?" : os)/\(architecture.isEmpty ? "?" : architecture); this "
                    + "node runs \(platform)", hint: "push an image for \(platform)")
        }
        return Config(config: config, diffIDs: diffIDs)
    }
}
