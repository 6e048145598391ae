// SPDX-License-Identifier: Apache-2.0
import Expectations
import Programs
import Testing

@Suite struct NodeMemoryTests {
    private let machine = ["/proc/meminfo": "MemTotal:  4194304 kB\nMemFree: 1 kB\nMemAvailable:  2097152 kB\n"]

    @Test func `a machine without a limit has what the kernel reports`() {
        let files = machine.merging(["/sys/fs/cgroup/memory.max": "max\n"]) { $1 }
        let memory = NodeMemory { files[$0] }
        expectEqual([memory.totalBytes, memory.availableBytes], [4 << 30, 2 << 30])
    }

    @Test func `a system container has its limit, less what cannot be reclaimed`() {
        let group = [
            "/sys/fs/cgroup/memory.max": "\(1_000 << 20)\n", "/sys/fs/cgroup/memory.current": "\(900 << 20)\n",
            "/sys/fs/cgroup/memory.stat": "anon 1\nactive_file \(100 << 20)\ninactive_file \(300 << 20)\n",
        ]
        let memory = NodeMemory { group[$0] ?? machine[$0] }
        expectEqual([memory.totalBytes, memory.availableBytes], [1_000 << 20, 500 << 20])
        expectEqual(memory.spareBytes(using: 50 << 20), 450 << 20)
    }
}
