// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Finds the steps that Buildah would take from its cache although their mounted files have changed.
///
/// Its cache key lacks a mounted stage (buildah#6609), and the files of any mount without `type=bind`.
extension Dockerfile {
    package static func hasUncacheableStep(_ text: String) -> Bool {
        steps(in: text).contains { isUncacheable($0) }
    }

    static func isUncacheable(_ step: Step) -> Bool {
        var isQuoted = false
        let parts = step.joined.utf8.split { byte in
            if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") { isQuoted.toggle() }
            return byte <= 32 && !isQuoted
        }
        let words = parts.map { String(decoding: $0.filter { !"\"'".utf8.contains($0) }, as: UTF8.self).lowercased() }
            .drop { $0 == "onbuild" }
        guard words.first == "run" else { return false }
        return words.dropFirst().prefix { $0.hasBytePrefix("--") }.contains { flag in
            guard flag.hasBytePrefix("--mount=") else { return false }
            let fields = String(flag.dropFirst(8)).splitBytes(at: ",")
            let hasType = fields.contains { $0.hasBytePrefix("type=") && !$0.containsBytes("$") }
            // A variable can expand to a whole field.
            return !hasType || fields.contains { $0.hasBytePrefix("from=") || $0.hasBytePrefix("$") }
        }
    }

    /// The text of a step is in its cache key. The mount of a secret that does not exist changes nothing else.
    static func bypassingCache(_ lines: [String], buildID: String) -> [String] {
        var lines = lines
        guard let index = lines.firstIndex(where: { !isComment($0) && $0.containsBytes("--mount=") }),
            let place = lines[index].utf8.firstRange(of: "--mount=".utf8)?.lowerBound
        else { return lines }
        lines[index].insert(contentsOf: "--mount=type=secret,id=no-cache-\(buildID) ", at: place)
        return lines
    }
}
