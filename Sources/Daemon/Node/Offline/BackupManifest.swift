// SPDX-License-Identifier: Apache-2.0
package import BackupFormat
internal import FoundationEssentials
internal import Model
package import Store

extension BackupFile {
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
