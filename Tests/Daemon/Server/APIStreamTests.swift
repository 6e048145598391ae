// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Synchronization
import TestSupport
import Testing

@testable import HTTPAPI
@testable import Logs
@testable import Routes
@testable import SimulatedEffects

extension RawConnection {
    /// Reads chunks until they contain `word` or the body ends.
    fileprivate func text(until word: String) throws -> String {
        var text = ""
        while !text.contains(word), let chunk = try chunk() { text += String(decoding: chunk, as: UTF8.self) }
        return text
    }
}

@Suite struct APIStreamTests {
    private let follow = "GET /v1/apps/web/logs?follow=true HTTP/1.1\r\nHost: h\r\n\r\n"

    private static func line(_ text: String) -> AppLogLine {
        AppLogLine(task: "t1", service: "web", at: .epoch, stream: .stdout, text: text)
    }

    /// Answers requests for the logs of an app from a source that the test controls.
    private func logs(from lines: @escaping @Sendable () -> LogLines) -> TestHandler {
        TestHandler(.get, "/v1/apps/web/logs") { request, _ in
            var reply = APIReply(.ok)
            reply.body = .stream(LogStream(lines: lines(), follow: try request.flag("follow")))
            return reply
        }
    }

    private func texts(_ body: String) throws -> [String] {
        try body.split(separator: "\n").map { try JSON.decode(AppLogLine.self, from: Data($0.utf8)).text }
    }

    @Test func `logs come as one JSON line each and end with the logs`() async throws {
        try await withServer { server async throws in
            try await server.node.deployWebWithLines()
            let answer = try await server.request("GET", "/v1/apps/web/logs?tail=3")
            expectEqual(answer.status, 200)
            expectEqual(answer.headers["content-type"], "application/x-ndjson")
            try expectEqual(texts(answer.text), ["line 1", "line 2", "line 3"])
        }
    }

    @Test func `followed logs are filtered by service, task, tail and time`() async throws {
        try await withServer { server async throws in
            let services = [
                ServiceSpec(name: "web", image: "nginx", replicas: 2), ServiceSpec(name: "db", image: "redis"),
            ]
            let tasks = try await server.node.deploy("web", services)
            let task = try #require(tasks.first { $0.service == "web" }).id
            func write(_ text: String) {
                for one in tasks {
                    server.node.runtime.write(one.id == task ? text : "other \(one.service)", by: one.id)
                }
            }
            for number in 1...7 { write("line \(number)") }
            let path = "/v1/apps/web/logs"
            try expectEqual(texts(try await server.request("GET", "\(path)?service=db&tail=1").text), ["other db"])
            #expect(try await server.request("GET", "\(path)?since=2999-01-01T00:00:00Z").text.isEmpty)

            let socket = server.socket
            let query = "follow=true&tail=5&service=web&task=\(task.raw)&since=2020-03-01T00:00:00Z"
            let connection = try await onThread { try RawConnection(socket) }
            try connection.send("GET \(path)?\(query) HTTP/1.1\r\nHost: h\r\n\r\n")
            try await expectEqual(onThread { try connection.head() }.status, 200)
            func read(through last: String) async throws -> [String] {
                try texts(try await onThread { try connection.text(until: last) })
            }
            try await expectEqual(read(through: "line 7"), (3...7).map { "line \($0)" })
            write("now")
            try await expectEqual(read(through: "now"), ["now"])
            connection.hangUp()
        }
    }

    @Test(arguments: [true, false])
    func `a line arrives immediately, and the source ends when the client leaves`(follows: Bool) async throws {
        let ended = Mutex(false)
        let (lines, source) = AsyncThrowingStream.makeStream(of: [AppLogLine].self, throwing: (any Error).self)
        source.onTermination = { _ in ended.withLock { $0 = true } }
        try await withServer(handler: logs { lines }) { server async throws in
            let socket = server.socket
            let connection = try await onThread {
                let connection = try RawConnection(socket)
                try connection.send("GET /v1/apps/web/logs?follow=\(follows) HTTP/1.1\r\nHost: h\r\n\r\n")
                _ = try connection.head()
                return connection
            }
            for number in 1...3 {
                source.yield([Self.line("now \(number)")])
                let chunk = try await onThread { try connection.chunk() }
                expectEqual(chunk.map { String(decoding: $0, as: UTF8.self) }?.contains("now \(number)"), true)
            }
            #expect(!ended.withLock { $0 })
            connection.hangUp()
            // Nothing is written meanwhile: the server has to notice by itself.
            #expect(await eventually { ended.withLock { $0 } })
        }
    }

