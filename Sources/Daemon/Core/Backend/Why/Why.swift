// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Control
internal import DaemonSupport
internal import Logs
internal import Model
internal import NodeAgent
internal import Orchestrator
internal import Store

/// Answers to `hivemind why`: why an app, a task or a node is as it is.
extension NodeBackend {
    /// - Parameter kind: app, task or node.
    package func why(kind: String, name: String, namespace: String) async throws -> WhyView {
        async let failures = controllerFailures(kind: kind, ObjectKey(namespace: namespace, name: name))
        var view = try await answer(kind: kind, name: name, namespace: namespace)
        var general: [WhyView.Item] = []
        if let alone = leaderlessMilliseconds, let item = WhyApp.leaderless(alone) { general.append(item) }
        if let condition = core.status.condition {
            let reason = Reason(
                .noSpace, condition,
                hint: "run `hivemind system df` to show disk usage, and `hivemind system prune` to free space")
            general.append(WhyView.Item(about: "disk of node \(identity.name)", reason: reason))
        }
        let failed = try await failures
        view.causes =
            WhyView.Cause.grouped(general) + (view.causes ?? WhyView.Cause.grouped(view.items))
            + WhyView.Cause.grouped(failed)
        view.items = general + view.items + failed
        return view
    }

    private func controllerFailures(kind: String, _ key: ObjectKey) async throws -> [WhyView.Item] {
        guard kind == "app" || kind == "job" else { return [] }
        return try await controllers.failures(in: key.namespace, asking: calls)
            .filter { $0.kind == kind && $0.name == key.name || $0.kind == "namespace" && kind == "app" }
            .map { WhyView.Item(about: "\($0.kind) \($0.name ?? "")", reason: $0.explanation) }
    }

    private func answer(kind: String, name: String, namespace: String) async throws -> WhyView {
        switch kind {
        case "app": return try await whyApp(ObjectKey(namespace: namespace, name: name))
        case "task": return try await whyTask(name)
        case "node": return try await whyNode(name)
        case "job": return try await whyJob(ObjectKey(namespace: namespace, name: name))
        default:
            throw Problem(
                .badRequest, "unknown kind \(Validation.shown(kind))",
                hint: "specify app, task, node or job")
        }
    }

