// SPDX-License-Identifier: Apache-2.0
import Expectations
import Logging
import Testing

@testable import Logs

/// What is told of work between two looks at it.
@Suite struct ProgressBoardTests {
    private struct Fault: Error {}

    @Test func `looks that fail do not keep old progress alive`() async throws {
        let log = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let board = ProgressBoard<Int>(empty: 0, interval: Duration.zero, ageMax: Duration.milliseconds(200))
        let good: ProgressBoard<Int>.Look = { (_: Int) in 42 }
        let bad: ProgressBoard<Int>.Look = { (_: Int) in throw Fault() }
        var told: Int = await board.now(log: log, good)
        expectEqual(told, 42)
        let end: ContinuousClock.Instant = ContinuousClock.now + Duration.seconds(30)
        while told != 0, ContinuousClock.now < end {
            try await Task.sleep(for: Duration.milliseconds(10))
            told = await board.now(log: log, bad)
        }
        expectEqual(told, 0)
    }
}
