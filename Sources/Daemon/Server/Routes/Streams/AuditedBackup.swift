// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BackupFormat
internal import ClusterAdmin
internal import HTTPAPI
internal import NIOCore
internal import OfflineTools
internal import Store

/// A backup that is recorded in the audit log once all of it is sent. The compliance report looks for that entry.
/// In memory is one piece of it.
struct AuditedBackup: BodySource {
    let stream: BackupStream
    let act: Act
    let backend: NodeBackend

    var contentType: String { "application/octet-stream" }
    var isEndless: Bool { false }
    /// A client that takes nothing must not keep a snapshot for ever.
    var resumes: Bool { true }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        try await BackupFile.produce(stream.reader, stream.worker, node: stream.node) {
            try await writer.write(ByteBuffer(bytes: $0))
        }
        await backend.recordDurably(act)
    }
}
