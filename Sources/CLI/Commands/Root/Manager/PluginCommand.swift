// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Glibc
internal import Model

struct PluginCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plugin", abstract: "Manage programs that add commands to this CLI.",
        discussion: """
            `hivemind NAME ARGUMENTS` runs the program hivemind-NAME or mllm-NAME, unless
            NAME is a built-in command. Plugins are looked up in
            ~/.config/hivemind/plugins and then in PATH.
            """, subcommands: [PluginList.self, PluginInstall.self, PluginRemove.self])

}

struct PluginList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List plugins.", example: "plugin ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup(title: "Common") var shown: ShowOptions

    func show() throws {
        let output: Output = try shown.result()
        let plugins: [Plugins.Plugin] = Plugins(output.terminal).all()
        let rows: [[Cell]] = plugins.map { [Cell($0.name), Cell($0.path), Cell($0.warning, .bad)] }
        try output.show(encoding: ["items": plugins], names: plugins.map(\.name)) {
            Table(["NAME", "PATH", "WARNING"], rows).rendered($0)
        }
    }
}

struct PluginRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Remove a plugin that was installed with `plugin install`.", example: "plugin rm report")

    @Argument(help: "Name of the plugin.") var name: String
    /// Accepted because other verbs that remove something require it in scripts.
    @Flag(name: .yes, help: .hidden) var yes: Bool = false
    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() async throws {
        let output: Output = try shown.result()
        let plugins: Plugins = Plugins(output.terminal)
        let name: String = plugins.name(ofFile: self.name)
        let found: [Plugins.Plugin] = plugins.all().filter { $0.name == name }
        guard let first = found.first else {
            throw CLIError(.notFound, "no plugin `\(name)`", hint: "run `hivemind plugin ls` to list the plugins")
        }
        let own: [Plugins.Plugin] = found.filter { plugins.installPaths(of: name).contains($0.path) }
        guard !own.isEmpty else {
            throw CLIError(
                .conflict, "plugin `\(name)` was not installed with `plugin install`",
                hint: "delete \(first.path), or remove the package that contains it")
        }
        for plugin in own where unlink(plugin.path) != 0 { throw Plugins.fault("remove", plugin.path, errno) }
        try output.show(encoding: own[0], names: [name]) { _ in "plugin `\(name)` removed\n" }
    }
}

extension Plugins {
    func name(ofFile file: String) -> String {
        String(file.dropFirst(prefixes.first { file.hasPrefix($0) }?.count ?? 0))
    }

    func installPaths(of name: String) -> [String] {
        directory.map { directory in prefixes.map { "\(directory)/\($0)\(name)" } } ?? []
    }

    static func fault(_ verb: String, _ path: String, _ number: Int32) -> CLIError {
        CLIError(
            number == ENOENT ? .notFound : .general, "cannot \(verb) \(path): \(String(cString: strerror(number)))",
            hint: "check the path and its permissions")
    }
}
