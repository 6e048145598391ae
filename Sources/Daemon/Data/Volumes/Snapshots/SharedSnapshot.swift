// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Lets backups that run side by side take their snapshots at one instant, after the `--before` commands of all.
///
/// Each backup calls `leave` when it ends, whether or not it has called `source`. All are cancelled together.
actor SharedSnapshot {
    private typealias Sources = [ObjectKey: Result<VolumeSource, any Error>]

    nonisolated let snapshots: VolumeSnapshots
    private var awaited: Set<ObjectKey>
    private var requests: [VolumeSnapshots.Request] = []
    private var work: Task<Sources, Never>?

    init(of volumes: [ObjectKey], _ snapshots: VolumeSnapshots) {
        self.snapshots = snapshots
        awaited = Set(volumes)
    }

    /// Waits until the other backups are ready too, or have failed.
    func source(for request: VolumeSnapshots.Request) async throws -> VolumeSource {
        awaited.remove(request.key)
        requests.append(request)
        while !awaited.isEmpty { try await Task.sleep(for: .milliseconds(20)) }
        let work: Task<Sources, Never> = self.work ?? Task { [snapshots, requests] in await snapshots.take(requests) }
        self.work = work
        let sources: Sources = await withTaskCancellationHandler {
            await work.value
        } onCancel: {
            work.cancel()
        }
        guard let source = sources[request.key] else { throw Problem(.internal, "no snapshot of `\(request.key)`") }
        return try source.get()
    }

    /// Deletes the volume's snapshot. It can be repeated.
    func leave(_ key: ObjectKey) async {
        awaited.remove(key)
        requests.removeAll { $0.key == key }
        if case .success(let source)? = await work?.value[key] { await snapshots.discard(source) }
    }
}
