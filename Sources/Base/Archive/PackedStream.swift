// SPDX-License-Identifier: Apache-2.0
internal import CUnpack
internal import Glibc
internal import Programs
internal import Synchronization

extension TarReader {
    /// As with any input, from a socket whose other end sends the stream; it may be packed with gzip or zstd.
    public static func read(
        to path: String, of root: Int32, _ options: Options, socket: Int32
    ) throws(ArchiveError) {
        try unpacking(socket, format(of: socket)) { (input) throws(ArchiveError) in
            try read(to: path, of: root, options, from: input)
        }
    }

    /// The same from the start of a file.
    public static func read(to path: String, of root: Int32, _ options: Options, file: Int32) throws(ArchiveError) {
        try unpacking(file: file) { (input) throws(ArchiveError) in
            try read(to: path, of: root, options, from: input)
        }
    }

    /// Reads a file from where it stands to its end and makes nothing; it may be packed, too.
    /// - Parameters:
    ///   - names: of files or directories, to be looked for.
    ///   - followsLinks: false rejects a member below a symbolic link of the same stream.
    ///   - each: gets all bytes in their order, as they are when they are not packed.
    /// - Returns: those of the names that are there.
    public static func survey(
        file: Int32, for names: Set<String>, followsLinks: Bool = true, each: @escaping (UnsafeRawBufferPointer) -> Void
    ) throws(ArchiveError) -> Set<String> {
        var magic: [UInt8] = [0, 0]
        guard pread(file, &magic, magic.count, lseek(file, 0, SEEK_CUR)) >= 0 else {
            throw ArchiveError("cannot read the file: \(String(cString: strerror(errno)))", errno: errno)
        }
        return try unpacking(file, format(magic)) { (input) throws(ArchiveError) in
            let heard: Input = { (buffer) throws(ArchiveError) in
                let count = try input(buffer)
                each(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
                return count
            }
            return try find(names, followsLinks: followsLinks, from: heard)
        }
    }

    /// Decompresses a file from its start. A pipe counts as uncompressed.
    static func unpacking(file: Int32, _ work: (@escaping Input) throws(ArchiveError) -> Void) throws(ArchiveError) {
        var magic: [UInt8] = [0, 0]
        _ = pread(file, &magic, magic.count, 0)
        try unpacking(file, format(magic), work)
    }

    /// - Parameter socket: or a file.
    private static func unpacking<Value>(
        _ socket: Int32, _ format: hm_unpack_format?, _ work: (@escaping Input) throws(ArchiveError) -> Value
    ) throws(ArchiveError) -> Value {
        guard let format else { return try work(input(of: socket)) }
        var pair: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &pair) == 0 else {
            throw ArchiveError("cannot decompress the archive: \(String(cString: strerror(errno)))", errno: errno)
        }
        let (plain, unpacked) = (pair[0], pair[1])
        defer { close(plain) }
        let outcome = Outcome()
        let status = PlainThread.start {
            let status = hm_unpack(format, socket, unpacked, .max)
            outcome.status.withLock { $0 = status }
            close(unpacked)
        }
        guard status == 0 else {
            close(unpacked)
            throw ArchiveError(
                "cannot start a thread to decompress the archive: \(String(cString: strerror(status)))", errno: status)
        }
        do throws(ArchiveError) {
            let value = try work(input(of: plain))
            // The checksum follows the end of the tar stream.
            let status = outcome.status.withLock { $0 }
            guard status == 0 else {
                throw ArchiveError("cannot decompress the archive: \(String(cString: strerror(status)))", errno: status)
            }
            return value
        } catch {
            // The thread must be through with the socket, which is its owner's again.
            shutdown(socket, Int32(SHUT_RD))
            // The rest of a file may decompress to terabytes.
            let position = lseek(socket, 0, SEEK_CUR)
            let isCut = position >= 0 && outcome.status.withLock { $0 == 0 } && lseek(socket, 0, SEEK_END) > position
            var rest = [UInt8](repeating: 0, count: 1 << 16)
            while recv(plain, &rest, rest.count, 0) > 0 {}
            switch outcome.status.withLock({ $0 }) {
            case EBADMSG where !isCut: throw ArchiveError("cannot decompress the archive: it is corrupt or truncated")
            case ENOSYS: throw ArchiveError("the archive is compressed with zstd, but libzstd is not installed")
            case ENOMEM:
                throw ArchiveError("not enough memory to decompress the archive: try again, or compress it with gzip")
            default: throw error
            }
        }
    }

    private final class Outcome: Sendable { let status = Mutex<Int32>(0) }

    private static func input(of source: Int32) -> Input {
        { (buffer) throws(ArchiveError) in
            while true {
                let count = Glibc.read(source, buffer.baseAddress, buffer.count)
                if count < 0, errno == EINTR { continue }
                guard count >= 0 else { throw ArchiveError("the copy was interrupted", errno: errno) }
                return count
            }
        }
    }

    /// Nil for what is not packed. No name in a tar stream begins so: it would be no text.
    private static func format(of socket: Int32) -> hm_unpack_format? {
        var magic: [UInt8] = [0, 0]
        while true {
            let count = recv(socket, &magic, magic.count, Int32(MSG_PEEK))
            if count < 0, errno == EINTR { continue }
            if count == 1, [0x1f, 0x28].contains(magic[0]) {
                // The second byte is on its way; nothing tells of it while the first one waits.
                var request = pollfd(fd: socket, events: Self.peerHasClosed, revents: 0)
                guard poll(&request, 1, 1) > 0 else { continue }
                _ = recv(socket, &magic, magic.count, Int32(MSG_PEEK))
            }
            return format(magic)
        }
    }

    /// POLLRDHUP, which Glibc does not export.
    private static let peerHasClosed: Int16 = 0x2000

    private static func format(_ magic: [UInt8]) -> hm_unpack_format? {
        magic == [0x1f, 0x8b] ? HM_UNPACK_GZIP : magic == [0x28, 0xb5] ? HM_UNPACK_ZSTD : nil
    }
}
