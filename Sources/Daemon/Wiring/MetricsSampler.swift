// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import DaemonSupport
internal import HTTPAPI
internal import Logging
internal import Model
internal import NodeMetrics
internal import Orchestrator
internal import Replication
internal import ServiceLifecycle
internal import SimulatedEffects
internal import Store

/// A runtime that tells at once what its tasks have used so far.
protocol TaskCounting: Sendable {
    func readings() async -> [TaskReading]
    /// Of images.
    var pullTotals: WorkTotals { get }
}

extension ContainerdRuntime: TaskCounting {
    func readings() async -> [TaskReading] {
        await counters().map { counters in
            TaskReading(
                task: counters.task, container: counters.container, at: Int64(clamping: counters.at),
                cpuNanoseconds: Int64(clamping: counters.cpuNanoseconds), memoryBytes: counters.memoryBytes,
                memoryLimitBytes: counters.memoryLimitBytes, receivedBytes: counters.networkReceivedBytes,
                sentBytes: counters.networkSentBytes, readBytes: counters.diskReadBytes,
                writtenBytes: counters.diskWrittenBytes, processes: counters.processes,
                throttledPeriods: counters.throttledPeriods)
        }
    }
}

extension SimulatedRuntime: TaskCounting {
    nonisolated var pullTotals: WorkTotals { WorkTotals() }

    func readings() async -> [TaskReading] {
        let now = Clock.monotonic() * 1_000_000
        return ((try? await usage(of: nil, over: .zero)) ?? []).map { usage in
            TaskReading(
                task: usage.task, container: ContainerID(task: usage.task, attempt: 0), at: now, cpuNanoseconds: 0,
                memoryBytes: usage.memoryBytes, memoryLimitBytes: usage.memoryLimitBytes, receivedBytes: 0,
                sentBytes: 0, readBytes: 0, writtenBytes: 0, processes: usage.processes)
        }
    }
}

/// Measures every ten seconds what this node and its tasks use, and what comes by its web routes and published ports, as long as
/// it runs.
struct MetricsSampler: Service {
    let own: NodeID
    let state: StateMachine
    let core: CoreOwner
    let runtime: any TaskCounting
    let networking: any Networking
    let names: any NameService
    let api: APIMetrics
    let store: MetricStore

    /// What the state says of the tasks here and of web routes, read again when it has changed.
    private struct Known {
        var index: UInt64
        var tasks: [TaskID: (subject: MetricSubject, restarts: Int)] = [:]
        var routes: [WebTraffic.Source: MetricSubject] = [:]
        var ports: [HostPort: MetricSubject] = [:]
    }

    func run() async throws {
        await cancelWhenGracefulShutdown {
            await Thread.value { [store] in store.open() }
            var rates = UsageRates(), routeRates = RouteRates(since: Clock.monotonic()), known = Known(index: 0)
            var portRates = PortRates(since: Clock.monotonic())
            // Rates count from here on: the first whole interval has them.
            _ = rates.add(await runtime.readings(), now: Self.nanoseconds())
            var (machine, at) = (MachineReading.now(), Clock.monotonic())
            var answered = api.totals
            var counted = health()
            while !Task.isCancelled {
                let pause = MeasuringTime.pause(now: Clock.now().milliseconds)
                do { try await Task.sleep(for: .milliseconds(pause)) } catch { return }
                let time = Clock.now(), begin = Self.nanoseconds()
                let readings = await runtime.readings()
                // Without the state, the names of the last time will do.
                await refresh(&known)
                let machineNow = MachineReading.now(), now = Clock.monotonic()
                var own = nodeValues(
                    machineNow, since: machine, milliseconds: now - at,
                    tasks: readings.count { known.tasks[$0.task] != nil })
                let answeredNow = api.totals
                own[.nodeAPI] = answeredNow.meanMilliseconds(since: answered)
                let countedNow = health()
                countedNow.fill(&own, since: counted, milliseconds: now - at)
                counted = countedNow
                var entries = [MetricTick.Entry(subject: .node, values: own, health: countedNow)]
                (machine, at, answered) = (machineNow, now, answeredNow)
                let values = rates.add(readings, now: begin)
                for reading in readings {
                    guard let task = known.tasks[reading.task], var values = values[reading.task] else { continue }
                    values[.taskRestarts] = Double(task.restarts)
                    entries.append(MetricTick.Entry(subject: task.subject, values: values))
                }
                // Most nodes serve none.
                let traffic = known.routes.isEmpty ? [] : await networking.webTraffic()
                let routeValues = routeRates.add(traffic, now: Clock.monotonic())
                // Of ten thousand domains most are never asked for.
                for one in traffic where one.requests > 0 {
                    guard let subject = known.routes[one.source], let values = routeValues[one.source] else {
                        continue
                    }
                    entries.append(MetricTick.Entry(subject: subject, values: values, traffic: one))
                }
                // The kernel is asked for counts only where something is published.
                let connections = known.ports.isEmpty ? [] : await networking.portTraffic()
                for (total, values) in portRates.add(connections, now: Clock.monotonic())
                where total.led + total.refused > 0 {
                    guard let subject = known.ports[total.port] else { continue }
                    entries.append(MetricTick.Entry(subject: subject, values: values, connections: total))
                }
                let tick = MetricTick(time: MeasuringTime.begin(now: time.milliseconds), entries: entries)
                await Thread.value { [store] in store.append(tick, now: time.milliseconds / 1000) }
            }
        }
    }

