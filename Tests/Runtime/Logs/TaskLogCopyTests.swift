// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerRuntime
@testable import TaskLogs

/// The end of a log, as another node keeps it.
struct TaskLogCopyTests {
    /// A task's log, and the copy that is given what is new.
    private struct Pair {
        private static let bytesMax = 1_000

        let own: TaskLogStore
        let copy: TaskLogStore
        private(set) var mark: TaskLogMark?

        init(_ directory: TemporaryDirectory) throws {
            own = TaskLogStore(directory: directory.file("own"))
            copy = TaskLogStore(directory: directory.file("copy"))
            _ = try directory.subdirectory("own/t")
        }

        func write(_ texts: [String], to name: String = "0.log") {
            let file = open("\(own.directory)/t/\(name)", O_WRONLY | O_CREAT | O_APPEND, 0o600)
            defer { close(file) }
            let bytes = texts.flatMap { Array("2026-03-01T12:30:10.250000000Z stdout F \($0)\n".utf8) }
            _ = Glibc.write(file, bytes, bytes.count)
        }

        func rotate() { rename("\(own.directory)/t/0.log", "\(own.directory)/t/0.log.1") }

        /// - Returns: the texts that were sent, and whether the copy begins with them; nil when there was nothing to send, or
        ///   nothing to go on with.
        mutating func send() async throws -> (texts: [String], isBeginning: Bool)? {
            let found = await own.news(of: [(task: "t", mark: mark)], bytesMax: Self.bytesMax, bytesWanted: 1 << 20)
            expectEqual(found.looked, 1)
            guard let news = found.news.first else { return nil }
            guard
                try await copy.add(
                    news.parts, of: "t", isBeginning: news.isBeginning, bytesMax: Self.bytesMax)
            else {
                mark = nil
                return nil
            }
            mark = news.mark
            let lines = news.parts.flatMap { String(decoding: $0.records, as: UTF8.self).split(separator: "\n") }
            return (lines.map { String($0.dropFirst(40)) }, news.isBeginning)
        }

        func copied(_ containers: TaskLogQuery.Containers = .all) async throws -> [String] {
            var query = TaskLogQuery(task: "t")
            query.containers = containers
            var texts: [String] = []
            for try await batch in copy.logs(query) { texts += batch.lines.map(\.text) }
            return texts
        }
    }

    @Test func `a copy gets what is new, over files that are put aside and containers that begin again`() async throws {
        try await withTemporaryDirectory("copy") { directory in
            var pair = try Pair(directory)
            #expect(try await pair.send() == nil)
            pair.write(["a", "b"])
            let first = try #require(try await pair.send())
            expectEqual(first.texts, ["a", "b"])
            #expect(first.isBeginning)
            #expect(try await pair.send() == nil, "nothing was written")
            pair.write(["c"])
            pair.rotate()
            pair.write(["d"])
            pair.write(["e"], to: "1.log")
            let second = try #require(try await pair.send())
            expectEqual(second.texts, ["c", "d", "e"])
            #expect(!second.isBeginning)
            try await expectEqual(pair.copied(), ["a", "b", "c", "d", "e"])
            try await expectEqual(pair.copied(.last), ["e"])
            try await expectEqual(pair.copied(.beforeLast), ["a", "b", "c", "d"])
        }
    }

    @Test func `who writes more than a copy keeps has the last of it there, without a gap`() async throws {
        try await withTemporaryDirectory("copy") { directory in
            var pair = try Pair(directory)
            pair.write(["old"])
            _ = try await pair.send()
            pair.write((0..<100).map { "line \($0)" })
            try await expectEqual(pair.send()?.isBeginning, true)
            let last = try await pair.copied()
            #expect(last == (100 - last.count..<100).map { "line \($0)" } && last.count > 15, "\(last)")
            for number in 100..<160 {
                pair.write(["line \(number)"])
                try await expectEqual(pair.send()?.isBeginning, false)
            }
            let now = try await pair.copied()
            #expect(now == (160 - now.count..<160).map { "line \($0)" } && (20...50).contains(now.count), "\(now)")
        }
    }

    @Test func `a copy that is lost is begun anew, and one that nobody needs goes`() async throws {
        try await withTemporaryDirectory("copy") { directory in
            var pair = try Pair(directory)
            pair.write(["a"])
            _ = try await pair.send()
            try await pair.copy.remove(task: "t")
            pair.write(["b"])
            #expect(try await pair.send() == nil)
            try await expectEqual(pair.send()?.texts, ["a", "b"])
            let part = TaskLogPart(attempt: 0, records: Array("2026-03-01T12:30:10.250000000Z stdout F x\n".utf8))
            _ = try await pair.copy.add([part], of: "u", isBeginning: true, bytesMax: 1_000)
            await expectEqual(pair.copy.tasks(), ["t", "u"])
            try await pair.copy.keep(only: ["u", "v"], bytesMax: 1_000)
            await expectEqual(pair.copy.tasks(), ["u"])
            try await pair.copy.keep(only: ["u"], bytesMax: 10)
            #expect(await pair.copy.tasks().isEmpty, "they have no room")
        }
    }

    @Test func `what was packed is had again, and nothing else`() {
        for bytes in [[], Array("line\n".utf8), Array(repeating: UInt8(7), count: 100_000)] as [[UInt8]] {
            let packed = PackedBytes.pack(bytes)
            expectEqual(PackedBytes.unpack(packed, count: bytes.count), bytes)
            expectEqual(PackedBytes.unpack(packed, count: bytes.count + 1), nil)
            #expect(PackedBytes.unpack(Array(packed.dropLast(3)), count: bytes.count) == nil || bytes.isEmpty)
        }
    }
}
