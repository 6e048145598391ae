// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Programs
import Synchronization
import TestSupport
import Testing

@testable import ContainerRuntime
@testable import TaskLogs

/// Runs the real log writer with pipes on its descriptors.
private struct Writer {
    let process: OwnedProcess
    private let stdout: Int32
    private let stderr: Int32

    static var program: String { "\(Repository.programs)/hivemind-log" }

    init(_ arguments: [String]) throws {
        let (out, err, ready) = try (ChildProcess.pipe(), ChildProcess.pipe(), ChildProcess.pipe())
        process = try OwnedProcess(Self.program, arguments, descriptors: [3: out[0], 4: err[0], 5: ready[1]])
        for descriptor in [out[0], err[0], ready[1]] { close(descriptor) }
        (stdout, stderr) = (out[1], err[1])
        var byte: UInt8 = 0
        guard read(ready[0], &byte, 1) == 1 else { throw TestFailure("the log writer did not become ready") }
        close(ready[0])
    }

    func out(_ text: String) { put(text, stdout) }
    func err(_ text: String) { put(text, stderr) }

    private func put(_ text: String, _ descriptor: Int32) {
        let bytes = Array(text.utf8)
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes { write(descriptor, $0.baseAddress.map { $0 + done }, $0.count - done) }
            guard count > 0 else { return }
            done += count
        }
    }

    func finish() -> Int32 {
        close(stdout)
        close(stderr)
        return process.wait()
    }
}

private func collect(_ store: TaskLogStore, _ query: TaskLogQuery) async throws -> [TaskLogLine] {
    var lines: [TaskLogLine] = []
    for try await batch in store.logs(query) { lines += batch.lines }
    return lines
}

