// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import Model
internal import Sessions
internal import Synchronization

/// What comes piece by piece, as a session that only reads.
final class PieceSession: ReadOnlySession {
    private let next: @Sendable () async throws -> [UInt8]?
    private let stop: @Sendable () async -> Void
    private let isOver = Atomic(false)

    /// - Parameter next: nil at the end.
    init(_ next: @escaping @Sendable () async throws -> [UInt8]?, stop: @escaping @Sendable () async -> Void = {}) {
        self.next = next
        self.stop = stop
    }

    func read() async throws -> SessionOutput? {
        if isOver.load(ordering: .relaxed) { return nil }
        if let bytes = try await next() { return .output(bytes) }
        isOver.store(true, ordering: .relaxed)
        return .ended(code: 0)
    }

    func close() async { await stop() }
}

/// Measures a backup while somebody reads it, and lets nobody see its end when it is not what was written.
final class BackupReading: ReadOnlySession {
    private struct Measure {
        var hash = SHA256()
        var bytes: Int64 = 0
        var digest: String?
    }

    private let session: any ContainerSession
    private let file: VolumeBackupFile
    private let measure = Mutex(Measure())

    init(_ session: any ContainerSession, of file: VolumeBackupFile) { (self.session, self.file) = (session, file) }

    var bytes: Int64 { measure.withLock { $0.bytes } }
    /// Nil before the end.
    var digest: String? { measure.withLock { $0.digest } }

    func read() async throws -> SessionOutput? {
        let output = try await session.read()
        switch output {
        case .output(let bytes):
            measure.withLock { measure in
                measure.hash.update(data: bytes)
                measure.bytes += Int64(bytes.count)
            }
        case .ended(code: 0):
            let digest = measure.withLock { measure in
                let digest = Hexadecimal.text(measure.hash.finalize())
                measure.digest = digest
                return digest
            }
            guard file.sha256 ?? digest == digest else {
                throw Problem(
                    .conflict, "backup `\(file.path)` is corrupt: it has changed since it was created",
                    hint: "use another backup")
            }
        case .errorOutput, .ended, nil: break
        }
        return output
    }

    func close() async { await session.close() }
}
