// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import Model
internal import NIOCore
internal import NodeMetrics
internal import Store
internal import Telemetry

/// What open pages are told, as frames: read and encoded once for all that may see the same and are at the same place.
struct OverviewNews: Sendable {
    /// Those who are told the same.
    struct Audience: Hashable, Sendable {
        var filter: EventFilter
        /// To the filter's namespace, by their token: what is in no namespace is not theirs to see.
        var isBound: Bool
        var mayAudit = false
    }

    /// Some entries of the log.
    struct Step: Sendable {
        /// Their events, and after them the apps whose tasks or services those are about.
        var frames = ByteBuffer()
        var end: EventPosition
        var hasMore: Bool
        /// What only the log changes, whole, by the name of its frame.
        var lists: [String: ByteBuffer] = [:]
        /// Nil when these entries change nothing about it.
        var hasRunningJobs: Bool?
    }

    /// Beyond so many a page reads them by itself, as a list where that is less.
    private static let appsMax = 8
    /// A step ends with the event that brings it over this.
    private static let stepBytesMax = 128 << 10
    private static let timelineEntries = 14
    /// A node that was not measured within them is left out.
    private static let useSeconds: Int64 = 180

    private struct Question: Hashable, Sendable {
        var audience: Audience
        var position: EventPosition?
        /// Counts the intervals at which it is asked.
        var beat: Int64?
    }

    private struct App: Encodable {
        var namespace: String
        var name: String
        /// Nil when there is none: tasks of jobs have no app.
        var object: AppView?
    }

    let events: Events
    private let history: MetricHistory
    private let node: NodeStatus
    private let steps = SharedAnswers<Question, Step>(countMax: 64)
    private let progresses = SharedAnswers<Question, [ObjectKey: ByteBuffer]>(countMax: 64)
    private let states = SharedAnswers<Question, ByteBuffer>(countMax: 64)
    private let uses = SharedAnswers<Int64, ByteBuffer>(countMax: 4)

    init(events: Events, node: NodeStatus, history: MetricHistory) {
        self.events = events
        self.node = node
        self.history = history
    }

    // MARK: - What the log changes

    /// It may end before what is applied by now: the next one goes on there.
    /// - Throws: `compacted`.
    func step(after position: EventPosition, for audience: Audience, _ backend: NodeBackend) async throws -> Step {
        try await steps.answer(to: Question(audience: audience, position: position, beat: nil)) {
            let page = try await events.events(after: position, limit: EventStream.pageEventsMax)
            return try await step(of: page, isFirst: false, for: audience, backend)
        }
    }

    func step(
        of page: EventBatch, isFirst: Bool, for audience: Audience, _ backend: NodeBackend
    ) async throws -> Step {
        var step = Step(end: page.end, hasMore: page.hasMore)
        var apps: Set<ObjectKey> = []
        var concernsJobs = isFirst
        for (index, found) in page.events.enumerated() where audience.filter.matches(found) {
            var event = found
            if event.change != .deleted { event.object = try await events.object(of: found) }
            let id = page.position(after: index)
            step.frames.writeImmutableBuffer(try EventStream.frame(event: event.kind, id: id, data: event))
            if let key = Self.app(concernedBy: event) { apps.insert(key) }
            // A job that waits for a node runs from its first task on.
            if event.kind == "job" || event.kind == "task" { concernsJobs = true }
            if step.frames.readableBytes >= Self.stepBytesMax, index + 1 < page.events.count {
                step.end = id
                step.hasMore = true
                break
            }
        }
        if apps.count <= Self.appsMax {
            for key in apps.sorted() {
                var app = App(namespace: key.namespace, name: key.name, object: nil)
                do {
                    app.object = try await Apps(backend).app(key)
                } catch  where error.hasCode(.notFound) {
                    app.object = nil
                }
                step.frames.writeImmutableBuffer(try Self.frame("app", app))
            }
        }
        let namespace = audience.filter.namespace
        let alerts = try await backend.state.read {
            try $0.alertViews(all: false, in: namespace, isBound: audience.isBound)
        }
        step.lists["alerts"] = try Self.frame("alerts", alerts)
        var recent = TimelineFilter(namespace: namespace, limit: Self.timelineEntries)
        recent.includesAudit = audience.mayAudit
        let timeline = try await backend.state.read { [recent] in try $0.timelineViews(recent) }
        step.lists["timeline"] = try Self.frame("timeline", timeline)
        if concernsJobs, audience.filter.wantsJobs {
            let running = try await events.jobs.jobs(namespace: namespace, name: nil, state: .running, limit: 1)
            let isInstalling: Bool = try await backend.state.read { view in
                try view.weightsVolumes().contains { !$0.phase.isOver }
            }
            step.hasRunningJobs = !running.items.isEmpty || isInstalling
        }
        return step
    }

