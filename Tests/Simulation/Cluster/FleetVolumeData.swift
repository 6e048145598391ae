// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Orchestrator
internal import Store

/// The disks of a fleet's volumes. A number stands for each body of data, and no code under test sees it.
struct DataBooks {
    struct Directory {
        var label: DataLabel
        var body: Int
    }

    static let namespace: String = "identity"

    var directories: [ObjectKey: Directory] = [:]
    /// Directories that were taken away, and may come back.
    var removed: [ObjectKey: Directory] = [:]
    /// The body that each ID was given to.
    var bodies: [DataID: Int] = [:]
    /// The body that a user has replaced with each body.
    var replaced: [Int: Int] = [:]
    /// By path.
    var backups: [String: Int] = [:]

    mutating func create(_ label: DataLabel) -> Directory {
        let body: Int = bodies[label.id] ?? bodies.count
        bodies[label.id] = body
        return Directory(label: label, body: body)
    }
}

// The first nodes each have a volume whose directory vanishes, returns, is swapped and is restored while reports are in flight.
extension Fleet {
    func addIdentifiedVolumes() {
        for node in check.nodes.keys.sorted().prefix(4) {
            let key: ObjectKey = ObjectKey(namespace: DataBooks.namespace, name: node.raw)
            let rule: VolumeBackupRule = VolumeBackupRule(schedule: "* * * * *", keep: 2, directory: "/backups")
            propose(.putVolume(PutVolume(volume: key, node: node)))
            propose(.putVolumeBackup(PutVolumeBackup(volume: key, rule: rule, zoneRule: "UTC0", nextAt: time)))
        }
    }

    func useIdentifiedVolumes() throws {
        guard isChurning, now % 500 == 0 else { return }
        for volume in try state.read({ try $0.volumes(namespace: DataBooks.namespace) }) {
            guard let data = volume.data, let machine = volume.node.flatMap({ machines[$0] }), machine.isUp else {
                continue
            }
            if data.disk == .labelled { disturb(volume.key, data.id) }
            let stored: StoredData? = disks.directories[volume.key].map { StoredData(label: $0.label, hasFiles: true) }
            let finding: RecordVolumeData.Finding
            switch data.verdict(on: stored) {
            case .lost(let fault): finding = .lost(fault: fault)
            case .found(let id): finding = .found(id: id)
            case .adopt:
                let directory: DataBooks.Directory = disks.create(DataLabel(data.id))
                disks.directories[volume.key] = directory
                finding = .found(id: data.id)
            }
            if finding != data.finding, machine.isReachable {
                propose(
                    .recordVolumeData(RecordVolumeData(volume: volume.key, version: volume.version, finding: finding)))
            }
            if case .found(let id) = finding { try use(volume, as: id, expecting: data) }
        }
    }

    private func disturb(_ key: ObjectKey, _ id: DataID) {
        let other: DataID = DataID("d\(disks.bodies.count)")
        switch Int.random(in: 0..<24, using: &random) {
        case 0:
            guard let directory = disks.directories.removeValue(forKey: key) else { return }
            disks.removed[key] = directory
        case 1, 2:
            guard let directory = disks.removed.removeValue(forKey: key) else { return }
            disks.directories[key] = directory
        case 3:
            let foreign: DataBooks.Directory = disks.create(DataLabel(other))
            disks.directories[key] = foreign
        case 4, 5:
            let restored: DataBooks.Directory = disks.create(DataLabel(other, replaces: id))
            disks.directories[key] = restored
            disks.replaced[restored.body] = disks.bodies[id]
        default: break
        }
    }

    /// The node has made the volume available: a task starts on it, and its schedule runs.
    private func use(_ volume: VolumeRow, as id: DataID, expecting data: VolumeDataRow) throws {
        let key: ObjectKey = volume.key
        guard let body = disks.directories[key]?.body, let wanted = disks.bodies[data.id],
            body == wanted || disks.replaced[body] == wanted
        else { throw Violation(.rightData, "volume \(key) is used without its data \(data.id)") }
        guard let row = try state.read({ try $0.volumeBackup(of: key) }), let due = row.nextAt else { return }
        var made: VolumeBackupFile = VolumeBackupFile(
            at: time, path: "/backups/\(VolumeBackupPlan.fileName(key, at: time, data: id))", node: "", bytes: 1)
        made.dataId = id
        disks.backups[made.path] = body
        let sorted = VolumeBackupPlan.sort(row.files, new: made, keep: row.rule.retention)
        if let file = sorted.go.first(where: { disks.backups[$0.path] != body }) {
            throw Violation(.backupsKept, "\(made.path) expires \(file.path)")
        }
        let end: RecordVolumeBackup.End = RecordVolumeBackup.End(at: time, next: time, files: sorted.stay, reason: nil)
        propose(.recordVolumeBackup(RecordVolumeBackup(volume: key, due: due, end: end)))
    }
}