    private func whyApp(_ key: ObjectKey) async throws -> WhyView {
        let app = try await app(key)
        let now = Clock.now()
        var (items, homes, loops, faults, grouped, failed) = try await state.read { state in
            guard let picture = try AppPicture(state, key) else { throw NodeBackend.unknownApp(key) }
            let names = Dictionary(try state.nodes().map { ($0.id, $0.name) }, uniquingKeysWith: { first, _ in first })
            let homes = Set(picture.tasks.filter { $0.goal == .run }.map(\.node))
            let scheduler = Scheduler(try ClusterPicture(state), now: now)
            let incidents = try state.incidents()
            let loops = picture.tasks.compactMap { CrashLoop($0, in: picture, now: now) }
            let looping = Set(loops.map(\.task.id))
            var faults = WhyCauses(canRollBack: app.release > 1 && app.rollout?.state == .succeeded)
            // The items that `faults` covers.
            var grouped: Set<WhyView.Item> = []
            var items: [WhyView.Item] = try WhyApp.stopped(picture, state)
            items += try Self.lostVolumes(state) { $0.key.namespace == key.namespace && $0.users.contains(key.name) }
            for service in picture.services where !service.removed {
                let wanted = picture.tasks.filter { $0.service == service.name && $0.goal == .run }
                let start = items.count
                for task in wanted {
                    let reason =
                        Views.silence(of: task, picture.silent) ?? (task.status.ready ? nil : task.status.reason)
                    if let reason {
                        let explained = WhyApp.explained(reason, of: task)
                        items.append(WhyView.Item(about: "task \(task.id)", reason: explained))
                    }
                    if var last = incidents[task.id]?.first {
                        last.reason = WhyApp.explained(last.reason, of: task)
                        items.append(Self.item(task.id, last))
                    }
                    let last: [TaskIncident] = Array((incidents[task.id] ?? []).prefix(1))
                    faults.add(task, current: reason, incidents: last, isLooping: looping.contains(task.id))
                }
                grouped.formUnion(items[start...])
                // Nodes are judged only while replicas are missing.
                guard wanted.count(where: { !$0.isQuiet }) < service.replicas, !picture.isStopped,
                    !picture.stoppedServices.contains(service.name)
                else { continue }
                if service.spec.hasReplicaVolumes, !service.spec.isGlobal {
                    items += picture.missingReplicas(of: service).map { number in
                        WhyView.Item(
                            about: "replica \(number) of service \(service.name)",
                            reason: scheduler.refusal(of: service, replica: number))
                    }
                    continue
                }
                for (node, reason) in scheduler.verdicts(on: service) {
                    items.append(WhyView.Item(about: "service \(service.name) on node \(node.name)", reason: reason))
                }
            }
            items += try state.goneDevices().filter { $0.app == key }.map { Self.item($0, on: names[$0.node]) }
            items += try NodeBackend.refusals(of: key, state)
            items += try NodeBackend.scalingFaults(of: key, state)
            let failed: TaskRow? = picture.tasks.first { $0.id == app.rollout?.failedTask }
            return (items, names.filter { homes.contains($0.key) }, loops, faults, grouped, failed)
        }
        let failure: WhyView.Item? = app.rollout.flatMap { WhyApp.failure(of: $0, key) }
        var causes = await withLogs(faults.causes(rollout: failure == nil ? nil : app.rollout, failed: failed), key)
        let looping = await crashLoopItems(loops, besides: app.rollout?.failedTask, causes)
        // Every node publishes the ports. This one is looked at even when it has no task of the app.
        if !app.ports.isEmpty { homes[identity.id] = identity.name }
        let obstacles = await obstacles(of: Set(homes.keys))
        for (node, name) in homes.sorted(by: { $0.value < $1.value }) {
            items += (obstacles[node] ?? []).map { WhyView.Item(about: "node \(name)", reason: $0) }
        }
        items += try await namesAndClocks(of: Set(homes.keys), app: key)
        items += try await standbyFaults { volume, _ in
            volume.key.namespace == key.namespace && volume.users.contains(key.name)
        }
        items += try await pausedWork(of: key)
        items += WhyApp.taken(publisher.refusedPorts, of: app, on: identity.name)
        for (node, ports) in await portsTakenElsewhere(among: WhyApp.published(app)) {
            items += WhyApp.taken(ports, of: app, on: node)
        }
        items += WhyApp.domains(try await webRoutes(leadingTo: key), of: key)
        causes += WhyView.Cause.grouped(items.filter { !grouped.contains($0) })
        causes += try await downNodes(with: key)
        items = looping + items
        if let rollout = app.rollout, let failure {
            if let task = rollout.failedTask, let words = await lastWords(of: task, key, causes) {
                let reason = Reason(failure.reason?.code ?? .exited, words)
                items.insert(WhyView.Item(about: "last log lines of task \(task)", reason: reason), at: 0)
            }
            items.insert(failure, at: 0)
        }
        for case let reason? in [app.rollout?.standing(of: key.name), app.rollout?.waitsFor] {
            items.insert(WhyView.Item(about: "release \(app.release)", reason: reason), at: 0)
            causes.insert(WhyView.Cause(about: "release \(app.release)", reason: reason), at: 0)
        }
        if let reason = app.reason, !WhyApp.isReported(reason, by: items) {
            causes.insert(WhyView.Cause(about: "app \(key.name)", reason: reason), at: 0)
        }
        return WhyView(
            kind: "app", name: key.name, answer: WhyApp.answer(app, cause: app.reason), items: items,
            summary: WhyApp.answer(app, cause: nil), causes: causes)
    }

    /// They explain why tasks of the app were replaced, and why the old ones are still listed.
    private func downNodes(with key: ObjectKey) async throws -> [WhyView.Cause] {
        let nodes: [NodeRow] = try await state.read { state in
            let used = Set(try state.tasks(app: key).filter { $0.endedAt == nil }.map(\.node))
            return try state.nodes().filter { $0.liveness == .down && used.contains($0.id) }
        }
        return nodes.compactMap { node in
            Self.trouble(of: node).map { WhyView.Cause(about: "node \(node.name) is down", reason: $0) }
        }
    }

    /// Adds the end of the log to the first causes that have a task.
    func withLogs(_ causes: [WhyView.Cause], _ key: ObjectKey) async -> [WhyView.Cause] {
        var causes = causes
        let places: [Int] = causes.indices.filter { causes[$0].task != nil }
        for place in places.prefix(WhyApp.logsMax) {
            guard let task = causes[place].task else { continue }
            causes[place].log = WhyApp.excerpt(await lastLines(of: task, key))
        }
        return causes
    }

