// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// A resize rewrites the spec of the current generation, as scaling does. The scheduler, quotas and restarts all read that spec.
extension Applier {
    func changeServiceSize(_ change: ChangeServiceSize) throws -> Applied.Outcome {
        let key: ObjectKey = change.app
        guard let app = try appRow(key), !app.deleting else { return .refused(unknownApp(key)) }
        if let problem = try refusal(ofChanging: key) { return .refused(problem) }
        guard let service = try serviceRows(key).first(where: { $0.name == change.service && !$0.removed }) else {
            return .refused(Problem(.notFound, "app `\(key)` has no service `\(change.service)`"))
        }
        if service.spec.standalone != nil { return .refused(Self.standaloneRefusal(key)) }
        let row: ServiceSizeRow? = try StateView(db: db).serviceSizes(of: key).first { $0.service == service.name }
        switch change.step {
        case .setRule(let rule):
            guard row?.rule != rule else { return .done(.unchanged) }
            try db.run(
                """
                DELETE FROM service_sizes WHERE namespace = ?1 AND app = ?2
                    AND service NOT IN (SELECT name FROM services WHERE namespace = ?1 AND app = ?2)
                """, [key.namespace, key.name])
            try db.run(
                """
                INSERT INTO service_sizes (namespace, app, service, rule) VALUES (?, ?, ?, ?)
                ON CONFLICT (namespace, app, service) DO UPDATE SET rule = excluded.rule, obstacle = NULL
                """, [key.namespace, key.name, service.name, rule])
        case .setObstacle(let obstacle):
            guard let row, row.rule != nil, row.obstacle != obstacle else { return .done(.unchanged) }
            try db.run(
                "UPDATE service_sizes SET obstacle = ? WHERE namespace = ? AND app = ? AND service = ?",
                [obstacle, key.namespace, key.name, service.name])
            if let obstacle { try happened(.app, key, "resize limited", detail: "\(service.name): \(obstacle)") }
        case .resize(let resize):
            guard let row, row.rule == resize.rule, service.spec.resources == resize.from,
                try currentRollout(key)?.state != .running, try StateView(db: db).stopTime(of: key) == nil
            else { return .refused(Problem(.conflict, "service `\(service.name)` of app `\(key)` has changed")) }
            return try resizeService(service, resize, row, release: app.release)
        }
        return .done(.changed)
    }

    private func resizeService(
        _ service: ServiceRow, _ resize: ChangeServiceSize.Resize, _ row: ServiceSizeRow, release: Int
    ) throws -> Applied.Outcome {
        let key: ObjectKey = service.app
        var spec: ServiceSpec = service.spec
        for part in SizePart.allCases { part.copy(from: resize.to, to: &spec.resources) }
        guard spec != service.spec else { return .done(.unchanged) }
        var outcome: Applied.Outcome = .done(.changed)
        if resize.replacesTasks {
            outcome = try restartApp(AppChange(app: key), only: service.name, keepsFiles: false)
            guard case .done = outcome else { return outcome }
        } else {
            if let node = try StateView(db: db).nodeWithoutRoom(for: service, resizedTo: spec.resources) {
                return .refused(Problem(.conflict, "node `\(node.name)` has no capacity for the new size"))
            }
            if spec.resources.reservedCpuMillis ?? 0 > resize.from.reservedCpuMillis ?? 0
                || spec.resources.reservedMemoryBytes ?? 0 > resize.from.reservedMemoryBytes ?? 0
            {
                // Placements that the leader decided with the old size are dropped, and it decides them again.
                try db.run("UPDATE nodes SET changed_index = ?", [version])
                touched.nodes = true
            }
            try touchRunningTasks(of: service)
            noteService(key, service.name, .updated)
            try touchApp(key)
        }
        try db.run(
            "UPDATE services SET version = ? WHERE namespace = ? AND app = ? AND name = ?",
            [version, key.namespace, key.name, service.name])
        try db.run(
            """
            UPDATE specs SET spec = ?1 WHERE namespace = ?2 AND app = ?3 AND service = ?4
                AND generation = (SELECT generation FROM services WHERE namespace = ?2 AND app = ?3 AND name = ?4)
            """, [try encodeText(spec), key.namespace, key.name, service.name])
        try recordRelease(key, release: try appRow(key)?.release ?? release)
        var deployed: Resources = resize.from
        if let earlier = row.deployed, let resized = row.resized {
            for part in SizePart.allCases where part.isEqual(resized, resize.from) {
                part.copy(from: earlier, to: &deployed)
            }
        }
        try db.run(
            """
            UPDATE service_sizes SET deployed = ?, resized = ?, resized_at = ?
            WHERE namespace = ? AND app = ? AND service = ?
            """,
            [
                try encodeText(deployed), try encodeText(spec.resources), now.milliseconds, key.namespace, key.name,
                service.name,
            ])
        try happened(
            .app, key, resize.replacesTasks ? "resized by a rollout" : "resized in place",
            detail: "\(service.name): \(resize.reason)")
        touched.apps.insert(key)
        return outcome
    }

    /// Nodes read these tasks again, so that a container that restarts gets the new size.
    private func touchRunningTasks(of service: ServiceRow) throws {
        let rows: [Row] = try db.rows(
            """
            SELECT id FROM tasks WHERE namespace = ? AND app = ? AND service = ? AND generation = ?
                AND state NOT IN ('stopped', 'failed') ORDER BY id
            """, [service.app.namespace, service.app.name, service.name, service.generation])
        for row in rows { touched.tasks.insert(TaskID(row.text("id"))) }
    }

    /// A deploy that repeats the user's earlier size keeps the automatic size. A deploy with another size sets that size.
    /// - Parameter isRollback: an earlier release may hold an earlier automatic size, so the present one stays.
    func keepSize(_ spec: inout AppSpec, isRollback: Bool) throws {
        let rows: [ServiceSizeRow] = try StateView(db: db).serviceSizes(of: spec.key).filter { $0.rule != nil }
        guard !rows.isEmpty else { return }
        let services: [ServiceRow] = try serviceRows(spec.key)
        for index in spec.services.indices {
            let name: String = spec.services[index].name
            guard let row = rows.first(where: { $0.service == name }), let deployed = row.deployed,
                let resized = row.resized,
                let present = services.first(where: { $0.name == name && !$0.removed })?.spec.resources
            else { continue }
            for part in SizePart.allCases where part.isEqual(present, resized) {
                guard isRollback || part.isEqual(spec.services[index].resources, deployed) else { continue }
                part.copy(from: present, to: &spec.services[index].resources)
            }
        }
    }

    func forgetSizes(of app: ObjectKey) throws {
        try db.run("DELETE FROM service_sizes WHERE namespace = ? AND app = ?", [app.namespace, app.name])
    }
}

/// A limit together with its reservation.
private enum SizePart: CaseIterable {
    case cpu
    case memory

    func copy(from source: Resources, to target: inout Resources) {
        switch self {
        case .cpu: (target.cpuMillis, target.reservedCpuMillis) = (source.cpuMillis, source.reservedCpuMillis)
        case .memory:
            (target.memoryBytes, target.reservedMemoryBytes) = (source.memoryBytes, source.reservedMemoryBytes)
        }
    }

    func isEqual(_ one: Resources, _ other: Resources) -> Bool {
        var changed: Resources = one
        copy(from: other, to: &changed)
        return changed == one
    }
}
