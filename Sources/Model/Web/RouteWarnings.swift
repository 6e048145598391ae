// SPDX-License-Identifier: Apache-2.0

/// What is allowed of a route, and seldom meant. Pure.
public enum RouteWarnings {
    /// Of routes that are put together: each is judged beside all the others, and nothing is said twice.
    /// - Parameter others: the routes that there are; these may be among them.
    public static func all(of routes: [DeclaredRoute], among others: [DeclaredRoute]) -> [String] {
        var domains: [String: [WebAddress: WebRouteSpec]] = [:]
        for route in others + routes { domains[route.webAddress.domain, default: [:]][route.webAddress] = route.spec }
        var warnings: [String] = []
        for route in routes {
            let (address, spec): (WebAddress, WebRouteSpec) = (route.webAddress, route.spec)
            if let redirect = spec.redirect,
                leadsBack(redirect, to: address, spec, among: Array((domains[address.domain] ?? [:]).keys))
            {
                warnings.append("`\(address)` redirects to itself, which may cause a redirect loop")
            }
            if let other: WebAddress = redirectingBack(to: route.webAddress, domains) {
                warnings.append("`\(other)` redirects back to `\(route.webAddress)`, which causes a redirect loop")
            }
        }
        return warnings
    }

    /// The last route of a chain of redirects between whole domains that returns to its start.
    private static func redirectingBack(to start: WebAddress, _ domains: [String: [WebAddress: WebRouteSpec]])
        -> WebAddress?
    {
        var current: WebAddress = start
        for _ in 0..<10 {
            guard let redirect = domains[current.domain]?[current]?.redirect, let next = try? WebAddress(redirect),
                next.path == "/", next.domain != current.domain
            else { return nil }
            if next == start { return current }
            current = next
        }
        return nil
    }

    /// The route that takes requests for a path, whatever their headers.
    private static func taker(of path: String, among routes: [WebAddress]) -> WebAddress? {
        let fitting: [WebAddress] = routes.filter { (route: WebAddress) -> Bool in
            route.match == nil && (route.path == "/" || "\(path)/".hasPrefix("\(route.path)/"))
        }
        return fitting.max()
    }

    private static func leadsBack(
        _ redirect: String, to address: WebAddress, _ spec: WebRouteSpec, among routes: [WebAddress]
    ) -> Bool {
        guard let goal = try? WebAddress(redirect), goal.domain == address.domain else { return false }
        if goal.path == "/" { return address.path == "/" || spec.stripPath != true }
        // A route with a longer path takes them there.
        if let next = taker(of: goal.path, among: routes), next.path.utf8.count > address.path.utf8.count {
            return false
        }
        return address.path == "/" || "\(goal.path)/".hasPrefix("\(address.path)/")
    }
}
