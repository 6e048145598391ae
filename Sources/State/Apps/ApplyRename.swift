// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// Gives an app another name. Its tasks run on, with all that it has.
public struct RenameApp: Hashable, Codable, Sendable {
    public var app: ObjectKey
    public var name: String

    public init(app: ObjectKey, name: String) {
        self.app = app
        self.name = name
    }
}

extension Applier {
    /// Those whose column `app` is the name of one. A test goes over the schema for others.
    private static let tablesOfApps = [
        "services", "specs", "releases", "rollouts", "published_ports", "host_ports", "tasks", "volume_users",
        "stopped_apps", "release_notes", "release_authors", "timeline", "web_routes", "autoscalers",
        "autoscaler_faults", "stopped_services", "rollout_guides", "former_names", "release_commands",
        "quiet_generations", "app_files", "service_sizes", "audit_records", "declared_routes",
    ]
    /// Those of them that name a service in a column `service`.
    private static let tablesOfServices = [
        "specs", "published_ports", "host_ports", "tasks", "autoscalers", "autoscaler_faults", "stopped_services",
        "release_commands", "quiet_generations", "service_sizes",
    ]

    /// What an app is called, and perhaps its service.
    private struct Names {
        var old: ObjectKey
        var new: ObjectKey
        /// The only service of an app that is named like it is what people mean by the app's name: it goes on being that.
        var hasService: Bool

        func service(_ name: String) -> String { hasService && name == old.name ? new.name : name }
    }

    func renameApp(_ change: RenameApp) throws -> Applied.Outcome {
        let key = change.app
        guard let app = try appRow(key), !app.deleting else { return .refused(unknownApp(key)) }
        if change.name == key.name { return .done(.unchanged) }
        let present = try serviceRows(key).filter { !$0.removed }
        let names = Names(
            old: key, new: key.sibling(change.name),
            hasService: present.count == 1 && present[0].name == key.name)
        if let problem = try refusal(of: names) { return .refused(problem) }

        try takeName(names.new)
        for service in try serviceRows(key) {
            try db.run(
                "UPDATE addresses SET owner = ? WHERE owner = ?",
                [owner(names.new, names.service(service.name)), owner(key, service.name)])
            noteService(key, service.name, .deleted)
            noteService(names.new, names.service(service.name), .created)
        }
        try renameRows(names)
        if names.hasService { try renameServices(names) }
        try renameRoutes(names)
        try renameProjects(of: key, to: names.new)
        if let policy = try renamePolicies(names).first {
            return .refused(
                Problem(
                    .conflict,
                    "cannot rename app `\(key)`: policy `\(policy.name)` must keep the old name for a job, "
                        + "and is too long to hold the new name too",
                    hint: "shorten the policy, or delete the job `\(key.name)`"))
        }
        try renameAlerts(names)
        try renameLogTargets(names)
        try copyGrants([.autoscale, .hook, .update], from: key, to: names.new)
        try noteFormerName(key.name, of: names.new)
        for row in try db.rows(
            "SELECT id FROM tasks WHERE namespace = ? AND app = ? ORDER BY id", [key.namespace, change.name])
        {
            touched.tasks.insert(TaskID(row.text("id")))
            note(.task, key.namespace, row.text("id"), .updated)
        }
        note(.app, key, .deleted)
        note(.app, names.new, .created)
        try happened(
            .app, names.new, "renamed", detail: "previous name: \(key.name)")
        touched.apps.formUnion([key, names.new])
        return .done(.changed)
    }

    private func owner(_ app: ObjectKey, _ service: String) -> String {
        "service/\(app.namespace)/\(app.name)/\(service)"
    }

    private func refusal(of names: Names) throws -> Problem? {
        let (old, new) = (names.old, names.new)
        if let problem = try refusal(ofChanging: old) { return problem }
        if try jobRow(new) != nil {
            return Problem(.conflict, "`\(new)` is a run of a job", hint: "choose another name")
        }
        if let other = try appRow(new) {
            return Problem(
                .conflict,
                "app `\(new)` already exists"
                    + (other.deleting ? " and is being deleted" : ""),
                hint: other.deleting
                    ? "try again when `hivemind app ls\(new.namespaceFlag)` no longer shows it"
                    : "choose another name, or rename that app first: "
                        + "hivemind app rename \(new.name) NAME\(new.namespaceFlag)")
        }
        if let problem = try refusal(ofNaming: new) { return problem }
        if let rollout = try currentRollout(old), rollout.state == .running {
            let rests = try guide(of: rollout)?.rest != nil
            return Problem(
                .conflict,
                "cannot rename app `\(old)` during the rollout of release \(rollout.release)",
                advice: rests
                    ? "finish the rollout first: \(Self.promoteOrAbort(old))"
                    : "try again after the rollout; run `hivemind app info \(old.argument)` to see its progress")
        }
        // Both would have one name.
        guard names.hasService, try hasService(new.name, of: old) else { return nil }
        return Problem(
            .conflict,
            "an earlier release of app `\(old)` has both a service `\(new.name)` and a service "
                + "`\(old.name)`",
            hint: "choose another name")
    }

