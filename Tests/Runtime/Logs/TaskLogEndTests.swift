// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import TestSupport
import Testing

@testable import TaskLogs

struct TaskLogEndTests {
    /// Reads a log whose lines have these years, with a reader that began in 2020.
    private func read(years: [Int], tail: Int?) throws -> [String] {
        let directory = try TemporaryDirectory()
        let lines = years.enumerated().map { "\($1)-01-01T00:00:00.000000000Z stdout F \($0)\n" }
        try directory.write(lines.joined(), to: "0.log")
        let reader = TaskLogReader(
            directory: TaskLogDirectory(path: directory.path), query: TaskLogQuery(task: "t", tail: tail),
            now: Timestamp(milliseconds: 1_600_000_000_000))
        var texts: [String] = []
        while !reader.isAtEnd { texts += try reader.next().lines.map(\.text) }
        return texts
    }

    @Test func `the last lines are printed also if they were written after the request began`() throws {
        expectEqual(try read(years: [2019, 2021, 2021, 2021], tail: 2), ["2", "3"])
    }

    @Test func `a line from a clock that was ahead does not hide the later ones`() throws {
        expectEqual(try read(years: [2019, 2999, 2019, 2021], tail: nil), ["0", "1", "2"])
    }
}
