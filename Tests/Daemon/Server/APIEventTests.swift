// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import HTTPTypes
import Model
import NIOCore
import Synchronization
import TestSupport
import Testing

import struct Store.PutApp
import struct Store.PutVolume

@testable import Backend
@testable import HTTPAPI
@testable import Routes
@testable import SimulatedEffects

/// One frame of an event stream, as a client reads it.
struct EventFrame: Sendable, Hashable {
    var id: String?
    var event: String?
    var data: String?
    var comment: String?
}

extension RawConnection {
    /// Opens the stream and reads its head.
    func openEvents(_ query: String = "", _ headers: String = "") throws -> Answer {
        try send("GET /v1/events\(query) HTTP/1.1\r\nHost: h\r\n\(headers)\r\n")
        return try head()
    }

    /// Frames of the next chunk; nil at the end of the body.
    func frames() throws -> [EventFrame]? {
        guard let chunk = try chunk() else { return nil }
        return String(decoding: chunk, as: UTF8.self).components(separatedBy: "\n\n").filter { !$0.isEmpty }.map {
            text in
            var frame = EventFrame()
            for line in text.split(separator: "\n") {
                let halves = line.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
                let value = halves[1].trimmingCharacters(in: .whitespaces)
                switch halves[0] {
                case "id": frame.id = value
                case "event": frame.event = value
                case "data": frame.data = value
                default: frame.comment = value
                }
            }
            return frame
        }
    }

    /// Frames with data until there are `count`.
    func events(_ count: Int) throws -> [EventFrame] {
        var found: [EventFrame] = []
        while found.count < count, let frames = try frames() { found += frames.filter { $0.data != nil } }
        return found
    }
}

@Suite struct APIEventTests {
    private func opened(
        _ server: TestServer, _ query: String = "", _ headers: String = "", receiveBytes: Int32? = nil
    ) async throws -> RawConnection {
        let socket = server.socket
        return try await onThread {
            let connection = try RawConnection(socket, receiveBytes: receiveBytes)
            let head = try connection.openEvents(query, headers)
            expectEqual(head.status, 200)
            expectEqual(head.headers["content-type"], "text/event-stream")
            return connection
        }
    }

    /// Writes so many entries concurrently.
    /// - Returns: their indexes, ascending.
    private func write(_ count: Int, _ entry: @escaping @Sendable (Int) async throws -> UInt64) async throws -> [UInt64]
    {
        var indexes: [UInt64] = []
        for start in stride(from: 0, to: count, by: 50) {
            try await withThrowingTaskGroup(of: UInt64.self) { group in
                for number in start..<min(count, start + 50) { group.addTask { try await entry(number) } }
                for try await index in group { indexes.append(index) }
            }
        }
        return indexes.sorted()
    }

    /// Far more bytes of events than a connection buffers.
    private func writeLargeEvents(to node: SimulatedNode) async throws -> [UInt64] {
        let data = String(repeating: "x", count: 5000)
        return try await write(1000) { try await node.putConfig("c\($0)", data) }
    }

    /// Writes one entry with several events: an app and its services, which have no replicas.
    @discardableResult
    private func putIdleApp(_ name: String, on node: SimulatedNode) async throws -> UInt64 {
        let services = ["a", "b"].map { ServiceSpec(name: "\(name)-\($0)", image: "nginx", replicas: 0) }
        return try await node.write(.putApp(PutApp(spec: AppSpec(key: ObjectKey(name: name), services: services))))
    }

    @Test func `an event comes with its index as id, its kind and the object as it is now`() async throws {
        try await withServer { server async throws in
            let before = try await server.node.putConfig("before")
            let connection = try await opened(server)
            let first = try await onThread { try connection.frames() }
            // Where a stream without a resume point begins.
            expectEqual(first, [EventFrame(id: "\(before)", event: nil, data: nil, comment: "bookmark \(before)")])
            let index = try await server.node.putConfig("a")
            let frame = try #require(try await onThread { try connection.events(1) }.first)
            expectEqual(frame.id, "\(index)")
            expectEqual(frame.event, "config")
            let event = try JSON.decode(EventView.self, from: Data((frame.data ?? "").utf8))
            expectEqual(event.name, "a")
            expectEqual(event.namespace, "default")
            expectEqual(event.index, index)
            expectEqual(event.sub, 0)
            expectEqual(event.object, .config(ConfigView(name: "a", namespace: "default", data: "now", version: index)))
            connection.hangUp()
        }
    }

