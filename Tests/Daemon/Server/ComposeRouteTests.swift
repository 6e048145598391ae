// SPDX-License-Identifier: Apache-2.0
import APIModel
import Dispatch
import HTTPAPI
import Model
import Synchronization
import Testing

@testable import Backend

@Suite struct ComposeRouteTests {
    @Test func `a Compose file is judged without a trace, and what cannot be one is refused`() async throws {
        try await withServer { server async throws in
            let path = "/v1/compose/check"
            let answer = try await server.request("POST", path, body: #"{"text":"services: {}","name":"shop"}"#)
            #expect(answer.status == 200)
            let view = try answer.json(ComposeCheckView.self)
            #expect(view.app == "shop" && view.findings.first?.verdict == .honoured)
            #expect(try await server.node.audit().isEmpty)
            #expect(try await server.request("POST", path, body: #"{"text":"a","name":"A b"}"#).status == 400)
            #expect(try await server.request("POST", path, body: #"{"name":"shop"}"#).status == 400)
            let large = String(repeating: "a", count: (1 << 20) + 1)
            let refusal = try await server.request("POST", path, body: #"{"text":"\#(large)"}"#)
            #expect(refusal.status == 413 && refusal.problem?.hint?.contains("hivemind up") == true)
        }
    }

    @Test func `a node reads a few files at a time`() async throws {
        let begun = Mutex(0), end = DispatchSemaphore(value: 0)
        let desk = ComposeDesk { _, _ in
            begun.withLock { $0 += 1 }
            end.wait()
            return ComposeCheckView(findings: [])
        }
        let request = ComposeCheckRequest(text: "")
        func tenant(_ namespace: String) -> Caller {
            Caller(kind: .token, name: "", token: namespace, role: .operator, namespace: namespace)
        }
        let (blue, green) = (tenant("blue"), tenant("green"))
        async let first = desk.check(request, volumes: [], for: blue)
        #expect(await eventually { begun.withLock { $0 == 1 } })
        await #expect(throws: Problem.self) { try await desk.check(request, volumes: [], for: blue) }
        async let second = desk.check(request, volumes: [], for: green)
        #expect(await eventually { begun.withLock { $0 == 2 } }, "another namespace has its own share")
        for _ in 1...3 { end.signal() }
        _ = try await (first, second)
        #expect(try await desk.check(request, volumes: [], for: blue).findings.isEmpty, "there is room again")
    }
}
