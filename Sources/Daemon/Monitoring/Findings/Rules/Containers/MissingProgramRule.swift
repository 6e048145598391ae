// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import TaskInspection

/// A script calls a program that does not exist, or a whole command line was given as the program's name.
enum MissingProgramRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        let command: [String] = task.inspected.command
        if task.hasStartFailed, let words = command.first?.splitBytes(at: " "), words.count > 1,
            task.inspected.programs[words[0]]?.exists == true
        {
            let isAlone: Bool = command.count == 1 && task.inspected.entrypointWords == 0
            let needsShell: Bool = command[0].contains { "&|;$<>'\"*".contains($0) }
            return task.finding(
                "missing_program", "the command is one word with spaces, so all of it is taken as the program's name",
                fix: "pass the program and its arguments as separate words",
                command: isAlone ? (needsShell ? ["sh", "-c"] + command : words) : nil)
        }
        for error in task.errors where error.kind == .noProgram && error.isOngoing {
            guard let name = error.subject else { continue }
            // The container of a job is gone, but the exit code confirms its shell's message.
            if task.file(of: error)?.exists == nil, task.exitCode == 127 {
                return task.finding(
                    "missing_program", "its shell cannot find the program `\(name)`", error: error,
                    fix: "install it in the image, or correct the command")
            }
            guard let file = task.file(of: error), file.exists == false else { continue }
            let isPath: Bool = name.containsBytes("/")
            return task.finding(
                "missing_program",
                isPath
                    ? "\(task.place(file.mount)) has no program `\(file.path)`"
                    : "the image has no `\(name)` in its PATH",
                at: file.mount, error: error, fix: "install it in the image, or correct the command",
                guess: task.exitCode ?? 127 != 127)
        }
        // With an init process the container starts, and exits with this code.
        guard task.exitCode == 127, task.program?.exists == false else { return nil }
        return task.finding(
            "missing_program", "the container has no command `\(HiddenValues.program(of: command[0]))`",
            fix: "install it in the image, or correct the command")
    }
}
