// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct GrafanaCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "grafana", abstract: "[internal] Inspect Grafana.",
        subcommands: [GrafanaDashboards.self, GrafanaDataSources.self])

    public init() {}
}

struct GrafanaDashboards: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "dashboards", abstract: "[internal] List dashboards.")
    @Argument(help: "Part of the title (default: all).") var query: String?
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let http = try ServiceHTTP(service.require(.grafana))
        var found: [Value] = []
        try http.paging(from: 1) { page in
            let search: ServiceHTTP.Query = [
                ("type", "dash-db"), ("query", query), ("limit", "1000"), ("page", "\(page)"),
            ]
            let items = try http.list("/api/search", query: search)
            found += items
            return items.count < 1000 ? nil : page + 1
        }
        try show(found, ["uid": "uid", "title": "title", "folder": "folderTitle", "path": "url"], on: service.output)
    }
}

struct GrafanaDataSources: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "datasources", abstract: "[internal] List data sources.")
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let http = try ServiceHTTP(service.require(.grafana))
        let items = try http.list("/api/datasources")
        try show(items, ["uid": "uid", "name": "name", "type": "type", "url": "url"], on: service.output)
    }
}

/// Prints only the given members, because the others can contain credentials.
private func show(_ items: [Value], _ columns: KeyValuePairs<String, String>, on output: Output) throws {
    let rows: [Value] = items.map { item in
        .object(columns.map { Value.Member($0.key, .text(Secrets.masked(item[$0.value]?.plainText ?? ""))) })
    }
    try output.list(rows, columns.map { $0.key.uppercased() }) { ($0.members ?? []).map(\.value.plainText) }
}
