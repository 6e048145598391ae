// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
internal import ModelWeights
internal import Orchestrator
internal import Raft
internal import Store
internal import VolumeData

/// What happened, and what it happened to.
struct Events: Sendable {
    private struct Page: Hashable, Sendable {
        var position: EventPosition
        var limit: Int
    }

    private let backend: NodeBackend
    private let volumes: ClusterVolumes
    let jobs: JobReports
    // After a change, all open streams make the same reads at the same time.
    private let pages: SharedAnswers<StateQuestion<Page>, EventBatch> = SharedAnswers(countMax: 16)
    private let objects: SharedAnswers<StateQuestion<EventView>, EventView.Object?> = SharedAnswers(countMax: 256)

    init(_ backend: NodeBackend, volumes: ClusterVolumes, jobs: JobReports) {
        self.backend = backend
        self.volumes = volumes
        self.jobs = jobs
    }

    /// The next events in order, without their objects. A position above the applied index gives an empty page.
    /// - Throws: `compacted` when events after `position` are no longer kept.
    func events(after position: EventPosition, limit: Int) async throws -> EventBatch {
        // What a stream asks every second while nothing happens.
        if position.sub == nil, position.index == backend.appliedIndex {
            return EventBatch(events: [], end: position, hasMore: false)
        }
        let question = try await StateQuestion(Page(position: position, limit: limit), backend)
        return try await pages.answer(to: question) { [self] in
            try await readEvents(after: position, limit: limit)
        }
    }

    private func readEvents(after position: EventPosition, limit: Int) async throws -> EventBatch {
        let (found, announced): (EventPage, [EventView]) = try await backend.state.read { view in
            (
                try view.events(after: position.index, sub: position.sub, limit: limit),
                try Announcement.events(after: position, in: view)
            )
        }
        switch found {
        case .compacted(let oldest, let applied):
            var problem = Problem(
                .compacted,
                "events after \(position) are no longer available: the oldest index is \(oldest) and the "
                    + "current index is \(applied)",
                hint: "list the objects again, then follow events from index \(applied)")
            problem.oldestIndex = oldest
            problem.currentIndex = applied
            throw problem
        case .events(let events, let through):
            let jobs = events.filter { $0.kind == .job }
            var steps: [StateEvent: JobState] = [:]
            if !jobs.isEmpty { steps = try await backend.state.read { try $0.jobSteps(of: jobs) } }
            var views: [EventView] = events.map { event in
                EventView(
                    index: event.index, sub: event.sub, kind: event.kind.rawValue,
                    namespace: event.namespace.nilIfEmpty, name: event.name,
                    change: EventView.Change(rawValue: event.change.rawValue) ?? .updated, version: event.version,
                    type: steps[event].map { Self.word(for: $0) })
            }
            if !announced.isEmpty {
                views += announced.filter { $0.index <= through }
                views.sort { ($0.index, $0.sub) < ($1.index, $1.sub) }
            }
            let applied = backend.appliedIndex
            return EventBatch(
                events: views, end: through < position.index ? position : EventPosition(index: through),
                hasMore: through < applied)
        }
    }

    /// - Parameter step: what the job came to.
    private static func word(for step: JobState) -> String {
        step == .running ? "job.started" : "job.\(step.rawValue)"
    }

    /// What the event is about, if its version is still the event's.
    func object(of event: EventView) async throws -> EventView.Object? {
        let question = try await StateQuestion(event, backend)
        return try await objects.answer(to: question) { [self] in try await readObject(of: event) }
    }

    /// Like `object(of:)`, but for one reader, against whose share it counts.
    func readObject(of event: EventView) async throws -> EventView.Object? {
        guard event.change != .deleted, let kind = StateEvent.Kind(rawValue: event.kind) else { return nil }
        let stored = StateEvent(
            index: event.index, sub: event.sub, kind: kind, namespace: event.namespace ?? "", name: event.name,
            change: .updated, version: event.version)
        guard try await backend.state.read({ try $0.version(of: stored) }) == event.version else { return nil }
        let key = ObjectKey(namespace: event.namespace ?? "default", name: event.name)
        let object: EventView.Object
        do {
            switch kind {
            case .app: object = .app(try await Apps(backend).app(key))
            case .service:
                let parts = event.name.split(separator: "/", maxSplits: 1).map(String.init)
                guard parts.count == 2 else { return nil }
                object = .service(
                    try await Tasks(backend).service(key.sibling(parts[1]), app: parts[0])
                )
            case .task: object = .task(try await Tasks(backend).task(event.name))
            case .node: object = .node(try await Nodes(backend).node(event.name))
            case .volume:
                guard let view = try await volumes.volumeView(key, measured: false, asking: false) else { return nil }
                object = .volume(view)
            case .config: object = .config(try await Configs(backend).config(key))
            case .cluster: object = .cluster(try await ClusterInfo(backend).cluster())
            case .job:
                if let model = InstallationJob.model(of: key.name) {
                    let model = key.sibling(model)
                    guard let view = try await InstalledModels(backend).storedWeights(model) else { return nil }
                    object = .job(Installations.job(view, index: event.version))
                } else {
                    object = .job(try await jobs.job(key))
                }
            case .cron: object = .cron(try await Crons(backend).cron(key))
            }
        } catch  where error.hasCode(.notFound) {
            return nil
        }
        // What was read may be newer than the version asked about.
        return try await backend.state.read({ try $0.version(of: stored) }) == event.version ? object : nil
    }
}

struct EventBatch: Sendable {
    /// All events after the position asked for, up to and including `end`.
    var events: [EventView]
    /// Where to go on: up to here nothing is missing.
    var end: EventPosition
    /// More is there already.
    var hasMore: Bool
}
