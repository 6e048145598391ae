// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import TaskInspection

/// The program asks for an environment variable that has no value.
enum MissingVariableRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        // Without the names of the image's variables nothing is known.
        guard !task.inspected.variables.isEmpty else { return nil }
        let errors: [LoggedError] = task.errors.filter { $0.kind == .variable && $0.isOngoing }
        // The first one states the error, and later ones list alternatives.
        for error in errors.reversed() where task.exitCode != nil || error.mentions("error", "fatal", "sh: ") {
            guard let name = error.subject, !task.inspected.variables.contains(name) else { continue }
            let isEmpty: Bool = task.spec.environment[name] == ""
            let fix: String =
                "set it under `environment` in the Compose file, or with `--env \(name)=VALUE` or "
                + "`--secret NAME:env:\(name)`"
            return task.finding(
                "missing_variable",
                "the program needs the environment variable `\(name)`, which is \(isEmpty ? "empty" : "not set")",
                error: error, fix: isEmpty ? EmptyVariableRule.fix : fix,
                guess: error.mentions("keyerror"))
        }
        return nil
    }
}
