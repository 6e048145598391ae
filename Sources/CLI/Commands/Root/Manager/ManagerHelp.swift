// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Idioms

/// Rewrites a command's help and usage errors for its name in `mllm`.
struct ManagerHelp {
    private let ours: [String]
    private var theirs: [String]

    /// - Parameter arguments: `typed`, translated for `hivemind`.
    init(typed: [String], arguments: [String]) {
        var given: [String] = Array(ManagerName.parted(typed).rest.drop { $0 == "help" })
        // It has the help of its only verb.
        if given.first == "cleanup" { given.insert("orphaned-weights", at: 1) }
        ours = Self.path(Array(arguments.drop { $0 == "help" }))
        theirs = ours
        guard let phrase = ManagerName.phrase(of: given) else { return }
        let below: Int = ours.starts(with: phrase.ours) ? ours.count - phrase.ours.count : 0
        theirs = Array(given.prefix(phrase.theirs.count + below))
    }

    func error(_ error: CLIError) -> CLIError { .usage(renamed(error.message), hint: error.hint.map(renamed)) }

    func help(_ original: String) -> String {
        // Its examples name files after the program.
        if ours == ["completion"] { return original.replacing("hivemind", with: "mllm") }
        guard original.contains("USAGE:") else { return original }
        var text: String = original.parts(between: "\n")
            .map { renamed(String($0)) }.joined(separator: "\n")
        let phrases: [String] = ManagerName.phrases.filter { $0.theirs.starts(with: theirs) && $0.theirs != theirs }
            .map { $0.theirs.dropFirst(theirs.count).joined(separator: " ") }
        if !phrases.isEmpty {
            if let list = text.firstRange(of: "\nSUBCOMMANDS:") { text = String(text[..<list.lowerBound]) }
            let names: [String] = Set(phrases + UsageError.subcommands(of: ours, root: Hivemind.self)).sorted()
            let rows: [String] = Dictionary(grouping: names, by: abstract)
                .map { RootHelp.label($0.value.joined(separator: ", "), width: 26) + $0.key }
            text += "\nSUBCOMMANDS:\n" + rows.sorted().joined(separator: "\n")
        }
        return theirs.first == "backup" ? "\(text)\n\n\(ManagerName.backupForms)" : text
    }

    private func abstract(_ verb: String) -> String {
        guard case .command(let words) = ManagerName.read(theirs + ManagerName.words(verb), isForHelp: true) else {
            return ""
        }
        return UsageError.walk(words, Hivemind.self).path.last?.configuration.abstract ?? ""
    }

    /// Other commands keep their words, which `mllm` accepts too.
    private func renamed(_ line: String) -> String {
        var line: String = line
        let old: String = "hivemind " + ours.joined(separator: " ")
        if let found = line.firstRange(of: old), !line.hasPrefix(" ") || isSame(String(line[found.upperBound...])) {
            line.replaceSubrange(found, with: "hivemind " + theirs.joined(separator: " "))
        }
        return ["  ", ": ", "`", "'", "sudo "].reduce(line) { $0.replacing("\($1)hivemind ", with: "\($1)mllm ") }
    }

    /// An example must keep its meaning: `weights rsync` adds --unpack, for instance.
    private func isSame(_ arguments: String) -> Bool {
        let rest: [String] = ManagerName.words(arguments)
        guard case .command(let words) = ManagerName.read(theirs + rest) else { return false }
        return Self.path(words) == ours && Set(words.dropFirst(ours.count)) == Set(rest)
    }

    private static func path(_ words: [String]) -> [String] {
        UsageError.walk(words, Hivemind.self).path.dropFirst().map { $0._commandName }
    }
}
