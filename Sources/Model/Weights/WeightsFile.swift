// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// A file of a model, as its hub lists it.
public struct WeightsFile: Hashable, Codable, Sendable {
    public static let pathBytesMax = 512
    /// Below it lies what is not whole yet.
    public static let partsDirectory = ".hivemind"
    /// Of the files that the runtimes we know take weights from. Owners add the same weights in several formats: runtimes take the
    /// first of these.
    public static let endings = [".safetensors", ".gguf", ".bin", ".pth", ".pt"]

    /// From the top of the volume.
    public var path: String
    public var sizeBytes: Int64
    /// `sha256:` and that of the content, or `git:` and the id that git gives it; nil where the hub says neither.
    public var digest: String?

    public init(path: String, sizeBytes: Int64, digest: String?) {
        self.path = path
        self.sizeBytes = sizeBytes
        self.digest = digest
    }

    /// Directories and the name at the end.
    public var names: [String] { path.splitBytes(at: "/") }

    /// The same for all shards of a GGUF model, such as `m-00001-of-00003.gguf`, and different for other files.
    public static func shardGroup(of path: String) -> Substring {
        path.dropLast("00003.gguf".count).hasSuffix("-of-") ? path.dropLast("00001-of-00003.gguf".count) : path[...]
    }

    /// Why a file cannot lie there, nil when it can: whoever runs a hub must not choose other places of the node.
    public static func fault(ofPath path: String) -> String? {
        let names = path.splitBytes(at: "/", omittingEmpty: false)
        if path.isEmpty || path.utf8.count > pathBytesMax { return "is empty or too long" }
        if path.hasBytePrefix("/") { return "is an absolute path" }
        if names.contains("..") || names.contains(".") { return "contains `.` or `..` as a segment" }
        if names.contains(where: { $0.isEmpty || $0.utf8.count > 255 }) {
            return "has a segment that is empty or too long"
        }
        if path.unicodeScalars.contains(where: { $0.value < 32 || $0.value == 127 }) {
            return "has a control character"
        }
        return names.first == partsDirectory ? "is in the directory that is reserved for partial downloads" : nil
    }
}
