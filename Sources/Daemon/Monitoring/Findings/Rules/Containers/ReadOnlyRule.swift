// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import Store
internal import TaskInspection

/// The program writes to a read-only root or mount.
enum ReadOnlyRule {
    private static let scratch: [String] = ["/tmp", "/run", "/var/tmp", "/var/cache"]

    static func find(_ task: ExaminedTask) -> Finding? {
        for error in task.errors where error.kind == .readOnly {
            let file: InspectedTask.File? = task.file(of: error)
            let path: String = file.map { "`\($0.path)`" } ?? "a file"
            if let file, ["/proc/", "/sys/"].contains(where: file.path.hasBytePrefix) { continue }
            if let target = file?.mount {
                let mount: MountSpec? = task.mount(at: target)
                guard mount?.readOnly != false, target != "/dev/shm" else { continue }
                let source: String? =
                    switch task.row.spec.mounts.first(where: { $0.target == target })?.source {
                    case .volume(let name)?, .bind(let name)?: mount?.subPath == nil ? name : nil
                    default: nil
                    }
                return task.finding(
                    "read_only", "cannot write \(path), because \(task.place(target)) is read-only", at: target,
                    error: error,
                    fix: mount == nil
                        ? "secrets and configs are always read-only: copy the file to a writable place at the start"
                        : "mount it writable",
                    flags: source.map { [("volume", "\($0):\(target)")] })
            }
            guard task.spec.readOnlyRoot, file != nil || error.isOngoing else { continue }
            let directory: String? = scratch.first { "\(file?.path ?? "")/".hasBytePrefix($0 + "/") }
            return task.finding(
                "read_only", "cannot write \(path), because the root file system is read-only", error: error,
                fix: directory == nil
                    ? "mount a volume or a tmpfs there, or make the root writable" : "mount a tmpfs there",
                flags: directory.map { [("tmpfs", "\($0)")] } ?? [("reset", "read-only")], guess: file == nil)
        }
        return nil
    }
}
