// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

/// Decides when the leader refreshes a secret, and which secrets have an alert. Pure.
enum RefreshPlan {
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

    /// The milliseconds until the next refresh; 0 if it is due.
    /// - Parameter refreshedAt: the end of this leader's last attempt.
    static func wait(for link: Link, refreshedAt: Timestamp?, now: Timestamp) -> Int64 {
        // A time far in the future comes from a wrong clock, and must not stop the refreshes.
        let times = [link.writtenAt, refreshedAt ?? link.writtenAt].filter { $0 - now <= 5_000 }
        return times.max().map { max(0, link.pauseMilliseconds - (now - $0)) } ?? 0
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
                advice: """
                    apps keep the last value; fix the store or the link, or take over a paused link, then run: \
                    \(FixAction(.secretRefresh, link.key))
                    """)
        }
    }
}
