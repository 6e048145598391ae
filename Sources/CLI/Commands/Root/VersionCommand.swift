// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct VersionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "version", abstract: "Show the CLI and daemon versions.",
        discussion: "With -o json, yaml or name, prints only the daemon's version.", examples: "version")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        do {
            let view = try await global.client().call(SystemAPI.version)
            try output.show(json: view.body, names: [view.value.version]) { style in
                var block = Block()
                block.add("program", BuildInfo.version)
                block.add("daemon", view.value.version)
                block.add("api", view.value.api)
                // Users run this command to find out that a daemon is too old, so it must work with any.
                if view.value.commit != nil {
                    for (name, value) in Self.build(view.value) { block.add(name, value) }
                    let own: String? = VersionView.thisProgram.commit
                    if own != view.value.commit { block.add("program commit", own ?? "") }
                }
                return block.rendered(style)
            }
            output.next("status", afterReading: true)
        } catch let error as CLIError
            where !output.format.isForPrograms && (error.exit == .connection || error.exit == .permission)
        {
            // This program has a version whether or not a daemon runs.
            output.terminal.write(Array("program:  \(BuildInfo.version)\n".utf8))
            for (name, value) in Self.build(.thisProgram) {
                let padding: String = String(repeating: " ", count: 9 - name.count)
                output.terminal.write(Array("\(name):\(padding)\(value)\n".utf8))
            }
            output.terminal.note("daemon:   unreachable: \(error.message)")
            if let hint = error.hint { output.terminal.note("hint: \(hint)") }
        }
    }

    private static func build(_ view: VersionView) -> [(name: String, value: String)] {
        [
            ("commit", view.commit ?? ""), ("built", view.buildTime ?? ""), ("compiler", view.compiler ?? ""),
            ("platform", view.platform ?? ""),
        ]
    }
}
