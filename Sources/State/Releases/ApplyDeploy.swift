// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// An app is deployed: what it is from now on, and a release of that.
extension Applier {
    /// What there is of an app when it is deployed.
    private struct Present {
        var services: [ServiceRow]
        /// The last one.
        var rollout: RolloutRow?
        /// Services that this deploy tries again, or is told to recreate.
        var broken: Set<String>
        var recreated: [String]

        var lastFailed: Bool { rollout.map { $0.state == .failed || $0.state == .rolledBack } ?? false }
    }

    /// - Parameter former: the generations of an earlier release that comes again: to all replicas, also where a canary is out,
    ///   without its commands, and without what has done its work then.
    func putApp(_ change: PutApp, former: [String: Int]? = nil) throws -> Applied.Outcome {
        let isWhole = former != nil
        var change = change
        let key = change.spec.key
        let existing = try appRow(key)
        if let problem = try refusal(of: &change, existing, isWhole: isWhole) { return .refused(problem) }

        if let outcome = try putStandalone(change, over: existing) { return outcome }
        let present = Present(
            services: try serviceRows(key), rollout: try currentRollout(key),
            broken: try servicesWithFailedTasks(key).union(change.recreate ?? []), recreated: change.recreate ?? [])
        change.spec = change.spec.keepingRoutes(of: present.services.filter { !$0.removed }.map(\.spec))
        // Who deploys an app wants it to run.
        let wasStopped = try forgetStop(of: key)
        if existing != nil, !wasStopped, !present.lastFailed, present.broken.isEmpty,
            isSame(present.services, change.spec.services)
        {
            return try changeCanary(to: change.canary, of: present.rollout) ?? .done(.unchanged)
        }

        let release = try putRow(of: key, existing)
        let isShare = change.canary != nil
        let finished = try former.map { try finishedGenerations(of: key, among: $0) }
        if let problem = try putServices(key, change.spec.services, present, isShare: isShare, finished) {
            return .refused(problem)
        }
        if let problem = try claimRoutes(of: key) { return .refused(problem) }
        let id = try beginRelease(release, change, after: present, isWhole: isWhole)
        touched.apps.insert(key)
        return .done(.rollout(id: id, created: existing == nil))
    }

    /// Why this app cannot be had, before anything is written; what its spec leaves open is chosen on the way.
    private func refusal(of change: inout PutApp, _ existing: AppRow?, isWhole: Bool) throws -> Problem? {
        let key = change.spec.key
        if let existing, existing.deleting {
            return Problem(
                .conflict, "app `\(key)` is being deleted",
                hint: "wait until `hivemind app ls\(key.namespaceFlag)` no longer shows it")
        }
        if existing != nil, let problem = try refusal(ofChanging: key) { return problem }
        // Nobody calls the run of a job by its name.
        if existing == nil, let problem = try refusal(ofNaming: key), try jobRow(key) == nil { return problem }
        if let problem = check(change.condition, version: existing?.version, what: "app `\(key)`") { return problem }
        if let problem = try chooseVersions(&change.spec) { return problem }
        try keepScale(&change.spec)
        if change.exactSize != true { try keepSize(&change.spec, isRollback: isWhole) }
        if let canary = change.canary,
            let problem = try refusal(of: canary, for: change.spec, release: existing?.release ?? 0)
        {
            return problem
        }
        if change.canary == nil, !isWhole, let problem = try refusal(ofMending: change.spec) { return problem }
        if let problem = try portConflict(key, change.spec) { return problem }
        if let problem = try refusal(ofInheriting: change.spec) { return problem }
        for service in change.spec.services {
            // Its image may ask for a volume.
            if service.update?.mode == .blueGreen, let obstacle = service.obstacleBeside {
                return Problem(
                    .badRequest,
                    "service `\(service.name)` of app `\(key)` cannot use a blue-green rollout: "
                        + "\(obstacle)",
                    hint: "use --update-mode rolling")
            }
            let volumes = service.volumes(of: ReplicaVolumes.numbers(of: service.replicas))
            if let problem = try refusal(ofUsing: volumes, in: key.namespace) { return problem }
        }
        return nil
    }

    /// - Returns: the number of its next release.
    func putRow(of key: ObjectKey, _ existing: AppRow?) throws -> Int {
        let release = (existing?.release ?? 0) + 1
        if existing == nil {
            try db.run(
                "INSERT INTO apps VALUES (?, ?, ?, 0, ?, ?, ?)",
                [key.namespace, key.name, release, version, now.milliseconds, now.milliseconds])
            try takeName(key)
            note(.app, key, .created)
        } else {
            try touchApp(key, release: release)
        }
        return release
    }

