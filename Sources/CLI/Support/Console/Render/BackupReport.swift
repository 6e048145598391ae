// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import BackupFormat
internal import FoundationEssentials
package import Model

/// What a file of a backup is, for people and programs.
package struct BackupReport: Encodable {
    package var file: String
    package var bytes: UInt64
    package var index: UInt64
    package var clusterId: String
    package var node: String
    package var createdAt: Timestamp
    package var version: String

    package init(_ found: BackupCheck.Contents, file: String) {
        self.file = file
        (bytes, index) = (found.bytes, found.index)
        (clusterId, node) = (found.head.clusterId, found.head.node)
        (createdAt, version) = (found.head.createdAt, found.head.version)
    }

    package func show(_ output: Output) throws {
        try output.show(encoding: self, names: [file]) { style in
            var block = Block()
            block.add("file", "\(file), \(Format.bytes(Int64(clamping: bytes))), intact")
            block.add("cluster", clusterId)
            block.add("entry", index)
            block.add("created", "\(createdAt) by node `\(node)`, version \(version)")
            return block.rendered(style)
        }
    }
}
