// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import Model
internal import Synchronization

/// A file on its way: it gets its name once all of it is on the disk and its digest is right. What is there of it outlives the
/// daemon. One task writes to it.
final class WeightsPart: Sendable {
    let file: WeightsFile
    private let name: String
    private let content: WeightsFolder.Open
    private let folder: WeightsFolder
    private let digest: Mutex<FileDigest>

    init(_ file: WeightsFile, _ name: String, _ content: WeightsFolder.Open, _ folder: WeightsFolder) {
        self.file = file
        self.name = name
        self.content = content
        self.folder = folder
        digest = Mutex(FileDigest(file))
    }

    /// The same for the same content alone: that of another revision does not go on with it.
    static func name(of file: WeightsFile) -> String {
        let text = "\(file.path)\n\(file.sizeBytes)\n\(file.digest ?? "")"
        return "\(Hexadecimal.text(SHA256.hash(data: Array(text.utf8))).prefix(32)).part"
    }

    /// Bytes that are there, up to the first gap.
    var count: Int64 { digest.withLock { $0.count } }
    var isRight: Bool { digest.withLock { $0.isRight } }

    /// Goes on where an earlier try ended, or where it left the first gap.
    func readAgain() async throws {
        try await folder.cutAtGap(content)
        while true {
            try Task.checkCancellation()
            let bytes = try await folder.read(content, at: count)
            if bytes.isEmpty { return }
            digest.withLock { $0.add(bytes) }
            if count > file.sizeBytes { return try await restart() }
        }
    }

    /// Takes the content of a file of the same file system, where that can share it.
    /// - Returns: false when it cannot; nothing is there then.
    func clone(_ source: WeightsFolder.Open) async throws -> Bool {
        guard try await folder.clone(source, to: content) else { return false }
        try await readAgain()
        if count == file.sizeBytes { return true }
        try await restart()
        return false
    }

    func write(_ bytes: [UInt8]) async throws {
        try await folder.write(bytes, to: content, at: count)
        digest.withLock { $0.add(bytes) }
    }

    /// Bytes of a span: they count once `follow` has come to them.
    func write(_ bytes: [UInt8], at offset: Int64) async throws {
        try await folder.write(bytes, to: content, at: offset)
    }

    /// All bytes before `end` are there.
    func follow(to end: Int64) async throws {
        let start = count
        guard start < end else { return }
        var bytes = try await piece(at: start, before: end)
        while !bytes.isEmpty {
            try Task.checkCancellation()
            // The digest sets the pace: it is not to wait for the next piece.
            let offset = count + Int64(bytes.count)
            async let next = piece(at: offset, before: end)
            digest.withLock { $0.add(bytes) }
            bytes = try await next
        }
        try await folder.beginSync(of: content, start..<end)
    }

    /// Empty at `end`.
    private func piece(at offset: Int64, before end: Int64) async throws -> [UInt8] {
        guard offset < end else { return [] }
        var bytes = try await folder.read(content, at: offset)
        guard !bytes.isEmpty else {
            throw Problem(.conflict, "another process truncated `\(file.path)` during the download")
        }
        bytes.removeLast(Int(max(0, offset + Int64(bytes.count) - end)))
        return bytes
    }

    /// Takes away what lies beyond the first gap.
    func cut() async throws { try await folder.cut(content, to: count) }

    /// Forgets what is there.
    func restart() async throws {
        try await folder.cut(content, to: 0)
        digest.withLock { [file] in $0 = FileDigest(file) }
    }

    /// - Throws: `HubFault` for a pointer in the place of the file.
    func finish() async throws {
        let isPointer: Bool = digest.withLock { $0.isPointer }
        guard !isPointer else {
            throw HubFault(
                kind: .wrong, message: "the hub has only a Git LFS pointer instead of `\(file.path)`",
                hint: "the model was uploaded without its large files: use another hub or revision, or skip the "
                    + "file with --exclude")
        }
        try await folder.place(name, content, as: file)
    }
}
