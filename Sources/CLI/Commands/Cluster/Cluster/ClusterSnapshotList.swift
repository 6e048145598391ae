// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterSnapshotList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List the snapshots on the connected node.",
        discussion: """
            KIND shows why a snapshot was taken. `scheduled` snapshots are taken daily, and
            seven are kept. `manual` snapshots come from `cluster backup snapshot create`.
            The node takes `log` snapshots automatically to compact its Raft log.
            """,
        examples: "cluster backup snapshot ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions

    func show() async throws {
        let output = try global.result()
        let list = try await global.client().call(SnapshotAPI.list)
        let now = output.terminal.now()
        let table = Table(
            [
                "NAME", "KIND", .right("INDEX"), .right("TERM"), .right("SIZE"), "AGE",
                .wide("SHA256"), "PATH",
            ],
            list.value.items.map { snapshot in
                [
                    Cell(snapshot.name), Cell(snapshot.kind.rawValue), Cell(snapshot.index), Cell(snapshot.term),
                    .bytes(snapshot.bytes),
                    .age(snapshot.createdAt, now: now), Cell(snapshot.sha256), Cell(snapshot.path),
                ]
            })
        try output.show(list, name: \.name, as: table)
        if list.value.items.isEmpty { output.next("cluster backup snapshot create") }
    }
}
