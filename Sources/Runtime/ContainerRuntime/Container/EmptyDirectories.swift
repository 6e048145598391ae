// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model
internal import Programs
internal import TaskLogs

/// The empty directories of tasks: `<root>/<task>/<name>`, with a tmpfs on those that are in memory. Every call blocks.
struct EmptyDirectories: Sendable {
    /// `<data-dir>/pods`
    let root: String

    /// Creates the directory unless an earlier container of the task has.
    /// - Parameter group: owns it and, by the setgid bit, all that is created in it.
    /// - Returns: its path.
    func ensure(
        _ directory: EmptyDirectory, of task: TaskID, group: UInt32?, isSticky: Bool = false
    ) throws(RuntimeError) -> String {
        let parent = "\(root)/\(task.raw)", path = "\(parent)/\(directory.name)"
        // Other users of the node must not reach directories that everybody may write.
        for step in [root, parent] where mkdir(step, 0o700) != 0 && errno != EEXIST {
            throw TaskFiles.failure("create directory", step)
        }
        let mode: mode_t = (group == nil ? 0o777 : 0o2777) | (isSticky ? 0o1000 : 0)
        if access(path, F_OK) != 0 {
            // It gets its name last, so that a crash cannot leave it with the wrong mode.
            let draft = "\(path).new"
            guard mkdir(draft, 0o700) == 0 || errno == EEXIST, chown(draft, 0, group ?? 0) == 0,
                chmod(draft, mode) == 0, rename(draft, path) == 0
            else { throw TaskFiles.failure("create directory", path) }
        }
        guard directory.isInMemory else { return path }
        var (own, above) = (stat(), stat())
        guard stat(path, &own) == 0, stat(parent, &above) == 0 else { throw TaskFiles.failure("inspect", path) }
        guard own.st_dev == above.st_dev else { return path }
        let size = directory.sizeBytes.map { ",size=\($0)" } ?? ""
        let options = "mode=\(String(mode, radix: 8)),gid=\(group ?? 0)\(size)"
        guard mount("tmpfs", path, "tmpfs", UInt(MS_NOSUID | MS_NODEV), options) == 0 else {
            throw TaskFiles.failure("mount a tmpfs on", path)
        }
        return path
    }

    /// Removes all empty directories of a task; no error when it has none.
    func remove(of task: TaskID) throws(RuntimeError) {
        let parent = "\(root)/\(task.raw)"
        guard let names = TaskLogStore.entries(of: parent) else { return }
        for name in names { umount2("\(parent)/\(name)", Int32(MNT_DETACH)) }
        // rm follows no link, and copes with any depth and any name.
        let start = ProgramStart("rm", ["-rf", "--one-file-system", "--", parent])
        let outcome: ProgramStart.Outcome?
        do { outcome = try start.run(bytesMax: 500, within: .seconds(600)) } catch {
            throw RuntimeError(.internal, "cannot remove `\(parent)`: \(error)")
        }
        guard outcome?.status == 0 else {
            throw RuntimeError(.internal, "cannot remove `\(parent)`: \(outcome?.text ?? "it took over 10 minutes")")
        }
    }

    /// The tasks that have some.
    func tasks() -> [TaskID] { (TaskLogStore.entries(of: root) ?? []).map { TaskID($0) } }
}
