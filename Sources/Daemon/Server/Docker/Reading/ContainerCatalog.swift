// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
internal import Logging
internal import Model
internal import Store

/// The containers of the cluster, derived from this node's state. It keeps the result until the state changes, and publishes
/// the differences as events.
package actor ContainerCatalog {
    package nonisolated let backend: NodeBackend
    package nonisolated let events: EventLog = EventLog()
    package nonisolated let images: ImageConfigs
    private let returning: ReturningContainers
    private var latest: ContainerSnapshot?
    private var apps: AppContainers = AppContainers()
    private var readTime: Duration = .zero
    private var reading: Task<Void, any Error>?

    package init(backend: NodeBackend) {
        self.backend = backend
        images = ImageConfigs(backend: backend)
        returning = ReturningContainers(backend: backend)
    }

    /// Includes every change that this node had applied at the time of the call.
    package func snapshot() async throws -> ContainerSnapshot {
        let index: UInt64 = backend.appliedIndex
        while true {
            if let latest, latest.index >= index { return latest }
            // All callers wait for this read, so it does not count against the share of the first.
            let work: Task<Void, any Error> =
                reading ?? StateMachine.$readerShare.withValue(nil) { Task { try await read() } }
            reading = work
            try await work.value
        }
    }

    /// The container that the request's path names, or `name`.
    package nonisolated func find(_ request: DockerRequest, name: String? = nil) async throws -> DockerContainer {
        try await snapshot().find(name ?? request.name, for: request)
    }

    /// Waits until the condition holds. The container is nil once it was removed.
    package nonisolated func wait(for id: String, until holds: (DockerContainer?) -> Bool) async throws {
        while case let current = try await snapshot(), !holds(current[id]) {
            try await waitForChange(of: current, limit: .seconds(1))
        }
    }

    /// Follows the state until the task is cancelled, so that events appear without requests.
    package nonisolated func follow() async {
        while !Task.isCancelled {
            do {
                try await waitForChange(of: try await snapshot(), limit: .seconds(30))
            } catch {
                guard !Task.isCancelled else { return }
                backend.log.warning("cannot read the containers for Docker events", metadata: ["error": "\(error)"])
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }

    /// The pause limits the reading to about a fifth of one CPU in a large and busy cluster.
    private func waitForChange(of current: ContainerSnapshot, limit: Duration) async throws {
        try await Task.sleep(for: min(readTime * 4, .seconds(1)))
        try await backend.waitForIndex(beyond: current.index, limit: limit)
    }

    private func read() async throws {
        defer { reading = nil }
        let start: ContinuousClock.Instant = .now
        let index: UInt64 = backend.appliedIndex
        let previous: UInt64 = latest?.index ?? index
        let (applied, updated, volumes, exits): (UInt64, AppContainers, [DockerVolume], [ContainerExit]) =
            try await backend.state.read { [apps] view in
                let exits: [ContainerExit] = try view.list(ContainerExit.records, after: previous).map(\.value)
                return (
                    try view.meta().appliedIndex, try apps.updated(from: view), try DockerVolume.all(in: view), exits
                )
            }
        let next: ContainerSnapshot = ContainerSnapshot(
            index: max(index, applied), containers: await returning.confirmed(updated.all, after: latest),
            volumes: volumes, exitCodes: updated.exitCodes, exits: exits)
        if let latest { events.publish(DockerEvent.between(latest, next)) }
        (latest, apps, readTime) = (next, updated, .now - start)
    }
}