    /// Writes what the services are now, and marks those that have left.
    /// - Parameters:
    ///   - isShare: to some of the replicas at first; then others are not made anew along with them.
    ///   - finished: generations that have done their work, when an earlier release comes again; else nil.
    private func putServices(
        _ key: ObjectKey, _ wanted: [ServiceSpec], _ present: Present, isShare: Bool, _ finished: [String: Int]?
    ) throws -> Problem? {
        let old = present.services
        let (services, lost) = try publishPorts(key, wanted, before: old)
        if let port = lost.first {
            return Problem(
                .portConflict,
                "no free host port in the range 30000–32767",
                hint: "specify a host port: --port HOST:\(port.containerPort)")
        }
        var renewed = Set(try services.filter { try !keepsTasks($0, present, key) }.map(\.name))
        if !isShare { renewed = try withFollowers(of: renewed, among: services, key, isWayBack: finished != nil) }
        for service in services {
            let previous = old.first { $0.name == service.name }
            let isRenewed = renewed.contains(service.name), done = isRenewed ? finished?[service.name] : nil
            let generation = isRenewed ? try done ?? nextGeneration(key, service.name) : previous?.generation ?? 1
            let isRecreated: Bool = present.recreated.contains(service.name)
            if let problem = try putService(
                key, service, generation: generation, previous: previous, isRecreated: isRecreated)
            {
                return problem
            }
            if let done { try takeFinished(of: service.name, done, key) }
        }
        for service in old where !services.contains(where: { $0.name == service.name }) {
            try markRemoved(key, service.name)
        }
        return nil
    }

    /// A deploy after a failure tries again, also with the same spec; what runs well is left alone.
    private func keepsTasks(_ service: ServiceSpec, _ present: Present, _ key: ObjectKey) throws -> Bool {
        guard let previous = present.services.first(where: { $0.name == service.name }) else { return false }
        return try !previous.removed && !present.broken.contains(previous.name)
            && previous.spec.taskFields == service.taskFields && (!present.lastFailed || isOnItsWay(previous, key))
            && !waitsForOtherPorts(previous, than: service, key)
    }

    /// Without a health check, a task waits for the ports that were published at its start. It would never become ready.
    private func waitsForOtherPorts(_ previous: ServiceRow, than service: ServiceSpec, _ key: ObjectKey) throws -> Bool
    {
        func targets(_ spec: ServiceSpec) -> Set<HostPort> {
            Set(spec.ports.map { HostPort($0.containerPort, protocol: $0.protocol) })
        }
        guard service.health?.isActive != true, !targets(previous.spec).isSubset(of: targets(service))
        else { return false }
        return try !db.rows(
            """
            SELECT id FROM tasks
            WHERE namespace = ? AND app = ? AND service = ? AND goal = 'run' AND state = 'running' AND ready = 0
            """, [key.namespace, key.name, service.name]
        ).isEmpty
    }

    /// Keeps what the services are as a release, and has it come in.
    /// - Returns: the id of its rollout.
    private func beginRelease(
        _ release: Int, _ change: PutApp, after present: Present, isWhole: Bool
    ) throws -> String {
        let key = change.spec.key
        try recordRelease(key, release: release)
        let id = try beginRollout(
            key, release: release, deadline: change.progressDeadlineMilliseconds, previous: present.rollout,
            canary: change.canary, isWhole: isWhole)
        try noteReleaseCommands(of: key, after: present.services, isWayBack: isWhole)
        try noteQuietGenerations(of: key, isWayBack: isWhole)
        try forgetSupersededServices(of: key, before: present.services)
        try updateVolumeUsers(key)
        return id
    }

    private func isSame(_ old: [ServiceRow], _ new: [ServiceSpec]) -> Bool {
        let kept = old.filter { !$0.removed }
        guard kept.count == new.count else { return false }
        return zip(kept, new.sorted { $0.name < $1.name }).allSatisfy { row, spec in
            var wanted = spec
            // A port chosen for the service stays chosen.
            wanted.ports = spec.ports.map { port in
                guard port.hostPort == nil else { return port }
                return row.spec.ports.first {
                    $0.containerPort == port.containerPort && $0.protocol == port.protocol
                        && $0.hostPort.map { Self.automaticPorts.contains(Int($0)) } == true
                } ?? port
            }
            return row.spec == wanted
        }
    }

    /// Services with a task that is wanted and has failed for good: a deploy tries them again.
    private func servicesWithFailedTasks(_ key: ObjectKey) throws -> Set<String> {
        Set(
            try db.rows(
                """
                SELECT DISTINCT service FROM tasks
                WHERE namespace = ? AND app = ? AND goal = 'run' AND state = 'failed' ORDER BY service
                """, [key.namespace, key.name]
            ).map { $0.text("service") })
    }

    /// All of its tasks answer, have ended as they were to, or have run without ending since they began: to begin such a one
    /// again could leave half of the database that it makes.
    private func isOnItsWay(_ service: ServiceRow, _ key: ObjectKey) throws -> Bool {
        let tasks = try db.rows(
            """
            SELECT ready, state, generation, restarts FROM tasks
            WHERE namespace = ? AND app = ? AND service = ? AND goal = 'run' ORDER BY id
            """, [key.namespace, key.name, service.name])
        return !tasks.isEmpty
            && tasks.allSatisfy { task in
                let state = TaskState(rawValue: task.text("state"))
                return task.integer("generation") == service.generation
                    && (task.integer("ready") != 0 || state == .stopped
                        || state == .running && task.integer("restarts") == 0)
            }
    }
}
