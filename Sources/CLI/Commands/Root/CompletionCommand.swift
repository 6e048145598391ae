// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Console

struct CompletionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "completion", abstract: "Print a shell completion script.",
        discussion: """
            Examples:
              source <(hivemind completion bash)
              hivemind completion zsh > "${fpath[1]}/_hivemind"
              hivemind completion fish > ~/.config/fish/completions/hivemind.fish
            """)

    enum Shell: String, CaseIterable, ExpressibleByArgument { case bash, zsh, fish }

    @Argument(help: "Shell to generate the script for: bash, zsh or fish.")
    var shell: Shell

    func run() throws {
        if Output.program == ManagerName.program { return Terminal.current.print(ManagerCompletion.script(shell)) }
        let known: CompletionShell =
            switch shell {
            case .bash: .bash
            case .zsh: .zsh
            case .fish: .fish
            }
        let script = Hivemind.completionScript(for: known)
        Terminal.current.print(shell == .fish ? FishCompletion.quick(script) : script)
    }
}
