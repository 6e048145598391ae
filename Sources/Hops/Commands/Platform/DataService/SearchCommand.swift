// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct SearchCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "search", abstract: "[internal] Query OpenSearch.",
        subcommands: [SearchIndices.self, SearchQuery.self])

    public init() {}
}

struct SearchIndices: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "indices", abstract: "[internal] List indices.")
    @Argument(help: "Name or pattern, such as 'logs-*' (default: all).") var pattern: String?
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let indices = try OpenSearch(service.require(.opensearch)).indices(matching: pattern)
        try service.output.list(indices, ["NAME", "HEALTH", "STATUS", "DOCUMENTS", "SIZE", "SHARDS", "REPLICAS"]) {
            [
                $0.name, cell($0.health), cell($0.status), cell($0.documents), cell($0.size?.sizeText), cell($0.shards),
                cell($0.replicas),
            ]
        }
    }
}

struct SearchQuery: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query", abstract: "[internal] Search an index.",
        discussion: """
            hops search query 'logs-*' 'level:error AND job:ingest'
            hops search query logs '{"query": {"term": {"level": "error"}}}' --limit all
            """)
    @Argument(help: "Name or pattern of the index.") var index: String
    @Argument(help: "Query string, or a JSON body. With `aggs`, the aggregations are printed.") var query: String
    @Option("Number of hits, or `all` (default: the body's `size`, else 10).", valueName: "n")
    var limit: String?
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let request = try SearchRequest(index: index, query: query)
        let given = try limit.map { text -> Int64 in
            guard let number = text == "all" ? .max : Int64(text), number >= 0 else {
                throw HopsError(.invalid, "invalid --limit `\(text)`", hint: "give a whole number, or `all`")
            }
            return number
        }
        let wanted = given ?? request.size
        guard !request.hasAggregations || wanted ?? 0 == 0 else {
            throw HopsError(
                .invalid, "a query with `aggs` prints no hits",
                hint: "leave out --limit and `size`, or leave out `aggs`")
        }
        let search = try OpenSearch(service.require(.opensearch))
        if request.hasAggregations { return try service.output.json(search.aggregations(request)) }
        var (shown, total) = (Int64(0), Int64?.none)
        try service.output.stream(["INDEX", "ID", "SCORE", "DOCUMENT"], cells: Self.cells, json: { $0 }) { show in
            total = try search.search(request, limit: wanted ?? 10) { hit in
                try show(hit)
                shown += 1
            }
        }
        if let total, total > shown { Output.note("showing \(shown) of \(total) hits; --limit all shows all") }
    }

    private static func cells(_ hit: Value) -> [String] {
        [hit["_index"], hit["_id"], hit["_score"], hit["_source"] ?? hit["fields"]].map {
            cell($0?.isNull == true ? nil : $0?.plainText)
        }
    }
}
