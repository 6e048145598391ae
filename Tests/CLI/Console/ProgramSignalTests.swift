// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import CommandSupport

/// Ctrl-C and its like while a program runs in a container.
@Suite struct ProgramSignalTests {
    /// Its program ends when it hears of a signal.
    private struct PoliteDaemon: Transport {
        static let path = "/v1/sessions/s1/signal"

        let daemon: FakeDaemon

        func send(_ request: APIRequest) async throws -> APIReply { try await daemon.send(request) }
        func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> { daemon.lines(request) }

        func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
            AsyncThrowingStream { continuation in
                Task {
                    do {
                        // It passes several tasks, and each waits its turn behind all other tests.
                        try await eventually("a signal comes", within: .seconds(1_200)) {
                            daemon.log.contains("POST \(Self.path)")
                        }
                        for try await piece in daemon.pieces(request) { continuation.yield(piece) }
                        continuation.finish()
                    } catch { continuation.finish(throwing: error) }
                }
            }
        }
    }

    @Test func `a program hears them, and ends this command with its code`() async throws {
        var frames: [UInt8] = []
        for frame in [SessionFrame.output(Array("bye\n".utf8)), .ended(code: 3)] { frame.append(to: &frames) }
        let daemon = FakeDaemon()
            .on("POST /v1/sessions", .ok(SessionView(id: "s1", task: "t1", node: "alpha"), status: 201))
            .on("GET /v1/sessions/s1/output", APIReply(status: 200, body: frames))
            .on("POST \(PoliteDaemon.path)", .empty)
        let fake = FakeTerminal()
        let run = ProgramRun(
            client: Client(transport: PoliteDaemon(daemon: daemon), namespace: nil),
            terminal: fake.terminal(daemon, .init(signals: ["SIGTERM"])), isInteractive: false, wantsTerminal: false)
        let code = try await run.run(.run(ProgramSpec(command: ["backup"])), in: "t1")
        expectEqual(code, 3)
        expectEqual(fake.result(0).out, "bye\n")
        let body = try #require(daemon.requests.first { $0.path == PoliteDaemon.path }?.body)
        guard case .bytes(let bytes) = body else { throw CLIError(.general, "no body was sent") }
        try expectEqual(JSON.decode(SessionSignalRequest.self, from: Data(bytes)).signal, "SIGTERM")
    }

    @Test(arguments: [["SIGUSR1", "SIGINT", "SIGTERM", "SIGINT"], ["SIGUSR1", "SIGINT", "SIGTERM", "SIGHUP"]])
    func `a second Ctrl-C and a terminal that closes end the wait`(names: [String]) async throws {
        let signals = ProgramSignals(FakeTerminal().terminal(FakeDaemon(), .init(signals: names)))
        signals.begin()
        let ended = try await signals.whileWaiting { () async throws -> Int in
            try await Task.sleep(for: .seconds(600))
            return 0
        }
        expectEqual(ended, nil)
        var passed: [String] = []
        for await name in signals.passedOn {
            passed.append(name)
            if passed.count == names.count - 1 { break }
        }
        expectEqual(passed, Array(names.dropLast()))
    }

    @Test func `what is given up before it began does not begin later`() async {
        let daemon = FakeDaemon().on("PUT /v1/apps/job", .ok(Sample.app("job"), status: 202))
            .on("GET /v1/tasks?", .ok(TaskListView(items: [], index: 5)))
            .on("GET /v1/apps/job?", .ok(Sample.app("job")))
            .on("DELETE /v1/apps/job", .empty)
        let result = await hivemind(
            "run", "--name", "job", "busybox:1", daemon: daemon, options: .init(signals: ["SIGTERM"]))
        #expect(result.status == 130 && daemon.log.contains("DELETE /v1/apps/job"), "\(result)")
    }
}
