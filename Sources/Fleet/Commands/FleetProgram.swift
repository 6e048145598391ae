// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Model

private struct Root: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hivemind-fleet", abstract: "See and change many Hivemind clusters from one hub.",
        discussion: "Connect a cluster to the hub with `hivemind fleet connect`.",
        version: BuildInfo.version,
        subcommands: [
            Serve.self, TokenCommand.self, ListClusters.self, Info.self, ListTasks.self, Logs.self, Deploy.self,
            Rollback.self, Scale.self, Delete.self, RolloutCommand.self, RemoveCluster.self,
        ])
}

/// Runs `hivemind-fleet`.
/// - Returns: the exit code.
package func runFleetProgram(_ arguments: [String]) async -> Int32 {
    let terminal = Terminal.current
    do {
        var command = try Root.parseAsRoot(arguments)
        try rejectRepeatedOptions(in: arguments)
        try await Output.$program.withValue("hivemind-fleet") {
            if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
        }
        return 0
    } catch let error as CLIError {
        return terminal.report(error)
    } catch let problem as Problem {
        return terminal.report(CLIError(fromHub: problem))
    } catch {
        let (code, message) = (Root.exitCode(for: error), Root.message(for: error))
        guard code.isSuccess else {
            let text = message.prefix(1).lowercased() + message.dropFirst()
            return terminal.report(
                code == .validationFailure
                    ? .usage(text, hint: "add --help to see the usage") : CLIError(.general, text))
        }
        terminal.print(Root.fullMessage(for: error))
        return 0
    }
}

/// ArgumentParser would keep the last value of an option that takes only one.
private func rejectRepeatedOptions(in arguments: [String]) throws {
    let repeatable: Set<Substring> = ["--cluster", "--label", "-l", "--port", "-p", "--env", "-e", "--profile"]
    var seen: Set<Substring> = []
    for word in arguments.prefix(while: { $0 != "--" }) where word.hasPrefix("-") {
        let name = word.prefix { $0 != "=" }
        guard repeatable.contains(name) || seen.insert(name == "-o" ? "--output" : name).inserted else {
            throw CLIError.usage("\(name) is given more than once", hint: "give it only once")
        }
    }
}
