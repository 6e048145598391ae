// SPDX-License-Identifier: Apache-2.0
internal import BackupFormat
internal import FoundationEssentials
internal import Model

/// What a file of a backup is, for people and programs.
struct BackupReport: Encodable {
    var file: String
    var bytes: UInt64
    var index: UInt64
    var clusterId: String
    var node: String
    var createdAt: Timestamp
    var version: String

    init(_ found: BackupCheck.Contents, file: String) {
        self.file = file
        (bytes, index) = (found.bytes, found.index)
        (clusterId, node) = (found.head.clusterId, found.head.node)
        (createdAt, version) = (found.head.createdAt, found.head.version)
    }

    func show(_ output: Output) throws {
        try output.show(json: Array(try JSON.encode(self)), names: [file]) { style in
            var block = Block()
            block.add("file", "\(file), \(Format.bytes(Int64(clamping: bytes))), intact")
            block.add("cluster", clusterId)
            block.add("entry", index)
            block.add("made", "\(createdAt) by node `\(node)`, version \(version)")
            return block.rendered(style)
        }
    }
}
