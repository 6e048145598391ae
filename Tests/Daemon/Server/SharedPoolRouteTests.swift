// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import NIOCore
import Programs
import Store
import Synchronization
import TestSupport
import Testing

@testable import Backend
@testable import DaemonSupport
@testable import DockerReading
@testable import DockerWriting
@testable import HTTPAPI
@testable import Routes
@testable import SimulatedEffects

/// One caller cannot use up what all callers share.
@Suite struct SharedPoolRouteTests {
    private struct Tokens: Sendable {
        var admin: String
        var team: String
        var shop: String
    }

    private final class SlowReads: Sendable {
        let running: Mutex<Int> = Mutex(0)
        let isOver: Mutex<Bool> = Mutex(false)
    }

    private static let tenant = Caller(kind: .token, name: "", token: "a", role: .operator, namespace: "team")

    /// A server that asks for tokens.
    private func withTokens(
        _ limits: RequestLimits = RequestLimits(), _ body: @Sendable (TestServer, Tokens) async throws -> Void
    ) async throws {
        try await withSimulatedNode { node in
            var headers: [String] = []
            for (number, namespace) in [nil, "team", "shop"].enumerated() {
                let token = try #require(APIToken(identity: [1, 2, 3, 4, UInt8(number)], secret: [UInt8](0..<20)))
                try await node.putToken(token, name: "", role: number == 0 ? .admin : .operator, namespace: namespace)
                headers.append("Bearer \(token.text)")
            }
            let tokens = Tokens(admin: headers[0], team: headers[1], shop: headers[2])
            let authentication = Authentication.browser(RateLimitedLogger(SimulatedNode.quiet))
            try await node.withServer(limits: limits, authentication: authentication) { try await body($0, tokens) }
        }
    }

    /// Keeps a connection for each request open.
    private static func hold(
        _ count: Int, _ target: String, _ token: String, _ server: TestServer, method: String = "GET"
    ) async throws -> [(connection: RawConnection, status: Int)] {
        let socket = server.socket
        return try await onThread {
            try (0..<count).map { _ in
                let connection = try RawConnection(socket)
                try connection.send(
                    "\(method) \(target) HTTP/1.1\r\nHost: localhost\r\nAuthorization: \(token)\r\n\r\n")
                return (connection, try connection.head().status)
            }
        }
    }

    @Test func `the waiting WebSocket messages of one namespace leave space for those of another`() {
        let large = ByteBuffer(repeating: 0, count: 64 << 10)
        let held: [ClientMessage] = (0..<600).compactMap { _ in
            ClientMessage(bytes: large, exceedsRate: false, share: "flood")
        }
        #expect((500...512).contains(held.count))
        #expect(ClientMessage(bytes: large, exceedsRate: false, share: "shop") != nil)
        withExtendedLifetime(held) {}
    }

    @Test func `slow reads of one namespace leave readers for the others`() async throws {
        try await withTemporaryDirectory("readers") { directory in
            let state = try StateMachine(path: directory.file("state.sqlite"))
            let slow = Caller(kind: .token, name: "", token: "s", role: .operator, namespace: "slow")
            let reads = SlowReads()
            try await withThrowingTaskGroup(of: Void.self) { group in
                defer { reads.isOver.withLock { $0 = true } }
                for _ in 0..<32 {
                    group.addTask {
                        try await slow.withShare {
                            try await state.read { _ in
                                reads.running.withLock { $0 += 1 }
                                // The deadline ends the test if the read below has to wait.
                                let end = ContinuousClock.now + .seconds(10)
                                while !reads.isOver.withLock({ $0 }), ContinuousClock.now < end { usleep(5_000) }
                            }
                        }
                    }
                }
                try await eventually("the slow reads have started") { reads.running.withLock { $0 >= 2 } }
                _ = try await Self.tenant.withShare { try await state.read { try $0.meta().appliedIndex } }
                expectEqual(reads.running.withLock { $0 }, 2)
            }
        }
    }

