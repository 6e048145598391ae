// SPDX-License-Identifier: Apache-2.0
internal import Daemon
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

/// Checks a backup while it arrives.
struct ArrivingBackup {
    private var check = BackupCheck()

    mutating func take(_ bytes: [UInt8]) { check.take(bytes) }

    /// - Parameter file: where it was written to.
    /// - Throws: `CLIError` when not all of it came, or not as it was sent.
    func finish(file: String) throws -> BackupReport {
        try Offline.run { BackupReport(try check.finish("what arrived"), file: file) }
    }
}
