// SPDX-License-Identifier: Apache-2.0

/// A fix as data. The CLI prints its command on a line of its own, and the web UI shows a button.
///
/// Stored alerts and older nodes carry a fix only as a hint, so this is the one place that reads the commands in hints.
public struct FixAction: Hashable, Codable, Sendable {
    /// The words of the command, joined by dots: `volume.restore`. Later versions add actions.
    public var action: String
    /// The positional arguments of the command.
    public var arguments: [String]
    /// Its flags without `--`. A flag that takes no value has an empty one.
    public var options: [String: String]
    /// Nil if the command names none.
    public var namespace: String?
    /// The text of a button.
    public var label: String
    public var command: String
    /// True if the user must complete it, for example because an argument is a placeholder such as FILE.
    public var needsInput: Bool?

    /// The commands that change something, and their labels. A label that ends with a space gets the first argument.
    private static let labels: [String: String] = [
        "app.restart": "Restart ", "app.rollback": "Roll back ", "app.scale": "Scale ", "app.start": "Start ",
        "app.source.sync": "Deploy the latest commit of ", "app.update": "Update ",
        "auth.grant.take": "Take over ",
        "cluster.backup": "Back up the cluster", "cluster.recover": "Recover the cluster",
        "cluster.recovery-code.confirm": "Confirm the recovery code",
        "cluster.recovery-code.show": "Show the recovery code",
        "database.backup": "Back up database ", "database.restore": "Restore database ",
        "job.cancel": "Cancel job ", "job.retry": "Retry job ",
        "node.rm": "Remove node ", "node.uncordon": "Uncordon node ",
        "notify.test": "Test target ",
        "rollout.abort": "Abort the rollout of ", "rollout.resume": "Resume the rollout of ",
        "route.create": "Change route ",
        "secret.set": "Set secret ",
        "security.certs.renew": "Renew the certificate of ",
        "system.prune": "Free disk space",
        "volume.backup": "Back up volume ", "volume.failover": "Use the standby of ", "volume.move": "Move volume ",
        "volume.restore": "Restore volume ", "volume.standby": "Keep a standby of ",
    ]
    private static let aliases: [String: String] = [
        "start": "app.start", "restart": "app.restart", "rollback": "app.rollback", "node.remove": "node.rm",
        "route.add": "route.create",
    ]
    /// Subcommands of the commands above that fix nothing.
    private static let otherVerbs: Set<String> = ["ls", "info", "rm"]
    private static let switches: Set<String> = ["dry-run", "empty", "force", "now", "reset", "test", "yes"]

    /// The actions that a hint offers, in its order. Nil if there is none.
    public static func all(in hint: String?) -> [FixAction]? {
        var actions: [FixAction] = []
        for case .action(let action) in FixStep.steps(of: hint ?? "") where !actions.contains(action) {
            actions.append(action)
        }
        return actions.isEmpty ? nil : actions
    }

    /// - Returns: nil for a command that only reads, or that is mentioned without its object.
    init?(command: Substring) {
        let words: [String] = Array(Self.words(of: command).drop { $0 != "hivemind" }.dropFirst())
        let names: [String] = (1...3).map { words.prefix($0).joined(separator: ".") }.map { Self.aliases[$0] ?? $0 }
        guard let place = names.firstIndex(where: { Self.labels[$0] != nil }), let label = Self.labels[names[place]]
        else { return nil }
        (action, arguments, options, self.label, self.command) = (names[place], [], [:], label, String(command))
        var rest = words.dropFirst(place + 1)
        while let word = rest.popFirst() {
            guard word.hasPrefix("--") else {
                arguments.append(word)
                continue
            }
            let name = String(word.dropFirst(2))
            let hasValue = !Self.switches.contains(name) && rest.first?.hasPrefix("--") == false
            let value = hasValue ? rest.removeFirst() : ""
            if options.updateValue(value, forKey: name) != nil { needsInput = true }
        }
        namespace = options.removeValue(forKey: "namespace")
        guard label.hasSuffix(" ") != arguments.isEmpty, options["help"] == nil,
            !Self.otherVerbs.contains(arguments.first ?? "")
        else { return nil }
        self.label += arguments.first ?? ""
        if options["empty"] != nil { self.label += " without its data" }
        if arguments.dropFirst().contains("FILE") { self.label += " from a file" }
        if (arguments + options.values).contains(where: Self.isPlaceholder) { needsInput = true }
    }

    /// Capitals as in `FILE`, `s3://BUCKET` or `KEY=VALUE`, or text that only a shell or a reader understands.
    private static func isPlaceholder(_ word: String) -> Bool {
        let value = word.split(separator: "=", maxSplits: 1).last ?? ""
        let parts = value.split { "/:.".contains($0) }
        return parts.contains { $0.count > 1 && $0.allSatisfy { $0.isUppercase || $0 == "_" } } || value == "N"
            || word.hasPrefix("-") || word.contains { "…<>|$".contains($0) }
    }

    private static func words(of command: Substring) -> [String] {
        var words: [String] = [""]
        var quote: Character?
        for character in command {
            if character == quote {
                quote = nil
            } else if quote == nil, character == "'" || character == "\"" {
                quote = character
            } else if quote == nil, character == " " {
                words.append("")
            } else {
                words[words.count - 1].append(character)
            }
        }
        return words.filter { !$0.isEmpty }
    }
}

/// A part of a hint: some words, or one action.
public enum FixStep: Hashable, Sendable {
    case words(String)
    case action(FixAction)

    /// The separators that end a command that has no backticks around it.
    private static let ends: [String] = [";", ", ", ". ", " (", ")", "`", " && ", "\n"]

    /// The words or the command.
    public var line: String {
        switch self {
        case .words(let text): text
        case .action(let action): action.command
        }
    }

    /// Splits a hint at its actions. A command stands in backticks, at the start, or after a colon or `&&`.
    public static func steps(of hint: String) -> [FixStep] {
        var steps: [FixStep] = []
        var (done, searched) = (hint.startIndex, hint.startIndex)
        // Display only: a client shows the steps, and the daemon checks an action like any other request.
        while let found = hint[searched...].firstRange(of: "hivemind ") {
            searched = found.upperBound
            var lead = hint[done..<found.lowerBound]
            if lead.hasSuffix("sudo ") { lead = lead.dropLast(5) }
            let isQuoted = lead.hasSuffix("`")
            guard isQuoted || lead.isEmpty || lead.hasSuffix(": ") || lead.hasSuffix("&& ") else { continue }
            let tail = hint[lead.endIndex...]
            let end = (isQuoted ? ["`"] : ends).compactMap { tail.firstRange(of: $0)?.lowerBound }.min()
            let command = tail[..<(end ?? tail.endIndex)]
            guard let action = FixAction(command: command) else { continue }
            let words = trimmed(isQuoted ? lead.dropLast() : lead)
            if !words.isEmpty { steps.append(.words(words == "&&" ? "then:" : "\(words):")) }
            steps.append(.action(action))
            done = isQuoted && end != nil ? hint.index(after: command.endIndex) : command.endIndex
            searched = done
        }
        let rest = steps.isEmpty ? hint : trimmed(hint[done...])
        return rest.isEmpty ? steps : steps + [.words(rest)]
    }

    private static func trimmed(_ text: Substring) -> String {
        var text = text.drop { " ;,.:".contains($0) }
        while let last = text.last, " :".contains(last) { text = text.dropLast() }
        return String(text)
    }
}
