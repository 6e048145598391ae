// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NotifyList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List notification targets.", example: "notify ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func show() async throws {
        let output = try global.result()
        let targets = try await global.client().call(NotifyAPI.list, query: read.query)
        var troubles: [AlertView] = []
        if !targets.value.items.isEmpty, !output.format.isForPrograms {
            let alerts = try await global.client().call(AlertAPI.list, query: read.query)
            troubles = alerts.value.items.filter { $0.kind == "notify" && $0.endedAt == nil }
        }
        let now = output.terminal.now()
        let rows: [[Cell]] = targets.value.items.map { target in
            let events = (target.events ?? [.alerts]).map(\.rawValue).joined(separator: ",")
            let trouble = troubles.first { $0.name == target.name }
            return [
                Cell(target.name), Cell(target.kind.rawValue), Cell(target.host), Cell(events),
                .age(target.createdAt, now: now), Cell(trouble?.message.printable),
            ]
        }
        try output.show(targets, name: \.name, as: Table(["NAME", "KIND", "HOST", "EVENTS", "AGE", "REASON"], rows))
        if targets.value.items.isEmpty { output.next("notify create webhook URL") }
    }
}
