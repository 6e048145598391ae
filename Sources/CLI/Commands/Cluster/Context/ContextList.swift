// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Model

struct ContextList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List contexts, without their tokens.", example: "context ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup(title: "Common") var shown: ShowOptions

    func show() throws {
        let output = try shown.result()
        let list = try ContextFile(output.terminal).read()
        let views = list.contexts.map { ContextView($0, list, output.terminal) }
        struct Shown: Encodable { var items: [ContextView] }
        let local = [
            Cell(list.active(output.terminal) == Context.local ? "*" : ""), Cell(Context.local),
            Cell("this machine's socket"), Cell("-"),
            Cell("-"), Cell("-"),
        ]
        let rows: [[Cell]] = views.map { (view: ContextView) -> [Cell] in
            [
                Cell(view.isCurrent ? "*" : ""), Cell(view.name), Cell(view.addresses.joined(separator: ", ")),
                Cell(view.token ?? "-"), Cell(view.digest.isEmpty ? "-" : String(view.digest.prefix(12))),
                Cell(view.namespace ?? "-"),
            ]
        }
        let titles: [Table.Column] = ["", "NAME", "ADDRESSES", "TOKEN", "AUTHORITY", "NAMESPACE"]
        let columns: Int = titles.count - (views.contains { $0.namespace != nil } ? 0 : 1)
        let table = Table(Array(titles.prefix(columns)), ([local] + rows).map { Array($0.prefix(columns)) })
        try output.show(encoding: Shown(items: views), names: views.map(\.name)) {
            table.rendered($0)
        }
        list.warnOfOverride(output.terminal)
        output.next("context use NAME", afterReading: true)
    }
}
