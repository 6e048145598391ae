// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Archive
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import Console
@testable import RootCommand

@Suite struct CopyInterruptTests {
    /// Answers like `daemon`, except that the session's output comes from `output`.
    private struct StreamingDaemon: Transport {
        let daemon: FakeDaemon
        let output: AsyncThrowingStream<[UInt8], any Error>

        func send(_ request: APIRequest) async throws -> APIReply { try await daemon.send(request) }
        func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> { daemon.lines(request) }
        func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> { output }
    }

    @Test func `an interrupted copy out of a container leaves no partial file`() async throws {
        try await withTemporaryDirectory { directory in
            let daemon = FakeDaemon()
                .on("GET /v1/tasks?", .ok(TaskListView(items: [Sample.task("t1")], index: 5)))
                .on("POST /v1/sessions", .ok(SessionView(id: "s1", task: "t1", node: "alpha"), status: 201))
            var frame: [UInt8] = []
            let start = TarMember.head("big", sizeBytes: 1 << 20) + [UInt8](repeating: 1, count: 16_384)
            SessionFrame.output(start).append(to: &frame)
            let (output, sender) = AsyncThrowingStream<[UInt8], any Error>.makeStream()
            sender.yield(frame)
            let (interrupts, interrupt) = AsyncStream<Void>.makeStream()
            var terminal = FakeTerminal().terminal(daemon, .init())
            terminal.interrupts = { interrupts }
            terminal.connect = { _ in StreamingDaemon(daemon: daemon, output: output) }
            let target = directory.file("new")
            async let status = Terminal.$current.withValue(terminal) {
                await Hivemind.execute(["cp", "web:/big", target])
            }
            try await eventually("the copy creates its file", within: .seconds(300)) {
                FileManager.default.fileExists(atPath: target)
            }
            interrupt.yield()
            let code = await status
            let files = try FileManager.default.contentsOfDirectory(atPath: directory.path)
            #expect(code == 130 && files.isEmpty, "\(code) \(files)")
            sender.finish()
        }
    }
}
