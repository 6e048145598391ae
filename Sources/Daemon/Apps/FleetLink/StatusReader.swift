// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import ClusterAdmin
internal import DaemonSupport
internal import FleetProtocol
internal import Logging
internal import Model
internal import NodeMetrics
internal import Telemetry

/// Describes the cluster to its hub, without environment variables, secrets or commands of apps.
struct StatusReader: Sendable {
    /// Per cent of the nodes that have reported their usage.
    struct Usage: Sendable {
        var cpu: Double = 0
        var memory: Double = 0
    }

    private static let podsMax: Int = 5000

    let backend: NodeBackend
    let history: MetricHistory
    /// The only one that the hub may see.
    let namespace: String?
    /// That of the hub's commands.
    var role: APIRole?
    private let usages: SharedAnswers<Int, Usage> = SharedAnswers(countMax: 1, kept: .seconds(10))

    /// The `metadata` of a registration or a heartbeat.
    func metadata(_ usage: Usage?) async throws -> JSONValue {
        let nodes: [NodeView] = try await Nodes(backend).nodes().items
        let ready: Int = nodes.count(where: Self.isReady)
        let capacity: Quantities = Self.quantities(
            cpuMillis: nodes.reduce(0) { $0 + $1.capacity.cpuMillis },
            memoryBytes: nodes.reduce(0) { $0 + $1.capacity.memoryBytes })
        var fields: [String: JSONValue] = [
            "version": .text(BuildInfo.version), "leader": .text(backend.identity.name),
            "health": .text(ready == nodes.count ? "healthy" : "degraded"),
            "node_count": .integer(Int64(nodes.count)), "nodes_ready": .integer(Int64(ready)),
            "cpu_capacity": .text(capacity.cpu ?? ""), "memory_capacity": .text(capacity.memory ?? ""),
        ]
        fields[CommandType.metadataKey] = .array(CommandType.allCases.map { .text($0.rawValue) })
        if let role { fields["role"] = .text(role.rawValue) }
        if let usage { (fields["cpu_usage"], fields["memory_usage"]) = (.real(usage.cpu), .real(usage.memory)) }
        return .object(fields)
    }

    /// The status without the fields that change all the time. `completed` adds them.
    func objects() async throws -> ClusterStatus {
        let nodes: [NodeView] = try await Nodes(backend).nodes().items
        let apps: [AppView] = try await Apps(backend).apps(namespace: namespace).items
        let tasks: [TaskView] = try await Tasks(backend).tasks(namespace: namespace, app: nil, all: false).items
        var (status, metrics) = (ClusterStatus(), ClusterStatus.Metrics())
        var namespaces: Set<String> = [namespace ?? ObjectKey.defaultNamespace]
        namespaces.formUnion(apps.map(\.namespace) + tasks.map(\.namespace))
        status.namespaces = namespaces.sorted()
        status.nodes = nodes.map(Self.node)
        status.deployments = apps.map(Self.deployment)
        status.services = apps.flatMap(Self.services)
        if tasks.count > Self.podsMax { status.truncated = true }
        status.pods = tasks.filter { status.truncated == nil || !$0.ready }.prefix(Self.podsMax).map(Self.pod)
        (metrics.podCount, metrics.nodeCount) = (tasks.count, nodes.count)
        status.metrics = metrics
        return status
    }

    func completed(_ objects: ClusterStatus) async -> ClusterStatus {
        var status: ClusterStatus = objects
        let usage: Usage = await usage()
        status.metrics?.cpuUsage = usage.cpu
        status.metrics?.memoryUsage = usage.memory
        status.timestamp = Clock.now()
        return status
    }

    /// Zero for a hub that is limited to a namespace, because node metrics need cluster-wide access.
    func usage() async -> Usage {
        guard namespace == nil else { return Usage() }
        do { return try await usages.answer(to: 0) { try await measure() } } catch {
            backend.log.debug("cannot read the usage for the fleet hub", metadata: ["error": "\(error)"])
            return Usage()
        }
    }

