// SPDX-License-Identifier: Apache-2.0
public import Crypto
internal import FoundationEssentials
public import Model

/// What a backup says of itself.
public struct BackupHead: Codable, Hashable, Sendable {
    public static let format = 1

    public var format: Int
    /// Of the program that wrote it.
    public var version: String
    public var clusterId: String
    /// Name of the node that wrote it.
    public var node: String
    public var createdAt: Timestamp
    /// Of the state that follows, as it stands beside a snapshot.
    public var manifest: String

    public init(clusterId: String, node: String, createdAt: Timestamp, manifest: String) {
        format = Self.format
        version = BuildInfo.version
        self.clusterId = clusterId
        self.node = node
        self.createdAt = createdAt
        self.manifest = manifest
    }
}

/// The whole of a cluster in one file: a line that says what it is, a line of JSON, the state as a snapshot has it, and the
/// SHA-256 of all of that as the last 65 bytes, which it is in every format to come.
public enum BackupFile {
    public static let mark = "hivemind-backup\n"
    /// Twice the limit of a snapshot's manifest, which the head contains in escaped form.
    static let headBytesMax = 512 << 10
    /// Hexadecimal and a line end.
    public static let sumBytes = 65

    public static func sum(_ hash: SHA256) -> [UInt8] {
        Array(Hexadecimal.text(Array(hash.finalize())).utf8) + [UInt8(ascii: "\n")]
    }
}

/// Reads a backup as it comes, in pieces of any size, and says in the end whether it is whole. Keeps no more of it than its
/// head.
public struct BackupCheck {
    private var hash = SHA256()
    /// The newest bytes, which may be the sum.
    private var tail: [UInt8] = []
    private var start: [UInt8] = []
    private var total: UInt64 = 0

    public init() {}

    public mutating func take(_ bytes: some Collection<UInt8>) {
        total += UInt64(bytes.count)
        let limit = BackupFile.mark.utf8.count + BackupFile.headBytesMax
        if start.count < limit { start += bytes.prefix(limit - start.count) }
        tail += bytes
        guard tail.count > BackupFile.sumBytes else { return }
        let settled = tail.count - BackupFile.sumBytes
        hash.update(data: tail[..<settled])
        tail.removeFirst(settled)
    }

    /// What a whole backup is.
    public struct Contents: Hashable, Sendable {
        public var head: BackupHead
        /// Of the file.
        public var bytes: UInt64
        /// Last entry in its state.
        public var index: UInt64
        /// Where in the file the state begins.
        public var stateOffset: UInt64
    }

    /// - Parameter name: of the file, for errors.
    /// - Parameter acceptsAnySchema: for a caller that only stores the backup. Only a restore reads the state.
    /// - Throws: `Problem` `conflict` naming what is wrong with it.
    public func finish(_ name: String, acceptsAnySchema: Bool = false) throws -> Contents {
        let mark = Array(BackupFile.mark.utf8)
        guard start.prefix(mark.count) == mark[...] else {
            if total < UInt64(mark.count), start == Array(mark.prefix(start.count)) { throw Self.cut(name, total, nil) }
            throw Problem(
                .conflict, "\(name) is not a cluster backup",
                hint: "specify a file created by `hivemind cluster backup export`")
        }
        let rest = start[mark.count...]
        guard let end = rest.firstIndex(of: UInt8(ascii: "\n")) else {
            guard total < UInt64(mark.count + BackupFile.headBytesMax) else { throw Self.damaged(name) }
            throw Self.cut(name, total, nil)
        }
        let offset = UInt64(end + 1)
        let head = Data(rest[..<end])
        guard tail == BackupFile.sum(hash) else {
            // What it says of its length is not to be relied on, but a help to whoever copied it.
            if let manifest = Self.manifest(head) {
                let (wanted, isAbsurd) = manifest.bytes.addingReportingOverflow(offset + UInt64(BackupFile.sumBytes))
                if !isAbsurd, total < wanted { throw Self.cut(name, total, wanted) }
            }
            throw Self.damaged(name)
        }
        // Only the format is sure to be there in one that is newer.
        struct Format: Codable { var format: Int, version: String? }
        guard let format = try? JSON.decode(Format.self, from: head) else { throw Self.damaged(name) }
        guard format.format == BackupHead.format else {
            throw Problem(
                .conflict,
                "\(name) has format \(format.format), but this version (\(BuildInfo.version)) reads format "
                    + "\(BackupHead.format)",
                hint: "install the version that wrote it\(format.version.map { ": \($0)" } ?? "")")
        }
        guard let decoded = try? JSON.decode(BackupHead.self, from: head) else { throw Self.damaged(name) }
        guard let manifest = Self.manifest(head) else {
            throw Problem(
                .conflict, "this version cannot read the snapshot manifest in \(name)",
                hint: "install the version that wrote it: \(decoded.version)")
        }
        guard acceptsAnySchema || manifest.schemaVersion <= FeatureLevel.newest.rawValue else {
            throw Problem(
                .conflict,
                "the state in \(name) has schema \(manifest.schemaVersion), but this version reads schemas "
                    + "up to \(FeatureLevel.newest.rawValue)",
                hint: "install the version that wrote it: \(decoded.version)")
        }
        let (size, overflows) = manifest.bytes.addingReportingOverflow(offset + UInt64(BackupFile.sumBytes))
        guard !overflows, total == size else { throw Self.damaged(name) }
        return Contents(head: decoded, bytes: total, index: manifest.index, stateOffset: offset)
    }

    /// The fields of the snapshot's manifest that this check needs. A restore validates the rest.
    private struct Manifest: Codable {
        var index: UInt64
        var schemaVersion: Int
        var bytes: UInt64
    }

    private static func manifest(_ head: Data) -> Manifest? {
        guard let text = try? JSON.decode(BackupHead.self, from: head).manifest else { return nil }
        return try? JSON.decodeExact(Manifest.self, from: Data(text.utf8.prefix { $0 != UInt8(ascii: "\n") }))
    }

    private static func cut(_ name: String, _ bytes: UInt64, _ wanted: UInt64?) -> Problem {
        Problem(
            .conflict, "\(name) is truncated after \(bytes) bytes" + (wanted.map { " of \($0)" } ?? ""),
            hint: "copy the file again from its source, or use an older backup")
    }

    private static func damaged(_ name: String) -> Problem {
        Problem(
            .conflict, "\(name) is damaged: its content has changed since it was written",
            hint: "copy the file again from its source, or use an older backup")
    }
}