struct TaskLogWriterTests {
    @Test
    func `lines of both streams are stamped and the last one needs no line end`() throws {
        let directory = try OwnedDirectory()
        let path = directory.path + "/a/b/0.log"
        let writer = try Writer(["files", "3", "path", path, "max_bytes", "100000"])
        writer.out("one\n")
        writer.err("two\n")
        writer.out("\nlast")
        expectEqual(writer.finish(), 0)
        let lines = String(decoding: try #require(readFile(path)), as: UTF8.self).split(separator: "\n")
        expectEqual(lines.count, 4)
        #expect(lines.allSatisfy { TaskLogRecord(Array($0.utf8)[...]) != nil })
        expectEqual(lines.filter { $0.contains(" stdout F") }.map { $0.dropFirst(39) }, [" one", " ", "-last"])
        expectEqual(lines.filter { $0.hasSuffix(" stderr F two") }.count, 1)
        var status = stat()
        expectEqual(stat(path, &status), 0)
        expectEqual(status.st_mode & 0o777, 0o640)
    }

    @Test
    func `what a process wrote last is waited for once it has ended`() async throws {
        let directory = try OwnedDirectory()
        let writer = try Writer(["path", directory.path + "/t/0.log"])
        let files = TaskLogDirectory(path: directory.path + "/t")
        // It is written when it is known that nothing follows on the same line.
        writer.out("last")
        #expect(!files.waitForWriters(atMost: 0))
        var query = TaskLogQuery(task: "t")
        query.isEnding = true
        async let lines = collect(TaskLogStore(directory: directory.path), query)
        expectEqual(writer.finish(), 0)
        try await expectEqual(lines.map(\.text), ["last"])
        #expect(files.waitForWriters(atMost: 0))
    }

    /// `hivemind run` in front: its output goes through pipes, and was nowhere once it had been shown.
    @Test(arguments: [nil, "/nowhere/terminal"])
    func `what goes to whoever is attached is in the log as well`(terminal: String?) async throws {
        let directory = try OwnedDirectory()
        let (out, err) = try (ChildProcess.pipe(), ChildProcess.pipe())
        let arguments = ["path", directory.path + "/t/0.log"] + (terminal.map { ["terminal", $0] } ?? [])
        let session = LoggedSession(
            PipeSession(PipeSession.Ends(output: out[0], errors: err[0]), PipeSession.Peer(exitCode: { 3 })),
            try TaskLogWriter(program: Writer.program, arguments))
        let long = String(repeating: "0123456789", count: 20_000)
        let status = PlainThread.start {
            for piece in [long, "\r\nlast\r\n"] {
                var rest = Array(piece.utf8)[...]
                while !rest.isEmpty {
                    let count = rest.withUnsafeBytes { write(out[1], $0.baseAddress, $0.count) }
                    guard count > 0 else { break }
                    rest = rest.dropFirst(count)
                }
            }
            close(out[1])
            close(err[1])
        }
        expectEqual(status, 0)
        var shown: [UInt8] = []
        while let output = try await session.read() {
            if case .output(let bytes) = output { shown += bytes }
            if case .ended(let code) = output { expectEqual(code, 3) }
        }
        expectEqual(shown, Array("\(long)\r\nlast\r\n".utf8))
        let ending = terminal == nil ? "\r" : ""
        try await eventually("it is written") {
            let lines = try await collect(TaskLogStore(directory: directory.path), TaskLogQuery(task: "t"))
            return lines.map(\.text) == [long + ending, "last" + ending]
        }
    }

    @Test
    func `a long line is cut into parts that join to the same text`() async throws {
        let directory = try OwnedDirectory()
        let writer = try Writer(["path", directory.path + "/t/0.log"])
        let long = String(repeating: "0123456789", count: 10_000)
        writer.out(long + "\n" + String(repeating: "x", count: 16384) + "\nshort\n")
        expectEqual(writer.finish(), 0)
        let bytes = try #require(readFile(directory.path + "/t/0.log"))
        #expect(bytes.split(separator: UInt8(ascii: "\n")).allSatisfy { $0.count <= 16384 + 40 })
        let lines = try await collect(TaskLogStore(directory: directory.path), TaskLogQuery(task: "t"))
        expectEqual(lines.map(\.text), [long, String(repeating: "x", count: 16384), "short"])
    }

    @Test
    func `rotation keeps the newest lines in a bounded number of files and loses none between them`() async throws {
        let directory = try OwnedDirectory()
        let writer = try Writer(["max_bytes", "8192", "path", directory.path + "/t/0.log", "files", "3"])
        for number in 0..<2000 { writer.out("line \(number)\n") }
        expectEqual(writer.finish(), 0)
        expectEqual(readFile(directory.path + "/t/0.log.3"), nil)
        for name in ["0.log", "0.log.1", "0.log.2"] {
            #expect(try #require(readFile("\(directory.path)/t/\(name)")).count <= 8192)
        }
        let lines = try await collect(TaskLogStore(directory: directory.path), TaskLogQuery(task: "t")).map(\.text)
        expectEqual(lines.last, "line 1999")
        let first = try #require(lines.first?.split(separator: " ").last.flatMap { Int($0) })
        expectEqual(lines, (first..<2000).map { "line \($0)" })
        #expect(lines.count > 250)
        expectEqual(readFile(directory.path + "/t/0.log.cut"), Array("\(first)".utf8), "as many as are missing")
    }

    @Test
    func `a terminal stays open between those who come, shows each what they are there for, and is logged`() throws {
        let directory = try OwnedDirectory()
        let input = open(try OpenTerminal.make(in: directory.path), O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        defer { close(input) }
        let log = directory.path + "/t/0.log"
        let writer = try Writer(["path", log, "terminal", OpenTerminal.path(in: directory.path)])
        func typed() -> (count: Int, text: String) {
            var buffer = [UInt8](repeating: 0, count: 100)
            let count = read(input, &buffer, buffer.count)
            return (count, String(decoding: buffer.prefix(max(0, count)), as: UTF8.self))
        }
        func shown(to ends: PipeSession.Ends) -> String {
            var wanted = pollfd(fd: ends.output, events: Int16(POLLIN), revents: 0)
            var buffer = [UInt8](repeating: 0, count: 100)
            guard poll(&wanted, 1, 10_000) == 1 else { return "" }
            let count = read(ends.output, &buffer, buffer.count)
            return String(decoding: buffer.prefix(max(0, count)), as: UTF8.self)
        }
        writer.out("before\r\n")
        // The log has it: whoever comes now is too late for it.
        while !(readFile(log).map { String(decoding: $0, as: UTF8.self) } ?? "").contains("before") { sched_yield() }
        for word in ["first", "second"] {
            let ends = try #require(try OpenTerminal.open(in: directory.path))
            #expect(throws: RuntimeError.self) { try OpenTerminal.open(in: directory.path) }
            expectEqual(write(ends.input, word, word.utf8.count), word.utf8.count)
            expectEqual(typed().text, word)
            writer.out("\(word)\r\n$ ")
            expectEqual(shown(to: ends), "\(word)\r\n$ ")
            close(ends.input)
            close(ends.output)
            expectEqual(typed().count, -1, "no end of the input")
        }
        expectEqual(writer.finish(), 0)
        let lines = String(decoding: try #require(readFile(log)), as: UTF8.self).split(separator: "\n")
        expectEqual(lines.map { $0.dropFirst(40) }, ["before", "first", "$ second", "$ "])
        #expect(try OpenTerminal.open(in: directory.path + "/t") == nil, "a container without")
    }

    @Test
    func `sigterm does not end it while output goes on`() throws {
        let directory = try OwnedDirectory()
        let writer = try Writer(["path", directory.path + "/t/0.log"])
        writer.out("before\n")
        writer.process.signal(SIGTERM)
        writer.process.signal(SIGHUP)
        writer.out("after\n")
        expectEqual(writer.finish(), 0)
        let text = String(decoding: try #require(readFile(directory.path + "/t/0.log")), as: UTF8.self)
        #expect(text.contains("before") && text.contains("after"))
    }

    @Test(.enabled(if: getuid() == 0, "needs root to mount a small file system"))
    func `a full disk neither blocks nor is hidden`() async throws {
        let directory = try OwnedDirectory()
        let disk = directory.path + "/disk"
        mkdir(disk, 0o755)
        guard mount("hivemind-test", disk, "tmpfs", 0, "size=64k") == 0 else { throw TestFailure("no tmpfs") }
        defer { umount2(disk, Int32(MNT_DETACH)) }
        let writer = try Writer(["path", disk + "/t/0.log", "max_bytes", "1000000"])
        let filler = String(repeating: "f", count: 100)
        for _ in 0..<3000 { writer.out(filler + "\n") }
        // Everything was taken although most of it had no place.
        let path = disk + "/t/0.log"
        #expect(try await eventually { (readFile(path)?.count ?? 0) > 30_000 })
        // What is still on its way may fill the place again, so it is made again and again.
        var text = ""
        #expect(
            try await eventually {
                text += String(decoding: readFile(path) ?? [], as: UTF8.self)
                if text.contains("again") { return true }
                truncate(path, 0)
                writer.err("again\n")
                return false
            })
        expectEqual(writer.finish(), 0)
        #expect(text.contains(" lines were lost: No space left on device]"))
    }

    @Test(arguments: [
        ["path"], ["path", "relative"], ["path", "/tmp/x", "what", "1"], ["path", "/tmp/x", "files", "0"], [],
    ])
    func `wrong arguments end it with code 2`(arguments: [String]) throws {
        try expectEqual(OwnedProcess.run(Writer.program, arguments), 2)
    }
}

struct TaskLogStoreTests {
    private func record(_ second: Int, _ text: String, _ tag: String = "F", stream: String = "stdout") -> [UInt8] {
        let digits = String(second + 100).dropFirst()
        return Array("2026-03-01T12:30:\(digits).000000000Z \(stream) \(tag) \(text)\n".utf8)
    }

    private func make() throws -> (OwnedDirectory, TaskLogStore) {
        let directory = try OwnedDirectory()
        mkdir(directory.path + "/t", 0o755)
        return (directory, TaskLogStore(directory: directory.path))
    }

    @Test
    func `attempts and rotations are read in the order written`() async throws {
        let (directory, store) = try make()
        _ = try directory.write("t/0.log.1", record(1, "a") + record(2, "b1", "P"))
        _ = try directory.write("t/0.log", record(3, "x", stream: "stderr") + record(3, "b2"))
        _ = try directory.write("t/10.log", record(6, "d") + record(7, "open", "P"))
        _ = try directory.write("t/2.log", record(4, "c") + Array("garbage\n".utf8))
        _ = try directory.write("t/2.log.next", record(4, "no"))
        let all = try await collect(store, TaskLogQuery(task: "t"))
        expectEqual(all.map(\.text), ["a", "x", "b1b2", "c", "d", "open"])
        expectEqual(all.map(\.stream), [.stdout, .stderr, .stdout, .stdout, .stdout, .stdout])
        let since = try await collect(store, TaskLogQuery(task: "t", since: Timestamp("2026-03-01T12:30:04Z")))
        expectEqual(since.map(\.text), ["c", "d", "open"])
    }

    @Test(arguments: [0, 1, 2, 3, 5, 500, 3999, 4000, 9000])
    func `the last lines are found over files`(count: Int) async throws {
        let (directory, store) = try make()
        var lines: [String] = []
        for (file, range) in [("t/0.log.1", 0..<1500), ("t/0.log", 1500..<1501), ("t/1.log", 1501..<4000)] {
            var bytes: [UInt8] = []
            for number in range {
                let text = "\(number) " + String(repeating: "y", count: number % 97)
                lines.append(text)
                bytes +=
                    number % 10 == 0
                    ? record(1, "\(text.prefix(2))", "P") + record(1, "\(text.dropFirst(2))") : record(1, text)
            }
            _ = try directory.write(file, bytes)
        }
        try await expectEqual(store.tail(task: "t", lines: count).map(\.text), lines.suffix(count))
    }

    @Test
    func `the tail of interleaved partial lines is whole`() async throws {
        let (directory, store) = try make()
        _ = try directory.write(
            "t/0.log",
            record(1, "old") + record(2, "A", "P") + record(2, "err", stream: "stderr") + record(3, "B"))
        try await expectEqual(store.tail(task: "t", lines: 1).map(\.text), ["AB"])
        try await expectEqual(store.tail(task: "t", lines: 2).map(\.text), ["err", "AB"])
    }

    @Test
    func `lines are chosen by time, expression and container, and counted after that`() async throws {
        let (directory, store) = try make()
        _ = try directory.write("t/0.log", record(1, "old error"))
        _ = try directory.write("t/1.log", record(2, "an error", "P") + record(2, " here") + record(3, "fine"))
        _ = try directory.write("t/2.log", record(4, "error 4") + record(5, "fine") + record(6, "error 6"))
        func texts(_ change: (inout TaskLogQuery) -> Void) async throws -> [String] {
            var query = TaskLogQuery(task: "t")
            change(&query)
            return try await collect(store, query).map(\.text)
        }
        let errors = try LinePattern("error")
        try await expectEqual(texts { $0.pattern = errors }, ["old error", "an error here", "error 4", "error 6"])
        try await expectEqual(texts { ($0.pattern, $0.tail) = (errors, 2) }, ["error 4", "error 6"])
        let early = Timestamp("2026-03-01T12:30:04Z")
        try await expectEqual(texts { ($0.until, $0.tail) = (early, 2) }, ["fine", "error 4"])
        try await expectEqual(texts { ($0.since, $0.until) = (early, early) }, ["error 4"])
        try await expectEqual(texts { $0.containers = .last }, ["error 4", "fine", "error 6"])
        try await expectEqual(texts { $0.containers = .beforeLast }, ["an error here", "fine"])
        try await expectEqual(texts { ($0.containers, $0.tail) = (.beforeLast, 1) }, ["fine"])
    }

    @Test
    func `it is said when lines were wanted that are not kept any more`() async throws {
        let (directory, store) = try make()
        _ = try directory.write("t/0.log", record(3, "a") + record(4, "b"))
        func keptSince(_ query: TaskLogQuery) async throws -> Timestamp? {
            for try await batch in store.logs(query) where batch.keptSince != nil { return batch.keptSince }
            return nil
        }
        try await expectEqual(keptSince(TaskLogQuery(task: "t")), nil)
        _ = try directory.write("t/0.log.cut", [])
        let first = Timestamp("2026-03-01T12:30:03Z")
        try await expectEqual(keptSince(TaskLogQuery(task: "t")), first)
        try await expectEqual(keptSince(TaskLogQuery(task: "t", since: first)), nil)
        try await expectEqual(keptSince(TaskLogQuery(task: "t", tail: 2)), nil)
        try await expectEqual(keptSince(TaskLogQuery(task: "t", tail: 3)), first)
    }

    @Test
    func `what is not text is kept byte for byte beside its text`() async throws {
        let (directory, store) = try make()
        _ = try directory.write("t/0.log", Array(record(1, "x").dropLast()) + [0, 0xFF, 0x0A])
        let line = try #require(try await collect(store, TaskLogQuery(task: "t")).first)
        expectEqual(line.text, "x\0\u{FFFD}")
        expectEqual(line.bytes, "eAD/")
    }

    @Test
    func `following goes over rotation and new attempts and ends with the logs`() async throws {
        let (directory, store) = try make()
        _ = try directory.write("t/0.log", record(1, "0"))
        let seen = Mutex<[String]>([])
        let reader = Task {
            for try await batch in store.logs(TaskLogQuery(task: "t", follow: true)) {
                seen.withLock { $0 += batch.lines.map(\.text) }
            }
        }
        #expect(try await eventually { seen.withLock { $0 } == (0..<1).map(String.init) })
        _ = try directory.write("t/0.log", record(1, "1"))
        #expect(try await eventually { seen.withLock { $0 } == (0..<2).map(String.init) })
        for number in 2..<6 {
            rename(directory.path + "/t/0.log", directory.path + "/t/0.log.1")
            _ = try directory.write("t/0.log", record(1, "\(number)"))
            #expect(try await eventually { seen.withLock { $0 } == (0..<number + 1).map(String.init) })
        }
        _ = try directory.write("t/1.log", record(1, "6"))
        #expect(try await eventually { seen.withLock { $0 } == (0..<7).map(String.init) })
        try await store.remove(task: "t")
        _ = try await reader.value
        #expect(try await collect(store, TaskLogQuery(task: "t")).isEmpty)
        try await store.remove(task: "t")
    }

    @Test
    func `following waits for the first line and stops when cancelled`() async throws {
        let (directory, store) = try make()
        let reader = Task {
            try await store.logs(TaskLogQuery(task: "later", follow: true)).first { !$0.lines.isEmpty }?.lines[0].text
        }
        mkdir(directory.path + "/later", 0o755)
        _ = try directory.write("later/0.log", record(1, "hello"))
        try await expectEqual(reader.value, "hello")
        let other = Task { try await store.logs(TaskLogQuery(task: "never", follow: true)).first { !$0.lines.isEmpty } }
        other.cancel()
        _ = await other.result
    }

    @Test
    func `old attempts are pruned and ids cannot leave the directory`() async throws {
        let (directory, store) = try make()
        for attempt in 0..<6 { _ = try directory.write("t/\(attempt).log", record(attempt, "\(attempt)")) }
        await store.prune(task: "t", keepingAttempts: 2)
        try await expectEqual(collect(store, TaskLogQuery(task: "t")).count, 6, "they are small")
        await store.prune(task: "t", keepingAttempts: 2, bytesMax: 1)
        try await expectEqual(collect(store, TaskLogQuery(task: "t")).map(\.text), ["4", "5"])
        for id in ["..", ".", "", "../t", "a/b"] {
            #expect(try await collect(store, TaskLogQuery(task: TaskID(id))).isEmpty)
            try await store.remove(task: TaskID(id))
        }
        #expect(readFile(directory.path + "/t/5.log") != nil)
    }
}
