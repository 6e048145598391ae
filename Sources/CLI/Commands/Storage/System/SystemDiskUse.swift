// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct SystemDiskUse: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "df", abstract: "Show the disk usage of each node.",
        discussion: """
            Shows the space used by images, containers, volumes, logs and the build cache.
            UNUSED counts the items that no app needs, either now or for a rollback. A
            layer shared by several images is counted once for each image.
            """,
        examples: "system df")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let disks = try await global.client().call(SystemAPI.diskUsage)
        try output.show(json: disks.body, names: disks.value.items.map(\.node)) { style in
            var table = Table([
                "NODE", "KIND", .right("COUNT"), .right("SIZE"), .right("UNUSED"), .right("ITS SIZE"),
            ])
            for disk in disks.value.items {
                var parts = [
                    ("images", disk.images), ("container files", disk.containers), ("volumes", disk.volumes),
                    ("logs", disk.logs),
                ]
                if let cache = disk.buildCache { parts.append(("build cache", cache)) }
                table.rows += parts.map { kind, part in
                    [
                        Cell(disk.node), Cell(kind), Cell(part.count), .bytes(part.sizeBytes),
                        Cell(part.unusedCount), .bytes(part.unusedBytes),
                    ]
                }
                if let free = disk.freeBytes {
                    table.rows.append([
                        Cell(disk.node), Cell("free"), Cell("-"), .bytes(free), Cell("-"), Cell("-"),
                    ])
                }
            }
            return table.rendered(style)
        }
        for silent in disks.value.silent ?? [] {
            output.note("note: cannot get the disk usage of node `\(silent.node)`: \(silent.why)")
        }
        let items = disks.value.items
        if items.contains(where: { $0.volumes.unusedCount > 0 }) {
            output.next("system prune --volumes", afterReading: true)
        } else if items.contains(where: { $0.images.unusedCount > 0 || $0.buildCache?.unusedCount ?? 0 > 0 }) {
            output.next("system prune", afterReading: true)
        }
    }
}
