// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import TaskInspection

/// One reading of a running container's cgroup and processes.
struct UsageSample: Sendable {
    /// With the totals since the container's start.
    var usage: InspectedTask.Usage
    /// The first user other than root: servers often start as root and then switch.
    var user: InspectedTask.User?

    private static let processesMax: Int = 64
    /// The first child of such a program is the app, and gets its signals.
    private static let initNames: Set<Substring> = ["init", "tini", "docker-init", "dumb-init", "catatonit"]

    /// - Parameter text: of a file in the cgroup, by controller and name. Versions 1 and 2 have different files.
    static func counters(_ text: (String, String) -> String?) -> InspectedTask.Usage {
        let cpu = CgroupCounters.Keyed(text("cpu", "cpu.stat"))
        let memory = CgroupCounters.Keyed(text("memory", "memory.stat"))
        func amount(_ keys: String...) -> Int64 { keys.compactMap { memory[$0] }.first ?? 0 }
        var usage = InspectedTask.Usage()
        usage.periods = cpu["nr_periods"] ?? 0
        usage.throttledPeriodsEver = cpu["nr_throttled"] ?? 0
        usage.memoryBytes = amount("total_rss", "anon") + amount("total_shmem", "shmem")
        usage.refaults = amount("total_workingset_refault_file", "workingset_refault_file", "workingset_refault")
        usage.isWaitingForMemory = CgroupCounters.Keyed(text("memory", "memory.oom_control"))["under_oom"] == 1
        usage.threads = CgroupCounters.number(text("pids", "pids.current")) ?? 0
        usage.refusedForks = CgroupCounters.Keyed(text("pids", "pids.events"))["max"] ?? 0
        return usage
    }

    /// Nil if the container has no process.
    init?(_ container: ContainerID, main: pid_t, in groups: ContainerGroups) {
        let processes: [pid_t] = groups.processes(of: container)
        guard processes.contains(main) else { return nil }
        usage = Self.counters { groups.text(of: container, $0, $1) }
        var threads: Int64 = Int64(processes.count)
        var (hasInit, hasSeenProgram): (Bool, Bool) = (false, false)
        for pid in [main] + processes.filter({ $0 != main }).prefix(Self.processesMax) {
            let status: String = HostFacts.text("/proc/\(pid)/status") ?? ""
            func numbers(_ key: String) -> [UInt32] { Self.words(status, after: key).compactMap { UInt32($0) } }
            threads += Int64(numbers("Threads:").first ?? 1) - 1
            if pid == main { hasInit = Self.initNames.contains(Self.words(status, after: "Name:").first ?? "") }
            if pid == main || hasInit && numbers("PPid:") == [UInt32(main)] && !hasSeenProgram {
                hasSeenProgram = pid != main
                usage.isStopped = usage.isStopped || Self.words(status, after: "State:").first == "T"
            }
            if user?.uid ?? 0 == 0, let uid = numbers("Uid:").last, let gid = numbers("Gid:").last {
                user = InspectedTask.User(uid: uid, gid: gid, groups: numbers("Groups:"))
            }
            let limits: String = HostFacts.text("/proc/\(pid)/limits") ?? ""
            guard let limit = Self.words(limits, after: "Max open files").first.flatMap({ Int64($0) }) else { continue }
            let count: Int64 = Self.openFiles(of: pid)
            if limit - count < (usage.openFilesLimit ?? .max) - usage.openFiles {
                (usage.openFiles, usage.openFilesLimit) = (count, limit)
            }
        }
        // The cgroup counts zombies but does not list them, and finding them means reading all processes of the node.
        guard usage.threads - threads >= 5 else { return }
        let zombies: [pid_t: Int] = ProcessTree().zombies
        usage.zombies = Int64(processes.reduce(0) { $0 + (zombies[$1] ?? 0) })
        usage.hasOrphanZombies = Int64(zombies[main] ?? 0) * 2 > usage.zombies
    }

    /// Whether a second reading can show anything. Skipping it saves half a second for most containers.
    func needsSecondReading(_ limits: Resources) -> Bool {
        usage.throttledPeriodsEver >= 20 || usage.zombies > 0 || usage.isStopped || usage.isWaitingForMemory
            || limits.memoryBytes.map { usage.memoryBytes > $0 / 4 * 3 } ?? false
    }

    /// The change of the counters, and the conditions that held in both readings.
    func usage(since first: UsageSample) -> InspectedTask.Usage {
        var both: InspectedTask.Usage = usage
        both.periods -= first.usage.periods
        both.throttledPeriods = usage.throttledPeriodsEver - first.usage.throttledPeriodsEver
        both.refaults -= first.usage.refaults
        both.memoryBytes = min(usage.memoryBytes, first.usage.memoryBytes)
        both.zombies = min(usage.zombies, first.usage.zombies)
        both.isStopped = usage.isStopped && first.usage.isStopped
        both.isWaitingForMemory = usage.isWaitingForMemory && first.usage.isWaitingForMemory
        return both
    }

    private static func words(_ text: String, after key: String) -> [Substring] {
        let line = text.utf8.split(separator: UInt8(ascii: "\n")).first { $0.starts(with: key.utf8) }
        return line?.dropFirst(key.utf8.count).split { $0 <= UInt8(ascii: " ") }.map { Substring($0) } ?? []
    }

    private static func openFiles(of pid: pid_t) -> Int64 {
        var info = stat()
        // Since Linux 6.2 the directory's size is the count.
        if stat("/proc/\(pid)/fd", &info) == 0, info.st_size > 0 { return Int64(info.st_size) }
        guard let directory = opendir("/proc/\(pid)/fd") else { return 0 }
        defer { closedir(directory) }
        var count: Int64 = -2
        while count < 1 << 17, readdir(directory) != nil { count += 1 }
        return max(0, count)
    }
}
