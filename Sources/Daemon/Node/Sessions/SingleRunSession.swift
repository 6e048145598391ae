// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Synchronization

/// A session with an app that runs once and is to leave nothing behind: whoever began it takes it away, and when that client is
/// gone before the program has ended, the node does.
package final class SingleRunSession: ContainerSession {
    private let session: any ContainerSession
    private let remove: @Sendable () async -> Void
    private let isOver = Atomic(false)

    package init(_ session: any ContainerSession, remove: @escaping @Sendable () async -> Void) {
        (self.session, self.remove) = (session, remove)
    }

    package func read() async throws -> SessionOutput? {
        let output = try await session.read()
        if case .ended = output { isOver.store(true, ordering: .relaxed) }
        return output
    }

    package func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int {
        try await session.write(bytes, within: limit)
    }

    package func endInput() async throws { try await session.endInput() }
    package func resize(_ size: TerminalSize) async throws { try await session.resize(size) }
    package func signal(_ signal: String) async throws { try await session.signal(signal) }

    package func close() async {
        await session.close()
        if !isOver.load(ordering: .relaxed) { await remove() }
    }
}