    private func measure() async throws -> Usage {
        let now: Int64 = Clock.now().milliseconds / 1000
        let query = MetricQuery(
            expression: try MetricExpression("\(Metric.nodeCPU.rawValue),\(Metric.nodeMemory.rawValue)"),
            span: try MetricSpan(from: now - 40, to: now + 1, step: 10, now: now), showsNodes: true)
        let series: [MetricsRangeView.Series] = try await history.metrics(query).series
        let nodes: [NodeView] = try await Nodes(backend).nodes().items
        func percent(_ metric: Metric, of capacity: (NodeView) -> Double) -> Double {
            var (used, total): (Double, Double) = (0, 0)
            for one in series where one.labels["__name__"] == metric.rawValue {
                guard let value = one.points.last?.last,
                    let node = nodes.first(where: { $0.name == one.labels["node"] })
                else { continue }
                (used, total) = (used + value, total + capacity(node))
            }
            return total > 0 ? (min(used / total, 1) * 1000).rounded() / 10 : 0
        }
        // In the CPU metric, 100 is one core.
        return Usage(
            cpu: percent(.nodeCPU) { Double($0.capacity.cpuMillis) / 10 },
            memory: percent(.nodeMemory) { Double($0.capacity.memoryBytes) })
    }

    // MARK: - Objects

    private static func isReady(_ node: NodeView) -> Bool { node.state == "ready" || node.state == "drained" }

    private static func quantities(cpuMillis: Int, memoryBytes: Int64) -> Quantities {
        Quantities(
            cpu: cpuMillis % 1000 == 0 ? "\(cpuMillis / 1000)" : "\(cpuMillis)m", memory: "\(memoryBytes >> 10)Ki")
    }

    private static func node(_ view: NodeView) -> ClusterStatus.Node {
        var (node, resources) = (ClusterStatus.Node(name: view.name), ClusterStatus.NodeResources())
        resources.capacity = quantities(cpuMillis: view.capacity.cpuMillis, memoryBytes: view.capacity.memoryBytes)
        resources.allocatable = resources.capacity
        (node.ready, node.version, node.labels, node.resources) = (isReady(view), view.version, view.labels, resources)
        let platform: [Substring] = (view.platform ?? "").split(separator: "/")
        // The default is for a node that has reported no platform, such as one with the simulated runtime.
        (node.os, node.arch) = ("linux", platform.count > 1 ? String(platform[1]) : NodePlatform.ownArchitecture)
        return node
    }

    private static func deployment(_ app: AppView) -> ClusterStatus.Object {
        var object = ClusterStatus.Object(name: app.name)
        (object.namespace, object.createdAt) = (app.namespace, app.createdAt)
        (object.image, object.replicas, object.readyReplicas) = (app.image, app.replicas.desired, app.replicas.ready)
        object.ready = [.running, .completed, .asleep].contains(app.status)
        object.labels = app.services.count == 1 ? labels(of: app.services[0].spec, in: app) : ["app": app.name]
        return object
    }

    private static func labels(of service: ServiceSpec, in app: AppView) -> [String: String] {
        HiddenValues.hide(labels: LabelSelector.labels(app: app.name, service: service), with: HiddenValues.placeholder)
    }

    private static func services(_ app: AppView) -> [ClusterStatus.Object] {
        app.services.map { service -> ClusterStatus.Object in
            let isDefault: Bool = app.services.count == 1 || service.name == app.name
            var object = ClusterStatus.Object(name: isDefault ? app.name : "\(app.name)-\(service.name)")
            (object.namespace, object.createdAt) = (app.namespace, app.createdAt)
            object.ready = service.replicas.ready >= service.replicas.expected
            object.labels = labels(of: service.spec, in: app)
            return object
        }
    }

    /// A hub lists pods without their apps, so the name has both.
    private static func pod(_ task: TaskView) -> ClusterStatus.Object {
        var object = ClusterStatus.Object(name: "\(task.app)-\(task.id.raw)")
        (object.namespace, object.createdAt, object.ready) = (task.namespace, task.createdAt, task.ready)
        (object.nodeName, object.restarts, object.image) = (task.node, task.restarts, task.image)
        object.containers = max(1, task.containers?.count ?? 1)
        object.labels = ["app": task.app, "service": task.service]
        object.phase =
            switch task.state {
            case "pending", "preparing", "starting": "Pending"
            case "stopped": "Succeeded"
            case "failed": "Failed"
            case "unknown": "Unknown"
            default: "Running"
            }
        return object
    }
}
