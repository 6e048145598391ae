// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import ClusterMembership
internal import Model
internal import Store

/// What `hivemind why` says of names that are not found, and of clocks. Pure.
enum WhyNodes {
    /// A datagram may get lost.
    private static let failuresMin: Int64 = 3

    /// A service, as far as names go.
    struct Named: Hashable, Sendable {
        var app: ObjectKey
        var service: String
    }

    /// - Parameter alerts: those that last.
    static func clock(of node: String, _ alerts: [Alert]) -> WhyView.Item? {
        guard let alert = alerts.first(where: { $0.rule == ClockDifferences.rule && $0.name == node }) else {
            return nil
        }
        return WhyView.Item(
            about: "clock of node \(node)", reason: Reason(.clockApart, alert.message, hint: alert.hint))
    }

    static func upstream(of node: String, _ lookups: NameLookups) -> WhyView.Item? {
        guard lookups.failuresInRow >= failuresMin else { return nil }
        let about = "DNS on node \(node)"
        guard let first = lookups.upstreams.first else {
            let reason = Reason(
                .networkFailed, "the node has no DNS server, so names outside the cluster cannot be resolved",
                hint: "add a line `nameserver ADDRESS` to /etc/resolv.conf on that node")
            return WhyView.Item(about: about, reason: reason)
        }
        let servers = lookups.upstreams.joined(separator: ", ")
        let reason = Reason(
            .networkFailed,
            "the node's DNS servers (\(servers)) did not respond to the last \(lookups.failuresInRow) queries",
            hint: "run `dig @\(first) example.org` on that node; allow port 53 to these servers, or set others in "
                + "/etc/resolv.conf")
        return WhyView.Item(about: about, reason: reason)
    }

    /// - Returns: nil when the name is there by now, or like none of the cluster.
    static func missed(_ name: String, by app: ObjectKey, among services: [Named]) -> WhyView.Item? {
        let neighbours: [Named] = services.filter { $0.app.namespace == app.namespace }
        let own: [String] = neighbours.filter { $0.app == app }.map(\.service)
        let known: [String] = own + neighbours.map(\.app.name)
        guard !known.contains(name) else { return nil }
        func item(_ cause: String, _ hint: String) -> WhyView.Item {
            let reason = Reason(.nameNotFound, "cannot resolve `\(name)`: \(cause)", hint: hint)
            return WhyView.Item(about: "DNS lookup by app \(app.name)", reason: reason)
        }
        let context = WhyApp.context(of: app)
        let change = "`hivemind app export \(app.name)\(context)` shows the app's settings"
        if let other = neighbours.first(where: { $0.service == name }) {
            return item(
                "it is a service of app `\(other.app.name)`", "use the host name `\(name).\(other.app.name)`; \(change)"
            )
        }
        // Which one is not said: whoever asks may be bound to this namespace.
        if services.contains(where: { $0.app.name == name || $0.service == name }) {
            return item(
                "it is in another namespace",
                "use the host name `APP.NAMESPACE` or `SERVICE.APP.NAMESPACE.\(NameTable.zone)`; \(change)")
        }
        let spellings: [String] = known.map { $0.replacing("-", with: "_") }
        guard let near = Suggestion.nearest(to: name, among: spellings), let place = spellings.firstIndex(of: near)
        else { return nil }
        return item("the closest name is `\(known[place])`", "use the host name `\(known[place])`; \(change)")
    }
}
