// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsModel
internal import Programs

/// Buffers writes to a descriptor that the caller owns.
public final class FileWriter {
    private let descriptor: Int32
    private let name: String
    private var buffer: [UInt8] = []

    public init(_ descriptor: Int32, name: String) {
        self.descriptor = descriptor
        self.name = name
    }

    public func write(_ text: String) throws { try write(Array(text.utf8)) }

    public func write(_ bytes: [UInt8]) throws {
        buffer += bytes
        if buffer.count >= 1 << 16 { try flush() }
    }

    /// Ends the program quietly if the reader of standard output has gone, as in `hops ... | head`.
    public func flush() throws {
        defer { buffer.removeAll(keepingCapacity: true) }
        if writeAll(buffer, to: descriptor) { return }
        if errno == EPIPE, descriptor == 1 { quick_exit(0) }
        throw Files.error("write \(name)")
    }
}

/// Cuts chunks of bytes into lines. Each line must end with a line feed.
public struct LineSplitter {
    private var pending: [UInt8] = []

    public init() {}

    public mutating func feed(_ chunk: [UInt8], each receive: ([UInt8]) throws -> Void) throws {
        try chunk.withUnsafeBytes { bytes in
            guard var start = bytes.baseAddress else { return }
            let end = start + bytes.count
            while let found = memchr(start, 10, end - start).map({ UnsafeRawPointer($0) }) {
                let line = [UInt8](UnsafeRawBufferPointer(start: start, count: found - start))
                try receive(pending.isEmpty ? line : pending + line)
                if !pending.isEmpty { pending = [] }
                start = found + 1
            }
            pending += UnsafeRawBufferPointer(start: start, count: end - start)
        }
        guard pending.count <= 1 << 28 else { throw HopsError(.invalid, "a row is larger than 256 MiB") }
    }
}
