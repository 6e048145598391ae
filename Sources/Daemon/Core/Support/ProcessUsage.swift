// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Glibc

/// The resources that this process uses, as the kernel reports them.
package enum ProcessUsage {
    package static func current() -> MonitorHealthView.Process {
        var time: timespec = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        return MonitorHealthView.Process(
            memoryBytes: Int64(MemoryTrimmer.residentBytes() ?? 0), threads: directoryEntries("/proc/self/task").count,
            cpuSeconds: Double(time.tv_sec * 1000 + time.tv_nsec / 1_000_000) / 1000)
    }

    package static func sockets() -> Int {
        directoryEntries("/proc/self/fd").count { name in
            var status = stat()
            return fstat(Int32(name) ?? -1, &status) == 0 && status.st_mode & S_IFMT == S_IFSOCK
        }
    }
}
