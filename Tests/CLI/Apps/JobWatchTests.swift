// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Synchronization
import Testing

@testable import CommandSupport
@testable import Console
@testable import ContainerCommands

/// Following a job while its daemon comes and goes.
@Suite struct JobWatchTests {
    private static func job(_ state: JobState, copies: Int = 1) -> APIReply {
        let at = FakeTerminal.now
        return .ok(
            JobView(
                id: "work-5", name: "work", namespace: "default", state: state,
                exitCode: state == .completed ? 0 : nil, reason: nil, cron: nil, scheduledAt: nil, createdAt: at,
                startedAt: at, endedAt: state == .completed ? at : nil,
                copies: .init(total: copies, running: 1, completed: 0, failed: 0), version: 5,
                spec: JobSpec(service: ServiceSpec(name: "work", image: "work:1", restart: .no))))
    }

    private static let absence = CLIError(.connection, "the daemon does not answer")

    private func daemon() -> FakeDaemon {
        let line = AppLogLine(task: "t1", service: "work", at: FakeTerminal.now, stream: .stdout, text: "one")
        return FakeDaemon().on("GET /v1/apps/work-5/logs?", .lines([line]))
            .on("GET /v1/jobs/work-5?", Self.job(.running), Self.job(.running))
            .fail("GET /v1/jobs/work-5?", Self.absence)
    }

    @Test func `a job is followed over a restart of the daemon, and no line comes twice`() async throws {
        let daemon = daemon().fail("GET /v1/jobs/work-5?", Self.absence)
            .on("GET /v1/jobs/work-5?", Self.job(.completed))
        let result = await hivemind("job", "wait", "work-5", daemon: daemon)
        #expect(result.status == 0 && result.out == "one\n", "\(result)")
        #expect(result.err.contains("the daemon is unreachable"))
        // Once it is back, it is asked for what is current.
        let last = daemon.requests.map(\.path).last { $0.hasPrefix("/v1/jobs/") }
        expectEqual(last, "/v1/jobs/work-5")
    }

    @Test func `whoever follows a job is told when it has ended`() async throws {
        func event(_ state: JobState) throws -> String {
            let object = try JSON.decode(JobView.self, from: Data(Self.job(state).body))
            let event = EventView(
                index: 7, sub: 0, kind: "job", namespace: "default", name: "work-5", change: .updated, version: 7,
                object: .job(object))
            return "id: 7\ndata: \(String(decoding: try JSON.encode(event), as: UTF8.self))\n\n"
        }
        let job = try JSON.decode(JobView.self, from: Data(Self.job(.running).body))
        for state in [JobState.running, .completed] {
            let daemon = FakeDaemon().on(
                "GET /v1/events?after=5&kind=job", APIReply(status: 200, body: Array(try event(state).utf8)))
            var terminal = FakeTerminal().terminal(daemon, FakeTerminal.Options())
            let bell = JobBell()
            let hasSlept = Mutex(false)
            terminal.sleep = { _ in
                // Until it is woken, or will not be.
                while !bell.isSilent { try await Task.sleep(for: .milliseconds(1)) }
                try Task.checkCancellation()
                hasSlept.withLock { $0 = true }
            }
            bell.listen(to: job, Client(transport: daemon, namespace: nil))
            try await bell.pause(.seconds(60), terminal)
            expectEqual(hasSlept.withLock { $0 }, (state == .running))
            expectEqual(bell.ended?.exitCode, (state == .completed ? 0 : nil))
        }
    }

    @Test func `lines of several copies say whose they are from the first one on`() async throws {
        let line = AppLogLine(task: "t1", service: "work", at: FakeTerminal.now, stream: .stdout, text: "one")
        let daemon = FakeDaemon().on("GET /v1/apps/work-5/logs?", .lines([line]))
            .on("GET /v1/jobs/work-5?", Self.job(.completed, copies: 2))
        let result = await hivemind("job", "wait", "work-5", daemon: daemon)
        #expect(result.status == 0 && result.out == "t1 | one\n", "\(result)")
    }

    @Test func `the logs of several copies say whose each line is`() async {
        let line = AppLogLine(task: "t1", service: "work", at: FakeTerminal.now, stream: .stdout, text: "one")
        let daemon = FakeDaemon().on("GET /v1/apps/work-5/logs?", .lines([line]))
            .on("GET /v1/jobs/work-5?", Self.job(.completed, copies: 2))
        let result = await hivemind("job", "logs", "work-5", daemon: daemon)
        #expect(result.status == 0 && result.out == "t1 | one\n", "\(result)")
    }

    @Test func `the number of a copy is no parameter`() async {
        let result = await hivemind("job", "retry", "work", "--param", "HIVEMIND_REPLICA=9", daemon: FakeDaemon())
        #expect(result.status != 0 && result.err.contains("is reserved"), "\(result)")
    }

