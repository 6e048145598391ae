// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What is allowed of a route, and seldom meant. Pure.
enum RouteWarnings {
    /// - Parameter others: the routes that there are.
    static func all(_ address: WebAddress, _ spec: WebRouteSpec, among others: [WebRouteView]) -> [String] {
        var specs: [WebAddress: WebRouteSpec] = [:]
        for other in others where other.domain == address.domain { specs[other.address] = other.spec }
        specs[address] = spec
        var warnings: [String] = []
        for route in specs.keys.sorted() {
            // The one that would take its requests without it.
            let above: [WebAddress] = specs.keys.filter { (other: WebAddress) -> Bool in
                other != route && other.match == nil
                    && (other.path == "/" || "\(route.path)/".hasPrefix("\(other.path)/"))
            }
            guard let plain = above.max(), route == address || plain == address else { continue }
            var missing: [String] = []
            if specs[plain]?.allow != nil, specs[route]?.allow == nil { missing.append("--allow") }
            if specs[plain]?.users != nil, specs[route]?.users == nil { missing.append("--users") }
            if missing.isEmpty { continue }
            let flags: String = missing.joined(separator: " and ")
            let who: String = route.match == nil ? "everybody" : "whoever sends the header"
            warnings.append("`\(route)` lacks the \(flags) of `\(plain)`: \(who) comes in")
        }
        if let redirect = spec.redirect, leadsBack(redirect, to: address, spec) {
            warnings.append("`\(address)` redirects to itself: browsers may go round in circles")
        }
        return warnings
    }

    private static func leadsBack(_ redirect: String, to address: WebAddress, _ spec: WebRouteSpec) -> Bool {
        guard let goal = try? WebAddress(redirect), goal.domain == address.domain else { return false }
        if goal.path == "/" { return address.path == "/" || spec.stripPath != true }
        return address.path == "/" || "\(goal.path)/".hasPrefix("\(address.path)/")
    }
}
