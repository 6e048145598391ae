// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Store

extension FindingFeature {
    /// Reports that an app waits for a restore. The core takes it for an app that a user has stopped.
    package static let restores = FindingFeature(
        "restores",
        report: { scope, backend in
            try await backend.state.read { (view: StateView) -> Report in
                guard try !view.keys(RestoreRecord.records).isEmpty else { return Report() }
                let apps: [ObjectKey] = try scope.apps ?? view.apps(namespace: scope.namespace).map(\.key)
                let waiting: [Finding] = try apps.compactMap { app in
                    try view.restoreWait(of: app).map { reason in
                        // Finding `restore_waiting`: an app or a volume waits for its data.
                        var finding = Finding(reason, .app(app), code: "restore_waiting", severity: .note)
                        finding.replaces = ["app_stopped"]
                        return finding
                    }
                }
                return Report(try waiting + view.volumesInRestore(of: apps))
            }
        })
}

extension StateView {
    /// Notes for these apps' volumes, which would otherwise be reported as lost.
    fileprivate func volumesInRestore(of apps: [ObjectKey]) throws -> [Finding] {
        try lostVolumes().compactMap { lost in
            let key = lost.volume.key
            let isUsed = apps.contains { $0.namespace == key.namespace && lost.volume.users.contains($0.name) }
            guard isUsed, try RestoreAlerts.isPending(.volume, key, in: self) else { return nil }
            let reason = Reason(.waiting, "volume `\(key)` is being restored")
            var finding = Finding(reason, Finding.Object("volume", key), code: "restore_waiting", severity: .note)
            finding.replaces = [AlertRule.volumeLost.rawValue]
            return finding
        }
    }

    /// Nil unless a restore has yet to start the app.
    fileprivate func restoreWait(of app: ObjectKey) throws -> Reason? {
        for name in [RestoreRecord.name(ofCopy: app), RestoreRecord.wholeName] {
            guard try get(RestorePart.records, "\(name)/\(RestorePart.id(.app, app))")?.value.item.state == .waiting,
                let items = try StoredRestore(name, self)?.plan(now: Clock.now()).items
            else { continue }
            let found: Reason? = items.first {
                $0.kind == .app && $0.namespace == app.namespace && $0.name == app.name
            }?
            .reason
            return Reason(
                .waiting, found?.message ?? "waits for the restore to start it",
                advice: found?.advice ?? "an admin can follow the restore by running `hivemind cluster restore` again")
        }
        return nil
    }
}
