// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ClusterAdmin
internal import HTTPAPI
internal import Store

/// A backup that is recorded in the audit log once all of it is sent. The compliance report looks for that entry.
struct AuditedBackup: BodySource {
    let stream: BackupStream
    let act: Act
    let backend: NodeBackend

    var contentType: String { stream.contentType }
    var isEndless: Bool { false }
    var resumes: Bool { stream.resumes }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        try await stream.produce(to: writer, limits: limits)
        await backend.recordDurably(act)
    }
}
