// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A pipe to or from a program. Both ends are closed on exec, and when the pipe is released. All calls block.
///
/// After starting the program, close the end that it got. Otherwise the other end never sees the end of the stream.
public final class ProgramPipe {
    public private(set) var reader: Int32
    public private(set) var writer: Int32

    public init() throws(ProgramFault) {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw ProgramFault(number: errno) }
        // A program that another thread starts would otherwise hold the pipe open until it exits.
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        (reader, writer) = (ends[0], ends[1])
    }

    deinit {
        closeReader()
        closeWriter()
    }

    public func closeReader() {
        if reader >= 0 { close(reader) }
        reader = -1
    }

    public func closeWriter() {
        if writer >= 0 { close(writer) }
        writer = -1
    }

    /// Writes the bytes and closes the writing end. Stops early if the program stops reading; the caller must ignore SIGPIPE.
    public func send(_ bytes: [UInt8]) {
        _ = writeAll(bytes, to: writer)
        closeWriter()
    }

    /// Reads until the end of the stream.
    /// - Parameters:
    ///   - bytesMax: the most bytes to return.
    ///   - drains: reads and discards the bytes beyond `bytesMax`, so that the program can finish. False returns at that limit.
    /// - Returns: nil if the stream was still open at the deadline.
    public func receive(bytesMax: Int, drains: Bool, until deadline: ContinuousClock.Instant?) -> [UInt8]? {
        var all: [UInt8] = []
        var part = [UInt8](repeating: 0, count: 1 << 16)
        while drains || all.count < bytesMax {
            let left = deadline.map { ($0 - ContinuousClock.now) / .milliseconds(1) } ?? .infinity
            guard left > 0 else { return nil }
            var waiting = pollfd(fd: reader, events: Int16(POLLIN), revents: 0)
            guard poll(&waiting, 1, Int32(min(left, 1_000))) > 0 else { continue }
            let count = read(reader, &part, part.count)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { break }
            all += part[..<count].prefix(bytesMax - all.count)
        }
        return all
    }
}
