// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The parts of a release that a rollback did not restore.
enum RollbackGaps {
    /// - Parameters:
    ///   - own: the files that a rollback restores.
    ///   - routes: those that were added or changed after the release.
    static func reasons(wanted: [ServiceSpec], got: [ServiceSpec], own: Set<FileKey>, routes: [WebAddress]) -> [Reason]
    {
        var kept: Set<FileKey> = []
        for service in wanted {
            let now = got.first { $0.name == service.name }
            kept.formUnion(service.fileKeys.filter { now?.version(of: $0) != service.version(of: $0) })
        }
        var reasons = kept.sorted().map { file in
            Reason(
                .rolledBack,
                "\(file.kind.rawValue) `\(file.name)` was not rolled back: "
                    + (own.contains(file) ? "its old content was deleted" : "it is managed separately from the app"),
                hint: "to change it: hivemind \(file.kind.rawValue) set \(file.name)")
        }
        if let paths = ServiceSpec.hostPathsText(of: got) { reasons.append(Reason(.rolledBack, paths)) }
        if !routes.isEmpty {
            let names = routes.prefix(5).map { "`\($0)`" }.joined(separator: ", ")
            reasons.append(
                Reason(
                    .rolledBack, "routes outside the release are not rolled back; these changed after it: \(names)",
                    hint: "hivemind route ls"))
        }
        return reasons
    }

    /// Names the secrets that have an older version again.
    static func restoredSecrets(from old: [ServiceSpec], to new: [ServiceSpec]) -> [Reason] {
        var names: Set<String> = []
        for service in new {
            let before = old.first { $0.name == service.name }
            for file in service[.secret] where file.version ?? 0 < before?.version(of: FileKey(.secret, file.name)) ?? 0
            {
                names.insert(file.name)
            }
        }
        return names.sorted().map {
            Reason(
                .rolledBack, "secret `\($0)` was rolled back to its earlier value",
                hint: "to change it: hivemind secret set \($0)")
        }
    }
}
