// SPDX-License-Identifier: Apache-2.0
import Foundation
import TestSupport
import Testing

extension BlackBox.Installation {
    private static func expectBacktrace(_ text: String, of program: String, naming function: String) {
        #expect(text.contains("*** Program crashed"), "\(text)")
        let frames = text.split(whereSeparator: \.isNewline).filter { $0.hasSuffix(" in \(program)") }
        #expect(frames.contains { $0.contains(function) }, "\(text)")
        #expect(!text.contains("Registers") && !text.contains("Press "), "\(text)")
    }

    @Test func `an installed program that gets SIGSEGV prints function names, no registers, and ends`() async throws {
        try await withTemporaryDirectory("crash") { directory in
            let prefix = try await Self.install(into: directory)
            try await withTestDaemon("crash", ["--runtime", "simulated"], program: "\(prefix)/bin/hivemind") { daemon in
                /// Starts `command` by its bare name, on a terminal, and crashes it once it has written `marker`.
                func crash(_ command: String, once marker: String) async throws -> String {
                    let line = "cd \(directory.path); echo $$ >pid; PATH=\(prefix)/bin exec \(command)"
                    let process = try ChildProcess(
                        ["script", "--quiet", "--return", "--flush", "--command", line, "/dev/null"],
                        environment: ["HIVEMIND_SOCKET": daemon.socket, "SHELL": "/bin/sh"],
                        log: directory.file("terminal"))
                    defer { process.signalGroup(SIGKILL) }
                    try await eventually("`\(command)` runs") { (try? directory.read(marker))?.isEmpty == false }
                    let pid = try #require(Int32(try directory.read("pid").filter(\.isNumber)))
                    kill(pid, SIGSEGV)
                    #expect(try await process.wait(within: .seconds(60)) == 128 + SIGSEGV)
                    let text = try directory.read("terminal")
                    try await Shell.run(["rm", directory.file("terminal")]).checked()
                    return text
                }
                let client = try await crash("hivemind ps --watch", once: "terminal")
                Self.expectBacktrace(client, of: "hivemind", naming: "HTTPClient")

                let pipe = directory.file("pipe")
                try await Shell.run(["mkfifo", pipe]).checked()
                let input = open(pipe, O_RDWR | O_CLOEXEC)
                defer { close(input) }
                _ = write(input, "line\n", 5)
                let capture = try await crash(
                    "hivemind-log path \(directory.file("log")) 3<pipe 4<pipe 5>/dev/null", once: "log")
                Self.expectBacktrace(capture, of: "hivemind-log", naming: "Capture")

                daemon.signal(SIGSEGV)
                #expect(try await daemon.waitEnd(within: .seconds(60)) == 128 + SIGSEGV)
                Self.expectBacktrace(daemon.log, of: "hivemindd", naming: "SelectableEventLoop")
            }
        }
    }
}
