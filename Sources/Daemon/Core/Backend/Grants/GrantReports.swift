// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import HTTPAPI
internal import Model
package import Store

/// The list, the alert and the take-over for all kinds of stored work.
package struct GrantReports: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func grantViews(namespace: String?) async throws -> ItemList<GrantView> {
        try await backend.list { view in
            var seen: Set<GrantView> = []
            return try backend.grants.work(in: view, namespace: namespace).map {
                try backend.grants.report(on: $0, in: view)
            }
            .filter { seen.insert($0).inserted }
            .sorted {
                ($0.namespace, $0.kind, $0.name, $0.part ?? "") < ($1.namespace, $1.kind, $1.name, $1.part ?? "")
            }
        }
    }

    /// One alert for each object whose work is paused or has lost its user.
    package func grantAlerts() async throws -> [Alert] {
        try await backend.state.read { view in
            var alerts: [String: Alert] = [:]
            for item in try backend.grants.alertingWork(in: view)
            where item.work.grant != nil && item.work.ending != .continuesSilently {
                guard let reason = try backend.grants.report(on: item, in: view).reason else { continue }
                let (kind, key) = (item.work.kind, item.work.key)
                let alert = Alert(
                    rule: AlertRule.grantEnded.rawValue, kind: "grant", namespace: key.namespace,
                    name: "\(kind)/\(key.name)", message: reason.message, advice: reason.advice)
                if alerts[alert.id] == nil { alerts[alert.id] = alert }
            }
            return alerts.values.sorted(on: \.id)
        }
    }

    /// Gives stored work the grant of a caller who could store it now.
    package func takeOver(_ wanted: GrantTakeRequest, in namespace: String, by caller: Caller) async throws
        -> ItemList<GrantView>
    {
        guard backend.grants.kinds.contains(wanted.kind) else {
            throw Problem(
                .badRequest, "unknown kind of stored work \(Validation.shown(wanted.kind))",
                hint: "use one of \(backend.grants.kinds.joined(separator: ", "))")
        }
        try await backend.updateRecords(of: "the grant") { () -> (ChangeRecords?, Void) in
            (try await backend.state.read { try backend.grants.takeOver(wanted, in: namespace, by: caller, $0) }, ())
        }
        let all = try await grantViews(namespace: namespace)
        let taken = all.items.filter { $0.kind == wanted.kind && wanted.selects($0.name, $0.part) }
        return ItemList(items: taken, index: all.index)
    }
}

extension Grants {
    /// The paused schedules that these services declare, and the paused backups of their volumes.
    package func pausedWork(of services: [ServiceRow], in view: StateView) throws -> [Finding] {
        let cache = WorkloadCache(view)
        return try Set(services.map(\.app.namespace)).sorted().flatMap {
            try CoreWork.existing(in: view, namespace: $0)
        }
        .compactMap { work -> Finding? in
            let owners: [ServiceRow] = services.filter { service in
                guard service.app.namespace == work.key.namespace else { return false }
                return switch work.kind {
                case .schedule: service.spec.automation?.schedules?.contains { $0.name == work.key.name } == true
                case .backup: service.spec.volumeNames.contains { ReplicaVolumes.stands($0, for: work.key.name) }
                case .autoscale, .hook, .update: false
                }
            }
            guard !owners.isEmpty else { return nil }
            let report: GrantView = try self.report(on: try work.item(in: view, cache), in: view)
            guard report.state == .paused, let reason: Reason = report.reason else { return nil }
            // The alert `grant_ended` reports it for the cluster.
            // Finding `work_paused`: the user who stored a schedule or backup has lost the permissions for it.
            return Finding(
                reason, Finding.Object(work.kind == .backup ? "volume" : "schedule", work.key), code: "work_paused",
                about: "\(report.kind) \(work.key.name)", severity: .note, affects: owners.map { .app($0.app) })
        }
    }

    /// The paused ones among the schedules, backups and autoscaling commands of these objects.
    package func paused(_ names: Set<String>, in namespace: String, _ view: StateView) throws -> [GrantView] {
        guard !names.isEmpty else { return [] }
        let cache = WorkloadCache(view)
        return try CoreWork.existing(in: view, namespace: namespace).filter { names.contains($0.key.name) }
            .map { try report(on: try $0.item(in: view, cache), in: view) }.filter { $0.state == .paused }
    }

    /// Like `work`, without the hooks and declarations of services, which raise no alert and would need all apps decoded.
    fileprivate func alertingWork(in view: StateView) throws -> [WorkItem] {
        let features = try kinds.filter { WorkKind(rawValue: $0) == nil }
            .flatMap { try work(in: view, namespace: nil, kind: $0) }
        let hooks = WorkKind.hook.rawValue + "/"
        guard try view.keys(StoredGrant.records).contains(where: { !$0.part.hasPrefix(hooks) }) else { return features }
        let cache = WorkloadCache(view)
        return try features + CoreWork.existing(in: view, namespace: nil).map { try $0.item(in: view, cache) }
    }

    fileprivate func report(on item: WorkItem, in view: StateView) throws -> GrantView {
        let work = item.work
        func result(_ state: GrantView.State, _ message: String?) -> GrantView {
            GrantView(
                kind: work.kind, key: work.key, part: work.part, storedBy: work.grant?.name, state: state,
                reason: message.map { Reason(.waiting, $0, advice: work.takeOverHint) })
        }
        guard let grant = work.grant else {
            return result(.unlimited, "\(work.text) was stored by an earlier version and runs with full permissions")
        }
        do { try check(item, in: view) } catch let problem as Problem { return result(.paused, problem.detail) }
        guard let end = try resolve(grant, in: view, now: Clock.now()).end else { return result(.active, nil) }
        return result(.ended, "\(work.text) continues within the limits of `\(grant.name)`, who stored it, but \(end)")
    }

    fileprivate func takeOver(_ wanted: GrantTakeRequest, in namespace: String, by caller: Caller, _ view: StateView)
        throws -> ChangeRecords?
    {
        let items = try work(in: view, namespace: namespace, kind: wanted.kind)
            .filter { wanted.selects($0.work.key.name, $0.work.part) }
        guard !items.isEmpty else {
            throw Problem(
                .notFound, "namespace `\(namespace)` has no such \(wanted.kind): \(Validation.shown(wanted.name))",
                hint: "run `hivemind auth grant ls\(ObjectKey.flag(namespace: namespace))` to list the stored work")
        }
        let grant: StoredGrant = try grant(of: caller, in: view)
        var seen: Set<RecordID> = []
        for item in items {
            try item.judge(caller)
            guard let old = item.work.grant, old.exceeds(grant) else { continue }
            throw Problem(
                .forbidden, "\(caller) has fewer permissions than `\(old.name)`, who stored \(item.work.text)",
                hint: "ask an operator who has at least those permissions")
        }
        let writes: [ChangeRecords.Item] = try items.flatMap { try $0.assign(grant) }
        // Parts may share a record. Its last write has the changes of all of them.
        let last: [ChangeRecords.Item] = writes.reversed().filter { seen.insert($0.id).inserted }
        return ChangeRecords(Array(last.reversed()))
    }
}

extension GrantTakeRequest {
    fileprivate func selects(_ name: String, _ part: String?) -> Bool {
        name == self.name && (self.part == nil || part == self.part)
    }
}
