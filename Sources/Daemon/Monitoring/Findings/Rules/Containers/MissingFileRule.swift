// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import TaskInspection

/// The program exits after it has failed to find a file.
enum MissingFileRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        guard task.exitCode != nil, let error = task.errors.first, error.kind == .noFile, !error.isFollowed,
            let file = task.file(of: error), file.exists == false, error.subject?.contains(where: "./".contains) == true
        else { return nil }
        var fix: String =
            "correct the path, or provide the file in the image, in a volume or with `--config NAME:\(file.path)`"
        if error.subject?.hasPrefix("node_modules/") == true { fix = "install the package in the image" }
        if let secret = ["/run/secrets/", "/var/run/secrets/"].first(where: file.path.hasPrefix) {
            fix =
                "give it the secret with `--secret \(file.path.dropFirst(secret.count))`, or under `secrets` in its Compose file"
        }
        return task.finding(
            "missing_file", "the program needs `\(file.path)`, which \(task.place(file.mount)) does not have",
            at: file.mount, error: error, fix: fix, guess: true)
    }
}
