// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import TestSupport
import Testing

extension BlackBox.Installation {
    /// An installed program, started by its bare name on a terminal, where the runtime's default is to wait for a key.
    private struct Running {
        let directory: TemporaryDirectory
        let name: String
        let process: ChildProcess

        init(_ command: String, as name: String, prefix: String, in directory: TemporaryDirectory) throws {
            self.directory = directory
            self.name = name
            // Other tests turn backtraces off. This one needs the defaults.
            let line = "cd \(directory.path); echo $$ >\(name).pid; unset SWIFT_BACKTRACE; PATH=\(prefix)/bin exec "
            process = try ChildProcess(
                ["unshare", "--net", "script", "-qef", "--command", line + command, "/dev/null"],
                environment: ["HIVEMIND_SOCKET": directory.file("socket"), "SHELL": "/bin/sh"],
                log: directory.file("\(name).out"))
        }

        func wait(for text: String, in file: String? = nil) async throws {
            try await eventually("\(name) writes `\(text)`") {
                (try? directory.read(file ?? "\(name).out"))?.contains(text) == true
            }
        }

        private var pid: Int32? { (try? directory.read("\(name).pid")).flatMap { Int32($0.filter(\.isNumber)) } }

        func signal(_ number: Int32) {
            if process.isRunning, let pid { kill(pid, number) }
        }

        /// A backtrace lacks the threads that block all three signals. glibc blocks them briefly while a thread starts,
        /// exits or spawns a process, so the runtime's warning "failed to suspend thread" is not a fault in itself.
        private func expectSuspendableThreads() async throws {
            let signals = [SIGUSR1, SIGUSR2, SIGPROF].reduce(UInt64(0)) { $0 | 1 << UInt64($1 - 1) }
            let threads = "/proc/\(try #require(pid))/task"
            try await eventually("the crash handler can suspend every thread of \(name)") { () -> Bool in
                try FileManager.default.contentsOfDirectory(atPath: threads).allSatisfy { thread in
                    let status = try String(contentsOfFile: "\(threads)/\(thread)/status", encoding: .utf8)
                    let line = status.split(separator: "\n").first { $0.hasPrefix("SigBlk:") }
                    let blocked = line.flatMap { UInt64($0.suffix(16), radix: 16) } ?? .max
                    return blocked & signals != signals
                }
            }
        }

        func expectBacktrace(naming function: String) async throws {
            try await expectSuspendableThreads()
            signal(SIGSEGV)
            try await expectEqual(process.wait(within: .seconds(60)), 128 + SIGSEGV)
            let text = try directory.read("\(name).out")
            let frames = text.split(whereSeparator: \.isNewline).filter { $0.hasSuffix(" in \(name)") }
            #expect(frames.contains { $0.contains(function) }, "\(text)")
            let unwanted = ["Registers", "Press "].filter { text.contains($0) }
            expectEqual(unwanted, [], "\(text)")
        }
    }

    @Test func `an installed program that gets SIGSEGV prints function names, no registers, and ends`() async throws {
        try await withTemporaryDirectory("crash") { directory in
            let prefix = try await Self.install(into: directory)
            var started: [Running] = []
            defer { for program in started { program.signal(SIGKILL) } }
            func start(_ command: String, as name: String) throws -> Running {
                let program = try Running(command, as: name, prefix: prefix, in: directory)
                started.append(program)
                return program
            }

            let daemon = try start(
                "hivemind daemon --runtime simulated --data-dir \(directory.file("data"))", as: "hivemindd")
            try await daemon.wait(for: "api listening")
            let client = try start("hivemind ps --watch", as: "hivemind")
            try await client.wait(for: "RESTARTS")
            // The client's tasks are suspended while it waits, so its threads are in Dispatch.
            try await client.expectBacktrace(naming: "_dispatch_")
            try await daemon.expectBacktrace(naming: "SelectableEventLoop.run()")

            try await Shell.run(["mkfifo", directory.file("pipe")]).checked()
            let capture = try start(
                "hivemind-log path \(directory.file("log")) 3<>pipe 4</dev/null 5>ready", as: "hivemind-log")
            try await capture.wait(for: "\u{1}", in: "ready")
            try await capture.expectBacktrace(naming: "LogCapture")
        }
    }
}
