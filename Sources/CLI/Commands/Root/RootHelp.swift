// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser

/// The top-level help. The parser's own has a line for every command and fills five screens, so it is shown only on request.
enum RootHelp {
    private static let width = 79

    static var discussion: String {
        let codes = CLIExitStatus.allCases.map { "\($0.rawValue) \($0.meaning)" }
        return """
            Examples:
              hivemind deploy web --image nginx --replicas 3 --port 8080:80
              hivemind ps
              hivemind logs web -f

            Exit codes:
            \(wrapped(codes, after: "  "))
            """
    }

    /// Describes the first group of commands and names all others.
    static var overview: String {
        let configuration = Hivemind.configuration
        let groups = configuration.groupedSubcommands
        let common = groups.prefix(1).flatMap(\.subcommands).map {
            label($0._commandName, width: 12) + $0.configuration.abstract
        }
        let others = groups.dropFirst().map { group in
            wrapped(group.subcommands.map { $0._commandName }, after: label("\(group.name):", width: 20))
        }
        return """
            OVERVIEW: \(configuration.abstract)

            USAGE: hivemind <subcommand> [--help]

            Common commands:
            \(common.joined(separator: "\n"))

            More commands:
            \(others.joined(separator: "\n"))

            \(discussion)

            Run `hivemind help all` to list every command with its description.
            """
    }

    static func asksForFullList(_ words: [String]) -> Bool {
        words.count == 2 && ["help", "--help", "-h"].contains(words[0]) && ["all", "--all", "-a"].contains(words[1])
    }

    /// The parser does not tell which command a request for help is about, except in the text.
    static func isFullList(_ help: String) -> Bool { help.contains("\nUSAGE: hivemind <subcommand>\n") }

    static func label(_ text: String, width: Int) -> String {
        "  \(text)" + String(repeating: " ", count: max(1, width - 2 - text.count))
    }

    /// A list with commas, whose further lines start below its first item.
    private static func wrapped(_ items: [String], after start: String) -> String {
        var lines: [String] = []
        var line = start
        for (index, item) in items.enumerated() {
            let text = index == items.count - 1 ? item : "\(item),"
            if index == 0 {
                line += text
            } else if line.count + 1 + text.count <= width {
                line += " \(text)"
            } else {
                lines.append(line)
                line = String(repeating: " ", count: start.count) + text
            }
        }
        return (lines + [line]).joined(separator: "\n")
    }
}

extension CLIExitStatus {
    var meaning: String {
        switch self {
        case .ok: "success"
        case .general: "general error"
        case .usage: "invalid usage"
        case .connection: "cannot connect to the daemon"
        case .authentication: "authentication failed"
        case .permission: "permission denied"
        case .notFound: "not found"
        case .conflict: "conflict"
        case .rolledBack: "deploy failed and was rolled back"
        case .deployFailed: "deploy failed and was not rolled back"
        case .timeout: "timed out"
        case .interrupted: "interrupted by Ctrl-C"
        }
    }
}
