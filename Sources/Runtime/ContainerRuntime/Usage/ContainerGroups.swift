// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import FoundationEssentials
internal import Glibc
internal import Model

/// The control groups of a node's containers. The kernel is asked alone, so it answers while containerd is away.
struct ContainerGroups: Sendable {
    let place: GroupPlace
    /// Only the v2 tree has controllers.
    let isUnified: Bool
    var root = CgroupFacts.root

    /// A container with processes.
    struct Group: Sendable {
        var container: ContainerID
        var task: TaskID
        var processes: [pid_t]
    }

    /// Also those without a process.
    /// - Parameter tasks: nil for all. The members of a pod count for its task.
    func containers(_ tasks: Set<TaskID>?) -> [(id: ContainerID, task: TaskID, attempt: Int)] {
        let ids = Set(place.groups.flatMap { Self.entries(path("cpuacct", $0)) }.map { ContainerID($0) })
        return ids.compactMap { id in
            guard let (task, attempt) = id.parts, tasks?.contains(task.pod) ?? true, place.has(id) else { return nil }
            return (id, task, attempt)
        }
    }

    /// Of each task the newest container that has processes, sorted by task.
    func running(_ tasks: Set<TaskID>?) -> [Group] {
        var newest: [TaskID: (attempt: Int, group: Group)] = [:]
        for container in containers(tasks) where container.attempt >= newest[container.task]?.attempt ?? 0 {
            let processes = processes(of: container.id)
            guard !processes.isEmpty else { continue }
            let group = Group(container: container.id, task: container.task, processes: processes)
            newest[container.task] = (container.attempt, group)
        }
        return newest.values.map(\.group).sorted { $0.task < $1.task }
    }

    /// Sorted. Programs that make groups of their own, as systemd does, have processes only in those.
    func processes(of container: ContainerID) -> [pid_t] {
        Self.processes(below: path("cpuacct", group(container)), depth: 0).sorted()
    }

    func cpuNanoseconds(of container: ContainerID) -> UInt64? {
        if !isUnified {
            return HostFacts.text("\(path("cpuacct", group(container)))/cpuacct.usage").flatMap(Self.number)
        }
        return HostFacts.text("\(path("", group(container)))/cpu.stat").flatMap { text in
            text.split(separator: "\n").first { $0.hasPrefix("usage_usec ") }.flatMap {
                Self.number(String($0.dropFirst("usage_usec ".count)))
            }
        }.map { $0 * 1000 }
    }

    /// - Parameter isBrief: without the highest memory and the threads, for which there are files of their own: opening files is what
    ///   takes time.
    func counters(
        of container: ContainerID, isBrief: Bool = false, isStacked: (Substring) -> Bool
    ) -> CgroupCounters {
        let group = group(container)
        func text(_ directory: String, _ file: String) -> String? {
            isBrief && Self.passedOver.contains(file) ? nil : HostFacts.text("\(directory)/\(file)")
        }
        guard isUnified else { return .divided(isStacked: isStacked) { text(path($0, group), $1) } }
        let directory = path("", group)
        return .unified(isStacked: isStacked) { text(directory, $0) }
    }

    /// Microseconds of CPU time in each period; nil without a limit.
    func cpuQuota(of container: ContainerID) -> Int64? {
        let file: String = isUnified ? "cpu.max" : "cpu.cfs_quota_us"
        return HostFacts.text("\(path("cpu", group(container)))/\(file)").flatMap(Self.number).map { Int64($0) }
    }

    func text(of container: ContainerID, _ controller: String, _ file: String) -> String? {
        HostFacts.text("\(path(controller, group(container)))/\(file)")
    }

    private static let passedOver: Set = ["memory.peak", "memory.max_usage_in_bytes", "pids.current"]

    /// What the kernel counted stands until the container's task is deleted.
    func wasOutOfMemory(_ container: ContainerID) -> Bool {
        OutOfMemory.wasCounted(cgroup: group(container), unified: isUnified)
    }

    var freezerRoots: [String] { place.groups.map { path("freezer", $0) } }

    private func group(_ container: ContainerID) -> String {
        place.group(of: container) { access(path("cpuacct", $0), F_OK) == 0 }
    }

    private func path(_ controller: String, _ group: String) -> String {
        isUnified ? "\(root)\(group)" : "\(root)/\(controller)\(group)"
    }

    private static let depthMax = 8

    private static func processes(below directory: String, depth: Int) -> [pid_t] {
        let text = HostFacts.text("\(directory)/cgroup.procs") ?? ""
        var found = text.utf8.split(separator: UInt8(ascii: "\n")).compactMap { pid_t(Substring($0)) }.filter { $0 > 0 }
        // Each group below is a link to this one more.
        var facts = stat()
        guard depth < depthMax, stat(directory, &facts) == 0, facts.st_nlink > 2 else { return found }
        for name in entries(directory) { found += processes(below: "\(directory)/\(name)", depth: depth + 1) }
        return found
    }

    /// Names of the groups in a group.
    static func entries(_ path: String) -> [String] {
        guard let directory = opendir(path) else { return [] }
        defer { closedir(directory) }
        var names: [String] = []
        while let entry = readdir(directory) {
            guard entry.pointee.d_type == DT_DIR else { continue }
            let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                pointer.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names
    }

    private static func number(_ text: String) -> UInt64? {
        UInt64(Substring(text.utf8.prefix { $0 > UInt8(ascii: " ") }))
    }
}
