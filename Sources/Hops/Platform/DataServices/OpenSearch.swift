// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HTTPClient
public import HopsModel

public struct SearchIndex: Encodable, Sendable {
    public var name: String
    public var health: String?
    public var status: String?
    public var documents: Int64?
    /// Bytes, with all replicas.
    public var size: Int64?
    public var shards: Int64?
    public var replicas: Int64?
}

/// A search in one or more indices.
public struct SearchRequest: Sendable {
    let path: String
    let body: Value

    /// - Parameter query: a JSON body if it starts with a brace, and otherwise a query string.
    public init(index: String, query: String) throws {
        try requireName(index, of: "index")
        // `POST /_scripts/_search` would store a script.
        guard index == "_all" || !index.hasBytePrefix("_") else {
            throw HopsError(.invalid, "invalid index `\(index)`", hint: "the name of an index cannot start with `_`")
        }
        guard !query.trimmed.isEmpty else { throw HopsError(.invalid, "the query is empty", hint: "'*' matches all") }
        path = "/\(ServiceHTTP.segment(index))/_search"
        guard query.trimmed.hasBytePrefix("{") else {
            body = ["query": ["query_string": ["query": .text(query)]]]
            return
        }
        do { body = try Value(json: query) } catch {
            throw HopsError(
                .invalid, "the query has \(error.message)", hint: #"write it as {"query": {"match_all": {}}}"#)
        }
        guard body["size"] == nil || size ?? -1 >= 0 else {
            throw HopsError(.invalid, "`size` in the query must be a whole number, 0 or more")
        }
    }

    /// The number of hits that the body requests.
    public var size: Int64? { body["size"]?.integer }
    public var hasAggregations: Bool { body["aggs"] != nil || body["aggregations"] != nil }
}

public struct OpenSearch: Sendable {
    private static let pageSize: Int64 = 1000
    /// How long the server keeps a scroll between two pages.
    private static let keepAlive = "5m"

    private var http: ServiceHTTP

    public init(_ address: ServiceAddress) throws {
        http = try ServiceHTTP(address)
        http.bodyBytesMax = 64 << 20
    }

    public func indices(matching pattern: String?) throws -> [SearchIndex] {
        if let pattern { try requireName(pattern, of: "index") }
        let path = "/_cat/indices" + (pattern.map { "/" + ServiceHTTP.segment($0) } ?? "")
        let rows = try http.list(path, query: [("format", "json"), ("bytes", "b")])
        return try rows.map { row in
            guard let name = row["index"]?.text else { throw http.unexpected() }
            return SearchIndex(
                name: name, health: row["health"]?.text, status: row["status"]?.text,
                documents: row["docs.count"]?.integer, size: row["store.size"]?.integer, shards: row["pri"]?.integer,
                replicas: row["rep"]?.integer)
        }.sorted { $0.name < $1.name }
    }

    public func aggregations(_ request: SearchRequest) throws -> Value {
        let reply = try http.json("POST", request.path, body: request.body.setting("size", to: Value(0)))
        _ = try hits(in: reply)
        return reply["aggregations"] ?? .object([])
    }

    /// Passes on up to `limit` hits. It holds one page in memory.
    /// - Returns: the number of all matching documents, if the server counted them.
    public func search(_ request: SearchRequest, limit: Int64, each receive: (Value) throws -> Void) throws -> Int64? {
        // The server rejects a scroll together with these.
        let scrolls =
            limit > Self.pageSize && ["from", "search_after", "collapse"].allSatisfy { request.body[$0] == nil }
        var body = request.body.setting("size", to: Value(scrolls ? Self.pageSize : min(limit, 1 << 30)))
            .setting("track_total_hits", to: .bool(true))
        // Sorting by score would rank all documents again for each page.
        if limit == .max, scrolls, body["sort"] == nil { body = body.setting("sort", to: .list([.text("_doc")])) }
        defer { ExitCleanup.run() }
        var (count, total, scroll, lastHit) = (Int64(0), Int64?.none, String?.none, Value?.none)
        try http.pagingToAnnouncedEnd {
            let reply =
                try scroll.map(nextPage)
                ?? http.json("POST", request.path, query: [("scroll", scrolls ? Self.keepAlive : nil)], body: body)
            if let id = reply["_scroll_id"]?.text {
                scroll = id
                ExitCleanup.set { release(id) }
            }
            let page = try hits(in: reply)
            guard page.last?["_id"] == nil || page.last != lastHit else { throw http.unexpected("the same page twice") }
            (total, lastHit) = (total ?? Self.total(in: reply), page.last)
            for hit in page where count < limit {
                try receive(hit)
                count += 1
            }
            guard scrolls, count < limit else { return nil }
            guard page.isEmpty || scroll == nil else { return total.map { max(0, $0 - count) } ?? .max }
            if let total, count < total { throw incomplete("it ended after \(count) of \(total) hits") }
            return nil
        }
        return total
    }

    private func nextPage(of scroll: String) throws -> Value {
        let body: Value = ["scroll": .text(Self.keepAlive), "scroll_id": .text(scroll)]
        let response = try http.send("POST", "/_search/scroll", body: body)
        guard response.status != 404 else { throw incomplete("the scroll expired, or the index was deleted") }
        return try http.json(of: response)
    }

    /// If this fails, the server drops the scroll after `keepAlive`.
    private func release(_ scroll: String) {
        let body: Value = ["scroll_id": .list([.text(scroll)])]
        guard var request = try? http.request("DELETE", "/_search/scroll", body: body) else { return }
        request.limits.total = min(http.address.timeout, .seconds(5))
        _ = try? http.send(request)
    }

    /// The server answers with status 200 even if shards failed.
    private func hits(in reply: Value) throws -> [Value] {
        guard let hits = reply["hits"]?["hits"]?.list else { throw http.unexpected() }
        if reply["timed_out"] == .bool(true) { throw incomplete("the search timed out") }
        if let failed = reply["_shards"]?["failed"]?.integer, failed > 0 {
            let reason = reply["_shards"]?["failures"]?.list?.first?["reason"]?["reason"]?.text ?? "no reason given"
            throw incomplete("\(failed) of its shards failed (\(reason.prefix(300)))")
        }
        return hits
    }

    private static func total(in reply: Value) -> Int64? {
        let total = reply["hits"]?["total"]
        guard total?["relation"]?.text != "gte", let count = (total?["value"] ?? total)?.integer else { return nil }
        return count >= 0 ? count : nil
    }

    private func incomplete(_ reason: String) -> HopsError {
        HopsError(
            .failed, "\(http.address.subject) sent an incomplete result: \(reason)",
            hint: "check `hops search indices`, and try again")
    }
}
