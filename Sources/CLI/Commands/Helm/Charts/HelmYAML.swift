// SPDX-License-Identifier: Apache-2.0
package import Compose
internal import Idioms

/// Reads what Helm has rendered.
package enum HelmYAML {
    private static let duplicatesMax: Int = 100

    /// Charts sometimes render a key twice. As in Helm, the last one counts.
    package static func read(_ manifest: String) throws(ComposeError) -> [Value] {
        var lines: [Substring] = manifest.utf8.parts(between: 10).map(
            Substring.init)
        var removed: Int = 0
        while true {
            do throws(ComposeError) {
                return try PlainDocuments.read(Array(lines.joined(separator: "\n").utf8), file: "manifest")
            } catch {
                removed += 1
                guard let fault = error.faults.first, fault.code == .duplicate, let place = fault.place,
                    removed <= duplicatesMax,
                    blankEntry(fault.key, before: place.line - 1, in: &lines)
                else { throw error }
            }
        }
    }

    /// Removes the earlier entry of a block mapping, and keeps the numbers of all lines.
    private static func blankEntry(_ key: String, before second: Int, in lines: inout [Substring]) -> Bool {
        func indent(_ line: Substring) -> Int { line.prefix { $0 == " " }.count }
        func isEmpty(_ line: Substring) -> Bool { line.first { !$0.isWhitespace }.map { $0 == "#" } ?? true }
        func hasKey(_ line: Substring, at column: Int) -> Bool {
            line.prefix(column).allSatisfy { $0 == " " || $0 == "-" }
                && ["\(key):", "\"\(key)\":", "'\(key)':"].contains { line.dropFirst(column).hasPrefix($0) }
        }
        guard lines.indices.contains(second) else { return false }
        let column: Int = indent(lines[second])
        let first: Int? = (0..<second).last { index in
            hasKey(lines[index], at: column) || !isEmpty(lines[index]) && indent(lines[index]) < column
        }
        guard let first, hasKey(lines[first], at: column), hasKey(lines[second], at: column) else { return false }
        lines[first] = lines[first].prefix(column)
        for index in first + 1..<second {
            let line: Substring = lines[index]
            guard isEmpty(line) || indent(line) > column || line.dropFirst(column).hasPrefix("- ") else { break }
            lines[index] = ""
        }
        return true
    }
}
