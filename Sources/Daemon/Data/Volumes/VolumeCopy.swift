// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Replication
internal import Store
internal import Synchronization

/// The work of the node that volumes move to: a copy of all files, later one of what changed since.
package final class VolumeCopy: Sendable {
    package enum State: Hashable, Sendable {
        case copying
        case copied
        case finishing
        /// All is there, on the disk, and in place.
        case finished
        case failed(Reason)
    }

    private struct Work {
        var state = State.copying
        var bytes: Int64 = 0
        /// Where the files of each go until all of them are there.
        var staged: [ObjectKey: String] = [:]
        var task: Task<Void, Never>?
    }

    private let keys: [ObjectKey]
    private let source: NodeRow
    private let stream: VolumeStream
    private let volumes: any VolumeDriver
    private let work = Mutex(Work())

    /// Begins at once.
    /// - Parameter size: of all of them; nil when that is not known.
    init(
        of keys: [ObjectKey], size: Int64?, from source: NodeRow, _ stream: VolumeStream, _ volumes: any VolumeDriver
    ) {
        (self.keys, self.source, self.stream, self.volumes) = (keys, source, stream, volumes)
        start(.copied) { [self] in
            for key in keys {
                try await checkPlace(of: key)
                let directory = try await volumes.stage(key)
                if key == keys.first { try await Self.checkRoom(for: size, in: directory) }
                work.withLock { $0.staged[key] = directory }
                try await copy(key, .copy, into: directory)
            }
        }
    }

    /// What is mounted there cannot give its place to the copy: that is said before hours of copying.
    private func checkPlace(of key: ObjectKey) async throws {
        let path = try await volumes.ensure(key).path
        guard VolumeFacts.isMount(path) else { return }
        throw Problem(
            .conflict, "a file system is mounted at `\(path)` on the destination node",
            hint: "unmount it and move the volume again, or choose another node")
    }

    /// Before the apps of this node find its disk full.
    private static func checkRoom(for size: Int64?, in directory: String) async throws {
        guard let size, let room = try await VolumeFile.room(in: directory), room.freeBytes < size else { return }
        throw Problem(
            .noSpace,
            "the destination node has only \(room.freeBytes >> 20) MiB free, and the files need "
                + "\(size >> 20) MiB",
            hint: "free disk space on that node, or choose another node")
    }

    package var state: State { work.withLock { $0.state } }
    package var bytes: Int64 { work.withLock { $0.bytes } }

    /// When nobody uses the volumes any more. Does nothing before the first copy is there, or a second time.
    package func finish() {
        let isDue = work.withLock { work in
            guard work.state == .copied else { return false }
            work.state = .finishing
            return true
        }
        guard isDue else { return }
        start(.finished) { [self] in
            for key in keys {
                let directory = work.withLock { $0.staged[key] } ?? ""
                try await copy(key, .changes, into: directory)
            }
            for key in keys { try await volumes.replaceByStaged(key) }
        }
    }

    /// Returns when nothing is written any more.
    package func end() async {
        let task = work.withLock { $0.task }
        task?.cancel()
        await task?.value
    }

    private func copy(_ key: ObjectKey, _ purpose: FilePurpose, into directory: String) async throws {
        try await stream.copy(key, purpose, from: source, into: directory) { [self] count in
            work.withLock { $0.bytes += Int64(count) }
        }
    }

    private func start(_ next: State, _ body: @escaping @Sendable () async throws -> Void) {
        let task = Task { [self] in
            let state: State
            do {
                try await body()
                state = next
            } catch { state = .failed(Self.fault(error)) }
            work.withLock { $0.state = state }
        }
        work.withLock { $0.task = task }
    }

    package static func fault(_ error: any Error) -> Reason {
        if let unread = error as? VolumeStream.Unread { return fault(unread.problem) }
        if let problem = error as? Problem { return Reason(.volumeFailed, problem.detail, advice: problem.advice) }
        if let error = error as? PeerError {
            return Reason(.volumeFailed, "the request to the other node failed: \(error.message)")
        }
        if error is CancellationError { return Reason(.stopped, "the copy was cancelled") }
        return reason(for: error)
    }
}
