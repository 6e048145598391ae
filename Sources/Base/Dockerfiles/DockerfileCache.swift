// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Finds the steps that a Buildah or Podman on the client would take from its cache although their mounted files have changed.
///
/// Its cache key lacks a mounted stage (buildah#6609), and the files of any mount without `type=bind`.
extension Dockerfile {
    package static func hasUncacheableStep(_ text: String) -> Bool {
        steps(in: text).contains { isUncacheable($0) }
    }

    private static func isUncacheable(_ step: String) -> Bool {
        var isQuoted = false
        let parts = step.utf8.split { byte in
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

    /// Each instruction on one line, without its heredocs.
    private static func steps(in text: String) -> [String] {
        var lines = ArraySlice(text.splitBytes(at: "\n", omittingEmpty: false))
        let directives = lines.prefix(while: isComment).map { words(of: $0).joined().lowercased() }
        let escape = UInt8(ascii: directives.contains("#escape=`") ? "`" : "\\")
        // Without this, each `<<` that starts no heredoc would search the rest of the file.
        let lastIndex = Dictionary(lines.indices.map { (words(of: lines[$0]), $0) }) { $1 }
        var steps: [String] = []
        while !lines.isEmpty {
            var step = ""
            var isContinued = false
            repeat {
                let line = lines.removeFirst()
                guard !isComment(line), let last = line.utf8.lastIndex(where: { $0 > 32 }) else { continue }
                isContinued = line.utf8[last] == escape
                step += String(decoding: line.utf8[...last].dropLast(isContinued ? 1 : 0), as: UTF8.self)
            } while isContinued && !lines.isEmpty
            for name in heredocNames(in: step) where lastIndex[[name]] ?? -1 >= lines.startIndex {
                let end = lines.firstIndex { words(of: $0) == [name] } ?? lines.startIndex
                lines = lines[(end + 1)...]
            }
            steps.append(step)
        }
        return steps
    }

    private static func heredocNames(in instruction: String) -> [String] {
        words(of: instruction).filter { $0.hasBytePrefix("<<") }.map { word in
            String(
                decoding: word.utf8.drop(while: "<-".utf8.contains).filter { !"\"'".utf8.contains($0) }, as: UTF8.self)
        }
    }

    private static func words(of line: String) -> [String] {
        line.utf8.split { $0 <= 32 }.map { String(decoding: $0, as: UTF8.self) }
    }

    private static func isComment(_ line: String) -> Bool { line.utf8.first { $0 > 32 } == UInt8(ascii: "#") }
}
