// SPDX-License-Identifier: Apache-2.0
import APIModel
import DaemonSupport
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

    @Test func `a namespace waits for its own file checks, and another does not`() async throws {
        let begun = Mutex(0), end = DispatchSemaphore(value: 0)
        let readers = FileReaders(
            compose: { _, _ in
                begun.withLock { $0 += 1 }
                end.wait()
                return ComposeCheckView(findings: [])
            }, model: { _ in ServedModelReport(model: "", items: []) })
        let input = CallerInput(readers), request = ComposeCheckRequest(text: "")
        func share(_ namespace: String, token: String) -> String {
            Caller(kind: .token, name: token, token: token, role: .operator, namespace: namespace).share
        }
        let (blue, alsoBlue, green) = (share("blue", token: "a"), share("blue", token: "b"), share("green", token: "c"))
        #expect(blue == alsoBlue && blue != green)
        async let first = input.check(request, volumes: [], for: blue)
        #expect(await eventually { begun.withLock { $0 == 1 } })
        async let second = input.check(request, volumes: [], for: alsoBlue)
        async let other = input.check(request, volumes: [], for: green)
        #expect(await eventually { begun.withLock { $0 == 2 } })
        for _ in 1...3 { end.signal() }
        _ = try await (first, second, other)
        #expect(begun.withLock { $0 } == 3)
    }
}
