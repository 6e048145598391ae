// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model

/// A layer that an archive names and does not have: its sender was told that this node has it.
struct LeftOutLayer: Hashable, Decodable, Sendable {
    /// Of the archive's file with all of them.
    static let list = "hivemind-left-out.json"

    /// Where it would be in the archive.
    var path: String
    /// Of the layer as it would be there, packed or not.
    var mediaType: String
    var digest: String
    var size: Int64

    static func all(_ list: [UInt8]) throws(ImageError) -> [Self] {
        guard let layers = try? JSON.decodeExact([Self].self, from: Data(list)), layers.allSatisfy(\.isInRange) else {
            throw TarArchive.invalid("contains an invalid `\(Self.list)`")
        }
        return layers
    }

    /// These values are copied into manifests and added up, and no file of the archive confirms them.
    private var isInRange: Bool {
        (0...ImageLimits.layerBytesMax).contains(size) && mediaType.utf8.count + digest.utf8.count <= 256
    }

    /// For whoever wants to read it.
    var absence: ImageError {
        ImageError(
            .imageNotFound, "layer \(digest) was omitted from the archive, and this node no longer has it",
            hint: "send the archive with all layers")
    }
}
