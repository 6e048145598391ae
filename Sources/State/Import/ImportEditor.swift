// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

/// Removes from a draft all that depends on the old nodes or was in progress there.
struct ImportEditor {
    let db: Database
    let scope: ImportDraft.Scope
    let nodes: [NodeRow]
    let home: NodeID
    let now: Timestamp
    var findings: ImportDraft.Findings = ImportDraft.Findings()

    private var view: StateView { StateView(db: db) }

    mutating func edit() throws {
        let applier: Applier = Applier(db: db)
        var index: UInt64 = try view.meta().appliedIndex
        let time: Timestamp = max(now, try view.meta().logTime)
        func apply(_ change: Change) throws {
            index += 1
            applier.begin(index: index, now: time)
            if case .refused(let problem) = try applier.apply(change) { throw problem }
        }
        try findStops()
        try noteLeftOut()
        for table in ["tasks", "task_replicas", "task_devices", "volume_moves"] { try db.run("DELETE FROM \(table)") }
        try endWork(apply)
        try loseVolumes(apply)
        try placeModels()
        try db.execute(sql: Self.cleanUp)
        switch scope {
        case .copy(let apps, let secrets, let from, let into):
            try selectCopy(apps, secrets, of: from)
            try fitSpecs()
            try detachCopy(from: from, into: into)
        case .undelete(let apps, let secrets, let namespace):
            let named: Set<String> = try secretsOfSettings(apps, in: namespace)
            try selectCopy(apps, secrets.union(named), of: namespace, isUndelete: true)
            try fitSpecs()
        case .everything: try fitSpecs()
        }
    }

    /// The certificates that users provide are read again from their secrets.
    private static let cleanUp: String = """
        UPDATE services SET vip = NULL;
        UPDATE rollouts SET failed_task = NULL;
        UPDATE crons SET next_at = NULL, last_job = NULL;
        UPDATE volume_backups SET running_since = NULL;
        UPDATE further_volume_backups SET running_since = NULL;
        UPDATE former_volumes SET done = 1;
        UPDATE notify_jobs SET sub = 0;
        DELETE FROM web_certificate_times WHERE name IN (SELECT name FROM web_certificates WHERE source = 'given');
        DELETE FROM web_certificates WHERE source = 'given';
        """

    func keys(_ sql: String) throws -> [ObjectKey] {
        try db.rows(sql + " ORDER BY 1, 2").map { ObjectKey(namespace: $0[0], name: $0[1]) }
    }

    mutating func note(_ text: String, about app: ObjectKey? = nil) {
        switch scope {
        case .copy(let apps, _, let from, _), .undelete(let apps, _, let from):
            guard let app, app.namespace == from, apps.contains(app.name) else { return }
        case .everything: break
        }
        if !findings.notes.contains(text) { findings.notes.append(text) }
    }

    // MARK: - Apps

    private mutating func findStops() throws {
        findings.stopped = Set(try keys("SELECT namespace, app FROM stopped_apps"))
        for app in try keys("SELECT DISTINCT namespace, app FROM stopped_services") {
            findings.stoppedServices[app] = try view.stoppedServices(of: app)
        }
        let finished: [ObjectKey] = try keys(
            """
            SELECT namespace, app FROM tasks WHERE goal = 'run' GROUP BY namespace, app
            HAVING min(state = 'stopped' AND reason_code IS 'completed')
            """)
        let jobs: Set<ObjectKey> = Set(try keys("SELECT namespace, id FROM jobs"))
        for app in try keys("SELECT namespace, name FROM apps WHERE deleting = 0") where !jobs.contains(app) {
            let isOneOff: Bool = try view.services(of: app).contains { service in
                RunOf(service.spec) != nil || RunRemoval.isAsked(of: service.spec)
                    || service.spec.standalone?.removesAtExit == true
            }
            guard isOneOff || finished.contains(app), findings.stopped.insert(app).inserted else { continue }
            note("app `\(app)` stays stopped, because starting it would run its command a second time", about: app)
        }
    }

