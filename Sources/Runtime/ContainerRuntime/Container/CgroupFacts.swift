// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import FoundationEssentials
internal import Glibc
internal import Idioms

/// What the control groups of this machine can limit.
struct CgroupFacts: Hashable, Sendable {
    /// Only the v2 tree is mounted.
    var isUnified: Bool
    /// Of `cpu`, `memory` and `pids`, those the kernel was built or started without.
    var missing: Set<String>
    /// Memory and swap can be limited together.
    var limitsSwap: Bool
    /// Without any, no container starts.
    var isMounted = true
    /// The kernel's I/O scheduler has weights. runc fails if it is given one otherwise.
    var weighsIO: Bool = false

    static let root = "/sys/fs/cgroup"

    static func read() -> CgroupFacts {
        guard let entries = try? FileManager.default.contentsOfDirectory(atPath: root), !entries.isEmpty else {
            return CgroupFacts(isUnified: false, missing: [], limitsSwap: false, isMounted: false)
        }
        if let controllers = HostFacts.text("\(root)/cgroup.controllers") {
            let groups = directoryEntries(root)
            func isInGroup(_ file: String) -> Bool { groups.contains { access("\(root)/\($0)/\(file)", F_OK) == 0 } }
            var facts: CgroupFacts = unified(controllers: controllers, isInGroup: isInGroup)
            // The root has no weights, but it has the cost model that `io.weight` needs.
            facts.weighsIO = access("\(root)/io.cost.qos", F_OK) == 0 || isInGroup("io.bfq.weight")
            return facts
        }
        func has(_ file: String) -> Bool { access("\(root)/\(file)", F_OK) == 0 }
        var facts: CgroupFacts = divided(table: HostFacts.text("/proc/cgroups") ?? "", has: has)
        facts.weighsIO = has("blkio/blkio.weight") || has("blkio/blkio.bfq.io_serviced")
        return facts
    }

    /// - Parameters:
    ///   - controllers: text of the root's `cgroup.controllers`.
    ///   - isInGroup: whether any group below the root has such a file; the root itself has none that limits.
    static func unified(controllers: String, isInGroup: (String) -> Bool) -> CgroupFacts {
        let known = Set(controllers.split(whereSeparator: \.isWhitespace).map(String.init))
        // Where no group has memory limits yet, nothing shows that swap could not be limited.
        return CgroupFacts(
            isUnified: true, missing: needed.subtracting(known),
            limitsSwap: !isInGroup("memory.max") || isInGroup("memory.swap.max"))
    }

    /// Of version 1, each controller with a tree of its own.
    /// - Parameter table: text of `/proc/cgroups`: name, hierarchy, number of groups, enabled.
    static func divided(table: String, has: (String) -> Bool) -> CgroupFacts {
        let known = table.split(separator: "\n").compactMap { line -> String? in
            let fields = line.split(whereSeparator: \.isWhitespace)
            guard fields.count == 4, fields[1] != "0", fields[3] == "1" else { return nil }
            return String(fields[0])
        }
        return CgroupFacts(
            isUnified: false, missing: needed.subtracting(known), limitsSwap: has("memory/memory.memsw.limit_in_bytes"))
    }

    private static let needed: Set<String> = ["cpu", "memory", "pids"]

    /// What a person should know.
    var conditions: [String] {
        guard isMounted else {
            return [
                "no cgroups are mounted at \(Self.root), so containers cannot start (`ip netns exec` hides cgroups "
                    + "from the programs it starts; use `nsenter --net=/run/netns/NAME` instead)"
            ]
        }
        var list = missing.sorted().map { name in
            "the kernel has no \(name) cgroup controller: \(name) limits of containers are not enforced"
                + (name == "memory" ? " (boot with cgroup_enable=memory)" : "")
        }
        if !limitsSwap, !missing.contains("memory") {
            list.append("swap accounting is disabled in the kernel: memory limits do not include swap")
        }
        return list
    }
}
