// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model

/// Writes the same bytes as `JSON.encode`, several times faster, because it builds no tree of dictionaries first.
///
/// It handles structs, arrays, dictionaries and scalars. For anything else, such as an enum with a payload or a key with
/// an acronym, `JSON.encode` writes the whole value. Stored data never goes through this encoder.
final class ReplyEncoder {
    /// The value that is being written.
    private struct Frame {
        enum Kind { case undecided, scalar, object, array }

        let type: Any.Type
        var kind: Kind = .undecided
        /// Found at the first key that has a capital letter. The keys of a dictionary stay as they are.
        var keepsKeys: Bool?
    }

    /// The offsets of `"key":value,` in `bytes`.
    private struct Member {
        var start: Int
        var keyCount: Int
        var end: Int = 0
    }

    private struct Unsupported: Error {}

    private static let depthMax: Int = 64

    // Only one thread has the encoder, and no access spans a call of `Encodable.encode`.
    @exclusivity(unchecked) private var bytes: [UInt8] = []
    /// The members of all open objects. Those of the innermost object come last.
    @exclusivity(unchecked) private var members: [Member] = []
    @exclusivity(unchecked) private var frame: Frame = Frame(type: Void.self)
    private var unsorted: [UInt8] = []
    private var depth: Int = 0
    private var isSupported: Bool = true

    static func encode(_ value: some Encodable) throws -> [UInt8] {
        try encodeIfSupported(value) ?? Array(JSON.encode(value))
    }

    static func encodeIfSupported(_ value: some Encodable) -> [UInt8]? {
        let encoder: ReplyEncoder = ReplyEncoder()
        // `JSON.encode` throws the value's own errors again.
        do { try encoder.write(value) } catch { return nil }
        return encoder.isSupported ? encoder.bytes : nil
    }

    private func write<Value: Encodable>(_ value: Value) throws {
        if Value.self == String.self { return write(text: unsafeBitCast(value, to: String.self)) }
        if Value.self == Timestamp.self {
            append("\"")
            unsafeBitCast(value, to: Timestamp.self).append(to: &bytes)
            return append("\"")
        }
        if Value.self == [String].self { return write(texts: unsafeBitCast(value, to: [String].self)) }
        if Value.self == [String: String].self, unsafeBitCast(value, to: [String: String].self).isEmpty {
            return write(literal: "{}")
        }
        // Foundation has its own formats for these types.
        if Value.self == Data.self || Value.self == URL.self || Value.self == Decimal.self { isSupported = false }
        guard isSupported, depth < Self.depthMax else { throw unsupported() }
        let outer: Frame = frame, first: Int = members.count
        frame = Frame(type: Value.self)
        depth += 1
        do { try value.encode(to: self) } catch {
            isSupported = false
            throw error
        }
        // A caller may have caught an error and continued.
        guard isSupported else { throw unsupported() }
        switch frame.kind {
        case .undecided: throw unsupported()
        case .scalar: break
        case .array: close(with: "]")
        case .object:
            sortMembers(from: first)
            close(with: "}")
        }
        depth -= 1
        frame = outer
    }

    private func unsupported() -> Unsupported {
        isSupported = false
        return Unsupported()
    }

    // MARK: - Objects and arrays

    /// A value may request its object or array several times, but it has only one scalar.
    private func begin(_ kind: Frame.Kind) {
        guard frame.kind == .undecided else {
            if frame.kind != kind || kind == .scalar { isSupported = false }
            return
        }
        frame.kind = kind
        if kind != .scalar { append(kind == .object ? "{" : "[") }
    }

    /// Every member and element ends with a comma.
    private func close(with bracket: Unicode.Scalar) {
        if bytes.last == UInt8(ascii: ",") { bytes.removeLast() }
        append(bracket)
    }

    private func write(texts: [String]) {
        append("[")
        for text in texts {
            write(text: text)
            append(",")
        }
        close(with: "]")
    }

    private func beginMember(_ name: String) {
        let start: Int = bytes.count
        append("\"")
        var name: String = name
        name.withUTF8 { key in
            var copied: Int = 0
            for index in key.indices {
                let byte: UInt8 = key[index]
                // Escapes would change the order, and Foundation also converts capital letters outside ASCII.
                if byte >= 0x80 || Self.needsEscape(byte) { isSupported = false }
                guard (0x41...0x5A).contains(byte), !keepsKeys() else { continue }
                if index == 0 || index + 1 == key.count || !(0x61...0x7A).contains(key[index + 1]) {
                    isSupported = false
                }
                append(key, copied..<index)
                append("_")
                bytes.append(byte | 0x20)
                copied = index + 1
            }
            append(key, copied..<key.count)
        }
        members.append(Member(start: start, keyCount: bytes.count - start - 1))
        append("\"")
        append(":")
    }

    private func keepsKeys() -> Bool {
        let keeps: Bool = frame.keepsKeys ?? (frame.type is any StringKeyed.Type)
        frame.keepsKeys = keeps
        return keeps
    }

    /// Sorts the members of the innermost object by the bytes of their keys, and forgets them.
    private func sortMembers(from first: Int) {
        defer { members.removeLast(members.count - first) }
        guard members.count - first > 1 else { return }
        let start: Int = members[first].start
        for index in first..<members.count {
            members[index].end = index + 1 < members.count ? members[index + 1].start : bytes.count
        }
        unsorted.removeAll(keepingCapacity: true)
        bytes.withUnsafeBufferPointer { unsorted.append(contentsOf: UnsafeBufferPointer(rebasing: $0[start...])) }
        bytes.removeLast(bytes.count - start)
        var hasDuplicate: Bool = false
        unsorted.withUnsafeBufferPointer { old in
            members.withUnsafeMutableBufferPointer { all in
                var own = UnsafeMutableBufferPointer(rebasing: all[first...])
                own.sort { left, right in
                    for offset in 1..<1 + min(left.keyCount, right.keyCount) {
                        let (one, other) = (old[left.start - start + offset], old[right.start - start + offset])
                        if one != other { return one < other }
                    }
                    if left.keyCount == right.keyCount { hasDuplicate = true }
                    return left.keyCount < right.keyCount
                }
                for member in own { append(old, member.start - start..<member.end - start) }
            }
        }
        if hasDuplicate { isSupported = false }
    }

