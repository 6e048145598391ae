// SPDX-License-Identifier: Apache-2.0

/// A regular expression that lines are chosen by.
///
/// Whoever may read logs has nodes search for it, so no expression may keep one busy: each byte of a line is looked at once,
/// whatever the expression. Hence there are no back references and no looking around, and its size has a bound.
public struct LinePattern: Hashable, Sendable {
    public let text: String
    let program: PatternProgram

    /// Why a text is not an expression.
    public struct Flaw: Error, Hashable, Sendable {
        public var message: String
        public var hint: String
    }

    public static let charactersMax = 1_000

    public init(_ text: String) throws(Flaw) {
        guard text.unicodeScalars.count <= Self.charactersMax else {
            throw Flaw(
                message: "the expression is longer than \(Self.charactersMax) characters",
                hint: "use a shorter expression")
        }
        self.text = text
        var parser = PatternParser(text)
        program = try PatternProgram(try parser.parse())
    }

    public static func == (left: Self, right: Self) -> Bool { left.text == right.text }
    public func hash(into hasher: inout Hasher) { hasher.combine(text) }
}

extension LinePattern: Codable {
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        do { try self.init(try container.decode(String.self)) } catch let flaw as Flaw {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: flaw.message)
        }
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(text)
    }
}

/// A set of bytes.
struct ByteSet: Hashable, Sendable {
    private var words = SIMD4<UInt64>()

    init() {}
    init(_ range: ClosedRange<UInt8>) { insert(range) }

    func contains(_ byte: UInt8) -> Bool { words[Int(byte >> 6)] >> UInt64(byte & 63) & 1 == 1 }
    mutating func insert(_ byte: UInt8) { words[Int(byte >> 6)] |= 1 << UInt64(byte & 63) }
    mutating func insert(_ range: ClosedRange<UInt8>) { for byte in range { insert(byte) } }
    mutating func formUnion(_ other: Self) { words |= other.words }
    mutating func formIntersection(_ other: Self) { words &= other.words }
    var inverted: Self {
        var set = self
        set.words = ~words
        return set
    }

    static let ascii = ByteSet(0...127)
    /// The bytes of a character behind its first.
    static let continuation = ByteSet(128...191)
    static let digits = ByteSet(48...57)
    static let letters: Self = {
        var set = ByteSet(65...90)
        set.insert(97...122)
        return set
    }()
    static let word: Self = {
        var set = letters
        set.formUnion(digits)
        set.insert(UInt8(ascii: "_"))
        return set
    }()
    static let space: Self = {
        var set = ByteSet(9...13)
        set.insert(32)
        return set
    }()
}

/// What an expression says.
indirect enum PatternTree {
    enum Place: Hashable, Sendable { case lineStart, lineEnd, wordEdge, noWordEdge }

    case byte(ByteSet)
    /// One character that begins with one of these.
    case character(ByteSet)
    case place(Place)
    case sequence([PatternTree])
    case choice([PatternTree])
    case repeated(PatternTree, atLeast: Int, atMost: Int?)
}
