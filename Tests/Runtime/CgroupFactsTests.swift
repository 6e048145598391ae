// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import ContainerRuntime

/// On texts as machines have them.
@Suite struct CgroupFactsTests {
    @Test func `a host with version 2 only has everything but what its kernel was started without`() {
        // Debian 12.
        let debian = CgroupFacts.unified(controllers: "cpuset cpu io memory hugetlb pids rdma misc\n") {
            ["memory.max", "memory.swap.max"].contains($0)
        }
        expectEqual(debian, CgroupFacts(isUnified: true, missing: [], limitsSwap: true))
        #expect(debian.conditions.isEmpty)
        // The same with `swapaccount=0`.
        let unswapped = CgroupFacts.unified(controllers: "cpuset cpu io memory pids\n") { $0 == "memory.max" }
        #expect(!unswapped.limitsSwap)
        expectEqual(
            unswapped.conditions, ["swap accounting is disabled in the kernel: memory limits do not include swap"])
        // Raspberry Pi OS: no memory controller unless asked for.
        let pi = CgroupFacts.unified(controllers: "cpuset cpu io pids\n") { _ in false }
        expectEqual(pi.missing, ["memory"])
        expectEqual(pi.conditions.count, 1)
        expectEqual(pi.conditions.first?.contains("cgroup_enable=memory"), true)
    }

    @Test func `a host with version 1 tells by its table and its trees`() {
        let table = """
            #subsys_name\thierarchy\tnum_cgroups\tenabled
            cpuset\t3\t12\t1
            cpu\t1\t12\t1
            memory\t4\t93\t1
            net_cls\t0\t12\t1
            pids\t8\t12\t1

            """
        let whole = CgroupFacts.divided(table: table) { $0 == "memory/memory.memsw.limit_in_bytes" }
        expectEqual(whole, CgroupFacts(isUnified: false, missing: [], limitsSwap: true))
        let less = CgroupFacts.divided(table: table.replacing("memory\t4\t93\t1", with: "memory\t0\t1\t0")) { _ in false
        }
        expectEqual(less.missing, ["memory"])
        #expect(!less.limitsSwap)
        expectEqual(less.conditions.count, 1)
    }

    @Test func `this machine can be read`() {
        #expect(!CgroupFacts.read().missing.contains("cpu"))
    }

    @Test func `a machine without any says that nothing can start`() {
        let hidden = CgroupFacts(isUnified: false, missing: [], limitsSwap: false, isMounted: false)
        expectEqual(hidden.conditions.count, 1)
        expectEqual(hidden.conditions.first?.contains("containers cannot start"), true)
    }
}
