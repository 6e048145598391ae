// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// The bytes of a request's body, from memory or from a file, readable from any offset (a redirect sends them again). Those of
/// a pipe come once.
final class UploadSource {
    /// -1 for a pipe: nobody knows.
    let count: Int64
    /// errno of a failed read, 0 when none failed.
    private(set) var failure: Int32 = 0
    private var bytes: [UInt8]
    private var isDropped: Bool = false
    private let descriptor: Int32
    private var offset: Int64 = 0

    init(bytes: [UInt8]) {
        self.bytes = bytes
        descriptor = -1
        count = Int64(bytes.count)
    }

    /// - Parameter path: `/dev/stdin` and `/dev/fd/N` are what this process has open, sockets as well, which have no path.
    init(path: String) throws(HTTPError) {
        bytes = []
        let own = path == "/dev/stdin" ? 0 : path.hasPrefix("/dev/fd/") ? Int32(path.dropFirst(8)) : nil
        descriptor = own.map { fcntl($0, F_DUPFD_CLOEXEC, 0) } ?? open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            let reason = String(cString: strerror(errno))
            throw HTTPError(
                code: .badRequest, message: "cannot read \(path): \(reason)", hint: "check the path and its permissions"
            )
        }
        var status = stat()
        let kind = fstat(descriptor, &status) == 0 ? status.st_mode & S_IFMT : 0
        guard kind == S_IFREG || kind == S_IFIFO || own != nil else {
            close(descriptor)
            throw HTTPError(
                code: .badRequest, message: "\(path) is neither a regular file nor a pipe",
                hint: "save the data to a file first")
        }
        count = kind == S_IFREG ? Int64(status.st_size) : -1
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Frees the bytes if all of them were read. They cannot be read again.
    func dropIfRead() -> Bool {
        guard offset == count else { return false }
        bytes = []
        isDropped = true
        return true
    }

    /// False when it is too late for that.
    func seek(to offset: Int64) -> Bool {
        guard count >= 0, !isDropped else { return offset == self.offset }
        self.offset = min(max(0, offset), count)
        return true
    }

    /// Number of bytes read, 0 at the end, nil on failure.
    func read(into buffer: UnsafeMutableRawBufferPointer) -> Int? {
        if count < 0 { return readPipe(into: buffer) }
        let wanted = Int(min(Int64(buffer.count), count - offset))
        guard wanted > 0 else { return 0 }
        if descriptor < 0 {
            bytes.withUnsafeBytes { all in
                buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: all[Int(offset)..<Int(offset) + wanted]))
            }
            offset += Int64(wanted)
            return wanted
        }
        while true {
            let got = pread(descriptor, buffer.baseAddress, wanted, off_t(offset))
            if got < 0, errno == EINTR { continue }
            guard got > 0 else {
                failure = got < 0 ? errno : EIO
                return nil
            }
            offset += Int64(got)
            return got
        }
    }
    private func readPipe(into buffer: UnsafeMutableRawBufferPointer) -> Int? {
        while true {
            let got = Glibc.read(descriptor, buffer.baseAddress, buffer.count)
            if got < 0, errno == EINTR { continue }
            guard got >= 0 else {
                failure = errno
                return nil
            }
            offset += Int64(got)
            return got
        }
    }
}
