// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct VolumePrune: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prune", abstract: "Delete volumes that no app mounts, with their data.",
        discussion: """
            On every node, and of all namespaces unless one is given. Those of releases
            that an app can go back to stay, as do installed models. What goes is listed
            before it asks.

            Examples:
              hivemind volume prune --dry-run
              hivemind volume prune
            """)

    @OptionGroup var prune: PruneOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let namespace = scope.namespace ?? Terminal.current.setting("HIVEMIND_NAMESPACE")
        try await prune.run(global, withVolumes: true) { item in
            item.kind == .volume && (namespace == nil || item.namespace == namespace)
        }
    }
}
