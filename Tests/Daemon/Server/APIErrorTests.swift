// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Testing

@testable import HTTPAPI
@testable import SimulatedEffects

@Suite struct APIErrorTests {
    private static let refusals:
        [(method: String, target: String, body: String, status: Int, code: Problem.Code, words: String)] = [
            ("GET", "/nothing", "", 404, Problem.Code.notFound, "`/nothing`"),
            ("GET", "/nowhere", "", 404, .notFound, "no API endpoint at"),
            ("GET", "/v1/apps/gone", "", 404, .notFound, "`gone`"),
            ("POST", "/v1/apps", "", 405, .methodNotAllowed, "POST"),
            ("PATCH", "/v1/apps/web", "{}", 405, .methodNotAllowed, "PATCH"),
            ("DELETE", "/v1/cluster/tokens/rotate", "", 405, .methodNotAllowed, "DELETE"),
            ("GET", "/v1/apps/Web", "", 400, .invalidName, "`Web`"),
            ("GET", "/v1/apps/a%00", "", 400, .invalidName, "`a?`"),
            ("GET", "/v1/apps/%zz", "", 400, .badRequest, "percent"),
            ("GET", "/v1/apps?a=%f", "", 400, .badRequest, "`a=%f`"),
            ("GET", "/v1/apps?namespace=A", "", 400, .invalidName, "namespace"),
            ("GET", "/v1/apps?consistency=maybe", "", 400, .badRequest, "maybe"),
            ("GET", "/v1/tasks?all=perhaps", "", 400, .badRequest, "all"),
            ("GET", "/v1/logs?grep=(", "", 400, .badRequest, "grep"),
            ("GET", "/v1/logs?task=", "", 400, .badRequest, "task"),
            ("GET", "/v1/logs?target=", "", 400, .invalidName, "app name"),
            ("GET", "/v1/logs?follow=true&previous=true", "", 400, .badRequest, "`follow` cannot be combined"),
            ("GET", "/v1/apps/web/logs?tail=-1", "", 400, .badRequest, "tail"),
            ("GET", "/v1/apps/web/logs?since=yesterday", "", 400, .badRequest, "RFC 3339"),
            ("GET", "/v1/apps/gone/logs?follow=true", "", 404, .notFound, "gone"),
            ("PUT", "/v1/apps/web", "", 400, .badRequest, "no body"),
            ("PUT", "/v1/apps/web", "{", 400, .badRequest, "not valid JSON"),
            ("PUT", "/v1/apps/web", "{}", 400, .badRequest, "`services` is missing"),
            (
                "PUT", "/v1/apps/web", #"{"services":[{"name":"web","image":"a","replicas":"x"}]}"#, 400, .badRequest,
                "`services[0].replicas`"
            ),
            (
                "PUT", "/v1/apps/web", #"{"services":[{"name":"web","image":"a","stop_timeout_milliseconds":true}]}"#,
                400,
                .badRequest, "`services[0].stop_timeout_milliseconds`"
            ),
            ("PUT", "/v1/apps/web", #"{"services":[]}"#, 422, .invalidSpec, "must have 1 to 100"),
            ("PUT", "/v1/apps/web", #"{"services":[{"name":"web","image":"a b"}]}"#, 422, .invalidSpec, "image"),
            ("POST", "/v1/apps/web/scale", #"{"replicas":1001}"#, 422, .invalidSpec, "1001"),
            ("POST", "/v1/images/pull", #"{"image":""}"#, 400, .invalidName, "empty"),
            ("DELETE", "/v1/images", "", 400, .badRequest, "no image is specified"),
            ("POST", "/v1/images/import?name=x", "", 400, .badRequest, "no body"),
            ("DELETE", "/v1/volumes/used", "", 409, .volumeInUse, "web"),
            ("GET", "/v1/configs/a%20b", "", 400, .invalidName, "config"),
        ]

    @Test func `a refusal is a problem with code, words and request id`() async throws {
        try await withServer { server async throws in
            try await server.node.deployWeb(volume: "used")
            for row in Self.refusals {
                let answer = try await server.request(
                    row.method, row.target, headers: ["X-Request-Id": "abc-1"], body: row.body.isEmpty ? nil : row.body)
                expectEqual(answer.status, row.status, "\(row)")
                expectEqual(answer.headers["content-type"], "application/problem+json", "\(row)")
                expectEqual(answer.headers["x-request-id"], "abc-1", "\(row)")
                let problem = try #require(answer.problem, "\(row): \(answer.text)")
                #expect(problem.code == row.code && problem.status == row.status, "\(row): \(answer.text)")
                expectEqual(problem.requestId, "abc-1", "\(row)")
                #expect(problem.detail.contains(row.words), "\(row): \(problem.detail)")
            }
        }
    }

    @Test func `an unknown path has a cause that a missing object does not have`() async throws {
        try await withServer { server async throws in
            let path = try await server.request("GET", "/v1/nothing")
            #expect(path.status == 404 && path.text.contains(#""cause":"unknown_path""#), "\(path.text)")
            let app = try await server.request("GET", "/v1/apps/gone")
            #expect(app.status == 404 && app.problem?.cause == nil, "\(app.text)")
        }
    }

    @Test func `a wrong method is told which ones are right`() async throws {
        try await withServer { server async throws in
            let answer = try await server.request("POST", "/v1/configs/a")
            expectEqual(answer.headers["allow"], "DELETE, GET, PUT")
        }
    }

    @Test func `a request id that could not stand in a log is replaced`() async throws {
        try await withServer { server async throws in
            let answer = try await server.request("GET", "/version", headers: ["X-Request-Id": "a b"])
            let id = try #require(answer.headers["x-request-id"])
            #expect(id.count == 12 && id != "a b")
            let next = try await server.request("GET", "/version")
            #expect(next.headers["x-request-id"] != id)
        }
    }

    @Test func `an error of an effect room keeps its meaning and an unknown one is internal`() async throws {
        let reason = Reason(.registryDenied, "the registry wants a login", hint: "log in")
        try await withServer(handler: TestHandler(.get, "/v1/apps") { _, _ in throw SimulatedError(reason) }) {
            server async throws in
            let problem = try #require(try await server.request("GET", "/v1/apps").problem)
            expectEqual(problem.code, .registryDenied)
            expectEqual(problem.hint, "log in")
        }
        struct Odd: Error {}
        try await withServer(handler: TestHandler(.get, "/v1/apps") { _, _ in throw Odd() }) { server async throws in
            let answer = try await server.request("GET", "/v1/apps")
            expectEqual(answer.status, 500)
            expectEqual(answer.problem?.code, .internal)
        }
    }

    /// `internal` asks for a report of a defect.
    @Test func `what a container or a name has wrong is no fault of the node`() {
        struct Unknown: ReasonError {
            var reason = Reason(.registryUnreachable, "cannot reach it")
            var isHostUnknown = true
        }
        let mistyped = Problem(classifying: Unknown())
        expectEqual(mistyped.code, .registryUnreachable)
        expectEqual(mistyped.status, 422)
        expectEqual(Problem(classifying: Unknown(isHostUnknown: false)).status, 502)
        let silent = SimulatedError(Reason(.startFailed, "nothing answers at port 80 of the container"))
        expectEqual(Problem(classifying: silent).status, 409)
    }

    @Test func `a JSON body above the limit is refused by its length and by its bytes`() async throws {
        try await withServer { server async throws in
            let socket = server.socket
            let declared = try await server.request(
                "PUT", "/v1/configs/a", body: String(repeating: " ", count: 4 << 20 + 1))
            expectEqual(declared.status, 413)
            expectEqual(declared.problem?.code, .payloadTooLarge)
            let chunked = try await onThread {
                let connection = try RawConnection(socket)
                try connection.send("PUT /v1/configs/a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n")
                let part = [UInt8]("100000\r\n".utf8) + [UInt8](repeating: 32, count: 1 << 20) + [13, 10]
                for _ in 0..<5 { try connection.send(part) }
                try connection.send("0\r\n\r\n")
                return try connection.answer()
            }
            expectEqual(chunked.status, 413)
            try await expectEqual(server.request("GET", "/health").status, 200)
        }
    }

    @Test func `a body of exactly the limit is read`() async throws {
        var limits = RequestLimits()
        limits.jsonBytesMax = 12
        try await withServer(limits: limits) { server async throws in
            try await expectEqual(server.request("PUT", "/v1/configs/a", body: #"{"data":"a"}"#).status, 200)
            try await expectEqual(server.request("PUT", "/v1/configs/a", body: #"{"data":"ab"}"#).status, 413)
        }
    }

    @Test func `a client that waits to be asked for its body is asked, or refused without it`() async throws {
        try await withServer { server async throws in
            let socket = server.socket
            let (asked, final, refused) = try await onThread {
                let first = try RawConnection(socket)
                let head = "PUT /v1/configs/a HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\n"
                try first.send(head + "Content-Length: 12\r\n\r\n")
                let asked = try first.answer()
                try first.send(#"{"data":"a"}"#)
                let final = try first.answer()
                let second = try RawConnection(socket)
                try second.send(head + "Content-Length: 99999999999\r\n\r\n")
                return (asked.status, final.status, try second.answer().status)
            }
            expectEqual(asked, 100)
            expectEqual(final, 200)
            expectEqual(refused, 413)
        }
    }

    @Test func `headers without end are refused`() async throws {
        try await withServer { server async throws in
            let answer = try await server.request(
                "GET", "/version", headers: ["X-Long": String(repeating: "a", count: 40_000)])
            expectEqual(answer.status, 400)
        }
    }

    @Test func `a request is answered at its deadline whatever the backend does`() async throws {
        var limits = RequestLimits()
        limits.ordinary = .milliseconds(100)
        let (released, release) = AsyncStream.makeStream(of: Void.self)
        // Does not listen to cancellation until the test lets it go.
        let handler = TestHandler(.get, "/v1/status") { request, real in
            await Task.detached { for await _ in released {} }.value
            return try await real(request)
        }
        try await withServer(limits: limits, handler: handler) { server async throws in
            defer { release.finish() }
            let answer = try await server.request("GET", "/v1/status")
            expectEqual(answer.status, 504)
            expectEqual(answer.problem?.code, .timeout)
        }
    }

    @Test(arguments: [false, true])
    func `a deploy and its plan may take as long as an image import`(isPlan: Bool) async throws {
        var limits = RequestLimits()
        limits.ordinary = .milliseconds(100)
        let path: String = isPlan ? "/v1/apps/web/plan" : "/v1/apps/web"
        let handler = TestHandler(isPlan ? .post : .put, path) { request, real in
            try await Task.sleep(for: .milliseconds(300))
            return try await real(request)
        }
        try await withServer(limits: limits, handler: handler) { server async throws in
            let body: String = #"{"services":[{"name":"web","image":"nginx"}]}"#
            let answer = try await server.request(isPlan ? "POST" : "PUT", path, body: body)
            expectEqual(answer.status, (isPlan ? 200 : 202), "\(answer.text)")
        }
    }

    @Test(arguments: ["/v1/configs/a", "/v1/apps/web"])
    func `a body that does not come ends at the deadline`(path: String) async throws {
        var limits = RequestLimits()
        limits.ordinary = .milliseconds(100)
        try await withServer(limits: limits) { server async throws in
            let socket = server.socket
            let answer = try await onThread {
                let connection = try RawConnection(socket)
                try connection.send("PUT \(path) HTTP/1.1\r\nHost: h\r\nContent-Length: 12\r\n\r\n{")
                return try connection.answer()
            }
            expectEqual(answer.status, 504)
        }
    }

    @Test func `a conflict with another namespace loses the actions of its hint`() {
        let owner = ObjectKey(namespace: "rival", name: "shop")
        let conflict = Problem(.portConflict, "taken", advice: "\(FixAction(.appUpdate, owner))")
            .about(Problem.Subject(kind: "port", name: "80/tcp"), ownedBy: Problem.Subject(kind: "app", owner))
        expectEqual(conflict.hidingNames(outside: "team").actions, nil)
        expectEqual(conflict.hidingNames(outside: "rival"), conflict)
    }
}
