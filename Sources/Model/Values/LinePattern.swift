// SPDX-License-Identifier: Apache-2.0
internal import CRE2

/// A regular expression that selects log lines, labels or names.
///
/// Users supply the expressions, so matching must take linear time. RE2 guarantees that, and therefore has no
/// backreferences and no lookaround.
public struct LinePattern: Hashable, Sendable {
    public let text: String
    private let program: RE2Program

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
        program = try RE2Program(Self.inRE2Syntax(text))
    }

    /// Whether the expression matches any part of the line.
    public func matches(_ line: String) -> Bool { program.search(line) }

    /// Rewrites the `{,5}` of grep, which RE2 would take literally, and two escapes that RE2 rejects.
    private static func inRE2Syntax(_ text: String) -> String {
        var rest: ArraySlice<UInt8> = ArraySlice(text.utf8)
        var result: [UInt8] = []
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "\\"), let escaped = rest.popFirst() {
                if escaped < 128 { result.append(byte) }
                result += escaped == UInt8(ascii: "e") ? Array("x1B".utf8) : [escaped]
                continue
            }
            result.append(byte)
            guard byte == UInt8(ascii: "{"), rest.first == UInt8(ascii: ",") else { continue }
            let digits: Int = rest.dropFirst().prefix { (48...57).contains($0) }.count
            if digits > 0, rest.dropFirst(1 + digits).first == UInt8(ascii: "}") { result.append(UInt8(ascii: "0")) }
        }
        return String(decoding: result, as: UTF8.self)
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

private final class RE2Program: Sendable {
    private static let bytesMax: Int = 2 << 20
    /// In the worst case, each byte of a line passes through every instruction.
    private static let instructionsMax: Int32 = 4_000

    /// RE2 locks the cache that searches share.
    private nonisolated(unsafe) let handle: UnsafeMutableRawPointer

    init(_ pattern: String) throws(LinePattern.Flaw) {
        handle = hm_re2_compile(pattern, pattern.utf8.count, Self.bytesMax)
        if let error = hm_re2_syntax_error(handle) {
            throw LinePattern.Flaw(
                message: String(cString: error),
                hint: "write \\ before punctuation to match it; RE2's syntax has no lookaround and no backreferences")
        }
        guard (0...Self.instructionsMax).contains(hm_re2_size(handle)) else {
            throw LinePattern.Flaw(
                message: "the expression is too large", hint: "use fewer {n} repetitions or \\p{…} classes")
        }
    }

    deinit { hm_re2_free(handle) }

    func search(_ text: String) -> Bool { hm_re2_search(handle, text, text.utf8.count) }
}
