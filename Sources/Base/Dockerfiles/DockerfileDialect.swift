// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Rewrites the flags that Buildah lacks, or understands differently from Docker.
extension Dockerfile {
    /// An instruction, a comment or an empty line.
    struct Step {
        var lines: [String]
        /// The instruction on one line.
        var joined: String = ""
        /// The lines of its heredocs, with their terminators.
        var heredocs: [String] = []
    }

    /// - Parameter buildID: letters and digits that no earlier build has used.
    package static func adaptedForBuildah(_ text: String, buildID: String) -> String {
        steps(in: text).flatMap { step in
            let lines = adapted(step.lines, before: step.heredocs.first ?? "") ?? step.lines
            return (isUncacheable(step) ? bypassingCache(lines, buildID: buildID) : lines) + step.heredocs
        }.joined(separator: "\n")
    }

    static func steps(in text: String) -> [Step] {
        var lines = ArraySlice(text.splitBytes(at: "\n", omittingEmpty: false))
        let directives = lines.prefix(while: isComment).map { words(of: $0).joined().lowercased() }
        let escape = UInt8(ascii: directives.contains("#escape=`") ? "`" : "\\")
        // Without this, each `<<` that starts no heredoc would search the rest of the file.
        let lastIndex = Dictionary(lines.indices.map { (words(of: lines[$0]), $0) }) { $1 }
        var steps: [Step] = []
        while !lines.isEmpty {
            var step = Step(lines: [])
            var isContinued = false
            repeat {
                let line = lines.removeFirst()
                step.lines.append(line)
                guard !isComment(line), let last = line.utf8.lastIndex(where: { $0 > 32 }) else { continue }
                isContinued = line.utf8[last] == escape
                step.joined += String(decoding: line.utf8[...last].dropLast(isContinued ? 1 : 0), as: UTF8.self)
            } while isContinued && !lines.isEmpty
            for name in heredocNames(in: step.joined) where lastIndex[[name]] ?? -1 >= lines.startIndex {
                let end = lines.firstIndex { words(of: $0) == [name] } ?? lines.startIndex
                step.heredocs += lines[...end]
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

    static func isComment(_ line: String) -> Bool { line.utf8.first { $0 > 32 } == UInt8(ascii: "#") }

    /// Nil if the instruction needs no change.
    private static func adapted(_ lines: [String], before next: String) -> [String]? {
        guard let verb = words(of: lines[0]).first?.uppercased(), ["RUN", "COPY", "ADD"].contains(verb) else {
            return nil
        }
        let joined: String = lines.filter { !isComment($0) }.joined(separator: "\n").replacingBytes("\r", with: "")
            .replacingBytes("\\\n", with: "")
        var rest: ArraySlice<UInt8> = Array(joined.utf8).drop { $0 <= 32 }.drop { $0 > 32 }.drop { $0 <= 32 }
        var flags: [String] = []
        while rest.starts(with: "--".utf8) {
            flags.append(String(decoding: rest.prefix { $0 > 32 }, as: UTF8.self))
            rest = rest.drop { $0 > 32 }.drop { $0 <= 32 }
        }
        let body: String = String(decoding: rest, as: UTF8.self)
        guard flags.count <= 64, !body.hasBytePrefix("[\"") else { return nil }
        if verb == "RUN" { return withSecretVariables(flags, body, before: next) }
        // Docker matches `--exclude` below each source, and Buildah below the context.
        let sources: [String] = words(of: body).dropLast().map { $0.splitBytes(at: "/").filter { $0 != "." } }
            .filter { !$0.isEmpty }.map { $0.joined(separator: "/") }
        let patterns: [String] = flags.filter { $0.hasBytePrefix("--exclude=") }.map { String($0.dropFirst(10)) }
        guard !patterns.isEmpty, (1...16).contains(sources.count), joined.utf8.count <= 4_096 else { return nil }
        for pattern in patterns {
            let sign: String = pattern.hasBytePrefix("!") ? "!" : ""
            flags += sources.map { "--exclude=\(sign)\($0)/\(pattern.dropFirst(sign.count))" }
        }
        return [([verb] + flags + [body]).joined(separator: " ")]
    }

    /// Buildah has no `env` in a secret's mount. The step reads the variable from a mounted file instead.
    private static func withSecretVariables(_ flags: [String], _ command: String, before next: String) -> [String]? {
        var (mounts, exports): ([String], String) = ([], "")
        for flag in flags {
            let fields: [String] = flag.hasBytePrefix("--mount=") ? String(flag.dropFirst(8)).splitBytes(at: ",") : []
            guard fields.contains("type=secret"), let variable = fields.first(where: { $0.hasBytePrefix("env=") })
            else {
                mounts.append(flag)
                continue
            }
            let name: Substring = variable.dropFirst(4)
            let others: [String] = fields.filter { $0 != variable }
            if others.contains(where: { field in
                ["target=", "dst=", "destination="].contains { field.hasBytePrefix($0) }
            }) {
                mounts.append("--mount=" + others.joined(separator: ","))
            }
            let path: String = "/run/secrets/.env-\(name)"
            let kept: [String] = others.filter { $0.hasBytePrefix("id=") || $0.hasBytePrefix("required") }
            mounts.append(
                "--mount=" + (["type=secret"] + kept + ["target=\(path)", "mode=0444"]).joined(separator: ","))
            exports += "[ ! -e \(path) ] || export \(name)=\"$(cat \(path))\"; "
        }
        guard !exports.isEmpty else { return nil }
        let start: String = (["RUN"] + mounts).joined(separator: " ")
        // A heredoc alone is a script, and its first line comes next.
        guard command.hasBytePrefix("<<") else { return ["\(start) :; \(exports)\(command)"] }
        return next.hasBytePrefix("#!") ? nil : ["\(start) \(command)", exports]
    }
}
