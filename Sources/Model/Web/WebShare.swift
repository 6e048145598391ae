// SPDX-License-Identifier: Apache-2.0

/// A service that gets some of the requests of a route.
public struct WebShare: Hashable, Codable, Sendable, CustomStringConvertible {
    /// Of the route's namespace.
    public var app: String
    public var service: String?
    /// Of the container. Nil: the one that the service publishes.
    public var port: UInt16?
    /// Against those of the others. With 0 it gets none.
    public var weight: Int

    public init(app: String, service: String? = nil, port: UInt16? = nil, weight: Int) {
        self.app = app
        self.service = service
        self.port = port
        self.weight = weight
    }

    /// `shop/web:8080`
    public var description: String { (service.map { "\(app)/\($0)" } ?? app) + (port.map { ":\($0)" } ?? "") }

    /// The same service, whatever it gets.
    func isSame(as other: WebShare) -> Bool { (app, service, port) == (other.app, other.service, other.port) }
}

extension WebRouteSpec {
    static let sharesMax = 20
    static let weightMax = 1_000

    /// All that get requests of the route: its own service first, then those it shares them with.
    public var goals: [WebShare] {
        [WebShare(app: app, service: service, port: port, weight: weight ?? 1)] + (shares ?? [])
    }

    /// The same without an app that is gone. What was its own goes to the one that had most beside it, if it had anything or not.
    /// - Returns: nil when nobody is left.
    public func without(_ gone: String) -> WebRouteSpec? {
        var rest = goals.filter { $0.app != gone }
        guard !rest.isEmpty else { return nil }
        guard rest.count < goals.count else { return self }
        let place = app == gone ? rest.indices.max { rest[$0].weight < rest[$1].weight } : nil
        let heir = rest.remove(at: place ?? 0)
        let hasNone = heir.weight == 0 && rest.allSatisfy { $0.weight == 0 }
        var spec = self
        (spec.app, spec.service, spec.port) = (heir.app, heir.service, heir.port)
        spec.weight = rest.isEmpty ? nil : hasNone ? 1 : heir.weight
        spec.shares = rest.isEmpty ? nil : rest
        return spec
    }

    func checkShares(_ faults: inout SpecFaults) {
        guard let shares else {
            if weight != nil { faults.add("weight", "requires `shares`: the route sends all requests to one app") }
            return
        }
        if weight == nil { faults.add("weight", "is missing: specify the weight of the route's own app") }
        if shares.isEmpty || shares.count > Self.sharesMax {
            return faults.add(
                "shares", "has \(plural(shares.count, "entry", "entries")), but must have 1 to \(Self.sharesMax)")
        }
        for share in shares {
            if let fault = Validation.labelFault(share.app, max: 40) {
                faults.add("shares", "app \(Validation.shown(share.app)) \(fault)")
            }
            if let service = share.service, let fault = Validation.labelFault(service, max: 40) {
                faults.add("shares", "service \(Validation.shown(service)) \(fault)")
            }
            if share.port == 0 { faults.add("shares", "0 is not a valid port") }
        }
        let goals = goals
        for (index, goal) in goals.enumerated() where goals[..<index].contains(where: goal.isSame(as:)) {
            faults.add("shares", "`\(goal)` is listed twice")
        }
        if let bad = goals.first(where: { !(0...Self.weightMax).contains($0.weight) }) {
            faults.add("weight", "\(bad.weight) of `\(bad)` is not between 0 and \(Self.weightMax)")
        } else if goals.allSatisfy({ $0.weight == 0 }) {
            faults.add("weight", "is 0 for all apps, so no app would receive requests")
        }
    }
}
