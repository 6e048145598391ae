// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A file of metrics: 16 bytes with its start, then records, each with its length and a checksum. It is small enough to be read whole.
package enum MetricFile {
    static let magic = Array("HMETRIC1".utf8)
    static let headBytes = 16
    private static let recordHeadBytes = 8
    static let recordBytesMax = 0xFF_FFFF

    enum End: Hashable, Sendable {
        case whole
        /// The last record was not written to its end: a crash.
        case torn
        case damaged(String)
    }

    package static func head(start: Int64) -> [UInt8] { magic + bytes(UInt64(bitPattern: start), 8) }

    /// Nil for what is no such file.
    package static func start(_ head: ArraySlice<UInt8>) -> Int64? {
        guard head.count >= headBytes, head.starts(with: magic) else { return nil }
        return Int64(bitPattern: number(head.dropFirst(magic.count).prefix(8)))
    }

    /// - Precondition: not longer than `recordBytesMax`.
    static func framed(_ record: [UInt8]) -> [UInt8] {
        let length = bytes(UInt64(record.count), 3)
        return length + [check(length[...])] + bytes(UInt64(checksum(record[...])), 4) + record
    }

    /// Goes through the records of a file.
    /// - Parameter body: sees the values after each record.
    /// - Returns: the values after the last one, how many bytes are good, and how it ends.
    static func scan(
        _ file: ArraySlice<UInt8>, _ body: (borrowing MetricFrames) throws(MetricFault) -> Void
    ) -> (frames: MetricFrames, bytes: Int, end: End) {
        guard let start = start(file) else {
            let isTorn = file.count < headBytes || file.allSatisfy { $0 == 0 }
            return (MetricFrames(start: 0), 0, isTorn ? .torn : .damaged("invalid file header"))
        }
        var frames = MetricFrames(start: start)
        var rest = file.dropFirst(headBytes)
        while !rest.isEmpty {
            let good = file.count - rest.count
            let head = rest.prefix(recordHeadBytes)
            guard head.count == recordHeadBytes else { return (frames, good, .torn) }
            let length = Int(number(head.prefix(3)))
            let isLength = head[head.startIndex + 3] == check(head.prefix(3)) && length > 0
            let record = rest.dropFirst(recordHeadBytes).prefix(length)
            guard isLength, record.count == length, number(head.suffix(4)) == UInt64(checksum(record)) else {
                // A crash leaves the beginning of the last record, or room without content.
                let isLast = isLength && rest.count <= recordHeadBytes + length
                guard isLast || rest.allSatisfy({ $0 == 0 }) else {
                    return (frames, good, .damaged("the record at offset \(good) is corrupt"))
                }
                return (frames, good, .torn)
            }
            do throws(MetricFault) {
                try frames.apply(record)
                try body(frames)
            } catch {
                return (frames, good, .damaged("cannot decode the record at offset \(good): \(error)"))
            }
            rest = rest.dropFirst(recordHeadBytes + length)
        }
        return (frames, file.count, .whole)
    }

    // MARK: Bytes

    private static func check(_ length: ArraySlice<UInt8>) -> UInt8 { length.reduce(0xA5) { $0 &* 31 ^ $1 } }

    /// FNV-1a.
    private static func checksum(_ record: ArraySlice<UInt8>) -> UInt32 {
        var sum: UInt32 = 2_166_136_261
        for byte in record { sum = (sum ^ UInt32(byte)) &* 16_777_619 }
        return sum
    }

    private static func bytes(_ number: UInt64, _ count: Int) -> [UInt8] {
        (0..<count).map { UInt8(truncatingIfNeeded: number >> (8 * UInt64($0))) }
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }

    // MARK: Disk

    /// - Throws: the errno.
    package static func read(_ path: String, bytes count: Int) throws(DiskFailure) -> [UInt8] {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw DiskFailure("read", path) }
        defer { close(file) }
        var failure: DiskFailure?
        let content = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            while filled < count {
                let got = Glibc.read(file, buffer.baseAddress?.advanced(by: filled), count - filled)
                if got < 0, errno == EINTR { continue }
                if got < 0 { failure = DiskFailure("read", path) }
                if got <= 0 { break }
                filled += got
            }
        }
        if let failure { throw failure }
        return content
    }

    /// Adds all of it or nothing.
    /// - Parameter size: what the file has: there it begins. Nil makes a new one.
    package static func append(_ bytes: [UInt8], to path: String, size known: Int?) throws(DiskFailure) {
        let file = open(path, O_WRONLY | O_CLOEXEC | (known == nil ? O_CREAT | O_EXCL : 0), 0o640)
        guard file >= 0 else { throw DiskFailure("write", path) }
        defer { close(file) }
        let size = known ?? 0
        // What is behind it was not written whole; where something is missing, the next record would mean nothing.
        guard lseek(file, 0, SEEK_END) >= off_t(size), ftruncate(file, off_t(size)) == 0 else {
            throw DiskFailure("append to", path)
        }
        var written = 0
        while written < bytes.count {
            let count = bytes.withUnsafeBytes { buffer in
                pwrite(file, buffer.baseAddress?.advanced(by: written), bytes.count - written, off_t(size + written))
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else {
                let failure = DiskFailure("write", path)
                // Where this fails as well, the next start finds a torn end.
                _ = ftruncate(file, off_t(size))
                throw failure
            }
            written += count
        }
    }
}

/// What the kernel refused.
package struct DiskFailure: Error, Hashable, Sendable, CustomStringConvertible {
    package var status: Int32
    package var description: String

    /// Of the errno there is.
    package init(_ what: String, _ path: String) {
        status = errno
        description = "cannot \(what) `\(path)`: \(String(cString: strerror(status)))"
    }

    package init(_ description: String) {
        status = ENOSPC
        self.description = description
    }
}
