// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct LogTargetList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List log targets and each node's progress.",
        discussion: """
            LAG is the age of the oldest unsent line. LOST counts lines that log rotation
            deleted before they were sent. REFUSED counts lines that the target permanently
            rejected.
            """,
        examples: "log-target ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func show() async throws {
        let output = try global.result()
        let targets = try await global.client().call(LogTargetAPI.list, query: read.query)
        let items = targets.value.items
        let now = output.terminal.now()
        try output.show(json: targets.body, names: items.map(\.name)) { style in
            var table = Table([
                "NAME", "KIND", "HOST", "NODE", "LAST SENT", .right("SENT"), .right("LAG"), .right("LOST"),
                .right("REFUSED"),
            ])
            for item in items {
                let source: String = item.traces ? " traces" : item.audit == true ? " audit" : ""
                let head: [Cell] = [Cell(item.name), Cell(item.kind.rawValue + source), Cell(item.host)]
                for node in item.nodes {
                    table.rows.append(
                        head + [
                            Cell(node.node), Cell(Format.age(node.sentAt, now: now)), Cell("\(node.sentLines)"),
                            Cell(Format.duration(seconds: node.lagMilliseconds / 1000)), Cell("\(node.lostLines)"),
                            Cell("\(node.refusedLines)"),
                        ])
                }
                if item.nodes.isEmpty { table.rows.append(head + Array(repeating: Cell("-"), count: 6)) }
            }
            return table.rendered(style)
        }
        for item in items {
            for node in item.nodes {
                if let error = node.error { output.note("note: `\(item.name)` from node `\(node.node)`: \(error)") }
            }
        }
        for node in items.first?.silent ?? [] {
            output.note("note: cannot get the forwarding status of node `\(node.node)`: \(node.why)")
        }
        if items.isEmpty { output.next("log-target create NAME --to loki+http://HOST:3100") }
    }
}
