// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import CoreFoundation
internal import GRPCCore
internal import Glibc
public import Model
internal import Programs
internal import SwiftProtobuf
internal import Workers

/// What containers use. Nothing is kept between two questions.
extension ContainerdRuntime {
    public func usage(of tasks: Set<TaskID>?, over interval: Duration) async throws -> [TaskUsage] {
        let groups = groups
        let before = await Blocking.run { ProcessorReading(groups, tasks) }
        try await Task.sleep(for: interval)
        return await Blocking.run {
            let machineBytes = Self.machineMemoryBytes()
            var stacked = StackedDevices()
            let all = groups.running(tasks).map { group in
                let counters = groups.counters(of: group.container) { stacked.contains($0) }
                let now = ProcessorReading.Entry(at: ProcessorReading.now(), cpuNanoseconds: counters.cpuNanoseconds)
                let network = Self.network(of: group)
                var usage: TaskUsage = TaskUsage(
                    task: group.task, cpuPercent: before.percent(of: group.container, now: now),
                    memoryBytes: counters.memoryBytes,
                    memoryLimitBytes: min(counters.memoryLimitBytes ?? machineBytes, machineBytes),
                    memoryPeakBytes: counters.memoryPeakBytes, networkReceivedBytes: network.received,
                    networkSentBytes: network.sent, diskReadBytes: counters.disk.read,
                    diskWrittenBytes: counters.disk.written, processes: group.processes.count,
                    threads: counters.threads)
                usage.cpuMicroseconds = Int64(counters.cpuNanoseconds / 1000)
                return usage
            }
            return TaskUsage.byPod(all, machineBytes: machineBytes)
        }
    }

    public func processes(of task: TaskID) async throws -> [TaskProcess] {
        let groups = groups
        var all: [TaskProcess] = []
        for group in await Blocking.run({ groups.running([task]) }) { all += await Self.processes(of: group) }
        return Array(all.prefix(TaskProcess.countMax))
    }

    private static func processes(of group: ContainerGroups.Group) async -> [TaskProcess] {
        guard let first = group.processes.first else { return [] }
        // Who has ended since has no root any more: then numbers do.
        let users = (try? await Self.users(of: first)) ?? UserDatabase(passwd: "", group: "")
        return await Blocking.run {
            let ticksPerSecond = Int64(max(1, sysconf(Int32(_SC_CLK_TCK))))
            let start = Self.machineStart()
            return group.processes.prefix(TaskProcess.countMax).compactMap { pid in
                guard let stat = HostFacts.text("/proc/\(pid)/stat"),
                    let status = HostFacts.text("/proc/\(pid)/status"),
                    let facts = ProcessFacts(stat: stat, status: status)
                else { return nil }
                return TaskProcess(
                    pid: pid, containerPid: facts.innerPID, parentPid: facts.parent,
                    user: users.users.first { $0.uid == facts.uid }?.name ?? "\(facts.uid)", state: facts.state,
                    cpuMilliseconds: facts.cpuTicks * 1000 / ticksPerSecond, memoryBytes: facts.memoryBytes,
                    threads: facts.threads, startedAt: start + facts.startTicks * 1000 / ticksPerSecond,
                    command: facts.command(readText("/proc/\(pid)/cmdline", bytesMax: 4_096) ?? ""))
            }
        }
    }

    /// As a process sees /etc/passwd: no link in it leads out of its container.
    private static func users(of pid: pid_t) async throws(RuntimeError) -> UserDatabase {
        try await PrivateThread.run { () throws(RuntimeError) in
            let root = "/proc/\(pid)/root"
            guard chroot(root) == 0, chdir("/") == 0 else { throw TaskFiles.failure("enter", root) }
            return UserDatabase(passwd: UserDatabase.text("/etc/passwd"), group: "")
        }
    }

    /// The first process has the container's links; it may just have ended, or end at any moment.
    static func network(
        of group: ContainerGroups.Group, reading read: (String) -> String? = HostFacts.text
    ) -> NetworkCounters {
        for pid in group.processes.prefix(3) {
            if let text = read("/proc/\(pid)/net/dev"), !text.isEmpty { return NetworkCounters(text) }
        }
        return NetworkCounters("")
    }

    static func machineMemoryBytes() -> Int64 {
        Int64(sysconf(Int32(_SC_PHYS_PAGES))) * Int64(sysconf(Int32(_SC_PAGESIZE)))
    }

    private static func machineStart() -> Timestamp {
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        return now() + -(Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
    }

    // MARK: Disk

    public func disk() async throws -> [TaskDisk] {
        async let logs = Blocking.run { [logStore] in logStore.sizes() }
        let files = try await explaining("measure the disk usage of tasks") { try await fileSizes() }
        let sizes = await logs
        return Set(files.keys).union(sizes.keys).sorted().map {
            TaskDisk(task: $0, fileBytes: files[$0] ?? 0, logBytes: sizes[$0] ?? 0)
        }
    }

    /// containerd goes through the files of a container that runs: a few at a time.
    private func fileSizes() async throws -> [TaskID: Int64] {
        let keys: [String] = try await snapshotKeys()
        var owners: [String: String] = [:]
        for record in try await client.call(ContainersRPC.list, .init()).containers {
            owners[record.snapshotKey] = record.labels[ContainerLabel.task]
        }
        return try await withThrowingTaskGroup(of: (TaskID, Int64).self) { group in
            var sizes: [TaskID: Int64] = [:]
            var waiting = keys[...]
            func next() {
                guard let key = waiting.popFirst() else { return }
                let task: TaskID = TaskID(owners[key] ?? key)
                group.addTask { [self] in
                    var request = Containerd_Services_Snapshots_V1_UsageRequest()
                    request.snapshotter = configuration.snapshotter
                    request.key = key
                    do { return (task, try await client.call(SnapshotsRPC.usage, request).size) } catch let error
                        as RPCError
                        where error.code == .notFound
                    { return (task, 0) }
                }
            }
            for _ in 0..<4 { next() }
            while let (task, size) = try await group.next() {
                sizes[task, default: 0] += size
                next()
            }
            return sizes
        }
    }
}
