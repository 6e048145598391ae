// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc

/// The patterns of a `.dockerignore` file, with Docker's meaning.
package struct IgnoreRules: Sendable {
    private struct Rule {
        var parts: [String]
        var isException: Bool
    }

    private var rules: [Rule] = []

    package init(_ text: String) {
        let bytes: [UInt8] = Array(text.utf8.dropFirst(text.utf8.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0))
        for line in bytes.split(separator: 10) where line.first != UInt8(ascii: "#") {
            var pattern: ArraySlice<UInt8> = line.drop { $0 <= 32 }
            while pattern.last ?? 255 <= 32 { pattern.removeLast() }
            let isException: Bool = pattern.first == UInt8(ascii: "!")
            if isException { pattern = pattern.dropFirst().drop { $0 <= 32 } }
            var parts: [String] = []
            for part in String(decoding: pattern, as: UTF8.self).splitBytes(at: "/") where part != "." {
                if part == "..", parts.last ?? ".." != ".." { parts.removeLast() } else { parts.append(part) }
            }
            if !parts.isEmpty { rules.append(Rule(parts: parts, isException: isException)) }
        }
    }

    /// One for each rule, without comments and redundant parts.
    package var patterns: [String] { rules.map { ($0.isException ? "!" : "") + $0.parts.joined(separator: "/") } }

    /// - Parameter path: relative to the context.
    package func excludes(_ path: String) -> Bool {
        let names: [String] = path.splitBytes(at: "/")
        return rules.last { Self.progress($0.parts, names).isMatch }?.isException == false
    }

    /// Whether an exception can include something below an excluded directory.
    package func mayInclude(below directory: String) -> Bool {
        let names: [String] = directory.splitBytes(at: "/")
        return rules.contains { $0.isException && Self.progress($0.parts, names).isOpen }
    }

    /// - Returns: whether the pattern matches the path or a directory above it, and whether it can match below it.
    private static func progress(_ pattern: [String], _ names: [String]) -> (isMatch: Bool, isOpen: Bool) {
        // `**.log` means `**/*.log`. A final `**` matches the content of a directory, but not the directory itself.
        var parts: [String] = pattern.flatMap { $0 != "**" && $0.hasBytePrefix("**") ? ["**", $0] : [$0] }
        if parts.last == "**" { parts.append("*") }
        var positions: Set<Int> = [0]
        for name in names {
            var next: Set<Int> = []
            for index in parts.indices where positions.contains(index) {
                if parts[index] == "**" {
                    next.insert(index)
                    positions.insert(index + 1)
                } else if fnmatch(parts[index], name, 0) == 0 {
                    next.insert(index + 1)
                }
            }
            if next.contains(parts.count) { return (true, false) }
            positions = next
        }
        return (false, !positions.isEmpty)
    }
}
