// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Orchestrator

/// Separate startup, liveness and readiness probes on a virtual clock.
@Suite struct ProbeScheduleTests {
    private static let (readiness, liveness, startup): (UInt16, UInt16, UInt16) = (1, 2, 3)

    private struct Run {
        /// Seconds at which each port was probed.
        var probes: [UInt16: [Double]] = [:]
        var changes: [String] = []
    }

    /// Probes a container until it must restart. `passes` gets the probe's port and the seconds since the start.
    private static func run(
        _ check: HealthCheck, for seconds: Int64, isKnownReady: Bool = false, passes: (UInt16, Double) -> Bool
    ) -> Run {
        let start = Timestamp(milliseconds: 1_700_000_000_000)
        var health = Health(.healthy(check), startedAt: start, isKnownReady: isKnownReady, now: start)
        var run = Run(changes: health.isReady ? ["ready 0"] : [])
        while let now = health.wakeAt, now - start <= seconds * 1000 {
            guard case .check(let probe)? = health.question(now: now)?.0, let port = probe.port else { break }
            let (time, wasReady) = (Double(now - start) / 1000, health.isReady)
            run.probes[port, default: []].append(time)
            if case .lost = health.observe(ProbeResult(passes(port, time) ? .passed : .failed), now: now) {
                run.changes.append("restart \(Int(time))")
                break
            }
            if health.isReady != wasReady { run.changes.append("\(health.isReady ? "ready" : "unready") \(Int(time))") }
        }
        return run
    }

    private static func check(_ probes: SeparateProbes, retries: Int = 1) -> HealthCheck {
        HealthCheck(.tcp(port: readiness), intervalMilliseconds: 2000, retries: retries, separate: probes)
    }

    @Test func `a liveness delay of 300 s holds, and readiness has its own times`() {
        let probes = SeparateProbes(
            initialDelayMilliseconds: 3000,
            liveness: RestartProbe(.tcp(port: Self.liveness), initialDelayMilliseconds: 300_000))
        let run = Self.run(Self.check(probes), for: 1000) { port, time in port == Self.readiness && time >= 25 }
        #expect(run.probes[Self.readiness]?.first == 3 && run.probes[Self.liveness] == [300, 310, 320])
        expectEqual(run.changes, ["ready 26", "restart 320"])
        #expect(Self.check(probes).patienceMilliseconds > 330_000)
    }

    @Test func `a failing readiness probe stops traffic after its threshold and never restarts`() {
        let run = Self.run(Self.check(SeparateProbes(successes: 2), retries: 3), for: 600) { _, time in
            time < 9 || time >= 500
        }
        expectEqual(run.changes, ["ready 2", "unready 14", "ready 502"])
    }

    @Test func `a startup probe holds back the others until it passes`() {
        let probes = SeparateProbes(
            liveness: RestartProbe(.tcp(port: Self.liveness), intervalMilliseconds: 1000, retries: 1),
            startup: RestartProbe(.tcp(port: Self.startup), retries: 30))
        let run = Self.run(Self.check(probes), for: 200) { _, time in time >= 100 }
        let passed = run.probes[Self.startup]?.last ?? 0
        #expect((100..<110).contains(passed))
        expectEqual(run.changes, ["ready \(Int(passed))"])
        #expect(run.probes[Self.liveness]?.first == passed && run.probes[Self.readiness]?.first == passed)
    }

    @Test func `a startup probe restarts the container after its threshold times its period`() {
        let probes = SeparateProbes(startup: RestartProbe(.tcp(port: Self.startup), retries: 3))
        let run = Self.run(Self.check(probes), for: 200) { _, _ in false }
        #expect(run.changes == ["restart 31"] && run.probes[Self.readiness] == nil)
    }

    @Test func `without a readiness probe a container is ready at once, and one liveness success resets the count`() {
        let check = HealthCheck(.disabled, separate: SeparateProbes(liveness: RestartProbe(.tcp(port: Self.liveness))))
        expectEqual(Self.run(check, for: 200) { _, time in time == 30 }.changes, ["ready 0", "restart 60"])
    }

    @Test func `a container that was ready before the daemon restarted skips its startup probe`() {
        let probes = SeparateProbes(startup: RestartProbe(.tcp(port: Self.startup)))
        let run = Self.run(Self.check(probes), for: 60, isKnownReady: true) { port, _ in port == Self.readiness }
        #expect(run.changes == ["ready 0"] && run.probes[Self.startup] == nil)
    }
}
