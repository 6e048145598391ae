// SPDX-License-Identifier: Apache-2.0
package import BackupFormat
internal import Crypto
internal import FoundationEssentials
internal import Model
package import Replication
package import Store

extension BackupFile {
    /// Passes a whole backup to `take`, piece by piece.
    package static func produce(
        _ reader: SnapshotReader, _ worker: SnapshotWorker, node: String, _ take: ([UInt8]) async throws -> Void
    ) async throws {
        var hash = SHA256()
        let head = try head(of: reader.manifest, node: node)
        hash.update(data: head)
        try await take(head)
        var offset: UInt64 = 0
        while offset < reader.manifest.bytes {
            let position = offset
            guard let chunk = try await worker.run({ try reader.chunk(at: position) }) else { break }
            hash.update(data: chunk.bytes)
            try await take(chunk.bytes)
            offset += UInt64(chunk.bytes.count)
        }
        try await take(sum(hash))
    }

    package static func head(of manifest: SnapshotManifest, node: String) throws -> [UInt8] {
        let head = BackupHead(
            clusterId: manifest.clusterID, node: node,
            createdAt: manifest.createdAt, manifest: String(decoding: try manifest.encoded(), as: UTF8.self))
        return Array(mark.utf8) + Array(try JSON.encode(head)) + [UInt8(ascii: "\n")]
    }
}

extension BackupHead {
    func snapshotManifest() throws -> SnapshotManifest { try SnapshotManifest(decoding: Array(manifest.utf8)) }
}