    @Test(arguments: ["/v1/events", "/v1/apps"])
    func `a token gets its share of streams and of connections, and others are still served`(target: String)
        async throws
    {
        var limits = RequestLimits()
        if target == "/v1/events" { limits.streamsMax = 16 } else { limits.connectionsMax = 32 }
        try await withTokens(limits) { server, tokens in
            let held = try await Self.hold(40, target, tokens.team, server)
            expectEqual(held.map(\.status), [200, 200, 200] + Array(repeating: 429, count: 37))
            for token in [tokens.shop, tokens.admin] {
                try await expectEqual(Self.hold(1, target, token, server).first?.status, 200)
            }
            for item in held { item.connection.hangUp() }
            try await eventually("the slots are free again") {
                try await Self.hold(1, target, tokens.team, server).first?.status == 200
            }
        }
    }

    @Test func `replies that a namespace does not read fill only its own share of memory`() async throws {
        try await withTokens { server, tokens in
            let data = String(repeating: "a", count: 1_000_000)
            for namespace in ["team", "shop"] { try await server.node.putConfig("large", data, namespace: namespace) }
            let target = "/v1/configs/large?namespace="
            let held = try await Self.hold(40, target + "team", tokens.team, server)
            expectEqual(held.map(\.status), Array(repeating: 200, count: 33) + Array(repeating: 429, count: 7))
            try await expectEqual(Self.hold(1, target + "shop", tokens.shop, server).first?.status, 200)
            for item in held { item.connection.hangUp() }
            try await eventually("the share is free again") {
                try await Self.hold(1, target + "team", tokens.team, server).first?.status == 200
            }
        }
    }

    @Test func `unread Helm revisions count against the share of their namespace`() async throws {
        try await withTokens { server, tokens in
            let manifest = String(repeating: "a", count: 1_000_000)
            let begin =
                #"{"id":"lock","action":"install","after":0,"chart":{"name":"c","version":"1"},"#
                + #""content":{"manifest":"\#(manifest)","values":"","all_values":"","notes":""}}"#
            let begun = try await server.request(
                "POST", "/v1/helm-releases/big/begin", headers: ["Authorization": tokens.team], body: begin)
            try #require(begun.status == 200)
            let target = "/v1/helm-releases/big/content?revision=1"
            let held = try await Self.hold(40, target, tokens.team, server, method: "POST")
            expectEqual(held.map(\.status), Array(repeating: 200, count: 33) + Array(repeating: 429, count: 7))
            for item in held { item.connection.hangUp() }
        }
    }

