// SPDX-License-Identifier: Apache-2.0
import Yams

/// Yams compares the keys of a map with all that anchors in them stand for, which a file of ten lines can make last for years. So
/// keys are looked at first, in the same text with uses of anchors as mere words.
enum AnchoredKeys {
    /// In the place of `*`, which begins no word.
    private static let sign = "\u{E000}"

    /// - Throws: `YamlError`, or a `ComposeError` that names the line of a key which is no text.
    static func check(_ text: String, file: String) throws {
        guard text.utf8.contains(UInt8(ascii: "*")), text.utf8.contains(UInt8(ascii: "&")) else { return }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.utf8.count)
        for byte in text.utf8 {
            if byte == UInt8(ascii: "*") { bytes += sign.utf8 } else { bytes.append(byte) }
        }
        let parser = try Yams.Parser(yaml: String(decoding: bytes, as: UTF8.self), resolver: .basic, encoding: .utf8)
        var waiting: [Yams.Node] = []
        while let root = try parser.nextRoot() { waiting.append(root) }
        // Of lists and maps; a text may be a key.
        var anchors: Set<String> = []
        var keys: [(anchor: String, line: Int)] = []
        func refuse(_ line: Int) -> ComposeError {
            ComposeError([
                Fault(
                    code: .wrongType, place: Place(file: file, line: line), key: "", message: "a key must be a string")
            ])
        }
        // Nodes do not keep their anchors alive, the parser does.
        try withExtendedLifetime(parser) {
            while let node = waiting.popLast() {
                switch node {
                case .scalar(let scalar):
                    // `[*name:value]` is a map, too.
                    if let use = use(scalar), use.next == ":" { keys.append((use.anchor, scalar.mark?.line ?? 1)) }
                case .sequence(let sequence):
                    if let anchor = node.anchor { anchors.insert(anchor.rawValue) }
                    waiting += sequence
                case .mapping(let mapping):
                    if let anchor = node.anchor { anchors.insert(anchor.rawValue) }
                    for (key, value) in mapping {
                        guard case .scalar(let scalar) = key else { throw refuse(key.mark?.line ?? 1) }
                        if let use = use(scalar) { keys.append((use.anchor, scalar.mark?.line ?? 1)) }
                        waiting.append(value)
                    }
                case .alias: break
                }
            }
        }
        if let key = keys.first(where: { anchors.contains($0.anchor) }) { throw refuse(key.line) }
    }

    /// The anchor that a word names, and the sign that follows the name.
    private static func use(_ scalar: Yams.Node.Scalar) -> (anchor: String, next: Unicode.Scalar?)? {
        guard scalar.style == .plain, scalar.string.utf8.starts(with: sign.utf8) else { return nil }
        let word = scalar.string.unicodeScalars.dropFirst()
        let name = word.prefix { scalar in
            scalar.isASCII && (scalar.properties.isAlphabetic || "0123456789_-".unicodeScalars.contains(scalar))
        }
        return (String(name), word[name.endIndex...].first { !$0.properties.isWhitespace })
    }
}
