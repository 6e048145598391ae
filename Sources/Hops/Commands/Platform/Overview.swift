// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import HopsCluster
internal import HopsModel
public import HopsPlatform
internal import HopsTerminal
internal import Model

/// The apps and the alerts of the namespace, for `hops status`.
struct Overview: Encodable, Sendable {
    struct App: Encodable {
        var name, reason: String
    }

    var apps: Int?
    var unhealthyApps: [App]?
    var openAlerts: Int?
    /// Why the others are unknown.
    var error: String?

    init(failure: any Error) { error = Secrets.masked(HopsError(wrapping: failure).message) }

    init(of platform: Platform) throws {
        let namespace = try platform.namespace()
        let all = try platform.call(AppAPI.list).items.filter { $0.namespace == namespace }
        let alerts = try platform.hivemindAlerts().filter { $0.namespace ?? namespace == namespace }
        (apps, openAlerts) = (all.count, alerts.count)
        unhealthyApps = all.compactMap { app in
            // An app in a crash loop is `running` between its crashes.
            let alert = alerts.first { $0.kind == "app" && $0.name == app.name }
            let status = [.degraded, .failed].contains(app.status) ? app.status.rawValue : nil
            return (alert?.rule ?? status).map { App(name: app.name, reason: $0) }
        }
    }

    var lines: [(String, String?)] {
        guard let apps, let unhealthyApps, let openAlerts else {
            return [("Apps", "unknown: \(error ?? "")"), ("Alerts", "unknown")]
        }
        let names = unhealthyApps.prefix(10).map { "\($0.name) (\($0.reason))" }.joined(separator: ", ")
        let problems = "\(unhealthyApps.count) of \(apps) not healthy: \(names); see `hops cluster describe NAME`"
        return [
            ("Apps", unhealthyApps.isEmpty ? "\(apps), none is failing" : problems),
            ("Alerts", "\(openAlerts) open in Hivemind" + (openAlerts > 0 ? "; see `hops metrics alerts`" : "")),
        ]
    }
}

/// An open alert of Hivemind.
public struct HivemindAlert: Sendable {
    public var rule, kind, name, message: String
    public var namespace, since: String?
    public var isSilenced = false
}

extension Platform {
    /// Hivemind hides the alerts of nodes from a namespace's token, so this adds one for each node that is down.
    public func hivemindAlerts() throws -> [HivemindAlert] {
        let isLimited = try identity().namespace != nil
        let alerts = try call(AlertAPI.list).items.map {
            HivemindAlert(
                rule: $0.rule, kind: $0.kind, name: $0.name, message: $0.message, namespace: $0.namespace,
                since: $0.since.description, isSilenced: $0.silencedUntil != nil)
        }
        guard isLimited else { return alerts }
        return try alerts
            + call(NodeAPI.list).items.filter { $0.state == "down" }.map {
                HivemindAlert(rule: "node_down", kind: "node", name: $0.name, message: "node `\($0.name)` is down")
            }
    }
}
