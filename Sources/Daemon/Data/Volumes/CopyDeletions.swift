// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Programs
internal import Synchronization

/// Deletes the old copies of moved volumes in the background, so that a large one delays no other namespace's move.
final class CopyDeletions: Sendable {
    private static let pause: Duration = .seconds(10)

    /// Each deletion takes one of the threads that all volumes share. The limit on moves bounds the queue.
    private let slots: FairSlots = FairSlots(of: "deletions", slots: 16, perShare: 1)
    private let tasks: Mutex<[UInt64: Task<Void, Never>]> = Mutex([:])
    private let deleted: Mutex<Set<UInt64>> = Mutex([])

    /// The first call for a move starts its deletion. Once that has succeeded, it does not run again.
    /// - Parameter delete: returns false to be repeated after a pause.
    func isDeleted(_ move: UInt64, in namespace: String, by delete: @escaping @Sendable () async -> Bool) -> Bool {
        if tasks.withLock({ $0[move] == nil }) {
            let task: Task<Void, Never> = Task { await self.run(move, in: namespace, delete) }
            tasks.withLock { $0[move] = task }
        }
        return deleted.withLock { $0.contains(move) }
    }

    /// Returns when the deletions of all other moves have stopped.
    func end(except kept: Set<UInt64>) async {
        let ended: [UInt64: Task<Void, Never>] = tasks.withLock { $0 }.filter { !kept.contains($0.key) }
        for task in ended.values { task.cancel() }
        for (move, task) in ended {
            await task.value
            tasks.withLock { $0[move] = nil }
            deleted.withLock { _ = $0.remove(move) }
        }
    }

    private func run(_ move: UInt64, in namespace: String, _ delete: @Sendable () async -> Bool) async {
        // Both waits fail only when the task is cancelled.
        while !Task.isCancelled {
            guard let slot = try? await slots.take(for: namespace, within: nil) else { return }
            let isDeleted: Bool = await delete()
            slot.release()
            if isDeleted {
                deleted.withLock { _ = $0.insert(move) }
                return
            }
            try? await Task.sleep(for: Self.pause)
        }
    }
}
