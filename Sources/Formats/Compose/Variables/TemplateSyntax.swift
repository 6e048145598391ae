// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// Compose's YAML and variables for app templates, which must be adapted before they are Compose files.
package enum TemplateSyntax {
    /// `$NAME`, `${NAME}` or `${NAME:-text}`.
    package struct Reference: Equatable, Sendable {
        package var name: String
        /// `-`, `?` or `+`.
        package var sign: Character?
        package var text: String = ""
    }

    /// Starts the keys under which a map has the entries of a list that `<<` has merged into it.
    package static let mergedPrefix: String = "<<"

    /// Leaves `$` alone. Like Coolify, it accepts `<<` with a list of scalars.
    package static func read(_ text: String, file: String) throws(ComposeError) -> Value? {
        let documents: Documents = try Documents(FileText.decode(Array(text.utf8), file: file), file: file)
        var findings: Findings = Findings()
        let values: [Value] = try documents.values(nil, mergesLists: true, &findings)
        try findings.throwFaults()
        return values.first { !$0.isNull }
    }

    package static func expand(_ text: String, _ lookup: @escaping (String) -> String?) throws(ComposeError) -> String {
        var interpolation: Interpolation = Interpolation(room: 1 << 20, lookup)
        do { return try interpolation.expand(text) } catch {
            throw ComposeError(error.code, error.message)
        }
    }

    /// Includes the references inside defaults. A default is cut at 4 KiB.
    package static func references(in text: String) -> [Reference] {
        var found: [Reference] = []
        var rest: ArraySlice<UInt8> = Array(text.utf8)[...]
        // One pass finds what `Interpolation.closing` would, because nested references would each search their default.
        var (open, closing, lastClosing): ([Int], [Int: Int], [Int]) = ([], [:], [])
        for (index, byte) in rest.enumerated() {
            if byte == UInt8(ascii: "{") { open.append(index) }
            if byte == UInt8(ascii: "}"), let start = open.popLast() { closing[start] = index }
            lastClosing.append(byte == UInt8(ascii: "}") ? index : lastClosing.last ?? -1)
        }
        while let byte: UInt8 = rest.popFirst() {
            guard byte == UInt8(ascii: "$") else { continue }
            if rest.first == byte {
                rest.removeFirst()
                continue
            }
            let isBraced: Bool = rest.first == UInt8(ascii: "{")
            let name: ArraySlice<UInt8> = Interpolation.name(rest.dropFirst(isBraced ? 1 : 0))
            guard !name.isEmpty else { continue }
            var reference: Reference = Reference(name: String(utf8: name))
            let end = min(closing[rest.startIndex] ?? .max, lastClosing[rest.prefix(4_096).endIndex - 1])
            if isBraced, end > name.endIndex {
                var tail: ArraySlice<UInt8> = rest[name.endIndex..<end]
                if tail.first == UInt8(ascii: ":") { tail.removeFirst() }
                reference.sign = tail.popFirst().map { Character(Unicode.Scalar($0)) }
                reference.text = String(utf8: tail)
            }
            found.append(reference)
            rest = rest[name.endIndex...]
        }
        return found
    }
}
