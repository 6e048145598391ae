// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import NIOCore
import Testing

@testable import Backend
@testable import Daemon
@testable import HTTPAPI
@testable import Routes
@testable import SimulatedEffects

@Suite struct OverviewStreamTests {
    private func opened(_ server: TestServer) async throws -> RawConnection {
        let socket = server.socket
        return try await onThread {
            let connection = try RawConnection(socket)
            let head = try connection.openEvents("?overview=true")
            expectEqual(head.status, 200)
            return connection
        }
    }

    /// The last data of each event name, once `isComplete` accepts them.
    private func told(
        by connection: RawConnection, until isComplete: @escaping @Sendable ([String: String]) -> Bool
    ) async throws -> [String: String] {
        try await onThread { () throws -> [String: String] in
            var found: [String: String] = [:]
            let end = ContinuousClock.now + .seconds(30)
            while !isComplete(found), ContinuousClock.now < end {
                guard let frames = try connection.frames() else { break }
                for frame in frames {
                    if let event = frame.event { found[event] = frame.data ?? "" }
                }
            }
            return found
        }
    }

    private func told(_ names: [String], by connection: RawConnection) async throws -> [String: String] {
        try await told(by: connection) { found in names.allSatisfy { found[$0] != nil } }
    }

    @Test func `a page is told all at first, and then what changes`() async throws {
        var limits = RequestLimits()
        limits.overview = .milliseconds(50)
        try await withServer(limits: limits) { server async throws in
            let connection = try await opened(server)
            let parts = ["alerts", "timeline", "status", "cluster", "use"].map { "overview.\($0)" }
            let first = try await told(parts + ["live"], by: connection)
            expectEqual(Set(first.keys), Set(parts + ["live"]))
            expectEqual(first["overview.alerts"], "[]")

            try await server.node.putConfig("a")
            let unchanged = try await told(["config"], by: connection)
            #expect(unchanged["config"] != nil)
            #expect(
                unchanged["overview.timeline"] == nil && unchanged["overview.alerts"] == nil, "they are as they were")

            try await server.node.raiseAlerts([("web", "default")])
            try await server.node.deployWeb()
            let then = try await told(by: connection) { $0["overview.app"]?.contains(#""ready":1"#) == true }
            #expect(then["service"] != nil)
            expectEqual(then["overview.app"]?.contains(#""ready":1"#), true)
            expectEqual(then["overview.alerts"]?.contains("app_short"), true)

            _ = try await Apps(server.node.backend).deleteApp(ObjectKey(name: "web"), .none)
            let gone = #"{"name":"web","namespace":"default"}"#
            let last = try await told(by: connection) { $0["overview.app"] == gone && $0["overview.cluster"] != nil }
            expectEqual(last["overview.app"], gone)
            expectEqual(last["overview.cluster"]?.contains(#""leader":"n1""#), true)
            connection.hangUp()
        }
    }

    @Test func `a page hears how far a job is that ran before it came`() async throws {
        var limits = RequestLimits()
        limits.progress = .milliseconds(20)
        try await withServer(limits: limits) { server async throws in
            let task = try await server.node.startJob("load").container.task
            server.node.runtime.write("::progress 10", by: task)
            let connection = try await opened(server)
            let first = try await told(by: connection) { $0["job"]?.contains(#""progress":10"#) == true }
            expectEqual(first["job"]?.contains(#""progress":10"#), true)
            server.node.runtime.write("::progress 42", by: task)
            let then = try await told(by: connection) { $0["job"]?.contains(#""progress":42"#) == true }
            expectEqual(then["job"]?.contains(#""progress":42"#), true)
            connection.hangUp()
        }
    }

    @Test func `what is made once for all is not told to who may see less`() async throws {
        try await withSimulatedNode { node in
            try await node.raiseAlerts([("ours", "shop"), ("theirs", "default"), ("machine", "")])
            let start = EventPosition(index: try await node.putConfig("a") - 1)
            let events = Events(node.backend, volumes: node.features.volumes, jobs: node.features.jobs)
            let news = OverviewNews(events: events, node: node.features.status, history: node.features.history)
            func step(_ namespace: String?) async throws -> OverviewNews.Step {
                let filter = EventFilter(kinds: nil, namespace: namespace)
                let audience = OverviewNews.Audience(filter: filter, isBound: namespace != nil)
                return try await news.step(after: start, for: audience, node.backend)
            }
            func names(_ step: OverviewNews.Step) throws -> [String] {
                let frame = try #require(step.lists["alerts"])
                let text = String(decoding: frame.readableBytesView, as: UTF8.self)
                return ["ours", "theirs", "machine"].filter { text.contains($0) }
            }
            let all = try await step(nil)
            let bound = try await step("shop")
            #expect(all.frames.readableBytes > 0)
            expectEqual(bound.frames.readableBytes, 0)
            try expectEqual(names(all), ["ours", "theirs", "machine"])
            try expectEqual(names(bound), ["ours"])
        }
    }
}