    private func health() -> NodeHealth {
        let lookups = names.lookups()
        return NodeHealth(
            applies: core.stateOwner.status.applies, pulls: runtime.pullTotals, questions: lookups.questions,
            upstreamFailures: lookups.upstreamFailures)
    }

    private func refresh(_ known: inout Known) async {
        let index = core.proposals.appliedIndex
        guard index != known.index else { return }
        let own = own
        guard
            let (tasks, routes, ports) = try? await state.read({
                (try $0.livingTasks(node: own), try Self.routes($0), try $0.ports())
            })
        else { return }
        known = Known(index: index, routes: routes)
        for row in ports {
            known.ports[HostPort(row.port)] = .port(HostPort(row.port), app: row.app, service: row.service)
        }
        for task in tasks {
            for port in task.spec.hostPorts.map({ HostPort($0) }) {
                known.ports[port] = .port(port, app: task.app, service: task.service)
            }
            known.tasks[task.id] = (
                .task(task.id, app: task.app, service: task.service, replica: task.replica), task.status.restarts
            )
        }
    }

    /// Those that lead to a service, each by itself where several share a route.
    private static func routes(_ view: StateView) throws -> [WebTraffic.Source: MetricSubject] {
        var routes: [WebTraffic.Source: MetricSubject] = [:], services: [ObjectKey: [ServiceRow]] = [:]
        for row in try view.webRoutes() {
            let goals = try WebPlan.goals(of: row) { app in
                let known = try services[app] ?? view.services(of: app)
                services[app] = known
                return known
            }
            for case (let place, let service?) in goals.enumerated() {
                routes[WebTraffic.Source(row.address, goal: place)] = .route(
                    row.address, app: service.app, service: service.name)
            }
        }
        return routes
    }

    private func nodeValues(
        _ machine: MachineReading, since before: MachineReading, milliseconds: Int64, tasks: Int
    ) -> MetricValues {
        var values = MetricValues()
        values[.nodeCPU] = machine.percent(
            since: before, milliseconds: milliseconds, ticksPerSecond: MachineReading.ticksPerSecond)
        values[.nodeMemory] = machine.memoryUsedBytes.map(Double.init)
        values[.nodeMemoryTotal] = machine.memoryTotalBytes.map(Double.init)
        values[.nodeLoad] = machine.load
        values[.nodeLogSync] = core.fsync.view(now: Clock.monotonic())?.p99Ms
        values[.nodeTasks] = Double(tasks)
        if let room = state.path.flatMap({ DiskRoom(at: $0) }) {
            values[.nodeDiskTotal] = Double(room.totalBytes)
            values[.nodeDiskUsed] = Double(room.totalBytes - room.freeBytes)
        }
        return values
    }

    /// Of the clock that readings are stamped with.
    private static func nanoseconds() -> Int64 { Int64(clamping: ContainerdRuntime.monotonicNanoseconds()) }
}

extension MetricStore {
    /// - Parameter dataDirectory: of the node.
    convenience init(dataDirectory: String, log: Logger) {
        self.init(directory: "\(dataDirectory)/\(DaemonConfiguration.metricsDirectoryName)") { notice in
            switch notice {
            case .damaged(let file, let why):
                log.warning(
                    "moved a corrupt metrics history file aside",
                    metadata: ["file": "\(file)", "reason": "\(why)"])
            case .stopped(let why):
                log.warning("cannot write the metrics history", metadata: ["reason": "\(why)"])
            case .resumed: log.notice("writing the metrics history again")
            }
        }
    }
}
