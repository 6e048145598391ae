// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Synchronization

/// Takes the files that are to become a volume's data. They do once all of them are there; until then, and when anything
/// goes wrong, the volume has what it had.
package final class VolumeReplacement: WrappingSession {
    package let base: any ContainerSession
    private let commit: @Sendable () async throws -> Void
    private let discard: @Sendable () async -> Void
    private let isCommitted = Atomic(false)

    package init(
        _ files: any ContainerSession, commit: @escaping @Sendable () async throws -> Void,
        discard: @escaping @Sendable () async -> Void
    ) {
        (self.base, self.commit, self.discard) = (files, commit, discard)
    }

    package func read() async throws -> SessionOutput? {
        let output = try await base.read()
        if output == .ended(code: 0) {
            try await commit()
            isCommitted.store(true, ordering: .relaxed)
        }
        return output
    }

    package func resize(_ size: TerminalSize) async throws {}
    package func signal(_ signal: String) async throws {}

    package func close() async {
        await base.close()
        if !isCommitted.load(ordering: .relaxed) { await discard() }
    }
}
