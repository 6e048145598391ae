// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import TaskInspection

/// A program exists but cannot run. The runtime rejects such a command at the start, unless a mount or a script supplies it.
enum BrokenProgramRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        var suspects: [(file: InspectedTask.File?, error: LoggedError?)] = []
        for error in task.errors where error.isOngoing && [.noProgram, .noFile, .format, .denied].contains(error.kind) {
            suspects.append((error.subject.flatMap { task.inspected.programs[$0] ?? task.inspected.files[$0] }, error))
        }
        if task.exitCode != nil || task.hasStartFailed && task.program?.mount != nil {
            suspects.append((task.program, nil))
        }
        for case (let file?, let error) in suspects {
            if error?.kind == .denied, let mount = task.mount(at: file.mount), case .tmpfs(let size) = mount.source,
                mount.flags?.contains("exec") != true,
                file.isProgram || task.exitCode == 126 || error?.mentions("map segment", "exec") == true
            {
                let options: String =
                    "exec" + (size.map { ",size=\($0)" } ?? "") + (mount.mode.map { ",mode=\($0)" } ?? "")
                return task.finding(
                    "program_not_executable", "cannot execute `\(file.path)`, because a tmpfs is mounted with noexec",
                    error: error, fix: "allow programs there",
                    flags: [("tmpfs", "\(mount.target):\(options)")])
            }
            guard file.exists == true else { continue }
            let isExecution: Bool = error.map { $0.kind != .denied || file.isProgram } ?? true
            if isExecution, let entry = file.entries.last, entry.isRegular, entry.mode & 0o111 == 0,
                error == nil || error?.kind == .denied
            {
                return task.finding(
                    "program_not_executable",
                    "`\(file.path)` in \(task.place(file.mount)) is not executable: it has mode "
                        + String(entry.mode & 0o777, radix: 8), at: file.mount, error: error,
                    fix: "run `chmod +x` on it\(file.mount == nil ? " and rebuild the image" : "")")
            }
            guard error?.kind != .denied else { continue }
            if file.hasCrlf, file.isProgram { return lineEndings(file, error, task) }
            guard let fault = file.fault else { continue }
            return task.finding("program_cannot_start", fault.message, error: error, fix: fault.hint ?? "replace it")
        }
        // A shell that is given the script starts, and then fails on its lines.
        guard task.exitCode != nil, task.inspected.command.first?.hasByteSuffix("sh") == true,
            let script = task.inspected.command.dropFirst().prefix(2).compactMap({ task.inspected.files[$0] })
                .first(where: \.hasCrlf)
        else { return nil }
        return lineEndings(script, nil, task)
    }

    private static func lineEndings(_ file: InspectedTask.File, _ error: LoggedError?, _ task: ExaminedTask) -> Finding
    {
        task.finding(
            "program_cannot_start", "`\(file.path)` in \(task.place(file.mount)) has Windows line endings (CRLF)",
            at: file.mount, error: error,
            fix: "convert it to Unix line endings, for example with `sed -i 's/\\r$//'`"
                + (file.mount == nil ? ", and rebuild the image" : ""))
    }
}
