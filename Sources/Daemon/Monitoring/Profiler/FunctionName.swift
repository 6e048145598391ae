// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// Shortens a demangled Swift or C++ name to its module, type and function. Pure.
enum FunctionName {
    private static let bytesMax: Int = 200
    /// The compiler splits and copies a function under these names. The graph shows all parts as that function.
    private static let prefixes: [String] = [
        "await resume partial function for ", "suspend resume partial function for ", "generic specialization of ",
        "generic not re-abstracted specialization of ", "function signature specialization of ", "merged ",
    ]
    private static let attributes: Set<Substring> = ["async", "throws", "rethrows", "static", "const", "sending"]

    /// - Returns: text without `;` and control characters, which would break the format of folded stacks.
    static func short(_ demangled: String) -> String {
        var words: [Substring] = []
        var isInType: Bool = false
        for word in withoutBrackets(Array(demangled.utf8)).split(separator: " ") {
            // `with unmangled suffix ".1"`, and the types that a thunk converts `from`.
            if word == "with" || word == "from" { break }
            if word == "->" || word == ":" { isInType = true } else if word == "in" { isInType = false }
            if !isInType, !word.hasPrefix("@"), !attributes.contains(word) { words.append(word) }
        }
        var name: Substring = words.joined(separator: " ")[...]
        while let prefix = prefixes.first(where: { name.hasPrefix($0) }) { name = name.dropFirst(prefix.count) }
        let bytes: [UInt8] = (name.isEmpty ? demangled[...] : name).utf8.prefix(bytesMax).map { byte in
            byte < 0x20 || byte == UInt8(ascii: ";") ? UInt8(ascii: "_") : byte
        }
        return String(utf8: bytes)
    }

    /// Removes parameters and generic arguments. Keeps the name of a private declaration, `(name in _HASH)`.
    private static func withoutBrackets(_ text: [UInt8]) -> String {
        var kept: [UInt8] = []
        var depth: Int = 0
        var groupStart: Int = 0
        var index: Int = 0
        while index < text.count {
            let byte: UInt8 = text[index]
            let isAngle: Bool = byte == UInt8(ascii: "<") || byte == UInt8(ascii: ">")
            let isBracket: Bool = isAngle && !isOperator(at: index, in: text)
            if byte == UInt8(ascii: "(") || (isBracket && byte == UInt8(ascii: "<")) {
                if depth == 0 { groupStart = index + 1 }
                depth += 1
            } else if depth > 0, byte == UInt8(ascii: ")") || isBracket {
                depth -= 1
                if depth == 0 {
                    let words: [ArraySlice<UInt8>] = text[groupStart..<index].split(separator: UInt8(ascii: " "))
                    let isFlat: Bool = !text[groupStart..<index].contains(UInt8(ascii: "("))
                    if isFlat, words.count >= 3, words[words.count - 2].elementsEqual("in".utf8) {
                        if words[0].elementsEqual("extension".utf8) { index += 1 } else { kept += words[0] }
                    }
                }
            } else if depth == 0 {
                kept.append(byte)
            }
            index += 1
        }
        return String(utf8: kept)
    }

    /// Whether an angle bracket is part of `->` or of an operator's name, as in `Int.<= infix`.
    private static func isOperator(at index: Int, in text: [UInt8]) -> Bool {
        if index > 0, text[index - 1] == UInt8(ascii: "-") { return true }
        return text[index...].drop { "<>=".utf8.contains($0) }.starts(with: " infix".utf8)
    }
}
