// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import TestSupport
import Testing

/// Jobs that clients ask for, and schedules that come due, while members of a cluster are killed. Each request has a key and is
/// said again until it is answered, by whichever member, and once more when it was.
///
/// `JOBS=200` asks for so many in each round, `SCHEDULES=1000` has so many come due once each.
struct JobRequests {
    private static let perRound = Host.environment("JOBS").flatMap { Int($0) } ?? 5
    private static let schedules = Host.environment("SCHEDULES").flatMap { Int($0) } ?? 0
    /// At once.
    private static let clients = 5
    /// The cluster remembers the last 2,000 that have ended.
    private static let openMax = 1_000
    /// What runs goes with a simulated node: it is tried again.
    private static let spec = """
        {"retries":100,"retry_pause_milliseconds":50,"service":{"name":"","image":"work:1","command":["exit","0"]}}
        """

    private let cluster: TestCluster
    /// The job that each request made, by rounds.
    private var made: [Int: Set<String>] = [:]
    private(set) var count = 0
    /// When each schedule comes due.
    private var due: [String: Date] = [:]
    /// The jobs that were seen of each schedule, and whether they have completed: later ones have them forgotten.
    private var fired: [String: [String: Bool]] = [:]

    init(_ cluster: TestCluster) { self.cluster = cluster }

    /// - Parameter round: each one is asked for once.
    mutating func ask(round: Int) async throws {
        for first in stride(from: 0, to: Self.perRound, by: Self.clients) {
            let ids = try await withThrowingTaskGroup(of: String.self) { group in
                for number in first..<min(first + Self.clients, Self.perRound) {
                    group.addTask { [self] in
                        let first = try await ask(round, number), again = try await ask(round, number)
                        expectEqual(first, again, "one request made two jobs")
                        return first
                    }
                }
                return try await group.reduce(into: Set()) { $0.insert($1) }
            }
            made[round, default: []].formUnion(ids)
        }
        count += Self.perRound
    }

    /// While all members run: of fixed ones none ever counts as down, so jobs wait for theirs.
    mutating func judgeIfMany() async throws {
        if made.values.reduce(0, { $0 + $1.count }) >= Self.openMax { try await judge() }
    }

    /// - Returns: the id of the job.
    private func ask(_ round: Int, _ number: Int) async throws -> String {
        let body = "{\"name\":\"round-\(round)\",\"spec\":\(Self.spec)}"
        return try await eventually("job \(number) of round \(round) is taken") { () async throws -> String? in
            let reply = try await send("POST", "/v1/jobs", body, round + number, key: "\(round)-\(number)")
            return reply?.status == 201 ? try reply?.json()["id"].string : nil
        }
    }

    /// To a member that may be the next one each time, as it may be dead.
    private func send(
        _ method: String, _ path: String, _ body: String, _ number: Int, key: String
    ) async throws -> TestDaemon.Reply? {
        let running = cluster.members.filter(\.isRunning)
        guard let member = running.isEmpty ? nil : running[(number + Int.random(in: 0..<7)) % running.count] else {
            return nil
        }
        return try await member.api(method, path, body: body, headers: ["Idempotency-Key": key], timeoutSeconds: 5)
    }

    /// All of them are there, no others are, and each has completed.
    mutating func judge() async throws {
        for (round, ids) in made.sorted(by: { $0.key < $1.key }) {
            expectEqual(ids.count, Self.perRound, "two requests made one job")
            try await eventually("the jobs of round \(round) have completed", within: .seconds(300)) {
                () async throws -> Bool in
                let jobs = try await list("/v1/jobs?name=round-\(round)")
                #expect(jobs.allSatisfy { ids.contains($0["id"].string ?? "") }, "there are more than were asked for")
                return jobs.count == ids.count && jobs.allSatisfy { $0["state"].string == "completed" }
            }
        }
        made = [:]
        guard !due.isEmpty else { return }
        note(try await eventually("jobs are listed") { () async throws -> [JSONValue]? in try await list("/v1/jobs") })
    }

    /// From a member that runs, as current as the leader has them.
    private func list(_ path: String) async throws -> [JSONValue] {
        guard let member = cluster.members.first(where: \.isRunning) else { throw TestFailure("no member runs") }
        let reply = try await member.api("GET", "\(path)\(path.contains("?") ? "&" : "?")consistency=linearizable")
        guard reply.status == 200 else { throw TestFailure("\(reply)") }
        return try reply.json().items
    }

    // MARK: Schedules

    /// From two minutes on, as many in each minute.
    mutating func schedule() async throws {
        let start = Date(timeIntervalSince1970: (Date().timeIntervalSince1970 / 60).rounded(.down) * 60 + 180)
        for number in 0..<Self.schedules {
            let time = start.addingTimeInterval(Double(number % 10) * 60)
            let minutes = Int(time.timeIntervalSince1970) / 60
            let body =
                "{\"schedule\":\"\(minutes % 60) \(minutes / 60 % 24) * * *\",\"zone\":\"UTC\",\"spec\":\(Self.spec)}"
            let name = "due-\(number)"
            due[name] = time
            try await eventually("schedule \(number) is taken") {
                () async throws -> Bool in
                // It is there already when the first answer was lost.
                let status = try await send("PUT", "/v1/crons/\(name)", body, number, key: name)?.status
                return status == 201 || status == 200
            }
        }
    }

    private mutating func note(_ jobs: [JSONValue]) {
        for job in jobs {
            guard let name = job["cron"].string else { continue }
            let at = try? Date(
                job["scheduled_at"].string ?? "", strategy: Date.ISO8601FormatStyle(includingFractionalSeconds: true))
            let wanted = due[name]
            #expect(at != nil && at == wanted, "\(job)")
            fired[name, default: [:]][job["id"].string ?? ""] = job["state"].string == "completed"
        }
    }

    /// Each has come due once, at its time, and what it began has completed.
    mutating func judgeSchedules() async throws {
        guard let last = due.values.max() else { return }
        let patience = max(0, last.timeIntervalSinceNow) + 300
        var seen = self
        try await eventually("all schedules have come due", within: .seconds(patience), every: .seconds(2)) {
            () async throws -> Bool in
            let jobs = try await seen.list("/v1/jobs")
            seen.note(jobs)
            return seen.fired.count == seen.due.count && seen.fired.values.allSatisfy { !$0.values.contains(false) }
        }
        fired = seen.fired
        let twice = fired.filter { $0.value.count > 1 }
        #expect(twice.isEmpty, "schedules came due twice")
        print("\(fired.count) schedules, each once")
    }
}
