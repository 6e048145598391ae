// SPDX-License-Identifier: Apache-2.0
internal import Idioms
internal import Model
internal import Store

/// The parts of a release that a rollback did not restore.
enum RollbackGaps {
    /// Warns about objects that a rollback to `target` did not restore, and about restored secrets, which may have been rotated.
    /// - Parameters:
    ///   - releases: as they were before the rollback.
    ///   - view: the state after the rollback.
    static func all(_ target: ReleaseRow, among releases: [ReleaseRow], of key: ObjectKey, in view: StateView) throws
        -> [Reason]
    {
        // Only routes outside the release are reported. They were written after one release and before the next.
        let next: UInt64? = releases.filter { $0.number > target.number }.compactMap { $0.rollout?.deployIndex }.min()
        let present: [ServiceSpec] = try view.services(of: key).filter { !$0.removed }.map(\.spec)
        let routes: [WebAddress] = try view.webRoutes(to: key).filter {
            try $0.version > next ?? .max && view.routeOwners($0.address).isEmpty
        }.map(\.address)
        let replaced: Set<FileKey> = try view.replacedSecrets(of: key).outdated(in: target.services)
        let own: Set<FileKey> = try view.ownFiles(of: key)
        return reasons(
            in: key.namespace, wanted: target.services, got: present, own: own, replaced: replaced, routes: routes)
            + restoredSecrets(from: releases.first?.inForce ?? [], to: present, in: key.namespace)
    }

    /// The secrets and configs of which a service gets another version.
    static func contents(from old: [ServiceSpec], to new: [ServiceSpec]) -> [SpecChange] {
        let files: [FileKey] = new.flatMap { (service: ServiceSpec) -> [FileKey] in
            let before: ServiceSpec? = old.first { $0.name == service.name }
            return service.fileKeys.filter { ![nil, service.version(of: $0)].contains(before?.version(of: $0)) }
        }
        return Set(files).sorted().map {
            SpecChange(service: "-", field: "\($0.kind.rawValue) \($0.name)", from: nil, to: "earlier content")
        }
    }

    /// - Parameters:
    ///   - own: the files that a rollback restores.
    ///   - routes: those that were added or changed after the release.
    static func reasons(
        in namespace: String, wanted: [ServiceSpec], got: [ServiceSpec], own: Set<FileKey>, replaced: Set<FileKey> = [],
        routes: [WebAddress]
    ) -> [Reason] {
        var kept: Set<FileKey> = []
        for service in wanted {
            let now = got.first { $0.name == service.name }
            guard now?.hasImage(of: service) != false else { continue }
            kept.formUnion(service.fileKeys.filter { now?.version(of: $0) != service.version(of: $0) })
        }
        var reasons = kept.sorted().map { (file: FileKey) -> Reason in
            var why: String =
                own.contains(file) ? "its old content was deleted" : "it is managed separately from the app"
            if replaced.contains(file) { why = "`secret set` has replaced it" }
            return Reason(
                .rolledBack, "\(file.kind.rawValue) `\(file.name)` was not rolled back: \(why)",
                advice: advice(toChange: file, in: namespace))
        }
        for service in got where wanted.contains(where: { $0.name == service.name && !$0.hasImage(of: service) }) {
            reasons.append(
                Reason(
                    .rolledBack, service.keptImageText,
                    hint: "to downgrade it, restore a backup from before the update and deploy the older image"))
        }
        if let paths = ServiceSpec.hostPathsText(of: got) { reasons.append(Reason(.rolledBack, paths)) }
        if !routes.isEmpty {
            let names = routes.prefix(5).quotedList
            reasons.append(
                Reason(
                    .rolledBack, "routes outside the release are not rolled back; these changed after it: \(names)",
                    hint: "hivemind route ls\(ObjectKey.flag(namespace: namespace))"))
        }
        return reasons
    }

    /// Names the secrets that have an older version again.
    static func restoredSecrets(from old: [ServiceSpec], to new: [ServiceSpec], in namespace: String) -> [Reason] {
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
                advice: advice(toChange: FileKey(.secret, $0), in: namespace))
        }
    }

    private static func advice(toChange file: FileKey, in namespace: String) -> Hint {
        let key: ObjectKey = ObjectKey(namespace: namespace, name: file.name)
        guard file.kind == .secret else { return "to change it: hivemind config set \(key.argument)" }
        return "to change it: \(FixAction(.secretSet, key))"
    }
}
