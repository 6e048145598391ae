// SPDX-License-Identifier: Apache-2.0
import Expectations
import Programs
import Testing

@Suite struct ProgramWatchTests {
    /// Probes every three seconds, and returns the steps with their times in seconds.
    private func steps(seconds: Int64, _ probe: (Int64) -> (answers: Bool, cpu: Int64, isOutdated: Bool)) -> [String] {
        var watch = ProgramWatch()
        return stride(from: Int64(0), through: seconds, by: 3).compactMap { now in
            let (answers, cpu, isOutdated) = probe(now)
            let process = ProcessIdentity(pid: 7, startTicks: 1)
            let step = watch.next(
                .init(process, answers: answers, cpuTicks: cpu, isOutdated: isOutdated), at: now * 1_000)
            return step.map { "\($0) \(now)" }
        }
    }

    @Test func `a program that stops answering is replaced after twelve seconds`() {
        expectEqual(steps(seconds: 24) { ($0 < 9, 0, false) }, ["replace 21"])
        expectEqual(steps(seconds: 300) { ($0 % 12 == 0, 0, false) }, [])
    }

    @Test func `a silent program that still computes gets two minutes`() {
        expectEqual(steps(seconds: 125) { (false, $0 * 10, false) }, ["replace 120"])
    }

    @Test func `one failed probe after a pause of the machine is not enough`() {
        var watch = ProgramWatch()
        let probe = ProgramWatch.Probe(
            ProcessIdentity(pid: 7, startTicks: 1), answers: false, cpuTicks: 0, isOutdated: false)
        expectEqual([0, 600_000].compactMap { watch.next(probe, at: $0) }, [])
    }

    @Test func `an updated program is refreshed at the second probe, and again after a minute if that failed`() {
        expectEqual(steps(seconds: 90) { (true, 0, $0 >= 6) }, ["refresh 9", "refresh 69"])
    }

    @Test func `only deleted code counts as an update`() {
        let maps = """
            55d0-55d1 r-xp 00001000 fe:00 12   /opt/my tools/haproxy (deleted)
            7f00-7f10 r--p 00000000 fe:00 13   /usr/lib/locale/archive (deleted)
            7f10-7f20 r-xp 00000000 fe:00 14   /usr/lib/libc.so.6
            7f20-7f30 rw-s 00000000 00:01 15   /dev/zero (deleted)
            """
        expectEqual(ProcessIdentity.deletedCode(in: maps), ["/opt/my tools/haproxy"])
    }

    @Test func `a PID file of another boot names no process`() {
        expectEqual(ProcessIdentity(text: "1 5 another-boot"), nil)
        expectEqual(ProcessIdentity(text: "1 5 \(ProcessIdentity.boot)")?.pid, 1)
    }
}
