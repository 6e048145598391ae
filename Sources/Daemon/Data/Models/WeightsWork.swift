// SPDX-License-Identifier: Apache-2.0
internal import Store
internal import Synchronization
internal import VolumeData

/// Something this node does with a volume until it is over or somebody ends it.
final class WeightsWork: Sendable {
    private struct State {
        var outcome: Result<Void, any Error>?
        var task: Task<Void, Never>?
    }

    /// What the state said of the volume when it began.
    let row: WeightsVolumeRow
    private let state = Mutex(State())

    /// Begins at once.
    init(for row: WeightsVolumeRow, _ body: @escaping @Sendable () async throws -> Void) {
        self.row = row
        let task = Task { [self] in
            let outcome: Result<Void, any Error> = await Result.catching(body)
            state.withLock { $0.outcome = outcome }
        }
        state.withLock { $0.task = task }
    }

    /// Nil while it goes on.
    var outcome: Result<Void, any Error>? { state.withLock { $0.outcome } }

    /// Returns when nothing is read or written any more.
    func end() async {
        let task = state.withLock { $0.task }
        task?.cancel()
        await task?.value
    }
}
