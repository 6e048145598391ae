// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct VolumePrune: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "prune", abstract: "Delete unused volumes and their data.",
        discussion: """
            Deletes the anonymous volumes that no app mounts, on every node and in all
            namespaces unless you specify one. --all also deletes named volumes. Keeps
            installed models and the volumes that an app needs for a rollback. Lists the
            volumes to delete, then asks for confirmation.
            """,
        examples: "volume prune --all --dry-run", "volume prune")

    @OptionGroup var prune: PruneOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let namespace: String? = global.client(scope).namespace
        try await prune.run(global, withVolumes: true) { item in
            item.kind == .volume && (namespace == nil || item.namespace == namespace)
        }
    }
}
