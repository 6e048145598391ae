// SPDX-License-Identifier: Apache-2.0

/// The words of a verb that runs something: first what it is run in or from, then the program, with `--` between them or
/// without.
package enum CommandWords {
    /// - Parameter words: from the first that is not a flag of the verb on.
    package static func split(_ words: [String]) -> (subject: String?, command: [String]) {
        let command = words.dropFirst()
        return (words.first, Array(command.first == "--" ? command.dropFirst() : command))
    }

    /// Before anything is named, `--help` is the verb's own.
    package static func asksForHelp(_ words: [String]) -> Bool { words.first == "--help" || words.first == "-h" }

    /// Flags of the verb that stand behind its first word, as in `exec web --namespace a -- ls`, come to the front. `-n a` is a
    /// namespace there, as kubectl has it.
    /// - Parameter arguments: of the whole program.
    /// - Returns: the verb's own words, to be parsed again; nil when all are in order.
    package static func inOrder(_ words: [String], _ arguments: [String]) -> [String]? {
        let before = Array(arguments.dropFirst().dropLast(words.count))
        if words.count > 2, words[0] == "-n" { return before + ["--namespace"] + words[1...] }
        guard words.count > 1, words[0] != "--", words[1].hasPrefix("-"), words[1] != "--",
            let end = words.firstIndex(of: "--")
        else { return nil }
        return before + words[1..<end] + [words[0]] + words[end...]
    }
}