    /// In any release that is kept, or leaving the app.
    private func hasService(_ name: String, of key: ObjectKey) throws -> Bool {
        if try serviceRows(key).contains(where: { $0.name == name }) { return true }
        return try db.rows(
            """
            SELECT services FROM releases WHERE namespace = ?1 AND app = ?2
            UNION ALL SELECT given_up FROM release_notes WHERE namespace = ?1 AND app = ?2 AND given_up IS NOT NULL
            """, [key.namespace, key.name]
        ).contains { try ReleaseService.all($0.text("services")).contains { $0.name == name } }
    }

    // MARK: - Rows

    private func renameRows(_ names: Names) throws {
        let place: StatementArguments = [names.new.name, names.old.namespace, names.old.name]
        for table in Self.tablesOfApps {
            try db.run("UPDATE \(table) SET app = ? WHERE namespace = ? AND app = ?", place)
        }
        if try StateMachine.level(db) >= .level9 {
            try db.run(
                """
                UPDATE OR REPLACE host_path_homes SET app = ?1, service = iif(?4 AND service = ?3, ?1, service)
                WHERE namespace = ?2 AND app = ?3
                """, place + [names.hasService])
        }
        // Their commands name the app, and another one may take its old name.
        for table in StoredActions.reasonTables where Self.tablesOfApps.contains(table) {
            try store(nil, in: table, where: "namespace = ? AND app = ?", [names.new.namespace, names.new.name])
        }
        try db.run("UPDATE apps SET name = ? WHERE namespace = ? AND name = ?", place)
        try db.run(
            "UPDATE apps SET version = ?, updated_at = ? WHERE namespace = ? AND name = ?",
            [version, now.milliseconds, names.new.namespace, names.new.name])
        for table in ["services", "tasks"] {
            try db.run(
                "UPDATE \(table) SET version = ? WHERE namespace = ? AND app = ?",
                [version, names.new.namespace, names.new.name])
        }
    }

    /// The app has its new name already.
    private func renameServices(_ names: Names) throws {
        let app = names.new
        try db.run(
            "UPDATE services SET name = ? WHERE namespace = ? AND app = ? AND name = ?",
            [app.name, app.namespace, app.name, names.old.name])
        // What runs before its releases is named after it.
        for name in [{ $0 }, ReleaseCommand.taskName(of:)] as [(String) -> String] {
            let (old, new) = (name(names.old.name), name(app.name))
            for table in Self.tablesOfServices {
                try db.run(
                    "UPDATE \(table) SET service = ? WHERE namespace = ? AND app = ? AND service = ?",
                    [new, app.namespace, app.name, old])
            }
            for row in try db.rows(
                "SELECT generation, spec FROM specs WHERE namespace = ? AND app = ? AND service = ? ORDER BY generation",
                [app.namespace, app.name, new])
            {
                var spec = try decodeSpec(row.text("spec"))
                spec.name = app.name
                try db.run(
                    "UPDATE specs SET spec = ? WHERE namespace = ? AND app = ? AND service = ? AND generation = ?",
                    [try encodeText(spec), app.namespace, app.name, new, row.integer("generation")])
            }
        }
        try editReleases(of: app) { services in
            for index in services.indices {
                services[index].name = names.service(services[index].name)
                services[index].spec.name = services[index].name
            }
        }
    }

    private func renameRoutes(_ names: Names) throws {
        func renamed(_ old: WebRouteSpec) -> WebRouteSpec {
            var spec = old
            if spec.app == names.old.name {
                (spec.app, spec.service) = (names.new.name, spec.service.map(names.service))
            }
            spec.shares = spec.shares?.map { share in
                var share = share
                if share.app == names.old.name {
                    (share.app, share.service) = (names.new.name, share.service.map(names.service))
                }
                return share
            }
            return spec
        }
        for route in try StateView(db: db).webRoutes(namespace: names.old.namespace)
        where route.spec.goals.contains(where: { $0.app == names.old.name }) {
            try putSpec(renamed(route.spec), of: route.address)
        }
        try editDeclaredRoutes(naming: names.old, renamed)
    }

