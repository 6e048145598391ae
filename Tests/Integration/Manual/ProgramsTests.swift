// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import TestSupport
import Testing

/// `hivemind` and `hivemindd` as separate processes.
struct ProgramsTests {
    private let client = Repository.binary

    @Test func `the client links no library of the daemon`() async throws {
        let libraries = try await Shell.run(["ldd", client]).checked().stdout
        #expect(libraries.contains("libc.so"))
        for name in ["libnftables", "libnl", "libseccomp", "libsqlite3"] { #expect(!libraries.contains(name)) }
    }

    @Test func `the client alone describes the daemon verbs and explains why it cannot run them`() async throws {
        try await withTemporaryDirectory("client") { directory in
            let alone = directory.file("hivemind")
            try await Shell.run(["cp", client, alone]).checked()
            let help = try await Shell.run([alone, "daemon", "--help"]).checked()
            #expect(help.stdout.contains("--data-dir"))
            for words in [["daemon"], ["admin", "log", "verify"]] {
                let result = try await Shell.run([alone] + words)
                #expect(result.status == 6 && result.stderr.contains("install the full hivemind package"), "\(result)")
            }
        }
    }

    /// The first verb is replaced from the main thread, the second from a worker thread that blocks signals.
    @Test(arguments: [["daemon", "--ipv6"], ["admin", "log", "verify"]])
    func `hivemindd replaces the client with the same pid and no blocked signals`(words: [String]) async throws {
        try await withTemporaryDirectory("exec") { directory in
            let (copy, daemon) = (directory.file("hivemind"), directory.file("hivemindd"))
            try await Shell.run(["cp", client, copy]).checked()
            // awk and not a shell, because a shell clears the signal mask.
            let script = """
                #!/usr/bin/awk -f
                BEGIN {
                    while ((getline < "/proc/self/status") > 0) if ($1 == "Pid:" || $1 == "SigBlk:") print $2
                    print ENVIRON["MARK"]
                    for (i = 1; i < ARGC; i++) print ARGV[i]
                }

                """
            try script.write(toFile: directory.file("script"), atomically: true, encoding: .utf8)
            try await Shell.run(["install", directory.file("script"), daemon]).checked()
            let link = directory.file("links/hivemind")
            try FileManager.default.createDirectory(atPath: directory.file("links"), withIntermediateDirectories: true)
            try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: copy)
            let lines = try await Shell.run(
                ["sh", "-c", #"echo $$; exec "$@""#, "sh", link] + words, environment: ["MARK": "kept"]
            ).checked().lines
            let pid = try #require(lines.first)
            expectEqual(lines, [pid, pid, "0000000000000000", "kept"] + words)
        }
    }
}
