// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Testing

@testable import Console

struct WaitingTests {
    @Test func `a pause sleeps before the deadline and times out at it`() async throws {
        let fake = FakeTerminal()
        let terminal = fake.terminal(FakeDaemon(), .init())
        try await terminal.pause(.seconds(2), until: .seconds(2), timeout: "too late")
        await #expect(throws: CLIError(.timeout, "too late", hint: "retry")) {
            try await terminal.pause(.seconds(2), until: .seconds(2), timeout: "too late", hint: "retry")
        }
        expectEqual(fake.elapsed, .seconds(2))
    }

    @Test func `a wait returns the result of its operation, even if that is nil`() async throws {
        let terminal = FakeTerminal().terminal(FakeDaemon(), .init())
        let result = try await terminal.wait(interrupted: "stopped") { () -> Int? in nil }
        expectEqual(result, nil)
    }

    @Test func `an interrupt cancels a wait and fails with its message`() async {
        let terminal = FakeTerminal().terminal(FakeDaemon(), .init(isInterrupted: true))
        await #expect(throws: CLIError(.interrupted, "stopped", hint: "retry")) {
            try await terminal.wait(interrupted: "stopped", hint: "retry") { try await Task.sleep(for: .seconds(60)) }
        }
    }
}
