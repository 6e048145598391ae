// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import TaskInspection

/// A mount covers a file of the image, or puts a directory where the program expects a file.
enum HiddenByMountRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        var suspects: [(file: InspectedTask.File?, error: LoggedError?)] = task.errors.filter { error in
            error.isOngoing && (error.kind == .noProgram || error.kind == .noFile && task.exitCode != nil)
        }.map { (task.file(of: $0), $0) }
        if task.hasStartFailed || task.exitCode == 127 { suspects.append((task.program, nil)) }
        for case (let file?, let error) in suspects where file.isHidden {
            guard let target = file.mount else { continue }
            // Such a mount holds the app's source code, so the app would not work without it either.
            let isPackage: Bool = file.path.contains("/node_modules/")
            return task.finding(
                "hidden_by_mount", "the mount at `\(target)` hides `\(file.path)` of the image", error: error,
                fix: isPackage
                    ? "mount only the source directories, or install the packages in the mounted directory"
                    : "mount it at another path, or remove the mount",
                flags: isPackage
                    ? nil : task.mount(at: target).map { [("volume-rm", $0.target)] })
        }
        guard let error = task.ongoing(.isDirectory) else { return nil }
        let named: InspectedTask.File? = task.file(of: error)
        // Python names the path, but Node.js does not. A target such as `app.conf` is meant to be a file.
        let mount: MountSpec? = task.spec.mounts.first { mount in
            guard let file = task.inspected.files[mount.target], file.entries.last?.isDirectory == true else {
                return false
            }
            return named.map { $0.path == file.path } ?? mount.target.suffix(6).contains(".")
        }
        guard let mount else { return nil }
        return task.finding(
            "directory_mounted_as_file",
            "the program expects a file at `\(mount.target)`, but a directory is mounted there",
            error: error, fix: "mount a file of the node there, or a config with `--config NAME:\(mount.target)`",
            guess: named == nil)
    }
}
