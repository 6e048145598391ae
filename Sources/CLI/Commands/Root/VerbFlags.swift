// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

/// The flags of a verb, read from its help, because the parser has no public description of them.
struct VerbFlags {
    /// Whether each flag takes a value.
    private(set) var takesValue: [String: Bool] = [:]
    /// The words after the verb's first argument belong to another program.
    private let runsProgram: Bool

    init(_ verb: any ParsableCommand.Type) {
        runsProgram = ["ExecCommand", "RunCommand", "AppRun"].contains(String(describing: verb))
        let lines: [Substring] = verb.helpMessage(includeHidden: true, columns: 1_000).split(separator: "\n")
        for line in lines.drop(while: { !$0.hasPrefix("USAGE:") }) where line.hasPrefix("  -") {
            let words: [Substring] = line.split { " ,/".contains($0) }
            let names: ArraySlice<Substring> = words.prefix { $0.hasPrefix("-") }
            for name in names { takesValue[String(name)] = words.dropFirst(names.count).first?.hasPrefix("<") == true }
        }
    }

    func has(_ name: String) -> Bool { takesValue[name] != nil }

    /// Removes the options with these names that the verb does not have.
    /// - Parameter words: those after the verb.
    /// - Returns: the value of each removed option, empty if it is missing, and the other words.
    func extract(_ names: Set<String>, from words: [String]) -> (values: [String: String], rest: [String]) {
        var values: [String: String] = [:]
        var kept: [String] = []
        var rest: ArraySlice<String> = words[...]
        var isAfterTarget: Bool = false
        while let word = rest.first, word != "--" {
            if runsProgram, !word.hasPrefix("-") {
                // `exec web --token T -- ls` has flags after its target; `exec web curl --token T` does not.
                guard !isAfterTarget, rest.contains("--") else { break }
                isAfterTarget = true
            }
            rest.removeFirst()
            let name: String = String(word.prefix { $0 != "=" })
            if names.contains(name), !has(name) {
                values[name] = name == word ? rest.popFirst() ?? "" : String(word.dropFirst(name.count + 1))
            } else {
                kept.append(word)
                if takesValue[word] == true, let value = rest.popFirst() { kept.append(value) }
            }
        }
        return (values, kept + rest)
    }

    /// The values of options that the verb has.
    func values(of names: Set<String>, in words: [String]) -> [String: String] {
        var others: VerbFlags = self
        for name in names { others.takesValue[name] = nil }
        return others.extract(names, from: words).values
    }

    /// The index of the first word that is neither a flag nor the value of one.
    func firstArgument(in words: [String]) -> Int? {
        var index: Int = 0
        while index < words.count, words[index].hasPrefix("-"), words[index] != "-" {
            let isOption: Bool = takesValue[words[index]] ?? LeadingOptions.names.contains(words[index])
            index += isOption ? 2 : 1
        }
        return index < words.count ? index : nil
    }
}
