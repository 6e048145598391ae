// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The lines by which the web proxy knows who asks: whoever is connected, or whom a front that is believed names. Pure.
struct ProxyFronts: Hashable, Sendable {
    /// So many fronts may stand one behind the other.
    static let depthMax = 5

    /// Set `txn.forwarded` for a request by plain HTTP that another proxy has forwarded, unless that proxy reports a client
    /// without TLS. They run before its headers are replaced, and serve only to explain redirect loops.
    static let noticingLines: [String] = [
        "    http-request set-var(txn.forwarded) str(unknown) if !{ ssl_fc } { req.hdr(x-forwarded-for) -m found } "
            + "!{ req.hdr(x-forwarded-proto) -m found }",
        "    http-request set-var(txn.forwarded) str(https) if !{ ssl_fc } { req.hdr(x-forwarded-proto,-1) -i -m str https }",
    ]

    let fronts: WebFronts

    init(_ fronts: WebFronts) { self.fronts = fronts }

    /// After them `src` is the client's address, `txn.scheme` how he came, and `txn.front` is there for whom a front asks.
    var lines: [String] {
        var lines: [String] = []
        if let ranges = fronts.proxyProtocol {
            lines += ProxyConfiguration.list("speaks_proxy", "src", ranges)
            lines.append("    tcp-request connection expect-proxy layer4 if speaks_proxy")
        }
        if fronts.trustedIps != nil { lines.append("    tcp-request session set-var(sess.peer) src") }
        lines.append("    http-request set-var(txn.scheme) ssl_fc,iif(https,http)")
        guard let ranges = fronts.trustedIps else { return lines }
        lines += ProxyConfiguration.list("from_front", "var(sess.peer) -m ip", ranges)
        lines += ProxyConfiguration.list("still_front", "src", ranges)
        lines += [
            "    http-request set-var(txn.front) bool(true) if from_front",
            // A front has many clients on one connection: each request begins with the front's own address.
            "    http-request set-src var(sess.peer) if from_front",
        ]
        for depth in 1...Self.depthMax {
            let address = "req.hdr_ip(x-forwarded-for,-\(depth))"
            lines += [
                // A front that names nobody ends it: what stands before may be the client's own words.
                "    http-request set-var(txn.lost) bool(true) if still_front !{ \(address) -m found }",
                "    http-request set-src \(address) if still_front !{ var(txn.lost) -m found }",
            ]
        }
        for scheme in ["http", "https"] {
            lines.append(
                "    http-request set-var(txn.scheme) str(\(scheme)) if from_front "
                    + "{ req.hdr(x-forwarded-proto,-1) -i -m str \(scheme) }")
        }
        return lines
    }
}
