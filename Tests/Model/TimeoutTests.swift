// SPDX-License-Identifier: Apache-2.0
import Programs
import Testing

@Suite struct TimeoutTests {
    @Test func `a timeout never ends early`() async throws {
        let elapsed = try await ContinuousClock().measure { try await Timeout.sleep(for: .microseconds(20_500)) }
        #expect(elapsed >= .microseconds(20_500))
        try await Timeout.sleep(for: .seconds(-1))
    }

    @Test func `a cancelled timeout throws immediately, however long it is`() async {
        let task = Task { try await Timeout.sleep(for: .seconds(Int64.max)) }
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
    }
}
