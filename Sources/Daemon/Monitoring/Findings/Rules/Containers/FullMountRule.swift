// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store
internal import TaskInspection

/// A file system of the container has no free space or no free inodes.
enum FullMountRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        let shared: LoggedError? = task.ongoing(.sharedMemory)
        let error: LoggedError? = shared ?? task.errors.first { $0.kind == .noSpace && !$0.mentions("watch") }
        let named: String? = shared != nil ? "/dev/shm" : error.flatMap(task.file).map { $0.mount ?? "/" }
        // The node's own rule reports a disk that is full while the app does not suffer from it.
        let full: [InspectedTask.Space] = task.inspected.spaces.filter { space in
            (space.isFull || space.lacksInodes) && (!space.isNodeDisk || error != nil)
        }
        if let space = full.first(where: { $0.target == named }) ?? full.first {
            // A program may have changed its directory, so a relative path names no mount for sure.
            let isRelative: Bool = shared == nil && error?.subject?.hasPrefix("/") == false
            return finding(task, space, isRelative || named ?? space.target == space.target ? error : nil)
        }
        // A failed write is often deleted, and a tmpfs ends with its container.
        guard let error, error.isOngoing, let named, isInMemory(named, task) else { return nil }
        var size: Int64? = named == "/dev/shm" ? task.spec.options?.shmSize ?? 64 << 20 : nil
        if case .tmpfs(let bytes)? = task.mount(at: named)?.source { size = bytes }
        return task.finding(
            "mount_full", "the tmpfs `\(named)` is too small\(size.map { " (\(ExaminedTask.mebibytes($0)))" } ?? "")",
            error: error, fix: "enlarge it", flags: size.map { larger(named, $0, task) })
    }

    private static func finding(_ task: ExaminedTask, _ space: InspectedTask.Space, _ error: LoggedError?) -> Finding {
        let isOwn: Bool = isInMemory(space.target, task)
        var name: String = space.target == "/" ? "the container's root" : "the mount `\(space.target)`"
        var fix: String = "free space there on node `\(task.nodeName)`, or enlarge the file system"
        switch task.mount(at: space.target)?.source {
        case .volume(let volume)?: name = "volume `\(volume)` at `\(space.target)`"
        case .bind(let path)?: fix = "free space in `\(path)` on node `\(task.nodeName)`, or enlarge its file system"
        default: break
        }
        if !space.isFull { fix = "delete files that are no longer needed; each takes an inode, however small it is" }
        let amount: String =
            space.isFull
            ? "\(ExaminedTask.mebibytes(space.freeBytes)) of \(ExaminedTask.mebibytes(space.bytes)) free"
            : "all \(space.inodes) are used"
        let isShown: Bool = isOwn || task.facts.visibleNamespace == nil
        let canGrow: Bool = isOwn && space.isFull
        var finding: Finding = task.finding(
            "mount_full",
            "the file system of \(name) \(space.isFull ? "is full" : "has no free inodes")"
                + (isShown ? " (\(amount))" : ""), at: space.target, error: error,
            fix: canGrow ? "enlarge it; the new container starts with an empty one" : fix,
            flags: canGrow ? larger(space.target, space.bytes, task) : nil, explains: error != nil)
        finding.severity = .error
        if space.isNodeDisk, isShown {
            finding.setFix(
                "free space on the disk of node `\(task.nodeName)`, for example by removing unused images",
                command: "\(FixAction(.systemPrune, options: [("yes", "")]))")
        }
        return finding
    }

    private static func isInMemory(_ target: String, _ task: ExaminedTask) -> Bool {
        if case .tmpfs? = task.mount(at: target)?.source { return true }
        return target == "/dev/shm" && task.mount(at: target) == nil
    }

    private static func larger(_ target: String, _ bytes: Int64, _ task: ExaminedTask) -> FixAction.Options {
        let mode: String = task.mount(at: target)?.mode.map { ",mode=\($0)" } ?? ""
        return [("tmpfs", "\(target):size=\(max(4, bytes >> 20) * 4)m\(mode)")]
    }
}

extension InspectedTask.Space {
    fileprivate var isFull: Bool { freeBytes < min(bytes / 100, 16 << 20) }
    fileprivate var lacksInodes: Bool { inodes > 0 && freeInodes == 0 }
}
