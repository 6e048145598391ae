// SPDX-License-Identifier: Apache-2.0

/// The programs that a container's entrypoint and command start, also through `sh -c`.
struct StartCommand: Sendable {
    /// The names of the programs, without their directories. Empty if the image chooses the program.
    let programs: [String]
    private let words: [String]

    private static let shells: Set<String> = ["sh", "bash", "ash", "dash"]
    /// The next word after one of these is a program.
    private static let wrappers: Set<String> = ["exec", "env", "tini", "dumb-init", "--", "do", "then", "else"]
    /// These take a user before the program.
    private static let userWrappers: Set<String> = ["gosu", "su-exec"]

    init(_ container: ServiceSpec) {
        let statements: [[String]] = Self.statements(in: (container.entrypoint ?? []) + (container.command ?? []))
        programs = statements.compactMap(Self.program)
        words = statements.flatMap { $0 }
    }

    func has(_ flag: String) -> Bool { words.contains(flag) }

    /// The value in `--flag value` or `--flag=value`.
    func value(of flag: String) -> String? {
        if let joined = words.first(where: { $0.hasPrefix(flag + "=") }) {
            return String(joined.dropFirst(flag.count + 1))
        }
        return words.drop { $0 != flag }.dropFirst().first
    }

    private static func statements(in arguments: [String]) -> [[String]] {
        guard let shell = arguments.first, shells.contains(baseName(shell)),
            let script = arguments.drop(while: { !($0.hasPrefix("-") && $0.hasSuffix("c")) }).dropFirst().first
        else { return [arguments] }
        return script.split { ";&|\n".contains($0) }.map { statement in
            statement.split(whereSeparator: \.isWhitespace).map { word in
                String(word.filter { $0 != "\"" && $0 != "'" })
            }
        }
    }

    private static func program(of statement: [String]) -> String? {
        var rest: ArraySlice<String> = statement[...]
        while let word = rest.popFirst() {
            let name: String = baseName(word)
            if wrappers.contains(word) || wrappers.contains(name) || name == "docker-entrypoint.sh" { continue }
            // Flags alone go to the program of the image.
            if word.hasPrefix("-") { return nil }
            if userWrappers.contains(name) {
                rest = rest.dropFirst()
            } else if !word.contains("=") {
                return name
            }
        }
        return nil
    }

    private static func baseName(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }
}
