// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import Backend
internal import BaseText
internal import ClusterAdmin
internal import ContainerRuntime
internal import FeatureAPI
internal import Model
internal import Replication
internal import Store

/// Reads an image of any node as an OCI archive, without storing it on this node.
enum ImageArchives {
    /// `ImageArchivePart` between nodes.
    struct Part: Codable, Sendable {
        var bytes: [UInt8]?
        var blob: String?
        var size: Int64?
    }

    private static let indexBytesMax: Int = 1 << 20

    static func open(_ image: ClusterBackupImage, on node: NodeRow, _ backend: NodeBackend) async throws
        -> ImageArchiveStream
    {
        let answer: ClusterBackupCall.Answer = try await backend.calls.ask(
            ClusterBackupCall.listImageParts(image), ofAny: node, deadline: .seconds(30))
        let parts: [ImageArchivePart] = (answer.parts ?? []).map { part in
            part.blob.map { .blob(digest: $0, sizeBytes: part.size ?? 0) } ?? .bytes(part.bytes ?? [])
        }
        return ImageArchiveStream(parts: parts) { digest, offset, count in
            if node.id == backend.identity.id {
                return try await backend.effects.runtime.read(blob: digest, at: offset, count: count)
            }
            guard let request = BlobRequest(digest, at: offset, count: count) else { return nil }
            return try await backend.calls.fetch(request, from: node, deadline: .seconds(60))
        }
    }

    /// The parts of an image of this node. An import of the archive gives it the same digest, which the releases name.
    static func parts(of image: ClusterBackupImage, _ runtime: any Runtime) async throws -> [Part] {
        // By its digest if the runtime has that name, because the tag may move meanwhile.
        var reference: String = "\(try ImageReference(image.name).name)@\(image.digest)"
        if try await runtime.held(image: reference)?.importedAt == nil,
            try await runtime.held(image: image.name)?.digest == image.digest
        {
            reference = image.name
        }
        let parts: [ImageArchivePart] = try await runtime.archive(of: [reference])
        let root: [UInt8]? = try await runtime.read(blob: image.digest, at: 0, count: indexBytesMax)
        return rooted(parts, at: image.digest, root ?? []).map { part in
            switch part {
            case .bytes(let bytes): Part(bytes: bytes)
            case .blob(let digest, let size): Part(blob: digest, size: size)
            }
        }
    }

    /// A saved image consists of one platform's manifest. If the image's digest is that of an index, this adds the index.
    /// - Parameter root: the blob with that digest.
    static func rooted(_ parts: [ImageArchivePart], at digest: String, _ root: [UInt8]) -> [ImageArchivePart] {
        guard case .object(let document)? = JSONValue(parsing: String(decoding: root, as: UTF8.self)),
            document["manifests"] != nil
        else { return parts }
        func file(_ path: String, _ bytes: [UInt8]) -> ImageArchivePart {
            let size: Int64 = Int64(bytes.count)
            return .bytes(TarMember.head(path, sizeBytes: size) + bytes + TarMember.padding(size))
        }
        let descriptor: JSONValue = .object([
            "mediaType": document["mediaType"] ?? .text("application/vnd.oci.image.index.v1+json"),
            "digest": .text(digest), "size": .integer(Int64(root.count)),
        ])
        let index: JSONValue = .object(["schemaVersion": .integer(2), "manifests": .array([descriptor])])
        // A member of a tar archive starts with its name, and the last part ends the archive.
        let blobs: [ImageArchivePart] = parts.dropLast().filter { part in
            guard case .bytes(let bytes) = part else { return true }
            return !["index.json\0", "manifest.json\0"].contains { bytes.starts(with: $0.utf8) }
        }
        return blobs + [
            file("blobs/sha256/\(digest.drop { $0 != ":" }.dropFirst())", root),
            file("index.json", Array(index.jsonText.utf8)), .bytes(TarMember.end),
        ]
    }
}
