// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Control
internal import DaemonSupport
package import Logging
internal import Model
internal import NodeAgent
internal import NodeMetrics
internal import Orchestrator
package import Replication
package import Store
package import Telemetry
internal import WebRouting

/// Scales services by their usage. The key is a namespace, because its services share the queries to all nodes.
package struct Autoscaler: Controller {
    package static let name: String = "autoscaler"
    static let interval: Duration = Period.seconds(10)
    /// Five minutes.
    private static let looksPerNews = 30

    fileprivate struct ServiceKey: Hashable {
        var app: ObjectKey
        var service: String
    }

    /// What the leader remembers from one look to the next; whoever leads next begins anew.
    package struct Memory: Sendable {
        fileprivate var plans: [ServiceKey: AutoscalePlan] = [:]
        /// Those that a quota kept from more replicas the last time.
        fileprivate var held: Set<ServiceKey> = []
        /// How often in a row their command said nothing.
        fileprivate var faults: [ServiceKey: Int] = [:]
        fileprivate var hasWaited: Bool = false
    }

    private struct Subject: Sendable {
        var row: AutoscalerRow
        var service: ServiceRow
        /// Where its command runs; nil where no container does.
        var commandTask: TaskID?
        /// Replicas whose use counts.
        var working: Set<TaskID>
        var addresses: [IPv4Address]
        /// Nobody counts what comes to it but by a domain, and nothing else would wake it.
        var isCounted: Bool
        var isSettled: Bool
        var mayGrow: Bool
        /// Also while the release is paused, or rests as a canary.
        var isReleasing: Bool
        /// So many replicas the quota of its namespace has room for.
        var most: Int
    }

    let backend: NodeBackend
    let history: MetricHistory
    package let log: Logger

    package init(backend: NodeBackend, history: MetricHistory, log: Logger) {
        self.backend = backend
        self.history = history
        self.log = log
    }

    /// `AutoscalePlan` compares consecutive measurements, so a change must not bring the next one forward.
    package var limits: WorkLimits {
        WorkLimits(workers: 32, deadline: .seconds(120), pause: Self.interval, backoff: Self.interval...Self.interval)
    }

    package func allKeys(in state: StateView) throws -> [String] { try state.autoscalers().map(\.app.namespace) }

    package func keys(for touched: Touched, in state: StateView) -> [String] {
        touched.changes.compactMap { if case .putAutoscaler(let put) = $0 { put.app.namespace } else { nil } }
    }

    package func subject(of namespace: String) -> ControllerSubject { .namespace(namespace) }
    package func makeMemory() -> Memory { Memory() }

    package func reconcile(_ namespace: String, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        let now = Clock.now()
        let subjects: [Subject]? = try await backend.state.read { view in
            let rows = try view.autoscalers().filter { $0.app.namespace == namespace }
            return rows.isEmpty ? nil : try Self.subjects(rows, view, now: now)
        }
        guard let subjects else { return .done }
        // A new rule usually comes with a deploy, whose replicas have no measurements yet.
        if memory.hasWaited { try await scale(subjects, in: namespace, &memory) }
        memory.hasWaited = true
        return .after(Self.interval)
    }

    private func scale(_ subjects: [Subject], in namespace: String, _ memory: inout Memory) async throws {
        let present = Set(subjects.map { ServiceKey(app: $0.row.app, service: $0.row.service) })
        memory.plans = memory.plans.filter { present.contains($0.key) }
        memory.faults = memory.faults.filter { present.contains($0.key) }
        memory.held.formIntersection(present)
        guard !subjects.isEmpty else { return }
        let queues = await queues(subjects)
        let working = subjects.flatMap(\.working)
        let stats =
            working.isEmpty
            ? [] : try await TaskStats(backend).stats(namespace: nil, app: nil, tasks: working.map(\.raw)).items
        let requests =
            subjects.contains { $0.row.rule.requestsPerSecond != nil || $0.row.rule.min == 0 }
            ? await requests(in: namespace, now: Clock.now()) : nil
        // Last of all, so that next to nothing comes between the count and the decision.
        let counts: [ServiceKey: [NodeID: Int64]] = try await forwarded(to: subjects)
        var changes: [(subject: Subject, number: Int, isSleep: Bool)] = []
        for subject in subjects {
            let (row, service) = (subject.row, subject.service), key = ServiceKey(app: row.app, service: row.service)
            let use = stats.filter { subject.working.contains($0.task) }.map {
                AutoscalePlan.Use(cpuPercent: $0.cpuPercent, memoryBytes: $0.memoryBytes)
            }
            var queue: Double?
            if let reading = queues[key] {
                if case .number(let number) = reading { queue = number }
                try await note(reading, of: subject, &memory.faults[key, default: 0])
            }
            memory.plans[key, default: AutoscalePlan()].note(forwarded: counts[key] ?? [:])
            let wanted = memory.plans[key, default: AutoscalePlan()].next(
                row.rule, service.spec.totalResources, replicas: service.replicas, use: use,
                requestsPerSecond: subject.isCounted ? requests.map { $0[key] ?? 0 } : nil, queue: queue,
                isSettled: subject.isSettled, mayGrow: subject.mayGrow, isReleasing: subject.isReleasing,
                now: Clock.now())
            let number = wanted.map { min($0, subject.most) }
            if let wanted, wanted > subject.most {
                if memory.held.insert(key).inserted { tell(subject, wanted) }
            } else if service.replicas < subject.most {
                memory.held.remove(key)
            }
            guard let number, number != service.replicas else { continue }
            changes.append((subject, number, wanted == 0))
        }
        // A WebSocket asks once, and is used for hours. Nodes are asked once for all: one that is silent takes its time.
        let sleepy = changes.filter(\.isSleep).flatMap(\.subject.addresses)
        let connected = sleepy.isEmpty ? [] : await connected(among: sleepy)
        for (subject, number, isSleep) in changes {
            let row = subject.row
            if isSleep, connected?.isDisjoint(with: subject.addresses) != true { continue }
            do {
                try await backend.write(
                    .scaleService(ScaleService(app: row.app, service: row.service, replicas: number)))
            } catch let problem as Problem where problem.code == .conflict {
                // Somebody was quicker; the others are scaled all the same.
                log.notice(
                    "autoscaling skipped a service", metadata: ["app": "\(row.app)", "reason": "\(problem.detail)"])
                continue
            }
            backend.record(
                Act(
                    at: Clock.now(), actor: "autoscale",
                    what: number == 0 ? "scale to 0: idle" : "scale to \(number)", kind: "app",
                    namespace: row.app.namespace, name: row.app.name))
            log.notice(
                "service autoscaled",
                metadata: ["app": "\(row.app)", "service": "\(row.service)", "replicas": "\(number)"])
        }
    }

    /// What the commands say, all at the same time: one that hangs holds up the others for its time alone. During a release only
    /// those that may wake a service are asked.
    private func queues(_ subjects: [Subject]) async -> [ServiceKey: QueueAnswer.Reading] {
        await withTaskGroup(of: (ServiceKey, QueueAnswer.Reading).self) { group in
            let reader = QueueReader(backend: backend)
            for subject in subjects where subject.isSettled || subject.mayGrow || subject.service.replicas == 0 {
                let row = subject.row
                guard let command = row.rule.command else { continue }
                group.addTask {
                    let service = row.rule.commandService ?? row.service
                    let reading = await reader.read(command, in: subject.commandTask, of: service, row.app)
                    return (ServiceKey(app: row.app, service: row.service), reading)
                }
            }
            var found: [ServiceKey: QueueAnswer.Reading] = [:]
            for await (key, reading) in group { found[key] = reading }
            return found
        }
    }

    /// Keeps in the state, where everybody finds it, why a command says nothing, and that it does again.
    /// - Parameter times: how often in a row it has said nothing. Once is no news: its container may just be replaced.
    private func note(_ reading: QueueAnswer.Reading, of subject: Subject, _ times: inout Int) async throws {
        var reason: Reason?
        if case .fault(let fault) = reading { reason = fault }
        times = reason == nil ? 0 : times + 1
        let (row, known) = (subject.row, subject.row.fault)
        // It may use other words each time.
        let isReworded: Bool = reason?.isRecorded(as: known) == false
        let isNews = reason?.code != known?.code || isReworded && times.isMultiple(of: Self.looksPerNews)
        guard isNews, reason == nil || times > 1 else { return }
        try await backend.write(
            .recordScalingFault(RecordScalingFault(app: row.app, service: row.service, reason: reason)))
    }

    /// What the web proxies have passed on until now to services that may fall asleep. A node that does not tell is left out:
    /// the rates and `connected` keep services awake then.
    private func forwarded(to subjects: [Subject]) async throws -> [ServiceKey: [NodeID: Int64]] {
        let awake: [Subject] = subjects.filter { $0.row.rule.min == 0 && $0.service.replicas > 0 }
        guard !awake.isEmpty else { return [:] }
        let keys: Set<ServiceKey> = Set(awake.map { ServiceKey(app: $0.row.app, service: $0.row.service) })
        let sources: [WebTraffic.Source: ServiceKey] = try await backend.state.read { view in
            try Self.sources(of: keys, view)
        }
        guard !sources.isEmpty else { return [:] }
        let routes: Set<WebAddress> = Set(sources.keys.map { $0.address })
        let answers = try await backend.calls.askAll(WebCall.forwarded(routes), deadline: .seconds(2))
        var found: [ServiceKey: [NodeID: Int64]] = [:]
        for (node, answer) in answers {
            guard case .success(let told) = answer, let counts = told.forwarded else { continue }
            for count in counts {
                guard let key = sources[WebTraffic.Source(count.address, goal: count.goal)] else { continue }
                found[key, default: [:]][node.id, default: 0] += count.requests
            }
        }
        return found
    }

    /// The goals of routes that are these services.
    private static func sources(of keys: Set<ServiceKey>, _ view: StateView) throws -> [WebTraffic.Source: ServiceKey] {
        let apps: Set<ObjectKey> = Set(keys.map { $0.app })
        var found: [WebTraffic.Source: ServiceKey] = [:]
        for route in try view.webRoutes() {
            let services = try WebPlan.goals(of: route) { apps.contains($0) ? try view.services(of: $0) : [] }
            for case (let place, let service?) in services.enumerated() {
                let key = ServiceKey(app: service.app, service: service.name)
                if keys.contains(key) { found[WebTraffic.Source(route.address, goal: place)] = key }
            }
        }
        return found
    }

    /// - Returns: those of these addresses to which somebody is connected; nil when a node that should know does not tell.
    private func connected(among addresses: [IPv4Address]) async -> Set<IPv4Address>? {
        guard let answers = try? await backend.calls.askAll(NetworkCall.connected(addresses), deadline: .seconds(3))
        else {
            return nil
        }
        var found: Set<IPv4Address> = []
        for (node, answer) in answers {
            if let known = (try? answer.get())?.connected {
                found.formUnion(known)
            } else if node.liveness != .down {
                return nil
            }
        }
        return found
    }

    /// In the timeline, for whoever wonders why there are no more.
    private func tell(_ subject: Subject, _ wanted: Int) {
        let row = subject.row
        backend.record(
            Act(
                at: Clock.now(), actor: "autoscale",
                what: "scaling limited to \(subject.most) of \(plural(wanted, "replica")): quota reached", kind: "app",
                namespace: row.app.namespace, name: row.app.name))
        log.notice(
            "autoscaling is limited by a quota",
            metadata: [
                "app": "\(row.app)", "service": "\(row.service)", "replicas": "\(subject.most)", "wanted": "\(wanted)",
            ])
    }

    /// What came by domains to all nodes and went on to services, a second, over half a minute.
    /// - Returns: nil when a node that should know does not tell.
    private func requests(in namespace: String, now: Timestamp) async -> [ServiceKey: Double]? {
        // What was measured last may not be written everywhere yet.
        let end = now.milliseconds / 10_000 * 10 - 10
        do {
            // Added up on the nodes: there may be thousands of domains.
            let query = MetricQuery(
                expression: try MetricExpression(
                    "sum by (namespace, app, service) (\(Metric.routeForwarded.rawValue))"),
                span: try MetricSpan(from: end - 30, to: end, step: 10, now: end), target: nil, namespace: namespace,
                showsNodes: false)
            let view = try await history.metrics(query)
            let down = Set(
                try await backend.nodeRows().filter { $0.liveness == .down }.map(\.name))
            guard (view.silent ?? []).allSatisfy({ down.contains($0.node) }) else { return nil }
            var sums: [ServiceKey: Double] = [:]
            for series in view.series {
                guard let namespace = series.labels["namespace"], let app = series.labels["app"],
                    let service = series.labels["service"]
                else { continue }
                let sum = series.points.reduce(0) { $0 + ($1.last ?? 0) }
                sums[ServiceKey(app: ObjectKey(namespace: namespace, name: app), service: service), default: 0] +=
                    sum / Double(query.span.count)
            }
            return sums
        } catch {
            log.warning("cannot read request rates for autoscaling", metadata: ["error": "\(failureText(error))"])
            return nil
        }
    }

    private static func subjects(_ rows: [AutoscalerRow], _ view: StateView, now: Timestamp) throws -> [Subject] {
        let quotas = Dictionary(try view.quotas().map { ($0.namespace, $0.limits) }, uniquingKeysWith: { $1 })
        return try rows.compactMap { row in
            guard let picture = try AppPicture(view, row.app), !picture.isStopped, !picture.app.deleting,
                let service = picture.services.first(where: { $0.name == row.service && !$0.removed }),
                // Who scales to nothing wants nothing, but for what its queue wakes.
                service.replicas > 0 || row.rule.isWokenByCommand(row.service),
                !picture.stoppedServices.contains(service.name)
            else { return nil }
            let tasks = picture.tasks.filter { $0.service == row.service && $0.goal == .run && !$0.isQuiet }
            let ready = tasks.filter(\.status.ready)
            let health = ready.count == tasks.count ? [:] : try view.health(app: row.app)
            let working = AutoscalePlan.working(tasks, health: health, now: now)
            let isReleasing: Bool = picture.rollout?.state == .running
            return Subject(
                row: row, service: service, commandTask: picture.place(forCommandOf: row.rule, row.service),
                working: Set(working.map(\.id)),
                addresses: ready.map(\.address),
                isCounted: try row.rule.min > 0 || row.rule.isWokenByCommand(row.service)
                    || WebPlan.hasRoute(to: service, view),
                isSettled: !isReleasing && ready.count == service.replicas && working.count == ready.count,
                mayGrow: !isReleasing && !working.isEmpty, isReleasing: isReleasing,
                most: try quotas[row.app.namespace].map { quota in
                    quota.tasksMost(
                        of: row.service, app: row.app.name, upTo: row.rule.max, in: try view.use(of: row.app.namespace))
                } ?? .max)
        }
    }
}
