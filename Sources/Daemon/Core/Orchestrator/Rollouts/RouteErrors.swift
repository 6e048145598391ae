// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Finds routes that answer too many requests with a 5xx status. Pure: the leader passes in the counters of all web proxies.
public struct RouteErrors: Sendable {
    /// The totals of one route on one node, since its daemon started.
    public struct Count: Hashable, Codable, Sendable {
        public var address: WebAddress
        public var requests: Int64
        public var errors: Int64

        public init(address: WebAddress, requests: Int64, errors: Int64) {
            self.address = address
            self.requests = requests
            self.errors = errors
        }
    }

    static let windowMilliseconds: Int64 = 120_000
    static let percentMin: Int64 = 5
    /// A few errors on a quiet route are not worth an alert.
    static let errorsMin: Int64 = 10

    private var totals: [NodeID: [WebAddress: Count]] = [:]
    private var increases: [(at: Timestamp, count: Count)] = []

    public init() {}

    /// The first counters of a node are only a baseline: they may be days old.
    public mutating func add(_ counts: [Count], from node: NodeID, now: Timestamp) {
        let latest = Dictionary(counts.map { ($0.address, $0) }, uniquingKeysWith: { $1 })
        increases.removeAll { now - $0.at >= Self.windowMilliseconds }
        guard let before = totals.updateValue(latest, forKey: node) else { return }
        for var count in counts {
            // A lower total means that the daemon has restarted.
            if let old = before[count.address], old.requests <= count.requests, old.errors <= count.errors {
                count.requests -= old.requests
                count.errors -= old.errors
            }
            if count.requests > 0 || count.errors > 0 { increases.append((now, count)) }
        }
    }

    /// One alert for each app, about its route with the most errors.
    /// - Parameter routes: the routes that are expected to work.
    public func alerts(_ routes: [WebRouteRow], now: Timestamp) -> [Alert] {
        var sums: [WebAddress: (requests: Int64, errors: Int64)] = [:]
        for (at, count) in increases where now - at < Self.windowMilliseconds {
            let sum = sums[count.address] ?? (0, 0)
            sums[count.address] = (sum.requests + count.requests, sum.errors + count.errors)
        }
        var worst: [ObjectKey: (errors: Int64, alert: Alert)] = [:]
        for route in routes {
            let app = ObjectKey(namespace: route.namespace, name: route.spec.app)
            guard let sum = sums[route.address], sum.errors >= Self.errorsMin,
                sum.errors * 100 >= sum.requests * Self.percentMin, sum.errors > worst[app]?.errors ?? 0
            else { continue }
            let alert = Alert(
                rule: "route_errors", kind: "app", namespace: app.namespace, name: app.name,
                message: "route `\(route.address)` of app `\(app)` returned a 5xx status for \(sum.errors) of "
                    + "\(max(sum.requests, sum.errors)) requests in the last two minutes",
                hint: "hivemind logs \(app.argument)")
            worst[app] = (sum.errors, alert)
        }
        return worst.values.map(\.alert).sorted { $0.id < $1.id }
    }

    /// Routes in maintenance and routes of stopped apps answer 503 on purpose.
    public static func watchedRoutes(_ state: StateView) throws -> [WebRouteRow] {
        try state.webRoutes().filter { row in
            try row.spec.maintenance != true
                && state.stopTime(of: ObjectKey(namespace: row.namespace, name: row.spec.app)) == nil
        }
    }
}
