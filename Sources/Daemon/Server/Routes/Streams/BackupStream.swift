// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BackupFormat
internal import ClusterAdmin
internal import HTTPAPI
internal import NIOCore
internal import OfflineTools

/// A backup as the body of an answer. In memory is one piece of it.
extension BackupStream: BodySource {
    var contentType: String { "application/octet-stream" }
    var isEndless: Bool { false }
    /// A client that takes nothing must not keep a snapshot for ever.
    var resumes: Bool { true }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        try await BackupFile.produce(reader, worker, node: node) { try await writer.write(ByteBuffer(bytes: $0)) }
    }
}