    private mutating func noteLeftOut() throws {
        let lists: [(sql: String, text: String)] = [
            (
                "SELECT namespace, id FROM jobs WHERE ended_at IS NULL",
                "these jobs had not finished, and do not run again"
            ),
            ("SELECT namespace, volume FROM old_volume_copies", "these old copies of volumes are left out"),
        ]
        for (sql, text) in lists {
            let names: [String] = try keys(sql).map { "`\($0)`" }
            guard !names.isEmpty else { continue }
            let more: String = names.count > 10 ? " and \(names.count - 10) more" : ""
            note("\(text): \(names.prefix(10).joined(separator: ", "))\(more)")
        }
        if try db.row("SELECT 1 FROM api_tokens") != nil {
            note("API tokens are valid as at the time of the backup: revoke those again that were revoked later")
        }
    }

    /// Deletes the runs of jobs, completes deletions, and stops every app on a release that is known to work.
    private mutating func endWork(_ apply: (Change) throws -> Void) throws {
        let gone: String = "deleting = 1 OR (namespace, name) IN (SELECT namespace, id FROM jobs)"
        for app in try keys("SELECT namespace, name FROM apps WHERE \(gone)") {
            try apply(.deleteApp(AppChange(app: app)))
            try apply(.removeApp(AppChange(app: app)))
        }
        try db.run("DELETE FROM jobs")
        let applier: Applier = Applier(db: db)
        for app in try keys("SELECT namespace, name FROM apps") {
            if let rollout = try applier.currentRollout(app), rollout.state == .running, !rollout.rollingBack {
                let start: String = "app `\(app)` was rolling out release \(rollout.release)"
                if let previous = rollout.previousRelease {
                    let reason: Reason = Reason(
                        .stopped, "the cluster was restored from a backup made during the rollout")
                    try apply(.endRollout(EndRollout(id: rollout.id, outcome: .failed(reason, task: nil))))
                    note("\(start), and is back on release \(previous): deploy it again", about: app)
                } else {
                    note("\(start), which starts again because no earlier release has worked", about: app)
                }
            }
            try apply(.stopApp(AppChange(app: app)))
            try applier.forgetRemovedServices(app)
        }
    }

    /// Placement must not depend on nodes that are gone.
    private mutating func fitSpecs() throws {
        var notes: [(text: String, app: ObjectKey)] = []
        let (nodes, home): ([NodeRow], NodeID) = (nodes, home)
        let names: Set<String> = Set(nodes.map(\.name))
        let addresses: Set<String> = Set(try view.nodes().map(\.address)).subtracting(
            nodes.map(\.address) + ["127.0.0.1"])
        try db.rewriteSpecs { app, spec in
            let subject: String = "service `\(spec.name)` of `\(app)`"
            for text in spec.placement?.constraints ?? [] {
                guard let rule = PlacementConstraint(text), rule.isEqual else { continue }
                switch rule.field {
                case .hostname where !names.contains(rule.value), .id where !nodes.contains { $0.id.raw == rule.value }:
                    spec.placement?.constraints.removeAll { $0 == text }
                    notes.append(("\(subject) no longer has the constraint `\(text)`: there is no such node", app))
                case .label(let label) where !nodes.contains { $0.labels[label] == rule.value }:
                    var note: String =
                        "\(subject) needs a node with the label `\(label)=\(rule.value)`, and none has it"
                    // Only a running replica can restore a database.
                    if spec.operatorName != nil {
                        spec.placement?.constraints.removeAll { $0 == text }
                        note += ": it no longer has that constraint, so that its data comes back"
                    }
                    notes.append((note, app))
                default: break
                }
            }
            if spec.placement?.isEmpty == true { spec.placement = nil }
            for (place, standby) in (spec.automation?.standbys ?? []).enumerated() {
                guard let node = standby.node, !names.contains(node) else { continue }
                spec.automation?.standbys?[place].node = nil
                notes.append(("the cluster chooses the standby node of \(subject): there is no node `\(node)`", app))
            }
            for address in spec.ports.compactMap(\.hostAddress?.v4?.description) where addresses.contains(address) {
                notes.append(("\(subject) publishes a port only on \(address), the address of an old node", app))
            }
            guard let node = spec.standalone?.node else { return }
            if scope == .everything || !nodes.contains(where: { $0.id == node }) { spec.standalone?.node = home }
            spec.standalone?.run = nil
            spec.standalone?.stop = nil
            notes.append(("the container `\(app)` is created again: changes outside its volumes are lost", app))
        }
        for (text, app) in notes { note(text, about: app) }
    }

    // MARK: - Volumes

