// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ContainerRuntime

/// On texts as kernels write them.
@Suite struct UsageTests {
    /// Debian 12, only version 2: a container with a limit of 64 MiB.
    private static let unified = [
        "cpu.stat": """
        usage_usec 2512345
        user_usec 2000000
        system_usec 512345
        nr_periods 0
        nr_throttled 0
        throttled_usec 0

        """,
        "memory.current": "31457280\n", "memory.max": "67108864\n", "memory.peak": "41943040\n",
        "memory.stat": """
        anon 10485760
        file 20971520
        kernel 1048576
        inactive_anon 0
        active_anon 10485760
        inactive_file 16777216
        active_file 4194304
        workingset_refault_file 7

        """,
        "io.stat": """
        8:0 rbytes=1048576 wbytes=4096 rios=12 wios=1 dbytes=0 dios=0
        254:0 rbytes=1048576 wbytes=8192 rios=12 wios=2 dbytes=0 dios=0
        11:0 \n
        """,
        "pids.current": "5\n",
    ]

    /// Version 1 beside an empty version 2 tree, without a limit.
    private static let divided = [
        "cpuacct/cpuacct.usage": "47004613\n",
        "memory/memory.usage_in_bytes": "3571712\n", "memory/memory.max_usage_in_bytes": "4000000\n",
        "memory/memory.stat": """
        cache 1000000
        inactive_file 1
        hierarchical_memory_limit 9223372036854771712
        hierarchical_memsw_limit 9223372036854771712
        total_cache 1000000
        total_inactive_file 571712
        total_active_file 0

        """,
        "blkio/blkio.throttle.io_service_bytes_recursive": """
        8:0 Read 4096
        8:0 Write 12288
        8:0 Sync 16384
        8:0 Async 0
        8:0 Discard 0
        8:0 Total 16384
        Total 16384

        """,
        "pids/pids.current": "3\n",
    ]

    @Test func `version 2 gives memory without what it can take back, and disk traffic once`() {
        let counters = CgroupCounters.unified(isStacked: { $0 == "254:0" }) { Self.unified[$0] }
        expectEqual(
            counters,
            CgroupCounters(
                cpuNanoseconds: 2_512_345_000, memoryBytes: 14_680_064, memoryLimitBytes: 67_108_864,
                memoryPeakBytes: 41_943_040, disk: DiskTraffic(read: 1_048_576, written: 8192), threads: 5))
        var old = Self.unified
        old["memory.peak"] = nil
        old["memory.max"] = "max\n"
        let without = CgroupCounters.unified(isStacked: { _ in false }) { old[$0] }
        expectEqual(without.memoryPeakBytes, nil)
        expectEqual(without.memoryLimitBytes, nil)
        expectEqual(without.disk, DiskTraffic(read: 2_097_152, written: 12_288))
    }

    @Test func `version 1 gives the same from its many trees`() {
        let text = { (controller: String, file: String) in Self.divided["\(controller)/\(file)"] }
        expectEqual(
            CgroupCounters.divided(isStacked: { _ in false }, text),
            CgroupCounters(
                cpuNanoseconds: 47_004_613, memoryBytes: 3_000_000, memoryLimitBytes: nil,
                memoryPeakBytes: 4_000_000,
                disk: DiskTraffic(read: 4096, written: 12_288), threads: 3))
    }

    @Test func `a group without controllers, or that has just gone, has used nothing`() {
        expectEqual(CgroupCounters.unified(isStacked: { _ in false }) { _ in nil }, CgroupCounters())
        expectEqual(CgroupCounters.divided(isStacked: { _ in false }) { _, _ in nil }, CgroupCounters())
        expectEqual(CgroupCounters.unified(isStacked: { _ in false }) { _ in "?\n\n x" }, CgroupCounters())
    }

    @Test func `all links of a container count but its loopback`() {
        let text = """
            Inter-|   Receive                                                |  Transmit
             face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
                lo: 5000000     100    0    0    0     0          0         0  5000000     100    0    0    0     0       0          0
              eth0:  123456     789    0    0    0     0          0         0     6543      21    0    0    0     0       0          0
             eth1:1 1 0 0 0 0 0 0 2 1 0 0 0 0 0 0

            """
        let counters = NetworkCounters(text)
        expectEqual(counters.received, 123_457)
        expectEqual(counters.sent, 6545)
        expectEqual(NetworkCounters(""), NetworkCounters("eth0: 1 2"))
    }

