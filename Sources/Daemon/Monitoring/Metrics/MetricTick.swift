// SPDX-License-Identifier: Apache-2.0
package import Model

/// What a series is about.
package enum MetricSubject: Hashable, Sendable {
    case node
    case task(TaskID, app: ObjectKey, service: String, replica: Int?)
    /// On this node, as what follows.
    case route(WebAddress, app: ObjectKey, service: String)
    /// A published one.
    case port(HostPort, app: ObjectKey, service: String)

    static let labelNames = ["node", "namespace", "app", "service", "task", "replica", "route", "port"]

    /// - Parameter node: the name of this node.
    package func labels(node: String) -> [String: String] {
        guard let (app, service) = owner else { return ["node": node] }
        var labels = ["node": node, "namespace": app.namespace, "app": app.name, "service": service]
        switch self {
        case .node: break
        case .task(let task, _, _, let replica):
            labels["task"] = task.raw
            if let replica { labels["replica"] = "\(replica)" }
        case .route(let address, _, _): labels["route"] = address.description
        case .port(let port, _, _): labels["port"] = port.description
        }
        return labels
    }

    /// Nil for a node.
    package var owner: (app: ObjectKey, service: String)? {
        switch self {
        case .node: nil
        case .task(_, let app, let service, _), .route(_, let app, let service), .port(_, let app, let service):
            (app, service)
        }
    }

    package var kind: Metric.Kind {
        switch self {
        case .node: .node
        case .task: .task
        case .route: .route
        case .port: .port
        }
    }

    package var metrics: [Metric] { Metric.all(of: kind) }
}

/// Values of one subject by the slots of its metrics; NaN where nothing was measured.
package struct MetricValues: Sendable {
    /// Not a SIMD vector: async functions hold these values, and optimised code that keeps a wide vector across an `await`
    /// writes beyond its frame.
    package var slots: InlineArray<16, Double>

    package init(slots: InlineArray<16, Double> = InlineArray<16, Double>(repeating: .nan)) {
        self.slots = slots
    }

    package subscript(metric: Metric) -> Double? {
        get {
            let value = slots[metric.slot]
            return value.isNaN ? nil : value
        }
        set { slots[metric.slot] = newValue ?? .nan }
    }
}

/// All that was measured on this node in one interval.
package struct MetricTick: Sendable {
    package struct Entry: Sendable {
        package var subject: MetricSubject
        package var values: MetricValues
        /// Of a route, what is only told and not kept.
        var traffic: WebTraffic?
        /// The same of a port.
        var connections: PortTraffic?
        /// The same of the node.
        package var health: NodeHealth?

        package init(
            subject: MetricSubject, values: MetricValues, traffic: WebTraffic? = nil, connections: PortTraffic? = nil,
            health: NodeHealth? = nil
        ) {
            self.subject = subject
            self.values = values
            self.traffic = traffic
            self.connections = connections
            self.health = health
        }
    }

    /// Seconds since 1970 at which the interval began.
    var time: Int64
    package var entries: [Entry]

    package init(time: Int64, entries: [Entry]) {
        self.time = time
        self.entries = entries
    }
}

/// How far apart values are kept, and how long.
package enum MetricResolution: String, CaseIterable, Codable, Sendable {
    case tenSeconds = "10s"
    case minute = "60s"

    package var seconds: Int64 { self == .tenSeconds ? 10 : 60 }
    var keptSeconds: Int64 { self == .tenSeconds ? 86_400 : 30 * 86_400 }
    /// What one file covers at most.
    var fileSeconds: Int64 { self == .tenSeconds ? 3_600 : 21_600 }
}

/// Minutes made of shorter intervals: means and, for memory, the most.
struct MinuteFold: Sendable {
    private struct Sum {
        var sums = InlineArray<16, Double>(repeating: 0)
        var counts = InlineArray<16, Double>(repeating: 0)
        var memoryMost = Double.nan
    }

    private var minute: Int64?
    private var order: [MetricSubject] = []
    private var sums: [MetricSubject: Sum] = [:]

    /// - Returns: the minute that is over with it; time may go back, too.
    mutating func add(_ tick: MetricTick) -> MetricTick? {
        let next = tick.time - tick.time % 60
        var finished: MetricTick?
        if let minute, minute != next {
            finished = pending
            (order, sums) = ([], [:])
        }
        minute = next
        for entry in tick.entries {
            if sums[entry.subject] == nil { order.append(entry.subject) }
            let values = entry.values.slots
            var sum = sums[entry.subject] ?? Sum()
            for slot in values.indices where !values[slot].isNaN {
                sum.sums[slot] += values[slot]
                sum.counts[slot] += 1
            }
            if let slots = Self.slots(entry.subject) {
                let memory = values[slots.memory]
                sum.memoryMost = sum.memoryMost.isNaN ? memory : max(sum.memoryMost, memory.isNaN ? 0 : memory)
            }
            sums[entry.subject] = sum
        }
        return finished
    }

    /// The minute so far; nil before the first value.
    var pending: MetricTick? {
        minute.map { time in
            MetricTick(
                time: time,
                entries: order.compactMap { subject in
                    sums[subject].map { sum in
                        // 0 / 0 is NaN: nothing was measured.
                        var values = MetricValues(slots: InlineArray { sum.sums[$0] / sum.counts[$0] })
                        if let slots = Self.slots(subject) { values.slots[slots.most] = sum.memoryMost }
                        return MetricTick.Entry(subject: subject, values: values)
                    }
                })
        }
    }

    private static func slots(_ subject: MetricSubject) -> (memory: Int, most: Int)? {
        switch subject.kind {
        case .node: node
        case .task: task
        case .route, .port: nil
        }
    }
    private static let task = (memory: Metric.taskMemory.slot, most: Metric.taskMemoryMost.slot)
    private static let node = (memory: Metric.nodeMemory.slot, most: Metric.nodeMemoryMost.slot)
}
