// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// The configs that hold the files of projects. The mark outlasts the app, because its files do.
enum SensitiveConfigs {
    static let column: String = "ALTER TABLE configs ADD COLUMN sensitive INTEGER;"
}

extension Applier {
    func markSensitive(_ files: [FileKey], in namespace: String) throws {
        guard !files.isEmpty, try StateMachine.level(db) >= .level9 else { return }
        for file in files where file.kind == .config {
            try db.run(
                "UPDATE configs SET sensitive = 1 WHERE namespace = ? AND name = ? AND sensitive IS NULL",
                [namespace, file.name])
        }
    }
}

extension PutApp {
    /// `app run` stores the files of its project one by one, before it creates the container.
    var filesOfRuns: [FileKey] {
        spec.services.flatMap { (service: ServiceSpec) -> [FileKey] in
            guard let run = RunOf(service) else { return [] }
            let project: ObjectKey = spec.key.sibling(run.app)
            return service.fileKeys.filter { $0.isNamed(after: project) }
        }
    }
}