    /// Policies name apps of their own namespace.
    /// - Returns: the policies that have grown beyond their limit.
    private func renamePolicies(_ names: Names) throws -> [ObjectKey] {
        let old = names.old
        var tooLong: [ObjectKey] = []
        // A job of that name is let in as before.
        let isJob = try namespaces(ofJobs: old.name).contains(old.namespace)
        func target(_ known: PolicyTarget) -> PolicyTarget {
            guard known.app == old.name else { return known }
            return PolicyTarget(app: names.new.name, service: known.service.map(names.service), port: known.port)
        }
        func places(_ known: PolicyCaller) -> [PolicyCaller] {
            guard case .app(old.name, let service) = known else { return [known] }
            let renamed = PolicyCaller.app(names.new.name, service: service.map(names.service))
            return isJob ? [known, renamed] : [renamed]
        }
        for policy in try StateView(db: db).networkPolicies(namespace: old.namespace) {
            let spec = NetworkPolicySpec(
                to: target(policy.spec.to), from: policy.spec.from.flatMap(places), exception: policy.spec.exception)
            if spec != policy.spec { try keep(spec, of: policy.key, in: "network_policies") }
            if spec.from.count > max(policy.spec.from.count, NetworkPolicySpec.callersMax) {
                tooLong.append(policy.key)
            }
        }
        for policy in try StateView(db: db).egressPolicies(namespace: old.namespace) {
            let goals = policy.spec.to.flatMap { goal in places(goal.place).map { PolicyGoal($0, port: goal.port) } }
            let spec = EgressPolicySpec(from: target(policy.spec.from), to: goals)
            if spec != policy.spec { try keep(spec, of: policy.key, in: "egress_policies") }
            if spec.to.count > max(policy.spec.to.count, EgressPolicySpec.goalsMax) { tooLong.append(policy.key) }
        }
        return tooLong
    }

    private func keep(_ spec: some Encodable, of policy: ObjectKey, in table: String) throws {
        try db.run(
            "UPDATE \(table) SET spec = ?, version = ? WHERE namespace = ? AND name = ?",
            [String(decoding: try JSON.encodeExact(spec), as: UTF8.self), version, policy.namespace, policy.name])
        touched.policies = true
    }

    private func namespaces(ofJobs name: String) throws -> Set<String> {
        Set(
            try db.rows(
                "SELECT namespace FROM jobs WHERE name = ?1 UNION SELECT namespace FROM crons WHERE name = ?1", [name]
            ).map { $0.text("namespace") })
    }

    /// Their lines go on. Targets name apps of all namespaces: another one of the old name keeps it there.
    private func renameLogTargets(_ names: Names) throws {
        let (old, new) = (names.old, names.new)
        var others = try namespaces(ofJobs: old.name)
        others.formUnion(
            try db.rows("SELECT namespace FROM apps WHERE name = ?", [old.name]).map { $0.text("namespace") })
        for target in try StateView(db: db).logTargets() where target.apps.contains(old.name) && target.wants(old) {
            let isShared = target.namespaces.isEmpty ? !others.isEmpty : !others.isDisjoint(with: target.namespaces)
            let apps = target.apps.flatMap { name in
                name == old.name ? (isShared ? [name, new.name] : [new.name]) : name == new.name ? [] : [name]
            }
            try db.run(
                "UPDATE log_targets SET apps = ? WHERE name = ?", [apps.joined(separator: " "), target.name])
        }
    }

    /// Whoever looks after one goes on doing so.
    private func renameAlerts(_ names: Names) throws {
        try db.run(
            "DELETE FROM alerts WHERE kind = 'app' AND namespace = ? AND name = ?",
            [names.new.namespace, names.new.name])
        try db.run(
            """
            UPDATE alerts SET id = rule || '/' || namespace || '/' || ?1, name = ?1
            WHERE kind = 'app' AND namespace = ?2 AND name = ?3
            """, [names.new.name, names.old.namespace, names.old.name])
        try db.run("DELETE FROM notify_alerts WHERE alert NOT IN (SELECT id FROM alerts)")
    }
}
