// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import BaseText
internal import DaemonSupport
internal import FeatureAPI
internal import GRPCCore
internal import Glibc
internal import Model

/// A tar file of the directories that a BuildKit client sends. The node never unpacks them.
actor ContextArchive {
    private static let filesMax: Int = 1_000_000
    /// The Raft log needs the rest of the disk.
    private static let freeBytesMin: Int64 = 512 << 20
    /// Bits of Go's `FileMode`: directory, symbolic link, and the other special files.
    private static let (directory, link, special): (UInt64, UInt64, UInt64) = (1 << 31, 1 << 27, 0x0728_0000)

    private let path: String
    private let file: Int32
    private let bytesMax: Int64
    private var end: Int64 = 0
    private var fileCount: Int = 0
    /// The place of the content that is still missing, by the file's number in the current transfer.
    private var missing: [Int: Range<Int64>] = [:]
    /// The first files of the current transfer.
    private var contents: [String: Range<Int64>] = [:]
    private var links: [String: String] = [:]

    init(_ path: String) throws {
        self.path = path
        file = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw APIServerError.system("create", path, errno) }
        bytesMax = DiskRoom(at: path).map { ($0.freeBytes - min(Self.freeBytesMin, $0.totalBytes / 10)) / 2 } ?? 0
    }

    deinit { close(file) }

    /// Takes the packets of one transfer. The client lists its files, and sends the content of each requested one.
    func receive(
        _ packets: RPCAsyncSequence<ProtoMessage, any Error>, as folder: String,
        reply: AsyncStream<ProtoMessage>.Continuation
    ) async throws {
        (missing, contents, links) = ([:], [:], [:])
        try append(TarMember.head(folder, .directory, mode: 0o755, modifiedSeconds: 0))
        var (count, isListed): (Int, Bool) = (0, false)
        for try await packet in packets {
            switch packet.number(1) {
            case 0 where !isListed:
                if let status = try packet.messages(2).first {
                    missing[count] = try add(status, to: folder)
                    if missing[count] != nil { reply.yield(ProtoMessage().with(1, 1).with(3, count)) }
                    count += 1
                } else {
                    isListed = true
                }
            case 2: try fill(Int(truncatingIfNeeded: packet.number(3)), with: packet.bytes(4))
            case 3 where isListed && missing.isEmpty: return try write(TarMember.end[...], at: end)
            default: throw Problem(.badRequest, "the client cannot send its files: \(packet.text(4).prefix(1_000))")
            }
            if isListed, missing.isEmpty { reply.yield(ProtoMessage().with(1, 3)) }
        }
        throw Problem(.badRequest, "the client stopped sending its files")
    }

    /// A small file of the last transfer.
    func text(of name: String) -> String? {
        var name: String = name
        for _ in 0..<8 {
            guard let target = links[name] else { break }
            var parts: [String] = name.splitBytes(at: "/").dropLast()
            for part in target.splitBytes(at: "/") where part != "." {
                if part == ".." { _ = parts.popLast() } else { parts.append(part) }
            }
            name = parts.joined(separator: "/")
        }
        guard let range = contents[name], range.count <= ImageBuild.textBytesMax else { return nil }
        var bytes: [UInt8] = [UInt8](repeating: 0, count: range.count)
        guard pread(file, &bytes, range.count, off_t(range.lowerBound)) == range.count else { return nil }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// - Returns: the place of the file's content, if it has any.
    private func add(_ status: ProtoMessage, to folder: String) throws -> Range<Int64>? {
        let (name, mode, target): (String, UInt64, String) = (status.text(1), status.number(2), status.text(7))
        fileCount += 1
        guard fileCount <= Self.filesMax, status.number(5) <= max(0, bytesMax - end), end <= bytesMax else {
            throw Problem(
                .noSpace,
                "the build context has over a million files, or is too large for the free disk space of the node",
                hint: "list files that the build does not need in .dockerignore")
        }
        guard mode & Self.special == 0 else { return nil }
        let isPlain: Bool = mode & (Self.directory | Self.link) == 0 && target.isEmpty
        let size: Int64 = isPlain ? Int64(status.number(5)) : 0
        let kind: TarMember.Kind =
            if mode & Self.directory != 0 {
                .directory
            } else if mode & Self.link != 0 {
                .symbolicLink(target)
            } else {
                isPlain ? .file(sizeBytes: size) : .hardLink("\(folder)/\(target)")
            }
        // Go keeps the set-user-ID, set-group-ID and sticky bits apart from the permissions.
        let bits: UInt64 = mode & 0o777 | mode >> 12 & 0o6000 | mode >> 11 & 0o1000
        let seconds: Int64 = Int64(truncatingIfNeeded: status.number(6)) / 1_000_000_000
        try append(TarMember.head("\(folder)/\(name)", kind, mode: UInt32(bits), modifiedSeconds: max(0, seconds)))
        let range: Range<Int64> = end..<(end + size)
        end += size + Int64(TarMember.padding(size).count)
        if contents.count + links.count < 64 {
            if isPlain { contents[name] = range } else if mode & Self.link != 0 { links[name] = target }
        }
        return range.isEmpty ? nil : range
    }

    /// An empty piece ends the file.
    private func fill(_ number: Int, with bytes: ArraySlice<UInt8>) throws {
        guard let range = missing[number], bytes.isEmpty ? range.isEmpty : bytes.count <= range.count else {
            throw Problem(
                .badRequest, "a file of the build context is unreadable, or changed while it was being sent",
                hint: "try again, or list the file in .dockerignore")
        }
        try write(bytes, at: range.lowerBound)
        missing[number] = bytes.isEmpty ? nil : (range.lowerBound + Int64(bytes.count))..<range.upperBound
    }

    private func append(_ bytes: [UInt8]) throws {
        try write(bytes[...], at: end)
        end += Int64(bytes.count)
    }

    private func write(_ bytes: ArraySlice<UInt8>, at offset: Int64) throws {
        let count: Int = bytes.withUnsafeBytes { pwrite(file, $0.baseAddress, $0.count, off_t(offset)) }
        guard count == bytes.count else { throw APIServerError.system("write", path, errno) }
    }
}
