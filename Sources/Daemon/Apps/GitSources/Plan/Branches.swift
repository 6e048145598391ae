// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// The branches of a repository with their newest commits.
package struct Branches: Hashable, Sendable {
    package var commits: [String: String] = [:]
    private var head: String?
    private let isComplete: Bool

    /// Reads the output of `git ls-remote --symref`, and skips all other lines.
    /// - Parameter isComplete: false if git was asked only for some branches.
    package init(listing: String, isComplete: Bool = true) {
        self.isComplete = isComplete
        let prefix: String = "refs/heads/"
        for line in listing.splitBytes(at: "\n") {
            let fields: [String] = line.splitBytes(at: "\t")
            guard fields.count == 2 else { continue }
            if fields[1] == "HEAD", fields[0].hasPrefix("ref: \(prefix)") {
                head = String(fields[0].dropFirst("ref: \(prefix)".count))
            } else if fields[1] == "HEAD", let head, Self.isName(head), Self.isCommit(fields[0]) {
                commits[head] = fields[0]
            } else if fields[1].hasPrefix(prefix), Self.isCommit(fields[0]) {
                let name = String(fields[1].dropFirst(prefix.count))
                if Self.isName(name) { commits[name] = fields[0] }
            }
        }
    }

    /// The HEAD of a new bare repository often names a branch that was never pushed.
    package var defaultBranch: String? {
        let only: String? = isComplete && commits.count == 1 ? commits.keys.first : nil
        let candidates: [String?] = [head, "main", "master", only]
        return candidates.compactMap { $0 }.first { commits[$0] != nil }
    }

    package static func isCommit(_ text: String) -> Bool { [20, 32].contains(Hexadecimal.bytes(text)?.count ?? 0) }

    /// The rules of `git check-ref-format --branch`.
    static func isName(_ name: String) -> Bool {
        name.utf8.count <= 250 && !name.hasBytePrefix("-") && !name.hasByteSuffix(".")
            && !name.containsBytes("..") && !name.containsBytes("@{")
            && name.utf8.allSatisfy { $0 > 32 && $0 != 127 && !"~^:?*[\\".utf8.contains($0) }
            && name.splitBytes(at: "/", omittingEmpty: false).allSatisfy {
                !$0.isEmpty && !$0.hasBytePrefix(".") && !$0.hasByteSuffix(".lock")
            }
    }

    /// `*` matches any text, slashes included.
    static func matches(_ name: String, _ pattern: String) -> Bool {
        let parts: [String] = pattern.splitBytes(at: "*", omittingEmpty: false)
        guard parts.count > 1, name.hasBytePrefix(parts[0]) else { return name == pattern }
        var rest: ArraySlice<UInt8> = Array(name.utf8).dropFirst(parts[0].utf8.count)
        for part in parts.dropFirst().dropLast() where !part.isEmpty {
            guard let found: Range<Int> = rest.firstRange(of: Array(part.utf8)) else { return false }
            rest = rest[found.upperBound...]
        }
        return rest.reversed().starts(with: parts[parts.count - 1].utf8.reversed())
    }
}
