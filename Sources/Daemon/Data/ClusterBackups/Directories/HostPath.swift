// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import VolumeData

/// A path of a node that apps write to, or that a Compose project mounts from its folder, and whether the cluster's backups include it.
struct HostPath: Hashable, Sendable {
    var path: String
    /// Not empty.
    var apps: [ObjectKey]
    /// Nil if no node is known to have it.
    var node: String?
    /// Nil if that node has not answered.
    var facts: HostPathFacts?
    /// Why it gets no backups; nil if it gets them.
    var leftOut: Reason?
    /// An admin has chosen to leave it out.
    var isExcluded: Bool = false
    /// It gets backups as soon as an admin includes it.
    var canBeIncluded: Bool = false
    var isWritten: Bool = true

    var key: ObjectKey { ObjectKey(namespace: apps[0].namespace, name: path) }

    /// A short name for records and files.
    static func id(of path: String) -> String { String(StableHash.of(path.utf8), radix: 16) }

    /// - Parameter backup: its entry in the status.
    func piece(_ backup: DirectoryBackup?) -> ClusterBackupPiece {
        var piece = ClusterBackupPiece(.volume, path, .pending)
        piece.hostPath = true
        if let leftOut {
            let isAccepted: Bool = isExcluded || facts?.kind == .missing
            let hints: [Hint?] = [leftOut.advice, "to do without it, run: hivemind cluster backup exclude \(path)"]
            piece.status = isAccepted ? .skipped : .failed
            piece.reason = Reason(
                leftOut.code, "left out, because \(leftOut.message)",
                advice: isAccepted ? leftOut.advice : Hint.joined(hints))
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
