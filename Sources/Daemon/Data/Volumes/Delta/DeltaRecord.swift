// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// One name in a volume. The content of a regular file is an *object*, which hard links share and a rename keeps.
struct TreeEntry: Equatable {
    struct Numbers: Equatable, BitwiseCopyable {
        var mode: Int
        var owner: Int
        var group: Int
        var seconds: Int
        var nanoseconds: Int
        var device: UInt
        /// Zero unless it is a regular file.
        var object: Int = 0
    }

    var numbers: Numbers
    var linkTarget: [UInt8] = []
    /// The names and values of the extended attributes, as `ByteWriter` lists. ACLs and capabilities are among them.
    var attributes: [UInt8] = []

    var type: mode_t { mode_t(truncatingIfNeeded: numbers.mode) & S_IFMT }
}

/// The format between nodes, of the standby's journal and of its manifest. Replaying a sequence twice is harmless.
enum DeltaRecord {
    /// The following records belong to the volume at this position of the request.
    case volume(Int)
    /// Forgets all entries, before a full copy.
    case reset
    case entry(path: [UInt8], TreeEntry)
    case remove(path: [UInt8])
    case resize(object: Int, size: Int)
    case data(object: Int, offset: Int, ArraySlice<UInt8>)
    case hole(object: Int, offset: Int)

    static let blockBytes: Int = 32 << 10

    var object: Int? {
        switch self {
        case .resize(let object, _), .data(let object, _, _), .hole(let object, _): object
        default: nil
        }
    }
}

/// Values are in the byte order of the machine, which is little-endian on all supported platforms.
struct ByteWriter {
    var bytes: [UInt8] = []

    mutating func put(_ value: some BitwiseCopyable) { withUnsafeBytes(of: value) { bytes.append(contentsOf: $0) } }

    mutating func put(list: ArraySlice<some BitwiseCopyable>) {
        put(list.count)
        list.withUnsafeBytes { bytes.append(contentsOf: $0) }
    }

    mutating func put(entry: TreeEntry) {
        put(entry.numbers)
        put(list: entry.linkTarget[...])
        put(list: entry.attributes[...])
    }

    mutating func put(record: DeltaRecord) {
        switch record {
        case .volume(let position): put((1, position))
        case .reset: put(2)
        case .entry(let path, let entry):
            put(3)
            put(list: path[...])
            put(entry: entry)
        case .remove(let path):
            put(4)
            put(list: path[...])
        case .resize(let object, let size): put((5, object, size))
        case .data(let object, let offset, let data):
            put((6, object, offset))
            put(list: data)
        case .hole(let object, let offset): put((7, object, offset))
        }
    }
}

struct ByteReader {
    struct Incomplete: Error {}

    private static let recordBytesMax: Int = 16 << 20
    var rest: ArraySlice<UInt8> = []

    private mutating func take(_ count: Int) throws -> ArraySlice<UInt8> {
        guard count <= rest.count else { throw Incomplete() }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }

    mutating func value<Value: BitwiseCopyable>() throws -> Value {
        try take(MemoryLayout<Value>.size).withUnsafeBytes { $0.loadUnaligned(as: Value.self) }
    }

    mutating func count() throws -> Int {
        let count: Int = try value()
        guard count >= 0, count < 1 << 40 else { throw DeltaError.damaged }
        return count
    }

    mutating func list<Value: BitwiseCopyable>() throws -> [Value] {
        let count: Int = try count()
        return try take(count * MemoryLayout<Value>.stride).withUnsafeBytes { source in
            [Value](unsafeUninitializedCapacity: count) { buffer, filled in
                UnsafeMutableRawBufferPointer(buffer).copyMemory(from: source)
                filled = count
            }
        }
    }

    mutating func entry() throws -> TreeEntry {
        try TreeEntry(numbers: value(), linkTarget: list(), attributes: list())
    }

    private mutating func record() throws -> DeltaRecord {
        switch try count() {
        case 1: try .volume(count())
        case 2: .reset
        case 3: try .entry(path: list(), entry())
        case 4: try .remove(path: list())
        case 5: try .resize(object: count(), size: value())
        case 6: try .data(object: count(), offset: value(), take(count()))
        case 7: try .hole(object: count(), offset: value())
        default: throw DeltaError.damaged
        }
    }

    /// Passes on the complete records, and keeps the start of an incomplete one for the next call.
    mutating func feed(_ chunk: [UInt8], _ body: (DeltaRecord) throws -> Void) throws {
        guard rest.count <= Self.recordBytesMax else { throw DeltaError.damaged }
        rest = rest.isEmpty ? chunk[...] : (Array(rest) + chunk)[...]
        while !rest.isEmpty {
            let start: ArraySlice<UInt8> = rest
            do { try body(try record()) } catch is Incomplete {
                rest = start
                return
            }
        }
    }

    static func replay(_ file: OpenFile, _ body: (DeltaRecord) throws -> Void) throws {
        var reader: ByteReader = ByteReader()
        try file.forEachChunk { try reader.feed($0, body) }
        guard reader.rest.isEmpty else { throw DeltaError.damaged }
    }
}

/// Collects records into chunks.
final class DeltaWriter {
    static let chunkBytes: Int = 256 << 10

    var sink: ([UInt8]) throws -> Void
    private var buffer: ByteWriter = ByteWriter()

    init(sink: @escaping ([UInt8]) throws -> Void) { self.sink = sink }

    func add(_ record: DeltaRecord) throws {
        buffer.put(record: record)
        if buffer.bytes.count >= Self.chunkBytes { try flush() }
    }

    func flush() throws {
        // Extended attributes can make a record larger than a frame between nodes.
        for start in stride(from: 0, to: buffer.bytes.count, by: 2 * Self.chunkBytes) {
            try sink(Array(buffer.bytes[start...].prefix(2 * Self.chunkBytes)))
        }
        buffer.bytes.removeAll(keepingCapacity: true)
    }
}
