// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterSnapshotSave: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Save a snapshot of the cluster state.",
        discussion: """
            The snapshot is stored on the connected node. Writes continue while it is
            taken. The two newest manual snapshots are kept, in addition to the scheduled
            ones. To keep a snapshot longer, copy the file and the manifest next to it to
            another location.
            """,
        examples: "cluster backup snapshot create")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        let answer = try await client.call(SnapshotAPI.create, timeout: .seconds(1800))
        let snapshot = answer.value
        try output.report(
            answer, name: snapshot.name,
            "snapshot `\(snapshot.name)` saved to \(snapshot.path) (\(Format.bytes(snapshot.bytes)), Raft index "
                + "\(snapshot.index))")
        output.next("cluster backup snapshot ls")
    }
}