    // MARK: - Scalars

    private func append(_ character: Unicode.Scalar) { bytes.append(UInt8(ascii: character)) }

    private func append(_ source: UnsafeBufferPointer<UInt8>, _ range: Range<Int>) {
        bytes.append(contentsOf: UnsafeBufferPointer(rebasing: source[range]))
    }

    private func write(literal: String) {
        var literal: String = literal
        literal.withUTF8 { bytes.append(contentsOf: $0) }
    }

    private func write(number: some BinaryFloatingPoint & CustomStringConvertible) {
        if !number.isFinite { isSupported = false }
        let text: String = number.description
        write(literal: text.hasSuffix(".0") ? String(text.dropLast(2)) : text)
    }

    private func write(text: String) {
        append("\"")
        var text: String = text
        text.withUTF8 { utf8 in
            var copied: Int = 0
            for index in utf8.indices where Self.needsEscape(utf8[index]) {
                append(utf8, copied..<index)
                write(literal: Self.escape(utf8[index]))
                copied = index + 1
            }
            append(utf8, copied..<utf8.count)
        }
        append("\"")
    }

    private static func needsEscape(_ byte: UInt8) -> Bool { byte < 0x20 || byte == 0x22 || byte == 0x5C }

    private static func escape(_ byte: UInt8) -> String {
        switch byte {
        case 0x22: #"\""#
        case 0x5C: #"\\"#
        case 0x08: #"\b"#
        case 0x09: #"\t"#
        case 0x0A: #"\n"#
        case 0x0C: #"\f"#
        case 0x0D: #"\r"#
        default: (byte < 0x10 ? #"\u000"# : #"\u00"#) + String(byte, radix: 16)
        }
    }
}

private protocol StringKeyed {}

extension Dictionary: StringKeyed where Key == String {}

// MARK: - The containers of `Encoder`

extension ReplyEncoder: Encoder {
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        begin(.object)
        return KeyedEncodingContainer(Object<Key>(encoder: self))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        begin(.array)
        return Values(encoder: self, isArray: true)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { Values(encoder: self, isArray: false) }

    /// For nested containers, which could be written in any order. What they write is discarded.
    private func abandoned() -> ReplyEncoder {
        isSupported = false
        return self
    }

    private struct Object<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let encoder: ReplyEncoder
        var codingPath: [any CodingKey] { [] }

        private func put(_ key: Key, _ write: () throws -> Void) rethrows {
            encoder.beginMember(key.stringValue)
            try write()
            encoder.append(",")
        }

        private func put(_ key: Key, literal: String) { put(key) { encoder.write(literal: literal) } }

        func encodeNil(forKey key: Key) { put(key, literal: "null") }
        func encode(_ value: Bool, forKey key: Key) { put(key, literal: value.description) }
        func encode(_ value: String, forKey key: Key) { put(key) { encoder.write(text: value) } }
        func encode(_ value: Double, forKey key: Key) { put(key) { encoder.write(number: value) } }
        func encode(_ value: Float, forKey key: Key) { put(key) { encoder.write(number: value) } }
        func encode(_ value: some BinaryInteger & Encodable, forKey key: Key) { put(key, literal: value.description) }
        func encode(_ value: some Encodable, forKey key: Key) throws { try put(key) { try encoder.write(value) } }

        func nestedContainer<Inner: CodingKey>(keyedBy: Inner.Type, forKey: Key) -> KeyedEncodingContainer<Inner> {
            encoder.abandoned().container(keyedBy: keyedBy)
        }
        func nestedUnkeyedContainer(forKey: Key) -> any UnkeyedEncodingContainer {
            encoder.abandoned().unkeyedContainer()
        }
        func superEncoder() -> any Encoder { encoder.abandoned() }
        func superEncoder(forKey: Key) -> any Encoder { encoder.abandoned() }
    }

    /// The elements of an array, or a single value.
    private struct Values: UnkeyedEncodingContainer, SingleValueEncodingContainer {
        let encoder: ReplyEncoder
        let isArray: Bool
        var codingPath: [any CodingKey] { [] }
        /// Elements are not counted.
        var count: Int {
            encoder.isSupported = false
            return 0
        }

        private func put(_ write: () throws -> Void) rethrows {
            if !isArray { encoder.begin(.scalar) }
            try write()
            if isArray { encoder.append(",") }
        }

        private func put(literal: String) { put { encoder.write(literal: literal) } }

        func encodeNil() { put(literal: "null") }
        func encode(_ value: Bool) { put(literal: value.description) }
        func encode(_ value: String) { put { encoder.write(text: value) } }
        func encode(_ value: Double) { put { encoder.write(number: value) } }
        func encode(_ value: Float) { put { encoder.write(number: value) } }
        func encode(_ value: some BinaryInteger & Encodable) { put(literal: value.description) }
        func encode(_ value: some Encodable) throws { try put { try encoder.write(value) } }

        func nestedContainer<Inner: CodingKey>(keyedBy: Inner.Type) -> KeyedEncodingContainer<Inner> {
            encoder.abandoned().container(keyedBy: keyedBy)
        }
        func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { encoder.abandoned().unkeyedContainer() }
        func superEncoder() -> any Encoder { encoder.abandoned() }
    }
}
