// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import FoundationEssentials
import TestSupport
import Testing

@testable import Console
@testable import RootCommand

@Suite struct AdminBackupTests {
    /// A backup with a schema that this build does not know. The last line is the SHA-256 of the lines before it.
    private static let newer = #"""
        hivemind-backup
        {"format":1,"version":"9.0.0","cluster_id":"c","node":"n1","created_at":"2026-03-01T12:30:05.250Z",\#
        "manifest":"{\"index\":33,\"schemaVersion\":999,\"bytes\":6}"}
        state
        b91610ff2166198cb826238327b30981f637a7be7c5b9f4272053467b0e74255

        """#

    /// Accepts a request for a stream and never answers.
    private struct SilentDaemon: Transport {
        let onRequest: @Sendable () -> Void

        func send(_ request: APIRequest) async throws -> APIReply { .empty }
        func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> { pieces(request) }

        func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
            onRequest()
            return AsyncThrowingStream {
                try await Task.sleep(for: .seconds(1_200))
                return nil
            }
        }
    }

    @Test func `a backup from a newer daemon is saved unless it is damaged`() async throws {
        try await withTemporaryDirectory { directory in
            let damaged = Self.newer.replacing("state", with: "stale")
            let daemon = FakeDaemon().on(
                "POST /v1/backup?", APIReply(status: 200, body: Array(Self.newer.utf8)),
                APIReply(status: 200, body: Array(damaged.utf8)))
            let saved = await hivemind("admin", "backup", directory.file("good"), daemon: daemon)
            expectEqual(saved.status, 0, "\(saved)")
            let text = try directory.read("good")
            expectEqual(text, Self.newer)
            expectEqual(daemon.requests.first?.silence, .seconds(300), "a daemon that hangs must end the command")
            let refused = await hivemind("admin", "backup", directory.file("bad"), daemon: daemon)
            #expect(refused.status != 0 && refused.err.contains("damaged"), "\(refused)")
            let files = try FileManager.default.contentsOfDirectory(atPath: directory.path)
            expectEqual(files, ["good"])
        }
    }

    @Test func `an interrupted backup leaves no file`() async throws {
        try await withTemporaryDirectory { directory in
            let (interrupts, interrupt) = AsyncStream<Void>.makeStream()
            var terminal = FakeTerminal().terminal(FakeDaemon(), .init())
            terminal.interrupts = { interrupts }
            terminal.connect = { _ in SilentDaemon { interrupt.yield() } }
            let status = await Terminal.$current.withValue(terminal) {
                await Hivemind.execute(["admin", "backup", directory.file("backup")])
            }
            expectEqual(status, 130)
            let files = try FileManager.default.contentsOfDirectory(atPath: directory.path)
            #expect(files.isEmpty)
        }
    }
}
