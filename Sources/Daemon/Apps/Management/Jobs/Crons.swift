// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import HTTPAPI
package import Model
internal import Store

/// Schedules, which make jobs.
package struct Crons: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func crons(namespace: String?) async throws -> ItemList<CronView> {
        try await backend.list { state in try state.crons(namespace: namespace).map { try Self.view($0, state) } }
    }

    package func cron(_ key: ObjectKey) async throws -> CronView {
        guard let view = try await backend.state.read({ state in try state.cron(key).map { try Self.view($0, state) } })
        else {
            throw Problem(.notFound, "no schedule `\(key)`", hint: "run `hivemind cron ls` to list the schedules")
        }
        return view
    }

    private static func view(_ row: CronRow, _ state: StateView) throws -> CronView {
        let last = try row.lastJob.flatMap { try state.job(row.key.sibling($0)) }
        // A skipped run moves the row's time but not its job, and the time must belong to the result beside it.
        let lastAt: Timestamp? = last?.scheduledAt ?? last?.createdAt ?? row.lastAt
        return CronView(
            name: row.key.name, namespace: row.key.namespace, schedule: row.schedule, zone: row.zone,
            overlap: row.overlap, windowMilliseconds: row.windowMilliseconds, paused: row.paused,
            nextAt: row.paused ? nil : row.nextAt, lastAt: lastAt, lastJob: last?.key.name,
            lastState: last?.state, createdAt: row.createdAt, version: row.version, spec: row.spec)
    }

    package func putCron(_ key: ObjectKey, _ request: CronRequest) async throws -> Written<CronView> {
        let zone = request.zone ?? "UTC"
        let (schedule, rule, next) = try Schedule.checked(request.schedule, zone: zone)
        var spec = request.spec
        // Nothing would check that a digest from a tenant belongs to the name beside it.
        if RequestContext.current?.caller.namespace != nil { spec.service.forgetImageDigests() }
        // Before the images are looked up, so that a denied registry is not contacted.
        try await backend.enforcePolicies(
            on: .putJob(PutJob(namespace: key.namespace, name: key.name, spec: spec)), judgesScans: false)
        spec.service = try await ImageChoice(backend).withImageOwners([spec.service], in: key.namespace) { _ in .always
        }[0]
        // So that a wrong name is noticed now; each run takes what the tag means then.
        let current: ServiceSpec = try await Jobs(backend).pinned(spec.service)
        try await ImageChoice(backend).confirmCopies(of: current, besides: [])
        // Unless a policy judges scans, or a run could take a tenant's copy: the tag may move to an unchecked image.
        let isExposed: Bool = try await ImageChoice(backend).safePolicy(.missing, for: current) == .always
        if try await backend.enforcesScans(in: key.namespace) || isExposed { spec.service = current }
        spec.service = try await ImageChoice(backend).withArchitectures(spec.service)
        let (index, effect) = try await backend.write(
            .putCron(
                PutCron(
                    cron: key, schedule: schedule.description, zone: zone, zoneRule: rule.description,
                    overlap: request.overlap ?? .skip, windowMilliseconds: request.windowMilliseconds,
                    spec: spec, nextAt: next)))
        return Written(value: try await cron(key), created: effect == .created, index: index)
    }

    package func pauseCron(_ key: ObjectKey, _ paused: Bool) async throws -> Written<CronView> {
        let row = try await backend.state.read { try $0.cron(key) }
        var next: Timestamp?
        if !paused, let row, let schedule = try? Schedule(row.schedule), let rule = ZoneRule(row.zoneRule) {
            next = schedule.next(after: Clock.now(), in: rule)
        }
        let (index, _) = try await backend.write(.setCron(SetCron(cron: key, paused: paused, nextAt: next)))
        if !paused,
            let reason = try await backend.state.read({
                try backend.grants.paused([key.name], in: key.namespace, $0).first {
                    $0.kind == WorkKind.schedule.rawValue
                }?
                .reason
            })
        {
            RequestContext.current?.warn("\(reason.message); \(reason.hint ?? "")")
        }
        return Written(value: try await cron(key), created: false, index: index)
    }

    package func triggerCron(_ key: ObjectKey, idempotencyKey: String?, change: JobSpecChange) async throws -> Written<
        JobView
    > {
        if let made = try await Jobs(backend).job(madeBy: idempotencyKey, in: key.namespace) { return made }
        let view = try await cron(key)
        try await backend.permit(running: CoreWork(key, .schedule(view.spec.service)))
        return try await Jobs(backend).enqueue(
            PutJob(namespace: key.namespace, name: key.name, spec: try change(view.spec), cron: key.name),
            idempotencyKey: idempotencyKey)
    }

    package func deleteCron(_ key: ObjectKey) async throws -> UInt64 {
        try await backend.write(.deleteCron(CronChange(cron: key))).index
    }
}