    @Test func `a stream resumes after the index it is given`() async throws {
        try await withServer { server async throws in
            let ids = try await write(3) { try await server.node.putConfig("c\($0)") }.map { "\($0)" }
            let header = "Last-Event-ID: \(ids[0])\r\n"
            // The header wins over the query.
            for (query, headers) in [("?after=\(ids[0])", ""), ("", header), ("?after=\(ids[2])", header)] {
                let connection = try await opened(server, query, headers)
                try await expectEqual(
                    onThread { try connection.events(2) }.map(\.id), [ids[1], ids[2]], "\(query) \(headers)"
                )
                connection.hangUp()
            }
        }
    }

    @Test func `a stream cut in the middle of an entry resumes in its middle`() async throws {
        try await withServer { server async throws in
            let index = try await putIdleApp("shop", on: server.node)
            try await server.node.putConfig("d")
            let next = try #require(try await server.node.storedEvents(after: index).first).index
            let whole = try await opened(server, "?after=\(index - 1)")
            let ids = try await onThread { try whole.events(4) }.compactMap(\.id)
            expectEqual(ids.prefix(3), ["\(index).0", "\(index).1", "\(index)"])
            expectEqual(ids.dropFirst(3).first.flatMap { EventPosition($0) }?.index, next)
            let rest = try await opened(server, "", "Last-Event-ID: \(index).0\r\n")
            try await expectEqual(onThread { try rest.events(3) }.compactMap(\.id).prefix(3), ids.dropFirst().prefix(3))
            whole.hangUp()
            rest.hangUp()
        }
    }

    @Test func `pages whose limit falls in the middle of an entry lose and repeat nothing`() async throws {
        try await withServer { server async throws in
            // More than one page, in entries of three.
            let indexes = try await write(50) { try await putIdleApp("app\($0)", on: server.node) }
            let stored = try await server.node.storedEvents(after: indexes[0] - 1)
            try #require(stored.count > EventStream.pageEventsMax)
            let connection = try await opened(server, "?after=\(indexes[0] - 1)")
            let frames = try await onThread { try connection.events(stored.count) }.prefix(stored.count)
            let events = try frames.map { try JSON.decode(EventView.self, from: Data(($0.data ?? "").utf8)) }
            expectEqual(
                events.map { "\($0.index).\($0.sub) \($0.name)" }, stored.map { "\($0.index).\($0.sub) \($0.name)" })
            let ids = zip(frames, events).filter { indexes.contains($1.index) }.map { frame, _ in frame.id }
            expectEqual(ids, indexes.flatMap { ["\($0).0", "\($0).1", "\($0)"] })
            connection.hangUp()
        }
    }

