// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs
internal import Synchronization

/// Copies a directory on this machine through a tar stream, so that it keeps all that a backup keeps. Blocking.
public enum TreeCopy {
    /// Gives `target` the entries, owner, mode, times and extended attributes of `source`. No program may use `target` meanwhile.
    public static func copy(from source: Int32, to target: Int32) throws(ArchiveError) {
        var pair: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &pair) == 0 else {
            throw ArchiveError("cannot create a socket pair: \(String(cString: strerror(errno)))", errno: errno)
        }
        let (reading, writing) = (pair[0], pair[1])
        let writer = Outcome()
        let status = PlainThread.start {
            do throws(ArchiveError) {
                try TarWriter.write("/", in: source, sparse: true) { (bytes) throws(ArchiveError) in
                    try TarWriter.send(bytes, to: writing)
                }
            } catch { writer.error.withLock { $0 = error } }
            close(writing)
        }
        guard status == 0 else {
            for socket in pair { close(socket) }
            throw ArchiveError("cannot start a thread: \(String(cString: strerror(status)))", errno: status)
        }
        let options = TarReader.Options(isContent: true, keepsOwner: true, isScratch: true)
        let result = Result { () throws(ArchiveError) in
            try TarReader.read(to: "/", of: target, options, socket: reading)
        }
        // The writer closes its socket last, so the end of the stream tells that it no longer uses `source`.
        var rest = [UInt8](repeating: 0, count: 1 << 16)
        var count = 1
        while count > 0 || count < 0 && errno == EINTR { count = recv(reading, &rest, rest.count, 0) }
        close(reading)
        // A writer that fails cuts the stream off, and its error names the cause.
        if let error = writer.error.withLock({ $0 }) { throw error }
        try result.get()
    }

    private final class Outcome: Sendable {
        let error = Mutex<ArchiveError?>(nil)
    }
}

extension TarWriter {
    /// An `Output` that writes to a socket.
    public static func send(_ bytes: UnsafeRawBufferPointer, to socket: Int32) throws(ArchiveError) {
        var done = 0
        while done < bytes.count {
            let count = Glibc.send(socket, bytes.baseAddress.map { $0 + done }, bytes.count - done, Int32(MSG_NOSIGNAL))
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw ArchiveError("the receiver stopped reading the copy", errno: errno) }
            done += count
        }
    }
}
