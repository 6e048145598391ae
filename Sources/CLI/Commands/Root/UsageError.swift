// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import AppCommands
internal import ArgumentParser
internal import ClusterCommands
internal import CommandSupport
internal import Console
internal import DaemonVerbs
internal import NetworkCommands
internal import Parse
internal import StorageCommands

/// What the argument parser found wrong, in our form.
enum UsageError {
    static func describe(_ error: any Error, arguments: [String], root: any ParsableCommand.Type) -> CLIError {
        let (path, unknown) = walk(arguments, root)
        let command: String = path.map { $0._commandName }.joined(separator: " ")
        let help = "see `\(command) --help`"
        if let name = arguments.first?.split(separator: "=").first, LeadingOptions.names.contains(String(name)) {
            return .usage(
                "missing command after `\(name)`", hint: "use a form like `hivemind \(name) VALUE ps`; \(help)")
        }
        if unknown == "compose",
            let verb = arguments.drop(while: { $0 != "compose" }).dropFirst().first(where: { !$0.hasPrefix("-") })
        {
            return .usage(
                "`compose \(verb)` is not supported",
                hint: DockerWords.hint(["compose"]) ?? "run `hivemind --help` to list the commands")
        }
        if let unknown, let last = path.last {
            if let hint = DockerWords.hint(path.dropFirst().map { $0._commandName } + [unknown]) {
                return .usage("`\(unknown)` is not a command", hint: hint)
            }
            if let noun = onlyNoun(with: unknown, below: last) {
                let words = (path + [noun]).map { $0._commandName } + [unknown]
                return .usage("`\(unknown)` is not a command", hint: "did you mean `\(words.joined(separator: " "))`?")
            }
            let known: [String] = subcommands(of: [], root: last)
            let nearest = known.map { (distance: EditDistance.between($0, unknown), name: $0) }.min {
                $0.distance < $1.distance
            }
            let suggestion = nearest.flatMap { $0.distance <= 2 ? "did you mean `\($0.name)`? " : nil } ?? ""
            return .usage("`\(unknown)` is not a command", hint: suggestion + help)
        }
        var message = root.message(for: error).split(separator: "\n").first.map(String.init) ?? "invalid usage"
        var hint = help
        if let start = message.firstRange(of: " Did you mean ") {
            hint = "d\(message[start.lowerBound...].dropFirst(2)) \(help)".replacingQuotes
            message = String(message[..<start.lowerBound])
        }
        if let start = message.firstRange(of: ". Please provide ") {
            hint = "specify \(message[start.lowerBound...].dropFirst(17))".replacingQuotes
            message = String(message[..<start.lowerBound])
        }
        while message.hasSuffix(".") { message.removeLast() }
        if path.last == AppDeploy.self || path.last == ShortForm<AppDeploy>.self,
            let word = message.split(separator: "'").dropFirst().first.map(String.init)
        {
            if message.hasPrefix("Unknown option"), let advice = DockerOptions.advice(word) {
                return .usage("\(word): \(advice.why)", hint: advice.hint)
            }
            if message.hasPrefix("Unexpected argument") {
                hint = "use --image \(word) for an image, or -- \(word) for a command; \(help)"
            }
        }
        let isStranger = ["unknown option", "unexpected argument"].contains { message.lowercased().contains($0) }
        if isStranger, message.contains("'--dry-run'") {
            return .usage(
                "`\(command)` does not support --dry-run: nothing was changed",
                hint: "the command is read-only, or its effect cannot be simulated; \(help)")
        }
        let ends: [any ParsableCommand.Type] = [
            AppStop.self, ShortForm<AppStop>.self, AppRestart.self, ShortForm<AppRestart>.self, DownCommand.self,
        ]
        let isTime = message.contains("'-t'") || message.contains("'--time'")
        if isStranger, isTime, ends.contains(where: { $0 == path.last }) {
            hint = "set the stop timeout on the app instead: `hivemind app update NAME --stop-timeout 30s`"
        }
        let isFormat = message.contains("--format") || message.contains("'-f'") || message.contains("<format>")
        if isFormat, let flaw = flaw(of: arguments) {
            return .usage(flaw, hint: "use -o json to see the available fields; \(help)")
        }
        if isStranger, message.contains("--format") {
            hint = "use --format json, or --format '{{.Name}}' for a field; \(help)"
        }
        if path.last != RouteAdd.self, message.contains("--balance"), message.contains("'least") {
            hint =
                "least-connections balancing is a route option: `hivemind route create DOMAIN --app NAME --balance "
                + "least-connections`"
        }
        if path.last == LoginCommand.self, isStranger {
            hint = "to log in to a registry, use `hivemind registry login REGISTRY -u USER`; \(help)"
        }
        message = message.prefix(1).lowercased() + message.dropFirst()
        return .usage(message.replacingQuotes, hint: hint)
    }

