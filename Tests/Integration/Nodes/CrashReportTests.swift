// SPDX-License-Identifier: Apache-2.0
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

        func signal(_ number: Int32) {
            guard process.isRunning, let text = try? directory.read("\(name).pid") else { return }
            if let pid = Int32(text.filter(\.isNumber)) { kill(pid, number) }
        }

        func expectBacktrace(naming function: String) async throws {
            signal(SIGSEGV)
            #expect(try await process.wait(within: .seconds(60)) == 128 + SIGSEGV)
            let text = try directory.read("\(name).out")
            let frames = text.split(whereSeparator: \.isNewline).filter { $0.hasSuffix(" in \(name)") }
            #expect(frames.contains { $0.contains(function) }, "\(text)")
            #expect(!["Registers", "Press ", "failed to suspend"].contains { text.contains($0) }, "\(text)")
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
            try await daemon.wait(for: "raised the cluster's feature level")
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
