// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import VolumeData

/// A path of a node that apps write to, and whether the cluster's backups include it.
struct HostPath: Hashable, Sendable {
    var path: String
    /// Not empty.
    var apps: [ObjectKey]
    /// Nil if no node is known to have it.
    var node: String?
    /// Nil if that node has not answered.
    var facts: HostPathFacts?
    /// Why it gets no backups; nil for a directory of a Compose project that gets them.
    var leftOut: Reason?
    /// An admin has chosen to leave it out.
    var isExcluded: Bool = false

    var key: ObjectKey { ObjectKey(namespace: apps[0].namespace, name: path) }

    /// Whether the path stands for a part of the machine, so that a backup would be useless.
    static func isSystem(_ path: String) -> Bool {
        let trees: [String] = [
            "/dev", "/proc", "/sys", "/run", "/var/run", "/var/lock", "/lib/modules", "/usr/lib/modules",
            "/tmp/.X11-unix", "/var/lib/docker", "/var/lib/containerd",
        ]
        let exact: [String] = [
            "/", "/tmp", "/etc/localtime", "/etc/timezone", "/etc/machine-id", "/etc/hosts", "/etc/hostname",
            "/etc/resolv.conf",
        ]
        return exact.contains(path) || trees.contains { path.isWithin(directory: $0) }
            || [".sock", ".socket"].contains(where: path.hasSuffix)
    }

    /// A short name for records and files.
    static func id(of path: String) -> String { String(StableHash.of(path.utf8), radix: 16) }

    /// - Parameter backup: its entry in the status.
    func piece(_ backup: DirectoryBackup?) -> ClusterBackupPiece {
        var piece = ClusterBackupPiece(.volume, path, .pending)
        piece.hostPath = true
        if let leftOut {
            piece.status = .skipped
            piece.reason = Reason(leftOut.code, "left out, because \(leftOut.message)", hint: leftOut.hint)
        } else if let backup {
            (piece.at, piece.bytes) = (backup.file?.at, backup.file?.bytes)
            (piece.status, piece.reason) = (backup.failure == nil ? .done : .failed, backup.failure)
        } else if facts?.kind == .missing {
            (piece.status, piece.reason) = (.skipped, Reason(.waiting, "it has no data yet"))
        }
        return piece
    }
}

extension [HostPath] {
    func pieces(_ backups: [DirectoryBackup]) -> [ClusterBackupPiece] {
        var pieces: [ClusterBackupPiece] = []
        for path in self {
            let piece = path.piece(backups.first { $0.path == path.path })
            // A path that is left out on several nodes needs one line.
            if pieces.last != piece { pieces.append(piece) }
        }
        return pieces
    }
}
