// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import BaseText
internal import Idioms
package import Model
internal import Orchestrator
package import Store

/// An object that `hivemind why` can find by its name.
package struct WhySubject: Sendable {
    /// Lists the objects that a feature has in a namespace.
    package typealias Source = @Sendable (_ namespace: String, StateView) throws -> [WhySubject]

    package var object: Finding.Object
    /// Its state in one sentence.
    package var summary: String
    /// The apps to examine for it.
    package var apps: [ObjectKey]
    /// Objects whose problems are its own, such as the app behind a route.
    package var parts: [Finding.Object] = []
    /// Set if it is explained by the answer for this app, as a database is.
    package var app: ObjectKey?
    /// Findings that appear only when `why` is asked about this object.
    package var findings: [Finding] = []

    /// When several objects have a name, it means the first of these kinds.
    package static let kinds: [String] = [
        "app", "database", "source", "service", "schedule", "job", "node", "route", "volume", "model", "resource",
        "policy", "network", "secret", "config", "task",
    ]

    /// The kind of the object that the `subject` of a reason names, by its cause.
    private static let blamedKinds: [Problem.Cause: String] = [
        .secretUnusable: "secret", .configUnusable: "config", .volumeUnavailable: "volume", .volumeLost: "volume",
    ]

    /// - Parameter state: completes a sentence that starts with the kind and the name.
    package init(_ kind: String, _ key: ObjectKey, _ state: String, apps: [String] = []) {
        object = Finding.Object(kind, key)
        summary = "\(kind) `\(key.name)` \(state)"
        self.apps = apps.map { key.sibling($0) }
    }

    /// Whether a finding explains this object.
    package func isExplained(by finding: Finding) -> Bool {
        if finding.concerns(object) { return true }
        guard finding.severity > .note || finding.code == StoppedServices.code else { return false }
        if parts.contains(where: finding.concerns) { return true }
        guard let reason = finding.source, apps.contains(where: { finding.concerns(.app($0)) }) else { return false }
        if let cause = reason.cause, Self.blamedKinds[cause] == object.kind {
            if reason.subject == object.name { return true }
            // The refusals of several nodes can name several volumes, and the subject is only the first.
            if object.kind != "volume" { return false }
        }
        // Display only: a reason with another cause, such as that of an init container, names the object only in its text.
        return reason.message.contains("\(object.kind) `\(object.name)`")
    }

    package func isNamed(_ name: String) -> Bool {
        guard object.kind == "route" else { return object.name == name }
        let domain: String = name.lowercased()
        return object.name == domain || object.name == "*" + domain.drop { $0 != "." }
    }

    /// The objects of the core in one namespace, without jobs and tasks, of which there may be very many.
    package static func all(in namespace: String, _ state: StateView) throws -> [WhySubject] {
        let jobs: Set<ObjectKey> = try state.jobKeys(namespace: namespace)
        let services: [ServiceRow] = try state.services(namespace: namespace).filter {
            !$0.removed && !jobs.contains($0.app)
        }
        let apps: [String] = try state.apps(namespace: namespace).filter { !jobs.contains($0.key) }.map(\.key.name)
        let nodes: [NodeRow] = try state.nodes()
        func key(_ name: String) -> ObjectKey { ObjectKey(namespace: namespace, name: name) }
        func used(_ kind: String, _ name: String, where uses: (ServiceSpec) -> Bool) -> WhySubject {
            let users: [String] = Set(services.filter { uses($0.spec) }.map(\.app.name)).sorted()
            let names: String = users.prefix(8).quotedList
            return WhySubject(
                kind, key(name), "is used by \(plural(users.count, "app"))\(users.isEmpty ? "" : ": \(names)")",
                apps: users)
        }
        var all: [WhySubject] = apps.map { WhySubject("app", key($0), "") }
        for service in services where service.name != service.app.name {
            var subject = WhySubject("service", key(service.name), "")
            subject.app = service.app
            all.append(subject)
        }
        for node in nodes {
            var subject = WhySubject("node", key(node.name), "")
            subject.object = .node(node.name)
            all.append(subject)
        }
        all += try state.externalServices(namespace: namespace).map {
            WhySubject("service", $0.key, "is a name for a server outside the cluster, which is not checked")
        }
        all += try state.crons(namespace: namespace).map(schedule)
        all += try routes(state.webRoutes(namespace: namespace))
        all += try state.volumes(namespace: namespace).map { (volume: VolumeRow) -> WhySubject in
            let node: String? = try nodes.first { $0.id == volume.node }?.name ?? state.loss(of: volume)?.nodeName
            let place: String = node.flatMap { $0.isEmpty ? nil : "on node `\($0)`" } ?? "not on a node yet"
            return WhySubject("volume", volume.key, "is \(place)", apps: volume.users)
        }
        all += try state.weights(namespace: namespace).map { (model: WeightsRow) -> WhySubject in
            let users: Set<String> = Set(try model.volumes.flatMap { try state.volume($0.key)?.users ?? [] })
            let ready: Int = model.volumes.count { $0.phase == .ready }
            var subject = WhySubject(
                "model", model.key, "is installed in \(ready) of \(plural(model.volumes.count, "volume"))",
                apps: users.sorted())
            subject.parts = subject.apps.map { .app($0) }
            return subject
        }
        let policies: [ObjectKey] =
            try state.networkPolicies(namespace: namespace).map(\.key)
            + state.egressPolicies(namespace: namespace).map(\.key)
        all += Set(policies).sorted().map { WhySubject("policy", $0, "is in force", apps: apps) }
        for name in Set(services.flatMap { $0.spec.joinedNetworks ?? [] }).sorted() {
            all.append(used("network", name) { $0.joinedNetworks?.contains(name) == true })
        }
        for name in try state.secrets(namespace: namespace).map(\.name) {
            all.append(used("secret", name) { $0.secrets?.contains { $0.name == name } == true })
        }
        for name in try state.configs(namespace: namespace).map(\.name) {
            all.append(used("config", name) { $0.configs?.contains { $0.name == name } == true })
        }
        return all
    }

    private static func schedule(_ cron: CronRow) -> WhySubject {
        let next: String = cron.paused ? "is paused" : cron.nextAt.map { "runs next at \($0)" } ?? "has no further run"
        let last: String = cron.lastJob.map { "its last job is `\($0)`" } ?? "it has not run yet"
        var subject = WhySubject("schedule", cron.key, "\(next); \(last)", apps: cron.lastJob.map { [$0] } ?? [])
        subject.parts = subject.apps.map { Finding.Object("job", $0) }
        guard cron.paused else { return subject }
        // Finding `schedule_paused`: a schedule is paused.
        subject.findings = [
            Finding(
                "schedule_paused", subject.object, "starts no jobs while it is paused", severity: .note,
                command: "hivemind cron resume \(cron.key.argument)")
        ]
        return subject
    }

    /// One subject for all paths of a domain.
    private static func routes(_ rows: [WebRouteRow]) -> [WhySubject] {
        Dictionary(grouping: rows, by: \.address.domain).sorted(on: \.key).map { domain, rows in
            let goals: [WebShare] = rows.flatMap(\.spec.goals)
            let (namespace, apps): (String, [String]) = (rows[0].namespace, Set(goals.map(\.app)).sorted())
            var state: String = "points to app \(apps.quotedList)"
            if rows.count == 1, let target = rows[0].spec.redirect { state = "redirects to \(target)" }
            var subject = WhySubject("route", ObjectKey(namespace: namespace, name: domain), state, apps: apps)
            subject.parts = rows.filter { $0.spec.redirect == nil }.flatMap(\.spec.goals).map {
                .app(ObjectKey(namespace: namespace, name: $0.app), service: $0.service)
            }
            return subject
        }
    }

    /// The error for a name that none of the subjects has.
    package static func unknown(_ kind: String?, _ key: ObjectKey, among subjects: [WhySubject]) -> Problem {
        let wanted: [WhySubject] = subjects.filter { $0.object.kind == kind ?? $0.object.kind }
        let lists: [String: String] = ["schedule": "cron", "source": "app source", "policy": "network policy"]
        let noun: String = kind ?? "app"
        var hint: String =
            "run `hivemind \(lists[noun] ?? noun) ls` to list the \(noun == "policy" ? "policie" : noun)s"
        let spellings: [String] = wanted.map { $0.object.name.replacing("-", with: "_") }
        if let other = subjects.first(where: { $0.isNamed(key.name) }) {
            hint =
                "a \(other.object.kind) has that name: hivemind why \(other.object.kind) \(key.argument)"
        } else if let near = Suggestion.nearest(to: key.name, among: spellings),
            let place = spellings.firstIndex(of: near)
        {
            let object: Finding.Object = wanted[place].object
            hint = "did you mean \(object.kind == noun ? "" : "\(object.kind) ")`\(object.name)`? \(hint)"
        }
        let name: String = Validation.shown(key.description)
        return Problem(
            .notFound, kind.map { "no \($0) \(name)" } ?? "no app \(name), and no other object has that name",
            hint: hint)
    }
}