    @Test func `only the kinds and the namespace asked for come, and the place moves on with a bookmark`() async throws
    {
        var limits = RequestLimits()
        limits.bookmark = .milliseconds(50)
        try await withServer(limits: limits) { server async throws in
            let config = try await server.node.putConfig("a")
            try await putIdleApp("web", on: server.node)
            try await server.node.putConfig("b", namespace: "other")
            let volume = try await server.node.write(.putVolume(PutVolume(volume: ObjectKey(name: "data"), node: nil)))
            let patched = try await server.request("PATCH", "/v1/nodes/n1", body: #"{"labels":{"zone":"eu"}}"#)
            try #require(patched.status == 200)
            let connection = try await opened(server, "?after=\(config - 1)&kind=config,volume,node&namespace=default")
            try await expectEqual(onThread { try connection.events(2) }.map(\.id), ["\(config)", "\(volume)"])
            let bookmark = try #require(try await onThread { try connection.frames() }?.first)
            let place = try #require(bookmark.id.flatMap { UInt64($0) })
            #expect(place > volume)
            expectEqual(bookmark, EventFrame(id: "\(place)", event: nil, data: nil, comment: "bookmark \(place)"))
            connection.hangUp()
        }
    }

    @Test func `where what was ends and news begins is marked, once`() async throws {
        try await withServer { server async throws in
            // More than one page.
            let indexes = try await write(150) { try await server.node.putConfig("c\($0)") }
            let connection = try await opened(server, "?after=\(indexes[0] - 1)")
            let frames = try await onThread {
                var frames: [EventFrame] = []
                while !frames.contains(where: { $0.event == "live" }), let some = try connection.frames() {
                    frames += some
                }
                return frames
            }
            expectEqual(frames.last, EventFrame(id: nil, event: "live", data: nil, comment: nil))
            expectEqual(frames.count { $0.data != nil }, 150)
            for name in ["a", "b"] {
                try await server.node.putConfig(name)
                try await expectEqual(onThread { try connection.frames() }?.map(\.event), ["config"])
            }
            connection.hangUp()
        }
    }

    @Test func `how far a job is comes when it changes, and the last word before its end`() async throws {
        var limits = RequestLimits()
        limits.progress = .milliseconds(20)
        try await withServer(limits: limits) { server async throws in
            let container = try await server.node.startJob("load").container
            let connection = try await opened(server, "?kind=job")
            func next(_ count: Int) async throws -> [String] {
                let frames = try await onThread { try connection.events(count) }
                return try frames.map { frame in
                    let event = try JSON.decode(EventView.self, from: Data((frame.data ?? "").utf8))
                    guard case .job(let job)? = event.object else { return "no job" }
                    return "\(frame.id == nil ? "-" : "id") \(frame.event ?? "-") \(event.type) \(job.progress ?? -1)"
                }
            }
            server.node.runtime.write("::progress 10 begun", by: container.task)
            try await expectEqual(next(1), ["- job job.progress 10"])
            server.node.runtime.write("::progress 42 half", by: container.task)
            try await expectEqual(next(1), ["- job job.progress 42"])
            server.node.runtime.write("::progress 100 done", by: container.task)
            server.node.runtime.end(container.id, code: 0)
            try await expectEqual(next(2), ["- job job.progress 100", "id job job.completed 100"])
            connection.hangUp()
        }
    }

    @Test func `too old an index is refused with the oldest and the present one`() async throws {
        try await withServer { server async throws in
            let indexes = try await write(3) { try await server.node.putConfig("c\($0)") }
            try server.node.compactEvents(through: indexes[1])
            let answer = try await server.request("GET", "/v1/events?after=\(indexes[0])")
            expectEqual(answer.status, 410)
            let problem = try #require(answer.problem)
            #expect(
                problem.code == .compacted && problem.oldestIndex == indexes[2] && problem.currentIndex == indexes[2])
            #expect(answer.text.contains("\"oldest_index\":\(indexes[2])"))
            let connection = try await opened(server, "?after=\(indexes[1])")
            try await expectEqual(onThread { try connection.events(1) }.map(\.id), ["\(indexes[2])"])
            connection.hangUp()
        }
    }

    @Test func `an index in the future waits for it and keeps the place`() async throws {
        var limits = RequestLimits()
        limits.bookmark = .milliseconds(20)
        try await withServer(limits: limits) { server async throws in
            let now = try await server.node.putConfig("before")
            let connection = try await opened(server, "?after=\(now + 2)")
            let waiting = try #require(try await onThread { try connection.frames() }?.first)
            expectEqual(waiting, EventFrame(id: nil, event: nil, data: nil, comment: "bookmark \(now)"))
            for name in ["early", "also early", "due"] { try await server.node.putConfig(name) }
            let frame = try #require(try await onThread { try connection.events(1) }.first)
            expectEqual(frame.id, "\(now + 3)")
            expectEqual(frame.data?.contains("due"), true)
            connection.hangUp()
        }
    }

    @Test func `a client that reads too slowly is told so and never skips`() async throws {
        try await withServer { server async throws in
            let indexes = try await writeLargeEvents(to: server.node)
            let connection = try await opened(server, "?after=\(indexes[0] - 1)", receiveBytes: 4096)
            // What the connection holds is far less than all: the rest goes while nobody reads.
            _ = try await onThread { try connection.frames() }
            try server.node.compactEvents(through: indexes[998])
            let frames = try await onThread {
                var frames: [EventFrame] = []
                while let some = try connection.frames() { frames += some.filter { $0.data != nil } }
                return frames
            }
            let end = try #require(frames.last)
            expectEqual(end.event, "compacted")
            expectEqual(end.id, nil)
            let problem = try JSON.decode(Problem.self, from: Data((end.data ?? "").utf8))
            expectEqual(problem.code, .compacted)
            expectEqual(problem.currentIndex, indexes.last)
            let ids = frames.dropLast().compactMap { $0.id.flatMap { UInt64($0) } }
            #expect(ids.count < 1000)
            expectEqual(ids, Array(indexes.prefix(ids.count)), "a gap")
        }
    }

