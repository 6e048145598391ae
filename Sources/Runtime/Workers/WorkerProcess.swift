// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs
internal import Synchronization

/// The process of a worker. While there are any, one thread measures them and applies `WorkerShares`.
final class WorkerProcess: Sendable {
    private struct Table {
        /// Not yet reaped, so that no other process can have their IDs.
        var processes: [WorkerProcess] = []
        var isWatched: Bool = false
    }

    /// For all workers together.
    static let bytesMax: Int = max(1 << 30, sysconf(Int32(_SC_PHYS_PAGES)) * Int(getpagesize()) / 2)
    private static let table: Mutex<Table> = Mutex(Table())

    private let pid: Int32
    private let share: String
    private let isVictim: Atomic<Bool> = Atomic(false)
    private let niceness: Atomic<Int32> = Atomic(.min)
    private let urgency: Atomic<Bool> = Atomic(false)

    private var isUrgent: Bool { urgency.load(ordering: .relaxed) }
    var hasExceededMemory: Bool { isVictim.load(ordering: .sequentiallyConsistent) }

    init(_ program: ProgramStart, share: String?) throws {
        var program: ProgramStart = program
        program.isExpendable = true
        let pid = try program.begin()
        (self.pid, self.share) = (pid, share ?? "/\(pid)")
        try Self.table.withLock { table in
            table.processes.append(self)
            Self.setPriorities(of: table.processes.filter { $0.share == self.share })
            let status = table.isWatched ? 0 : PlainThread.start { Self.watch() }
            guard status == 0 else { throw ProgramFault(number: status) }
            table.isWatched = true
        }
    }

    func setUrgent(_ isUrgent: Bool) {
        guard urgency.exchange(isUrgent, ordering: .relaxed) != isUrgent else { return }
        Self.table.withLock { table in Self.setPriorities(of: table.processes.filter { $0.share == share }) }
    }

    func kill() {
        Self.table.withLock { table in
            if table.processes.contains(where: { $0 === self }) { Glibc.kill(pid, SIGKILL) }
        }
    }

    private static func watch() {
        while true {
            usleep(100_000)
            let living: [WorkerProcess] = table.withLock { table in
                table.processes.removeAll { waitpid($0.pid, nil, WNOHANG) != 0 }
                table.isWatched = !table.processes.isEmpty
                for share in Dictionary(grouping: table.processes, by: \.share).values { setPriorities(of: share) }
                return table.processes
            }
            if living.isEmpty { return }
            let usage = living.map {
                WorkerShares.Usage(share: $0.share, bytes: $0.hasExceededMemory || $0.isUrgent ? 0 : $0.bytes)
            }
            for index in WorkerShares.victims(among: usage, bytesMax: bytesMax) {
                living[index].isVictim.store(true, ordering: .sequentiallyConsistent)
                living[index].kill()
            }
        }
    }

    private static func setPriorities(of share: [WorkerProcess]) {
        let own = getpriority(__priority_which_t(PRIO_PROCESS.rawValue), id_t(getpid()))
        for (isUrgent, group) in Dictionary(grouping: share, by: \.isUrgent) {
            let niceness = own + WorkerShares.niceness(workersInShare: group.count, areUrgent: isUrgent)
            for process in group { process.setPriority(min(19, niceness)) }
        }
    }

    private func setPriority(_ wanted: Int32) {
        guard niceness.exchange(wanted, ordering: .relaxed) != wanted else { return }
        // Only the priority of a process group applies to all threads.
        setpriority(__priority_which_t(PRIO_PGRP.rawValue), id_t(pid), wanted)
        // Outside a CPU cgroup, Linux may schedule by session.
        set("autogroup", to: "\(wanted)")
    }

    private func set(_ name: String, to text: String) {
        _ = withFile(name, O_WRONLY) { write($0, text, text.utf8.count) }
    }

    /// Leaves out mapped files, such as the program itself.
    private var bytes: Int {
        var text = [UInt8](repeating: 0, count: 256)
        let count = withFile("statm", O_RDONLY) { read($0, &text, text.count) }
        let pages = String(decoding: text.prefix(count), as: UTF8.self).split(separator: " ").compactMap { Int($0) }
        return pages.count < 3 ? 0 : (pages[1] - pages[2]) * Int(getpagesize())
    }

    /// - Returns: the number of bytes that `transfer` reports; zero if the process has ended.
    private func withFile(_ name: String, _ flags: Int32, _ transfer: (Int32) -> Int) -> Int {
        let file = open("/proc/\(pid)/\(name)", flags | O_CLOEXEC)
        guard file >= 0 else { return 0 }
        defer { close(file) }
        return max(0, transfer(file))
    }
}
