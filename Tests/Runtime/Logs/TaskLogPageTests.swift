// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerRuntime
@testable import TaskLogs

/// Reading on from a place: what senders of logs do over restarts of the daemon.
struct TaskLogPageTests {
    /// Files as the log writer leaves them.
    private struct Log {
        let directory: TemporaryDirectory
        var store: TaskLogStore { TaskLogStore(directory: directory.path) }

        init(_ directory: TemporaryDirectory) throws {
            self.directory = directory
            _ = try directory.subdirectory("t")
        }

        func path(_ name: String) -> String { directory.file("t/\(name)") }

        /// - Parameter at: seconds in a minute.
        func write(
            _ texts: String..., to name: String = "0.log", tag: String = "F", stream: String = "stdout", at: Int = 10
        ) {
            let file = open(path(name), O_WRONLY | O_CREAT | O_APPEND, 0o600)
            defer { close(file) }
            for text in texts {
                let bytes = Array("2026-03-01T12:30:\(at).250000000Z \(stream) \(tag) \(text)\n".utf8)
                _ = Glibc.write(file, bytes, bytes.count)
            }
        }

        /// As the writer does when a file is full: two stay.
        func rotate(deleted: Int?) throws {
            if let deleted { try directory.write("\(deleted)", to: "t/0.log.cut") }
            rename(path("0.log"), path("0.log.1"))
        }

        func pages(after place: TaskLogPlace? = nil, since: Int64 = 0) throws -> TaskLogPages {
            try #require(store.pages(of: "t", after: place, since: Timestamp(milliseconds: since)))
        }
    }

    /// Everything there is now.
    private func rest(_ pages: TaskLogPages) async throws -> (
        texts: [String], lost: Int64, isGap: Bool, place: TaskLogPlace?
    ) {
        var all: (texts: [String], lost: Int64, isGap: Bool, place: TaskLogPlace?) = ([], 0, false, nil)
        while true {
            let page = try await pages.next()
            all.texts += page.lines.map(\.text)
            all.lost += page.lostLines
            all.isGap = all.isGap || page.isAfterGap
            all.place = page.next
            if page.isWaiting { return all }
        }
    }

    @Test func `another reader goes on where one stopped, also when the file has another name`() async throws {
        try await withTemporaryDirectory("pages") { directory in
            let log = try Log(directory)
            try await expectEqual(rest(log.pages()).texts, [])
            log.write("a", "b")
            let first = try await rest(log.pages())
            expectEqual(first.texts, ["a", "b"])
            expectEqual(first.place?.lines, 2)
            log.write("c")
            try log.rotate(deleted: nil)
            log.write("d")
            log.write("e", to: "1.log")
            let second = try await rest(log.pages(after: first.place))
            expectEqual(second.texts, ["c", "d", "e"])
            #expect(!second.isGap)
            expectEqual(second.place?.attempt, 1)
            expectEqual(second.place?.lines, 1)
            try await expectEqual(rest(log.pages(after: second.place)).texts, [])
        }
    }

    @Test func `lines that were deleted unread are counted, others are not`() async throws {
        try await withTemporaryDirectory("pages") { directory in
            let log = try Log(directory)
            log.write("1", "2", "3")
            let place = try await rest(log.pages()).place
            let open = try log.pages(after: place)
            try await expectEqual(rest(open).texts, [])
            log.write("4")
            try log.rotate(deleted: nil)
            log.write("5", "6", at: 11)
            try log.rotate(deleted: 4)
            log.write("7", at: 12)
            // The file that was open has its last line, though it is deleted.
            let held = try await rest(open)
            #expect(held.texts == ["4", "5", "6", "7"] && held.lost == 0 && !held.isGap, "\(held)")
            let late = try await rest(log.pages(after: place))
            #expect(late.texts == ["5", "6", "7"] && late.lost == 1 && late.isGap, "\(late)")
            // An old writer does not count.
            try log.directory.write("", to: "t/0.log.cut")
            let unknown = try await rest(log.pages(after: place))
            expectEqual(unknown.lost, 0)
            #expect(unknown.isGap)
        }
    }

    @Test func `the parts of a line are read again until it is whole`() async throws {
        try await withTemporaryDirectory("pages") { directory in
            let log = try Log(directory)
            log.write("a")
            log.write("long ", tag: "P")
            log.write("b", stream: "stderr")
            let first = try await rest(log.pages())
            expectEqual(first.texts, ["a", "b"])
            expectEqual(first.place?.lines, 1)
            log.write("line")
            try await expectEqual(rest(log.pages(after: first.place)).texts, ["b", "long line"])
        }
    }

    @Test func `old lines are left out once, whatever the clock does afterwards`() async throws {
        try await withTemporaryDirectory("pages") { directory in
            let log = try Log(directory)
            log.write("old", at: 10)
            log.write("new", at: 30)
            log.write("back", at: 20)
            let since = try #require(Timestamp("2026-03-01T12:30:25Z")).milliseconds
            let pages = try log.pages(since: since)
            let page = try await pages.next()
            expectEqual(page.lines.map(\.text), ["new", "back"])
            expectEqual(page.first, 1)
        }
    }

    @Test func `the last lines of a log that was removed are still read`() async throws {
        try await withTemporaryDirectory("pages") { directory in
            let log = try Log(directory)
            log.write("a")
            let pages = try log.pages()
            try await expectEqual(rest(pages).texts, ["a"])
            log.write("b")
            try await log.store.remove(task: "t")
            let last = try await pages.next()
            let end = try await pages.next()
            expectEqual((last.lines + end.lines).map(\.text), ["b"])
            #expect((last.isEnd || end.isEnd))
        }
    }
}