    /// Daemons of one name on one machine were counted together, and an upgrade leaves containers where they run.
    @Test func `a daemon counts its own containers, also those of an earlier version, and nobody else's`() throws {
        let (one, other) = (try OwnedDirectory(), try OwnedDirectory())
        let place = GroupPlace(node: "n", dataDirectory: one.path)
        let foreign = GroupPlace(node: "n", dataDirectory: other.path)
        #expect(place.own != foreign.own && place.own.hasPrefix("n/"))
        func make(_ group: String, _ process: Int) throws {
            try TaskFiles.makeDirectories("\(one.path)/tree/hivemind/\(group)")
            _ = try one.write("tree/hivemind/\(group)/cgroup.procs", Array("\(process)\n".utf8))
        }
        try make("\(place.own)/new.0", 41)
        try make("\(foreign.own)/new.0", 42)
        try make("n/old.3", 43)
        try make("n/theirs.0", 44)
        for id in ["new.0", "old.3"] { try TaskFiles.makeDirectories("\(one.path)/tasks/\(id)") }
        let groups = ContainerGroups(place: place, isUnified: true, root: "\(one.path)/tree")
        expectEqual(groups.running(nil).map(\.container), ["new.0", "old.3"])
        expectEqual(groups.running(nil).map(\.processes), [[41], [43]])
    }

    @Test func `a process that ends while its links are read takes nobody with it`() {
        let group = ContainerGroups.Group(container: "t.0", task: "t", processes: [7, 8, 9])
        var texts = ["/proc/7/net/dev": "", "/proc/8/net/dev": "eth0: 5 0 0 0 0 0 0 0 6 0 0 0 0 0 0 0\n"]
        let counters = ContainerdRuntime.network(of: group) { texts.removeValue(forKey: $0) }
        expectEqual(counters.received, 5)
        expectEqual(counters.sent, 6)
        expectEqual(ContainerdRuntime.network(of: group) { texts.removeValue(forKey: $0) }, NetworkCounters(""))
    }

    @Test func `processor time is shared out over the time between two readings`() {
        var before = ProcessorReading(startedAt: 1_000_000_000)
        before.entries["a.0"] = .init(at: 1_000_000_000, cpuNanoseconds: 500_000_000)
        func percent(_ container: ContainerID, _ at: UInt64, _ used: UInt64) -> Double {
            before.percent(of: container, now: .init(at: at, cpuNanoseconds: used))
        }
        expectEqual(percent("a.0", 2_000_000_000, 2_000_000_000), 150)
        expectEqual(percent("a.0", 2_000_000_000, 500_123_456), 0.01)
        expectEqual(percent("a.0", 1_000_000_000, 900_000_000), 0, "no time has gone by")
        expectEqual(percent("b.0", 2_000_000_000, 250_000_000), 25, "it began meanwhile")
    }

    @Test func `a process is read from its texts, whatever it calls itself`() throws {
        let stat = """
            4711 (we) (b\n S) S 4700 4711 4711 0 -1 4194560 1500 0 0 0 250 75 0 0 20 0 4 0 123456 10485760 512 \
            18446744073709551615 1 1 0 0 0 0 0 0 0 0 0 0 17 1 0 0 0 0 0
            """
        let status = """
            Name:\twe
            State:\tS (sleeping)
            Pid:\t4711
            PPid:\t4700
            Uid:\t0\t1000\t0\t1000
            NSpid:\t4711\t12\t1
            VmRSS:\t    2048 kB
            Threads:\t4

            """
        let facts = try #require(ProcessFacts(stat: stat, status: status))
        expectEqual(facts.name, "we) (b\n S")
        expectEqual(facts.state, "S")
        expectEqual(facts.parent, 4700)
        expectEqual(facts.cpuTicks, 325)
        expectEqual(facts.startTicks, 123_456)
        expectEqual(facts.threads, 4)
        expectEqual(facts.uid, 1000)
        expectEqual(facts.innerPID, 1)
        expectEqual(facts.memoryBytes, 2 << 20)
        expectEqual(facts.command("nginx\0-g\0daemon off;\0"), "nginx -g daemon off;")
        expectEqual(facts.command(""), "[we) (b\n S]")
        expectEqual(facts.command(String(repeating: "x", count: 9000)).count, 4096)
        expectEqual(ProcessFacts(stat: "", status: ""), nil)
        expectEqual(ProcessFacts(stat: stat, status: ""), nil)
    }
}
