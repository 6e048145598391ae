// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

/// A client of Prometheus's query API.
struct Prometheus {
    private let http: ServiceHTTP

    init(_ address: ServiceAddress) throws { http = try ServiceHTTP(address) }

    /// Passes on each series as it arrives.
    /// - Parameter window: nil for the current values.
    func query(_ expression: String, over window: Window?, each receive: (Series) throws -> Void) throws {
        let range: ServiceHTTP.Query =
            window.map { [("start", "\($0.start)"), ("end", "\($0.end)"), ("step", "\($0.step)")] } ?? []
        var splitter = ResultSplitter()
        let path = window == nil ? "/api/v1/query" : "/api/v1/query_range"
        try http.stream(path, query: [("query", expression)] + range) { chunk in
            if splitter.envelope.isEmpty, ServiceHTTP.isHTML(chunk) { throw http.unexpected("an HTML page") }
            try splitter.feed(chunk) { try receive(series(parse($0))) }
            guard splitter.bufferedBytes <= http.bodyBytesMax else { throw http.unexpected("an oversized series") }
        }
        let reply = try parse(splitter.envelope)
        guard reply["status"] == .text("success"), let data = reply["data"] else { throw http.unexpected() }
        for warning in reply["warnings"]?.list ?? [] { Output.warn("Prometheus: \(warning.plainText)") }
        guard data["resultType"] != .text("string") else {
            throw HopsError(.invalid, "the query's result is a string, not a number")
        }
        if data["resultType"] == .text("scalar") {
            try receive(series(["value": data["result"] ?? .null]))
        }
    }

    private func parse(_ bytes: [UInt8]) throws -> Value {
        guard let value = try? Value(json: bytes) else { throw http.unexpected("a reply that is not JSON") }
        return value
    }

    private func series(_ item: Value) throws -> Series {
        let points = try (item["values"]?.list ?? [item["value"] ?? .null]).map { point in
            guard let time = point.list?.first?.double, let value = point.list?.last?.double else {
                throw http.unexpected("a series without numbers")
            }
            return (time: time, value: value)
        }
        let labels = (item["metric"]?.members ?? []).map { ($0.name, $0.value.plainText) }
        return Series(labels: Dictionary(labels) { $1 }, points: points)
    }
}

/// Cuts the elements out of `{"data": {"result": [...]}}`, so that a large result is never in memory as a whole.
private struct ResultSplitter {
    /// The reply without those elements.
    private(set) var envelope: [UInt8] = []
    private var element: [UInt8] = []
    private var depth = 0
    private var (isInText, isEscaped, isAfterElement) = (false, false, false)

    var bufferedBytes: Int { envelope.count + element.count }

    mutating func feed(_ chunk: [UInt8], each receive: ([UInt8]) throws -> Void) throws {
        for byte in chunk {
            let wasInElement = depth > 3
            if isInText {
                (isInText, isEscaped) = (isEscaped || byte != 34, !isEscaped && byte == 92)
            } else if byte == 34 {
                isInText = true
            } else if byte == 123 || byte == 91 {
                depth += 1
            } else if byte == 125 || byte == 93 {
                depth -= 1
            }
            if wasInElement || depth > 3 {
                element.append(byte)
                guard depth == 3 else { continue }
                try receive(element)
                element.removeAll(keepingCapacity: true)
                isAfterElement = true
            } else if !isAfterElement || depth < 3 {
                envelope.append(byte)
                isAfterElement = false
            }
        }
    }
}
