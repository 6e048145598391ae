// SPDX-License-Identifier: Apache-2.0
import APIModel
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
        #expect(spring == "2026-03-28 02:30, 2026-03-29 03:00, 2026-03-30 02:30")
        let autumn: String = try times("30 * * * *", from: "2026-10-25T00:30:00Z", in: berlin)
        #expect(autumn == "2026-10-25 02:30, 2026-10-25 02:30, 2026-10-25 03:30")
        let india: String = try times("@daily", from: "2026-12-30T18:30:00Z", in: "IST-5:30")
        #expect(india == "2026-12-31 00:00, 2027-01-01 00:00, 2027-01-02 00:00")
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
