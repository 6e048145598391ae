// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
package import Model
package import Store

package enum UpdateAlerts {
    private typealias Record = StoredRecord<ObjectPart, UpdateRecord>

    /// A short outage of a registry raises no alert.
    private static let delayMilliseconds: Int64 = 600_000

    /// One alert for each app that cannot get its update, or whose update was rolled back since a user last deployed it.
    package static func all(in view: StateView, now: Timestamp) throws -> [Alert] {
        let apps = Dictionary(grouping: try view.list(UpdateRecord.records), by: \.key.object)
        return try apps.sorted { $0.key < $1.key }.compactMap { (app, records) -> Alert? in
            guard let reason = try failure(among: records, now: now) ?? rollback(among: records, of: app, in: view)
            else { return nil }
            return Alert(
                rule: AlertRule.updateFailed.rawValue, kind: "app", namespace: app.namespace, name: app.name,
                message: reason.message, advice: reason.advice)
        }
    }

    private static func failure(among records: [Record], now: Timestamp) -> Reason? {
        for record in records where now - (record.value.failingSince ?? now) >= delayMilliseconds {
            guard let failure = record.value.failure else { continue }
            return Reason(.waiting, "\(subject(record)) keeps failing: \(failure.message)", advice: failure.advice)
        }
        return nil
    }

    private static func rollback(among records: [Record], of app: ObjectKey, in view: StateView) throws -> Reason? {
        let candidates = records.filter { !$0.value.rolledBack.isEmpty }
        guard !candidates.isEmpty, let newest = try view.app(app)?.release else { return nil }
        // Only other updates may have followed it.
        var number = newest
        while records.contains(where: { $0.value.release == number }) {
            defer { number -= 1 }
            // A user who aborts a rollout knows about it.
            guard let record = candidates.first(where: { $0.value.release == number }),
                let rollout = try view.releases(of: app, number: number).first?.rollout, rollout.state != .succeeded,
                let reason = rollout.reason, reason.code != .stopped
            else { continue }
            return Reason(
                .waiting, "\(subject(record)) was rolled back: \(reason.message)",
                hint: "this image is not tried again; see `hivemind app history \(app.argument)`")
        }
        return nil
    }

    private static func subject(_ record: Record) -> String {
        "the automatic update of service `\(record.key.part)` of app `\(record.key.object)`"
    }
}
