// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import DaemonSupport

@Suite struct RunnerTests {
    private static let limits = RunLimits(
        time: .seconds(100), memoryBytes: 32 << 20, diskBytes: 4 << 20, outputBytes: 1 << 20, processes: 8)

    private static func run(_ job: RunnerJob) async throws -> RunOutcome {
        try await Runner(of: "tests", slots: 1, perShare: 1, patience: nil).run(job, for: "team")
    }

    /// Whether a process has this command line.
    private static func isRunning(_ mark: String) async -> Bool {
        (try? await Shell.run(["pgrep", "-f", "^\(mark)"]).succeeded) ?? true
    }

    @Test func `a job is not created before it has a slot`() async throws {
        let runner = Runner(of: "tests", slots: 1, perShare: 1, patience: .milliseconds(1))
        let slot = try await runner.slots.take(for: "team", within: nil)
        await #expect(throws: Problem.self) { try await runner.run(for: "team") { throw CancellationError() } }
        slot.release()
        await #expect(throws: CancellationError.self) {
            try await runner.run(for: "team") { throw CancellationError() }
        }
    }

    @Test func `a job gets its input, and returns its output, its log and its exit code`() async throws {
        try await withTemporaryDirectory("runner") { directory async throws in
            var job = RunnerJob(["sh", "-c", "cat; echo done >&2; exit 7"], in: directory.path, limits: Self.limits)
            // More than a pipe holds, so that writing and reading must overlap.
            job.input = [UInt8](repeating: 65, count: 500_000)
            let outcome = try await Self.run(job)
            expectEqual(outcome.status, 7)
            expectEqual(outcome.output.count, 500_000)
            expectEqual(outcome.log, Array("done\n".utf8))
            try await expectEqual(Self.run(RunnerJob(["no-such"], in: directory.path, limits: Self.limits)).status, 127)
        }
    }

    @Test(
        arguments: [
            ["memory", "tail -n 999999999 /dev/urandom"], ["disk", "cat /dev/urandom > file"],
            ["disk", "i=0; while :; do : > $i; i=$((i + 1)); done"], ["output", "yes"], ["output", "yes >&2"],
            ["processes", "for i in $(seq 20); do sleep 600 & done; wait"], ["time", "trap '' TERM; sleep 600"],
        ], [false, true])
    func `a job that exceeds a limit is killed, and the error names the limit`(example: [String], isTrusted: Bool)
        async throws
    {
        try await withTemporaryDirectory("runner") { directory async throws in
            var job = RunnerJob(["sh", "-c", example[1]], in: directory.path, limits: Self.limits)
            job.isTrusted = isTrusted
            if example[0] == "time" { job.limits.time = .seconds(1) }
            var exceeded: String?
            do { _ = try await Self.run(job) } catch let error as RunLimitError { exceeded = error.limit.rawValue }
            expectEqual(exceeded, example[0])
        }
    }

    @Test(arguments: ["team", "other"])
    func `a second program of a namespace gets a lower priority if it keeps computing`(holder: String) async throws {
        try await withTemporaryDirectory("runner") { directory async throws in
            let runner = Runner(of: "tests", slots: 2, perShare: 2, patience: nil)
            let slot = try await runner.slots.take(for: holder, within: nil)
            defer { slot.release() }
            // Fields 14 and 15 are the CPU time in ticks, and field 19 is the nice value.
            let own = getpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0)
            let expected = min(19, own + (holder == "team" ? 15 : 8))
            let end = holder == "team" ? "${19} = \(expected)" : "$((${14} + ${15})) -ge 30"
            let script = "until read s </proc/$$/stat; set -- $s; [ \(end) ]; do :; done; echo ${19}"
            let job = RunnerJob(["sh", "-c", script], in: directory.path, limits: Self.limits)
            let outcome = try await runner.run(job, for: "team")
            expectEqual(outcome.text, "\(expected)\n")
        }
    }

    @Test(arguments: [false, true])
    func `no process outlives a job that ends or is cancelled`(isTrusted: Bool) async throws {
        try await withTemporaryDirectory("runner") { directory async throws in
            let mark = "sleep 600.\(UInt32.random(in: 0 ... .max))"
            func job(_ script: String) -> RunnerJob {
                var job = RunnerJob(["sh", "-c", script], in: directory.path, limits: Self.limits)
                job.isTrusted = isTrusted
                return job
            }
            let ended = try await Self.run(job("\(mark) & exit 0"))
            expectEqual(ended.status, 0)
            #expect(await !Self.isRunning(mark))

            let endless = job("\(mark) & : > started; wait"), started = directory.file("started")
            let task = Task { try await Self.run(endless) }
            #expect(await eventually { access(started, F_OK) == 0 })
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
            #expect(await !Self.isRunning(mark))
        }
    }

    @Test(.enabled(if: Host.isRoot, "needs root"))
    func `a job runs without root and sees only its own files, also below a private folder`() async throws {
        try await withTemporaryDirectory("runner") { directory async throws in
            let own = directory.file("own"), program = directory.file("program"), key = directory.file("key")
            try await Shell.run(["mkdir", own]).checked()
            try await Shell.run(["install", "-m", "644", "/etc/passwd", key]).checked()
            try await Shell.run(["install", "-m", "700", "/bin/sh", program]).checked()
            chmod(directory.path, 0o700)
            let script = "id -un; : > \(own)/file && echo writes; cat \(key) /etc/shadow; touch /file && echo escapes"
            let outcome = try await Self.run(RunnerJob([program, "-c", script], in: own, limits: Self.limits))
            expectEqual(outcome.text, "hivemind-runner\nwrites\n", "\(String(decoding: outcome.log, as: UTF8.self))")
        }
    }

    @Test func `an answer with too many JSON values is rejected before it is decoded`() throws {
        func list(_ count: Int) -> [UInt8] { Array(("[" + String(repeating: "0,", count: count - 1) + "0]").utf8) }
        try expectEqual(JSON.decodeForeign([Int].self, from: list(100)).count, 100)
        #expect(throws: Problem.self) { try JSON.decodeForeign([Int].self, from: list(600_000)) }
    }
}
