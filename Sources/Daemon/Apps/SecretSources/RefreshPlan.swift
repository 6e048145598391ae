// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

/// Decides which secrets the leader refreshes next, and which have an alert. Pure.
struct RefreshPlan: Sendable {
    struct Link: Sendable {
        var key: ObjectKey
        var source: SecretSourceView
        /// When its record was last written, which followed a read of the store.
        var writtenAt: Timestamp

        /// A failed refresh is repeated within a minute.
        var pauseMilliseconds: Int64 {
            let interval: Int64 = (try? DurationText.milliseconds(source.refresh)) ?? 300_000
            return source.error == nil ? interval : min(interval, 60_000)
        }
    }

    static let runningMax: Int = 16
    /// A namespace whose store hangs leaves room for the others.
    static let runningMaxPerNamespace: Int = 4

    private(set) var running: Set<ObjectKey> = []
    private var endedAt: [ObjectKey: Timestamp] = [:]

    /// The secrets to refresh now, the longest overdue first. They count as running until `end`.
    mutating func start(_ links: [Link], now: Timestamp) -> [ObjectKey] {
        let linked: Set<ObjectKey> = Set(links.map(\.key))
        endedAt = endedAt.filter { linked.contains($0.key) }
        var due: [(key: ObjectKey, at: Timestamp)] = []
        for link in links where !running.contains(link.key) {
            // A time in the future comes from a wrong clock, and must not stop the refreshes.
            let times: [Timestamp] = [link.writtenAt, endedAt[link.key] ?? link.writtenAt].filter { $0 <= now }
            let time: Timestamp = times.max().map { $0 + link.pauseMilliseconds } ?? now
            if time <= now { due.append((link.key, time)) }
        }
        var started: [ObjectKey] = []
        for (key, _) in due.sorted(by: { $0.at < $1.at }) where running.count < Self.runningMax {
            guard running.count(where: { $0.namespace == key.namespace }) < Self.runningMaxPerNamespace else {
                continue
            }
            running.insert(key)
            started.append(key)
        }
        return started
    }

    mutating func end(_ key: ObjectKey, now: Timestamp) {
        running.remove(key)
        endedAt[key] = now
    }

    /// One failed attempt is not an alert: the next one gets a few seconds to succeed.
    static func alerts(_ links: [Link], now: Timestamp) -> [Alert] {
        links.compactMap { link -> Alert? in
            guard let error: String = link.source.error, let since: Timestamp = link.source.failingSince,
                now - since >= link.pauseMilliseconds + 3_000
            else { return nil }
            return Alert(
                rule: AlertRule.secretStale.rawValue, kind: "secret", namespace: link.key.namespace,
                name: link.key.name, message: "secret `\(link.key)` cannot be refreshed: \(error)",
                hint: "apps keep the last value; fix the store or the link, then run: hivemind secret refresh "
                    + "\(link.key.name) --namespace \(link.key.namespace)")
        }
    }
}