    /// One task of each service that is in a crash loop, with the end of its log.
    /// - Parameter failed: its log is shown with its release.
    private func crashLoopItems(_ loops: [CrashLoop], besides failed: TaskID?, _ causes: [WhyView.Cause]) async
        -> [WhyView.Item]
    {
        var items: [WhyView.Item] = []
        var services: Set<String> = []
        for loop in loops where services.count < WhyApp.logsMax && services.insert(loop.task.service).inserted {
            let task = loop.task
            items.append(WhyView.Item(about: "service \(task.service)", reason: loop.reason))
            guard task.id != failed, let words = await lastWords(of: task.id, task.app, causes) else { continue }
            items.append(WhyView.Item(about: "last log lines of task \(task.id)", reason: Reason(.crashLoop, words)))
        }
        return items
    }

    /// A node that does not answer is left out.
    /// - Parameter app: whose questions for names are looked at.
    private func namesAndClocks(of wanted: Set<NodeID>, app: ObjectKey?) async throws -> [WhyView.Item] {
        let nodes: [NodeRow] = try await state.read { try $0.nodes() }.filter { wanted.contains($0.id) }
        let alerts: [Alert] = try await state.read { try $0.alerts() }.filter { $0.endedAt == nil }.map(\.alert)
        var lookups: [NodeID: NameLookups] = [identity.id: effects.names.lookups()]
        let ready: [NodeID] = nodes.filter { $0.liveness == .ready }.map(\.id)
        let asked = Set(ready.prefix(Self.nodesAsked))
        for (node, result) in try await calls.askOthers(NetworkCall.lookups, among: asked, deadline: .seconds(1)) {
            if case .success(let answer) = result { lookups[node.id] = answer.lookups }
        }
        var items: [WhyView.Item] = []
        var missed: Set<String> = []
        for node in nodes.sorted(by: { $0.name < $1.name }) {
            if let item = WhyNodes.clock(of: node.name, alerts) { items.append(item) }
            guard let found = lookups[node.id] else { continue }
            if let item = WhyNodes.upstream(of: node.name, found) { items.append(item) }
            for miss in found.misses where miss.app == app { missed.insert(miss.name) }
        }
        guard let app, !missed.isEmpty else { return items }
        let rows: [ServiceRow] = try await state.read { try $0.services() }
        let services = rows.filter { !$0.removed }.map { WhyNodes.Named(app: $0.app, service: $0.name) }
        return items + missed.sorted().compactMap { WhyNodes.missed($0, by: app, among: services) }
    }

    /// What a task wrote at its end; nil where that is not kept, or its node does not tell.
    /// - Parameter causes: a log that one of them has is not read again.
    private func lastWords(of task: TaskID, _ key: ObjectKey, _ causes: [WhyView.Cause]) async -> String? {
        if let log = causes.first(where: { $0.task == task })?.log { return WhyApp.lastWords(log) }
        return WhyApp.lastWords(await lastLines(of: task, key))
    }

    /// The end of a task's log, each line cut to a length that fits a report.
    func lastLines(of task: TaskID, _ key: ObjectKey) async -> [String] {
        var said: [String] = []
        do {
            let filter = LogFilter(
                service: nil, task: task.raw, tail: WhyApp.lastLines, since: nil, follow: false)
            let stream: LogLines = try await logs(key, filter)
            for try await lines in stream {
                for line in lines where line.notice == nil { said.append(line.text) }
            }
        } catch {
            // The rest of the answer is as true without them.
            log.debug("cannot read the last log lines of a task", metadata: ["task": "\(task)", "error": "\(error)"])
        }
        return said.suffix(WhyApp.lastLines).map { String($0.suffix(WhyApp.lastCharacters + 1)) }
    }

    private static func lostVolumes(_ state: StateView, where isAsked: (VolumeRow) -> Bool) throws -> [WhyView.Item] {
        try state.lostVolumes().filter { isAsked($0.volume) }.map { lost in
            WhyView.Item(
                about: "volume \(lost.volume.key.name)",
                reason: try VolumeRecovery.reason(lost, in: state, now: Clock.now()))
        }
    }

    private static func item(_ task: TaskID, _ incident: TaskIncident) -> WhyView.Item {
        WhyView.Item(about: "task \(task) at \(incident.at)", reason: incident.reason)
    }

    /// The task runs on with what it has opened; it is said where people look for it.
    static func item(_ held: HeldDevice, on node: String?) -> WhyView.Item {
        let node = node ?? held.node.raw
        return WhyView.Item(
            about: "task \(held.task)",
            reason: Reason(
                .deviceGone,
                "device \(held.device) has disappeared from node `\(node)` and is not assigned to other tasks",
                hint: "check the device, its driver and /etc/cdi on that node; `hivemind node info \(node)` lists "
                    + "its devices")
        )
    }

