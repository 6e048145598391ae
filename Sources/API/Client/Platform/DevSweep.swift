// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
package import Glibc

/// What a node leaves on a machine.
package enum DevSweep {
    /// Processes in these network namespaces and everything they began, containers too.
    package static func processes(of namespaces: [String]) throws -> Set<pid_t> {
        var inodes: Set<UInt64> = []
        for name in namespaces {
            if let inode = inode("/run/netns/\(name)") { inodes.insert(inode) }
        }
        var parents: [pid_t: pid_t] = [:]
        var found: Set<pid_t> = []
        for entry in try FileManager.default.contentsOfDirectory(atPath: "/proc") {
            guard let process = pid_t(entry), process != getpid() else { continue }
            // Gone meanwhile: nothing to end.
            guard let text = KernelFile.text("/proc/\(process)/stat") else { continue }
            let fields = text.split(separator: ")").last?.split(separator: " ") ?? []
            guard fields.count > 1, fields[0] != "Z", let parent = pid_t(fields[1]) else { continue }
            parents[process] = parent
            if let inode = inode("/proc/\(process)/ns/net"), inodes.contains(inode) { found.insert(process) }
        }
        while true {
            let children = parents.filter { found.contains($0.value) && !found.contains($0.key) }.map(\.key)
            if children.isEmpty { return found }
            found.formUnion(children)
        }
    }

    private static func inode(_ path: String) -> UInt64? {
        var status = stat()
        return stat(path, &status) == 0 ? UInt64(status.st_ino) : nil
    }

    /// Control groups of ours a process is in.
    package static func groups(of process: pid_t) -> [String] {
        (KernelFile.text("/proc/\(process)/cgroup") ?? "").split(separator: "\n").compactMap { line in
            let parts = line.parts(between: ":", maxSplits: 2)
            return parts.count == 3 && parts[2].contains("/hivemind") ? String(parts[2]) : nil
        }
    }

    private static var hierarchies: [String] {
        let root = "/sys/fs/cgroup"
        return [root] + directoryEntries(root).map { "\(root)/\($0)" }
    }

    /// Where containers were that had ended before: no process leads there. The kernel keeps those of others that run.
    package static func removeEmptyGroups(of node: String) {
        for root in hierarchies {
            let own = "\(root)/hivemind/\(node)"
            for name in directoryEntries(own) where name.hasPrefix("data-") { rmdir("\(own)/\(name)") }
            rmdir(own)
            rmdir("\(root)/hivemind")
        }
    }

    package static func remove(_ groups: Set<String>) {
        var left = Set(groups.flatMap { group in hierarchies.map { $0 + group } })
        // Parents go too, as long as they bear our name. A killed process stays in its group until it is reaped.
        for _ in 0..<150 where !left.isEmpty {
            for path in left.sorted(by: { $0.utf8.count > $1.utf8.count }) {
                let isGone = rmdir(path) == 0 || errno == ENOENT
                guard isGone else { continue }
                left.remove(path)
                let parent = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
                if parent.contains("/hivemind"), access(parent, F_OK) == 0 { left.insert(parent) }
            }
            if !left.isEmpty { usleep(20_000) }
        }
    }

    package static func unmount(below directory: String) {
        let points = KernelFile.mountPoints(KernelFile.text("/proc/self/mounts") ?? "", below: directory)
        for point in points.reversed() { umount2(point, Int32(MNT_DETACH)) }
    }
}
