// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import Findings
package import HTTPAPI
package import Model
internal import ModelWeights
internal import Orchestrator
internal import Store

/// Answers `hivemind why`: finds the object, and selects the findings that explain it.
package struct Why: Sendable {
    /// A shorter name is more likely a mistyped app than the start of a task's ID.
    private static let taskPrefixMin: Int = 4

    let backend: NodeBackend
    let diagnoses: Diagnoses

    package init(_ backend: NodeBackend, diagnoses: Diagnoses) {
        self.backend = backend
        self.diagnoses = diagnoses
    }

    /// - Parameter kind: one of `WhySubject.kinds`, or `any`.
    package func why(kind: String, _ key: ObjectKey, for caller: Caller) async throws -> WhyView {
        guard kind == "any" || WhySubject.kinds.contains(kind) else {
            throw Problem(
                .badRequest, "unknown kind \(Validation.shown(kind))",
                hint: "specify one of \(WhySubject.kinds.joined(separator: ", "))")
        }
        switch kind {
        case "task": return try await whyTask(key.name, visible: caller.namespace)
        case "node": return try await whyNode(key.name)
        case "job": return try await whyJob(key, visible: caller.namespace)
        default: break
        }
        let all: [WhySubject] = try await subjects(near: key, for: caller)
        // A domain's own route comes before a wildcard.
        let named: [WhySubject] = WhySubject.kinds.flatMap { kind in
            all.filter { $0.object.kind == kind && $0.isNamed(key.name) }
                .sorted { !$0.object.name.hasPrefix("*") && $1.object.name.hasPrefix("*") }
        }
        // Released behaviour: a database, an app that its git source has yet to deploy and a job's ID count as apps.
        let accepted: [String] = kind == "app" ? ["app", "database", "source"] : [kind]
        guard let subject = named.first(where: { kind == "any" || accepted.contains($0.object.kind) }) else {
            if kind == "app", try await backend.state.read({ try $0.app(key) }) != nil {
                return try await whyApp(key, visible: caller.namespace)
            }
            // A domain belongs to one namespace, which an admin need not know.
            if caller.namespace == nil, ["any", "route"].contains(kind),
                let route = try await backend.state.read({ try $0.webRoutes(namespace: nil) }).first(where: {
                    $0.address.domain == key.name.lowercased()
                }),
                route.namespace != key.namespace
            {
                return try await why(kind: "route", ObjectKey(namespace: route.namespace, name: key.name), for: caller)
            }
            throw WhySubject.unknown(kind == "any" ? nil : kind, key, among: all)
        }
        var view: WhyView = try await why(subject, among: all, for: caller)
        let others: [Finding.Object] = named.compactMap { other in
            guard other.object.kind == "service", let app = other.app else {
                // The answer for an app includes its database and its git source, and that for a schedule its job.
                let isPart: Bool =
                    subject.object.kind == "schedule" && other.object.kind == "job"
                    || other.object.kind == "resource" && named.contains { $0.object.kind == "database" }
                return other.object.kind == subject.object.kind || other.app != nil || isPart ? nil : other.object
            }
            return app == subject.app ? nil : .app(app, service: other.object.name)
        }
        if !others.isEmpty { view.namesakes = others }
        return view
    }

    /// All that the caller may read in the key's namespace, and the job or task with that name.
    private func subjects(near key: ObjectKey, for caller: Caller) async throws -> [WhySubject] {
        try await backend.state.read { view in
            var all: [WhySubject] =
                try WhySubject.all(in: key.namespace, view) + diagnoses.subjects.flatMap { try $0(key.namespace, view) }
            let model: WeightsRow? = try InstallationJob.model(of: key.name).flatMap {
                try view.weights(key.sibling($0))
            }
            if try model != nil
                || view.job(key) ?? view.jobs(namespace: key.namespace, name: key.name, limit: 1).first != nil
            {
                all.append(WhySubject("job", key, ""))
            }
            if key.name.count >= Self.taskPrefixMin,
                try view.tasks(prefix: key.name).contains(where: { $0.app.namespace == key.namespace })
            {
                all.append(WhySubject("task", key, ""))
            }
            return all.filter {
                (caller.namespace == nil || $0.object.namespace != nil)
                    && !($0.object.kind == "secret" && caller.without.contains(.secret))
            }
        }
    }

    private func why(_ subject: WhySubject, among all: [WhySubject], for caller: Caller) async throws -> WhyView {
        let object: Finding.Object = subject.object
        let key = ObjectKey(namespace: object.namespace ?? ObjectKey.defaultNamespace, name: object.name)
        if ["job", "node", "task"].contains(object.kind) { return try await why(kind: object.kind, key, for: caller) }
        if let app = object.kind == "app" ? key : subject.app, try await backend.state.read({ try $0.app(app) }) != nil
        {
            if object.kind == "service" {
                return try await whyApp(app, service: object.name, visible: caller.namespace)
            }
            let parts: [WhySubject] = all.filter { $0.app == app || $0.object.kind == "route" && $0.apps.contains(app) }
            return try await whyApp(app, parts: parts.map(\.object), visible: caller.namespace)
        }
        let scope = FindingScope(apps: subject.apps, namespace: object.namespace, visibleNamespace: caller.namespace)
        var (report, states) = try await diagnoses.examine(scope)
        var own: [Finding] = subject.findings
        if object.kind == "model" { own += Installations.findings(try await InstalledModels(backend).weights(key)) }
        report.findings = FindingMerge.selected(report.findings, where: subject.isExplained) + own
        if object.kind == "schedule" { report.findings = FindingMerge.ofSchedule(report.findings) }
        report.checked.insert("its state", at: 0)
        return WhyView(
            kind: subject.app == nil ? object.kind : "app", name: object.name,
            answer: ([subject.summary] + (states.removeValue(forKey: object) ?? [])).joined(separator: "; "), report)
    }

    /// - Parameter parts: its databases and routes.
    private func whyApp(_ key: ObjectKey, service: String? = nil, parts: [Finding.Object] = [], visible: String?)
        async throws -> WhyView
    {
        let app: AppView = try await Apps(backend).app(key)
        let isJob: Bool = try await backend.state.read { try $0.job(key) != nil }
        let object: Finding.Object = isJob ? Finding.Object("job", key) : .app(key, service: service)
        var (report, states) = try await diagnoses.examine(FindingScope(apps: [key], visibleNamespace: visible))
        report.findings = FindingMerge.selected(report.findings) { $0.concerns(object) || parts.contains($0.object) }
        // The blocked calls of other apps must not push its own faults out of the first lines.
        let foreign: [Finding] = report.findings.filter { $0.code == "call_blocked" && !$0.object.overlaps(object) }
        let urgent: [Finding] = report.findings.filter { $0.severity > .note && !foreign.contains($0) }
        report.findings = urgent + report.findings.filter { !urgent.contains($0) }
        let reason: Reason? = app.reason
        // No rule reports what an app says of itself while it sleeps, stops or is deleted.
        // A database rebuilds a lost replica itself, so the advice for ordinary volumes would be wrong.
        let hasDatabaseFault: Bool = report.findings.contains { $0.object.kind == "database" && $0.severity > .note }
        if let reason, reason.code != .nodeDown, service == nil, !hasDatabaseFault,
            !report.findings.contains(where: { $0.severity == .error || $0.source == reason }),
            app.status != .deploying || report.findings.isEmpty
        {
            let isFault: Bool = [.degraded, .failed, .deleting].contains(app.status)
            report.findings.insert(Finding(reason, object, severity: isFault ? .error : .note), at: 0)
        }
        var clauses: [String] = []
        if app.status == .stopped, report.findings.contains(where: { $0.reason.code == .stopped }) {
            // Plain command: the finding has the action.
            clauses.append("start it with `hivemind start \(key.name)\(key.namespaceFlag)`")
        }
        let stopped: [String] = app.services.filter { $0.stopped == true }.map { "`\($0.name)`" }
        if !stopped.isEmpty { clauses.append("stopped: \(stopped.joined(separator: ", "))") }
        if let rollout = app.rollout, rollout.state == .failed || rollout.state == .rolledBack && !rollout.isTakenBack {
            clauses.append("release \(rollout.release) failed\(rollout.state == .failed ? "" : " and was rolled back")")
        }
        clauses += states.removeValue(forKey: .app(key)) ?? []
        let first: String = "app `\(key.name)` is \(app.status.rawValue) (replicas: \(app.replicas.summary))"
        var view = WhyView(
            kind: "app", name: key.name,
            answer: ([first] + (reason.map { [$0.message] } ?? []) + clauses).joined(separator: "; "),
            summary: ([first] + clauses).joined(separator: "; "), report)
        view.items = try await itemsByTask(of: view, key, service: service)
        let unplaced: [Finding] = report.findings.filter { $0.code == "not_placed" && $0.object.overlaps(object) }
        return try await listingPlacements(in: view, of: key, unplaced: unplaced)
    }

    /// Released behaviour: `items` has `task ID` for each failing task, and `task ID at TIME` for its last failure.
    private func itemsByTask(of view: WhyView, _ key: ObjectKey, service: String?) async throws -> [WhyView.Item] {
        let tasks: [WhyView.Item] = try await backend.state.read { (rows: StateView) -> [WhyView.Item] in
            guard let picture = try AppPicture(rows, key) else { return [] }
            let incidents: [TaskID: [TaskIncident]] = try rows.incidents()
            var found: [WhyView.Item] = []
            for row in picture.services where !row.removed && (service == nil || row.name == service) {
                for task in picture.tasks where task.service == row.name && task.goal == .run {
                    let own: Reason? = task.status.ready ? nil : task.status.reason
                    if let current = Views.silence(of: task, picture.silent) ?? own {
                        let reason: Reason = TaskFaults.explained(current, of: task)
                        found.append(WhyView.Item(about: "task \(task.id)", reason: reason))
                    }
                    if let last = incidents[task.id]?.first {
                        let reason: Reason = TaskFaults.explained(last.reason, of: task)
                        found.append(WhyView.Item(about: "task \(task.id) at \(last.at)", reason: reason))
                    }
                }
            }
            return found
        }
        var replaced: Set<WhyView.Item> = []
        for finding in view.findings ?? [] where [TaskFaults.code, TaskFaults.earlierCode].contains(finding.code) {
            // A crash loop also has an item for its service.
            guard !tasks.isEmpty, finding.object.overlaps(.app(key)), finding.reason.code != .crashLoop
            else { continue }
            replaced.insert(WhyView.Item(about: finding.subject, reason: finding.reason))
        }
        var items: [WhyView.Item] = view.items.filter { !replaced.contains($0) }
        let place: Int = view.items.firstIndex(where: { replaced.contains($0) }) ?? items.count
        items.insert(contentsOf: tasks, at: place)
        // The item of a lost device is also about `task ID`.
        for index in items.indices where items[index].about.hasPrefix("device of task ") {
            items[index].about.removeFirst("device of ".count)
        }
        return items
    }

    /// Released behaviour: `items` and `causes` name each node that rejects a service, or each replica that waits.
    private func listingPlacements(in original: WhyView, of key: ObjectKey, unplaced: [Finding]) async throws -> WhyView
    {
        if unplaced.isEmpty { return original }
        var view: WhyView = original
        let verdicts: [String: [WhyView.Item]] = try await backend.state.read {
            (rows: StateView) -> [String: [WhyView.Item]] in
            guard let picture = try AppPicture(rows, key) else { return [:] }
            let scheduler = Scheduler(try ClusterPicture(rows), now: Clock.now())
            var found: [String: [WhyView.Item]] = [:]
            for row in picture.services where unplaced.contains(where: { $0.object.service == row.name }) {
                if row.spec.hasReplicaVolumes, !row.spec.isGlobal {
                    found[row.name] = picture.missingReplicas(of: row).map { (number: Int) -> WhyView.Item in
                        let refusal: Reason? = scheduler.refusal(of: row, replica: number)
                        return WhyView.Item(about: "replica \(number) of service \(row.name)", reason: refusal)
                    }
                } else {
                    found[row.name] = scheduler.verdicts(on: row).map {
                        WhyView.Item(about: "service \(row.name) on node \($0.node.name)", reason: $0.reason)
                    }
                }
            }
            return found
        }
        for finding in unplaced {
            let general = WhyView.Item(about: finding.subject, reason: finding.reason)
            guard let name = finding.object.service, let items = verdicts[name],
                items.contains(where: { $0.reason != nil })
            else { continue }
            view.items = view.items.flatMap { (item: WhyView.Item) -> [WhyView.Item] in
                item == general ? items : [item]
            }
            let causes: [WhyView.Cause] = view.causes ?? []
            view.causes = causes.flatMap { (cause: WhyView.Cause) -> [WhyView.Cause] in
                cause.about == general.about && cause.reason == finding.reason ? WhyView.Cause.grouped(items) : [cause]
            }
        }
        return view
    }

    private func whyTask(_ idOrPrefix: String, visible: String?) async throws -> WhyView {
        let rows: [TaskRow] = try await backend.state.read { try $0.tasks(prefix: idOrPrefix) }.filter {
            $0.app.namespace == visible ?? $0.app.namespace
        }
        guard let row: TaskRow = rows.first else {
            throw Problem(.notFound, "no task `\(idOrPrefix)`", hint: "run `hivemind ps --all` to list the tasks")
        }
        let task: TaskView = try await Tasks(backend).task(rows.count == 1 ? row.id.raw : idOrPrefix)
        let isJob: Bool = try await backend.state.read { try $0.job(row.app) != nil }
        let service: Finding.Object = isJob ? Finding.Object("job", row.app) : .app(row.app, service: row.service)
        let node: String = try await backend.state.read { try $0.node(row.node)?.name } ?? row.node.raw
        var scope = FindingScope(apps: [row.app], visibleNamespace: visible)
        scope.task = row.id
        var report: FindingReport = try await diagnoses.findings(in: scope)
        let isWanted: Bool = row.goal == .run
        report.findings = FindingMerge.selected(report.findings) { finding in
            if finding.object.kind == "node" {
                return finding.object == .node(node) && (finding.severity == .error || finding.concerns(service))
            }
            let isOfOtherTask: Bool =
                finding.task != nil && finding.task != row.id && (task.ready || finding.replicas ?? 1 == 1)
            return finding.concerns(service) && finding.code != TaskFaults.earlierCode && !isOfOtherTask
                && (isWanted || finding.task == row.id)
        }
        let object = Finding.Object("task", namespace: row.app.namespace, name: row.id.raw)
        func own(_ reason: Reason, at: Timestamp?) -> Finding {
            var finding = Finding(
                TaskFaults.explained(reason, of: row), object, about: "task \(row.shownName)",
                severity: at == nil && row.status.state == .failed ? .error : .note)
            finding.at = at
            return finding
        }
        if !report.findings.contains(where: { $0.severity == .error && $0.object.overlaps(service) }) {
            // The state may still call a node silent that has just answered.
            let isSilent: Bool = report.findings.contains { $0.reason.code == .nodeDown }
            var told: Set<Reason> = task.reason.map { $0.code == .nodeDown && !isSilent ? [$0] : [] } ?? []
            if let reason = task.reason, told.insert(reason).inserted { report.findings.append(own(reason, at: nil)) }
            report.findings += (task.incidents ?? []).filter { told.insert($0.reason).inserted }.map {
                own($0.reason, at: $0.at)
            }
        }
        let summary: String = "task `\(row.shownName)` of app `\(task.app)` is \(task.state) on node `\(node)`"
        var view = WhyView(
            kind: "task", name: row.id.raw, answer: task.reason.map { "\(summary); \($0.message)" } ?? summary,
            summary: summary, report)
        view.items.insert(WhyView.Item(about: "task \(row.id)", reason: task.reason), at: 0)
        return view
    }

    private func whyNode(_ nameOrID: String) async throws -> WhyView {
        let node: NodeRow = try await backend.nodeRow(nameOrID)
        var scope = FindingScope(apps: [], visibleNamespace: nil)
        scope.node = node.id
        var report: FindingReport = try await diagnoses.findings(in: scope)
        let object: Finding.Object = .node(node.name)
        let found: [Finding] = FindingMerge.selected(report.findings) { $0.concerns(object) }
        report.findings = found.filter { $0.object == object } + found.filter { $0.object != object }
        let tasks: String = plural(try await backend.state.read { try $0.livingTasks(node: node.id).count }, "task")
        let takes: Bool = node.liveness == .ready && node.availability == .active
        var answer: String =
            "node `\(node.name)` is \(node.state), has \(tasks) and accepts \(takes ? "" : "no ")new tasks"
        let isSilent: Bool = found.contains { $0.object == object && $0.reason.code == .nodeDown }
        if isSilent == (node.liveness == .ready) {
            answer = "node `\(node.name)` \(isSilent ? "does not respond" : "responds"), but is still recorded as "
            answer += "\(node.state), with \(tasks)"
        } else if !node.taints.isEmpty {
            answer += "; only services that tolerate \(node.taints.joined(separator: ", ")) can run on it"
        }
        var view = WhyView(kind: "node", name: node.name, answer: answer, report)
        // `node drain` follows the items that have a task.
        view.items = report.findings.map { finding in
            guard finding.object.kind == "task" else {
                return WhyView.Item(about: finding.subject, reason: finding.reason)
            }
            return WhyView.Item(
                about: finding.subject, reason: finding.reason, task: TaskID(finding.object.name),
                runsOnce: finding.code == ClosedNodes.runsOnceCode)
        }
        if view.items.isEmpty { view.items = [WhyView.Item(about: "node \(node.name)", reason: nil)] }
        return view
    }
}
