// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import TestSupport
import Testing

@testable import WebRouting

@Suite struct RequestLogTests {
    private static func record(
        _ url: String, route: String? = "shop.example.com", namespace: String? = "default", at time: Int64 = 0,
        fault: WebRequestFault? = nil
    ) throws -> RequestRecord {
        var request = WebRequest(
            endedAt: Timestamp(milliseconds: 1_772_368_205_000 + time), milliseconds: 12, client: "203.0.113.9",
            method: "GET", url: url, status: 200)
        (request.sentBytes, request.receivedBytes, request.fault) = (5_123, 812, fault)
        request.route = try route.map { text throws(Problem) in try WebAddress(text) }
        return RequestRecord(
            request, namespace: namespace,
            answerer: namespace.map { space in
                RequestRecord.Answerer(
                    app: ObjectKey(namespace: space, name: "shop"), service: "web", replica: 2, task: "kabc")
            })
    }

    @Test func `a record is read as it was written`() throws {
        for record in [
            try Self.record("shop.example.com/cart"), try Self.record("x.example", route: nil, namespace: nil),
            try Self.record("a.example.com/b", route: "*.example.com/b", fault: .appLeft),
        ] { expectEqual(RequestRecord(record.text, endedAt: record.request.endedAt), record, "\(record.text)") }
        let line = try Self.record("shop.example.com/cart").line(node: "a")
        expectEqual(line.text, "203.0.113.9 - GET shop.example.com/cart 200 12ms 5123B shop/web.2")
        expectEqual(line.name, "shop/web.2")
        expectEqual(line.request?.node, "a")
        expectEqual(line.request?.route, "shop.example.com")
        var json: [UInt8] = []
        line.append(to: &json)
        expectEqual(String(decoding: json, as: UTF8.self), String(decoding: try JSON.encode(line), as: UTF8.self))
        expectEqual(RequestRecord("nothing of ours", endedAt: line.at), nil)
        let text = try Self.record("shop.example.com/cart").text
        for damaged in [".", "/", "/.2"] {
            expectEqual(RequestRecord(text.replacing("shop/web.2", with: damaged), endedAt: line.at), nil, "\(damaged)")
        }
    }

    @Test func `the recent requests of a deleted route are dropped`() throws {
        let kept: WebAddress = try WebAddress("kept.example.com")
        let deleted: WebAddress = try WebAddress("deleted.example.com")
        let records: [RequestRecord] = [
            try Self.record("kept.example.com/", route: "kept.example.com", fault: .unreachable),
            try Self.record("deleted.example.com/", route: "deleted.example.com", fault: .unreachable),
        ]
        let recent: RecentRequests = RecentRequests()
        recent.add(records, versions: [kept: 1, deleted: 1])
        expectEqual(recent.records(of: deleted, version: 1).count, 1)
        recent.keep(only: [kept])
        expectEqual(recent.records(of: kept, version: 1).count, 1)
        #expect(recent.records(of: deleted, version: 1).isEmpty)
    }

    @Test func `requests are chosen by namespace, by route, and by what was asked`() async throws {
        let directory = try TemporaryDirectory("requests")
        defer { directory.remove() }
        let log = RequestLog(dataDirectory: directory.path)
        let urls: [(String, String?, String?)] = [
            ("shop.example.com/", "shop.example.com", "default"),
            ("shop.example.com/api/x", "shop.example.com", "default"),
            ("shop.example.com/apis", "shop.example.com", "default"),
            ("shopXexample.com/", "shopxexample.com", "default"),
            ("a.example.com/", "*.example.com", "blue"), ("nobody.example/", nil, nil),
        ]
        for (index, (url, route, space)) in urls.enumerated() {
            try log.append([try Self.record(url, route: route, namespace: space, at: Int64(index))])
        }
        func found(
            _ address: String?, in namespace: String? = nil, grep: String? = nil, tail: Int? = nil
        ) async throws -> [String] {
            var query = TaskLogQuery(task: "", tail: tail)
            query.scope = try RequestRecord.scope(
                namespace: namespace, try address.map { text throws(Problem) in try WebAddress(text) })
            query.pattern = try grep.map { text throws(LinePattern.Flaw) in try LinePattern(text) }
            var lines: [String] = []
            for try await batch in log.lines(query) {
                lines += batch.lines.compactMap { RequestRecord($0.text, endedAt: $0.at)?.request.url }
            }
            return lines
        }
        try await expectEqual(found(nil), urls.map(\.0))
        try await expectEqual(found("shop.example.com"), urls.prefix(3).map(\.0))
        try await expectEqual(found("shop.example.com/api"), ["shop.example.com/api/x"])
        try await expectEqual(found("*.example.com"), ["a.example.com/"])
        try await expectEqual(found("a.example.com"), ["a.example.com/"])
        try await expectEqual(found(nil, in: "blue"), ["a.example.com/"])
        #expect(try await found("a.example.com", in: "default").isEmpty)
        try await expectEqual(found("shop.example.com", tail: 1), ["shop.example.com/apis"])
        #expect(try await found(nil, grep: "^203.*GET shop.*/api ").isEmpty)
        try await expectEqual(found(nil, grep: "GET shop.*/apis 200 "), ["shop.example.com/apis"])
        #expect(try await found(nil, grep: "default").isEmpty, "what is not shown is not searched")
    }

    @Test func `its files have a bound, and the newest requests stay`() async throws {
        let directory = try TemporaryDirectory("requests")
        defer { directory.remove() }
        let log = RequestLog(dataDirectory: directory.path)
        let path = "/" + String(repeating: "x", count: 3_000)
        let count = 500
        for batch in 0..<Int64(RequestLog.filesMax + 2) * 6 {
            try log.append(
                try (0..<count).map { try Self.record("shop.example.com\(path)", at: batch * 1_000 + Int64($0)) })
        }
        let size = try await Shell.run(["du", "-sb", directory.path]).checked().stdout
        let bytes = Int(size.prefix { $0.isNumber }) ?? 0
        #expect(bytes <= RequestLog.filesMax * RequestLog.fileBytesMax + 16_384)
        #expect(bytes > (RequestLog.filesMax - 2) * RequestLog.fileBytesMax)
        var last: Timestamp?
        for try await batch in log.lines(TaskLogQuery(task: "", tail: 1)) { last = batch.lines.last?.at ?? last }
        expectEqual(
            last, Timestamp(milliseconds: 1_772_368_205_000 + Int64((RequestLog.filesMax + 2) * 6 - 1) * 1_000 + 499))
    }
}