    /// For `hivemind risks`, this is `cluster`. Nil if several nouns have the verb.
    private static func onlyNoun(
        with verb: String, below command: any ParsableCommand.Type
    ) -> (any ParsableCommand.Type)? {
        let nouns = command.configuration.subcommands.filter { noun in
            noun.configuration.subcommands.contains { $0._commandName == verb }
        }
        return nouns.count == 1 ? nouns[0] : nil
    }

    /// What is wrong with a template that they have for output.
    private static func flaw(of arguments: [String]) -> String? {
        for word in arguments {
            let value = word.hasPrefix("-") ? word.drop { $0 != "=" }.dropFirst() : word[...]
            if let flaw = OutputFormat.flaw(in: String(value)) { return flaw }
        }
        return nil
    }

    /// Other words for verbs. A noun that has one of that name keeps it.
    private static let synonyms = [
        "remove": "rm", "describe": "info", "show": "info",
    ]

    /// `secret remove db` gives `secret rm db`.
    /// - Returns: nil where there is no such verb either.
    static func renamed(_ arguments: [String], root: any ParsableCommand.Type) -> [String]? {
        let (path, unknown) = walk(arguments, root)
        guard let unknown, let own = synonyms[unknown], let noun = path.last else { return nil }
        // `kubectl delete pod web` is about a kind first, and apps would go that are called so.
        guard path.count > 1 || unknown == "remove" else { return nil }
        guard subcommands(of: [], root: noun).contains(own) else { return nil }
        var words = arguments
        words[path.count - 1] = own
        return words
    }

    /// Whether they begin with the name of a command.
    static func isKnown(_ arguments: [String], root: any ParsableCommand.Type) -> Bool {
        walk(arguments, root).unknown == nil
    }

    /// The commands that may follow these words.
    static func subcommands(of arguments: [String], root: any ParsableCommand.Type) -> [String] {
        let (path, unknown) = walk(arguments, root)
        guard unknown == nil, let last = path.last else { return [] }
        return last.configuration.subcommands.flatMap { [$0._commandName] + $0.configuration.aliases }
    }

    /// The verb, and how many words name it; nil where they name none.
    static func verb(
        _ arguments: [String], root: any ParsableCommand.Type
    ) -> (type: any ParsableCommand.Type, words: Int)? {
        let (path, unknown) = walk(arguments, root)
        guard unknown == nil, let last = path.last else { return nil }
        // These verbs also have subcommands.
        let isVerb: Bool =
            last.configuration.subcommands.isEmpty || last == DaemonCommand.self || last == ClusterBackup.self
            || last == ImageScanCommand.self
        return isVerb ? (last, path.count - 1) : nil
    }

    /// The commands the arguments name, and the first word that should name one and does not.
    static func walk(
        _ arguments: [String], _ root: any ParsableCommand.Type
    ) -> (path: [any ParsableCommand.Type], unknown: String?) {
        var path = [root]
        for argument in arguments {
            guard let last = path.last, !last.configuration.subcommands.isEmpty, !argument.hasPrefix("-") else { break }
            let next = last.configuration.subcommands.first {
                $0._commandName == argument || $0.configuration.aliases.contains(argument)
            }
            guard let next else { return (path, last == ImageScanCommand.self ? nil : argument) }
            path.append(next)
        }
        return (path, nil)
    }
}

extension String {
    fileprivate var replacingQuotes: String { String(map { $0 == "'" ? "`" : $0 }) }
}
