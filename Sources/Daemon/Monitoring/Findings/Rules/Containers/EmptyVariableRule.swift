// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import Store

/// The program fails, and its errors describe an environment variable that is empty, as after a typo in `.env`.
enum EmptyVariableRule {
    static let fix: String =
        "give it a value; for a Compose file, check that `.env` or your shell sets the name that its `${…}` uses"
    /// The words of an error that stand for a part of a variable's name.
    private static let synonyms: [String: [String]] = [
        "pass": ["password"], "passwd": ["password"], "pwd": ["password"], "password": ["access denied for user"],
        "user": ["username"], "uri": ["url"], "dsn": ["url", "connection string"], "url": ["connection string"],
    ]

    static func find(_ task: ExaminedTask) -> Finding? {
        let names: [String] = emptyVariables(of: task.spec)
        let isStuck: Bool = task.isFailing && task.ageMilliseconds > UnreachablePort.startMilliseconds
        guard task.exitCode != nil || isStuck, !names.isEmpty else { return nil }
        let log: [String] = task.facts.log(of: task.row).suffix(20).map { String($0.text.prefix(600)) }
        let last: String? = task.exitCode == nil ? nil : log.last
        for line in log.reversed() where LoggedError.isHeadline(line) || line == last {
            let words: Set<String> = Set(words(of: line))
            let named: [String] = names.filter { $0.containsBytes("_") && line.containsBytes($0) }
            let meant: [String] = named.isEmpty ? names.filter { describes(line, words, $0, task.spec) } : named
            guard !meant.isEmpty else { continue }
            // A wrong guess must not hide the error that ended the program.
            let shown: [String] = [line] + (last.flatMap { $0 == line ? nil : [$0] } ?? [])
            return task.finding("empty_variable", statement(meant, of: task.spec), fix: fix, guess: named.isEmpty)
                .showing(shown, of: task.row)
        }
        return nil
    }

    /// Those without a value, and URLs whose password is empty.
    static func emptyVariables(of spec: ServiceSpec) -> [String] {
        let empty: [String] = spec.environment.filter { $0.value.isEmpty || lacksPassword($0.value) }.map(\.key)
        // Compose unsets a variable that a service lists without a value, if the shell lacks it too.
        return (empty + (spec.options?.unsetVariables ?? [])).sorted()
    }

    static func statement(_ names: [String], of spec: ServiceSpec) -> String {
        let shown: [String] = names.prefix(5).map { name in
            spec.environment[name]?.isEmpty == false ? "the password in `\(name)`" : "the variable `\(name)`"
        }
        let more: String = names.count > 5 ? " and \(names.count - 5) more" : ""
        return "\(shown.joined(separator: ", "))\(more) \(names.count == 1 ? "is" : "are") empty"
    }

    private static func lacksPassword(_ value: String) -> Bool {
        let parts: [String] = String(value.prefix(300)).splitBytes(at: "/")
        return parts.count >= 2 && parts[0].hasByteSuffix(":") && parts[1].containsBytes(":@")
    }

    /// The last part of a name says what the variable holds.
    private static func describes(_ line: String, _ words: Set<String>, _ name: String, _ spec: ServiceSpec) -> Bool {
        let isURL: Bool = spec.environment[name]?.isEmpty == false
        guard let kind: String = isURL ? "password" : Self.words(of: name).last, kind.utf8.count >= 3 else {
            return false
        }
        return words.contains(kind) || (synonyms[kind] ?? []).contains { line.lowercased().containsBytes($0) }
    }

    private static func words(of text: String) -> [String] {
        text.lowercased().split { !$0.isLetter && !$0.isNumber }.map(String.init)
    }
}
