// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FoundationEssentials
import Glibc
import Model
import Synchronization
import TestSupport
import Testing

@testable import Console

/// `--watch` for files and programs.
@Suite struct ResultSeriesTests {
    /// - Parameter looks: so often somebody still reads what is written.
    private func watched(_ format: String, looks: Int = 12) async -> RunResult {
        let one = Sample.task("t1")
        let two = Sample.task("t2")
        let daemon = FakeDaemon().on(
            "GET /v1/tasks", .ok(TaskListView(items: [one], index: 5)), .ok(TaskListView(items: [one], index: 6)),
            .ok(TaskListView(items: [one, two], index: 7)))
        let left = Mutex(looks)
        let isReaderGone: @Sendable () -> Bool = {
            left.withLock { left in
                left -= 1
                return left < 0
            }
        }
        return await ResultSeries.$reader.withValue(.init(isGone: isReaderGone)) {
            await hivemind("ps", "--watch", "-o", format, daemon: daemon)
        }
    }

    @Test func `without a terminal each answer that is another one follows the one before, until nobody reads`() async {
        let names = await watched("name")
        #expect(names.status == 0 && names.out == "t1\nt1\nt2\n" && names.err.isEmpty, "\(names)")
        let tables = await watched("table")
        let heads = tables.out.split(separator: "\n").filter { $0.hasPrefix("ID") || $0.contains("STATE") }
        #expect(tables.status == 0 && heads.count == 2, "\(tables)")
    }

    @Test func `each is a document of its own`() async throws {
        let lines = await watched("json").out.split(separator: "\n")
        let counts = try lines.map { line in
            try JSON.decode(TaskListView.self, from: Data(line.utf8)).items.count
        }
        expectEqual(counts, [1, 2])
        let documents = await watched("yaml").out.split(separator: "\n").filter { $0 == "---" }
        expectEqual(documents.count, 2)
    }

    @Test func `nobody has to write to a pipe to see that it is closed`() async throws {
        let ends: [Int32] = try ChildProcess.pipe()
        defer { close(ends[1]) }
        #expect(!ResultSeries.hasNoReader(ends[1]))
        close(ends[0])
        // A child that another test is starting holds a copy for a moment.
        try await eventually("the pipe has no reader") { ResultSeries.hasNoReader(ends[1]) }
    }
}