    @Test func `schedules that do not mean what they seem to are doubted`() {
        let odd: [String] = ["*/90 * * * *", "0 */624 * * *", "0 18 1-7 * TUE"]
        for text in odd { expectEqual(CronText.doubts(about: text).count, 1, "\(text)") }
        let plain: [String] = ["@daily", "*/15 * * * *", "0 */24 * * *", "0 3 1 * *", "0 3 ? * mon"]
        for text in plain { #expect(CronText.doubts(about: text).isEmpty, "\(text)") }
    }

    @Test func `deleting a schedule names its jobs that go on`() async throws {
        var job: JobView = try JSON.decode(JobView.self, from: Data(Self.job(.running).body))
        job.cron = "work"
        let item: String = String(decoding: try JSON.encode(job), as: UTF8.self)
        let list: String = #"{"index":5,"items":[\#(item)]}"#
        let daemon = FakeDaemon().on("DELETE /v1/crons/work", APIReply(status: 204, body: []))
            .on("GET /v1/jobs?", APIReply(status: 200, body: Array(list.utf8)))
        let result = await hivemind("cron", "rm", "work", "--yes", daemon: daemon)
        #expect(result.status == 0 && result.err.contains("job cancel work-5"), "\(result)")
    }

    @Test func `a job is asked for again by its key when the answer was lost, not when nobody was there`() async throws
    {
        let lost = CLIError.lostAnswer(.connection, "the connection broke", hint: "look")
        let daemon = FakeDaemon().fail("POST /v1/jobs", lost).fail("POST /v1/jobs", Self.absence)
            .on("POST /v1/jobs", Self.job(.completed)).on("GET /v1/apps/work-5/logs?", .lines([AppLogLine]()))
        let result = await hivemind("job", "run", "work", "--image", "work:1", daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        let keys = daemon.requests.filter { $0.method == "POST" }.map { $0.headers["Idempotency-Key"] ?? "" }
        #expect(keys.count == 3 && Set(keys).count == 1 && keys[0].count == 24, "\(keys)")

        let none = FakeDaemon().fail("POST /v1/jobs", Self.absence)
        #expect(await hivemind("job", "run", "work", "--image", "work:1", daemon: none).status != 0)
        expectEqual(none.requests.count { $0.method == "POST" }, 1)
    }

    @Test func `results are printed for scripts, which fail when one is missing or cut`() async {
        func printed(copies: Int, _ items: String...) async -> RunResult {
            let list = items.joined(separator: ",")
            let body = #"{"job":"work-5","state":"completed","copies":\#(copies),"items":[\#(list)],"notices":[]}"#
            let daemon = FakeDaemon().on("GET /v1/jobs/work/results", APIReply(status: 200, body: Array(body.utf8)))
            return await hivemind("job", "result", "work", daemon: daemon)
        }
        let first = #"{"copy":1,"task":"t1","result":"a b","truncated":false}"#
        let one = await printed(copies: 1, first)
        #expect(one.status == 0 && one.out == "a b\n", "\(one)")
        let part = await printed(copies: 2, first, #"{"copy":2,"task":"t2","exit_code":3,"truncated":false}"#)
        #expect(part.status == 1 && part.out == "1\ta b\n" && part.err.contains("1 of its 2 copies"), "\(part)")
        let cut = await printed(copies: 1, #"{"copy":1,"task":"t1","result":"a","truncated":true}"#)
        #expect(cut.status == 1 && cut.err.contains("was truncated"), "\(cut)")
    }

    @Test func `logs that are followed have their tail, their times and their JSON`() async {
        func logs(_ flags: String...) async -> RunResult {
            let texts: [String] = ["one", "two", "three"]
            let lines: [AppLogLine] = texts.map { text in
                AppLogLine(task: "t1", service: "work", at: FakeTerminal.now, stream: .stdout, text: text)
            }
            let daemon = FakeDaemon().on("GET /v1/apps/work-5/logs?", .lines(lines))
                .on("GET /v1/jobs/work-5?", Self.job(.running), Self.job(.running), Self.job(.completed))
            let words: [String] = ["job", "logs", "work-5", "-f"] + flags
            return await hivemind(words, daemon: daemon)
        }
        let last = await logs("--tail", "1")
        #expect(last.status == 0 && last.out == "three\n", "\(last)")
        let none = await logs("--tail", "0")
        #expect(none.status == 0 && none.out.isEmpty, "\(none)")
        let timed = await logs("-t")
        #expect(timed.out.hasPrefix("2026-"), "\(timed)")
        let json = await logs("-o", "json")
        #expect(json.out.hasPrefix("{") && json.out.split(separator: "\n").count == 3, "\(json)")
    }

    @Test func `progress is a bar where per cent are known`() throws {
        var job = try JSON.decode(JobView.self, from: Data(Self.job(.running).body))
        expectEqual(JobText.bar(job), nil)
        job.progressText = "loading"
        expectEqual(JobText.bar(job), "loading")
        job.progress = 42
        expectEqual(JobText.bar(job), "████████░░░░░░░░░░░░ 42 % loading")
    }

    @Test func `a daemon that stays away ends it after a minute`() async throws {
        let result = await hivemind("job", "wait", "work-5", daemon: daemon())
        expectEqual(result.status, Self.absence.exit.rawValue, "\(result)")
        #expect(result.err.contains(Self.absence.message))
    }
}
