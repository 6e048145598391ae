// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Synchronization

/// A session with an app that runs once and is to leave nothing behind: whoever began it takes it away, and when that client is
/// gone before the program has ended, the node does.
package final class SingleRunSession: WrappingSession {
    package let base: any ContainerSession
    private let remove: @Sendable () async -> Void
    private let isOver = Atomic(false)

    package init(_ session: any ContainerSession, remove: @escaping @Sendable () async -> Void) {
        (self.base, self.remove) = (session, remove)
    }

    package func read() async throws -> SessionOutput? {
        let output = try await base.read()
        if case .ended = output { isOver.store(true, ordering: .relaxed) }
        return output
    }

    package func close() async {
        await base.close()
        if !isOver.load(ordering: .relaxed) { await remove() }
    }
}
