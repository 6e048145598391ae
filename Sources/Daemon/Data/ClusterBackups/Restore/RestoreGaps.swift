// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Orchestrator

// A database returns to its last archived commit, and a volume to its last backup. Rows may then name missing files.
extension ClusterRestoreView {
    /// Backups that start within this time belong to one run of the schedule.
    private static let runMilliseconds: Int64 = 600_000
    private static let gapMillisecondsMin: Int64 = 2_000

    /// Fills `apps`, and adds a note for each app whose data is of different times. Pure.
    /// - Parameter databasesAt: the time that a database which is not restored yet is expected to reach.
    mutating func summarize(_ parts: [RestorePart], databasesAt: Timestamp?) {
        let known: [String: RestorePart] = Dictionary(parts.map { ($0.id, $0) }) { first, _ in first }
        var summaries: [App] = []
        for (part, item) in zip(parts, items) where item.kind == .app {
            var (files, databases): ([Timestamp], [Timestamp]) = ([], [])
            for data in part.needs.compactMap({ known[$0] }) {
                if let database = data.database, !database.isVolumeCopy || database.usesOwnBucket {
                    if let time = data.item.dataAt ?? databasesAt { databases.append(time) }
                } else if let time = data.item.dataAt ?? data.needs.compactMap({ known[$0]?.item.dataAt }).first {
                    files.append(time)
                }
            }
            var app = Self.summary(of: item, files: files, databases: databases, earliest: part.app?.earliestAt)
            // A volume without a backup is the worst news about its app.
            let missing = part.needs.compactMap { known[$0] }.first { data in
                guard let volume = data.volume, volume.database == nil, data.item.dataAt == nil else { return false }
                let isKnown = state == .planned || data.item.state == .skipped
                return isKnown && [.startEmpty, .stayLost].contains(volume.withoutBackup)
            }
            if app.reason == nil, let missing, let reason = missing.item.reason {
                app.reason = Reason(reason.code, "volume `\(missing.key)`: \(reason.message)")
            }
            summaries.append(app)
        }
        apps = summaries
        notes = summaries.sorted { $0.gapSeconds ?? 0 > $1.gapSeconds ?? 0 }.compactMap(note) + notes
    }

    static func summary(of item: Item, files: [Timestamp], databases: [Timestamp], earliest: Timestamp?) -> App {
        var app: App = App(item)
        // The last commit of an idle database may be older than the files, although nothing is missing.
        (app.oldestAt, app.newestAt) = (files.min() ?? databases.min(), (files + databases).max())
        guard let oldest = files.min(), let newest = app.newestAt, newest - oldest >= gapMillisecondsMin else {
            return app
        }
        app.gapSeconds = (newest - oldest) / 1_000
        // An earlier time would send some volumes back by a whole period of the schedule.
        let end: Timestamp = files.filter { $0 - oldest <= runMilliseconds }.max() ?? oldest
        let time = Timestamp(milliseconds: (max(end, earliest ?? end).milliseconds + 999) / 1_000 * 1_000)
        if newest - time >= gapMillisecondsMin { app.toTime = time }
        return app
    }

    private func note(on app: App) -> String? {
        guard let gap = app.gapSeconds, let oldest = app.oldestAt else { return nil }
        let text: String =
            "the data of app `\(ObjectKey(namespace: app.namespace, name: app.name))` has a gap of "
            + "\(VolumeRecovery.age(gap * 1_000)): its oldest files are from \(oldest), and its other data is newer"
        guard let time = app.toTime else { return text }
        let rest: String = time - oldest > 5_000 ? "narrow it to \(VolumeRecovery.age(time - oldest))" : "close it"
        let verb: String = state == .planned ? "add" : "delete the app with its volumes, and restore again with"
        return "\(text); to \(rest) and lose the newer writes and deploys, \(verb) --to-time \(time)"
    }
}
