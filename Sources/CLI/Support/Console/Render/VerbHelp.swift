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

extension Option {
    package init<Element: ExpressibleByArgument>(_ help: String, valueName: String) where Value == Element? {
        self.init(help: ArgumentHelp(help, valueName: valueName))
    }

    package init(wrappedValue: [String], _ help: String, valueName: String) where Value == [String] {
        self.init(wrappedValue: wrappedValue, help: ArgumentHelp(help, valueName: valueName))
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
