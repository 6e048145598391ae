// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Synchronization

/// Takes the files that are to become a volume's data. They do once all of them are there; until then, and when anything
/// goes wrong, the volume has what it had.
package final class VolumeReplacement: ContainerSession {
    private let files: any ContainerSession
    private let commit: @Sendable () async throws -> Void
    private let discard: @Sendable () async -> Void
    private let isCommitted = Atomic(false)

    package init(
        _ files: any ContainerSession, commit: @escaping @Sendable () async throws -> Void,
        discard: @escaping @Sendable () async -> Void
    ) {
        (self.files, self.commit, self.discard) = (files, commit, discard)
    }

    package func read() async throws -> SessionOutput? {
        let output = try await files.read()
        if output == .ended(code: 0) {
            try await commit()
            isCommitted.store(true, ordering: .relaxed)
        }
        return output
    }

    package func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int {
        try await files.write(bytes, within: limit)
    }

    package func endInput() async throws { try await files.endInput() }
    package func resize(_ size: TerminalSize) async throws {}
    package func signal(_ signal: String) async throws {}

    package func close() async {
        await files.close()
        if !isCommitted.load(ordering: .relaxed) { await discard() }
    }
}
