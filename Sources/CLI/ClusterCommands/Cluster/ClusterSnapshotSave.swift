// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterSnapshotSave: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "save", abstract: "Take a snapshot of the whole state on the node that answers.",
        discussion: """
            Writes go on meanwhile. The newest two taken by hand are kept, whatever the
            schedule does: copy the file away to keep it longer, together with the manifest
            beside it.

            Example:
              hivemind cluster snapshot save
            """)

    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let client = global.client()
        let reply = try await client.send(SnapshotAPI.create, timeout: .seconds(1800))
        let answer: Answer<SnapshotView> = try client.decode(reply)
        let snapshot = answer.value
        try output.show(json: answer.body, names: [snapshot.name]) { _ in
            "snapshot `\(snapshot.name)` of entry \(snapshot.index), \(Format.bytes(snapshot.bytes)), at \(snapshot.path)\n"
        }
        output.next("cluster snapshot ls")
    }
}