    private func whyTask(_ idOrPrefix: String) async throws -> WhyView {
        let task = try await task(idOrPrefix)
        let node = try await nodeRow(task.node)
        let row: TaskRow? = try await state.read { try $0.tasks(prefix: task.id.raw).first }
        let name: String = row.map(WhyCauses.name) ?? task.id.raw
        let summary = "task `\(name)` of app `\(task.app)` is \(task.state) on node `\(node.name)`"
        let answer: String = task.reason.map { "\(summary); \($0.message)" } ?? summary
        func explained(_ reason: Reason) -> Reason { row.map { WhyApp.explained(reason, of: $0) } ?? reason }
        var items = [WhyView.Item(about: "task \(task.id)", reason: task.reason.map(explained))]
        for incident in task.incidents ?? [] {
            var told = incident
            told.reason = explained(incident.reason)
            items.append(Self.item(task.id, told))
        }
        var causes: [WhyView.Cause] = WhyView.Cause.grouped(items)
        if let row, !row.hasEndedWell {
            var faults = WhyCauses()
            faults.add(row, current: task.reason, incidents: task.incidents ?? [], isLooping: false)
            causes = await withLogs(faults.causes(), row.app)
            for place in causes.indices { (causes[place].about, causes[place].replicas) = ("task \(name)", nil) }
        }
        let own = items.count
        items += try await state.read { try $0.goneDevices(on: node.id) }.filter { $0.task == task.id }.map {
            Self.item($0, on: node.name)
        }
        items.append(WhyView.Item(about: "node \(node.name)", reason: Self.trouble(of: node)))
        if let row {
            let mounted = row.ownSpec.volumes(of: [Int]()).map { ObjectKey(namespace: row.app.namespace, name: $0) }
            items += try await state.read { try Self.lostVolumes($0) { mounted.contains($0.key) } }
            items += try await standbyFaults { volume, _ in mounted.contains(volume.key) }
        }
        items += (await obstacles(of: [node.id])[node.id] ?? []).map {
            WhyView.Item(about: "traffic on node \(node.name)", reason: $0)
        }
        items += try await namesAndClocks(of: [node.id], app: row?.app)
        causes += WhyView.Cause.grouped(Array(items[own...]))
        return WhyView(kind: "task", name: task.id.raw, answer: answer, items: items, summary: summary, causes: causes)
    }

