// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// A process that outlives the daemon, as containers do. It freezes tasks whose lease has expired, and thaws containers
/// that a dead or stuck daemon froze for a copy.
///
/// It reads orders from a named pipe, so the next daemon finds it again and a full disk cannot block a lease.
package enum Watchdog {
    /// Replaces all earlier orders. Times are `Clock.monotonic()`. A watchdog of an older version may read it.
    package struct Orders: Codable, Sendable {
        package struct Lease: Codable, Sendable {
            var task: TaskID
            /// Never shortens a lease, because a daemon that has just started does not know it.
            var until: Int64?
        }

        package struct Thaw: Codable, Sendable {
            var container: ContainerID
            var at: Int64
        }

        var daemon: Int32 = getpid()
        var roots: [String]
        var leases: [Lease]
        var thaws: [Thaw]
    }

    private static let argument: String = "--volume-watchdog"
    private static let idleMilliseconds: Int64 = 90_000

    /// Starts the process if it is needed and not running. Blocks for at most a second.
    package static func send(_ orders: Orders, through path: String) throws {
        let probe: Int32 = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC)
        if probe >= 0 { close(probe) } else if orders.leases.isEmpty, orders.thaws.isEmpty { return }
        guard mkfifo(path, 0o600) == 0 || errno == EEXIST else { throw ProgramFault(number: errno) }
        let pipe: Int32 = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC)
        guard pipe >= 0 else { throw ProgramFault(number: errno) }
        defer { close(pipe) }
        if probe < 0 {
            let pid: Int32 = try ProgramStart(
                "/proc/self/exe", [argument, path], environment: nil, files: [0: .open(pipe)], company: .session
            ).begin()
            DaemonSupport.Thread.spawn { _ = ProgramStart.wait(for: pid) }
        }
        // The first separator ends a message that was cut off.
        var rest: ArraySlice<UInt8> = [0] + ArraySlice(try JSON.encode(orders)) + [0]
        let end: Int64 = Clock.monotonic() + 1000
        while !rest.isEmpty {
            guard Clock.monotonic() < end else { throw ProgramFault(number: ETIMEDOUT) }
            let count: Int = rest.withUnsafeBytes { write(pipe, $0.baseAddress, $0.count) }
            if count > 0 { rest = rest.dropFirst(count) } else { usleep(5000) }
        }
    }

    /// Call first in `main`. In the watchdog's process it does not return.
    package static func serveIfChild() {
        guard CommandLine.arguments.dropFirst().first == argument else { return }
        var orders: Orders = Orders(roots: [], leases: [], thaws: [])
        var deadlines: [TaskID: Int64] = [:]
        var input: [UInt8] = []
        var heardAt: Int64 = Clock.monotonic()
        while true {
            var waiting: pollfd = pollfd(fd: 0, events: Int16(POLLIN), revents: 0)
            if poll(&waiting, 1, 250) > 0 { input += availableBytes(of: 0) }
            let now: Int64 = Clock.monotonic()
            while let end = input.firstIndex(of: 0) {
                defer { input.removeSubrange(...end) }
                guard end > 0, let next = try? JSON.decode(Orders.self, from: Data(input[..<end])) else { continue }
                let known: [TaskID: Int64] = deadlines
                (orders, heardAt, deadlines) = (next, now, [:])
                for lease in next.leases {
                    deadlines[lease.task] = [known[lease.task], lease.until].compactMap { $0 }.max()
                }
            }
            let isAlone: Bool = kill(orders.daemon, 0) != 0 || now - heardAt > idleMilliseconds
            let due: Set<ContainerID> = Set(orders.thaws.filter { isAlone || $0.at <= now }.map(\.container))
            orders.thaws.removeAll { due.contains($0.container) }
            guard isAlone || !due.isEmpty || deadlines.values.contains(where: { $0 <= now }) else { continue }
            let freezers: [Freezer] = Freezer.all(in: orders.roots)
            for freezer in freezers {
                if deadlines[freezer.task] ?? .max <= now {
                    freezer.set(frozen: true)
                } else if due.contains(freezer.container) {
                    freezer.set(frozen: false)
                }
            }
            if isAlone, !freezers.contains(where: { deadlines[$0.task] != nil && !$0.processes.isEmpty }) { _exit(0) }
        }
    }
}
