// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AutomationPlan
package import Backend
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import Model
internal import Store

/// The route that lists declarations, and the additions to the routes of other features.
package enum DeclarationRoutes {
    package static func extending(_ routes: [Route], _ backend: NodeBackend) -> [Route] {
        let list = Route.list(AutomationAPI.list, reads: .linearizable) { request in
            try await views(in: try request.namespaceFilter(), backend)
        }
        return protecting(routes + [list], backend)
    }

    /// Reports declarations that are not in effect.
    package static let findings = FindingFeature(
        "declarations",
        report: { scope, backend in
            let namespaces: Set<String> = Set((scope.apps ?? []).map(\.namespace))
            guard scope.apps?.isEmpty != true else { return FindingFeature.Report() }
            let all: [DeclarationView] = try await views(
                in: namespaces.count == 1 ? namespaces.first : scope.namespace, backend
            ).items
            return FindingFeature.Report(
                all.compactMap { (view: DeclarationView) -> Finding? in
                    guard let app: String = view.app, let reason: Reason = view.reason else { return nil }
                    let kind: String = view.kind == .schedule ? "schedule" : view.kind == .autoscale ? "app" : "volume"
                    return Finding(
                        reason, Finding.Object(kind, namespace: view.namespace, name: view.name),
                        code: AlertRule.declarationFailed.rawValue, about: "\(view.kind.rawValue) \(view.name)",
                        severity: view.state == .failed ? .warning : .note,
                        affects: [.app(ObjectKey(namespace: view.namespace, name: app))])
                })
        })

    private static func views(in namespace: String?, _ backend: NodeBackend) async throws -> ItemList<DeclarationView> {
        try await backend.list { try DeclarationStatus($0, namespace: namespace, now: Clock.now()).items.map(\.view) }
    }

    /// Rejects manual changes to declared objects, which the leader would revert a moment later.
    private static func protecting(_ routes: [Route], _ backend: NodeBackend) -> [Route] {
        let writes: [(kind: DeclarationView.Kind, put: EndpointDescription, delete: EndpointDescription)] = [
            (.schedule, CronAPI.put.description, CronAPI.delete.description),
            (.backup, VolumeAPI.putBackupRule.description, VolumeAPI.deleteBackupRule.description),
            (.standby, StandbyAPI.put.description, StandbyAPI.delete.description),
            (.autoscale, AppAPI.putAutoscale.description, AppAPI.deleteAutoscale.description),
        ]
        var all: [Route] = routes
        for (kind, put, delete) in writes {
            all = all.wrapping(put) { request, next in
                // The route itself reports a malformed body.
                guard let (settings, part) = try? body(of: request, kind) else { return try await next() }
                try await rejectDeclared(kind, part: part, request, backend)
                guard !settings.isDeclared else {
                    let mark: String = kind == .schedule ? "the label `\(DeclaredSchedule.label)`" : "`declared`"
                    throw Problem(.invalidSpec, "\(mark) is set by the cluster", hint: "omit it")
                }
                return try await next()
            }.wrapping(delete) { request, next in
                try await rejectDeclared(
                    kind, part: request.query[kind == .backup ? "to" : "service"], request, backend)
                return try await next()
            }
        }
        return all
    }

    private static func body(of request: APIRequest, _ kind: DeclarationView.Kind) throws -> (ObjectSettings, String?) {
        switch kind {
        case .schedule: return (.schedule(try request.json(for: CronAPI.put)), nil)
        case .standby: return (.standby(try request.json(for: StandbyAPI.put)), nil)
        case .backup:
            let rule: VolumeBackupRule = try request.json(for: VolumeAPI.putBackupRule)
            return (.backup(rule), rule.directory)
        case .autoscale:
            let rule: AutoscaleRequest = try request.json(for: AppAPI.putAutoscale)
            return (.autoscale(rule), rule.service)
        }
    }

    /// - Parameter given: the backup target or the service, as the request names it.
    private static func rejectDeclared(
        _ kind: DeclarationView.Kind, part given: String?, _ request: APIRequest, _ backend: NodeBackend
    ) async throws {
        let namespace: String = try request.namespace()
        let key: ObjectKey = ObjectKey(namespace: namespace, name: request.name)
        let declared: [Declaration] = try await backend.state.read { (view: StateView) -> [Declaration] in
            let plan: AutomationPlan = try AutomationPlan.read(view, namespace: namespace)
            return plan.declarations.filter {
                $0.id.kind == kind && $0.id.key == key && plan.existing[$0.id]?.settings.isDeclared != false
            }
        }
        guard !declared.isEmpty else { return }
        var part: String?
        if kind == .backup, let given { part = try VolumeBackupOrder.place(given, nil) }
        if kind == .autoscale { part = try await Autoscaling(backend).scaledService(of: key, named: given).name }
        guard let found = declared.first(where: { part == nil || $0.id.part == part }) else { return }
        let pause: String = kind == .schedule ? "; to suspend it, run `hivemind cron pause \(key.argument)`" : ""
        throw Problem(
            .conflict, "\(found.id) is declared by app `\(found.app.name)`",
            hint:
                "change `x-hivemind` in the app's Compose file and run `hivemind up`, or push it to its git source\(pause)"
        )
    }
}
