// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import FeatureAPI
package import Findings
package import HTTPAPI
package import Model
internal import SourcePlan
package import Store

/// Adds sources to `why`, to the history of an app and to the alerts.
package enum SourceReports {
    package static func extending(_ routes: [Route], _ backend: NodeBackend) -> [Route] {
        let store = SourceStore(backend: backend)
        var routes: [Route] = routes.wrapping(AppAPI.releases.description) { request, next in
            let deployment = try await store.source(try request.key("app"))?.production
            return try await next().changing(ItemList<ReleaseView>.self) {
                ReleaseCommits.add(to: &$0.items, from: deployment)
            }
        }
        routes = routes.wrapping(AppAPI.list.description) { request, next in
            let reply = try await next()
            let namespace = try request.namespaceFilter()
            let (domains, commits) = try await backend.state.read { try $0.domainsAndCommits(namespace: namespace) }
            guard !domains.isEmpty || !commits.isEmpty else { return reply }
            return try reply.changing(ItemList<AppView>.self) { list in
                for (index, app) in list.items.enumerated() {
                    let key = ObjectKey(namespace: app.namespace, name: app.name)
                    (list.items[index].domains, list.items[index].commit) = (domains[key], commits[key])
                }
            }
        }
        for endpoint in [AppAPI.delete.description, AppAPI.rename.description] {
            routes = routes.wrapping(endpoint) { request, next in
                let key: ObjectKey = try request.key("app")
                if try await store.source(key) != nil {
                    RequestContext.current?.warn(
                        "the git source of `\(key.name)` remains; to delete it: hivemind app source rm \(key.argument)"
                    )
                }
                return try await next()
            }
        }
        return routes
    }

    package static func alerts(_ state: StateMachine, now: Timestamp) async throws -> [Alert] {
        try await state.read { state in
            var alerts: [Alert] = []
            for source in try state.sources() where !source.isDeleting {
                let view: SourceView = try state.view(of: source)
                func add(_ rule: AlertRule, _ reason: Reason) {
                    alerts.append(
                        Alert(
                            rule: rule.rawValue, kind: "app", namespace: view.namespace, name: view.app,
                            message: "app `\(source.key)`: \(reason.message)", advice: reason.advice))
                }
                // A git server may be away for a minute without an alert.
                if let error = view.error, source.failingSince.map({ abs(now - $0) >= 60_000 }) ?? true {
                    add(.sourceFailed, reason(error))
                }
                if view.state != .paused, let drift: Reason = drift(view) { add(.sourceDrift, drift) }
            }
            return alerts
        }
    }

    package static let findings = FindingFeature(
        "git sources",
        report: { scope, backend in
            let views: [SourceView] = try await backend.state.read { state in
                try state.sources(namespace: scope.namespace).filter { scope.covers($0.key) }.map(state.view)
            }
            return FindingFeature.Report(views.flatMap(findings(of:)))
        })

    private static func findings(of view: SourceView) -> [Finding] {
        let key = ObjectKey(namespace: view.namespace, name: view.app)
        func finding(_ reason: Reason, _ code: String, _ severity: Finding.Severity, about: String = "git source")
            -> Finding
        {
            Finding(
                reason, .app(key), code: code, about: about, severity: severity,
                affects: [Finding.Object("source", key)])
        }
        var findings: [Finding] = []
        let previews: [(String, SourceFailure?)] = view.previews.map {
            ("preview of branch \($0.branch ?? "")", $0.error)
        }
        for case (let place, (let about, let error?)) in ([("git source", view.error)] + previews).enumerated() {
            findings.append(
                finding(reason(error), AlertRule.sourceFailed.rawValue, place == 0 ? .warning : .note, about: about))
            findings[findings.count - 1].log = Array((error.log ?? []).suffix(10))
        }
        if let drift: Reason = drift(view) {
            findings.append(finding(drift, AlertRule.sourceDrift.rawValue, view.state == .paused ? .note : .warning))
        }
        var notes: [Reason] = view.notes.map { Reason(.replaced, $0) }
        if let commit = view.deployingCommit {
            notes.append(Reason(.waiting, "commit \(commit.prefix(12)) is being deployed"))
        }
        // Finding `source_note`: a commit is being deployed, or its deploy left a note.
        return findings + notes.map { finding($0, "source_note", .note) }
    }

    private static func reason(_ error: SourceFailure) -> Reason {
        guard let commit = error.commit else { return Reason(.waiting, error.message, advice: error.advice) }
        return Reason(.startFailed, "commit \(commit.prefix(12)) failed: \(error.message)", advice: error.advice)
    }

    private static func drift(_ view: SourceView) -> Reason? {
        guard !view.drift.isEmpty, let commit = view.commit else { return nil }
        let sync: FixAction = FixAction(.appSourceSync, [view.app], namespace: view.namespace)
        return Reason(
            .replaced, "drift from commit \(commit.prefix(12)): \(view.drift.joined(separator: "; ").prefix(500))",
            advice: "commit the change, or undo it with `\(sync)`")
    }
}

extension WhySubject {
    package static let gitSources: WhySubject.Source = { namespace, state in
        try state.sources(namespace: namespace).map { source -> WhySubject in
            var subject = WhySubject("source", source.key, "", apps: [source.key.name])
            subject.app = source.key
            guard try state.app(source.key) == nil else { return subject }
            subject.summary =
                "app `\(source.key.name)` is not deployed; the state of its git source is "
                + (try state.view(of: source).state.rawValue)
            return subject
        }
    }
}
