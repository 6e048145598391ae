// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles
internal import HopsModel

/// Bytes in a buffer that another object owns. Input has billions of them, so the readers avoid `String` and `Array`.
struct Bytes {
    var start: UnsafeMutablePointer<UInt8>
    var count: Int

    var buffer: UnsafeBufferPointer<UInt8> { UnsafeBufferPointer(start: start, count: count) }
    var text: String { String(decoding: buffer, as: UTF8.self) }
    /// The start of the text, for a message.
    var excerpt: String { count <= 80 ? text : Bytes(start: start, count: 80).text + "..." }

    /// Without ASCII white space and no-break spaces at both ends.
    var trimmed: Bytes {
        var (low, high) = (0, count)
        while low < high {
            if start[low] <= 32 && isBlank(start[low]) {
                low += 1
            } else if start[high - 1] <= 32 && isBlank(start[high - 1]) {
                high -= 1
            } else if start[low] == 0xC2 && high - low > 1 && start[low + 1] == 0xA0 {
                low += 2
            } else if start[high - 1] == 0xA0 && high - low > 1 && start[high - 2] == 0xC2 {
                high -= 2
            } else {
                break
            }
        }
        return Bytes(start: start + low, count: high - low)
    }

    func equals(_ word: StaticString) -> Bool {
        count == word.utf8CodeUnitCount && memcmp(start, word.utf8Start, count) == 0
    }

    /// Ignores the case of ASCII letters.
    func spells(_ word: StaticString) -> Bool {
        guard count == word.utf8CodeUnitCount else { return false }
        var index = 0
        while index < count && start[index] | 32 == word.utf8Start[index] | 32 { index += 1 }
        return index == count
    }

    func equals(_ other: [UInt8]) -> Bool { count == other.count && memcmp(start, other, count) == 0 }
}

func isDigit(_ byte: UInt8) -> Bool { byte &- 48 < 10 }
func isLetter(_ byte: UInt8) -> Bool { (byte | 32) &- 97 < 26 }
func isBlank(_ byte: UInt8) -> Bool { byte == 32 || byte &- 9 < 5 }

/// A growing buffer for output.
struct ByteSink: ~Copyable {
    private(set) var start = UnsafeMutablePointer<UInt8>.allocate(capacity: 4096)
    private var capacity = 4096
    /// Set it to a smaller number to drop the last bytes.
    var count = 0

    deinit { start.deallocate() }

    var bytes: Bytes { Bytes(start: start, count: count) }

    mutating func put(_ byte: UInt8) {
        if count == capacity { grow(by: 1) }
        start[count] = byte
        count += 1
    }

    mutating func put(bytes: Bytes) {
        if count + bytes.count > capacity { grow(by: bytes.count) }
        memcpy(start + count, bytes.start, bytes.count)
        count += bytes.count
    }

    mutating func put(text: String) {
        var text = text
        text.withUTF8 { buffer in
            guard let base = buffer.baseAddress else { return }
            put(bytes: Bytes(start: UnsafeMutablePointer(mutating: base), count: buffer.count))
        }
    }

    mutating func put(integer: Int) {
        if integer < 0 { put(45) }
        let size = integer < 0 ? -integer : integer
        var (digits, rest) = (1, size / 10)
        while rest > 0 { (digits, rest) = (digits + 1, rest / 10) }
        if count + digits > capacity { grow(by: digits) }
        var index = count + digits
        rest = size
        while index > count {
            index -= 1
            start[index] = UInt8(truncatingIfNeeded: 48 + rest % 10)
            rest /= 10
        }
        count += digits
    }

    mutating func put(hex byte: UInt8) {
        put((byte >> 4) + (byte >> 4 < 10 ? 48 : 55))
        put((byte & 15) + (byte & 15 < 10 ? 48 : 55))
    }

    private mutating func grow(by needed: Int) {
        capacity = (count + needed) * 2
        let larger = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
        memcpy(larger, start, count)
        start.deallocate()
        start = larger
    }
}

/// The part of a file that is in memory. It grows until it holds one row.
struct FileWindow: ~Copyable {
    static let rowBytesMax = 32 << 20

    private let descriptor: Int32
    private var capacity = 1 << 18
    private(set) var start = UnsafeMutablePointer<UInt8>.allocate(capacity: 1 << 18)
    private(set) var count = 0
    /// Whether the window reaches the end of the file.
    private(set) var isComplete = false
    /// The first byte that is not used yet.
    var position = 0

    init(_ descriptor: Int32) { self.descriptor = descriptor }

    /// Opens a UTF-8 file and skips its byte order marks.
    static func open(_ path: String) throws -> FileWindow {
        let descriptor = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Files.error("read the input") }
        var window = FileWindow(descriptor)
        _ = try window.advance()
        while window.count - window.position >= 3,
            Bytes(start: window.start + window.position, count: 3).equals([0xEF, 0xBB, 0xBF])
        { window.position += 3 }
        return window
    }

    deinit {
        close(descriptor)
        start.deallocate()
    }

    var unused: Bytes { Bytes(start: start + position, count: count - position) }
    /// The first unused bytes.
    var head: [UInt8] { Array(unused.buffer.prefix(4096)) }

    /// Drops the used bytes and reads more.
    /// - Returns: false if the unused bytes already exceed the limit for a row.
    mutating func advance() throws -> Bool {
        count -= position
        memmove(start, start + position, count)
        position = 0
        if count == capacity {
            guard capacity < Self.rowBytesMax else { return false }
            capacity *= 2
            let larger = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
            memcpy(larger, start, count)
            start.deallocate()
            start = larger
        }
        while count < capacity, !isComplete {
            let added = read(descriptor, start + count, capacity - count)
            guard added >= 0 || errno == EINTR else { throw Files.error("read the input") }
            count += max(added, 0)
            isComplete = added == 0
        }
        return true
    }
}