    @Test func `a quiet log says that it goes on, where readers pass over that`() async throws {
        var limits = RequestLimits()
        limits.stall = .milliseconds(200)
        try await withServer(limits: limits) { server async throws in
            let task = try await server.node.deployWeb()
            let socket = server.socket
            let connection = try await onThread {
                let connection = try RawConnection(socket)
                try connection.send("GET /api/realtime/logs?grep=arrived HTTP/1.1\r\nHost: h\r\n\r\n")
                _ = try connection.head()
                return connection
            }
            for _ in 0..<3 { #expect(try await onThread { try connection.chunk() } == Data(":\n\n".utf8)) }
            server.node.runtime.write("arrived", by: task)
            let rest = try await onThread { try connection.text(until: "arrived") }
            expectEqual(rest.components(separatedBy: "data: ").count, 2, "\(rest)")
        }
        // All of it is lines of JSON.
        expectEqual(LogStream(lines: LogLines { $0.finish() }, follow: true).heartbeat, nil)
    }

    @Test func `a follower that takes nothing gives its place back`() async throws {
        let text = String(repeating: "x", count: 100_000)
        let endless = logs { AsyncThrowingStream(unfolding: { [Self.line(text)] }) }
        var limits = RequestLimits()
        (limits.stall, limits.streamsMax) = (.seconds(2), 1)
        try await withServer(limits: limits, handler: endless) { server async throws in
            let socket = server.socket, follow = follow
            @Sendable func beginning() throws -> (RawConnection, status: Int) {
                let connection = try RawConnection(socket, receiveBytes: 4096)
                try connection.send(follow)
                return (connection, try connection.head().status)
            }
            let (first, status) = try await onThread { try beginning() }
            expectEqual(status, 200)
            try await expectEqual(onThread { try beginning().status }, 429)
            #expect(await eventually { (try? await onThread { try beginning().status }) == 200 })
            first.hangUp()
        }
    }

    @Test func `lines of several apps are chosen by what the query says`() async throws {
        let selections = Noted<[LogSelection]>([])
        let noting = TestHandler(.get, "/v1/logs") { request, real in
            let selection = try request.logSelection()
            selections.update { $0.append(selection) }
            return try await real(request)
        }
        try await withServer(handler: noting) { server async throws in
            var tasks = try await server.node.deploy("web")
            for name in ["web", "single", "other"] { tasks += try await server.node.deploy(name, namespace: "blue") }
            let db = ServiceSpec(name: "db", image: "redis", replicas: 2)
            tasks += try await server.node.deploy("shop", [db], namespace: "blue")
            for task in tasks {
                for level in ["err", "info"] {
                    server.node.runtime.write(
                        "\(level) \(task.namespace)/\(task.app).\(task.replica ?? 0)", by: task.id)
                }
            }
            let single = try #require(tasks.first { $0.app == "single" }).id.raw
            let path = "/v1/logs?namespace=blue&target=web,shop/db.2&task=\(single)&tail=5&grep=err%7Cwarn"
            let answer = try await server.request("GET", path)
            try expectEqual(texts(answer.text).sorted(), ["err blue/shop.2", "err blue/single.1", "err blue/web.1"])

            try await expectEqual(server.request("GET", path + "&until=2026-03-01T00:00:00Z&previous=true").status, 200)
            var wanted = LogSelection(
                namespace: "blue",
                targets: [.init(app: "web"), .init(app: "shop", service: "db", replica: 2), .init(task: single)])
            (wanted.isPrevious, wanted.tail) = (true, 5)
            (wanted.until, wanted.pattern) = (Timestamp("2026-03-01T00:00:00Z"), try LinePattern("err|warn"))
            expectEqual(selections.value.last, wanted)
        }
    }

    @Test(arguments: [false, true])
    func `a client that does not read stops the source`(follow: Bool) async throws {
        let produced = Mutex(0)
        let text = String(repeating: "x", count: 10_000)
        let handler = logs {
            AsyncThrowingStream(unfolding: {
                produced.withLock { $0 += 1 }
                return [Self.line(text)]
            })
        }
        try await withServer(handler: handler) { server async throws in
            let socket = server.socket
            let connection = try await onThread {
                let connection = try RawConnection(socket, receiveBytes: 4096)
                try connection.send("GET /v1/apps/web/logs?follow=\(follow) HTTP/1.1\r\nHost: h\r\n\r\n")
                _ = try connection.head()
                return connection
            }
            // It stands still when two looks a while apart see the same number.
            let last = Mutex(-1)
            let still = await eventually {
                let count = produced.withLock { $0 }
                try? await Task.sleep(for: .milliseconds(200))
                return produced.withLock { $0 } == count && count > 0
            }
            last.withLock { $0 = produced.withLock { $0 } }
            #expect(still)
            #expect(last.withLock { $0 } < 500, "lines made for a client that reads none")
            // And goes on when the client does.
            let start = last.withLock { $0 }
            _ = try await onThread { for _ in 0..<(start + 10) { _ = try connection.chunk() } }
            #expect(await eventually { produced.withLock { $0 } > start })
            connection.hangUp()
        }
    }

    @Test func `a source that fails cuts the body off`() async throws {
        struct Lost: Error {}
        let handler = logs {
            AsyncThrowingStream { continuation in
                continuation.yield([Self.line("last")])
                continuation.finish(throwing: Lost())
            }
        }
        try await withServer(handler: handler) { server async throws in
            await #expect(throws: RawConnection.Failure.self) {
                try await server.request("GET", "/v1/apps/web/logs")
            }
            let health = try await server.request("GET", "/health")
            expectEqual(health.status, 200)
        }
    }

