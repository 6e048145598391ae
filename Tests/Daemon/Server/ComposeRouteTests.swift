// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import HTTPAPI
import Model
import Synchronization
import Testing

@testable import DaemonSupport
@testable import Routes

@Suite struct ComposeRouteTests {
    @Test func `a Compose file is judged without a trace, and what cannot be one is refused`() async throws {
        try await withServer { server async throws in
            let path = "/v1/compose/check"
            let answer = try await server.request(
                "POST", path, body: #"{"text":"services: {web: {image: nginx}}","name":"shop"}"#)
            expectEqual(answer.status, 200)
            let view = try answer.json(ComposeCheckView.self)
            expectEqual(view.app, "shop")
            expectEqual(view.findings.first?.verdict, .honoured)
            #expect(try await server.node.audit().isEmpty)
            try await expectEqual(server.request("POST", path, body: #"{"text":"a","name":"A b"}"#).status, 400)
            try await expectEqual(server.request("POST", path, body: #"{"name":"shop"}"#).status, 400)
            let large = String(repeating: "a", count: (1 << 20) + 1)
            let refusal = try await server.request("POST", path, body: #"{"text":"\#(large)"}"#)
            expectEqual(refusal.status, 413)
            expectEqual(refusal.problem?.hint?.contains("hivemind up"), true)
        }
    }

    @Test func `a namespace waits for its own file checks, and another does not`() async throws {
        let request = ComposeCheckRequest(text: "")
        func share(_ namespace: String, token: String) -> String {
            Caller(kind: .token, name: token, token: token, role: .operator, namespace: namespace).share
        }
        let (blue, alsoBlue, green) = (share("blue", token: "a"), share("blue", token: "b"), share("green", token: "c"))
        #expect(blue == alsoBlue && blue != green)
        let running = try await FileChecks.runner.slots.take(for: blue, within: nil)
        let isDone = Mutex(false)
        async let second: Void = {
            _ = try await FileChecks.check(request, volumes: [], for: alsoBlue)
            isDone.withLock { $0 = true }
        }()
        _ = try await FileChecks.check(request, volumes: [], for: green)
        #expect(isDone.withLock { !$0 })
        running.release()
        try await second
        #expect(isDone.withLock { $0 })
    }
}
