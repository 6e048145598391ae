// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc

/// The rules of a `.dockerignore` file. Pure. It runs for each file of a context, so it needs an optimized module.
package struct IgnoreRules: Sendable {
    private let rules: [(parts: [String], isException: Bool)]

    package init(_ text: String) {
        rules = text.trimmingPrefix("\u{FEFF}").split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("#") }
            .compactMap { line in
                let word: Substring = line.drop(while: \.isWhitespace)
                var pattern: Substring = word.trimmingPrefix("!").drop(while: \.isWhitespace)
                while pattern.last?.isWhitespace == true { pattern.removeLast() }
                let parts: [String] = AbsolutePath.normalized(String(pattern)).split(separator: "/").map(String.init)
                return parts.isEmpty ? nil : (parts, word.hasPrefix("!"))
            }
    }

    /// The last rule that matches decides. A directory also stays if an exception may apply below it.
    package func keeps(_ path: String, isDirectory: Bool) -> Bool {
        let names: ArraySlice<String> = path.splitBytes(at: "/")[...]
        return rules.last { Self.matches($0.parts[...], names, orBelow: isDirectory && $0.isException) }?.isException
            ?? true
    }

    private static func matches(_ parts: ArraySlice<String>, _ names: ArraySlice<String>, orBelow: Bool) -> Bool {
        guard let part: String = parts.first else { return true }
        guard let name: String = names.first else { return orBelow }
        if part == "**" {
            return matches(parts.dropFirst(), names, orBelow: orBelow)
                || matches(parts, names.dropFirst(), orBelow: orBelow)
        }
        // Docker lets `**.go` match in every directory.
        if orBelow || names.count > 1, strstr(part, "**") != nil, matches(parts, names.dropFirst(), orBelow: orBelow) {
            return true
        }
        return fnmatch(part, name, 0) == 0 && matches(parts.dropFirst(), names.dropFirst(), orBelow: orBelow)
    }
}