    /// Tasks come and go without a new version of their app, whose counts they change.
    private static func app(concernedBy event: EventView) -> ObjectKey? {
        if case .task(let task)? = event.object { return ObjectKey(namespace: task.namespace, name: task.app) }
        guard event.kind == "service", let namespace = event.namespace else { return nil }
        return ObjectKey(namespace: namespace, name: String(event.name.prefix(while: { $0 != "/" })))
    }

    // MARK: - What changes without it

    /// What running jobs say of how far they are.
    /// - Parameter position: of the client, which so never hears that a job runs after it has heard of its end.
    func progress(
        at position: EventPosition, beat: Int64, for audience: Audience
    ) async throws -> [ObjectKey: ByteBuffer] {
        try await progresses.answer(to: Question(audience: audience, position: position, beat: beat)) {
            var frames: [ObjectKey: ByteBuffer] = [:]
            for job in try await events.jobs.progressedJobs(since: [:], namespace: audience.filter.namespace) {
                let event = EventView(progressOf: job, index: position.index)
                frames[ObjectKey(namespace: job.namespace, name: job.id)] = try EventStream.frame(
                    event: event.kind, id: nil, data: event)
            }
            return frames
        }
    }

    /// How the cluster and this node are.
    func state(beat: Int64, for audience: Audience, _ backend: NodeBackend) async throws -> ByteBuffer {
        try await states.answer(to: Question(audience: audience, position: nil, beat: beat)) {
            var frames = ByteBuffer()
            // First: it says why there is no leader.
            let status = try await node.status(visibleIn: audience.isBound ? audience.filter.namespace : nil)
            frames.writeImmutableBuffer(try Self.frame("status", status))
            frames.writeImmutableBuffer(try Self.frame("cluster", try await ClusterInfo(backend).cluster()))
            // Their events are in no namespace.
            if audience.filter.namespace != nil {
                frames.writeImmutableBuffer(try Self.frame("nodes", try await Nodes(backend).nodes().items))
            }
            return frames
        }
    }

    /// The newest measures of each node, by its name.
    func use(beat: Int64) async throws -> ByteBuffer {
        try await uses.answer(to: beat) {
            async let cpu = measured("cpu_percent")
            async let memory = measured("memory_bytes")
            let (percents, bytes) = try await (cpu, memory)
            var nodes: [String: [String: Double]] = [:]
            for (node, value) in percents { nodes[node, default: [:]]["cpu_percent"] = value }
            for (node, value) in bytes { nodes[node, default: [:]]["memory_bytes"] = value }
            return try Self.frame("use", nodes)
        }
    }

    private func measured(_ name: String) async throws -> [String: Double] {
        let now: Int64 = Clock.now().milliseconds / 1000
        let query = MetricQuery(
            expression: try MetricExpression("hivemind_node_\(name)"),
            span: try MetricSpan(from: now - Self.useSeconds, to: now, step: 15, now: now), target: nil, namespace: nil,
            showsNodes: true)
        let view: MetricsRangeView = try await history.metrics(query)
        var values: [String: Double] = [:]
        for series in view.series {
            guard let node = series.labels["node"], let value = series.points.last?.last else { continue }
            if value.isFinite { values[node] = value }
        }
        return values
    }

    private static func frame(_ name: String, _ data: some Encodable) throws -> ByteBuffer {
        try EventStream.frame(event: "overview.\(name)", id: nil, data: data)
    }
}
