// SPDX-License-Identifier: Apache-2.0
import APIModel
import ContainerRuntime
import Expectations
import Foundation
import HTTPClient
import Logging
import Model
import Store
import Synchronization
import TestSupport
import Testing

@testable import DaemonSupport
@testable import Logs
@testable import TaskLogs

/// Lines on their way from files to a target that breaks, refuses and comes back.
@Suite struct LogShipmentTests {
    /// One node's shipment to one target, with the logs of its tasks in files.
    private final class World: Sendable {
        let directory: TemporaryDirectory
        let progress = LogProgress()
        let traces = TraceQueue()
        let target: Mutex<LogTargetRow?>
        let tasks = Mutex<[LoggedTask]>([])
        private let http = HTTPClient()

        init(_ directory: TemporaryDirectory, _ url: String, isForTraces: Bool = false) throws {
            self.directory = directory
            // As it is sealed in a state.
            target = Mutex(
                LogTargetRow(
                    name: "t", kind: try LogTargetAddress(Secret(url)).kind, host: "localhost", sealed: url,
                    createdAt: Timestamp(milliseconds: 0), isForTraces: isForTraces))
        }

        func write(_ texts: [String], of task: String = "one", app: String = "web") throws {
            tasks.withLock { tasks in
                guard !tasks.contains(where: { $0.id.raw == task }) else { return }
                tasks.append(
                    LoggedTask(
                        id: TaskID(task), app: ObjectKey(namespace: "default", name: app), service: app, replica: 1))
            }
            _ = try directory.subdirectory("logs/\(task)")
            let path = directory.file("logs/\(task)/0.log")
            if !FileManager.default.fileExists(atPath: path) { try Data().write(to: URL(fileURLWithPath: path)) }
            let file = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
            try file.seekToEnd()
            let lines = texts.map { "2026-03-01T12:30:05.250000000Z stdout F \($0)\n" }.joined()
            try file.write(contentsOf: Data(lines.utf8))
            try file.close()
        }

        var now: LogTargetProgress {
            progress.all(now: Timestamp(milliseconds: 1_772_368_206_250))["t"] ?? .init(node: "")
        }

