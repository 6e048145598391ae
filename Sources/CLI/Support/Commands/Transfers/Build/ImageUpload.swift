// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
internal import Archive
internal import Console
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import Model

/// An archive of images on its way to a node, without the layers that the node has.
///
/// All of it is sent where that cannot be: when it is packed or comes by a pipe, or the node does not know the question.
package struct ImageUpload {
    /// In place of a layer, for the node.
    private struct LeftOut: Encodable {
        var path: String
        var mediaType: String
        var digest: String
        var size: Int64
    }

    /// What is smaller is always sent: so are manifests and configs, which the node reads in the archive.
    private static let layerBytesMin: Int64 = 256 << 10
    /// As many as one question may be about, the largest first.
    private static let layersMax = 100

    package let client: Client

    /// The node may remove a built image that no release needs.
    private let isBuilt: Bool

    package init(client: Client, isBuilt: Bool = false) { (self.client, self.isBuilt) = (client, isBuilt) }

    /// - Parameters:
    ///   - name: for an image the archive does not name.
    ///   - note: is told how much is left out.
    package func send(_ path: String, name: String?, timeout: Duration, note: (String) -> Void) async throws -> APIReply
    {
        // What is wrong with the archive is said when all of it is sent.
        if let part = try? await missingPart(of: path, note) {
            defer { withExtendedLifetime(part) {} }
            do { return try await post(part.path, name, timeout) } catch let error as CLIError
                where Self.isAboutArchive(error)
            {
                note("the node needs the complete image; uploading all layers")
            }
        }
        try await Self.waitForInput(path, timeout)
        return try await post(path, name, timeout)
    }

    /// `docker save` is silent until it has prepared its archive, and the daemon ends a request that is silent for a minute.
    private static func waitForInput(_ path: String, _ timeout: Duration) async throws {
        guard let file: Int32 = path == "/dev/stdin" ? 0 : Int32(path.trimmingPrefix("/dev/fd/")),
            path.hasPrefix("/dev/")
        else { return }
        let end: Duration = Terminal.current.elapsed() + timeout
        var input = pollfd(fd: file, events: Int16(POLLIN), revents: 0)
        while poll(&input, 1, 0) == 0 {
            try await Terminal.current.pause(
                .milliseconds(20), until: end, timeout: "the archive has not begun to arrive",
                hint: "check the program that writes it, or raise --timeout")
        }
    }

    /// A layer has gone meanwhile, or another node was reached.
    private static func isAboutArchive(_ error: CLIError) -> Bool {
        error.code == Problem.Code.imageNotFound.rawValue || error.code == Problem.Code.imageInvalid.rawValue
    }

    private func post(_ path: String, _ name: String?, _ timeout: Duration) async throws -> APIReply {
        try await client.send(
            ImageAPI.importArchive, query: [("name", name), ("built", isBuilt ? "true" : nil)], body: .file(path),
            timeout: timeout)
    }

    /// - Returns: nil when nothing can be left out.
    private func missingPart(of path: String, _ note: (String) -> Void) async throws -> NamelessFile? {
        var info = stat()
        // A pipe that is opened and closed has lost its writer.
        guard stat(path, &info) == 0, info.st_mode & S_IFMT == S_IFREG else { return nil }
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        let members = try TarPlace.all(in: file)
        let layers = try Self.layers(among: members, of: file)
        // Of files with the same name the last one counts, which the node could not tell any more.
        guard !layers.isEmpty, Set(members.map(\.path)).count == members.count else { return nil }
        let digests = layers.map(\.digest).joined(separator: ",")
        let answer = try await client.call(ImageAPI.blobs, query: [("digest", digests)])
        let held = Set(answer.value.items)
        let leftOut = layers.filter { held.contains($0.digest) }
        guard !leftOut.isEmpty else { return nil }
        let part = try Self.copy(members, of: file, without: leftOut)
        let size = leftOut.reduce(Int64(0)) { $0 + $1.size }
        note("skipping \(Format.bytes(size)) that the node already has")
        return part
    }

    private static func layers(among members: [TarPlace], of file: Int32) throws -> [LeftOut] {
        let large = members.filter { $0.isFile && Int64($0.content.count) >= layerBytesMin }
            .sorted { $0.content.count > $1.content.count }
        return try large.prefix(layersMax).map { member in
            var start: [UInt8] = []
            let from = member.content.lowerBound
            try read(file, from..<(from + 6)) { start += $0 }
            return LeftOut(
                path: member.path, mediaType: FileSystemArchive.layerType(start), digest: try digest(of: member, file),
                size: Int64(member.content.count))
        }
    }

    private static func digest(of member: TarPlace, _ file: Int32) throws -> String {
        let folder = "blobs/sha256/"
        // OCI layouts name blobs so.
        if member.path.hasPrefix(folder) { return "sha256:\(member.path.dropFirst(folder.count))" }
        var hash = SHA256()
        try read(file, member.content) { bytes in bytes.withUnsafeBytes { hash.update(bufferPointer: $0) } }
        return "sha256:\(Hexadecimal.text(hash.finalize()))"
    }

    private static func copy(
        _ members: [TarPlace], of file: Int32, without layers: [LeftOut]
    ) throws -> NamelessFile {
        let part = try NamelessFile()
        var end: Int64 = 0
        func add(_ bytes: [UInt8]) throws {
            try part.write(bytes, at: end)
            end += Int64(bytes.count)
        }
        let paths = Set(layers.map(\.path))
        try add(FileSystemArchive.member("hivemind-left-out.json", Array(try JSON.encodeExact(layers))))
        for member in members where !paths.contains(member.path) { try read(file, member.whole, each: add) }
        try add(TarMember.end)
        return part
    }

    package static func read(_ file: Int32, _ range: Range<Int64>, each: ([UInt8]) throws -> Void) throws {
        var bytes = [UInt8](repeating: 0, count: 1 << 20)
        var offset = range.lowerBound
        while offset < range.upperBound {
            let wanted = Int(min(Int64(bytes.count), range.upperBound - offset))
            let count = pread(file, &bytes, wanted, off_t(offset))
            guard count > 0 else { throw CLIError(.general, "cannot read the archive to its end") }
            try each(Array(bytes.prefix(count)))
            offset += Int64(count)
        }
    }
}
