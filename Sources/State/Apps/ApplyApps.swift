// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// What everything that changes an app needs.
extension Applier {
    func appRow(_ key: ObjectKey) throws -> AppRow? {
        try db.row("SELECT * FROM apps WHERE namespace = ? AND name = ?", [key.namespace, key.name]).map(AppRow.init)
    }

    func touchApp(_ key: ObjectKey, release: Int? = nil) throws {
        try db.run(
            "UPDATE apps SET release = coalesce(?, release), version = ?, updated_at = ? WHERE namespace = ? AND name = ?",
            [release, version, now.milliseconds, key.namespace, key.name])
        note(.app, key, .updated)
    }

    func unknownApp(_ key: ObjectKey) -> Problem {
        Problem(
            .notFound, "no app `\(key)`",
            hint: "run `hivemind app ls\(key.namespaceFlag)` to list the apps")
    }

    func check(_ condition: Precondition, version: UInt64?, what: String) -> Problem? {
        switch condition {
        case .none: nil
        case .absent:
            version.map {
                Problem(
                    .preconditionFailed,
                    "\(what) already exists (version ID \($0))")
            }
        case .version(let wanted):
            version == wanted
                ? nil
                : Problem(
                    .preconditionFailed,
                    version.map {
                        "\(what) has version ID \($0), not \(wanted)"
                    } ?? "\(what) does not exist",
                    hint: "read the current version and apply your change to it")
        }
    }
}