    @Test func `a client that does not read at all is let go and resumes where it was`() async throws {
        var limits = RequestLimits()
        limits.stall = .milliseconds(200)
        try await withServer(limits: limits) { server async throws in
            let indexes = try await writeLargeEvents(to: server.node)
            let connection = try await opened(server, "?after=\(indexes[0] - 1)", receiveBytes: 4096)
            let isLetGo = await eventually {
                guard let metrics = try? await server.request("GET", "/metrics") else { return false }
                return metrics.text.contains("hivemind_api_streams 0")
            }
            #expect(isLetGo)
            // What had left before the end is whole up to some event; from there another stream goes on.
            let seen = try await onThread {
                var ids: [UInt64] = []
                do {
                    while let frames = try connection.frames() {
                        ids += frames.filter { $0.data != nil }.compactMap { $0.id.flatMap { UInt64($0) } }
                    }
                } catch is RawConnection.Failure {}
                return ids
            }
            #expect(seen.count < 1000 && seen == Array(indexes.prefix(seen.count)), "\(seen.count)")
            let last = seen.last ?? indexes[0] - 1
            let again = try await opened(server, "?after=\(last)")
            let next = try #require(try await onThread { try again.events(1) }.first)
            expectEqual(next.id, "\(last + 1)")
            again.hangUp()
        }
    }

    @Test func `streams beyond the bound are refused and places come back`() async throws {
        var limits = RequestLimits()
        limits.streamsMax = 2
        try await withServer(limits: limits) { server async throws in
            let first = try await opened(server), second = try await opened(server)
            let refused = try await server.request("GET", "/v1/events")
            #expect(refused.status == 429 && refused.problem?.code == .busy, "\(refused.text)")
            expectEqual(refused.problem?.hint?.isEmpty, false)
            // What ends by itself is no such stream.
            try await expectEqual(server.request("GET", "/v1/apps").status, 200)
            first.hangUp()
            let socket = server.socket
            let isTaken = await eventually {
                let head = try? await onThread { () -> Int in
                    let connection = try RawConnection(socket)
                    defer { connection.hangUp() }
                    return try connection.openEvents().status
                }
                return head == 200
            }
            #expect(isTaken)
            second.hangUp()
        }
    }

    @Test func `a graceful stop ends the stream whole and soon`() async throws {
        let held = Mutex<RawConnection?>(nil)
        let clock = ContinuousClock()
        let stopping = Mutex(clock.now)
        try await withServer { server async throws in
            let connection = try await opened(server)
            // Where it begins, and that all is new from there.
            for _ in 0..<2 { _ = try await onThread { try connection.frames() } }
            held.withLock { $0 = connection }
            stopping.withLock { $0 = clock.now }
        }
        // Without the end, the connection would be waited for as long as any other.
        #expect(clock.now - stopping.withLock { $0 } < .seconds(10))
        let connection = try #require(held.withLock { $0 })
        try await expectEqual(onThread { try connection.frames() }, nil)
    }

    /// Reports its cancellation as another error, as an interrupted query does.
    private struct InterruptedSource: BodySource {
        let contentType = "text/event-stream"
        let isEndless = true

        func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
            try await writer.write(ByteBuffer(string: "event: live\n\n"))
            try? await Task.sleep(for: .seconds(60))
            throw Problem(.internal, "interrupted")
        }
    }

    @Test func `a graceful stop completes the stream of a source that fails when cancelled`() async throws {
        let held = Mutex<RawConnection?>(nil)
        let handler = TestHandler(.get, "/v1/events") { _, _ in
            var reply = APIReply(.ok)
            reply.body = .stream(InterruptedSource())
            return reply
        }
        try await withServer(handler: handler) { server async throws in
            let connection = try await opened(server)
            _ = try await onThread { try connection.frames() }
            held.withLock { $0 = connection }
        }
        let connection = try #require(held.withLock { $0 })
        try await expectEqual(onThread { try connection.frames() }, nil)
    }

    @Test func `a filter or a place that cannot be is refused`() async throws {
        try await withServer { server async throws in
            for query in [
                "after=x", "after=-1", "after=5.x", "after=5.-1", "kind=apps", "kind=app,", "kind=", "namespace=A",
            ] {
                let answer = try await server.request("GET", "/v1/events?\(query)")
                #expect(answer.status == 400 && answer.problem?.hint?.isEmpty == false, "\(query): \(answer.text)")
            }
        }
    }
}
