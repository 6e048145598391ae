// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs

/// What the kernel says of the machine.
package struct MachineReading: Hashable, Sendable {
    /// Of all processors since the machine started, in hundredths of a second.
    var busyTicks: Int64?
    package var memoryTotalBytes: Int64?
    package var memoryUsedBytes: Int64?
    package var load: Double?

    /// - Parameters:
    ///   - stat: `cpu  user nice system idle iowait irq softirq steal guest guest_nice`, then other lines. What guests use is in `user`.
    ///   - meminfo: lines `MemTotal:  123 kB`.
    ///   - loadavg: `0.10 0.20 0.30 1/200 4711`
    init(stat: String, meminfo: String, loadavg: String) {
        let times = stat.prefix { $0 != "\n" }.split(separator: " ").dropFirst().prefix(8).compactMap { Int64($0) }
        if times.count == 8 { busyTicks = times.reduce(0, +) - times[3] - times[4] }
        func bytes(_ key: String) -> Int64? { number(after: key, in: meminfo).map { $0 * 1024 } }
        memoryTotalBytes = bytes("MemTotal:")
        if let total = memoryTotalBytes, let free = bytes("MemAvailable:") { memoryUsedBytes = max(0, total - free) }
        load = loadavg.split(separator: " ").first.flatMap { Double($0) }
    }

    /// Reads three small files, of which the first page is enough.
    package static func now() -> MachineReading {
        MachineReading(
            stat: readText("/proc/stat") ?? "", meminfo: readText("/proc/meminfo") ?? "",
            loadavg: readText("/proc/loadavg") ?? "")
    }

    package static let ticksPerSecond = Int64(max(1, sysconf(Int32(_SC_CLK_TCK))))

    /// 100 is one processor that was busy all the time.
    package func percent(since before: MachineReading, milliseconds: Int64, ticksPerSecond: Int64) -> Double? {
        guard let busyTicks, let then = before.busyTicks, milliseconds > 0 else { return nil }
        return Double(max(0, busyTicks - then)) * 100_000 / Double(ticksPerSecond) / Double(milliseconds)
    }
}
