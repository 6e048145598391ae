// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

extension CommandConfiguration {
    private static let usualAliases: [String: [String]] = ["ls": ["list"], "rm": ["delete"], "info": ["inspect"]]

    /// The verbs `ls`, `rm` and `info` get their usual aliases.
    package init(verb: String, abstract: String, discussion: String) {
        self.init(commandName: verb, abstract: abstract, discussion: discussion, aliases: Self.usualAliases[verb] ?? [])
    }

    /// - Parameter example: a command without the leading `hivemind`. It is the whole discussion.
    package init(verb: String, abstract: String, example: String) {
        self.init(verb: verb, abstract: abstract, discussion: "Example:\n  hivemind \(example)")
    }

    /// - Parameter examples: commands without the leading `hivemind`. They follow the discussion.
    package init(verb: String, abstract: String, discussion: String, examples first: String, _ more: String...) {
        let heading: String = more.isEmpty ? "Example:" : "Examples:"
        let lines: String = ([first] + more).map { "\n  hivemind \($0)" }.joined()
        self.init(verb: verb, abstract: abstract, discussion: "\(discussion)\n\n\(heading)\(lines)")
    }
}

/// The property's long name, after the one-letter name if there is one.
private func optionNames(_ short: Character?) -> NameSpecification {
    guard let short else { return .long }
    return [.customShort(short), .long]
}

extension Option {
    package init<Element: ExpressibleByArgument>(
        _ help: String, valueName: String, short: Character? = nil, completion: CompletionKind? = nil
    ) where Value == Element? {
        self.init(name: optionNames(short), help: ArgumentHelp(help, valueName: valueName), completion: completion)
    }

    package init(
        wrappedValue: [String], _ help: String, valueName: String, short: Character? = nil,
        completion: CompletionKind? = nil
    ) where Value == [String] {
        self.init(
            wrappedValue: wrappedValue, name: optionNames(short), help: ArgumentHelp(help, valueName: valueName),
            completion: completion)
    }

    package init(
        wrappedValue: Value, _ help: String, valueName: String, short: Character? = nil,
        completion: CompletionKind? = nil
    ) where Value: ExpressibleByArgument {
        self.init(
            wrappedValue: wrappedValue, name: optionNames(short), help: ArgumentHelp(help, valueName: valueName),
            completion: completion)
    }
}

extension Flag where Value == Bool {
    package init(wrappedValue: Bool, _ help: String, short: Character) {
        self.init(wrappedValue: wrappedValue, name: optionNames(short), help: ArgumentHelp(help))
    }
}

/// Options that many verbs have. An `@OptionGroup` without arguments lists them under the heading "Common".
package protocol CommonOptions: ParsableArguments {}

extension GlobalOptions: CommonOptions {}
extension ConnectionOptions: CommonOptions {}
extension ReadOption: CommonOptions {}
extension NamespaceOption: CommonOptions {}
extension DryRunOption: CommonOptions {}

extension OptionGroup where Value: CommonOptions {
    package init() { self.init(title: "Common") }
}
