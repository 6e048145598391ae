// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ModelUsage: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "usage", abstract: "Show the disk usage of installed models on each node.", example: "model usage")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions

    func show() async throws {
        let output = try global.result()
        let found = try await global.client().call(WeightsAPI.diskUsage)
        let rooms = found.value.items
        let table = Table(
            [
                "NODE", .right("MODELS"), .right("SIZE"), .right("UNUSED"), .right("COMING"), .right("FREE"),
                .right("DISK"),
            ],
            rooms.map { room in
                [
                    Cell(room.node), Cell(room.volumes), .bytes(room.sizeBytes),
                    .bytes(room.unusedBytes), .bytes(room.comingBytes ?? 0),
                    .bytes(room.freeBytes), .bytes(room.totalBytes),
                ]
            })
        try output.show(found, name: \.node, as: table)
        output.next(rooms.contains { $0.unusedBytes > 0 } ? "model prune" : "model ls", afterReading: true)
    }
}
