// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension Applier {
    /// Gives IDs to the volumes from before level 7, and to the backups that were made of them.
    func identifyVolumes() throws {
        let view = StateView(db: db)
        for volume in try view.volumes() where volume.data == nil {
            let key: ObjectKey = volume.key, id: DataID = try newDataID(for: key)
            // An older backup may be of a deleted volume with the same name. Without an ID it never expires.
            func identified(_ files: [VolumeBackupFile]) -> [VolumeBackupFile] {
                files.map { file in
                    var file = file
                    if file.at >= volume.createdAt { file.dataId = id }
                    return file
                }
            }
            let rules: [VolumeBackupRow] = try view.volumeBackups(of: key)
            for row in rules { try setFiles(identified(row.files), of: row) }
            for row in try view.backupPlaces(namespace: key.namespace, volume: key.name) {
                try setFiles(identified(row.files), of: row)
            }
            // A volume that was never used may have no directory. One with a backup or a standby must have one.
            let hasData: Bool =
                try volume.node != nil
                && (view.knownBackups(of: key).contains { $0.dataId == id } || view.hasStandby(key))
            let isFresh: Bool = volume.node == nil || rules.contains { $0.nextAt == nil }
            try putData(VolumeDataRow(id: id, disk: hasData ? .unlabelled : .new, isFresh: isFresh), of: key)
        }
    }
}
