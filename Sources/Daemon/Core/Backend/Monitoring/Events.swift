// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
internal import Orchestrator
internal import Raft
internal import Store

/// What happened, and what it happened to.
extension NodeBackend {
    /// The next events in order, without their objects. A position above the applied index gives an empty page.
    /// - Throws: `compacted` when events after `position` are no longer kept.
    package func events(after position: EventPosition, limit: Int) async throws -> EventBatch {
        // What a stream asks every second while nothing happens.
        if position.sub == nil, position.index == core.proposals.appliedIndex {
            return EventBatch(events: [], end: position, hasMore: false)
        }
        let question = SharedReads.At(
            index: try await stateIndex(), question: SharedReads.Events(position: position, limit: limit))
        return try await sharedReads.events.answer(to: question) { [self] in
            try await readEvents(after: position, limit: limit)
        }
    }

    private func readEvents(after position: EventPosition, limit: Int) async throws -> EventBatch {
        let (found, announced): (EventPage, [EventView]) = try await state.read { view in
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
            if !jobs.isEmpty { steps = try await state.read { try $0.jobSteps(of: jobs) } }
            var views: [EventView] = events.map { event in
                EventView(
                    index: event.index, sub: event.sub, kind: event.kind.rawValue,
                    namespace: event.namespace.isEmpty ? nil : event.namespace, name: event.name,
                    change: EventView.Change(rawValue: event.change.rawValue) ?? .updated, version: event.version,
                    type: steps[event].map { Self.word(for: $0) })
            }
            if !announced.isEmpty {
                views += announced.filter { $0.index <= through }
                views.sort { ($0.index, $0.sub) < ($1.index, $1.sub) }
            }
            let applied = core.proposals.appliedIndex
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
    package func object(of event: EventView) async throws -> EventView.Object? {
        let question = SharedReads.At(index: try await stateIndex(), question: event)
        return try await sharedReads.objects.answer(to: question) { [self] in try await readObject(of: event) }
    }

    /// Like `object(of:)`, but for one reader, against whose share it counts.
    package func readObject(of event: EventView) async throws -> EventView.Object? {
        guard event.change != .deleted, let kind = StateEvent.Kind(rawValue: event.kind) else { return nil }
        let stored = StateEvent(
            index: event.index, sub: event.sub, kind: kind, namespace: event.namespace ?? "", name: event.name,
            change: .updated, version: event.version)
        guard try await state.read({ try $0.version(of: stored) }) == event.version else { return nil }
        let key = ObjectKey(namespace: event.namespace ?? "default", name: event.name)
        let object: EventView.Object
        do {
            switch kind {
            case .app: object = .app(try await app(key))
            case .service:
                let parts = event.name.split(separator: "/", maxSplits: 1).map(String.init)
                guard parts.count == 2 else { return nil }
                object = .service(
                    try await service(ObjectKey(namespace: key.namespace, name: parts[1]), app: parts[0]))
            case .task: object = .task(try await task(event.name))
            case .node: object = .node(try await node(event.name))
            case .volume:
                guard let view = try await volumeView(key, measured: false, asking: false) else { return nil }
                object = .volume(view)
            case .config: object = .config(try await config(key))
            case .cluster: object = .cluster(try await cluster())
            case .job:
                if let model = InstallationJob.model(of: key.name) {
                    let model = ObjectKey(namespace: key.namespace, name: model)
                    guard let view = try await storedWeights(model) else { return nil }
                    object = .job(Installations.job(view, index: event.version))
                } else {
                    object = .job(try await job(key))
                }
            case .cron: object = .cron(try await cron(key))
            }
        } catch let problem as Problem where problem.code == .notFound {
            return nil
        }
        // What was read may be newer than the version asked about.
        return try await state.read({ try $0.version(of: stored) }) == event.version ? object : nil
    }

    /// Waits until this node has applied more than `index`, at most as long as `limit`.
    package func waitForIndex(beyond index: UInt64, limit: Duration) async throws {
        let end = Clock.monotonic() + max(0, Int64(limit / .milliseconds(1)))
        try await core.proposals.watch(for: index + 1, deadline: end)
    }

    package func isReady() async -> Bool {
        guard core.status.isCaughtUp, core.status.isAdopted else { return false }
        // Until a new node has registered itself, it rejects `cluster init` and whatever needs a feature level.
        return (try? await state.read { try $0.nodes().isEmpty }) == false
    }

    /// For the `Hivemind-Index` header.
    package func appliedIndex() async -> UInt64 { core.status.appliedIndex }
}
