// SPDX-License-Identifier: Apache-2.0
import Foundation
import Model
import NIOCore
import Synchronization
import Testing

@testable import Daemon

@Suite struct OverviewStreamTests {
    private func opened(_ server: TestServer) async throws -> RawConnection {
        let socket = server.socket
        return try await onThread {
            let connection = try RawConnection(socket)
            let head = try connection.openEvents("?overview=true")
            #expect(head.status == 200)
            return connection
        }
    }

    /// The last data of each name, once all of these have come.
    private func told(_ names: [String], by connection: RawConnection) async throws -> [String: String] {
        try await onThread { () throws -> [String: String] in
            var found: [String: String] = [:]
            let end = ContinuousClock.now + .seconds(30)
            while names.contains(where: { found[$0] == nil }), ContinuousClock.now < end {
                guard let frames = try connection.frames() else { break }
                for frame in frames {
                    if let event = frame.event { found[event] = frame.data ?? "" }
                }
            }
            return found
        }
    }

    private func alert(_ name: String, in namespace: String?) -> AlertView {
        AlertView(
            id: name, rule: "app_short", kind: "app", namespace: namespace, name: name, message: "", hint: nil,
            since: FakeBackend.epoch, endedAt: nil, ackedBy: nil, silencedUntil: nil)
    }

    @Test func `a page is told all at first, and then what changes`() async throws {
        let backend = FakeBackend()
        var limits = RequestLimits()
        limits.overview = .milliseconds(50)
        try await withServer(backend, limits: limits) { server async throws in
            let connection = try await opened(server)
            let parts = ["alerts", "timeline", "status", "cluster", "use"].map { "overview.\($0)" }
            let first = try await told(parts + ["live"], by: connection)
            #expect(Set(first.keys) == Set(parts + ["live"]))
            #expect(first["overview.alerts"] == "[]")

            let short = alert("web", in: "default")
            backend.state.withLock { $0.alerts = [short] }
            backend.happen("service", "web/main")
            let then = try await told(["service", "overview.app", "overview.alerts"], by: connection)
            #expect(then["overview.app"]?.contains(#""ready":1"#) == true)
            #expect(then["overview.alerts"]?.contains("app_short") == true)
            #expect(then["overview.timeline"] == nil, "it is as it was")

            backend.happen("service", "gone/main")
            let last = try await told(["overview.app", "overview.cluster"], by: connection)
            #expect(last["overview.app"] == #"{"name":"gone","namespace":"default"}"#)
            #expect(last["overview.cluster"]?.contains(#""leader":"n1""#) == true)
            connection.hangUp()
        }
    }

    @Test func `a page hears how far a job is that ran before it came`() async throws {
        let backend = FakeBackend()
        var job = JobView(
            id: "load-3", name: "load", namespace: "default", state: .running, exitCode: nil, reason: nil, cron: nil,
            scheduledAt: nil, createdAt: Timestamp(milliseconds: 0), startedAt: Timestamp(milliseconds: 0),
            endedAt: nil, copies: .init(total: 1, running: 1, completed: 0, failed: 0), version: 3,
            spec: JobSpec(service: ServiceSpec(name: "load", image: "load:1")))
        job.progress = 10
        backend.state.withLock { [job] in $0.jobs = [job] }
        var limits = RequestLimits()
        limits.progress = .milliseconds(20)
        try await withServer(backend, limits: limits) { server async throws in
            let connection = try await opened(server)
            let first = try await told(["job"], by: connection)
            #expect(first["job"]?.contains(#""progress":10"#) == true)
            backend.state.withLock { $0.jobs[0].progress = 42 }
            let then = try await told(["job"], by: connection)
            #expect(then["job"]?.contains(#""progress":42"#) == true)
            connection.hangUp()
        }
    }

    @Test func `what is made once for all is not told to who may see less`() async throws {
        let backend = FakeBackend()
        let alerts = [alert("ours", in: "shop"), alert("theirs", in: "default"), alert("machine", in: nil)]
        backend.state.withLock { $0.alerts = alerts }
        backend.happen("service", "web/main")
        func step(_ namespace: String?) async throws -> OverviewNews.Step {
            let filter = EventFilter(kinds: nil, namespace: namespace)
            let audience = OverviewNews.Audience(filter: filter, isBound: namespace != nil)
            return try await backend.overviewNews.step(after: EventPosition(index: 7), for: audience, backend)
        }
        func names(_ step: OverviewNews.Step) throws -> [String] {
            let frame = try #require(step.lists["alerts"])
            let text = String(decoding: frame.readableBytesView, as: UTF8.self)
            return ["ours", "theirs", "machine"].filter { text.contains($0) }
        }
        let all = try await step(nil)
        let bound = try await step("shop")
        #expect(all.frames.readableBytes > 0)
        #expect(bound.frames.readableBytes == 0)
        #expect(try names(all) == ["ours", "theirs", "machine"])
        #expect(try names(bound) == ["ours"])
    }
}