    private func whyNode(_ nameOrID: String) async throws -> WhyView {
        let node = try await nodeRow(nameOrID)
        let (living, gone) = try await state.read {
            (try $0.livingTasks(node: node.id), try $0.goneDevices(on: node.id))
        }
        let takes = node.liveness == .ready && node.availability == .active
        let tasks: String = plural(living.count, "task")
        var answer = "node `\(node.name)` is \(node.state), has \(tasks) and accepts \(takes ? "" : "no ")new tasks"
        if !node.taints.isEmpty {
            answer += "; only services that tolerate \(node.taints.joined(separator: ", ")) can run on it"
        }
        var items = [WhyView.Item(about: "node \(node.name)", reason: Self.trouble(of: node))]
        items += (await obstacles(of: [node.id])[node.id] ?? []).map {
            WhyView.Item(about: "traffic on node \(node.name)", reason: $0)
        }
        items += gone.map { Self.item($0, on: node.name) }
        items += try await state.read { try Self.lostVolumes($0) { $0.node == node.id } }
        items += try await standbyFaults { $0.node == node.id || $1.node == node.name }
        items += try await namesAndClocks(of: [node.id], app: nil)
        guard node.availability == .drained else {
            return WhyView(kind: "node", name: node.name, answer: answer, items: items)
        }
        let now = Clock.now()
        let jobs = try await state.read { try $0.jobKeys() }
        let (refusals, staying) = try await state.read { state in
            let scheduler = Scheduler(try ClusterPicture(state), now: now)
            var refusals: [TaskID: Reason] = [:]
            // To their end.
            var staying: Set<TaskID> = []
            for task in living where task.goal == .run {
                let services = try state.services(of: task.app)
                if task.staysToItsEnd(among: services) {
                    staying.insert(task.id)
                    continue
                }
                guard !task.spec.isGlobal, !task.spec.isBoundToNodes, !jobs.contains(task.app),
                    let service = services.first(where: { $0.name == task.service && !$0.removed })
                else { continue }
                // A replacement that is starting has found its node already.
                let isReplaced = try state.tasks(app: task.app).contains {
                    $0.service == task.service && $0.goal == .run && $0.node != node.id && !$0.status.ready
                }
                if !isReplaced { refusals[task.id] = scheduler.refusal(of: service) }
            }
            return (refusals, staying)
        }
        let open: [NodeRow] = try await state.read { try $0.nodes() }
            .filter { $0.liveness == .ready && $0.availability == .active }
        let refuge: String? = open.min { ($0.taints.count, $0.name) < ($1.taints.count, $1.name) }?.name
        for task in living {
            // Restarting the whole app would end tasks here that no other node takes, as those with a volume.
            let hasCompany = living.contains { $0.app == task.app && $0.service != task.service }
            let target = hasCompany ? "\(task.app.name)/\(task.service)" : task.app.name
            let reason =
                if task.goal == .stop {
                    Reason(.nodeDrained, "is stopping")
                } else if jobs.contains(task.app) {
                    Reason(
                        .nodeDrained, "keeps running until its job finishes",
                        hint: "to cancel the job, run: hivemind job cancel \(task.app.name)")
                } else if task.spec.standalone != nil {
                    Reason(
                        .nodeDrained, "is a standalone container, which stays on its node",
                        hint: "to stop it, run: hivemind app stop \(task.app.name)")
                } else if task.spec.isGlobal, !staying.contains(task.id) {
                    Reason(.nodeDrained, "is about to stop")
                } else if task.spec.isBoundToNodes, !task.spec.isGlobal {
                    Self.bond(of: task, to: node.name, refuge: refuge)
                } else if staying.contains(task.id) {
                    Reason(
                        .nodeDrained, "runs once and stays on this node until it finishes",
                        hint: "to restart it on another node, run: hivemind app restart \(target)")
                } else if let refusal = refusals[task.id] {
                    Reason(
                        refusal.code, "stays because no node can run its replacement: \(refusal.message)",
                        hint: refusal.hint)
                } else {
                    Reason(.nodeDrained, "is waiting for its replacement to be ready")
                }
            let isBound: Bool = task.spec.isBoundToNodes && !task.spec.isGlobal
            let runsOnce: Bool = task.goal != .stop && !isBound && !jobs.contains(task.app) && staying.contains(task.id)
            // Released wording: `node drain` of 0.2.0 reads the id from `about`, and looks for `hivemind app restart` in the hint.
            let about = "task \(task.id) of app \(task.app.name)"
            items.append(WhyView.Item(about: about, reason: reason, task: task.id, runsOnce: runsOnce))
        }
        return WhyView(kind: "node", name: node.name, answer: answer, items: items)
    }

    /// Volumes can move; a path of the node is there alone.
    /// - Parameter refuge: a node that takes tasks; nil when there is none.
    private static func bond(of task: TaskRow, to node: String, refuge: String?) -> Reason {
        let volumes = task.ownSpec.volumes(of: [Int]())
        let hasPath = task.spec.mounts.contains { mount in
            if case .bind = mount.source { !mount.readOnly } else { false }
        }
        guard let first = volumes.first, !hasPath else {
            return Reason(
                .volumeElsewhere, "cannot move because it writes to a volume or path on node `\(node)`",
                hint: "hivemind app delete \(task.app.name), or hivemind app scale \(task.app.name) 0")
        }
        let names = volumes.map { "`\($0)`" }.joined(separator: ", ")
        let move = "hivemind volume move \(first) --to \(refuge ?? "NODE")"
        return Reason(
            .volumeElsewhere, "stays with volume\(volumes.count > 1 ? "s" : "") \(names) on node `\(node)`",
            hint: (refuge == nil ? "no other node accepts tasks; when one does, run: \(move)" : move)
                + (task.app.namespace == ObjectKey.defaultNamespace ? "" : " --namespace \(task.app.namespace)"))
    }

    private static func trouble(of node: NodeRow) -> Reason? {
        switch node.liveness {
        case .suspect: return Reason(.nodeDown, "is not responding")
        case .down:
            return Reason(
                .nodeDown,
                "the daemon is not responding; the node's tasks are rescheduled to other nodes, except tasks that "
                    + "write to one of its volumes",
                hint: "start the daemon on that node; if the node is permanently lost, run: hivemind node remove "
                    + "\(node.name)")
        case .ready: break
        }
        switch node.availability {
        case .active: return nil
        case .cordoned: return Reason(.nodeCordoned, "is cordoned", hint: "hivemind node uncordon \(node.name)")
        case .drained: return Reason(.nodeDrained, "is drained", hint: "hivemind node uncordon \(node.name)")
        }
    }
}
