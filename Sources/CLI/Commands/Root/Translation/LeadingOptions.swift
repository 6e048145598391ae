// SPDX-License-Identifier: Apache-2.0

/// Options that say which daemon or namespace is meant, where Docker and kubectl have them: `hivemind --context prod -n shop ps`. They
/// are moved behind the verb, which knows them. Pure.
struct LeadingOptions: Hashable, Sendable {
    static let names: Set<String> = Set(["--socket", "--context", "--namespace", "-n"]).union(ServerOptions.names)
    /// Some verbs have these flags with another meaning.
    private static let unambiguous: [Substring: String] = ["-n": "--namespace", "--ca-file": "--ca"]

    private(set) var words: [String] = []
    /// What they stood before; begins with one of them only where it is without a value or a command.
    private(set) var rest: [String]

    /// - Parameter given: behind `hivemind`.
    init(_ given: [String]) {
        rest = given
        while let word = rest.first {
            let isWhole = Self.names.contains { word.hasPrefix("\($0)=") }
            let count = isWhole ? 1 : 2
            guard isWhole || Self.names.contains(word), rest.count > count else { return }
            let name: Substring = word.prefix { $0 != "=" }
            words +=
                [(Self.unambiguous[name] ?? String(name)) + word[name.endIndex...]] + rest.prefix(count).dropFirst()
            rest.removeFirst(count)
        }
    }

    /// - Parameters:
    ///   - command: a command line.
    ///   - verbWords: how many of its words name the verb; nil where none is named, which then asks no daemon.
    func moved(into command: [String], verbWords: Int?) -> [String] {
        guard let verbWords else { return command }
        return Array(command.prefix(verbWords)) + words + Array(command.dropFirst(verbWords))
    }
}
