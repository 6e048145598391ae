// SPDX-License-Identifier: Apache-2.0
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
        #expect(lines.last == "0 1 2 3 5 7 /etc", "\(outcome.text)")
    }

    @Test func `what a program writes is bounded, and its end is told`() throws {
        let outcome = try #require(try shell("echo abcdef; exit 3").run(bytesMax: 4, within: .seconds(30)))
        #expect(outcome.status == 3 && outcome.text == "abcd")
        let killed = try #require(try shell("kill -9 $$").run(bytesMax: 4, within: .seconds(30)))
        #expect(killed.status == 128 + SIGKILL)
        let fault = #expect(throws: ProgramFault.self) { try ProgramStart("/nowhere", []).begin() }
        #expect(fault?.number == ENOENT)
    }

    @Test func `a program that takes too long ends with all that it has started`() throws {
        let begun = ContinuousClock.now
        #expect(try shell("sleep 60 & wait").run(bytesMax: 4, within: .milliseconds(200)) == nil)
        #expect(ContinuousClock.now - begun < .seconds(30))
    }
}
