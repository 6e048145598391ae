// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Programs
import Testing

/// Programs get what they are given, and end when they are told to.
@Suite struct ProgramStartTests {
    private func shell(_ script: String, _ variables: [String: String] = [:]) -> ProgramStart {
        ProgramStart("/bin/sh", ["-c", script], environment: variables)
    }

    @Test func `a program has its own variables and files, and nothing else of this process`() throws {
        let own = open("/dev/null", O_RDONLY)
        defer { close(own) }
        // As a library may leave one open.
        let leaked = fcntl(own, F_DUPFD, 40)
        defer { close(leaked) }
        var start = shell("echo $A; ls /proc/self/fd | tr '\\n' ' '; readlink /proc/self/fd/7", ["A": "b"])
        (start.files[5], start.files[7]) = (.open(own), .path("/etc", flags: O_RDONLY))
        let outcome = try #require(try start.run(bytesMax: 1_000, within: .seconds(30)))
        let lines = outcome.text.split(separator: "\n")
        #expect(outcome.status == 0 && lines.first == "b", "\(outcome.text)")
        // 3 is the directory that `ls` reads.
        expectEqual(lines.last, "0 1 2 3 5 7 /etc", "\(outcome.text)")
    }

    @Test func `what a program writes is bounded, and its end is told`() throws {
        let outcome = try #require(try shell("echo abcdef; exit 3").run(bytesMax: 4, within: .seconds(30)))
        expectEqual(outcome.status, 3)
        expectEqual(outcome.text, "abcd")
        let killed = try #require(try shell("kill -9 $$").run(bytesMax: 4, within: .seconds(30)))
        expectEqual(killed.status, 128 + SIGKILL)
        let fault = #expect(throws: ProgramFault.self) { try ProgramStart("/nowhere", []).begin() }
        expectEqual(fault?.number, ENOENT)
    }

    @Test func `a program that takes too long ends with all that it has started`() throws {
        let begun = ContinuousClock.now
        try expectEqual(shell("sleep 60 & wait").run(bytesMax: 4, within: .milliseconds(200)), nil)
        #expect(ContinuousClock.now - begun < .seconds(30))
    }

    @Test func `a command is found in PATH and inherits the environment and open descriptors`() throws {
        let own = open("/etc", O_RDONLY | O_CLOEXEC)
        defer { close(own) }
        let passed = fcntl(own, F_DUPFD, 60)
        defer { close(passed) }
        let script = "echo $PATH; readlink /proc/self/fd/\(passed) /proc/self/fd/0; cut -d' ' -f5 /proc/self/stat"
        let outcome = try #require(try ProgramStart.command(["sh", "-c", script]).run(bytesMax: 9_000, within: nil))
        var input = [UInt8](repeating: 0, count: 4_096)
        let count = input.withUnsafeMutableBytes { buffer in
            buffer.withMemoryRebound(to: CChar.self) {
                $0.baseAddress.map { readlink("/proc/self/fd/0", $0, 4_096) } ?? 0
            }
        }
        let path = String(cString: try #require(getenv("PATH")))
        let standardInput = String(decoding: input.prefix(max(0, count)), as: UTF8.self)
        expectEqual(outcome.text, "\(path)\n/etc\n\(standardInput)\n\(getpgrp())\n")
    }

    @Test func `only a command inherits ignored signals, and no program inherits blocked ones`() throws {
        // No other test uses this signal.
        let before = signal(SIGVTALRM, SIG_IGN)
        defer { signal(SIGVTALRM, before) }
        var (blocked, mask) = (sigset_t(), sigset_t())
        sigfillset(&blocked)
        pthread_sigmask(SIG_BLOCK, &blocked, &mask)
        defer { pthread_sigmask(SIG_SETMASK, &mask, nil) }
        func signals(_ start: ProgramStart) throws -> [UInt64] {
            let text = try #require(try start.run(bytesMax: 1_000, within: .seconds(30))).text
            return text.split(separator: "\n").compactMap { UInt64($0.suffix(16), radix: 16) }
                .map { $0 >> UInt64(SIGVTALRM - 1) & 1 }
        }
        let arguments = ["-E", "^Sig(Blk|Ign)", "/proc/self/status"]
        try expectEqual(signals(.command(["grep"] + arguments)), [0, 1])
        try expectEqual(signals(ProgramStart("grep", arguments)), [0, 0])
    }

    @Test func `a command that takes too long is killed without its process group`() throws {
        let begun = ContinuousClock.now
        try expectEqual(ProgramStart.command(["sleep", "60"]).run(bytesMax: 4, within: .milliseconds(100)), nil)
        #expect(ContinuousClock.now - begun < .seconds(30))
    }

    @Test func `pipes carry input and output, and reading can stop at a limit`() throws {
        let (input, output) = (try ProgramPipe(), try ProgramPipe())
        let files: [Int32: ProgramStart.File] = [0: .open(input.reader), 1: .open(output.writer), 2: .nothing]
        let pid = try ProgramStart.command(["sh", "-c", "exec yes $(cat)"], files: files).begin()
        defer {
            kill(pid, SIGKILL)
            _ = ProgramStart.wait(for: pid)
        }
        input.closeReader()
        output.closeWriter()
        input.send(Array("ab".utf8))
        expectEqual(output.receive(bytesMax: 5, drains: false, until: .now + .seconds(30)), Array("ab\nab".utf8))
    }
}
