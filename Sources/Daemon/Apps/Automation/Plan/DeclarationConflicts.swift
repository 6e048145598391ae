// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import FeatureAPI
package import Model

extension Declaration {
    /// Why the declaration may not write its object. It may replace a user's rule for the app's own service or volume.
    /// - Parameter owner: an app that declares the same object.
    package func conflict(with object: ExistingObject?, owner: ObjectKey?) -> Problem? {
        if let owner, owner != app {
            return Problem(
                .conflict, "\(id) is already declared by app `\(owner.name)`",
                hint: "remove the declaration from one of the two apps")
        }
        guard let object, !object.settings.isDeclared else { return nil }
        let scope: String = ObjectKey.flag(namespace: app.namespace)
        if id.kind == .schedule {
            return Problem(
                .conflict, "\(id) was created manually, and the declaration would replace it",
                hint: "rename the declaration, or delete the schedule: hivemind cron rm \(id.key.name)\(scope)")
        }
        guard object.isPaused else { return nil }
        let remove: FixAction = FixAction(
            .volumeBackup, id.key, options: [("off", ""), ("to", id.part ?? "")],
            label: "Remove a backup schedule of \(id.key.name)")
        return Problem(
            .conflict, "\(id) is suspended, because the volume was deleted",
            advice: "restore the volume, or remove the old schedule: \(remove)")
    }
}

extension ServiceSpec {
    /// The spec without the declarations that only repeat an object of a user, as those of `app export` do. Such an
    /// object stays the user's, and the deploy changes nothing.
    package func withoutRepeats(of existing: [DeclarationID: ExistingObject], in app: ObjectKey) -> ServiceSpec {
        guard var kept = automation else { return self }
        func isRepeat(_ declare: (inout ServiceAutomation) -> Void) -> Bool {
            var (single, only): (ServiceSpec, ServiceAutomation) = (self, ServiceAutomation())
            declare(&only)
            single.automation = only
            let all: [Declaration] = Declaration.all(of: single, in: app)
            guard all.count == 1, let object = existing[all[0].id], !object.settings.isDeclared else { return false }
            guard case .schedule(let cron) = object.settings else { return all[0].isMet(by: object.settings) }
            return cron.settings(for: self) == only.schedules?.first
        }
        kept.schedules?.removeAll { item in isRepeat { $0.schedules = [item] } }
        // A declaration for per-replica volumes also covers the replicas that come later.
        if !hasReplicaVolumes {
            kept.backups?.removeAll { item in isRepeat { $0.backups = [item] } }
            kept.standbys?.removeAll { item in isRepeat { $0.standbys = [item] } }
        }
        if let rule = kept.autoscale, isRepeat({ $0.autoscale = rule }) { kept.autoscale = nil }
        var spec: ServiceSpec = self
        spec.automation = kept.normalised
        return spec
    }
}
