// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc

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
        func bytes(_ key: String) -> Int64? {
            meminfo.split(separator: "\n").first { $0.hasPrefix(key) }.flatMap { line in
                line.dropFirst(key.count).split(separator: " ").first.flatMap { Int64($0) }.map { $0 * 1024 }
            }
        }
        memoryTotalBytes = bytes("MemTotal:")
        if let total = memoryTotalBytes, let free = bytes("MemAvailable:") { memoryUsedBytes = max(0, total - free) }
        load = loadavg.split(separator: " ").first.flatMap { Double($0) }
    }

    /// Reads three small files, of which the first page is enough.
    package static func now() -> MachineReading {
        func text(_ path: String) -> String {
            FileManager.default.contents(atPath: path).map { String(decoding: $0, as: UTF8.self) } ?? ""
        }
        return MachineReading(
            stat: text("/proc/stat"), meminfo: text("/proc/meminfo"), loadavg: text("/proc/loadavg"))
    }

    package static let ticksPerSecond = Int64(max(1, sysconf(Int32(_SC_CLK_TCK))))

    /// 100 is one processor that was busy all the time.
    package func percent(since before: MachineReading, milliseconds: Int64, ticksPerSecond: Int64) -> Double? {
        guard let busyTicks, let then = before.busyTicks, milliseconds > 0 else { return nil }
        return Double(max(0, busyTicks - then)) * 100_000 / Double(ticksPerSecond) / Double(milliseconds)
    }
}
