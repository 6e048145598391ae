// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// A CDN or load balancer ends TLS and calls the node by HTTP, and the route redirects each request to HTTPS again.
package enum ProxyRedirectLoop {
    package static let code: String = "proxy_redirect_loop"
    private typealias Bounce = NetworkObservation.Bounce

    static func find(_ facts: Facts) throws -> [Finding] {
        let observed: [[WebAddress: [Bounce]]] = facts.observed.nodes.values.compactMap { $0.network?.bounces }
        guard observed.contains(where: { !$0.isEmpty }) else { return [] }
        let trusted: [IPSubnet] = try facts.state.webFronts().trustedIps ?? []
        func isTrusted(_ bounce: Bounce) -> Bool {
            IPAddress(bounce.client).map { address in trusted.contains { $0.contains(address) } } == true
        }
        var found: [Finding] = []
        for (app, service, _) in facts.services {
            for route in try facts.routes(to: service, of: app) {
                var bounces: [Bounce] = observed.flatMap { $0[route.row.address] ?? [] }.sorted { $0.at < $1.at }
                // A proxy that reports HTTPS and is trusted by now gets no further redirect.
                bounces.removeAll {
                    facts.now - $0.at > Facts.recentMilliseconds || $0.scheme == .https && isTrusted($0)
                }
                guard let last: Bounce = loop(in: bounces) else { continue }
                found.append(finding(route, last, object: app.object(service: service.name)))
            }
        }
        return found
    }

    /// Without a reported scheme, only a client that repeats its request shows a loop.
    /// - Returns: its last request.
    private static func loop(in bounces: [Bounce]) -> Bounce? {
        let certain: [Bounce] = bounces.filter { $0.scheme == .https }
        if certain.count >= 3 { return certain.last }
        return bounces.last { last in
            bounces.count { $0.target == last.target && (0...5_000).contains(last.at - $0.at) } >= 8
        }
    }

    private static func finding(_ route: RouteUse, _ last: Bounce, object: Finding.Object) -> Finding {
        let isCertain: Bool = last.scheme == .https
        let trust: String = "trust its addresses with `hivemind route trusted-proxies --trusted-ips RANGE`"
        return Finding(
            code, object,
            "\(route.name) redirects to HTTPS in a loop, because a CDN or load balancer calls the node by plain HTTP",
            severity: .warning,
            evidence: [
                isCertain
                    ? "\(last.client) sends `X-Forwarded-Proto: https`, but is not a trusted proxy"
                    : "a proxy that sends no X-Forwarded-Proto repeated one request 8 times within 5 s"
            ],
            fix: "let it call the node by HTTPS, or \(isCertain ? "" : "let it send X-Forwarded-Proto and ")\(trust)",
            guess: !isCertain, affects: [route.object])
    }
}
