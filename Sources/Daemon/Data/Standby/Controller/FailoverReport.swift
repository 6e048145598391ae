// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import StandbyPlan
internal import Store

extension FindingFeature {
    /// Reports the failovers of the last day, because an app looks healthy although it has lost writes.
    package static let failovers = FindingFeature(
        "failovers",
        report: { _, backend in Report(try await backend.state.read { try $0.failovers(now: Clock.now()) }) })
}

extension StateView {
    fileprivate func failovers(now: Timestamp) throws -> [Finding] {
        try StoredStandby.all(self).compactMap { (standby: StoredStandby) -> Finding? in
            guard let last: StandbyFailover = standby.record.lastFailover, now - last.at < 86_400_000,
                let users: [String] = try volume(standby.volume)?.users
            else { return nil }
            let newer: VolumeBackupFile? = try ownBackups(of: standby.volume).first {
                $0.at > last.copiedAt && $0.at < last.at
            }
            let message: String =
                "failed over at \(last.at) because node `\(last.from)` was lost; "
                + "it lacks that node's writes after \(last.copiedAt)"
                + (newer.map { "; backup `\($0.path)` is newer (\($0.at))" } ?? "")
            let old: OldCopyRow? = try oldCopies().last {
                try $0.directory == standby.volume && volume($0.volume)?.node.flatMap(node)?.name == last.from
            }
            let hint: Hint? = old.map { (copy: OldCopyRow) -> Hint in
                copy.isPending
                    ? "shut `\(last.from)` down or reconnect it; it then keeps its data as volume `\(copy.volume.name)`"
                    : "to recover writes, mount or back up that node's old copy, volume `\(copy.volume.name)`"
            }
            let restore: Hint? = newer.map { (file: VolumeBackupFile) -> Hint in
                let copy: ObjectKey = standby.volume.sibling("NEW_NAME")
                let action = FixAction(.volumeRestore, copy, options: [("from", file.path)], needsInput: true)
                return "to read that backup: \(action)"
            }
            // Finding `failed_over`: a volume standby has taken over.
            return Finding(
                Reason(.replaced, message, advice: Hint.joined([restore, hint])),
                Finding.Object("volume", standby.volume), code: "failed_over", severity: .note,
                affects: users.map { .app(standby.volume.sibling($0)) })
        }
    }
}