        /// Runs a shipment while `body` does.
        func run<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
            let store = TaskLogStore(directory: directory.file("logs"))
            let means = LogShipment.Means(
                look: { [self] in
                    guard let target = target.withLock({ $0 }) else { return nil }
                    return LogShipment.Picture(target: target, node: "a", tasks: tasks.withLock { $0 })
                },
                client: { [http] in
                    try LogTargetClient(
                        LogTargetSettings(url: Secret($0.sealed), headers: [Secret("X-Scope-OrgID: team")]), http: http,
                        limit: .seconds(2))
                },
                pages: { store.pages(of: $0, after: $1, since: $2) }, traces: traces, progress: progress,
                file: directory.file("t.json"), log: Logger(label: "t") { _ in SwiftLogNoOpLogHandler() },
                pace: .milliseconds(10))
            return try await withThrowingTaskGroup(of: Value?.self) { group in
                group.addTask {
                    var shipment = LogShipment(name: "t", means: means)
                    await shipment.run()
                    return nil
                }
                group.addTask { try await body() }
                while let value = try await group.next() {
                    guard let value else { continue }
                    group.cancelAll()
                    try await group.waitForAll()
                    return value
                }
                throw TestFailure("the shipment ended by itself")
            }
        }
    }

    /// The texts of syslog messages, each with its length before it.
    private static func frames(_ bytes: inout [UInt8]) -> [String] {
        var texts: [String] = []
        while let space = bytes.firstIndex(of: UInt8(ascii: " ")),
            let count = Int(String(decoding: bytes[..<space], as: UTF8.self)), bytes.count > space + count
        {
            texts.append(String(decoding: bytes[(space + 1)...(space + count)], as: UTF8.self))
            bytes.removeFirst(space + 1 + count)
        }
        return texts
    }

    private final class Heard: Sendable {
        let messages = Mutex<[String]>([])
        var texts: [String] {
            messages.withLock { $0 }.compactMap { $0.split(separator: "] ", maxSplits: 1).last.map(String.init) }
        }
        func syslog() -> LoopbackServer.Answer {
            { bytes, _ in
                let new = LogShipmentTests.frames(&bytes)
                self.messages.withLock { $0 += new }
                return []
            }
        }
    }

    @Test func `lines come once and in order over restarts of the daemon and of the target`() async throws {
        try await withTemporaryDirectory("ship") { directory in
            let heard = Heard()
            let first = try await LoopbackServer.start(answer: heard.syslog())
            let port = first.port
            let world = try World(directory, "syslog://127.0.0.1:\(port)")
            try world.write(["1", "2"])
            try await world.run { try await eventually("the first lines") { world.now.sentLines == 2 } }
            // What is sent is heard a moment later.
            try await eventually("they are heard") { heard.texts == ["1", "2"] }
            expectEqual(
                heard.messages.withLock { $0.first },
                #"<30>1 2026-03-01T12:30:05.250Z a web one - "#
                    + #"[hivemind@32473 namespace="default" service="web" replica="1" stream="stdout"] 1"#)

            try world.write(["3"])
            try await world.run {
                try await eventually("the next one") { world.now.sentLines == 3 }
                // The connection that is open lives on: the next one finds nobody.
                try await first.stop()
                try world.write(["4"])
                try await eventually("one more") { world.now.sentLines == 4 }
            }
            try world.write((5...2_000).map { "\($0)" })
            let second = try await world.run {
                try await eventually("it is away") { world.now.error != nil }
                expectEqual(world.now.lagMilliseconds, 1_000)
                let second = try await LoopbackServer.start(port: port, answer: heard.syslog())
                try await eventually("all lines") { world.now.sentLines >= 2_000 }
                try await eventually("nothing waits") { world.now.error == nil && world.now.lagMilliseconds == 0 }
                return second
            }
            try await eventually("the last one is heard") { heard.texts.last == "2000" }
            expectEqual(heard.texts, (1...2_000).map { "\($0)" })
            expectEqual(world.now.sentLines, 2_000)
            try await second.stop()
        }
    }

    @Test func `a target that is removed takes what is remembered of it along`() async throws {
        try await withTemporaryDirectory("ship") { directory in
            let heard = Heard()
            let server = try await LoopbackServer.start(answer: heard.syslog())
            let world = try World(directory, "syslog://127.0.0.1:\(server.port)")
            try world.write(["1"])
            try await world.run {
                try await eventually("a line") { world.now.sentLines == 1 }
                try await eventually("it is noted") { FileManager.default.fileExists(atPath: directory.file("t.json")) }
                world.target.withLock { $0 = nil }
                try await eventually("it is forgotten") {
                    !FileManager.default.fileExists(atPath: directory.file("t.json"))
                }
            }
            try await server.stop()
        }
    }

    /// What a server of HTTP was sent, unpacked.
    private final class Posted: Sendable {
        let requests = Mutex<[LoopbackServer.Request]>([])
        private let answers: Mutex<[String]>
        private let last: String

        /// - Parameter answers: one after the other, then always `last`.
        init(_ answers: [String], last: String) {
            self.answers = Mutex(answers.reversed())
            self.last = last
        }

        func answer() -> LoopbackServer.Answer {
            { bytes, _ in
                var steps: [LoopbackServer.Step] = []
                while let request = LoopbackServer.request(&bytes) {
                    self.requests.withLock { $0.append(request) }
                    steps.append(.say(self.answers.withLock { $0.popLast() } ?? self.last))
                }
                return steps
            }
        }

        func json(_ number: Int, _ directory: TemporaryDirectory) async throws -> JSONValue {
            let request = requests.withLock { $0[number] }
            expectEqual(request.header("Content-Encoding"), "gzip")
            expectEqual(request.header("Content-Type"), "application/json")
            let file = directory.file("body-\(number).gz")
            try Data(request.body).write(to: URL(fileURLWithPath: file))
            return try JSONValue(parsing: try await Shell.run(["gzip", "-dc", file]).checked().stdout)
        }
    }

    private static func reply(_ status: String, _ body: String = "", _ more: String = "") -> String {
        "HTTP/1.1 \(status)\r\nContent-Length: \(body.utf8.count)\r\n\(more)\r\n\(body)"
    }

    @Test func `Loki gets streams with few labels, again after 429 and 500, and never after 400`() async throws {
        try await withTemporaryDirectory("ship") { directory in
            let posted = Posted(
                [
                    Self.reply("429 Too Many", "slowly", "Retry-After: 0\r\n"), Self.reply("500 Oops"),
                    Self.reply("204 No Content"), Self.reply("400 Bad Request", "entry too far behind"),
                ], last: Self.reply("204 No Content"))
            let server = try await LoopbackServer.start(answer: posted.answer())
            let world = try World(directory, "loki+http://me:pass@127.0.0.1:\(server.port)/gateway/")
            try world.write(["a \"b\"", "a \"b\""])
            try await world.run {
                try await eventually("they are taken") { world.now.sentLines == 2 }
                expectEqual(world.now.error, nil)
                try world.write(["refused"])
                try await eventually("it is refused") { world.now.refusedLines == 1 }
                expectEqual(world.now.error?.contains("entry too far behind"), true)
                try world.write(["good"])
                try await eventually("others go on") { world.now.sentLines == 3 }
            }
            let requests = posted.requests.withLock { $0 }
            #expect(requests.count == 5 && requests[0].body == requests[2].body)
            expectEqual(requests[0].head[0], "POST /gateway/loki/api/v1/push HTTP/1.1")
            expectEqual(requests[0].header("Authorization"), "Basic \(Data("me:pass".utf8).base64EncodedString())")
            expectEqual(requests[0].header("X-Scope-OrgID"), "team")
            let stream = try await posted.json(0, directory)["streams"].array[0]
            let labels = ["namespace", "app", "service", "node", "stream", "replica"]
            expectEqual(labels.map { stream["stream"][$0].string }, ["default", "web", "web", "a", "stdout", "1"])
            expectEqual(stream["stream"].keys, labels.sorted())
            let values = stream["values"].array.map { $0.array.compactMap(\.string) }
            expectEqual(values.map { $0.last }, ["a \"b\"", "a \"b\""])
            // Loki takes two of the same time and text for one.
            #expect(
                values[0][0] != values[1][0]
                    && values.allSatisfy { $0[0].hasPrefix("1772368205250") && $0[0].count == 19 })
            try await server.stop()
        }
    }

    @Test func `OpenTelemetry gets its own words, and what it rejects is counted`() async throws {
        try await withTemporaryDirectory("ship") { directory in
            let posted = Posted(
                [
                    Self.reply("503 Later"),
                    Self.reply("200 OK", #"{"partialSuccess":{"rejectedLogRecords":"1","errorMessage":"too old"}}"#),
                ], last: Self.reply("200 OK", "{}"))
            let server = try await LoopbackServer.start(answer: posted.answer())
            let world = try World(directory, "otlp+http://127.0.0.1:\(server.port)")
            try world.write(["ü", "b"])
            try await world.run { try await eventually("they are taken") { world.now.sentLines == 1 } }
            expectEqual(world.now.refusedLines, 1)
            expectEqual(world.now.error, "too old")
            let all = try await posted.json(1, directory)["resourceLogs"].array[0]
            let attributes = all["resource"]["attributes"].array
            func attribute(_ name: String) -> String? {
                attributes.first { $0["key"].string == name }?["value"]["stringValue"].string
            }
            expectEqual(attribute("service.name"), "web")
            expectEqual(attribute("service.namespace"), "default")
            expectEqual(attribute("service.instance.id"), "one")
            expectEqual(attribute("host.name"), "a")
            let record = all["scopeLogs"].array[0]["logRecords"].array[0]
            expectEqual(record["body"]["stringValue"].string, "ü")
            expectEqual(record["timeUnixNano"].string?.hasPrefix("1772368205250"), true)
            expectEqual(posted.requests.withLock { $0[0].head[0] }, "POST /v1/logs HTTP/1.1")
            try await server.stop()
        }
    }

    @Test func `a target for traces gets changes, faults and what its clients record, as spans`() async throws {
        try await withTemporaryDirectory("ship") { directory in
            let posted = Posted([], last: Self.reply("200 OK", "{}"))
            let server = try await LoopbackServer.start(answer: posted.answer())
            let world = try World(directory, "otlp+http://127.0.0.1:\(server.port)/v1/logs", isForTraces: true)
            let client = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
            func answer(_ method: String, _ status: Int, _ parent: String? = nil) {
                world.traces.answered(method, "/v1/apps/{name}", status: status, microseconds: 1_500, parent: parent)
            }
            answer("PUT", 200)
            #expect(world.traces.spans(from: 0, max: 9).spans.isEmpty, "nobody wants them")
            world.traces.want(true)
            answer("PUT", 200)
            answer("GET", 500)
            answer("GET", 200, client)
            try await world.run { try await eventually("they are taken") { world.now.sentLines == 3 } }
            expectEqual(posted.requests.withLock { $0[0].head[0] }, "POST /v1/traces HTTP/1.1")
            let spans = try await posted.json(0, directory)["resourceSpans"][0]["scopeSpans"][0]["spans"].array
            expectEqual(spans.map { $0["name"].string }, ["PUT", "GET", "GET"].map { "\($0) /v1/apps/{name}" })
            #expect(spans[0]["traceId"].string?.count == 32 && spans[0]["spanId"].string?.count == 16)
            #expect(spans[0]["parentSpanId"].isNull && spans[1]["status"]["code"].int == 2)
            expectEqual(spans[2]["parentSpanId"].string, "b7ad6b7169203331")
            expectEqual(spans[2]["traceId"].string, "0af7651916cd43dd8448eb211c80319c")
            let times = ["startTimeUnixNano", "endTimeUnixNano"].compactMap {
                spans[0][$0].string.flatMap { Int64($0) }
            }
            #expect(times.count == 2 && times[1] - times[0] == 1_500_000)
            for wrong in [
                nil, "", "00-0-1-01",
                client.replacing("0af7651916cd43dd8448eb211c80319c", with: String(repeating: "0", count: 32)),
            ] {
                expectEqual(TraceParent(wrong), nil)
            }
            for _ in 0..<5_000 { answer("PUT", 200) }
            let late = world.traces.spans(from: 3, max: 10_000)
            #expect(
                late.spans.count <= TraceQueue.spansMax && late.lost + late.spans.count == 5_000 && late.next == 5_003)
            try await server.stop()
        }
    }

    @Test(.enabled(if: TestAuthority.isAvailable, "needs openssl"))
    func `syslog goes over TLS to whom an authority vouches for, and to nobody else`() async throws {
        try await withTemporaryDirectory("ship") { directory in
            let (tls, roots) = try await LoopbackServer.certificate(in: directory)
            let heard = Heard()
            let server = try await LoopbackServer.start(tls: tls, isSecure: true, answer: heard.syslog())
            let settings = LogTargetSettings(url: Secret("syslog+tls://localhost:\(server.port)"), headers: [])
            var batch = LogBatch()
            batch.add(
                [
                    TaskLogLine(
                        at: Timestamp(milliseconds: 0), stream: .stderr, text: String(repeating: "ü", count: 200_000))
                ],
                first: 0,
                of: LineSource(
                    node: "a", task: "t", app: ObjectKey(namespace: "default", name: "web"), service: "web",
                    replica: nil))
            let client = try LogTargetClient(settings, http: HTTPClient(), roots: roots)
            try await expectEqual(client.send(batch), nil)
            try await eventually("it comes") { heard.texts.first?.hasSuffix("ü… (195200 more bytes)") == true }
            expectEqual(heard.messages.withLock { $0.first }?.hasPrefix("<27>1 1970"), true)
            let away = await #expect(throws: LogTargetClient.Away.self) {
                try await LogTargetClient(settings, http: HTTPClient()).send(batch)
            }
            expectEqual(away?.why.contains("cannot connect securely"), true)
            try await server.stop()
        }
    }

    @Test func `an address says what is spoken there, and none that is refused is repeated`() throws {
        func url(_ text: String) throws -> String? { try LogTargetAddress(Secret(text)).url?.text }
        try expectEqual(url("loki+https://logs.example.com"), "https://logs.example.com:443/loki/api/v1/push")
        try expectEqual(url("otlp+https://a:b@c/otlp/v1/logs"), "https://a:b@c:443/otlp/v1/logs")
        try expectEqual(LogTargetAddress(Secret("syslog+tls://[::1]")).port, 6514)
        for text in [
            "", "pass", "http://a", "syslog://", "syslog://a/b", "syslog://pass@a", "loki+http://a?x=pass",
            "loki+http://a:0",
        ] {
            let problem = #expect(throws: Problem.self, "\(text)") { try LogTargetAddress(Secret(text)) }
            #expect(problem?.detail.contains("pass") != true && problem?.hint?.contains("pass") != true)
        }
        let request = LogTargetRequest(url: Secret("loki+http://a"), headers: [Secret("A: b"), Secret("no header")])
        #expect(throws: Problem.self) { try request.check() }
    }
}
