// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Glibc

/// Runs a plugin in place of a command that does not exist.
enum PluginLaunch {
    /// Includes the words of Docker, kubectl and `mllm` that are translated into commands.
    static func isBuiltIn(_ name: String) -> Bool {
        ["help", "compose", "container", "get", "describe", "remove", "policy"].contains(name)
            || Hivemind.isCommand(name)
            || DockerVerbs.translated([name]) != nil
            || Output.program == ManagerName.program && ManagerName.phrases.contains { $0.theirs[0] == name }
    }

    /// Replaces this process with the plugin. Returns if the command line names none.
    static func execIfNamed(_ arguments: [String]) async throws {
        let leading: LeadingOptions = LeadingOptions(arguments)
        let terminal: Terminal = Terminal.current
        guard let name = leading.rest.first, !name.hasPrefix("-"), !isBuiltIn(name),
            let plugin = Plugins(terminal).find(leading.rest)
        else { return }
        setenv("HIVEMIND_CLI", try program(for: plugin.path, terminal), 1)
        for (name, value) in try await environment(leading, terminal) {
            if let value { setenv(name, value, 1) } else { unsetenv(name) }
        }
        let number: Int32 = OwnProgram.replace(with: [plugin.path] + plugin.arguments)
        throw CLIError(
            .general, "cannot run the plugin \(plugin.path): \(String(cString: strerror(number)))",
            hint: "check that it is built for this machine, or that its first line names an installed interpreter")
    }

    /// A plugin `mllm-NAME` uses the commands of `mllm`, which this program accepts only through a link of that name.
    private static func program(for plugin: String, _ terminal: Terminal) throws -> String {
        let own: String = try OwnProgram.path()
        guard plugin.split(separator: "/").last?.hasPrefix("\(ManagerName.program)-") == true else { return own }
        let directories: [Substring] =
            [own.dropLast(own.split(separator: "/").last?.count ?? 0).dropLast()]
            + (terminal.setting("PATH") ?? "").split(separator: ":")
        let links: [String] = CommandLine.arguments.prefix(1) + directories.map { "\($0)/\(ManagerName.program)" }
        return links.first { $0.hasPrefix("/") && ManagerName.isMeant(by: $0) && Plugins.resolved($0) == own } ?? own
    }

    /// With these variables, a plugin that runs the CLI reaches the same cluster and namespace. Nil unsets one.
    private static func environment(_ leading: LeadingOptions, _ terminal: Terminal) async throws -> [(String, String?)]
    {
        let values: [String: String] = VerbFlags(Hivemind.self).extract(LeadingOptions.names, from: leading.words)
            .values
        var variables: [(String, String?)] = []
        if let namespace = values["--namespace"] { variables.append(("HIVEMIND_NAMESPACE", namespace)) }
        if let server = try await ServerOptions(values, terminal)?.context() {
            return variables + [
                ("HIVEMIND_SERVER", server.addresses.first), ("HIVEMIND_TOKEN", server.token),
                ("HIVEMIND_CA_DIGEST", server.digest), ("HIVEMIND_CONTEXT", nil), ("HIVEMIND_SOCKET", nil),
            ]
        }
        variables.append(("HIVEMIND_SERVER", nil))
        switch try Target.chosen(socket: values["--socket"], context: values["--context"], terminal) {
        case .socket(let path): return variables + [("HIVEMIND_SOCKET", path), ("HIVEMIND_CONTEXT", Context.local)]
        case .context(let context): return variables + [("HIVEMIND_SOCKET", nil), ("HIVEMIND_CONTEXT", context.name)]
        }
    }
}
