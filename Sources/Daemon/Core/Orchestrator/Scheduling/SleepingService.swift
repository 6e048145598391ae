// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// A service without replicas, since nobody asked for it for a while: the next request of a domain wakes it.
public struct SleepingService: Hashable, Sendable {
    public var app: ObjectKey
    public var service: String
    public var idleMilliseconds: Int64

    public var reason: Reason {
        let scale = FixAction(.appScale, ["\(app.name)/\(service)", "1"], namespace: app.namespace)
        return Reason(
            .waiting,
            "service `\(service)` is scaled to zero: it received no requests for "
                + "\(DurationText.text(milliseconds: idleMilliseconds))",
            advice: "send a request to its domain to start it, or run `\(scale)`")
    }

    /// - Parameter app: nil for all.
    public static func all(_ view: StateView, of app: ObjectKey? = nil) throws -> [SleepingService] {
        try view.autoscalers(of: app).filter { $0.rule.min == 0 }.compactMap { row in
            let isAsleep = try view.services(of: row.app).contains {
                $0.name == row.service && !$0.removed && $0.replicas == 0
            }
            // What people stopped stays so.
            guard isAsleep, try view.stopTime(of: row.app) == nil,
                try !view.stoppedServices(of: row.app).contains(row.service)
            else { return nil }
            return SleepingService(app: row.app, service: row.service, idleMilliseconds: row.rule.idle)
        }
    }
}
