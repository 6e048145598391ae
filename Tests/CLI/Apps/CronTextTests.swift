// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Model
import Testing

@testable import CommandSupport
@testable import Console
@testable import ContainerCommands

/// What `cron info` says of a schedule.
@Suite struct CronTextTests {
    private func times(_ schedule: String, from first: String, in zone: String) throws -> String {
        let rule: ZoneRule = try #require(ZoneRule(zone))
        return CronText.times(of: schedule, from: Timestamp(first), on: ZoneClock(rule: rule))
    }

    @Test func `next times are those of the zone, also where its clocks change`() throws {
        let berlin: String = "CET-1CEST,M3.5.0,M10.5.0/3"
        let spring: String = try times("30 2 * * *", from: "2026-03-28T01:30:00Z", in: berlin)
        expectEqual(spring, "2026-03-28 02:30, 2026-03-29 03:00, 2026-03-30 02:30")
        let autumn: String = try times("30 * * * *", from: "2026-10-25T00:30:00Z", in: berlin)
        expectEqual(autumn, "2026-10-25 02:30, 2026-10-25 02:30, 2026-10-25 03:30")
        let india: String = try times("@daily", from: "2026-12-30T18:30:00Z", in: "IST-5:30")
        expectEqual(india, "2026-12-31 00:00, 2027-01-01 00:00, 2027-01-02 00:00")
    }

    @Test(arguments: ["default", "other"])
    func `a schedule that its grant has paused shows no next run`(namespace: String) async {
        let cron = CronView(
            name: "nightly", namespace: "default", schedule: "0 3 * * *", zone: "UTC", overlap: .skip,
            windowMilliseconds: nil, paused: false, nextAt: Timestamp(milliseconds: 10_800_000), lastAt: nil,
            lastJob: nil, lastState: nil, createdAt: Timestamp(milliseconds: 0), version: 1,
            spec: JobSpec(service: ServiceSpec(name: "nightly", image: "x")))
        let grant = GrantView(
            kind: "schedule", key: ObjectKey(namespace: namespace, name: "nightly"), part: nil, storedBy: "ci",
            state: .paused, reason: Reason(.paused, "the token was revoked"))
        let daemon = FakeDaemon().on("GET /v1/crons?", .ok(Sample.list(cron)))
            .on("GET /v1/crons/nightly?", .ok(cron)).on("GET /v1/grants?", .ok(Sample.list(grant)))
        let isPaused: Bool = namespace == cron.namespace
        for words in [["cron", "ls"], ["cron", "info", "nightly"]] {
            let result = await hivemind(words, daemon: daemon)
            expectEqual(result.status, 0, "\(result)")
            expectEqual(result.out.contains("paused"), isPaused, "\(result)")
            expectEqual(result.err.contains("was revoked"), isPaused, "\(result)")
            if isPaused { #expect(!result.out.contains("03:00"), "\(result)") }
        }
    }

    @Test func `a schedule shows its retries and next times`() {
        let now = Timestamp(milliseconds: 0)
        let spec = JobSpec(service: ServiceSpec(name: "nightly", image: "x"), retries: 2)
        let cron = CronView(
            name: "nightly", namespace: "default", schedule: "0 3 * * *", zone: "UTC", overlap: .skip,
            windowMilliseconds: nil, paused: false, nextAt: Timestamp(milliseconds: 10_800_000), lastAt: nil,
            lastJob: nil, lastState: nil, createdAt: now, version: 1, spec: spec)
        let text: String = CronText.block(cron, now: now).rendered(Style.plain)
        #expect(text.contains("2, the first after 10s"), "\(text)")
        #expect(text.contains("1970-01-01 03:00, 1970-01-02 03:00, 1970-01-03 03:00 (UTC)"), "\(text)")
    }
}