    @Test(arguments: [false, true])
    func `a graceful stop waits for no open log stream`(readsNothing: Bool) async throws {
        let text = String(repeating: "x", count: 10_000)
        let (quiet, source) = AsyncThrowingStream.makeStream(of: [AppLogLine].self, throwing: (any Error).self)
        let handler = logs {
            readsNothing ? AsyncThrowingStream(unfolding: { [Self.line(text)] }) : quiet
        }
        // Other requests would have so long.
        var limits = RequestLimits()
        limits.drain = .seconds(120)
        let clock = ContinuousClock()
        let stopping = Mutex(clock.now)
        let held = Mutex<RawConnection?>(nil)
        try await withServer(limits: limits, handler: handler) { server async throws in
            let socket = server.socket, follow = follow
            let connection = try await onThread {
                let connection = try RawConnection(socket, receiveBytes: 4096)
                try connection.send(follow)
                _ = try connection.head()
                return connection
            }
            held.withLock { $0 = connection }
            stopping.withLock { $0 = clock.now }
        }
        #expect(clock.now - stopping.withLock { $0 } < .seconds(60))
        if !readsNothing {
            // It was ended, not cut off.
            let connection = try #require(held.withLock { $0 })
            try await expectEqual(onThread { try connection.chunk() }, nil)
        }
        source.finish()
    }

    @Test func `a request under way is answered during a graceful stop`() async throws {
        let (entered, enter) = AsyncStream.makeStream(of: Void.self)
        let (released, release) = AsyncStream.makeStream(of: Void.self)
        let handler = TestHandler(.get, "/v1/status") { request, real in
            enter.finish()
            for await _ in released {}
            return try await real(request)
        }
        try await withServer(handler: handler) { server async throws in
            async let answer = server.request("GET", "/v1/status")
            for await _ in entered {}
            await server.stop()
            release.finish()
            let status = try await answer.status
            expectEqual(status, 200)
        }
    }

    @Test func `a request that does not end is refused some time after the stop began`() async throws {
        var limits = RequestLimits()
        limits.drain = .milliseconds(100)
        let (entered, enter) = AsyncStream.makeStream(of: Void.self)
        let handler = TestHandler(.get, "/v1/status") { request, real in
            enter.finish()
            try await Task.sleep(for: .seconds(60))
            return try await real(request)
        }
        try await withServer(limits: limits, handler: handler) { server async throws in
            async let answer = server.request("GET", "/v1/status")
            for await _ in entered {}
            await server.stop()
            let problem = try await answer.problem
            expectEqual(problem?.code, .runtimeUnavailable)
        }
    }
}