    private mutating func loseVolumes(_ apply: (Change) throws -> Void) throws {
        try db.run(
            "UPDATE volumes SET deleting = 1 WHERE (namespace, name) IN (SELECT namespace, volume FROM old_volume_copies)"
        )
        for key in try keys("SELECT namespace, name FROM volumes WHERE deleting = 1") {
            try apply(.removeVolume(VolumeChange(volume: key)))
        }
        for row in try db.rows(
            """
            SELECT v.namespace, v.name, coalesce(n.name, r.name, v.node) AS node FROM volumes v
            LEFT JOIN nodes n ON n.id = v.node LEFT JOIN removed_nodes r ON r.id = v.node WHERE v.node IS NOT NULL
            """)
        {
            findings.volumeNodes[ObjectKey(namespace: row.text("namespace"), name: row.text("name"))] = row.text("node")
        }
        // No task has used these yet, so they have nothing to lose.
        try db.run(
            """
            DELETE FROM volume_data WHERE fault IS NULL
                AND (namespace, volume) IN (SELECT namespace, name FROM volumes WHERE node IS NULL)
            """)
        try db.run("UPDATE volumes SET node = NULL")
    }

    /// Backups leave out the files of models, so nodes of the new cluster download them again.
    private mutating func placeModels() throws {
        let active: [NodeRow] = nodes.filter { $0.availability == .active && $0.liveness == .ready }
            .sorted { ($1.memoryBytes, $0.name) < ($0.memoryBytes, $1.name) }
        for row in try db.rows("SELECT namespace, volume, weights, place FROM weights_volumes ORDER BY 1, 2") {
            let key: ObjectKey = ObjectKey(namespace: row.text("namespace"), name: row.text("volume"))
            let node: NodeRow? =
                active.first { $0.name == findings.volumeNodes[key] }
                ?? (active.isEmpty ? nil : active[row.integer("place") % active.count])
            try Applier(db: db).forgetData(of: key)
            try db.run(
                "UPDATE volumes SET node = ? WHERE namespace = ? AND name = ?",
                [(node?.id ?? home).raw, key.namespace, key.name])
            let user: String = try view.volume(key)?.users.first ?? ""
            note(
                "model `\(row.text("weights"))` is downloaded again, and its apps fail until that is done: "
                    + "see `hivemind model ls`", about: key.sibling(user))
        }
        try db.run(
            """
            UPDATE weights_volumes SET phase = 'waiting', reason_code = NULL, reason_message = NULL, reason_hint = NULL,
                reason_actions = NULL
            """)
    }
}

extension Database {
    /// Edits every stored spec: of generations, of releases, of releases that were given up, and of schedules.
    func rewriteSpecs(_ edit: (_ owner: ObjectKey, inout ServiceSpec) throws -> Void) throws {
        func rewrite<Value: Codable & Equatable>(
            _ column: String, of table: String, key: String, _ body: (ObjectKey, inout Value) throws -> Void
        ) throws {
            for row in try rows("SELECT \(key) FROM \(table) WHERE \(column) IS NOT NULL ORDER BY \(key)") {
                let values: [DatabaseValue] = row.databaseValues
                let condition: String = "(\(key)) = (\(values.map { _ in "?" }.joined(separator: ", ")))"
                let arguments: StatementArguments = StatementArguments(values)
                let text: String? = try self.row("SELECT \(column) FROM \(table) WHERE \(condition)", arguments)?[0]
                let old: Value = try JSON.decode(Value.self, from: Data((text ?? "").utf8))
                var new: Value = old
                try body(ObjectKey(namespace: row[0], name: row[1]), &new)
                guard new != old else { continue }
                try run("UPDATE \(table) SET \(column) = ? WHERE \(condition)", [try encodeText(new)] + arguments)
            }
        }
        func editAll(_ app: ObjectKey, _ services: inout [ReleaseService]) throws {
            for place in services.indices { try edit(app, &services[place].spec) }
        }
        try rewrite("spec", of: "specs", key: "namespace, app, service, generation", edit)
        try rewrite("services", of: "releases", key: "namespace, app, release", editAll)
        try rewrite("given_up", of: "release_notes", key: "namespace, app, release", editAll)
        try rewrite("spec", of: "crons", key: "namespace, name") { (cron: ObjectKey, job: inout JobSpec) in
            try edit(cron, &job.service)
        }
    }
}