    @Test func `unread replies of the Docker API count against the share of their namespace`() async throws {
        try await withSimulatedNode { node in
            let api = LocalAPI(
                routes: try node.routes(replacing: nil), node: node.backend, metrics: APIMetrics(),
                logger: SimulatedNode.quiet)
            let content: String = String(repeating: "0123456789", count: 400_000)
            let route = DockerRoute("GET", "/large", .read, .task) { _ in DockerReply(200, bytes: Array(content.utf8)) }
            let server = DockerServer(
                routes: [route], api: api, node: node.backend, dataDirectory: node.directory.path,
                log: SimulatedNode.quiet)
            let caller = Caller(kind: .token, name: "", token: "a", role: .operator, namespace: "docker-reader")
            let path = node.directory.file("docker.sock")
            let socket = try SocketFile.listen(at: path, mode: 0o600)
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await server.serve(socket: socket, as: caller) }
                defer { group.cancelAll() }
                let held: [(connection: RawConnection, status: Int)] = try await onThread {
                    try (0..<10).map { _ in
                        let connection = try RawConnection(path)
                        try connection.send("GET /large HTTP/1.1\r\nHost: localhost\r\n\r\n")
                        return (connection, try connection.head().status)
                    }
                }
                expectEqual(held.map(\.status), Array(repeating: 200, count: 8) + [429, 429])
                for item in held { item.connection.hangUp() }
                try await eventually("the share is free again, and a reply arrives whole") {
                    try await onThread { try RawConnection(path).request("GET", "/large").text } == content
                }
            }
        }
    }

    @Test func `the slow domain checks of one namespace delay only its own`() async throws {
        try await withSimulatedNode { node in
            var headers: [[String: String]] = []
            for (number, namespace) in ["slow", "shop"].enumerated() {
                let token = try #require(APIToken(identity: [1, 2, 3, 4, UInt8(number)], secret: [UInt8](0..<20)))
                try await node.putToken(token, name: "", role: .operator, namespace: namespace)
                headers.append(["Authorization": "Bearer \(token.text)"])
            }
            let (slow, shop) = (headers[0], headers[1])
            let authentication = Authentication.browser(RateLimitedLogger(SimulatedNode.quiet))
            try await node.withServer(authentication: authentication) { server in
                var held: [FairSlots.Slot] = []
                for _ in 0..<8 { held.append(try await DomainRoutes.checks.take(for: "slow", within: nil)) }
                // A wildcard is not looked up.
                let target = "/v1/domain-checks/%2A.example.com"
                async let waiting = server.request("GET", target, headers: slow)
                try await eventually("the ninth check waits") { DomainRoutes.checks.waitingCount > 0 }
                let other = try await server.request("GET", target, headers: shop)
                for slot in held { slot.release() }
                let own = try await waiting
                expectEqual(other.status, 200)
                expectEqual(own.status, 200)
            }
        }
    }

    @Test func `a namespace imports one image archive at a time`() async throws {
        try await withTokenServer { server in
            let first = try await server.client("first", namespace: "importer")
            let other = try await server.client("other", namespace: "other")
            let slot = try await Routes.ImageRoutes.imports.take(for: "importer", within: nil)
            async let status: Int = first.send("POST", "/v1/images/import?name=a:1", "tar").status
            try await eventually("the import waits") { Routes.ImageRoutes.imports.waitingCount > 0 }
            try await expectEqual(other.send("POST", "/v1/images/import?name=b:1", "tar").status, 200)
            slot.release()
            let answer: Int = try await status
            expectEqual(answer, 200)
        }
    }

    @Test func `the bodies of a namespace share a budget of bytes and one of JSON values`() async throws {
        let (bytes, values) = (BodyBudget(capacity: 800, patience: .zero), BodyBudget(capacity: 4_000, patience: .zero))
        func share(_ token: String, _ namespace: String = "team") -> BodyShare {
            let caller = Caller(kind: .token, name: "", token: token, role: .operator, namespace: namespace)
            return BodyShare(of: caller, smallBytes: 16, bytes: bytes, values: values)
        }
        let (first, second) = (share("a"), share("b"))
        try await first.grow(to: 17, of: 600)
        await #expect(throws: Problem.self) { try await share("a").grow(to: 17, of: 17) }
        try await second.grow(to: 17, of: 200)
        await #expect(throws: Problem.self) { try await share("c").grow(to: 17, of: 17) }
        try await share("c").grow(to: 16, of: 600)
        try await share("d", "shop").grow(to: 17, of: 600)
        // A chunked body gives back the part that it did not need.
        try await first.admit([UInt8](repeating: 32, count: 100), isJSON: true)
        try await share("c").grow(to: 17, of: 500)

        let many: [UInt8] = Array("[\(String(repeating: "0,", count: 2_500))0]".utf8)
        try await second.admit(many, isJSON: true)
        await #expect(throws: Problem.self) { try await share("c").admit(many, isJSON: true) }
        second.release()
        try await share("c").admit(many, isJSON: true)
        first.release()
    }

    @Test func `a body with too many JSON values is rejected, and commas in a text do not count`() async throws {
        try await withTokens { server, tokens in
            let numbers = String(repeating: "0,", count: 500_001)
            for (body, status) in [(#"{"data":"a","x":[\#(numbers)0]}"#, 413), (#"{"data":"\"\#(numbers)"}"#, 200)] {
                let answer = try await server.request(
                    "PUT", "/v1/configs/a", headers: ["Authorization": tokens.team], body: body)
                expectEqual(answer.status, status)
            }
        }
    }

    @Test func `connections that send nothing make way for new ones`() async throws {
        var limits = RequestLimits()
        limits.connectionsMax = 32
        try await withTokens(limits) { server, tokens in
            let socket = server.socket
            let known = try #require(try await Self.hold(1, "/v1/events", tokens.team, server).first?.connection)
            let idle = try await onThread { try (0..<60).map { _ in try RawConnection(socket) } }
            // Event loops take up connections in any order, so in a pool this small a late idle one could evict the next client.
            try await eventually("all but 8 idle connections are closed") {
                // A server ignores an empty line before a request.
                try await onThread { idle.count { (try? $0.send("\r\n")) == nil } } == 52
            }
            // The server may still be accepting idle connections, which then push out a newer one.
            try await eventually("the administrator gets in") {
                (try? await Self.hold(1, "/v1/apps", tokens.admin, server))?.first?.status == 200
            }
            try await server.node.putConfig("news", namespace: "team")
            try await onThread { while try #require(try known.frames()).allSatisfy({ !"\($0)".contains("news") }) {} }
        }
    }

    @Test func `a flood of page logins logs out only its own token`() {
        let sessions = PageSessions(), now = Timestamp(milliseconds: 1_000)
        let (login, link) = (sessions.begin(.root, now: now), sessions.invite(.root, now: now))
        let first = sessions.begin(Self.tenant, now: now + 1)
        for _ in 0..<PageSessions.countMax {
            _ = sessions.begin(Self.tenant, now: now + 1)
            _ = sessions.invite(Self.tenant, now: now + 1)
        }
        expectEqual(sessions.caller(login.cookie, proof: login.proof, now: now + 2), .root)
        #expect(sessions.enter(link.code, now: now + 2) != nil)
        expectEqual(sessions.caller(first.cookie, proof: first.proof, now: now + 2), nil)
    }

    @Test func `the page logins of many sessions of one trust rule log out no other user`() {
        let sessions = PageSessions(), now = Timestamp(milliseconds: 1_000)
        let login = sessions.begin(.root, now: now)
        for number in 0..<PageSessions.countMax {
            var job = Caller(kind: .token, name: "ci:job", token: "t\(number)", role: .viewer)
            job.session = TokenSession(source: "trust:ci", version: 1, owner: "trust:ci")
            _ = sessions.begin(job, now: now + 1)
        }
        expectEqual(sessions.caller(login.cookie, proof: login.proof, now: now + 2), .root)
    }

    @Test func `a token gets its share of sessions`() async throws {
        let sessions = OpenSessions()
        func open(_ caller: Caller) async -> Bool {
            (try? await sessions.add(SimulatedProgram(ProgramSpec(command: ["exit"])), of: caller)) != nil
        }
        var count = 0
        while await open(Self.tenant) { count += 1 }
        expectEqual(count, 48)
        #expect(await open(.root))
    }

    @Test func `a long list of configs is sent in pages and reads as one`() async throws {
        try await withServer { server async throws in
            let data = String(repeating: "é\"", count: 200_000)
            for number in 1...5 { try await server.node.putConfig("c\(number)", data) }
            let answer = try await server.request("GET", "/v1/configs")
            expectEqual(answer.headers["transfer-encoding"], "chunked")
            let list = try answer.json(ItemList<ConfigView>.self)
            expectEqual(list.items.map(\.name), ["c1", "c2", "c3", "c4", "c5"])
            #expect(list.items.allSatisfy { $0.data == data } && list.index > 0)
        }
    }

    @Test func `the routes keep a bound token from lifting an administrator's policies`() async throws {
        try await withTokens { server, tokens in
            let (wide, pay) = (#"{"from":"web","to":["0.0.0.0/0"]}"#, #"{"from":"web","to":["pay"]}"#)
            let steps: [(token: String, method: String, path: String, body: String?, status: Int)] = [
                (tokens.admin, "PUT", "network-default", #"{"default":"deny","egress":true}"#, 200),
                (tokens.admin, "PUT", "egress-policies/out", pay, 201),
                (tokens.team, "PUT", "network-default", #"{"default":"allow","egress":true}"#, 403),
                (tokens.team, "PUT", "egress-policies/wide", wide, 403),
                (tokens.team, "DELETE", "network-policies/out", nil, 403),
                (tokens.team, "PUT", "external-services/pay", #"{"external":"192.0.2.1"}"#, 403),
                (tokens.admin, "PUT", "network-default", #"{"default":"deny"}"#, 200),
                (tokens.team, "PUT", "network-default", #"{"default":"allow"}"#, 403),
                (tokens.team, "PUT", "network-policies/in", #"{"to":"web","from":["0.0.0.0/0"]}"#, 403),
                (tokens.admin, "DELETE", "network-policies/out", nil, 204),
                (tokens.admin, "PUT", "network-default", #"{"default":"allow","egress":true}"#, 200),
                (tokens.team, "PUT", "egress-policies/wide", wide, 201),
                (tokens.team, "DELETE", "network-policies/wide", nil, 204),
            ]
            for step in steps {
                let answer = try await server.request(
                    step.method, "/v1/\(step.path)?namespace=team", headers: ["Authorization": step.token],
                    body: step.body)
                expectEqual(answer.status, step.status, "\(step.method) \(step.path): \(answer.text)")
            }
        }
    }
}
