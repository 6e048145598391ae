// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Archive
internal import Crypto
internal import FoundationEssentials
internal import Glibc
package import Model
package import Projects

/// The archive of an image that is made here: an OCI layout with one layer, a root file system as a tar file has it.
///
/// What comes goes into its file at once, since a pipe gives it only once. The layer's size and digest stand before it and are known at
/// its end, so room for them is left.
package final class FileSystemArchive {
    /// What the image says of itself.
    package struct Facts: Sendable {
        package var changes: ImageChanges
        package var platform: ImagePlatform
        /// For its history.
        package var message: String?
        package var createdAt: Timestamp

        package init(changes: ImageChanges, platform: ImagePlatform, message: String? = nil, createdAt: Timestamp) {
            self.changes = changes
            self.platform = platform
            self.message = message
            self.createdAt = createdAt
        }
    }

    private struct Blob: Encodable {
        var mediaType: String
        var digest: String
        var size: Int64
    }

    private struct Manifest: Encodable {
        var schemaVersion = 2
        var mediaType = "application/vnd.oci.image.manifest.v1+json"
        var config: Blob
        var layers: [Blob]
    }

    private struct Index: Encodable {
        var schemaVersion = 2
        var mediaType = "application/vnd.oci.image.index.v1+json"
        var manifests: [Blob]
    }

    private struct Document: Encodable {
        struct Root: Encodable {
            var type = "layers"
            var diff_ids: [String]
        }
        struct Step: Encodable {
            var created: String
            var comment: String
        }
        var created: String
        var os: String
        var architecture: String
        var variant: String?
        var config: ImageChanges
        var rootfs: Root
        var history: [Step]
    }

    private static let layout = member("oci-layout", Array(#"{"imageLayoutVersion":"1.0.0"}"#.utf8))
    /// The layer's header has one block or, above 8 GiB, three; `layout` has two and stands before a short one.
    private static let roomBytes: Int64 = 3 * 512
    private static let directories: Set<String> = ["bin", "etc", "lib", "usr"]

    private let file: NamelessFile
    private var hash = SHA256()
    private var start: [UInt8] = []
    private var sizeBytes: Int64 = 0

    /// For a request that is sent while this lives.
    package var path: String { file.path }

    package init() throws(CLIError) { file = try NamelessFile() }

    /// The next bytes of the tar file.
    package func take(_ bytes: [UInt8]) throws(CLIError) {
        if start.count < 6 { start += bytes.prefix(6 - start.count) }
        bytes.withUnsafeBytes { hash.update(bufferPointer: $0) }
        try file.write(bytes, at: Self.roomBytes + sizeBytes)
        sizeBytes += Int64(bytes.count)
    }

    /// Makes an image of all that came.
    /// - Parameter source: for errors.
    package func finish(_ facts: Facts, source: String) throws(CLIError) {
        guard sizeBytes > 0 else { throw CLIError(.general, "`\(source)` is empty", hint: "nothing was changed") }
        if let fault = TarFile.foreignPacking(start, source) { throw fault }
        let hex = Hexadecimal.text(hash.finalize())
        let layer = Blob(mediaType: Self.layerType(start), digest: "sha256:\(hex)", size: sizeBytes)
        let content = try contentDigest(source)
        let created = facts.createdAt.description
        let step = Document.Step(created: created, comment: facts.message ?? "imported from \(source)")
        let document = Document(
            created: created, os: facts.platform.os, architecture: facts.platform.architecture,
            variant: facts.platform.variant, config: facts.changes, rootfs: Document.Root(diff_ids: [content]),
            history: [step])

        var end = TarMember.padding(sizeBytes)
        let config = try Self.add(document, "application/vnd.oci.image.config.v1+json", to: &end)
        let manifest = Manifest(config: config, layers: [layer])
        let target = try Self.add(manifest, manifest.mediaType, to: &end)
        let index = try Self.encoded(Index(manifests: [target]))
        end += Self.member("index.json", index)
        let header = TarMember.head("blobs/sha256/\(hex)", sizeBytes: sizeBytes)
        let isShort = Int64(Self.layout.count + header.count) == Self.roomBytes
        if !isShort { end += Self.layout }
        let beginning = isShort ? Self.layout + header : header
        precondition(Int64(beginning.count) == Self.roomBytes, "a header of \(header.count) bytes")
        end += TarMember.end
        try file.write(beginning, at: 0)
        try file.write(end, at: Self.roomBytes + sizeBytes)
    }

    /// - Parameter start: the first bytes of the layer.
    static func layerType(_ start: [UInt8]) -> String {
        let plain = "application/vnd.oci.image.layer.v1.tar"
        if start.starts(with: [0x1f, 0x8b]) { return "\(plain)+gzip" }
        if start.starts(with: [0x28, 0xb5, 0x2f, 0xfd]) { return "\(plain)+zstd" }
        return plain
    }

    /// Of the tar file when it is not packed. Reads all of it, which shows whether it is one.
    private func contentDigest(_ source: String) throws(CLIError) -> String {
        guard lseek(file.descriptor, off_t(Self.roomBytes), SEEK_SET) >= 0 else { throw NamelessFile.fault(errno) }
        var content = SHA256()
        let names = Self.directories.union(["oci-layout", "index.json", "manifest.json"])
        let found: Set<String>
        do throws(ArchiveError) {
            found = try TarReader.survey(file: file.descriptor, for: names) { content.update(bufferPointer: $0) }
        } catch {
            throw CLIError(
                .general, "`\(source)` is not a tar archive of a root file system: \(error.message)",
                hint: "create one: tar -C DIRECTORY -c . | hivemind image import - NAME")
        }
        // Apps for the web have a `manifest.json`, too.
        let isSaved = found.contains("manifest.json") && found.isDisjoint(with: Self.directories)
        guard !isSaved, !found.isSuperset(of: ["oci-layout", "index.json"]) else {
            throw .usage(
                "`\(source)` is an image archive, not a root file system",
                hint: "import it as an image: hivemind image import FILE --name NAME")
        }
        return "sha256:\(Hexadecimal.text(content.finalize()))"
    }

    // MARK: Members

    static func member(_ path: String, _ bytes: [UInt8]) -> [UInt8] {
        let size = Int64(bytes.count)
        return TarMember.head(path, sizeBytes: size) + bytes + TarMember.padding(size)
    }

    private static func add(
        _ value: some Encodable, _ mediaType: String, to members: inout [UInt8]
    ) throws(CLIError) -> Blob {
        let bytes = try encoded(value)
        var hash = SHA256()
        bytes.withUnsafeBytes { hash.update(bufferPointer: $0) }
        let hex = Hexadecimal.text(hash.finalize())
        members += member("blobs/sha256/\(hex)", bytes)
        return Blob(mediaType: mediaType, digest: "sha256:\(hex)", size: Int64(bytes.count))
    }

    private static func encoded(_ value: some Encodable) throws(CLIError) -> [UInt8] {
        do { return Array(try JSON.encodeExact(value)) } catch {
            throw CLIError(.general, "cannot encode the image metadata: \(error)")
        }
    }
}
